// Package guard turns panics into errors. A panic in one of our goroutines would end the caller's program, and many of
// them run functions of the caller.
package guard

import (
	"context"
	"runtime/debug"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/conflict"
)

// Call calls f, and returns a panic as a [*conflict.PanicError].
func Call(f func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = Recovered(v)
		}
	}()
	return f()
}

// Recovered returns the error for a result of recover that isn't nil. Call it in the deferred function, which still has
// the stack.
func Recovered(v any) error { return &conflict.PanicError{Value: v, Stack: string(debug.Stack())} }

// Together runs some tasks at once, each as by [Call], and stops at the first error.
func Together(ctx context.Context, tasks ...func(context.Context) error) error {
	g, working := errgroup.WithContext(ctx)
	for _, task := range tasks {
		g.Go(func() error {
			return Call(func() error { return task(working) })
		})
	}
	return g.Wait()
}
