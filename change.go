package deltaskip

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// Delete deletes the rows for which a predicate is TRUE. It is [Table.DeleteWith] without options.
//
//	result, err := table.Delete(ctx, "customer_id = 4711")
func (t *Table) Delete(ctx context.Context, where string) (ChangeResult, error) {
	return t.DeleteWith(ctx, where, ChangeOptions{})
}

// DeleteWith deletes the rows for which a predicate is TRUE, in one commit. Files without such rows are found by
// statistics, and of the others only the pages are read that may have some. If this engine can't evaluate the predicate
// for a row, that is an error, and nothing is written.
//
// Other writers may change the table meanwhile. If one changed the same rows, or added rows that match, the work is
// done again for its files. [ChangeResult] tells how often, and why. After an error that matches
// [ErrOutcomeUnknown], call [Table.Resolve]. After any other error the table is unchanged.
//
// While other deletes, updates or transactions of the Table are in progress, a small delete shares a version with them,
// as in [Table.TransactWith]. The history calls that version a MERGE, unless it has only deletes.
// ChangeOptions.OwnVersion prevents this.
func (t *Table) DeleteWith(ctx context.Context, where string, o ChangeOptions) (ChangeResult, error) {
	return t.observeChange(ctx, opDelete, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		defer t.enter().Leave(ctx)
		defer t.beginCall().End()
		return t.changes.Delete(ctx, where, o)
	})
}

// Update changes the rows for which a predicate is TRUE. It is [Table.UpdateWith] without options.
//
//	result, err := table.Update(ctx, "status = 'new'", func(old arrow.RecordBatch) (arrow.RecordBatch, error) { … })
//
// To set columns to constants, pass [Set]. For SQL expressions, call [Table.UpdateExpr].
func (t *Table) Update(
	ctx context.Context, where string, set func(arrow.RecordBatch) (arrow.RecordBatch, error),
) (ChangeResult, error) {
	return t.UpdateWith(ctx, where, set, ChangeOptions{})
}

// UpdateWith changes the rows for which a predicate is TRUE, in one commit. It calls set with batches of these rows, in
// the table's schema. The batch that set returns has a row for each of them, in the same order. Columns that it lacks
// keep their values, except that a generated column follows a changed source. set borrows its argument, and may return
// it if nothing changes. UpdateWith releases any other result. If other writers have committed meanwhile, set may be
// called again for some of the rows, also after it has returned an error. It is never called by two goroutines at once.
//
// Rows that don't fit the table are an error, as in [Table.AppendWith]. So is a new struct that lacks a field in which
// the row has a value. Otherwise UpdateWith behaves like [Table.DeleteWith].
func (t *Table) UpdateWith(
	ctx context.Context, where string, set func(arrow.RecordBatch) (arrow.RecordBatch, error), o ChangeOptions,
) (ChangeResult, error) {
	return t.update(ctx, where, change.ByFunction(set), o)
}

func (t *Table) update(ctx context.Context, where string, set change.Setter, o ChangeOptions) (ChangeResult, error) {
	return t.observeChange(ctx, opUpdate, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		defer t.enter().Leave(ctx)
		defer t.beginCall().End()
		return t.changes.Update(ctx, where, set, o)
	})
}

// Assignments are the SET clause of [Table.UpdateExpr].
type Assignments struct {
	SQL  string // Spark SQL, such as "amount = amount * 1.1, status = upper(status)"
	Args []any  // the values of the parameters (?) in SQL
}

// Assign returns the assignments in a text. Each ? stands for the next of args.
func Assign(sql string, args ...any) Assignments { return Assignments{SQL: sql, Args: args} }

// UpdateExpr sets columns to SQL expressions, in the rows for which a predicate is TRUE. It is [Table.UpdateExprWith]
// without options.
//
//	result, err := table.UpdateExpr(ctx, "status = 'new'", deltaskip.Assign("amount = amount + ?, status = 'due'", 5))
func (t *Table) UpdateExpr(ctx context.Context, where string, set Assignments) (ChangeResult, error) {
	return t.UpdateExprWith(ctx, where, set, ChangeOptions{})
}

// UpdateExprWith sets columns, or fields of structs, to SQL expressions, in the rows for which a predicate is TRUE. It
// makes one commit. o.Args has only the parameters of the predicate.
//
// All expressions see the old row. Each value is cast to its column's type, as in Spark's UPDATE in ANSI mode. So a
// decimal is rounded, and an overflow is an error. An error in one row is a [*RowError], and nothing is written. Wrong
// names and types are errors even if no row matches. So is an expression that this engine can't evaluate exactly, such
// as rand() or a subquery. Otherwise UpdateExprWith behaves like [Table.UpdateWith].
func (t *Table) UpdateExprWith(
	ctx context.Context, where string, set Assignments, o ChangeOptions,
) (ChangeResult, error) {
	return t.update(ctx, where, assign.New(set.SQL, set.Args), o)
}

// change carries out work that the command describes, such as a deletion that is limited to the rows that a user has
// confirmed. It handles conflicts and errors like [Table.DeleteWith].
func (t *Table) change(ctx context.Context, w change.ByPredicate, o ChangeOptions) (ChangeResult, error) {
	return t.observeChange(ctx, strings.ToLower(w.Operation()), func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		numbers := t.live.Batches()
		result, err := change.Run(ctx, change.On(t.live), w, o)
		return result, numbers.Answer(ctx, o.Actions, err)
	})
}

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
// If a row lacks a column, or a field of a struct, and the replaced row would lose a value there, the error is a
// [*RowError]. Set Partial to keep such values, or EraseMissing to erase them. A row lacks what the type of the batch
// lacks, and the keys that it lacked as JSON.
//
// Unless the keys include the table's declared key, a row that would replace several rows, or one with another declared
// key, is a [*KeyError]. Set ReplaceAllMatches to allow that.
//
// Small upserts and deletes by keys that wait at the same time become one version, with the result of running them in
// order of arrival. So many goroutines may each upsert one row. A call runs by itself if it has more than 10,000 rows
// or 8 MiB, or if its options have OwnVersion or Progress.
//
// Other writers may change the table meanwhile. If they change the same rows, or the same file of a table without
// deletion vectors, the work is done again. Of two concurrent upserts of one key, the later one replaces the row of the
// other. The batch has to fit the table, as in [Table.AppendWith]. Rows whose keys can't be used are a [*KeyError].
// After an error that matches [ErrOutcomeUnknown], call [Table.Resolve]. After any other error the table is unchanged.
func (t *Table) UpsertWith(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (ChangeResult, error) {
	upsert := func(ctx context.Context) (ChangeResult, error) { return t.upsert(ctx, o, batch) }
	return t.observeChange(ctx, opUpsert, upsert)
}

func (t *Table) upsert(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (_ ChangeResult, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	defer t.enter().Leave(ctx)
	return t.queue.Upsert(ctx, o, batch)
}

// CompareBytes is a CompareText for [UpsertOptions] that orders strings by their bytes. It suits codes of one width,
// such as ULIDs.
func CompareBytes(a, b string) (int, error) { return strings.Compare(a, b), nil }

// DeleteKeys deletes the rows that have one of the keys, in one commit. The columns of the batch are the key columns,
// by their names in the table. For thousands of keys this is faster than [Table.Delete] with a predicate.
func (t *Table) DeleteKeys(ctx context.Context, keys arrow.RecordBatch) (ChangeResult, error) {
	return t.DeleteKeysWith(ctx, keys, ChangeOptions{})
}

// DeleteKeysWith is [Table.DeleteKeys] with options, such as the number of a batch.
func (t *Table) DeleteKeysWith(
	ctx context.Context, keys arrow.RecordBatch, o ChangeOptions,
) (ChangeResult, error) {
	return t.observeChange(ctx, opDelete, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		defer t.enter().Leave(ctx)
		return t.queue.DeleteKeys(ctx, keys, o)
	})
}
