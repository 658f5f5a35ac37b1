package checkpoint

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// A tombstoneKey is what a sidecar records about a remove, besides its row.
type tombstoneKey struct {
	hash    uint64
	deleted int64 // may be noTime
}

// A sidecarWriter cuts blocks into sidecars. Each sidecar has either adds or removes.
type sidecarWriter struct {
	*writer
	written []*action.Sidecar

	// These belong to the current sidecar.
	file   *fileWriter  // nil if there is none
	source *parquetFile // of its last block; nil if that had actions
	keys   []tombstoneKey
}

// writeSidecars writes the adds and removes that no reused sidecar has.
func (w *writer) writeSidecars(ctx context.Context) ([]*action.Sidecar, error) {
	defer w.discard()
	s := &sidecarWriter{writer: w}
	for b, err := range w.blocks(ctx) {
		if err == nil {
			err = s.append(ctx, b)
		}
		if err != nil {
			return nil, err
		}
	}
	err := s.endSidecar()
	return s.written, err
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
		to := min(b.rows, from+max(least, s.o.SidecarRows-s.file.rows))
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
	if s.file == nil || s.file.kind != b.kind || s.file.rows+rows > s.o.SidecarRows {
		return false
	}
	// Younger tombstones would delay the expiry of a rewritten sidecar, so they only fill up a small one.
	return b.kind == addRows || b.source() == s.source || !s.isLarge(int64(s.file.rows))
}

func (s *sidecarWriter) nextSidecar(ctx context.Context) error {
	if err := s.endSidecar(); err != nil {
		return err
	}
	name := fmt.Sprintf("%s/%020d.checkpoint.%s.parquet", sidecarDir, s.s.Version, s.o.NewID())
	if err := s.begin(ctx, name); err != nil {
		return err
	}
	s.file = s.files[0]
	s.keys = s.keys[:0]
	return nil
}

// endSidecar completes the current sidecar, if there is one.
func (s *sidecarWriter) endSidecar() error {
	f := s.file
	if f == nil {
		return nil
	}
	s.file = nil
	defer s.discard()
	if f.kind == removeRows {
		return s.endTombstones(f)
	}
	if err := s.end(f); err != nil {
		return err
	}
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
