package verify

import (
	"context"
	"runtime"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	// maxWorkers limits the open files, and the row groups in flight. Each takes a connection or a descriptor.
	maxWorkers = 64
	// workBytes limits the memory of the row groups in flight.
	workBytes = budget.Default / 2
	// reusedBytes is how much memory of released batches is kept. New memory costs more than decoding.
	reusedBytes = 32 << 20
)

// A reader summarizes data files. It is safe for concurrent use.
type reader struct {
	source  rows.Source
	table   *schema.Table
	zone    *time.Location
	workers int
	gate    *budget.Gate

	// No value outlives its batch, so all buffers are reused. Only some of them must be cleared.
	cleared, uncleared *recycle.Allocator
}

func newReader(table *schema.Table, o Options) *reader {
	workers := maxWorkers
	if logstore.IsLocal(o.Source.Table) {
		workers = min(workers, runtime.GOMAXPROCS(0))
	}
	return &reader{
		source:    o.Source,
		table:     table,
		zone:      o.Zone,
		workers:   workers,
		gate:      budget.NewGate(workers, workBytes),
		uncleared: &recycle.Allocator{Allocator: o.Allocator, MaxFreeBytes: reusedBytes},
		cleared:   &recycle.Allocator{Allocator: o.Allocator, MaxFreeBytes: reusedBytes, Clear: true},
	}
}

func (r *reader) close() {
	r.cleared.Close()
	r.uncleared.Close()
}

// A dataFile is an open file whose footer has been read.
type dataFile struct {
	*datacolumn.File
	deleted *deletionvector.Vector
	close   func() error
}

func (r *reader) open(ctx context.Context, add *action.Add) (*dataFile, error) {
	stored, closeFile, err := r.source.Open(ctx, add)
	if err != nil {
		return nil, err
	}
	limits := leaf.Limits{
		MaxFooterBytes: r.source.MaxFooterBytes,
		MaxPageBytes:   r.source.MaxPageBytes,
		MaxRows:        r.source.MaxRows,
	}
	f := &dataFile{deleted: stored.Deleted, close: closeFile}
	err = leaf.Guard(func() (err error) {
		f.File, err = datacolumn.Open(stored.Data, stored.Data.Size(), limits, r.table, r.zone)
		return err
	})
	if err != nil {
		_ = closeFile() // only read: nothing is lost when closing fails
		return nil, err
	}
	return f, nil
}

// summarize reads some columns, and leaves out the deleted rows, which may be nil. It reads row groups in parallel, so
// that a table of few large files uses all cores, too.
func (r *reader) summarize(
	ctx context.Context, f *dataFile, demands []colstats.Demand, deleted *deletionvector.Vector,
) (summaries, error) {
	if len(demands) == 0 {
		return nil, nil
	}
	mem := &leaf.Allocators{Allocator: r.cleared, Reused: r.uncleared}
	decoder := datacolumn.Decoder{File: f.File, Allocator: mem, Wanted: datacolumn.Mask{Deleted: deleted}}
	whole := summaries{}
	for _, demand := range demands {
		column, err := f.column(demand)
		if err != nil {
			return nil, err
		}
		decoder.Columns = append(decoder.Columns, column)
		whole[demand.Column] = &summary{}
	}
	plans, err := f.Plan(ctx, decoder.Columns, f.AllGroups(), false)
	if err != nil {
		return nil, err
	}
	read := func(ctx context.Context, plan *datacolumn.Plan) ([]summary, error) {
		return r.summarizeGroup(ctx, decoder, plan, demands)
	}
	for group, err := range ordered.Map(ctx, r.workers, ordered.Items(plans), read, nil) {
		if err != nil {
			return nil, err
		}
		for i, demand := range demands {
			whole[demand.Column].merge(&group[i])
		}
	}
	return whole, nil
}

// summarizeGroup returns a summary for each demand.
func (r *reader) summarizeGroup(
	ctx context.Context, decoder datacolumn.Decoder, plan *datacolumn.Plan, demands []colstats.Demand,
) ([]summary, error) {
	leave, err := r.gate.Enter(ctx, plan.Memory())
	if err != nil {
		return nil, err
	}
	defer leave()
	group := make([]summary, len(demands))
	err = decoder.Decode(ctx, []datacolumn.GroupRuns{plan.GroupRuns}, func(b *datacolumn.Batch) error {
		for i, demand := range demands {
			group[i].add(b.Arrays[i], demand)
		}
		return nil
	})
	return group, err
}

// demandsOf returns what must be known of the rows to test some claims, together with other demands. It has one demand
// for each column.
func demandsOf(claims []claim, others ...colstats.Demand) []colstats.Demand {
	demands := slices.Clone(others)
	positions := map[*schema.Column]int{}
	for i, demand := range demands {
		positions[demand.Column] = i
	}
	for _, c := range claims {
		if _, listed := positions[c.column]; !listed {
			positions[c.column] = len(demands)
			demands = append(demands, colstats.Demand{Column: c.column, Nulls: true})
		}
		if c.bounded {
			demands[positions[c.column]].Bounds = true
		}
	}
	return demands
}

// column prepares reading a column as predicates see it: with the table's current type, and NULL if the file lacks it.
func (f *dataFile) column(demand colstats.Demand) (*datacolumn.Column, error) {
	c := demand.Column
	node, err := f.Locate(c)
	if err != nil {
		return nil, datacolumn.ColumnError(c.String(), err)
	}
	if !demand.Bounds {
		return f.Presence(node, c.String())
	}
	arrowType, _ := colstats.ArrowType(c.Type) // a column with bounds has one
	return f.Values(node, c.Type, arrowType, c.String())
}
