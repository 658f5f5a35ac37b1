package fileindex

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/internal/index/bounds"
	"github.com/deltaskip/deltaskip/internal/run/gather"
)

// chunkFiles is the length of a column's chunks. It bounds the temporary memory for decoding and sorting them. Tests
// lower it.
var chunkFiles = 1 << 20

// facts has the columns that programs have used, for a list of files that never changes.
type facts struct {
	batches   func(context.Context, *colstats.Layout) batches // decodes all files
	mostFiles int                                             // an upper limit of their number

	decoding gather.Relay            // held while columns are added, which may take requests
	decoded  atomic.Pointer[decoded] // nil before the first pass over the files
}

// decoded is an immutable list of columns.
type decoded struct {
	files   int
	columns []*column
}

// A column has the facts for one demand of a layout. They also serve the same column in later versions of the table.
type column struct {
	layout *colstats.Layout
	demand int
	// facts is only replaced by the same facts, with or without a tree. All chunks but the last have chunkFiles files.
	facts  atomic.Pointer[bounds.Chunked]
	uses   atomic.Int64
	usedBy atomic.Int64 // the number of the last selection that used it

	mu      sync.Mutex
	growing chan struct{} // closed when the tree that is being built is done; nil if there is none
}

func newFacts(mostFiles int, decode func(context.Context, *colstats.Layout) batches) *facts {
	return &facts{batches: decode, mostFiles: mostFiles}
}

// columns returns the columns that are in memory.
func (f *facts) columns() []*column {
	if d := f.decoded.Load(); d != nil {
		return d.columns
	}
	return nil
}

// like returns the column that has the facts of another list's column, or nil.
func (f *facts) like(c *column) *column {
	if d := f.decoded.Load(); d != nil {
		return d.column(c.layout, c.demand)
	}
	return nil
}

// dropColumns frees all columns.
func (f *facts) dropColumns() {
	if d := f.decoded.Load(); d != nil {
		f.decoded.Store(&decoded{files: d.files})
	}
}

// coldBelow returns the uses below which one of some columns is cold: half of those of the busiest.
func coldBelow(columns []*column) int64 {
	var most int64
	for _, c := range columns {
		most = max(most, c.uses.Load())
	}
	return most / 2
}

// dropColdColumns frees the cold columns.
func (f *facts) dropColdColumns() {
	least := coldBelow(f.columns())
	f.dropColumnsIf(func(c *column) bool { return c.uses.Load() < least })
}

// dropColumnsIf frees some columns, unless another goroutine changes the list meanwhile.
func (f *facts) dropColumnsIf(unwanted func(*column) bool) {
	if d := f.decoded.Load(); d != nil {
		kept := slices.DeleteFunc(slices.Clone(d.columns), unwanted)
		f.decoded.CompareAndSwap(d, &decoded{files: d.files, columns: kept})
	}
}

// idlePerUse is how many selections may do without a column for each of its uses, up to retryAfter. Then it is idle.
const idlePerUse = 10

// isIdle reports whether a column has gone out of use, after some number of selections.
func (c *column) isIdle(selections int64) bool {
	return selections-c.usedBy.Load() > min(idlePerUse*max(c.uses.Load(), 1), retryAfter)
}

// lookUp returns the columns for a layout, in its order, or nil if some have to be decoded first.
func (d *decoded) lookUp(layout *colstats.Layout) *decoded {
	if d == nil {
		return nil
	}
	found := &decoded{files: d.files, columns: make([]*column, len(layout.Demands))}
	for i := range layout.Demands {
		found.columns[i] = d.column(layout, i)
		if found.columns[i] == nil {
			return nil
		}
	}
	return found
}

// column returns the column that covers a demand of a layout, or nil.
func (d *decoded) column(layout *colstats.Layout, demand int) *column {
	want := statsname.Demand(layout.Demands[demand])
	for _, c := range d.columns {
		have := statsname.Demand(c.layout.Demands[c.demand])
		if statsname.Covers(c.layout.Table, have, layout.Table, want) {
			return c
		}
	}
	return nil
}

// load returns the columns for a layout, in its order, and decodes the missing ones. It returns errTooLarge if these
// need more than room bytes.
func (f *facts) load(ctx context.Context, layout *colstats.Layout, room int64) (*decoded, error) {
	if found := f.decoded.Load().lookUp(layout); found != nil {
		return found, nil
	}
	if err := f.decoding.Acquire(ctx); err != nil {
		return nil, err
	}
	defer f.decoding.Release()
	old := f.decoded.Load()
	if found := old.lookUp(layout); found != nil { // another goroutine was faster
		return found, nil
	}
	missing := &colstats.Layout{Table: layout.Table}
	for i, demand := range layout.Demands {
		if old == nil || old.column(layout, i) == nil {
			missing.Demands = append(missing.Demands, demand)
		}
	}
	next, err := f.decode(ctx, missing, room)
	if err != nil {
		return nil, err
	}
	if old != nil {
		if next.files != old.files { // columns are joined by position
			return nil, fmt.Errorf("%w: it had %d files, and now has %d", errStale, old.files, next.files)
		}
		next.columns = slices.Concat(old.columns, next.columns)
	}
	f.decoded.Store(next)
	return next.lookUp(layout), nil
}

// decode makes the columns of a layout in one pass over the files.
func (f *facts) decode(ctx context.Context, layout *colstats.Layout, room int64) (*decoded, error) {
	d := &decoded{}
	builders := make([]columnBuilder, len(layout.Demands))
	for i := range builders {
		builders[i].column = &column{layout: layout, demand: i}
		builders[i].mostFiles = f.mostFiles
		builders[i].room = room
		builders[i].reserved = int(min(int64(chunkFiles), max(room, 0)/int64(bytesPerBounds*len(builders))))
	}
	for b, err := range f.batches(ctx, layout) {
		if err != nil {
			return nil, err
		}
		d.files += b.Len()
		var bytes int64
		for i := range builders {
			copyRange := func(open *bounds.Builder, from, to int) bool { return open.Append(b.Encoded(i), from, to) }
			if !builders[i].append(b.Len(), copyRange) {
				return nil, errTooLarge
			}
			bytes += builders[i].bytes()
		}
		if bytes > room {
			return nil, errTooLarge
		}
	}
	for i := range builders {
		d.columns = append(d.columns, builders[i].end())
	}
	return d, nil
}

// bytesPerBounds is the size of the two bounds of a file in a column of longs.
const bytesPerBounds = 16

// A columnBuilder cuts the facts of batches into chunks.
type columnBuilder struct {
	column    *column
	mostFiles int
	reserved  int // the most files of a chunk to make room for in advance; more might exceed the limit
	files     int
	chunks    []*bounds.Column // that have ended
	open      *bounds.Builder  // of the last chunk, unless that has ended
	room      int64            // bytes for all columns
	ended     int64            // bytes of the other chunks
}

// append adds the facts about n files. It returns false if their bounds are too long.
func (b *columnBuilder) append(n int, copyRange func(open *bounds.Builder, from, to int) bool) bool {
	for from := 0; from < n; {
		if b.open == nil {
			demand := b.column.layout.Demands[b.column.demand]
			b.open = bounds.NewBuilder(demand, min(b.reserved, max(b.mostFiles-b.files, 0)))
			b.open.MaxBytes = b.room - b.ended
		}
		to := min(n, from+chunkFiles-b.files%chunkFiles)
		if !copyRange(b.open, from, to) {
			return false
		}
		b.files += to - from
		from = to
		if b.files%chunkFiles == 0 {
			b.endChunk()
		}
	}
	return true
}

func (b *columnBuilder) endChunk() {
	if b.open == nil {
		return
	}
	chunk := b.open.Column()
	b.chunks = append(b.chunks, chunk)
	b.ended += chunk.Bytes()
	b.open = nil
}

// end returns the column. The builder must not be used afterwards.
func (b *columnBuilder) end() *column {
	b.endChunk()
	b.column.facts.Store(bounds.Join(b.chunks...))
	return b.column
}

func (b *columnBuilder) bytes() int64 {
	if b.open == nil {
		return b.ended
	}
	return b.ended + b.open.Bytes()
}

// search returns the files that the program of a selection keeps, in order. d has the columns for its layout.
// most is as for [bounds.Search].
func (d *decoded) search(ctx context.Context, s *selection, most int) ([]bounds.Hit, error) {
	columns := make([]*bounds.Chunked, len(d.columns))
	for i, c := range d.columns {
		c.uses.Add(1)
		c.usedBy.Store(s.number)
		columns[i] = c.facts.Load()
	}
	return bounds.Search(ctx, s.program, columns, d.files, most)
}
