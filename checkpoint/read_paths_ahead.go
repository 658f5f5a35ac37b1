package checkpoint

import (
	"context"
	"iter"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// pathsBytes limits the batches that wait for their paths, together with the pages of these paths.
const pathsBytes = 12 << 20

// wholePathsBytes limits the paths of a row group that are requested as a whole. It is a quarter of Trino's row groups.
const wholePathsBytes = 32 << 20

// loadable reports whether paths of a remote file can be requested at once. Without a page index, that takes all paths
// of the row group. The alternative is a round trip for the header of each earlier page.
func loadable(paths *leaf.Chunk) bool { return paths.Located() || paths.Bytes <= wholePathsBytes }

// downloadsAllPaths reports whether each piece of the row group that needs a path would download all of them.
func (g *groupPlan) downloadsAllPaths() bool {
	paths := g.chunk(g.path)
	return g.file.far != nil && !paths.HasOffsetIndex() && loadable(&paths)
}

// loadPages reads a range in one round trip, unless it is in memory.
func loadPages(ctx context.Context, pages *ahead.Partial, r ahead.Range) error {
	if held, _ := pages.View(r.Offset, int(r.Bytes)); held != nil || r.Bytes == 0 {
		return nil
	}
	return pages.LoadInParts(ctx, r.Offset, make([]byte, r.Bytes))
}

// withPaths yields the same chunks, after it has read the pages that [latePaths.want] has chosen. It reads those of
// many chunks at once. Otherwise a caller that lists files would wait a round trip or two for each batch.
func withPaths(ctx context.Context, chunks iter.Seq2[chunk, error]) iter.Seq2[chunk, error] {
	memory := semaphore.NewWeighted(pathsBytes)
	type weighed struct {
		chunk
		bytes int64
	}
	source := func(ctx context.Context) iter.Seq2[weighed, error] {
		return func(yield func(weighed, error) bool) {
			for c, err := range chunks {
				w := weighed{c, min(c.bytes(), pathsBytes)}
				if memory.Acquire(ctx, w.bytes) != nil {
					c.release()
					return
				}
				if !yield(w, err) {
					return
				}
			}
		}
	}
	load := func(ctx context.Context, w weighed) (weighed, error) {
		var requests sync.WaitGroup
		for _, r := range w.wanted() {
			requests.Go(func() { _ = loadPages(ctx, w.paths[0].pages, r) }) // a missing page is read when it is needed
		}
		requests.Wait()
		return w, nil
	}
	return func(yield func(chunk, error) bool) {
		for w, err := range ordered.Map(ctx, ahead.Requests, source, load, weighed.release) {
			if !yield(w.chunk, err) {
				return
			}
			memory.Release(w.bytes)
		}
	}
}

// bytes returns how much memory the chunk takes once its paths are read.
func (c chunk) bytes() (n int64) {
	for _, b := range c.batches {
		n += b.Bytes()
	}
	return n + ahead.Total(c.wanted())
}

// wanted returns the pages that were chosen for the chunk's batches, which share them.
func (c chunk) wanted() (ranges []ahead.Range) {
	for _, l := range c.paths {
		ranges = append(ranges, l.wanted...)
	}
	return ahead.Merge(ranges)
}

// want chooses the pages with the paths of some adds.
func (l *latePaths) want(adds iter.Seq[int]) {
	l.unread = adds
	chunk, end := l.g.chunk(l.g.path), int64(0)
	for add := range adds {
		row := l.at.row(add)
		if row < end {
			continue
		}
		if l.g.file.Locate(&chunk) != nil || !loadable(&chunk) {
			return
		}
		l.wanted = chunk.Ranges(l.wanted, row, row+1)
		if !chunk.Located() { // the range has all rows
			break
		}
		end = chunk.PageEnd(row + 1)
	}
	l.wanted = ahead.Merge(l.wanted)
}

// checkPaths decodes the announced paths. It finds damage before the caller has any add of the chunk.
func (c chunk) checkPaths() error {
	for _, l := range c.paths {
		if l.unread == nil {
			continue
		}
		for add := range l.unread {
			if _, err := l.run(l.at.row(add)); err != nil {
				return l.g.file.fail(l.g.group, l.g.path, err)
			}
		}
	}
	return nil
}

// decode reads the paths of some adds from a near file. Workers call it, so that the caller's goroutine need not.
func (l *latePaths) decode(adds iter.Seq[int]) {
	for add := range adds {
		if _, err := l.run(l.at.row(add)); err != nil {
			l.Release()
			l.unread = adds // checkPaths reads again, and reports the error
			return
		}
	}
}
