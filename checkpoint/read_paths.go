package checkpoint

import (
	"context"
	"errors"
	"sync"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Paths are read in runs, because surviving adds are often neighbors. A run that directly follows another is twice as
// long.
const (
	shortestRun = 4
	longestRun  = 1 << 10
)

// latePaths reads the paths of a batch on demand.
type latePaths struct {
	g    *groupPlan
	o    *Options
	rows func() []int64 // of the batch's adds; most batches never call it

	// reading protects the fields below. It is held across requests, so it is no mutex: testing/synctest doesn't let
	// time pass while a goroutine waits for one.
	reading *semaphore.Weighted

	col   *leaf.Column
	chunk leaf.Chunk     // of col
	pages *ahead.Partial // what col reads from a remote file; nil for a local one
	runs  []pathRun      // read so far
	last  int            // index of the run that was used last
	end   int64          // no run has this row, or a later one
}

type pathRun struct {
	row   int64
	paths arrow.Array
}

// newPathPages returns the place for the pages of paths that the batches of a remote piece share, or nil. If these
// pages are unknown, all pieces of the row group share its whole chunk.
func (p *piece) newPathPages() *ahead.Partial {
	paths := p.group.chunk(p.group.path)
	if unknown, _ := paths.Unlocated(); p.group.file.remote == nil || unknown < p.to && !paths.HasOffsetIndex() {
		return p.group.allPaths
	}
	return ahead.NewPartial(p.group.file.remote)
}

// latePaths returns the reader of a selection's paths.
func (p *piece) latePaths(s *selection, pages *ahead.Partial) *latePaths {
	at, adds := s.at, s.batch.Len()
	rows := sync.OnceValue(func() []int64 { return at.rows(nil, firstNumbers(adds)) })
	return &latePaths{g: p.group, o: &p.scan.c.o, rows: rows, reading: semaphore.NewWeighted(1), pages: pages}
}

// batchEnd returns the row after the batch's last add.
func (l *latePaths) batchEnd() int64 { return l.rows()[len(l.rows())-1] + 1 }

// lock waits for the end of another goroutine's read. Path and Release have no context that could end the wait sooner.
func (l *latePaths) lock() { _ = l.reading.Acquire(context.Background(), 1) }

func (l *latePaths) Path(i int) (string, error) {
	l.lock()
	defer l.reading.Release(1)
	row := l.rows()[i]
	r, err := l.run(row)
	if err != nil {
		return "", l.g.file.fail(l.g.group, l.g.path, err)
	}
	at := int(row - r.row)
	if r.paths.IsNull(at) {
		return "", l.g.file.fail(l.g.group, l.g.path, corrupt("row %d has an add without a path", row))
	}
	name := text(r.paths, at)
	if err := logpath.CheckInside(name); err != nil {
		return "", l.g.file.fail(l.g.group, l.g.path, err)
	}
	return unsafe.String(unsafe.SliceData(name), len(name)), nil
}

// run returns the run that contains a row, and reads it if necessary.
func (l *latePaths) run(row int64) (pathRun, error) {
	for i := 0; i < len(l.runs) && row < l.end; i++ {
		at := (l.last + i) % len(l.runs) // most callers ask in order
		if r := l.runs[at]; row >= r.row && row < r.row+int64(r.paths.Len()) {
			l.last = at
			return r, nil
		}
	}
	n := int64(shortestRun)
	if l.col != nil && l.col.Done() > row { // going back decodes a page again, so it has to be rare
		l.col.Close()
		l.col, n = nil, longestRun
	} else if len(l.runs) > 0 && l.col != nil && row-l.col.Done() < 2*shortestRun {
		n = min(2*int64(l.runs[len(l.runs)-1].paths.Len()), longestRun)
	}
	n = min(n, l.batchEnd()-row)
	paths, err := l.read(row, n, byPageIndex)
	if errors.Is(err, leaf.ErrIndex) {
		l.col.Close()
		l.col = nil
		paths, err = l.read(row, n, fromChunkStart)
	}
	if err != nil {
		return pathRun{}, err
	}
	if paths.Len() == 0 {
		paths.Release()
		return pathRun{}, corrupt("it ends before row %d", row)
	}
	r := pathRun{row, paths}
	l.last = len(l.runs)
	l.runs, l.end = append(l.runs, r), max(l.end, row+int64(paths.Len()))
	return r, nil
}

// A seek says how a reader gets to a row.
type seek int

const (
	fromChunkStart seek = iota // it skips the pages before the row, one by one
	byPageIndex                // it looks the page up, if the file has an index
)

// read reads the paths of n rows or fewer.
func (l *latePaths) read(row, n int64, how seek) (arrow.Array, error) {
	call := l.g.scan.call
	if l.col == nil {
		p := l.g.file.during(call)
		l.chunk = l.g.chunk(l.g.path)
		if how == fromChunkStart || lacksPages(l.chunk, l.batchEnd()) {
			l.chunk.Forget()
		}
		if how == byPageIndex {
			if err := p.Locate(&l.chunk); err != nil {
				return nil, err
			}
		}
		if p.remote != nil {
			l.col = p.File.Through(ahead.Until(l.pages, call.context)).Column(l.chunk, leaf.Values, l.o.Allocator)
		} else {
			l.col = p.Column(l.chunk, leaf.Values, l.o.Allocator)
		}
	}
	if l.chunk.Located() {
		n = min(n, l.chunk.PageEnd(row+1)-row) // the next page may never be needed
	}
	if l.pages != nil && loadable(&l.chunk) {
		to := row + n
		if len(l.runs) > 0 { // more paths are likely to follow
			to = l.batchEnd()
		}
		for _, r := range l.chunk.Ranges(nil, row, to) {
			if err := loadPages(call.context(), l.pages, r); err != nil {
				return nil, err
			}
		}
	}
	if err := l.col.Skip(row - l.col.Done()); err != nil {
		return nil, err
	}
	var paths leaf.Entries
	defer paths.Release()
	if err := l.col.Read(&paths, leaf.Selection{Entries: int(n)}); err != nil {
		return nil, err
	}
	return paths.Array(0), nil
}

// wholePathsBytes limits the paths of a row group that are requested as a whole. It is a quarter of Trino's row groups.
const wholePathsBytes = 32 << 20

// loadable reports whether paths of a remote file can be requested at once. Without a page index, that takes all paths
// of the row group. The alternative is a round trip for the header of each earlier page.
func loadable(paths *leaf.Chunk) bool { return paths.Located() || paths.Bytes <= wholePathsBytes }

// loadPages reads a range in one round trip, unless it is in memory.
func loadPages(ctx context.Context, pages *ahead.Partial, r ahead.Range) error {
	if held, _ := pages.View(r.Offset, int(r.Bytes)); held != nil || r.Bytes == 0 {
		return nil
	}
	return pages.LoadInParts(ctx, r.Offset, make([]byte, r.Bytes))
}

// Release frees what was read.
func (l *latePaths) Release() {
	l.lock()
	defer l.reading.Release(1)
	if l.col != nil {
		l.col.Close()
		l.col = nil
	}
	for _, r := range l.runs {
		r.paths.Release()
	}
	l.runs = nil
}
