package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A Target is what a change is made to: a table, or the sandbox of a transaction on it.
type Target struct {
	table   *live.Table
	sandbox *Sandbox  // nil outside a transaction
	group   *groupRun // nil unless the change is that of a group in the queue, where other calls wait for it
}

// On returns the target for changes that each commit by themselves.
func On(t *live.Table) Target { return Target{table: t} }

// unlessResent is [live.Table.UnlessResent]. Within a transaction, that is left to the transaction as a whole.
func (t Target) unlessResent(ctx context.Context, actions []action.Action, err error) error {
	if t.sandbox != nil {
		return err
	}
	return t.table.UnlessResent(ctx, actions, err)
}
