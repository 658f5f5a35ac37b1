package retry

import (
	"cmp"
	"fmt"
	"time"
)

// DefaultBudget is the default of [Budget].Limit.
const DefaultBudget = 5 * time.Minute

// A Budget is the time in which a call may repeat work that has lost. It travels with the call, from group to group and
// to the attempts that the call makes alone. The zero value works. One goroutine at a time uses it.
type Budget struct {
	// Limit counts from the first loss; 0 means five minutes. If it is negative, nothing is repeated.
	Limit time.Duration
	Clock Clock // nil means Machine
	// SincePause returns how long ago the table was last paused; may be nil. The budget begins again after a pause.
	SincePause func() time.Duration

	firstLoss time.Time // zero before a loss
}

// Lose records a loss.
func (b *Budget) Lose() {
	if !b.Running() {
		b.firstLoss = cmp.Or(b.Clock, Machine).Now()
	}
}

// LoseWith records the losses of a group that the call was in.
func (b *Budget) LoseWith(group *Budget) {
	if !b.Running() {
		b.firstLoss = group.firstLoss
	}
}

// Running reports whether there has been a loss.
func (b *Budget) Running() bool { return !b.firstLoss.IsZero() }

// Used returns the time that counts against the limit.
func (b *Budget) Used() time.Duration {
	if !b.Running() {
		return 0
	}
	used := max(cmp.Or(b.Clock, Machine).Now().Sub(b.firstLoss), 0)
	if b.SincePause != nil {
		used = min(used, b.SincePause())
	}
	return used
}

// Left returns the least time until the budget is spent.
func (b *Budget) Left() time.Duration { return cmp.Or(b.Limit, DefaultBudget) - b.Used() }

// Spent reports whether the call must give up.
func (b *Budget) Spent() bool { return b.Running() && b.Left() <= 0 }

// GiveUp returns the error of a call that has spent its budget.
func (b *Budget) GiveUp(attempts int, lastLoss error) error {
	return fmt.Errorf("gave up after %d attempts in %s: %w", attempts, b.Used().Round(time.Millisecond), lastLoss)
}
