package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A Target is what a change is made to: a table, or the sandbox of a transaction on it.
type Target struct {
	table   *live.Table
	sandbox *Sandbox  // nil outside a transaction
	group   *groupRun // nil unless the change is that of a group in the queue, where other calls wait for it

	reservations *reservations // of the table's queue; nil if there is no queue
	budget       *retry.Budget // of the call or the group; nil means that the change begins its own
	proofs       *proofs       // of the call; nil means that the change begins its own

	overwrites *overwriteGuard // nil unless the change is a transaction as a whole
}

// On returns the target for changes that each commit by themselves.
func On(t *live.Table) Target { return Target{table: t} }

// newBudget returns the budget of a call that begins.
func (t Target) newBudget(o Options) *retry.Budget {
	return &retry.Budget{Limit: o.Budget, Clock: o.Clock, SincePause: t.table.Turns.SincePause}
}

// within returns the target for a call that has a budget already.
func (t Target) within(b *retry.Budget) Target {
	t.budget = b
	return t
}

// beginAnswer must be called when a call begins. It returns [live.Batches.Answer]. Within a transaction, that is left
// to the transaction as a whole.
func (t Target) beginAnswer() func(context.Context, []action.Action, error) error {
	if t.sandbox != nil {
		return func(_ context.Context, _ []action.Action, err error) error { return err }
	}
	return t.table.Batches().Answer
}
