package keys

import (
	"context"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A keyFile reads the key columns of a data file.
type keyFile struct {
	*Search
	add       *action.Add
	opened    *rows.File
	file      *datacolumn.File
	mem       memory.Allocator
	columns   []*datacolumn.Column // parallel to the set's columns; nil for partition columns
	constants []arrow.Array        // likewise: partition values, as arrays of length 1; nil for other columns
}

// withKeys opens a file with all of its rows, including deleted ones, and calls use.
func (s *Search) withKeys(ctx context.Context, add *action.Add, use func(*keyFile) error) error {
	if s.o.AwaitsOpens {
		leave, err := filecache.AwaitOpen(ctx, s.o.Source.Table, add.Size)
		if err != nil {
			return err
		}
		defer leave()
	}
	f, closeFile, err := s.o.Source.Open(ctx, &action.Add{Path: add.Path, PartitionValues: add.PartitionValues})
	if err != nil {
		return err
	}
	defer closeFile() // only read: nothing is lost when closing fails
	p := &keyFile{Search: s, add: add, opened: f}
	p.mem = zeroed.Allocator(s.o.Rows.Allocator)
	if isCollected(p.mem) {
		warm := warmMemory.Get().(*recycle.Allocator)
		defer warmMemory.Put(warm)
		p.mem = warm
	}
	defer func() { datacolumn.Release(p.constants) }()
	err = leaf.Guard(func() (err error) {
		l := s.o.Rows.Limits
		limits := leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows}
		if p.file, err = datacolumn.Open(f.Data, f.Data.Size(), limits, s.o.Schema, s.o.Rows.Zone); err != nil {
			return err
		}
		p.file = p.file.ForKeys()
		p.columns = make([]*datacolumn.Column, len(p.set.columns))
		p.constants = make([]arrow.Array, len(p.set.columns))
		for i, c := range p.set.columns {
			if c.Partition {
				p.constants[i], err = datacolumn.ExactPartitionValue(
					s.o.Schema, c, add.PartitionValues, s.o.Rows.Zone, p.mem)
			} else {
				p.columns[i], err = p.findColumn(c)
			}
			if err != nil {
				return err
			}
		}
		return use(p)
	})
	filecache.Doubt(ctx, s.o.Source.Table, f.Data, err)
	return err
}

// warmMemory has the buffers of earlier searches. Keys are dropped as soon as they are compared, and new memory for
// them would cost more than decoding them.
var warmMemory = sync.Pool{New: func() any {
	return &recycle.Allocator{Allocator: memory.NewGoAllocator(), MaxFreeBytes: 512 << 10, Clear: true}
}}

// isCollected reports whether an allocator leaves memory to the garbage collector, so a pool can replace it.
func isCollected(mem memory.Allocator) bool {
	if wrapper, ok := mem.(*leaf.Allocators); ok {
		mem = wrapper.Allocator
	}
	_, collected := mem.(*memory.GoAllocator)
	return collected
}

func (p *keyFile) findColumn(c *schema.Column) (*datacolumn.Column, error) {
	node, err := p.file.Locate(c)
	if err != nil {
		return nil, datacolumn.ColumnError(c.String(), err)
	}
	to, _ := colstats.ArrowType(c.Type) // Convert has refused the other types
	return p.file.Values(node, c.Type, to, c.String())
}

// smallGroupRows is the size of row groups whose keys take less time to transfer than a round trip.
const smallGroupRows = 256 << 10

// hasSmallGroups reports whether reading one row group after the other would mostly be waiting.
func (p *keyFile) hasSmallGroups() bool {
	groups := int64(p.file.RowGroups())
	return !p.file.Near() && groups > 1 && p.file.Rows/groups <= smallGroupRows
}

// isSparse reports whether some rows are a small part of the file.
func (p *keyFile) isSparse(rows int64) bool { return rows <= datacolumn.MaxSparse(p.file.Rows) }

// decoder returns a decoder of the keys. The caller closes its cursor.
func (p *keyFile) decoder(plans []*datacolumn.Plan) *datacolumn.Decoder {
	return &datacolumn.Decoder{
		File: p.file, Columns: p.columns, Constants: p.constants, Allocator: p.mem, Cursor: datacolumn.NewCursor(plans),
	}
}

// compare reads the keys of some rows, and returns those that the set has. sparse is as for [datacolumn.File.Plan].
func (p *keyFile) compare(ctx context.Context, wanted []datacolumn.GroupRuns, sparse bool) ([]Match, error) {
	sparse = sparse || p.hasSmallGroups()
	plans, err := p.plan(ctx, wanted, sparse)
	if err != nil {
		return nil, err
	}
	d := p.decoder(plans)
	defer d.Cursor.Close()
	d.Cursor.Wary = !sparse
	if p.o.ReadsRows { // the rows have the keys too, and a transaction goes on to replace them
		d.Cursor.Reuse = leaf.Soon
	}
	var matches []Match
	d.Restart = func(g datacolumn.GroupRuns, _ int64) {
		matches = slices.DeleteFunc(matches, func(m Match) bool { return m.Row >= g.First })
	}
	err = d.Decode(ctx, wanted, func(b *datacolumn.Batch) error {
		matches = p.set.appendMatches(matches, b.Arrays, b.Position)
		return nil
	})
	return matches, err
}

// plan plans reading the keys of some rows. It includes the other columns if they are expected, and small.
func (p *keyFile) plan(ctx context.Context, wanted []datacolumn.GroupRuns, sparse bool) ([]*datacolumn.Plan, error) {
	if sparse && p.expectsRows() {
		plans, err := p.file.Plan(ctx, slices.Concat(p.columns, p.file.AllLeaves()), wanted, true)
		var bytes int64
		for _, plan := range plans {
			bytes += plan.Bytes
		}
		if err == nil && bytes <= datacolumn.EarlyBytes { // an error is left to the reader of the column
			return plans, nil
		}
	}
	return p.file.Plan(ctx, p.columns, wanted, sparse)
}

// maxEarlyKeys limits the keys whose rows are requested before it is known that the file has them.
const maxEarlyKeys = 4

// expectsRows reports whether the other columns of the candidates are worth requesting together with their keys, which
// saves a round trip. If a key is within the bounds of a large file, the file usually has it. Small files lie above the
// large ones, and usually don't.
func (p *keyFile) expectsRows() bool {
	whole := p.o.ReadsAllColumns && len(p.file.Leaves) <= maxEarlyLeaves
	return whole && !p.file.Near() && p.file.HasCache() && p.set.Len() <= maxEarlyKeys && p.add.Size >= largeFileBytes
}

// readIndex reads the keys of all rows.
func (p *keyFile) readIndex(ctx context.Context) (*Index, error) {
	all := p.file.AllGroups()
	plans, err := p.file.Plan(ctx, p.columns, all, p.hasSmallGroups())
	if err != nil {
		return nil, err
	}
	d := p.decoder(plans)
	defer d.Cursor.Close()
	d.Cursor.Reuse = leaf.Never
	x := newIndex(int(p.file.Rows))
	err = d.Decode(ctx, all, func(b *datacolumn.Batch) error {
		for block := range blocksOf(p.set.columns, b.Arrays) {
			x.add(block.digests())
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return x.finish(), nil
}
