package maintenance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/store/volume"
	"github.com/deltaskip/deltaskip/logstore"
)

// otherFailures are the errors of a store that pass, or that aren't about one file.
var otherFailures = []error{
	context.Canceled, context.DeadlineExceeded, io.EOF, io.ErrUnexpectedEOF, hedge.ErrSilent,
	logstore.ErrOutcomeUnknown, logstore.ErrNotWritten, logstore.ErrGone, logstore.ErrNotFound,
}

// asRefusal marks the error of a single request as a refusal, unless it is known to be something else. Stores have many
// words for a lock or a hold. Use it only where a wrong guess merely leaves a file for later.
func asRefusal(err error) error {
	matches := func(other error) bool { return errors.Is(err, other) }
	if volume.IsFull(err) || slices.ContainsFunc(otherFailures, matches) {
		return err
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return err
	}
	var passing interface{ Temporary() bool }
	if errors.As(err, &passing) && passing.Temporary() {
		return err
	}
	return refusal.Explain(err)
}

// refusals collects what the store has refused during a job, which goes on and reports it at its end. It is safe for
// concurrent use.
type refusals struct {
	mu    sync.Mutex
	first error
	count int
}

// tolerate notes a refusal and returns nil. It returns other errors.
func (r *refusals) tolerate(err error) error {
	if !refusal.Is(err) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.first == nil {
		r.first = err
	}
	r.count++
	return nil
}

func (r *refusals) total() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count
}

// err returns the report, or nil if nothing was refused.
func (r *refusals) err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count > 1 {
		return fmt.Errorf("the store has refused %d requests; the first: %w", r.count, refusal.Explain(r.first))
	}
	return refusal.Explain(r.first)
}

// after returns the error of a job that has ended with an error or nil.
func (r *refusals) after(ending error) error {
	refused := r.err()
	switch {
	case refused == nil:
		return refusal.WithRemedy(ending)
	case ending == nil:
		return refused
	}
	return fmt.Errorf("%w; %w", ending, refused)
}
