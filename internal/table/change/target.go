package change

import (
	"context"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A Target is what a change is made to: a table, or the sandbox of a transaction on it.
type Target struct {
	Table  *live.Table
	Budget *retry.Budget // of the call or the group; nil means that the change begins its own
	Runs   *Runs         // nil unless the change is a transaction as a whole

	// A queue sets these for its calls. Each may be nil.

	// Reserve is called before each attempt after a loss. It may keep other calls from changing the rows meanwhile.
	Reserve func(context.Context, Loss) (release func())
	// GivesWay is as in [retry.Policy].
	GivesWay func(loss error, hadTurn bool) bool
	// OnCommit is called before each commit.
	OnCommit func()

	sandbox *Sandbox // nil outside a transaction
	proofs  *proofs  // of the call; nil means that the change begins its own
}

// A Loss describes a change that has lost a race.
type Loss struct {
	View      *View
	Reads     []conflict.Read
	Conflicts []*conflict.Conflict // of all attempts
	Took      time.Duration        // since the change began
	Budget    *retry.Budget
}

// Runs has what the runs of one transaction's function share. The zero value is ready for use.
type Runs struct {
	proofs proofs
	overwriteGuard
}

// On returns the target for changes that each commit by themselves.
func On(t *live.Table) Target { return Target{Table: t} }

// NewBudget returns the budget of a call that begins.
func (t Target) NewBudget(o Options) *retry.Budget {
	return &retry.Budget{Limit: o.Budget, Clock: o.Clock, SincePause: t.Table.Turns.SincePause}
}

// Within returns the target for a call that has a budget already.
func (t Target) Within(b *retry.Budget) Target {
	t.Budget = b
	return t
}

// BeginAnswer must be called when a call begins. It returns [live.Batches.Answer]. Within a transaction, that is left
// to the transaction as a whole.
func (t Target) BeginAnswer() func(context.Context, []action.Action, error) error {
	if t.sandbox != nil {
		return func(_ context.Context, _ []action.Action, err error) error { return err }
	}
	return t.Table.Batches().Answer
}

// NotCommitted returns the error of a call whose context has ended before its commit.
func NotCommitted(ctx context.Context) error {
	return fmt.Errorf("not committed: %w", ctx.Err())
}
