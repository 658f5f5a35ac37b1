package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/change"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
)

// errNewSchema ends an attempt whose messages were decoded for other columns than the table has now.
var errNewSchema = errors.New("the table has a new schema")

// refusals are messages whose rows broke a rule of the table, such as a constraint. As an error, they end an attempt.
// The next one takes them for misfits, so that a batch needn't keep its messages.
type refusals map[source]error

func (r refusals) Error() string { return fmt.Sprintf("the table refuses %d rows", len(r)) }

// commit commits a batch with its offsets, and then its dead letters.
func (a *attempt) commit(ctx context.Context, b *batch) error {
	began := time.Now()
	if a.metadata == nil {
		if len(b.sources) == 0 {
			return b.misfit
		}
		if err := a.create(ctx, b.rows.Schema()); errors.Is(err, definition.ErrInvalid) {
			return fatal{fmt.Errorf("creating the table: %w", err)}
		} else if err != nil {
			return fmt.Errorf("creating the table: %w", err)
		}
		return errNewSchema
	}
	// A message may fit a column that has just been added.
	if err := a.checkSchema(ctx, b.dead > 0 || b.misfit != nil); err != nil {
		return err
	} else if len(b.last) == 0 {
		return b.misfit
	}
	txns, err := a.stageLetters(ctx, b.letters)
	if err != nil {
		return fmt.Errorf("staging dead letters: %w", err)
	}
	for _, partition := range slices.Sorted(maps.Keys(b.last)) {
		txns = append(txns, a.progress.advance(a.offsetApp(partition), b.last[partition]))
	}
	if err := a.write(ctx, b, txns); err != nil {
		return a.explain(ctx, b, err)
	}
	for _, txn := range txns {
		a.progress[txn.(*deltaskip.Txn).AppID] = txn.(*deltaskip.Txn).Version
	}
	a.committed = true
	a.monitor.committed(b, time.Since(began))
	if err := a.publishLetters(ctx, slices.Collect(maps.Keys(b.letters))); err != nil {
		return err
	}
	return b.misfit
}

// checkSchema returns errNewSchema if the table is no longer the one that the attempt began with.
func (a *attempt) checkSchema(ctx context.Context, refresh bool) error {
	if refresh {
		if err := a.table.Refresh(ctx); err != nil {
			return err
		}
	}
	if now := a.table.Head().Metadata; now.ID != a.metadata.ID || now.SchemaString != a.metadata.SchemaString {
		return errNewSchema
	}
	return nil
}

func (a *attempt) write(ctx context.Context, b *batch, txns []deltaskip.Action) (err error) {
	switch {
	case len(b.sources) == 0:
		_, err = a.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: txns})
	case len(a.c.Keys) == 0:
		_, err = a.table.AppendWith(ctx, deltaskip.AppendOptions{Actions: txns, AddColumns: b.grows}, b.rows)
	default:
		s := arrow.NewSchema(slices.Concat(b.rows.Schema().Fields(), changeFields), nil)
		_, err = a.table.UpsertWith(ctx, deltaskip.UpsertOptions{
			Keys: a.c.Keys, Actions: txns, AddColumns: b.grows,
			OrderBy: changeFields[0].Name, Deleted: changeFields[1].Name, Unchanged: changeFields[2].Name,
		}, array.NewRecordBatch(s, slices.Concat(b.rows.Columns(), b.changes), b.rows.NumRows()))
	}
	return err
}

// explain decides what follows from a commit that failed.
func (a *attempt) explain(ctx context.Context, b *batch, err error) error {
	row := int64(-1)
	rowErr, isRow := errors.AsType[*deltaskip.RowError](err)
	keyErr, isKey := errors.AsType[*deltaskip.KeyError](err)
	unknown, isUnknown := errors.AsType[*deltaskip.OutcomeUnknownError](err)
	switch {
	case isUnknown:
		// The answer doesn't matter, because the next attempt reads the offsets. If this commit arrives later still,
		// only one of the two holds. Resolve withdraws an offer, and lets the table forget the transaction.
		_, _ = a.table.Resolve(ctx, unknown)
		return err
	case isRow:
		row, err = rowErr.Row, reasonOf(rowErr)
	case isKey:
		row, err = int64(keyErr.Row), fmt.Errorf("key %s: %s", keyErr.Key, keyErr.Reason)
	case !errors.Is(err, definition.ErrInvalid) && !errors.Is(err, deltaskip.ErrTransaction) &&
		!errors.Is(err, change.ErrKeyType):
		return err
	}
	if err := a.checkSchema(ctx, true); err != nil {
		return err
	}
	if row < 0 || row >= int64(len(b.sources)) {
		return fatal{fmt.Errorf("the table refuses the messages: %w", err)}
	}
	found := a.findRefusals(b)
	found[b.sources[row]] = err
	return found
}

func reasonOf(e *deltaskip.RowError) error {
	if e.Column == "" {
		return errors.New(e.Reason)
	}
	return fmt.Errorf("column %s: %s", e.Column, e.Reason)
}

// findRefusals checks all complete rows of a batch, so that one more attempt is enough however many are bad.
func (a *attempt) findRefusals(b *batch) refusals {
	found, head := refusals{}, a.table.Head()
	table, err := datafile.NewTable(head.Protocol, head.Metadata)
	if err != nil {
		return found
	}
	var check func(from, to int64)
	check = func(from, to int64) {
		_, err := table.Conform(b.rows.NewSlice(from, to), nil)
		bad, ok := errors.AsType[*deltaskip.RowError](err)
		switch {
		case !ok || bad.Row < 0:
		case to-from > 1:
			check(from, (from+to)/2)
			check((from+to)/2, to)
		case len(a.c.Keys) == 0 || b.isComplete(int(from)):
			found[b.sources[from]] = reasonOf(bad)
		}
	}
	check(0, b.rows.NumRows())
	return found
}

// isComplete reports whether a row of an upsert has all of its values.
func (b *batch) isComplete(row int) bool {
	from, to := b.changes[2].(*array.List).ValueOffsets(row)
	return from == to && !b.changes[1].(*array.Boolean).Value(row)
}
