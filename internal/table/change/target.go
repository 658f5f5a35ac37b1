package change

import "github.com/deltaskip/deltaskip/internal/table/live"

// A Target is what a change is made to: a table, or the sandbox of a transaction on it.
type Target struct {
	table   *live.Table
	sandbox *Sandbox // nil outside a transaction

	committing func() // is called before each commit; may be nil
}

// On returns the target for changes that each commit by themselves.
func On(t *live.Table) Target { return Target{table: t} }
