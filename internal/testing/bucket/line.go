package bucket

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Line is one process's way to the bucket. The zero Line takes no time.
type Line struct {
	Trip   time.Duration // the median round trip
	Timing Timing
	// Stragglers makes one request in a hundred slow, each by itself: of 10,000, 90 take 150 ms longer, nine 600 ms,
	// and one 3 s. The shares are an assumption. Amazon and Google tell programs to expect such requests, but not how
	// many.
	Stragglers bool
	Seed       uint64
	// Silence chooses the requests that get no answer; nil means none. It is called by many goroutines.
	Silence func(Op) Silence

	Up, Down func(bytes int)                       // wait while bytes pass; nil means that the bandwidth has no limit
	Sent     func(op Op, name string, bytes int64) // is told of each request; may be nil
}

// A Silence keeps a request from being answered. The zero Silence doesn't.
type Silence struct {
	Swallowed  bool // the request has no effect, and ends only with its context
	AnswerLost bool // it takes effect, and ends only with its context
	// Until holds the request back until it is closed, whatever becomes of its context. Then it takes effect.
	Until <-chan struct{}
}

// A Timing says when a request takes effect, and when its answer arrives.
type Timing int

const (
	// Varying requests take effect half way, and each half varies by about a fifth. They can't be called back.
	Varying Timing = iota
	// Even is like Varying, but both halves always take the same time.
	Even
	// Exact requests take one Trip, so that a test can count them by the clock. A file is read when the request is
	// sent, and all else takes effect when it is answered. A request that is canceled ends at once, and has no effect.
	Exact
)

// straggling returns how much longer than others a request takes.
func straggling(r *rand.Rand) time.Duration {
	switch n := r.IntN(10_000); {
	case n < 1:
		return 3 * time.Second
	case n < 10:
		return 600 * time.Millisecond
	case n < 100:
		return 150 * time.Millisecond
	}
	return 0
}

// A trip is the way of one request.
type trip struct {
	ctx         context.Context
	op          Op
	exact       bool
	there, back time.Duration
	late        time.Duration // of a straggler, on its way there
	silence     Silence
	sent        time.Time
}

// newTrip draws the delays of a request. readsFirst is set for one that an [Exact] line serves when it is sent.
func (c *Connection) newTrip(ctx context.Context, op Op, readsFirst bool) *trip {
	l := &c.line
	t := &trip{ctx: ctx, op: op, exact: l.Timing == Exact, there: l.Trip / 2, back: l.Trip - l.Trip/2, sent: time.Now()}
	if l.Silence != nil {
		t.silence = l.Silence(op)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	vary := func(d time.Duration) time.Duration {
		return time.Duration(float64(d) * math.Exp(0.2*c.random.NormFloat64()))
	}
	switch {
	case l.Timing == Varying:
		t.there, t.back = vary(t.there), vary(t.back)
	case t.exact && readsFirst:
		t.there, t.back = 0, l.Trip
	case t.exact:
		t.there, t.back = l.Trip, 0
	}
	if l.Stragglers {
		t.late = straggling(c.random)
	}
	return t
}

// arrive waits until the request takes effect. After an error it has none. A straggling write goes on although its
// caller has left, and so takes effect late.
func (t *trip) arrive() error {
	if err := t.ctx.Err(); err != nil {
		return err
	}
	if t.silence.Swallowed {
		return t.unanswered()
	}
	if t.silence.Until != nil {
		<-t.silence.Until
	}
	if err := t.wait(t.late, !t.op.changes()); err != nil {
		return err
	}
	return t.wait(t.there, false)
}

// answer waits for the answer. The time that the store behind the bucket has taken is part of the trip.
func (t *trip) answer() error {
	if t.silence.AnswerLost {
		return t.unanswered()
	}
	if t.exact {
		return t.wait(t.back, false)
	}
	return t.wait(time.Until(t.sent.Add(t.late+t.there+t.back)), false)
}

// unanswered waits until the caller gives up.
func (t *trip) unanswered() error {
	<-t.ctx.Done()
	if t.op.changes() {
		return fmt.Errorf("%w: %w", logstore.ErrOutcomeUnknown, t.ctx.Err())
	}
	return t.ctx.Err()
}

func (t *trip) wait(d time.Duration, cancelable bool) error {
	if d > 0 && (cancelable || t.exact) {
		return retry.Machine.Sleep(t.ctx, d)
	}
	time.Sleep(d)
	return nil
}

// serving returns the context for the store behind the bucket.
func (t *trip) serving() context.Context {
	if t.exact {
		return t.ctx
	}
	return context.WithoutCancel(t.ctx)
}

// carry sends bytes in pieces, so that a small transfer doesn't wait for all of a large one. A transfer ends with its
// context.
func carry(ctx context.Context, pass func(bytes int), bytes int64) error {
	const piece = 128 << 10
	for ; pass != nil && bytes > 0; bytes -= piece {
		if err := ctx.Err(); err != nil {
			return err
		}
		pass(int(min(bytes, piece)))
	}
	return nil
}
