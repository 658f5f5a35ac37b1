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
	"errors"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
)

// DefaultBudget is the default of [Policy].Budget.
const DefaultBudget = 5 * time.Minute

const (
	firstWait   = 20 * time.Millisecond
	longestWait = 2 * time.Second
)

// A Policy says how long work is repeated. The zero value works.
type Policy struct {
	// Budget counts from the first lost attempt; 0 means five minutes. If it is negative, nothing is repeated.
	Budget time.Duration
	Clock  Clock          // nil means Machine
	Random func() float64 // returns at least 0 and less than 1; nil means math/rand/v2
	Turns  Turns          // nil means that the work neither claims a turn nor yields to others
	// FirstLoss carries the start of the budget from one call of Do to the next; may be nil. It is zero before a loss.
	FirstLoss *time.Time
	// GivesWay is set for work that holds up other work. If its turn has not helped, it ends with ErrGaveWay instead of
	// backing off. It does so at once if GivesWay reports that a turn won't help against a repeated loss.
	GivesWay func(loss error) bool
}

// ErrGaveWay says that work which keeps losing has stopped before its budget was spent, so that other work can go on.
var ErrGaveWay = errors.New("gave way to other work")

// Turns keeps writers from starving each other. Package pacing implements it.
type Turns interface {
	// Begin waits for the writers that have asked for a turn. The result may be nil.
	Begin(ctx context.Context) Turn
}

// A Turn is the place of some work among the writers.
type Turn interface {
	// Lost asks others to wait, and waits for those that asked earlier. attempt is how long the last attempt took. If
	// the result is false, the caller backs off before the next.
	Lost(ctx context.Context, attempt time.Duration) (atOnce bool)
	// Paused reports whether a pause has held the writer since the last call. The budget then begins anew.
	Paused() bool
	End()
}

// Do calls attempt until it succeeds, fails with an error that is not repeatable, or the budget is spent.
func (p Policy) Do(ctx context.Context, attempt func() error, repeatable func(error) bool) error {
	clock := cmp.Or(p.Clock, Machine)
	budget := cmp.Or(p.Budget, DefaultBudget)
	waits := Waits{First: firstWait, Longest: longestWait, Clock: clock, Random: p.Random}
	var turn Turn
	if p.Turns != nil {
		turn = p.Turns.Begin(ctx)
	}
	if turn != nil {
		defer turn.End()
	}
	firstLoss := cmp.Or(p.FirstLoss, new(time.Time))
	for lost := 1; ; lost++ {
		began := time.Now()
		err := attempt()
		if err == nil || !repeatable(err) {
			return err
		}
		if turn != nil && turn.Paused() || lost == 1 && firstLoss.IsZero() {
			*firstLoss = clock.Now()
		}
		if spent := clock.Now().Sub(*firstLoss); budget < 0 || spent >= budget {
			if lost > 1 {
				err = fmt.Errorf("gave up after %d attempts in %s: %w", lost, spent.Round(time.Millisecond), err)
			}
			return err
		}
		if lost > 1 && p.GivesWay != nil && p.GivesWay(err) && ctx.Err() == nil {
			return fmt.Errorf("%w: %w", ErrGaveWay, err)
		}
		// After the first loss there is no wait: the winner is done, and most tables have no other.
		if lost > 1 && (turn == nil || !turn.Lost(ctx, time.Since(began))) {
			if p.GivesWay != nil && turn != nil && ctx.Err() == nil {
				return fmt.Errorf("%w: %w", ErrGaveWay, err)
			}
			_ = waits.Sleep(ctx, lost) // fails only if ctx ends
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
}

// Same reports whether work that was done for one definition is valid for another.
func (d Definition) Same(other Definition) bool {
	if d == other {
		return true
	}
	a, errA := json.Marshal(d)
	b, errB := json.Marshal(other)
	return errA == nil && errB == nil && string(a) == string(b) // if in doubt, the work is done again
}
