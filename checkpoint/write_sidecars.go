package checkpoint

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/sidecars"
)

// A tombstoneKey is what a sidecar records about a remove, besides its row.
type tombstoneKey struct {
	hash    uint64
	deleted int64 // may be noTime
}

// A sidecarWriter cuts blocks into sidecars. Each sidecar has either adds or removes.
//
// A sidecar is a single row group. From release 444 until March 2025, Trino skips all further row groups without an
// error.
type sidecarWriter struct {
	*writer
	written []*action.Sidecar
	running *errgroup.Group
	uploads *semaphore.Weighted

	copied addVolume // what the checkpoint has to copy from the previous one
	ended  addVolume // what its new sidecars have so far

	// These belong to the current sidecar.
	file   *fileWriter  // nil if there is none
	source *parquetFile // of its last block; nil if that had actions
	keys   []tombstoneKey
}

// An addVolume is a number of adds, and their size in sidecars.
type addVolume struct{ adds, bytes float64 }

// volumeOf returns the adds that remain of some row groups.
func volumeOf(groups []*reusedGroup) (v addVolume) {
	for _, g := range groups {
		if g.kind == addRows && g.kept > 0 {
			v.adds += float64(g.kept)
			v.bytes += float64(g.kept) * float64(g.file.r.Size()) / float64(g.file.Rows)
		}
	}
	return v
}

// fullRows returns the size at which the current sidecar is full. It doesn't affect which sidecars are reused, so none
// is rewritten only to enlarge it.
func (s *sidecarWriter) fullRows(kind rowKind) int {
	if kind != addRows || s.o.SidecarRows > 0 {
		return s.groupRows(kind)
	}
	known := s.copied
	if s.ended.adds > known.adds { // the number of new and converted adds isn't known in advance
		known = s.ended
	}
	return sidecars.Rows(s.o.RowGroupRows, known.adds, known.bytes)
}

// Most sidecars are small, so waiting for the store after each would take longer than writing it. Up to uploadBytes of
// them are in flight, and each counts as at least leastUploadBytes.
const (
	uploadBytes      = 64 << 20
	leastUploadBytes = 4 << 20
)

// writeSidecars writes the adds and removes that no reused sidecar has.
func (w *writer) writeSidecars(ctx context.Context) ([]*action.Sidecar, error) {
	defer w.discard()
	running, ctx := errgroup.WithContext(ctx)
	s := &sidecarWriter{writer: w, running: running, uploads: semaphore.NewWeighted(uploadBytes)}
	s.copied = volumeOf(w.reuse.groups)
	s.start(func() error { return s.appendAll(ctx) })
	err := running.Wait()
	return s.written, err
}

// tombstonesFirst moves the sidecars of tombstones before those of adds, for the reason given at [writer.collect].
func tombstonesFirst(all []*action.Sidecar) []*action.Sidecar {
	var removes, adds []*action.Sidecar
	for _, s := range all {
		if s.Tags[tombstonesTag] != nil {
			removes = append(removes, s)
		} else {
			adds = append(adds, s)
		}
	}
	return append(removes, adds...)
}

// start runs a task in a goroutine. A panic there, such as one of the store, would end the program, so it is an error.
func (s *sidecarWriter) start(task func() error) {
	s.running.Go(func() (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("writing a sidecar panicked: %v", p)
			}
		}()
		return task()
	})
}

func (s *sidecarWriter) appendAll(ctx context.Context) error {
	for b, err := range s.blocks(ctx) {
		if err == nil {
			err = s.append(ctx, b)
		}
		if err != nil {
			return err
		}
	}
	return s.endSidecar(ctx)
}

func (s *sidecarWriter) append(ctx context.Context, b *block) error {
	least := 1
	if b.stored != nil { // a row group isn't split
		least = b.rows
	}
	for from := 0; from < b.rows; {
		if !s.takes(b, least) {
			if err := s.nextSidecar(ctx); err != nil {
				return err
			}
		}
		to := min(b.rows, from+max(least, s.fullRows(b.kind)-s.file.rows))
		if err := s.file.append(b, from, to); err != nil {
			return err
		}
		if b.kind == removeRows {
			s.keys = append(s.keys, b.keys[from:to]...)
		}
		s.source = b.source()
		from = to
	}
	return nil
}

// takes reports whether some rows of a block may join the current sidecar.
func (s *sidecarWriter) takes(b *block, rows int) bool {
	if s.file == nil || s.file.kind != b.kind || !s.file.parquet.InRowGroup() {
		return false
	}
	full := s.fullRows(b.kind)
	if s.file.rows+rows > full {
		return false
	}
	// Younger tombstones would delay the expiry of a rewritten sidecar, so they only fill up a small one.
	return b.kind == addRows || b.source() == s.source || !isLarge(int64(s.file.rows), full)
}

func (s *sidecarWriter) nextSidecar(ctx context.Context) error {
	if err := s.endSidecar(ctx); err != nil {
		return err
	}
	name := fmt.Sprintf("%s/sidecar-%020d-%s.parquet", sidecarDir, s.s.Version, s.o.NewID())
	if err := s.begin(ctx, name); err != nil {
		return err
	}
	s.file = s.files[0]
	s.file.groupRows = s.fullRows
	s.keys = s.keys[:0]
	return nil
}

// hasOldName reports whether a sidecar is named like a checkpoint, as those of releases up to 4efdee55 are. Before
// 0.17, Delta's kernel in Rust takes such a file for a checkpoint. It may also have several row groups, so no new
// checkpoint names it.
func hasOldName(sidecar string) bool {
	_, ok := ParseName(path.Base(sidecar))
	return ok
}

// endSidecar ends the current sidecar, if there is one, and commits it in the background.
func (s *sidecarWriter) endSidecar(ctx context.Context) error {
	f := s.file
	if f == nil {
		return nil
	}
	end := s.endAdds
	if f.kind == removeRows {
		end = s.endTombstones
	}
	if err := end(f); err != nil {
		return err
	}
	weight := min(max(f.sink.Size, leastUploadBytes), uploadBytes)
	if err := s.uploads.Acquire(ctx, weight); err != nil {
		return err
	}
	s.file = nil
	s.files = nil
	s.start(func() error {
		defer s.uploads.Release(weight)
		return f.commit()
	})
	return nil
}

func (s *sidecarWriter) endAdds(f *fileWriter) error {
	if err := s.end(f); err != nil {
		return err
	}
	s.ended.adds += float64(f.rows)
	s.ended.bytes += float64(f.sink.Size)
	s.written = append(s.written,
		&action.Sidecar{Path: path.Base(f.name), SizeInBytes: f.sink.Size, ModificationTime: s.o.Now.UnixMilli()})
	return nil
}

// endTombstones writes the tail of a sidecar of tombstones.
func (s *sidecarWriter) endTombstones(f *fileWriter) error {
	t := tombstoneSidecar{name: f.name, rows: int64(f.rows), format: s.tombstoneFormat()}
	hashes := make([]byte, 0, hashBytes*len(s.keys))
	times := make([]int64, 0, len(s.keys))
	for _, key := range s.keys {
		hashes = binary.LittleEndian.AppendUint64(hashes, key.hash)
		times = append(times, key.deleted)
	}
	slices.Sort(times)
	t.median = times[(len(times)-1)/2]
	t.newest = times[len(times)-1]
	if err := f.parquet.Flush(); err != nil {
		return err
	}
	tailOffset := f.sink.Size
	f.checksum = crc32.NewIEEE()
	if err := f.parquet.WriteUnlisted(hashes); err != nil {
		return err
	}
	if err := s.end(f); err != nil {
		return err
	}
	t.size = f.sink.Size
	t.tailBytes = t.size - tailOffset
	t.tailCRC = f.checksum.Sum32()
	s.written = append(s.written, t.action(s.o.Now.UnixMilli()))
	return nil
}
