package checkpoint

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// A busy table has a hundred times as many tombstones as files. So our V2 checkpoints keep them in sidecars of their
// own, which most readers never open. This file has their format:
//
//	PAR1 │ row groups of removes │ filehash of each row │ page indexes │ footer
//	                             └─────────────────── tail ───────────────────┘
//
// The hashes are little-endian. The footer doesn't refer to them, so other readers see an ordinary sidecar. A tag of
// the sidecar action says what the file holds.

const (
	// tombstonesTag needs another name if its fields, or the results of filehash.Of, ever change.
	tombstonesTag    = "deltaskip.tombstones"
	tombstonesFields = "rows=%d median=%d newest=%d format=%x tail=%d tailCRC=%x"
	hashBytes        = 8
)

// sidecarsAtOnce is how many sidecars of tombstones a pass has open.
const sidecarsAtOnce = 16

// A tombstoneSidecar describes a sidecar that has nothing but removes.
type tombstoneSidecar struct {
	name      string
	size      int64
	rows      int64
	median    int64  // at least half of the rows have no later deletionTimestamp
	newest    int64  // the greatest deletionTimestamp; noTime if no row has one
	format    uint64 // see [writer.tombstoneFormat]
	tailBytes int64
	tailCRC   uint32
}

// tag ends with a checksum that includes the file's name and size. So a tag that is damaged, or that another writer has
// copied to another file, hides no adds.
func (t *tombstoneSidecar) tag() string {
	fields := fmt.Sprintf(tombstonesFields, t.rows, t.median, t.newest, t.format, t.tailBytes, t.tailCRC)
	sum := crc32.ChecksumIEEE(fmt.Appendln(nil, t.name, t.size, fields))
	return fmt.Sprintf("%s crc=%x", fields, sum)
}

// action returns the action that names the sidecar.
func (t *tombstoneSidecar) action(modifiedMillis int64) *action.Sidecar {
	return &action.Sidecar{
		Path: path.Base(t.name), SizeInBytes: t.size, ModificationTime: modifiedMillis,
		Tags: map[string]*string{tombstonesTag: new(t.tag())},
	}
}

// parseTombstoneSidecar returns nil unless a sidecar has a valid tag. It may then hold anything.
func parseTombstoneSidecar(name string, s *action.Sidecar) *tombstoneSidecar {
	tag := s.Tags[tombstonesTag]
	if tag == nil {
		return nil
	}
	t := &tombstoneSidecar{name: name, size: s.SizeInBytes}
	_, err := fmt.Sscanf(*tag, tombstonesFields, &t.rows, &t.median, &t.newest, &t.format, &t.tailBytes, &t.tailCRC)
	if err != nil || t.tag() != *tag || t.rows <= 0 || t.rows > t.tailBytes/hashBytes || t.tailBytes > t.size {
		return nil
	}
	return t
}

// openTombstones opens some sidecars as a checkpoint of their own. The caller closes it.
func (c *Checkpoint) openTombstones(ctx context.Context, sidecars []*tombstoneSidecar) (*Checkpoint, error) {
	return c.openTombstonesIn(ctx, c.store, sidecars)
}

// openTombstonesIn is like openTombstones, through another view of the checkpoint's store.
func (c *Checkpoint) openTombstonesIn(
	ctx context.Context, store logstore.Store, sidecars []*tombstoneSidecar,
) (_ *Checkpoint, err error) {
	names := make([]string, len(sidecars))
	for i, t := range sidecars {
		names[i] = t.name
	}
	some := &Checkpoint{o: c.o, store: store}
	some.files, err = some.openFiles(ctx, store, names)
	if err != nil {
		c.forgetTop(err)
		some.Close() // only opened: nothing is lost when closing fails
		return nil, err
	}
	return some, nil
}

// withTombstones yields what read yields for the open files of a checkpoint, and then for its sidecars of tombstones.
// It opens a few at a time, so memory doesn't grow with their number.
func withTombstones[T any](
	ctx context.Context, c *Checkpoint, read func(*Checkpoint) iter.Seq2[T, error],
) iter.Seq2[T, error] {
	return whileOpen(c, func(yield func(T, error) bool) {
		forward := func(some *Checkpoint) bool {
			for v, err := range read(some) {
				if !yield(v, err) || err != nil {
					return false
				}
			}
			return true
		}
		openAndForward := func(sidecars []*tombstoneSidecar) bool {
			some, err := c.openTombstones(ctx, sidecars)
			if err != nil {
				var none T
				yield(none, err)
				return false
			}
			defer some.Close() // only read: nothing is lost when closing fails
			return forward(some)
		}
		if forward(c) {
			slices.Chunk(c.tombstones, sidecarsAtOnce)(openAndForward)
		}
	})
}
