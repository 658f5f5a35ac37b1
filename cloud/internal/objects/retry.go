package objects

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Schedule says how often a request is sent.
type Schedule struct {
	Tries   uint
	First   time.Duration // about the first wait
	Growth  float64       // of each further wait
	Longest time.Duration // limits each wait
}

var (
	// Reads lasts for about four seconds. It begins fast, because a group of calls waits for its slowest page.
	Reads = Schedule{Tries: 5, First: 50 * time.Millisecond, Growth: 4, Longest: 5 * time.Second}
	// Writes lasts for about 17 seconds.
	Writes = Schedule{Tries: 12, First: 100 * time.Millisecond, Growth: 1.5, Longest: 5 * time.Second}
	// Contended is for a request that has to wait for another writer.
	Contended = Schedule{Tries: 10, First: 50 * time.Millisecond, Growth: 1.5, Longest: time.Second}
)

// The vendors' libraries make up to LibraryTries of each try of a read, at most LibraryWait apart. They know which
// failures of a connection or of a signature pass. Their own waits are seconds, and Google's has no end.
const (
	LibraryTries = 3
	LibraryWait  = 50 * time.Millisecond
)

// While calls request as long as it fails with an error that matches passing.
func (s Schedule) While(ctx context.Context, passing error, request func() error) error {
	return s.repeat(ctx, func(err error) bool { return errors.Is(err, passing) }, request)
}

func (s Schedule) repeat(ctx context.Context, passes func(error) bool, request func() error) error {
	wait := backoff.NewExponentialBackOff()
	wait.InitialInterval = s.First
	wait.Multiplier = s.Growth
	wait.MaxInterval = s.Longest
	var last error
	_, err := backoff.Retry(ctx, func() (struct{}, error) {
		if last != nil {
			hedge.Refused(ctx)
		}
		if last = request(); last != nil && !passes(last) {
			return struct{}{}, backoff.Permanent(last)
		}
		return struct{}{}, last
	}, backoff.WithBackOff(wait), backoff.WithMaxTries(s.Tries), backoff.WithMaxElapsedTime(0))
	if err != nil && ctx.Err() != nil && !errors.Is(err, last) { // last may say that an outcome is unknown
		return fmt.Errorf("%w, after: %w", err, last)
	}
	return err
}

// again sends a request that is safe to repeat until it succeeds or fails for good.
func (f *Folder) again(ctx context.Context, s Schedule, request func(context.Context) error) error {
	return s.While(ctx, ErrLater, func() error { return f.keys.authorize(ctx, request) })
}

// A write creates an object that is not a commit. No caller finds out what became of such a write, so persist does.
type write struct {
	condition Condition
	send      func(context.Context) error
	// landed reports whether the object that has the name now is this write's. It may be nil for the condition Always.
	landed func(context.Context) (bool, error)
}

// persist sends a write until its outcome is known, or the schedule ends. Invariants 2 and 3.
func (f *Folder) persist(ctx context.Context, w write) error {
	inDoubt := false // a request may have taken effect, or may still do so
	err := Writes.repeat(ctx, mayPass, func() error {
		err := f.keys.authorize(ctx, w.send)
		inDoubt = inDoubt || errors.Is(err, logstore.ErrOutcomeUnknown)
		if err == nil || !inDoubt || w.landed == nil {
			return err
		}
		var own bool
		lookErr := f.again(ctx, Reads, func(ctx context.Context) (err error) {
			own, err = w.landed(ctx)
			return err
		})
		switch {
		case lookErr == nil && own:
			return nil
		case lookErr == nil && w.condition == IfAbsent:
			inDoubt = false // a request that is still under way will meet the other object, too
			return logstore.ErrExists
		}
		return err
	})
	switch {
	case err == nil, errors.Is(err, logstore.ErrOutcomeUnknown):
		return err
	case inDoubt: // the last error only speaks for the last request
		return fmt.Errorf("%w: %v", logstore.ErrOutcomeUnknown, err)
	}
	return NotWritten(err)
}

// mayPass reports whether a write may succeed if it is repeated.
func mayPass(err error) bool {
	return !errors.Is(err, ErrSpent) && (errors.Is(err, ErrLater) || errors.Is(err, logstore.ErrOutcomeUnknown))
}

// CleanupPatience limits the requests that remove what a failed write has left. They are sent even if the write's
// context has ended.
const CleanupPatience = 10 * time.Second
