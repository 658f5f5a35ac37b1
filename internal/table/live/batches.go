package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
)

// Batches gives one call of a user the right answer about its numbered batches.
type Batches struct {
	state   *State
	arrival conflict.Arrival
	table   string // the id of the table when the call began
}

// Batches must be called when a user's call begins, before it waits or reads a stream.
func (t *Table) Batches() Batches { return t.BatchesOf(nil) }

// BatchesOf is Batches for a call that began with a transaction, which may be nil.
func (t *Table) BatchesOf(txn *conflict.Transaction) Batches {
	return Batches{state: t.state, arrival: t.state.group.Arrive(txn), table: t.state.Head().Metadata.ID}
}

// Answer returns the error for the caller of a change with some actions, given the error of that change.
func (b Batches) Answer(ctx context.Context, actions []action.Action, err error) error {
	err = b.state.unlessDropped(ctx, b.table, err)
	return b.UnlessOvertaken(ctx, actions, b.unlessResent(ctx, actions, err))
}

// UnlessOvertaken is Answer for a call that only its commit can refuse. See [conflict.ErrOvertaken].
func (b Batches) UnlessOvertaken(ctx context.Context, actions []action.Action, err error) error {
	if err == nil {
		return nil
	}
	return b.state.group.UnlessOvertaken(ctx, b.arrival, actions, err)
}

// unlessResent returns the error of a change, unless the table has the numbered batches among its actions. A change
// that is sent again works on its own effect, and may refuse before a commit compares the numbers. For example, the
// second payment of 80 finds only 20. Its caller must get [conflict.ErrAlreadyCommitted] instead, because the payment
// was made.
//
// The newest version that is known is at least the one that the change has refused, so no poll of the log is needed.
func (b Batches) unlessResent(ctx context.Context, actions []action.Action, refusal error) error {
	if refusal == nil || errors.Is(refusal, conflict.ErrAlreadyCommitted) {
		return refusal
	}
	batches := slices.DeleteFunc(slices.Clone(actions), func(a action.Action) bool {
		batch, _ := a.(*action.Txn)
		return batch == nil
	})
	if len(batches) == 0 || isNoAnswer(ctx, refusal) {
		return refusal
	}
	txn, err := b.state.Begin(ctx)
	if err == nil {
		txn.Actions = batches
		err = b.state.Validate(ctx, txn)
	}
	switch {
	case errors.Is(err, conflict.ErrAlreadyCommitted):
		return err
	case err == nil, errors.Is(err, conflict.ErrConflict), errors.Is(err, conflict.ErrTransaction),
		errors.Is(err, conflict.ErrSpark), commitsize.Exceeded(err):
		return refusal
	}
	// Callers must not take the refusal for final, so it is only quoted.
	return fmt.Errorf("%w, so the table may have this batch, although the change has failed: %s",
		err, refusal)
}
