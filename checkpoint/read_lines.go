package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A lateRows finds the adds of a batch in their row group.
type lateRows struct {
	from int64   // row of the group at which the batch begins
	rows []int32 // row of each add, relative to from; nil if every row holds an add
}

// lateRows returns where the kept rows are.
func (b *batchReader) lateRows() lateRows {
	l := lateRows{from: b.row}
	if b.kept < b.rows {
		l.rows = make([]int32, 0, b.kept)
		for i := range colstats.EachSet(b.keep) {
			l.rows = append(l.rows, int32(i))
		}
	}
	return l
}

// row returns the row of the i-th add in the group.
func (l *lateRows) row(i int) int64 {
	if l.rows != nil {
		return l.from + int64(l.rows[i])
	}
	return l.from + int64(i)
}

// lateLines reads whole adds of a batch on demand. It keeps nothing between calls, because the columns of a whole add
// take more memory than the statistics of most batches.
type lateLines struct {
	c  *Checkpoint
	g  *groupPlan
	at lateRows
}

// Lines implements [colstats.LateLines].
func (l *lateLines) Lines(rows []int) (lines [][]byte, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	lines, err = l.read(rows, byPageIndex)
	if errors.Is(err, leaf.ErrIndex) {
		lines, err = l.read(rows, fromChunkStart)
	}
	return lines, err
}

// read reads adds. The page index is only used for a distant file, to first request all pages that they are in.
func (l *lateLines) read(rows []int, how seek) (lines [][]byte, err error) {
	p := l.g.file
	defer recovered(p.name, &err)
	r, err := newRowReader(p, l.g.group, p.believed("add"))
	if err != nil {
		return nil, err
	}
	if how == byPageIndex && p.far != nil {
		if err := r.locate(p); err != nil {
			return nil, p.fail(l.g.group, nil, err)
		}
		w := ahead.NewWindow(context.Background(), aheadBytes)
		defer w.Close()
		ranges := r.rangesOf(l.at.row(rows[0]), l.at.row(rows[len(rows)-1])+1)
		got, err := p.fetch(context.Background(), w, ranges, 0)
		if err != nil {
			return nil, p.fail(l.g.group, nil, err)
		}
		defer got.held.Release()
		p = p.with(got)
	}
	r.open(p, l.c.o)
	defer r.close()
	next := int64(0)
	for _, i := range rows {
		row := l.at.row(i)
		if err := r.skip(row - next); err != nil {
			return nil, err
		}
		line, err := r.next(nil)
		if err != nil {
			return nil, err
		}
		if line == nil {
			return nil, p.fail(l.g.group, l.g.path, corrupt("row %d has an add without a path", row))
		}
		lines, next = append(lines, bytes.Clone(line)), row+1
	}
	return lines, nil
}

// all yields the cursors of all columns.
func (r *rowReader) all(yield func(*cursor) bool) {
	for _, l := range []*columnGroup{&r.action, r.stats} {
		if l == nil {
			continue
		}
		for _, c := range l.cursors {
			if !yield(c) {
				return
			}
		}
	}
}

// locate finds the pages of the larger columns.
func (r *rowReader) locate(p *parquetFile) error {
	for c := range r.all {
		if c.node.Rep == 0 && c.chunk.Bytes > wholeChunk {
			if err := p.Locate(&c.chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// rangesOf returns the ranges of the file that have some rows.
func (r *rowReader) rangesOf(from, to int64) (ranges []ahead.Range) {
	for c := range r.all {
		ranges = c.chunk.Ranges(ranges, from, to)
	}
	return ranges
}

// Release implements [colstats.LateLines].
func (l *lateLines) Release() {}

// skip skips n rows, whatever they hold.
func (r *rowReader) skip(n int64) error {
	if n == 0 {
		return nil
	}
	if err := r.action.catchUp(); err != nil {
		return err
	}
	for _, c := range r.action.cursors {
		if err := c.skipRows(n); err != nil {
			return err
		}
	}
	if r.stats != nil {
		r.stats.behind += n
	}
	return nil
}

// skipRows skips n rows. A row of a repeated leaf has one entry or more.
func (c *cursor) skipRows(n int64) error {
	if c.node.Rep == 0 || c.chunk.Entries == c.p.GroupRows(c.chunk.Group) {
		return c.skip(n)
	}
	for ; n > 0; n-- {
		for again := uint8(1); again > 0; {
			if _, err := c.level(); err != nil {
				return err
			}
			c.next()
			var err error
			if again, err = c.repeats(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Bytes implements [storedadds.Source].
func (l *lateLines) Bytes() int64 { return 4 * int64(len(l.at.rows)) }

// Select implements [storedadds.Source].
func (l *lateLines) Select(rows []int) storedadds.Selection { return selection{l, slices.Clone(rows)} }

type selection struct {
	source *lateLines
	rows   []int
}

// ReadAll implements [storedadds.Selection].
func (selection) ReadAll(ctx context.Context, all []storedadds.Selection) (lines [][]byte, err error) {
	for _, one := range all {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		s := one.(selection)
		some, err := s.source.Lines(s.rows)
		if err != nil {
			return nil, err
		}
		lines = append(lines, some...)
	}
	return lines, nil
}

// Bytes estimates how much memory the open checkpoint keeps.
func (c *Checkpoint) Bytes() int64 { return int64(len(c.files)) * leastTail }
