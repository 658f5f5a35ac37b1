package keys

import (
	"cmp"
	"context"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/rows"
)

// A keyFile reads the key columns of a data file.
type keyFile struct {
	*Search
	file      *datacolumn.File
	mem       memory.Allocator
	columns   []*datacolumn.Column // parallel to the set's columns; nil for partition columns
	constants []arrow.Array        // likewise: partition values, as arrays of length 1; nil for other columns
}

// withKeys reads the footer of a file, and calls use.
func (s *Search) withKeys(f *rows.File, use func(*keyFile) error) error {
	p := &keyFile{Search: s}
	p.mem = cmp.Or[memory.Allocator](s.o.Rows.Allocator, memory.DefaultAllocator)
	if isCollected(p.mem) {
		warm := warmMemory.Get().(*recycle.Allocator)
		defer warmMemory.Put(warm)
		p.mem = warm
	}
	defer func() { datacolumn.Release(p.constants) }()
	return leaf.Guard(func() (err error) {
		l := s.o.Rows.Limits
		limits := leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows}
		if p.file, err = datacolumn.Open(f.Data, f.Data.Size(), limits, s.o.Schema, s.o.Rows.Zone); err != nil {
			return err
		}
		p.file = p.file.ForKeys()
		if !p.findColumns(f.PartitionValues) {
			return errWholeFile // a scan reports what is wrong
		}
		return use(p)
	})
}

// warmMemory has the buffers of earlier searches. Keys are dropped as soon as they are compared, and new memory for
// them would cost more than decoding them.
var warmMemory = sync.Pool{New: func() any {
	return &recycle.Allocator{Allocator: memory.NewGoAllocator(), MaxFreeBytes: 256 << 10, Clear: true}
}}

// isCollected reports whether an allocator leaves memory to the garbage collector, so a pool can replace it.
func isCollected(mem memory.Allocator) bool {
	if wrapper, ok := mem.(*leaf.Allocators); ok {
		mem = wrapper.Allocator
	}
	_, collected := mem.(*memory.GoAllocator)
	return collected
}

// findColumns returns false unless each key column has exact values.
func (p *keyFile) findColumns(partition map[string]*string) bool {
	p.columns = make([]*datacolumn.Column, len(p.set.columns))
	p.constants = make([]arrow.Array, len(p.set.columns))
	for i, c := range p.set.columns {
		if c.Partition {
			value, upper, err := datacolumn.PartitionValue(p.o.Schema, c, partition, p.o.Rows.Zone, p.mem)
			p.constants[i] = value
			if upper != nil {
				upper.Release()
			}
			if err != nil || upper != nil {
				return false
			}
			continue
		}
		to, ordered := colstats.ArrowType(c.Type)
		node, err := p.file.Locate(c)
		if err != nil || !ordered {
			return false
		}
		if p.columns[i], err = p.file.Values(node, c.Type, to, c.String()); err != nil {
			return false
		}
	}
	return true
}

// smallGroupRows is the size of row groups whose keys take less time to transfer than a round trip.
const smallGroupRows = 256 << 10

// hasSmallGroups reports whether reading one row group after the other would mostly be waiting.
func (p *keyFile) hasSmallGroups() bool {
	groups := int64(p.file.RowGroups())
	return !p.file.Near() && groups > 1 && p.file.Rows/groups <= smallGroupRows
}

// A visitor gets the keys of consecutive rows, which begin with row first of the file. It doesn't keep them.
type visitor func(first int64, values []arrow.Array)

// each visits the rows of some plans in order.
func (p *keyFile) each(ctx context.Context, plans []*datacolumn.Plan, reuse leaf.Reuse, visit visitor) error {
	cursor := datacolumn.NewCursor(plans)
	cursor.Reuse = reuse
	defer cursor.Close()
	for _, g := range plans {
		if err := p.eachIn(ctx, cursor, g, visit); err != nil {
			return err
		}
	}
	return nil
}

// blockRows limits the keys that are decoded at once.
const blockRows = 4096

// eachIn visits the runs of one row group.
func (p *keyFile) eachIn(ctx context.Context, cursor *datacolumn.Cursor, g *datacolumn.Plan, visit visitor) error {
	skips := g.Few || g.Runs.Count() < p.file.GroupRows(g.Number)
	group, err := cursor.OpenGroup(ctx, g.Number, p.columns, datacolumn.GroupOptions{Allocator: p.mem, UseIndex: skips})
	if err != nil {
		return err
	}
	defer group.Close()
	for _, run := range g.Runs {
		for at := run.From; at < run.To; {
			if err := ctx.Err(); err != nil {
				return err
			}
			values, err := p.read(group, at, int(min(run.To-at, blockRows)))
			if err != nil {
				return err
			}
			visit(g.First+at, values)
			at += int64(values[0].Len())
			datacolumn.Release(values)
		}
	}
	return nil
}

// read returns the keys of up to n rows. The caller releases them.
func (p *keyFile) read(group *datacolumn.Group, from int64, n int) ([]arrow.Array, error) {
	n, err := group.Read(from, n)
	if err != nil {
		return nil, err
	}
	values, err := group.Arrays(nil)
	if err != nil {
		return nil, err
	}
	for i, constant := range p.constants {
		if constant == nil {
			continue
		}
		if values[i], err = datacolumn.Repeat(constant, n, p.mem); err != nil {
			datacolumn.Release(values)
			return nil, err
		}
	}
	return values, nil
}
