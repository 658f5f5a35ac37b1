package deltaskip

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/records"
)

// Schema is like [Table.Schema], at the version that the transaction reads.
func (tx *Tx) Schema() (*arrow.Schema, error) { return tx.t.schemaOf(tx.tx.Version()) }

// ScanRowsIn is [ScanRows] within a transaction.
//
//	for account, err := range deltaskip.ScanRowsIn[Account](ctx, tx, deltaskip.Where("id = ?", 7)) { … }
func ScanRowsIn[T any](ctx context.Context, tx *Tx, q Query) iter.Seq2[T, error] {
	if len(q.Columns) == 0 {
		q = tx.tx.QueryFor(ctx, func(v live.Version) Query {
			named := q
			s, _ := tx.t.schemaOf(v)                 // the scan reports its errors
			named.Columns, _ = records.Columns[T](s) // Structs checks T
			return named
		})
	}
	return records.Structs[T](tx.Scan(ctx, q))
}

// AppendRowsIn is [AppendRows] within a transaction.
func AppendRowsIn[T any](ctx context.Context, tx *Tx, rows []T) error {
	batch, err := batchIn(tx, rows)
	if err != nil {
		return err
	}
	defer batch.Release()
	return tx.Append(ctx, batch)
}

// UpsertRowsIn is [UpsertRowsWith] within a transaction.
func UpsertRowsIn[T any](ctx context.Context, tx *Tx, o UpsertOptions, rows []T) (ChangeResult, error) {
	batch, err := batchIn(tx, rows)
	if err != nil {
		return ChangeResult{}, err
	}
	defer batch.Release()
	return tx.UpsertWith(ctx, o, batch)
}

// batchIn converts structs to the columns of a transaction's version.
func batchIn[T any](tx *Tx, rows []T) (arrow.RecordBatch, error) {
	s, err := tx.Schema()
	if err != nil {
		return nil, err
	}
	batch, err := records.BatchFor(rows, s)
	return batch, asRowError(err)
}
