package hedge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// Do sends a request to a service. Copies of send may run at the same time, and after Do has returned, so they must
// share nothing that they change.
func Do[T any](ctx context.Context, s *Sender, r Request, send func(context.Context) (T, error)) (T, error) {
	c := call[T]{send: func(a *attempt) (T, error) { return send(a) }}
	return c.do(ctx, s, r)
}

// A call is a request with all of its copies.
type call[T any] struct {
	send func(*attempt) (T, error)
	// drop frees a result that the caller doesn't get, also a zero one or one with an error; it may be nil.
	drop func(T)
	// lasting means that a result goes on using the context of its copy, and cancels it in the end.
	lasting bool

	flight
	sender  *Sender
	results chan *result[T]
	open    int   // copies whose results haven't been taken
	doubt   error // of a copy that may have taken effect
	failure error // of the last copy that has failed
	visible bool  // a copy has met a file that another copy may still be syncing
	pings   []context.CancelFunc
}

// A result is a copy with what it has returned.
type result[T any] struct {
	attempt attempt
	value   T
	err     error
	aborted bool // send has ended its goroutine
}

var (
	// errTwin is the error of a create that may have met the file of another of its copies.
	errTwin = fmt.Errorf("the request was sent twice, and the file already exists: %w", logstore.ErrOutcomeUnknown)
	// errWithdrawn stands for the result of a write that was canceled in favor of an older copy.
	errWithdrawn = fmt.Errorf("the request was sent twice, and one copy was canceled: %w", logstore.ErrOutcomeUnknown)
)

func (c *call[T]) do(ctx context.Context, s *Sender, r Request) (value T, err error) {
	if err := ctx.Err(); err != nil {
		return value, fmt.Errorf("%s: %w", r, err)
	}
	delay := c.start(ctx, s, r)
	return c.await(ctx, delay)
}

// start sends the first copy, and returns when to judge it.
func (c *call[T]) start(ctx context.Context, s *Sender, r Request) time.Duration {
	c.Request = r
	c.sender = s
	c.hasDeadline = hasDeadline(ctx)
	c.results = make(chan *result[T], mostCopies)
	first := c.newCopy(ctx)
	first.attempt.first = true
	s.mu.Lock()
	defer s.mu.Unlock()
	delay := s.begin(&c.flight)
	c.launch(first)
	return delay
}

func (c *call[T]) newCopy(ctx context.Context) *result[T] {
	r := &result[T]{aborted: true}
	a := &r.attempt
	a.sender = c.sender
	a.sent = time.Now()
	a.Context, a.cancel = ctx, func() {}
	if !c.noContext {
		a.Context, a.cancel = context.WithCancel(ctx)
	}
	return r
}

// launch sends a copy. The caller holds the sender's lock.
func (c *call[T]) launch(r *result[T]) {
	a := &r.attempt
	c.copies = append(c.copies, a)
	c.lately = 0
	c.open++
	if c.reads() {
		c.sender.reads.Add(1)
	}
	for _, counts := range c.sender.counts {
		if !c.uncounted || !a.first {
			counts.Requests.Add(1)
		}
		if !a.first {
			counts.Repeats.Add(1)
		}
	}
	go c.run(r)
}

// await returns the result of the call, and sends more copies while there is none.
func (c *call[T]) await(ctx context.Context, delay time.Duration) (value T, err error) {
	var winner *attempt
	defer func() { c.finish(winner) }()
	cause := holdup.Cause{Kind: holdup.Store, Text: "the store (" + c.Request.String() + ")"}
	defer holdup.For(ctx, cause).End()
	defer c.sender.waits.Begin(ctx, cause).End()
	timer := time.NewTimer(delay)
	defer timer.Stop()
	due := c.began.Add(delay)
	done := ctx.Done()
	leaving := false
	for {
		select {
		case r := <-c.results:
			if ends, err := c.take(r); ends {
				winner = &r.attempt
				return r.value, c.withoutCause(ctx, err)
			}
			c.dropResult(r)
		case <-done:
			done = nil
			leaving = true
			timer.Reset(c.grace(ctx))
		case <-timer.C:
			runtime.Gosched() // a response may be waiting for a processor
			switch {
			case len(c.results) > 0:
				timer.Reset(instant) // the result goes first, and may not end the call
				continue
			case leaving:
				return value, c.abandoned(ctx.Err())
			}
			verdict, delay := c.sender.judge(&c.flight, time.Since(due))
			if verdict == timeOut {
				c.sender.countTimeout()
				waited := time.Since(c.began).Round(time.Second)
				return value, c.abandoned(fmt.Errorf("%w after %s", ErrSilent, waited))
			}
			if ctx.Err() == nil {
				c.carryOut(ctx, verdict)
			}
			due = time.Now().Add(delay)
			timer.Reset(delay)
		}
	}
}

func (c *call[T]) carryOut(ctx context.Context, v verdict) {
	switch v {
	case sendHedge, sendRetry:
		r := c.newCopy(ctx)
		r.attempt.retry = v == sendRetry
		c.sender.mu.Lock()
		defer c.sender.mu.Unlock()
		c.launch(r)
	case sendPing:
		c.pings = append(c.pings, c.sender.ping(ctx))
	case withdraw:
		c.newest().withdrawn = true
		c.newest().cancel()
	}
}

// grace returns how long a call waits for its copies after its context has ended. Most stores return at once, and
// their errors say whether a write was sent. Others answer within a round trip, and then no goroutine is left behind.
//
// Readers cancel what they no longer need, and their callers wait meanwhile. So a read isn't awaited once it straggles.
func (c *call[T]) grace(ctx context.Context) time.Duration {
	const least, afterDeadline, longestTrip = 10 * time.Millisecond, 100 * time.Millisecond, time.Second
	trip := longestTrip
	c.sender.mu.Lock()
	if slow, ok := c.sender.straggles(&c.flight); ok && !c.writes() {
		trip = min(trip, slow)
	}
	c.sender.mu.Unlock()
	rest := max(trip-time.Since(c.began), least)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return min(rest, afterDeadline)
	}
	return rest
}

// withoutCause replaces an error that wraps the cause of ctx, as those of net/http do. In an errgroup, that cause is
// the error of another call. What it says about a file or a commit is not true of this request.
func (c *call[T]) withoutCause(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	cause := context.Cause(ctx)
	switch {
	case cause == nil || cause == ctx.Err() || !errors.Is(err, cause):
		return err
	case errors.Is(err, logstore.ErrNotWritten) && !errors.Is(cause, logstore.ErrNotWritten):
		return fmt.Errorf("%s: %w: %w", c.Request, ctx.Err(), logstore.ErrNotWritten)
	}
	return c.abandoned(ctx.Err())
}

// abandoned returns the error of a call that ends while a copy is open.
func (c *call[T]) abandoned(cause error) error {
	if c.visible {
		return fmt.Errorf("%s: %w: %w", c.Request, cause, logstore.ErrNotDurable)
	}
	return c.unanswered(cause)
}

// take reports whether a result ends the call, and with which error.
func (c *call[T]) take(r *result[T]) (ends bool, err error) {
	c.open--
	switch {
	case r.aborted:
		runtime.Goexit() // in the caller's goroutine, as without this package
	case len(c.copies) == 1:
		return true, r.err
	case r.attempt.withdrawn && (c.lasting || !isResponse(r.err) && !errors.Is(r.err, logstore.ErrNotDurable)):
		return c.takeWithdrawn(r)
	case r.err == nil && c.Kind == Committing && c.outlived():
		return true, fmt.Errorf("%s: %w", c.Request, errTwin)
	case r.err == nil:
		return true, nil
	case !c.writes():
		c.failure = r.err
		return c.open == 0 || isResponse(r.err), r.err
	}
	return c.takeWriteError(r.err)
}

// takeWithdrawn is take for a result that the call's own cancellation has spoiled. The caller never sees it.
func (c *call[T]) takeWithdrawn(r *result[T]) (ends bool, err error) {
	c.dropResult(r)
	var none T
	r.value = none
	if c.writes() {
		c.doubt = cmp.Or(c.doubt, fmt.Errorf("%s: %w", c.Request, errWithdrawn))
	}
	return c.open == 0, cmp.Or(c.doubt, c.failure)
}

// outlived reports whether a call has lasted so long that the log may have been cleaned up meanwhile. One copy of a
// commit may then have landed before the clean-up, and another one after it. A suspended machine counts only wall time.
func (c *call[T]) outlived() bool {
	const longest = 30 * time.Second
	return max(time.Since(c.began), time.Since(c.began.Round(0))) > longest
}

// takeWriteError is take for a write with several copies. An error speaks only for its own copy.
func (c *call[T]) takeWriteError(failed error) (ends bool, err error) {
	if errors.Is(failed, logstore.ErrOutcomeUnknown) && !errors.Is(c.doubt, logstore.ErrNotDurable) {
		c.doubt = failed
	}
	switch {
	case errors.Is(c.doubt, logstore.ErrNotDurable):
		return true, c.doubt
	case c.Kind == Deleting && errors.Is(failed, logstore.ErrNotFound):
		return true, nil
	case errors.Is(failed, logstore.ErrExists) && c.open > 0 && c.syncs:
		c.visible = true // only the copy that has created the file knows whether it is durable
		return false, nil
	case errors.Is(failed, logstore.ErrExists) && (c.open > 0 || c.doubt != nil):
		return true, fmt.Errorf("%s: %w", c.Request, errTwin)
	case c.doubt != nil:
		return c.open == 0, c.doubt
	}
	return c.open == 0, failed
}

// run sends a copy, and hands its result to the call.
func (c *call[T]) run(r *result[T]) {
	a := &r.attempt
	defer func() {
		a.returned.Store(true)
		if !c.deliver(r) {
			defer c.sender.orphans.done()
			c.dropResult(r)
		}
	}()
	began := time.Now()
	if panicked := host.Try(func() { r.value, r.err = c.send(a) }); panicked != nil {
		a.cancel() // no result is left to do so
		r.err = c.unanswered(panicked)
	}
	a.instant = time.Since(began)-a.pauses < instant
	r.aborted = false
}

// deliver reports whether the call still takes results.
func (c *call[T]) deliver(r *result[T]) bool {
	took := time.Since(r.attempt.sent) - r.attempt.pauses
	c.sender.mu.Lock()
	defer c.sender.mu.Unlock()
	if c.ended {
		return false
	}
	r.attempt.delivered = true
	c.sender.learn(&c.flight, &r.attempt, took, r.err)
	c.results <- r // it has room for all copies that the call may send
	return true
}

func (c *call[T]) dropResult(r *result[T]) {
	r.attempt.cancel()
	if c.drop != nil && !r.aborted {
		quietly(func() { c.drop(r.value) })
	}
}

// finish ends the call, and cancels its copies. winner is the copy whose result the caller gets, or nil.
func (c *call[T]) finish(winner *attempt) {
	c.sender.mu.Lock()
	c.sender.end(&c.flight)
	for _, a := range c.copies {
		if !a.delivered {
			c.sender.orphans.add(a.sent)
		}
	}
	c.sender.mu.Unlock()
	for _, a := range c.copies {
		if a != winner || !c.lasting {
			a.cancel()
		}
	}
	for _, cancel := range c.pings {
		cancel()
	}
	for len(c.results) > 0 {
		r := <-c.results
		c.sender.orphans.start(func() { c.dropResult(r) }) // dropping may take a request
	}
}
