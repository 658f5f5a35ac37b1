package checkpoint

import (
	"context"
	"errors"
	"iter"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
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
	g  *groupPlan
	o  *Options
	at lateRows
	n  int64 // rows of the batch

	// reading protects the fields below. It is held across requests, so it is no mutex: testing/synctest doesn't let
	// time pass while a goroutine waits for one.
	reading *semaphore.Weighted

	col    *leaf.Column
	chunk  leaf.Chunk     // of col
	pages  *ahead.Partial // what col reads from a distant file; nil for a near one
	wanted []ahead.Range  // pages that are read before the caller gets the batch
	unread iter.Seq[int]  // adds whose paths Scan.Paths announced, unless a worker has decoded them
	runs   []pathRun      // read so far
	last   int            // index of the run that was used last
	end    int64          // no run has this row, or a later one
}

type pathRun struct {
	row   int64
	paths arrow.Array
}

// latePaths returns the reader of the kept rows' paths.
func (b *batchReader) latePaths() *latePaths {
	if far := b.g.file.far; far != nil && b.pathPages == nil {
		b.pathPages = ahead.NewPartial(far)
	}
	return &latePaths{
		g: b.g, o: &b.c.o, at: b.at, n: int64(b.rows), reading: semaphore.NewWeighted(1), pages: b.pathPages,
	}
}

// lock waits for the end of another goroutine's read. Path and Release have no context that could end the wait sooner.
func (l *latePaths) lock() { _ = l.reading.Acquire(context.Background(), 1) }

func (l *latePaths) Path(i int) (string, error) {
	l.lock()
	defer l.reading.Release(1)
	row := l.at.row(i)
	r, err := l.run(row)
	if err != nil {
		return "", l.g.file.fail(l.g.group, l.g.path, err)
	}
	at := int(row - r.row)
	if r.paths.IsNull(at) {
		return "", l.g.file.fail(l.g.group, l.g.path, corrupt("row %d has an add without a path", row))
	}
	name := text(r.paths, at)
	if err := action.CheckInside(name); err != nil {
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
	n = min(n, l.at.from+l.n-row)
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
	if l.col == nil {
		p := l.g.file
		l.chunk = l.g.chunk(l.g.path)
		if how == byPageIndex {
			if err := p.Locate(&l.chunk); err != nil {
				return nil, err
			}
		}
		if p.far != nil {
			l.col = p.File.Through(l.pages).Column(l.chunk, l.o.Allocator)
		} else {
			l.col = p.Column(l.chunk, l.o.Allocator)
		}
	}
	if l.chunk.Located() {
		n = min(n, l.chunk.PageEnd(row+1)-row) // the next page may never be needed
	}
	if l.pages != nil && loadable(&l.chunk) {
		to := row + n
		if len(l.runs) > 0 && l.wanted == nil { // more paths are likely to follow
			to = l.at.from + l.n
		}
		for _, r := range l.chunk.Ranges(nil, row, to) {
			if err := loadPages(context.Background(), l.pages, r); err != nil {
				return nil, err
			}
		}
	}
	if err := l.col.Skip(row - l.col.Done()); err != nil {
		return nil, err
	}
	paths, _, err := l.col.ReadArray(int(n))
	return paths, err
}

// Release frees what was read. l stays usable, because [batchReader.newBatch] may give it to two batches.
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
