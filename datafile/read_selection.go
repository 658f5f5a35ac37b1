package datafile

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/rows"
)

// A Reader reads selected rows of a data file, for callers that read its row groups in parallel. It is safe for
// concurrent use.
type Reader struct {
	r      fileReader
	search *rows.Search
}

// NewReader prepares reading the file of a search. o.Among and o.Keys are ignored. The caller closes the result, and
// then the file.
func (t *Table) NewReader(search *rows.Search, add *action.Add, o ReadOptions) (*Reader, error) {
	o.Allocator = zeroed.Allocator(o.Allocator)
	o.Zone = cmp.Or(o.Zone, t.zone)
	o.Among = nil
	file, parquet := search.File()
	r := &Reader{r: fileReader{t: t, o: o, add: add}, search: search}
	r.r.File = parquet.Reopen(t.schema, o.Zone)
	if err := leaf.Guard(func() error { return r.r.prepare(file.Deleted) }); err != nil {
		return nil, err
	}
	return r, nil
}

// Close has no effect, because a reader holds no memory of the allocator between calls.
func (r *Reader) Close() {}

// Columns returns what Read decodes of the file that [rows.Search.File] returns.
func (r *Reader) Columns() []*datacolumn.Column { return r.r.Columns }

// Read is like [Table.Read] for the rows that a [rows.Search] has selected in the same file. If fetched is not nil,
// Read reads the file through it, and reads nothing ahead.
func (r *Reader) Read(
	ctx context.Context, selected *datacolumn.Selection, fetched io.ReaderAt,
) iter.Seq2[*Rows, error] {
	return r.read(ctx, selected, fetched, func(*datacolumn.Decoder) {})
}

// ReadMatches is like Read for candidates that haven't passed [rows.Search.Filter]. It filters them on its way, so a
// column of both the predicate and the result is decoded once. It reads the header of each page of the predicate's
// columns, up to the last one that it needs.
func (r *Reader) ReadMatches(
	ctx context.Context, candidates *datacolumn.Selection, fetched io.ReaderAt,
) iter.Seq2[*Rows, error] {
	return r.read(ctx, candidates, fetched, func(d *datacolumn.Decoder) {
		d.Sieve = r.search.Sieve()
		d.Wary = true
		d.Restart = func(_ datacolumn.GroupRuns, visited int64) { // the wrong index may have left out earlier rows
			file, _ := r.search.File()
			done := datacolumn.RowSet(candidates.Rows)
			done.Clear(visited, candidates.Len)
			d.Wanted.Set = datacolumn.Mask{Among: file.Among, Deleted: file.Deleted}.In(candidates.All(), nil)
			d.Wanted.Set.Remove(done)
		}
	})
}

// read reads some rows of a row group, with a decoder that prepare may change.
func (r *Reader) read(
	ctx context.Context, selected *datacolumn.Selection, fetched io.ReaderAt, prepare func(*datacolumn.Decoder),
) iter.Seq2[*Rows, error] {
	return func(yield func(*Rows, error) bool) {
		if len(selected.Rows) == 0 { // a mask without a set would want all rows
			return
		}
		own := r.r
		own.ctx = ctx
		own.Wanted = datacolumn.Mask{Set: selected.Rows, First: selected.First}
		if fetched != nil {
			own.File = own.File.Through(fetched)
		}
		prepare(&own.Decoder)
		err := own.readGroup(selected.Group, selected.All(), func(r *Rows) bool { return yield(r, nil) })
		selected.Bytes += own.Bytes
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}
