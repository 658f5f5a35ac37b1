package change

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/conflict"
)

// An overwriteGuard protects the overwrites of a transaction whose function runs again. A run that has scanned or
// counted rows may have taken the changes of other writers into account. A blind run hasn't: its overwrites bring the
// same rows as before. So they are checked against the version of the first run (invariant 12).
//
// Runs don't overlap, and neither do the writes of a run.
type overwriteGuard struct {
	first   *conflict.Transaction // the version of the first run; nil during that run
	hadRows map[overwriteID]bool  // the stream had rows in some run

	// These are of the current run.
	overwrites map[string]int // their numbers, by predicate
	hasRead    atomic.Bool
}

// An overwriteID identifies an overwrite in all runs. Their order may differ, as in a loop over a map.
type overwriteID struct {
	predicate string
	number    int // among those with that predicate
}

// EndRun must be called after each run, with the version that it has read.
func (g *overwriteGuard) EndRun(version *conflict.Transaction) {
	g.first = cmp.Or(g.first, version)
	clear(g.overwrites)
	g.hasRead.Store(false)
}

// NoteRead records that the current run has scanned or counted rows.
func (g *overwriteGuard) NoteRead() { g.hasRead.Store(true) }

var errStreamExhausted = fmt.Errorf("%w: the transaction's function was called again, and the stream of its overwrite "+
	"no longer has rows. Nothing was written: create the stream within the function", conflict.ErrConflict)

// check judges an overwrite after its plan, because its stream may be the run's first read. failed is the error of the
// plan. check returns the version whose rows the overwrite may replace, or nil for the run's own.
func (g *overwriteGuard) check(v *View, predicate string, hasRows bool, failed error) (*conflict.Transaction, error) {
	if g.hadRows == nil {
		g.hadRows = map[overwriteID]bool{}
		g.overwrites = map[string]int{}
	}
	g.overwrites[predicate]++
	id := overwriteID{predicate, g.overwrites[predicate]}
	g.hadRows[id] = g.hadRows[id] || hasRows
	if g.hasRead.Load() {
		return nil, failed
	}
	if err := cmp.Or(v.checkSameColumns(g.first), failed); err != nil { // a renamed column may have failed the plan
		return nil, err
	}
	if g.hadRows[id] && !hasRows {
		return nil, errStreamExhausted
	}
	return g.first, nil
}
