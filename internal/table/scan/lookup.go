package scan

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/engine/keys"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/schema"
)

// lookupBytes limits the part of a file that a lookup reads at once. The rows wait in memory for the reader.
const lookupBytes = 256 << 10

// isLookup reports whether the rows of a file that have the keys are the result, and are few.
func (r *run) isLookup(f File, among *deletionvector.Vector) bool {
	few := keys.Few(f.Add, among) && lookup.BytesOf(f.Add, among.Cardinality()) <= lookupBytes
	return few && r.matcher == r.everyRow
}

// lookUp reads some live rows of a file into f.found.
func (r *run) lookUp(f *openFile, matches []keys.Match) (err error) {
	reader := r.pageReader(r.Allocator)
	if f.found, err = reader.Read(r.ctx, f.Add, matches); err != nil {
		return err
	}
	f.closers = append(f.closers, func() { lookup.Release(f.found) })
	r.count(func(s *Stats) {
		s.Files.Kept++
		s.Rows.Kept += int64(len(matches))
	})
	return nil
}

// toSend returns some rows as the reader gets them.
func (p *plan) toSend(rows lookup.Placed) arrow.RecordBatch {
	if p.version.TellsPlaces {
		return rows
	}
	return rows.RecordBatch
}

// pageReader returns a reader of the result's columns that uses the pages in the table's cache.
func (p *plan) pageReader(mem memory.Allocator) lookup.Reader {
	source := p.version.Source
	source.Table = p.version.Cache.Pages(source.Table)
	o := datafile.ReadOptions{Allocator: mem, Columns: p.Columns, Zone: p.version.Zone}
	return lookup.Reader{Table: p.table, Source: source, Options: o}
}

// mayShare reports whether other lookups may find the rows of a query. They would ignore its order and its allocator.
func mayShare(q Query) bool {
	plain := q.Where == "" && len(q.Args) == 0 && !q.Ordered && q.Allocator == nil
	return plain && q.Keys != nil && q.Keys.NumRows() <= lookup.MaxKeys
}

// newCall returns the plan as a call for the queue of lookups. The call copies the keys, because the program may
// release them while a group still works.
func (p *plan) newCall(columns []*schema.Column, values []arrow.Array, o keys.SearchOptions) (*lookup.Call, error) {
	mem := memory.NewGoAllocator()
	o.Rows.Allocator = mem
	c := &lookup.Call{
		Version: p.version.Number, KeyColumns: columns, Keys: slices.Clone(values),
		Files: p.version.Files, Search: o, Reader: p.pageReader(mem),
	}
	for i := range values {
		own, err := array.Concatenate(values[i:i+1], mem)
		if err != nil {
			return nil, err
		}
		c.Keys[i] = own
	}
	return c, nil
}

// lookUpTogether sends the rows that a group of lookups has found. If the group fails, it finds the files of the plan,
// which are then read as usual.
func (r *run) lookUpTogether() error {
	ctx := r.ctx
	found, ok := r.version.lookups.Do(ctx, r.call)
	if !ok {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := r.findFiles(ctx); err != nil {
			return err
		}
		r.countSkippedFiles(int64(len(r.files)))
		return nil
	}
	r.countSkippedFiles(found.Files)
	r.count(func(s *Stats) {
		s.Files.Kept = found.Files
		s.Rows.Kept = int64(len(found.Rows))
	})
	for _, row := range found.Rows {
		if err := r.send(r.toSend(row)); err != nil {
			return err
		}
	}
	return nil
}
