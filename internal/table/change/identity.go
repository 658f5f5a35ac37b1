package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
)

// insertRules returns the gate for new rows under a definition. The gate gives them their identity values.
type insertRules = func(*action.Protocol, *action.Metadata) (*datafile.Table, error)

// insertRules returns the rules for the views that the execution plans on. They may reserve identity values, which
// takes a commit. Other views are shared between calls, so they only use values that are reserved already. A
// transaction that finds too few moves to a sandbox, whose changes are executions.
func (x *execution) insertRules(ctx context.Context) insertRules {
	if x.dry {
		return x.Table.Trying
	}
	return func(p *action.Protocol, m *action.Metadata) (*datafile.Table, error) {
		return x.Table.Inserting(ctx, p, m)
	}
}
