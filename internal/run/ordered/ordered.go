package ordered

import (
	"context"
	"errors"
	"iter"
	"sync"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// errExited keeps a source that calls runtime.Goexit from looking complete.
var errExited = errors.New("the source ended its goroutine before its last item")

// Map calls f for every item of source, in up to workers goroutines. source runs in its own goroutine. The context of
// source and f is canceled when the loop over the results ends. If the loop ends early, Map passes the remaining
// results to drop, which may be nil. f may get a context that is already canceled, and should then return soon.
// A panic of source or f is an error, so callers must check for errors even if neither returns one.
//
// errgroup.Group would not do: it returns the error that occurs first, and this needs the first in the order of source,
// after all results before it. Which error a caller sees must not depend on scheduling.
func Map[In, Out any](
	ctx context.Context, workers int, source func(context.Context) iter.Seq2[In, error],
	f func(context.Context, In) (Out, error), drop func(Out),
) iter.Seq2[Out, error] {
	type result struct {
		out Out
		err error
	}
	apply := func(ctx context.Context, in In) (r result) {
		defer host.Recover(&r.err)
		r.out, r.err = f(ctx, in)
		return r
	}
	return func(yield func(Out, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		window := make(chan chan result, workers) // results in order; the capacity limits the items in progress
		next := func() chan<- result {
			r := make(chan result, 1)
			window <- r // the window is emptied even if the loop over the results ends early
			return r
		}
		running.Go(func() {
			defer close(window)
			crew := crew{running: &running, vacant: workers, tasks: make(chan func())}
			defer close(crew.tasks)
			failure := errExited
			defer func() {
				if failure != nil {
					next() <- result{err: failure}
				}
			}()
			defer host.Recover(&failure)
			for in, err := range source(ctx) {
				r := next()
				if err != nil {
					r <- result{err: err}
					break
				}
				crew.do(func() {
					r <- apply(ctx, in)
				})
				if ctx.Err() != nil {
					break
				}
			}
			failure = nil
		})
		defer func() {
			cancel()
			for r := range window {
				if late := <-r; drop != nil && late.err == nil {
					drop(late.out)
				}
			}
			running.Wait()
		}()
		for r := range window {
			got := <-r
			if !yield(got.out, got.err) || got.err != nil {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the source may have ended early
			var none Out
			yield(none, err)
		}
	}
}

// FirstAlone is like [Map], but takes no second item until the caller asks for the second result. Callers that only
// want the first result need not wait for other work to be canceled.
func FirstAlone[In, Out any](
	ctx context.Context, workers int, source func(context.Context) iter.Seq2[In, error],
	f func(context.Context, In) (Out, error), drop func(Out),
) iter.Seq2[Out, error] {
	return func(yield func(Out, error) bool) {
		wanted := make(chan struct{}) // closed when the caller asks for the second result
		want := sync.OnceFunc(func() { close(wanted) })
		held := func(ctx context.Context) iter.Seq2[In, error] {
			return func(yield func(In, error) bool) {
				for in, err := range source(ctx) {
					if !yield(in, err) {
						return
					}
					select {
					case <-wanted:
					case <-ctx.Done():
						return
					}
				}
			}
		}
		for got, err := range Map(ctx, workers, held, f, drop) {
			if !yield(got, err) {
				return
			}
			want()
		}
	}
}

// A crew runs tasks in a limited number of goroutines. It reuses them, because a new one has to grow its stack again.
type crew struct {
	running *sync.WaitGroup
	vacant  int         // goroutines that may still be started
	tasks   chan func() // closing it ends the goroutines
}

// do waits until a goroutine has taken the task.
func (c *crew) do(task func()) {
	if c.vacant == 0 {
		c.tasks <- task
		return
	}
	select {
	case c.tasks <- task:
	default:
		c.vacant--
		c.running.Go(func() {
			for next := task; next != nil; next = <-c.tasks {
				next()
			}
		})
	}
}

// Items returns a source that yields the elements of a slice.
func Items[T any](items []T) func(context.Context) iter.Seq2[T, error] {
	return func(context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			for _, item := range items {
				if !yield(item, nil) {
					return
				}
			}
		}
	}
}
