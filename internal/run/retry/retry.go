// Package retry has the waits that all retry loops of the library share ([Waits]), and the one [Policy] by which work
// is done again after it lost to another writer:
//
//	attempt ── lost ──► at once ── lost ──► claim a turn, attempt, … ── still losing  ──► random, growing waits
//	                                                                                      until the budget is spent
//
// The policy is about work that has to be redone, such as the rows of an upsert. A commit that only lost the race for a
// version is tried again by package conflict, and never gets here.
package retry

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	firstWait   = 20 * time.Millisecond
	longestWait = 2 * time.Second
)

// Losing is the cause of a backoff after a lost race or a conflict.
var Losing = holdup.Cause{Kind: holdup.Turn, Text: "its turn (it keeps losing to other writers)"}

// A Policy says how long work is repeated. The zero value works.
type Policy struct {
	Budget *Budget        // nil means a new one with the default limit
	Clock  Clock          // nil means Machine
	Random func() float64 // returns at least 0 and less than 1; nil means math/rand/v2
	Turns  Turns          // nil means that the work neither claims a turn nor yields to others
	// IsForeign decides [Loss].Foreign; nil means that this is never known.
	IsForeign func(loss error) bool
	// GivesWay is set for work that holds up other work. It is asked after each loss but the first, and again if a turn
	// has not helped. If it returns true, Do returns the loss.
	GivesWay func(loss error, hadTurn bool) bool
}

// A Loss describes an attempt that has lost.
type Loss struct {
	Took    time.Duration
	Foreign bool // the winner is another process, so it is no use to hold up the writers of this one
}

// Turns keeps writers from starving each other. Package claims implements it.
type Turns interface {
	// Begin waits for the writers that have asked for a turn. The result may be nil.
	Begin(ctx context.Context, b *Budget) Turn
}

// A Turn is the place of some work among the writers.
type Turn interface {
	// Lost asks others to wait, and waits for those that asked earlier, as long as the budget lasts. If the result
	// is false, the caller backs off before the next.
	Lost(ctx context.Context, loss Loss, b *Budget) (atOnce bool)
	// Overdue reports whether the writer has been losing so much that even a first loss calls for a claim.
	Overdue() bool
	End()
}

// Do calls attempt until it succeeds, fails with an error that is not repeatable, or the budget is spent.
func (p Policy) Do(ctx context.Context, attempt func() error, repeatable func(error) bool) error {
	clock := cmp.Or(p.Clock, Machine)
	budget := cmp.Or(p.Budget, &Budget{Clock: clock})
	waits := Waits{First: firstWait, Longest: longestWait, Clock: clock, Random: p.Random}
	var turn Turn
	if p.Turns != nil {
		turn = p.Turns.Begin(ctx, budget)
	}
	if turn != nil {
		defer turn.End()
	}
	givesWay := func(loss error, hadTurn bool) bool {
		return p.GivesWay != nil && ctx.Err() == nil && p.GivesWay(loss, hadTurn)
	}
	for lost := 1; ; lost++ {
		began := clock.Now()
		err := attempt()
		if err == nil || !repeatable(err) {
			return err
		}
		budget.Lose()
		loss := Loss{Took: clock.Now().Sub(began), Foreign: p.IsForeign != nil && p.IsForeign(err)}
		switch {
		case lost == 1 && budget.Spent():
			return err
		case lost == 1 && p.GivesWay != nil && turn != nil && turn.Overdue(): // others wait for this work
			turn.Lost(ctx, loss, budget)
		case lost == 1: // no wait: the winner is done, and most tables have no other
		case budget.Spent():
			return budget.GiveUp(lost, err)
		case givesWay(err, false):
			return err
		case turn != nil && turn.Lost(ctx, loss, budget):
		case turn != nil && givesWay(err, true):
			return err
		default:
			wait := holdup.For(ctx, Losing)
			_ = clock.Sleep(ctx, min(waits.After(lost), max(budget.Left(), 0))) // fails only if ctx ends
			wait.End()
		}
		if ctx.Err() != nil {
			return fmt.Errorf("not committed: %w, after a conflict: %w", ctx.Err(), err)
		}
	}
}

// A Definition is what decides which rows a table takes, and how its data files are written.
type Definition struct {
	Protocol *action.Protocol
	Metadata *action.Metadata
	Epoch    int64 // changes when the identity values that were given to new rows are no longer reserved
}

// Same reports whether work that was done for one definition is valid for another. The high-water marks of identity
// columns don't count.
func (d Definition) Same(other Definition) bool {
	if d == other {
		return true
	}
	a, errA := json.Marshal(d.withoutMarks())
	b, errB := json.Marshal(other.withoutMarks())
	return errA == nil && errB == nil && string(a) == string(b) // if in doubt, the work is done again
}

// withoutMarks returns what Same compares. If the table has identity columns, that lacks their high-water marks. It
// has the metadata as a commit would spell it, because the writer of a mark may add members that were left out.
func (d Definition) withoutMarks() any {
	if d.Metadata == nil || !strings.Contains(d.Metadata.SchemaString, "delta.identity.") {
		return d
	}
	m := *d.Metadata
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return d
	}
	for _, f := range table.Fields {
		delete(f.Metadata, "delta.identity.highWaterMark")
	}
	if m.SchemaString, err = schema.Format(table.Fields); err != nil {
		return d
	}
	return []any{d.Protocol, action.Append(nil, &m), d.Epoch}
}
