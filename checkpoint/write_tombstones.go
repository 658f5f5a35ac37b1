package checkpoint

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file decides what becomes of the previous checkpoint's sidecars of tombstones:
//
//	all rows have expired                     it is dropped unread
//	no later action has the hash of a row     it is named again, unless it is small
//	otherwise                                 it is opened, and rewritten like any other file
//
// A sidecar that stays keeps its expired rows. They do no harm, because every checkpoint has some soon after it was
// written. Any add may restore a removed file, and nothing in the add shows that. So each checkpoint reads all hashes.

// maxTailBytes limits the memory for the hashes of one sidecar. It is enough for 30 times the usual number of rows.
const maxTailBytes = 32 << 20

// planTombstones keeps the sidecars of tombstones that haven't changed, and returns those that have to be rewritten.
// stored is the result of storedSidecars.
func (w *writer) planTombstones(
	ctx context.Context, stored map[string]logstore.Entry,
) (changed []*tombstoneSidecar, _ error) {
	var candidates []*tombstoneSidecar
	for _, t := range w.s.Previous.tombstones {
		switch {
		case w.expired(t.newest):
		case stored[t.name].Size == t.size && w.mayKeep(t):
			candidates = append(candidates, t)
		default:
			changed = append(changed, t)
		}
	}
	unchanged, err := w.proveUnchanged(ctx, candidates)
	if err != nil {
		return nil, err
	}
	for i, t := range candidates {
		if !unchanged[i] {
			changed = append(changed, t)
			continue
		}
		if w.o.VerifySidecars {
			if err := w.s.Previous.verifyTombstones(ctx, t); err != nil {
				return nil, err
			}
		}
		w.keepSidecar(t.action(stored[t.name].ModTime.UnixMilli()), t.rows)
	}
	slices.SortStableFunc(changed, func(a, b *tombstoneSidecar) int { return cmp.Compare(a.newest, b.newest) })
	return changed, nil
}

// mayKeep reports whether a sidecar stays if its hashes allow that. Other readers may take the schema of all sidecars
// from one of them, so even its unused columns must be today's.
func (w *writer) mayKeep(t *tombstoneSidecar) bool {
	hasHashes := w.s.Seen == nil || w.s.SeenHashes != nil
	return hasHashes && w.isLarge(t.rows) && t.format == w.format.Fingerprint() && t.tailBytes <= maxTailBytes
}

// proveUnchanged reports for each sidecar whether it provably has no file that State.Seen reports.
func (w *writer) proveUnchanged(ctx context.Context, sidecars []*tombstoneSidecar) ([]bool, error) {
	if len(sidecars) == 0 {
		return nil, nil
	}
	seen, err := w.seenHashes()
	if err != nil {
		return nil, err
	}
	unchanged := make([]bool, len(sidecars))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(sidecarsAtOnce)
	for i, t := range sidecars {
		g.Go(func() (err error) {
			unchanged[i], err = t.cannotHold(ctx, w.s.Previous.store, seen)
			return err
		})
	}
	return unchanged, g.Wait()
}

// cannotHold reports whether the sidecar provably has none of some files. A damaged tail proves nothing.
func (t *tombstoneSidecar) cannotHold(ctx context.Context, store logstore.Store, files *hashSet) (bool, error) {
	tail, err := t.readTail(ctx, store)
	if err != nil {
		return false, &Error{File: t.name, RowGroup: -1, Err: err}
	}
	if int64(len(tail)) != t.tailBytes || crc32.ChecksumIEEE(tail) != t.tailCRC {
		return false, nil
	}
	return !files.hasAny(tail[:t.rows*hashBytes]), nil
}

// readTail may return fewer bytes than the tail should have.
func (t *tombstoneSidecar) readTail(ctx context.Context, store logstore.Store) ([]byte, error) {
	f, tail, err := logstore.OpenTail(ctx, store, t.name, t.tailBytes)
	if err != nil {
		return nil, err
	}
	defer f.Close() // only read: nothing is lost when closing fails
	if int64(len(tail)) == t.tailBytes {
		return tail, nil
	}
	tail = make([]byte, t.tailBytes)
	n, err := f.ReadAt(tail, t.size-t.tailBytes)
	if err == io.EOF {
		err = nil
	}
	return tail[:n], err
}

// verifyTombstones compares the row groups of a sidecar with their checksums.
func (c *Checkpoint) verifyTombstones(ctx context.Context, t *tombstoneSidecar) (err error) {
	defer recovered(t.name, &err)
	one, err := c.openTombstones(ctx, []*tombstoneSidecar{t})
	defer one.Close() // only read: nothing is lost when closing fails
	if err != nil {
		return err
	}
	p := one.files[0]
	for group := range p.RowGroups() {
		if _, err := encoder.Load(p.File, group); err != nil {
			return p.fail(group, nil, err)
		}
	}
	return nil
}

// A hashSet has results of HashKey.
type hashSet struct {
	sorted []uint64
	filter []uint64 // two bits for each hash, which spare nearly all searches; its length is a power of two
}

// seenHashes returns the hashes of the files that State.Seen reports.
func (w *writer) seenHashes() (_ *hashSet, err error) {
	s := &hashSet{}
	if w.s.Seen != nil {
		if s.sorted, err = w.s.SeenHashes(); err != nil {
			return nil, err
		}
	}
	slices.Sort(s.sorted)
	const hashesPerWord = 4
	s.filter = make([]uint64, 1<<bits.Len(uint(len(s.sorted)/hashesPerWord)))
	for _, hash := range s.sorted {
		word, mask := s.bitsOf(hash)
		*word |= mask
	}
	return s, nil
}

func (s *hashSet) bitsOf(hash uint64) (word *uint64, mask uint64) {
	return &s.filter[hash&uint64(len(s.filter)-1)], 1<<(hash>>58) | 1<<(hash>>52%64)
}

// hasAny reports whether the set has one of the hashes of a sidecar.
func (s *hashSet) hasAny(hashes []byte) bool {
	for ; len(hashes) >= hashBytes; hashes = hashes[hashBytes:] {
		hash := binary.LittleEndian.Uint64(hashes)
		if word, mask := s.bitsOf(hash); *word&mask != mask {
			continue
		}
		if _, found := slices.BinarySearch(s.sorted, hash); found {
			return true
		}
	}
	return false
}
