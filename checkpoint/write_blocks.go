package checkpoint

import (
	"context"
	"fmt"
	"iter"
	"math"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// This file turns a state into blocks of rows. One goroutine collects the actions, several convert them to Arrow or
// load them from the previous checkpoint, and the caller writes the blocks in order.

// A rowKind is a class of actions that share row groups.
type rowKind uint8

const (
	otherRows rowKind = iota
	addRows
	removeRows
)

// A block has consecutive rows of one kind: either actions, or a row group of the previous checkpoint.
type block struct {
	kind rowKind
	part int // of a checkpoint in parts, from 0
	rows int
	keys []tombstoneKey // for each row, if they are removes of a V2 checkpoint

	actions    []action.Action
	statsBytes int
	record     arrow.RecordBatch // replaces actions

	reused *reusedGroup
	stored *leaf.StoredGroup // the bytes of reused
	buffer []byte            // has the pages of stored
	loaded *parquetFile      // reads the row group from buffer
}

// A block of actions ends at one of these sizes.
const (
	blockRows       = 1 << 10
	blockStatsBytes = 1 << 20
)

// maxConverters limits the blocks in memory. A single goroutine supplies the actions, so more converters would only
// wait.
const maxConverters = 4

// source returns the file from which the rows are copied, or nil.
func (b *block) source() *parquetFile {
	if b.reused == nil {
		return nil
	}
	return b.reused.file
}

func (b *block) release() {
	if b.record != nil {
		b.record.Release()
	}
}

// blocks yields all rows that have to be written. A block is valid only until the next iteration.
func (w *writer) blocks(ctx context.Context) iter.Seq2[*block, error] {
	return func(yield func(*block, error) bool) {
		trees := sync.Pool{New: func() any { return w.columns.newTree() }}
		prepare := func(ctx context.Context, b *block) (*block, error) {
			if b.reused != nil {
				return b, w.loadReused(ctx, b)
			}
			c := converter{columns: w.columns, tree: trees.Get().(*statsTree), o: &w.o}
			defer trees.Put(c.tree)
			return b, c.convert(b)
		}
		for b, err := range ordered.Map(ctx, min(w.o.Workers, maxConverters), w.collect, prepare, (*block).release) {
			if err != nil {
				yield(nil, err)
				return
			}
			more := yield(b, nil)
			w.o.Progress.Add(int64(b.rows))
			b.release()
			if !more {
				return
			}
			if b.reused != nil {
				w.reuse.loader.unload(b)
			}
		}
	}
}

// collect yields the blocks before they are converted or loaded: other actions, then removes, then adds.
//
// The protocol allows any order. But Trino builds its next checkpoint by applying the rows in order, and identifies a
// file by its path alone. A file that got a deletion vector has both an add and a tombstone, and Trino drops the file
// if the tombstone comes later.
func (w *writer) collect(ctx context.Context) iter.Seq2[*block, error] {
	return func(yield func(*block, error) bool) {
		others := func(yield func(action.Action, error) bool) {
			for _, a := range append([]action.Action{w.s.Protocol, w.s.Metadata}, w.s.Others...) {
				if !yield(a, nil) {
					return
				}
			}
		}
		_ = (w.o.V2 || collect(w, otherRows, others, yield)) &&
			w.reuse.loader.collect(ctx, w.reuse.groups, removeRows, yield) &&
			w.collectTombstones(ctx, yield) &&
			collect(w, removeRows, w.removes(ctx), yield) &&
			w.reuse.loader.collect(ctx, w.reuse.groups, addRows, yield) &&
			collect(w, addRows, w.adds(ctx), yield)
	}
}

// collect yields actions in blocks, and leaves out expired tombstones. It returns false if the iteration must stop.
func collect[A action.Action](
	w *writer, kind rowKind, actions iter.Seq2[A, error], yield func(*block, error) bool,
) bool {
	open := make([]*block, max(1, w.o.Parts))
	for a, err := range actions {
		if err != nil {
			yield(nil, err)
			return false
		}
		part := 0
		if len(open) > 1 {
			part = partOf(a, len(open))
		}
		if r, ok := any(a).(*action.Remove); ok && kind == removeRows && w.expired(deletedAt(r)) {
			continue
		}
		if open[part] == nil {
			open[part] = &block{kind: kind, part: part}
		}
		b := open[part]
		b.actions, b.rows = append(b.actions, a), b.rows+1
		if add, ok := any(a).(*action.Add); ok {
			b.statsBytes += len(add.Stats)
		}
		share := min(len(open), 16)
		if b.rows >= blockRows/share || b.statsBytes >= blockStatsBytes/share {
			open[part] = nil
			if !yield(b, nil) {
				return false
			}
		}
	}
	for _, b := range open {
		if b != nil && !yield(b, nil) {
			return false
		}
	}
	return true
}

// noTime stands for a missing deletionTimestamp. Such a tombstone was written long ago.
const noTime int64 = math.MinInt64

func deletedAt(r *action.Remove) int64 {
	if r.DeletionTimestamp == nil {
		return noTime
	}
	return *r.DeletionTimestamp
}

// expired reports whether the tombstones of a time have expired.
func (w *writer) expired(millis int64) bool {
	return !w.o.TombstonesSince.IsZero() && millis < w.o.TombstonesSince.UnixMilli()
}

// A converter converts actions to rows.
type converter struct {
	*columns
	tree *statsTree
	o    *WriteOptions
}

// convert replaces the actions of a block by a record batch.
func (c *converter) convert(b *block) error {
	var facts *colstats.Batch // facts from the partition values of adds
	if c.tree != nil && len(c.tree.partitions) > 0 && b.kind == addRows {
		var err error
		if facts, err = c.tree.facts(b.actions,
			colstats.Options{Allocator: c.o.Allocator, Zone: c.o.Zone}); err != nil {
			return err
		}
		defer facts.Release()
	}
	builder := array.NewRecordBuilder(c.o.Allocator, c.schema)
	defer builder.Release()
	if c.json && b.kind == addRows {
		addFieldBuilder(builder, "stats").(*array.StringBuilder).ReserveData(b.statsBytes)
	}
	for i, a := range b.actions {
		at := c.schema.FieldIndices(a.Name())
		if len(at) == 0 || b.kind == otherRows && (a.Name() == "add" || a.Name() == "remove") {
			return fmt.Errorf("a checkpoint holds no action %s among its other actions", a.Name())
		}
		r := row{b: builder.Field(at[0]).(*array.StructBuilder)}
		if i == 0 {
			r.b.Reserve(b.rows)
		}
		r.b.AppendNulls(i - r.b.Len()) // rows of other kinds of actions
		r.b.Append(true)
		switch a := a.(type) {
		case *action.Add:
			if err := c.add(&r, a, facts, i); err != nil {
				return err
			}
		case *action.Remove:
			r.remove(a)
			if c.o.V2 {
				hash := filehash.Of(readOnly(a.Path), readOnly(a.DeletionVector.UniqueID()))
				b.keys = append(b.keys, tombstoneKey{hash: hash, deleted: deletedAt(a)})
			}
		case *action.Metadata:
			r.metadata(a)
		case *action.Protocol:
			r.protocol(a)
		case *action.Txn:
			r.txn(a)
		case *action.DomainMetadata:
			r.domainMetadata(a)
		}
	}
	if c.tree != nil && b.kind == addRows {
		c.tree.append(addFieldBuilder(builder, "stats_parsed"), b.actions)
	}
	b.actions, b.record = nil, c.finish(builder, b.rows)
	return nil
}

// finish fills up the columns with nulls. Unused columns bypass their builders, which would visit each leaf for each
// row: the statistics of adds would make up most of a tombstone's cost.
func (c *converter) finish(builder *array.RecordBuilder, rows int) arrow.RecordBatch {
	columns := make([]arrow.Array, c.schema.NumFields())
	for i, column := range builder.Fields() {
		if column.Len() == 0 {
			columns[i] = array.MakeArrayOfNull(c.o.Allocator, c.schema.Field(i).Type, rows)
		} else {
			column.AppendNulls(rows - column.Len())
			columns[i] = column.NewArray()
		}
		defer columns[i].Release()
	}
	return array.NewRecordBatch(c.schema, columns, int64(rows))
}

// addFieldBuilder returns the builder of a field of the adds.
func addFieldBuilder(b *array.RecordBuilder, name string) array.Builder {
	column := b.Schema().FieldIndices("add")[0]
	field, _ := b.Schema().Field(column).Type.(*arrow.StructType).FieldIdx(name)
	return b.Field(column).(*array.StructBuilder).FieldBuilder(field)
}
