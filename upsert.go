package deltaskip

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
)

// Upsert replaces the rows of the table that have the same keys as rows of the batch, and inserts the others, in one
// commit. It is [Table.UpsertWith] without other options.
//
//	result, err := table.Upsert(ctx, batch, "customer_id")
func (t *Table) Upsert(ctx context.Context, batch arrow.RecordBatch, keys ...string) (ChangeResult, error) {
	return t.UpsertWith(ctx, UpsertOptions{Keys: keys}, batch)
}

// UpsertWith replaces the rows of the table that have the same keys as rows of the batch, and inserts the others, in
// one commit. With [UpsertOptions], it also deletes rows, adds columns, changes only some columns, or only inserts. A
// replaced row counts as updated: it keeps its row id, and change data has it before and after. Files with these keys
// are found by statistics. If the table declares its key (property deltaskip.keys), only the pages that may have the
// keys are read. Otherwise the keys of these files are read once, and stay in memory within [Options].MaxCacheBytes.
//
// Small upserts, deletes by keys and appends that wait at the same time become one version, with the result of running
// them in order of arrival. So many goroutines may each upsert one row. A call runs by itself if it has more than
// 10,000 rows or 8 MiB, or if its options have OwnVersion or Progress.
//
// Other writers may change the table meanwhile. Upserts of other keys never conflict, and of two concurrent upserts of
// one key, the later one replaces the row of the other. The batch has to fit the table, as in [Table.AppendWith]. Rows
// whose keys can't be used are a [*KeyError]. After an error that matches [ErrOutcomeUnknown], call
// [Table.Resolve]. After any other error the table is unchanged.
func (t *Table) UpsertWith(
	ctx context.Context, o UpsertOptions, batch arrow.RecordBatch,
) (ChangeResult, error) {
	return t.queue.Upsert(ctx, o, batch)
}

// DeleteKeys deletes the rows that have one of the keys, in one commit. The columns of the batch are the key columns,
// by their names in the table. For thousands of keys this is faster than [Table.Delete] with a predicate.
func (t *Table) DeleteKeys(ctx context.Context, keys arrow.RecordBatch) (ChangeResult, error) {
	return t.DeleteKeysWith(ctx, keys, ChangeOptions{})
}

// DeleteKeysWith is [Table.DeleteKeys] with options, such as the number of a batch.
func (t *Table) DeleteKeysWith(ctx context.Context, keys arrow.RecordBatch, o ChangeOptions) (ChangeResult, error) {
	return t.queue.DeleteKeys(ctx, keys, o)
}
