package scan

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/schema"
)

// toSend returns some rows as the reader gets them.
func (p *plan) toSend(rows lookup.Placed) arrow.RecordBatch {
	if p.version.TellsPlaces {
		return rows
	}
	return rows.RecordBatch
}

// newCall returns the plan as a call for the queue of lookups. The call copies the keys, because the program may
// release them while a group still works.
func (p *plan) newCall(columns []*schema.Column, values []arrow.Array, o keys.SearchOptions) (*lookup.Call, error) {
	mem := memory.NewGoAllocator()
	o.Rows.Allocator = mem
	read := datafile.ReadOptions{Allocator: mem, Columns: p.Columns, Zone: p.version.Zone}
	c := &lookup.Call{
		Version: p.version.Number, KeyColumns: columns, Keys: slices.Clone(values),
		Files: p.version.Files, Search: o,
		Reader: lookup.Reader{Table: p.table, Source: p.version.Source, Options: read},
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
func (r *execution) lookUpTogether() error {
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
		s.Shared = true
		s.Files.Kept = found.Files
		s.Rows.Kept = int64(len(found.Rows))
	})
	for _, row := range found.Rows {
		if err := r.send(ctx, r.toSend(row)); err != nil {
			return err
		}
	}
	return nil
}
