package deltaskip

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A MergeResult tells what a MERGE did. Each row counts once, as in Spark.
type MergeResult struct {
	// Version has the change. If no row has changed, it is the version that was read, and nothing was committed.
	Version int64

	RowsInserted, RowsUpdated, RowsDeleted int64

	// Change has the commit, the files and the attempts. It counts an updated row as deleted and replaced.
	Change ChangeResult
}

func mergeResultOf(r ChangeResult, err error) (MergeResult, error) {
	return MergeResult{
		Version: r.Version, Change: r,
		RowsInserted: r.RowsInserted, RowsUpdated: r.RowsReplaced, RowsDeleted: r.RowsDeleted - r.RowsReplaced,
	}, err
}

// Merge runs a MERGE statement, with the table as its target and a batch as its source. Each ? stands for the next of
// args. It is [Table.MergeWith] without other options.
//
//	result, err := table.Merge(ctx, `MERGE INTO t USING s ON t.id = s.id
//		WHEN MATCHED THEN UPDATE SET views = t.views + s.views
//		WHEN NOT MATCHED THEN INSERT *`, batch)
func (t *Table) Merge(ctx context.Context, sql string, source arrow.RecordBatch, args ...any) (MergeResult, error) {
	return t.MergeWith(ctx, sql, source, ChangeOptions{Args: args})
}

// MergeWith runs a MERGE statement in Spark's SQL, in one commit. The names after INTO and USING only qualify columns.
// The statement may have any number of the clauses WHEN MATCHED, WHEN NOT MATCHED, and WHEN NOT MATCHED BY SOURCE, in
// this order. Each row gets the first clause of its kind whose condition is TRUE. WITH SCHEMA EVOLUTION adds the
// source's columns that the statement sets and the table lacks. Subqueries are refused.
//
// Values are cast as in [Table.UpdateExprWith]. An error in one row is a [*RowError], whose Row is that of the source,
// or -1 if there is none. If several source rows match one row of the table, the error is a [*KeyError], unless the
// statement only inserts, or deletes every match. In both cases nothing is written.
//
// The MERGE reads only the rows that ON may match with the source's values, and those that the conditions of BY SOURCE
// allow. So in a table with deletion vectors, MERGEs of different keys don't conflict. After a conflict, the work is
// done again for the files that have changed. The source stays in memory, and the table doesn't.
//
// Small MERGEs that wait at the same time become one version, as in [Table.TransactWith], if ON compares columns of the
// table with the source, and there is no BY SOURCE. Other errors are those of [Table.DeleteWith].
func (t *Table) MergeWith(
	ctx context.Context, sql string, source arrow.RecordBatch, o ChangeOptions,
) (MergeResult, error) {
	return mergeResultOf(t.observeChange(ctx, opMerge, func(ctx context.Context) (ChangeResult, error) {
		return t.mergeBatch(ctx, sql, source, o)
	}))
}

// MergeRows is [Table.Merge] for a source of structs, whose fields are as in [AppendRows]. A field for which the table
// has a column gets that column's name and type. The others are as in [records.Schema].
func (t *Table) MergeRows[T any](ctx context.Context, sql string, source []T, args ...any) (MergeResult, error) {
	return t.MergeRowsWith(ctx, sql, source, ChangeOptions{Args: args})
}

// MergeRowsWith is [Table.MergeRows] with the options of [Table.MergeWith].
func (t *Table) MergeRowsWith[T any](
	ctx context.Context, sql string, source []T, o ChangeOptions,
) (MergeResult, error) {
	return mergeResultOf(t.observeChange(ctx, opMerge, func(ctx context.Context) (result ChangeResult, err error) {
		err = withBatch(ctx, t, converting(source), o.Actions, func(batch arrow.RecordBatch) (err error) {
			result, err = t.mergeBatch(ctx, sql, batch, o)
			return err
		})
		return result, err
	}))
}

func (t *Table) mergeBatch(
	ctx context.Context, sql string, source arrow.RecordBatch, o ChangeOptions,
) (ChangeResult, error) {
	call, err := change.NewMerge(sql, source, o)
	if err != nil {
		return ChangeResult{}, err
	}
	defer call.Release()
	return t.runMerge(ctx, call)
}

func (t *Table) runMerge(ctx context.Context, call *change.MergeCall) (_ ChangeResult, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	defer t.enter().Leave(ctx)
	defer t.beginCall().End()
	return t.changes.Merge(ctx, call)
}

// merge carries out a MERGE for the command, which may have made it a dry run, or have its counts confirmed.
func (t *Table) merge(ctx context.Context, call *change.MergeCall) (ChangeResult, error) {
	return t.observeChange(ctx, opMerge, func(ctx context.Context) (ChangeResult, error) {
		return t.runMerge(ctx, call)
	})
}

// Merge is like [Table.Merge]. It can't add columns.
func (tx *Tx) Merge(ctx context.Context, sql string, source arrow.RecordBatch, args ...any) (MergeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	call, err := change.NewMerge(sql, source, ChangeOptions{Workers: tx.o.Workers, Files: tx.o.Files, Args: args})
	if err != nil {
		return MergeResult{}, err
	}
	defer call.Release()
	return mergeResultOf(tx.tx.Merge(ctx, call))
}

// MergeRows is like [Table.MergeRows].
func (tx *Tx) MergeRows[T any](ctx context.Context, sql string, source []T, args ...any) (MergeResult, error) {
	batch, err := batchIn(tx, converting(source))
	if err != nil {
		return MergeResult{}, err
	}
	defer batch.Release()
	return tx.Merge(ctx, sql, batch, args...)
}
