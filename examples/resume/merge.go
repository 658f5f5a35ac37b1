package main

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// A committer changes the rows of a table. Goroutines can share it.
type committer struct {
	table  *table
	engine conflict.Engine
	byID   *conflict.PreparedRead
}

func newCommitter(t *table, partitionsOnly bool) (*committer, error) {
	byID, err := conflict.Prepare(t.metadata, "id = ?")
	if err != nil {
		return nil, err
	}
	engine := conflict.Engine{Open: t.open, PartitionsOnly: partitionsOnly}
	return &committer{table: t, engine: engine, byID: byID}, nil
}

// countVisits adds one visit to each of the ids. After a conflict it does the work again, in a new transaction.
func (c *committer) countVisits(ctx context.Context, txn *conflict.Transaction, ids []int64) (aborts int, err error) {
	for ; ; aborts++ {
		if err := c.merge(ctx, txn, ids); err != nil {
			return aborts, err
		}
		if err := c.commit(ctx, txn); !errors.Is(err, conflict.ErrConflict) {
			return aborts, err
		}
		if err := backOff(ctx, aborts); err != nil {
			return aborts, err
		}
		if txn, err = c.table.index.Begin(ctx); err != nil {
			return aborts, err
		}
	}
}

// merge marks the rows with some ids as deleted, and writes them again with one more visit.
func (c *committer) merge(ctx context.Context, txn *conflict.Transaction, ids []int64) error {
	txn.MarksRowsRead = true // it depends on no row but those that it replaces
	keys := batchOf(c.table.memory, ids)
	defer keys.Release()
	files, err := c.table.index.SelectFiles(ctx, txn, c.byID.WithBatch(keys))
	if err != nil {
		return err
	}
	visits := map[int64]int64{}
	for _, id := range ids {
		visits[id] = 1
	}
	for _, file := range files {
		if err := c.replaceRows(ctx, txn, file, visits); err != nil {
			return err
		}
	}
	added, err := c.table.writeRows(visits)
	if err != nil {
		return err
	}
	txn.Actions = append(txn.Actions, added)
	txn.Describe("MERGE", writerName)
	return nil
}

// replaceRows marks the rows of a file whose ids are in visits, and adds their counts to it.
func (c *committer) replaceRows(
	ctx context.Context, txn *conflict.Transaction, file *action.Add, visits map[int64]int64,
) error {
	rows, err := c.table.readRows(ctx, file)
	if err != nil {
		return err
	}
	var replaced []int64
	for _, r := range rows {
		if _, ok := visits[r.id]; ok {
			visits[r.id] += r.visits
			replaced = append(replaced, r.position)
		}
	}
	actions, vectors, err := c.engine.MarkRows(ctx, txn, file, deletionvector.Of(replaced...))
	if err != nil {
		return err
	}
	txn.Actions = append(txn.Actions, actions...)
	return c.table.writeVectors(vectors)
}

// batchOf returns a batch with one column. The caller releases it.
func batchOf(mem memory.Allocator, ids []int64) arrow.RecordBatch {
	fields := []arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}
	b := array.NewRecordBuilder(mem, arrow.NewSchema(fields, nil))
	defer b.Release()
	b.Field(0).(*array.Int64Builder).AppendValues(ids, nil)
	return b.NewRecordBatch()
}
