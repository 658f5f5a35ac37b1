package change

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// Appending adds rows within a transaction, and reads none.
type Appending struct {
	Batches []arrow.RecordBatch
	Options Options

	noSteps
}

// InMemory is described at [Memory].
func (a Appending) InMemory(_ context.Context, m Memory) (e overlay.Edit, _ Result, err error) {
	for _, batch := range a.Batches {
		if batch.NumRows() > MaxMemoryRows {
			return e, Result{}, overlay.ErrNeedsFiles
		}
		err := m.withStored(batch, overlay.Memory, func(stored arrow.RecordBatch) error {
			rows, err := m.Room.Keep(stored)
			e.New = append(e.New, rows...)
			return err
		})
		if err != nil {
			return e, Result{}, err
		}
	}
	return e, Result{RowsInserted: int64(len(e.New))}, nil
}

// InFiles writes the rows to the files of a sandbox.
func (a Appending) InFiles(ctx context.Context, t Target) (Result, error) {
	return execute(ctx, t, a.Options, func(*View) (Work, error) { return a, nil })
}

func (a Appending) insertEarly(_ context.Context, v *View, write batchSink) error {
	for _, batch := range a.Batches {
		if err := v.withStored(batch, a.Options.Files.Allocator, write); err != nil {
			return err
		}
	}
	return nil
}

// withStored lends new rows to a function in the stored form, if they pass the table's rules. mem may be nil.
func (v *View) withStored(batch arrow.RecordBatch, mem memory.Allocator, use func(arrow.RecordBatch) error) error {
	table, err := v.forInserts()
	if err != nil {
		return err
	}
	stored, err := table.Conform(batch, mem)
	if err != nil {
		return err
	}
	defer stored.Release()
	return use(stored)
}

// Appended returns the rows that a blind append would store. It reserves no identity values, so it fails for rows that
// need them.
func (v *View) Appended(batch arrow.RecordBatch) ([]*overlay.Row, error) {
	table, err := v.table.Rules(v.definition.Protocol, v.definition.Metadata)
	if err != nil {
		return nil, err
	}
	stored, err := table.Conform(batch, overlay.Memory)
	if err != nil {
		return nil, err
	}
	defer stored.Release()
	return overlay.Copy(stored)
}
