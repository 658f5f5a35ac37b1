package fileindex

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
)

// stored is the checkpoint with most files of a table. Some of them may have been removed since.
type stored struct {
	x          *Index
	checkpoint *checkpoint.Checkpoint
	cancel     context.CancelFunc // ends reads of the checkpoint
	refs       atomic.Int64       // the last one closes the checkpoint

	mu    sync.Mutex
	read  map[int64]storedFile // whole adds that were read, by position in the checkpoint
	bytes int64                // of read
}

// A storedFile is an add of the checkpoint.
type storedFile struct {
	line []byte
	key  key
}

func newStored(x *Index, c *checkpoint.Checkpoint, cancel context.CancelFunc) *stored {
	s := &stored{x: x, checkpoint: c, cancel: cancel, read: map[int64]storedFile{}}
	s.refs.Store(1)
	return s
}

func (s *stored) release() {
	if s.refs.Add(-1) == 0 {
		s.checkpoint.Close() // an error here loses nothing: the files were only read
		s.cancel()
	}
}

// scan reads facts about all files of the checkpoint. It returns ErrTooLarge once they exceed the memory that is left.
func (s *stored) scan(ctx context.Context, layout *colstats.Layout) (*colstats.Zones, error) {
	var batches []*colstats.Batch
	defer func() {
		for _, b := range batches {
			b.Release()
		}
	}()
	o := colstats.Options{Allocator: s.x.o.Allocator, Zone: s.x.o.Zone, Lines: true}
	bytes := s.x.Bytes()
	for b, err := range s.checkpoint.Batches(ctx, checkpoint.Scan{Layout: layout, Stats: o}) {
		if err != nil {
			return nil, err
		}
		b.Retain()
		batches = append(batches, b)
		bytes += b.Bytes()
		if bytes > s.x.o.MaxBytes {
			return nil, ErrTooLarge
		}
	}
	// Sketches would take a third of the memory, and most of the time until the first answer.
	return colstats.NewZoneMap(batches, s.x.o.Allocator)
}

// A selection is rows of a batch of the checkpoint. The batch is retained.
type selection struct {
	batch *colstats.Batch
	base  int64 // position of the batch's first file in the checkpoint
	rows  []int // ascending
	all   []bool
}

// neighbors is how many adds are read at least, if some must be read at all. Finding a row in sixty columns takes as
// long as reading several hundred rows, and predicates that follow each other often select neighbors.
const neighbors = 512

// files returns the selected files. It reads those that were never selected before.
func (s *stored) files(ctx context.Context, sel *selection) ([]storedFile, error) {
	files := make([]storedFile, len(sel.rows))
	missing := 0
	s.mu.Lock()
	for i, row := range sel.rows {
		var ok bool
		if files[i], ok = s.read[sel.base+int64(row)]; !ok {
			missing++
		}
	}
	s.mu.Unlock()
	if missing == 0 {
		return files, nil
	}
	var rows []int
	for i, row := range sel.rows {
		if files[i].line == nil {
			rows = appendAround(rows, row, max(1, neighbors/missing), sel.batch.Len())
		}
	}
	read, err := s.awaitRows(ctx, sel, rows)
	if err != nil {
		return nil, err
	}
	for i, row := range sel.rows {
		if files[i].line == nil {
			at, _ := slices.BinarySearch(rows, row)
			files[i] = read[at]
		}
	}
	return files, nil
}

// appendAround appends the run of rows that a row is in, without those that rows has. Rows ascend, and there are n.
func appendAround(rows []int, row, run, n int) []int {
	from := row - row%run
	to := min(from+run, n)
	if len(rows) > 0 {
		from = max(from, rows[len(rows)-1]+1)
	}
	for ; from < to; from++ {
		rows = append(rows, from)
	}
	return rows
}

// awaitRows is like readRows, but returns when ctx ends. The checkpoint is read with the context of the index, so the
// read goes on until it has its answer, or the index is closed.
func (s *stored) awaitRows(ctx context.Context, sel *selection, rows []int) ([]storedFile, error) {
	var files []storedFile
	done := make(chan error, 1)
	s.refs.Add(1)
	sel.batch.Retain()
	go func() {
		done <- guard.Call(func() (err error) {
			defer s.release()
			defer sel.batch.Release()
			files, err = s.readRows(sel, rows)
			return err
		})
	}()
	select {
	case err := <-done:
		if err != nil {
			return nil, cmp.Or(s.x.Err(), err)
		}
		return files, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// readRows reads some adds of a batch, and keeps them.
func (s *stored) readRows(sel *selection, rows []int) ([]storedFile, error) {
	lines, err := sel.batch.Lines(rows)
	if err != nil {
		return nil, err
	}
	files := make([]storedFile, len(lines))
	var line colstats.Line
	bytes := int64(0)
	for i, text := range lines {
		if err := line.Scan(text); err != nil {
			return nil, err
		}
		files[i] = storedFile{text, s.x.key(line.Path, line.DeletionVector)}
		bytes += int64(len(text) + bytesPerFile)
	}
	s.keep(sel.base, rows, files, bytes)
	return files, nil
}

// keep keeps files that were read, as far as the memory of the index allows. They may take a quarter of it. Beyond
// that, the files that were read before are freed.
func (s *stored) keep(base int64, rows []int, files []storedFile, bytes int64) {
	most := s.x.o.MaxBytes
	if bytes > most/4 || s.x.Bytes()+bytes > most {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes+bytes > most/4 {
		s.clear()
	}
	for i, row := range rows {
		at := base + int64(row)
		if old, ok := s.read[at]; ok {
			bytes -= int64(len(old.line) + bytesPerFile)
		}
		s.read[at] = files[i]
	}
	s.bytes += bytes
	s.x.used.Add(bytes)
}

// forget frees the files that were read.
func (s *stored) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
}

func (s *stored) clear() {
	s.x.used.Add(-s.bytes)
	s.bytes = 0
	clear(s.read)
}
