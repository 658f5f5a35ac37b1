package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
)

// commit commits a batch with its offsets, and then its dead letters.
func (a *attempt) commit(ctx context.Context, b *batch) error {
	began := time.Now()
	defer a.watchCommit()()
	if b.dead > 0 {
		// A misfit may fit a column that has just been added.
		if err := a.refreshColumns(ctx); err != nil {
			return err
		}
	}
	if err := a.checkColumns(); err != nil {
		return err
	}

	next, err := a.stageLetters(ctx, b.letters)
	if err != nil {
		return fmt.Errorf("staging dead letters: %w", err)
	}
	for partition, last := range b.last {
		next[a.offsetApp(partition)] = last
	}
	maps.Copy(next, a.epochsOf(b))
	maps.Copy(next, b.txns)
	if err := a.write(ctx, b, a.progress.advance(next)); err != nil {
		return a.afterFailedWrite(ctx, b, err)
	}
	maps.Copy(a.progress, next)
	a.hasCommitted = true
	a.monitor.committed(b, began)
	return a.publishLetters(ctx, slices.Collect(maps.Keys(b.letters)))
}

// write commits the rows of a batch, which may be none, together with txns.
func (a *attempt) write(ctx context.Context, b *batch, txns []deltaskip.Action) error {
	if b.removal != "" {
		_, err := a.table.DeleteWith(ctx, b.removal, deltaskip.ChangeOptions{Actions: txns})
		return err
	}
	upsert := a.config.upserts() && len(b.extras) > 0
	rows, err := withExtras(b.rows, b.extras, a.extraColumns(upsert))
	if err != nil {
		return err
	}
	a.checkPartitionValues(rows, b.extras)
	if !upsert {
		_, err = a.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: txns}, rows)
		return err
	}
	// A message is a whole row, so the rows get every column that the attempt knows. EraseMissing would also erase a
	// column that is newer than the attempt. Without it, the table refuses that, and the next attempt decodes it.
	rows = a.withDefaults(rows)
	defer rows.Release()
	o := deltaskip.UpsertOptions{
		Keys: a.config.Keys,
		// The source has one row for each key. Others in the table are duplicates, such as those of earlier appends.
		ReplaceAllMatches: true,
		Actions:           txns,
		OrderBy:           orderColumn,
		CompareText:       deltaskip.CompareBytes, // positions are spelled so that their bytes have their order
		Deleted:           deletedColumn,
		Unchanged:         unchangedColumn,
	}
	if a.mirror.hasPositions {
		o.OrderBy = positionColumn
		o.KeepNewer = true
	}
	result, err := a.table.UpsertWith(ctx, o, rows)
	if err == nil {
		a.checkCounts(result, b.extras)
	}
	return err
}

// withDefaults adds the columns that rows leave out because they have a default. If a default can't be computed, it
// adds none, and the table reports the cause for the rows that need one. The caller releases the result.
func (a *attempt) withDefaults(rows arrow.RecordBatch) arrow.RecordBatch {
	fields := rows.Schema().Fields()
	columns := slices.Clone(rows.Columns())
	isLeftOut := func(f arrow.Field) bool {
		isKey := slices.ContainsFunc(a.config.Keys, func(key string) bool { return strings.EqualFold(key, f.Name) })
		return hasDefault(f) && !isKey && !rows.Schema().HasField(f.Name)
	}
	if slices.ContainsFunc(a.columns, isLeftOut) {
		if draft, err := a.draftDefaults(rows); err == nil {
			defer draft.Release()
			for i, f := range draft.Schema().Fields() {
				if isLeftOut(f) {
					fields = append(fields, f)
					columns = append(columns, draft.Column(i))
				}
			}
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, rows.NumRows())
}

// draftDefaults returns a batch as long as rows, with the defaults of the columns that rows lack. The caller releases
// the result.
func (a *attempt) draftDefaults(rows arrow.RecordBatch) (arrow.RecordBatch, error) {
	table, err := datafile.NewTableWith(a.head.Protocol, a.head.Metadata, datafile.TableOptions{KeepIdentity: true})
	if err != nil {
		return nil, err
	}
	// Pass the columns that have a default and are given, because computing their defaults may fail.
	var fields []arrow.Field
	var columns []arrow.Array
	for _, f := range a.columns {
		if found := rows.Schema().FieldIndices(f.Name); hasDefault(f) && len(found) > 0 {
			fields = append(fields, rows.Schema().Field(found[0]))
			columns = append(columns, rows.Column(found[0]))
		}
	}
	given := array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, rows.NumRows())
	defer given.Release()
	return table.Draft(given, nil)
}

func hasDefault(f arrow.Field) bool { return f.Metadata.FindKey("CURRENT_DEFAULT") >= 0 }

// checkPartitionValues warns if no row of a batch has a value in a partition column.
func (a *attempt) checkPartitionValues(rows arrow.RecordBatch, extras []extra) {
	isWritten := func(x extra) bool { return !x.Deleted }
	for _, name := range a.head.Metadata.PartitionColumns {
		i := indexOf(rows.Schema().Fields(), name) // a batch lacks the columns that the table computes
		if i >= 0 && rows.Column(i).NullN() == len(extras) && slices.ContainsFunc(extras, isWritten) {
			a.warnf("the messages have no value for the partition column %q, so queries by it miss their rows. "+
				"To fill it with a date, set --date-from and --date-column", name)
		}
	}
}

// checkCounts warns if inserts have replaced rows. The result only has counts, so other rows can hide that.
func (a *attempt) checkCounts(result deltaskip.ChangeResult, extras []extra) {
	var replacing int64
	for _, x := range extras {
		if !x.isNew {
			replacing++
		}
	}
	if result.RowsUpdated > replacing {
		a.warnOnce(replacingInsert)
	}
}

// forgetOutcome lets the table forget a commit whose outcome is unknown, and reports whether err is about one.
//
// The outcome doesn't matter, because the next attempt reads the offsets. If the commit arrives later still, only one
// of the two holds. Resolve withdraws an offer.
func (a *attempt) forgetOutcome(ctx context.Context, err error) bool {
	unknown, ok := errors.AsType[*deltaskip.OutcomeUnknownError](err)
	if ok {
		_, _ = a.table.Resolve(ctx, unknown)
	}
	return ok
}

// afterFailedWrite returns the error with which the attempt ends: a failure to retry, refusals, or a fatal error.
func (a *attempt) afterFailedWrite(ctx context.Context, b *batch, err error) error {
	if a.forgetOutcome(ctx, err) {
		return err
	}
	rowErr, isRow := errors.AsType[*deltaskip.RowError](err)
	keyErr, isKey := errors.AsType[*deltaskip.KeyError](err)
	switch {
	case isKey:
		err = refusals{b.extras[keyErr.Row].position: fmt.Errorf("key %s: %s", keyErr.Key, keyErr.Reason)}
	case isRow && rowErr.Row >= 0 && rowErr.Row < b.rows.NumRows():
		err = a.refusedRows(b, rowErr)
	case isRow,
		errors.Is(err, deltaskip.ErrTransaction),
		errors.Is(err, deltaskip.ErrKeyType),
		errors.Is(err, deltaskip.ErrAppendOnly):
		err = fatalf("the table rejects the messages: %w", err)
	case isTooLarge(err):
		return fatalf("the messages change too many files: %w", err)
	case errors.Is(err, deltaskip.ErrConflict): // perhaps with a new note, which is no failure
	default:
		return err
	}
	// If the columns have changed, the refusal proves nothing about the messages.
	return cmp.Or(a.refreshColumns(ctx), err)
}

// refusedRows returns the row that a commit has refused, and all others of the batch that break a rule. So one more
// attempt is enough, however many rows are bad.
func (a *attempt) refusedRows(b *batch, first *deltaskip.RowError) refusals {
	found := refusals{b.extras[first.Row].position: columnError(first.Column, first.Reason)}
	rows, err := withExtras(b.rows, b.extras, a.extraColumns(false))
	if err != nil {
		return found
	}
	others, _ := a.table.CheckRows(rows) // if it fails, later attempts find the others one by one
	for _, other := range others {
		x := b.extras[other.Row]
		if x.Deleted || len(x.Unchanged) > 0 {
			continue // the row lacks values, so CheckRows can't judge it
		}
		found[x.position] = columnError(other.Column, other.Reason)
	}
	return found
}
