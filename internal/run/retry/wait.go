package retry

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"
)

// A Clock provides the time.
type Clock interface {
	Now() time.Time
	// Sleep returns after d, or returns ctx.Err() if ctx ends earlier.
	Sleep(ctx context.Context, d time.Duration) error
}

// Machine is the clock of this machine.
var Machine Clock = machine{}

type machine struct{}

func (machine) Now() time.Time { return time.Now() }

func (machine) Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Backoff returns the longest wait after n failures in a row. It is first after one failure, and doubles up to longest.
func Backoff(n int, first, longest time.Duration) time.Duration {
	for ; n > 1 && first < longest; n-- {
		first *= 2
	}
	return min(first, longest)
}

// Waits are the waits between the attempts of any loop: exponential backoff with full jitter. What is repeated, and
// for how long, is up to the loop.
type Waits struct {
	First, Longest time.Duration  // as in [Backoff]
	Clock          Clock          // nil means Machine
	Random         func() float64 // returns at least 0 and less than 1; nil means math/rand/v2
}

// After returns a random wait for the time after n failures in a row.
func (w Waits) After(n int) time.Duration {
	random := w.Random
	if random == nil {
		random = rand.Float64
	}
	return time.Duration(random() * float64(Backoff(n, w.First, w.Longest)))
}

// Sleep waits after n failures in a row. It returns ctx.Err() if ctx ends earlier.
func (w Waits) Sleep(ctx context.Context, n int) error {
	return cmp.Or(w.Clock, Machine).Sleep(ctx, w.After(n))
}

// Repeat calls attempt until it succeeds, or until again returns false for its error and the number of failures so far.
// If ctx ends between two attempts, the error is its cause.
func (w Waits) Repeat(ctx context.Context, attempt func() error, again func(err error, failures int) bool) error {
	for failures := 1; ; failures++ {
		err := attempt()
		if err == nil || !again(err, failures) {
			return err
		}
		if ctx.Err() != nil || w.Sleep(ctx, failures) != nil {
			return context.Cause(ctx)
		}
	}
}
