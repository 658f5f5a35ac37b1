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
	return func(yield func(Out, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		m := &mapping[In, Out]{
			f:      f,
			window: make(chan chan result[Out], workers),
			crew:   crew{vacant: workers, tasks: make(chan func())},
		}
		m.crew.running.Go(func() { m.feed(ctx, source) })
		defer m.stop(cancel, drop)
		for r := range m.window {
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

// A mapping is the state of one loop over the results of [Map].
type mapping[In, Out any] struct {
	f      func(context.Context, In) (Out, error)
	window chan chan result[Out] // results in order; the capacity limits the items in progress
	crew   crew
}

type result[Out any] struct {
	out Out
	err error
}

// feed is the goroutine of the source. However the source ends, feed closes the window after its last result.
func (m *mapping[In, Out]) feed(ctx context.Context, source func(context.Context) iter.Seq2[In, error]) {
	failure := errExited // remains if the source never returns
	defer func() {
		if failure != nil {
			m.next() <- result[Out]{err: failure}
		}
		close(m.crew.tasks)
		close(m.window)
	}()
	failure = host.Try(func() { m.startAll(ctx, source(ctx)) })
}

// startAll gives the items to the crew, until one is an error or ctx ends.
func (m *mapping[In, Out]) startAll(ctx context.Context, items iter.Seq2[In, error]) {
	for in, err := range items {
		r := m.next()
		if err != nil {
			r <- result[Out]{err: err}
			return
		}
		m.crew.do(func() { r <- m.apply(ctx, in) })
		if ctx.Err() != nil {
			return
		}
	}
}

// next waits for room in the window, and returns the place of the next result. If the loop ends early, stop makes room.
func (m *mapping[In, Out]) next() chan<- result[Out] {
	r := make(chan result[Out], 1)
	m.window <- r
	return r
}

func (m *mapping[In, Out]) apply(ctx context.Context, in In) (r result[Out]) {
	defer host.Recover(&r.err)
	r.out, r.err = m.f(ctx, in)
	return r
}

// stop cancels the work, drops the remaining results, and waits for all goroutines.
func (m *mapping[In, Out]) stop(cancel context.CancelFunc, drop func(Out)) {
	cancel()
	for r := range m.window {
		if late := <-r; drop != nil && late.err == nil {
			drop(late.out)
		}
	}
	m.crew.running.Wait()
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
	running sync.WaitGroup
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
