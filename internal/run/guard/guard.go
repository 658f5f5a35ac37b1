// Package guard turns panics into errors. A panic in one of our goroutines would end the caller's program, and many of
// them run functions of the caller.
package guard

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// Call calls f, and returns a panic as a [*host.PanicError].
func Call(f func() error) (err error) {
	defer host.Recover(&err)
	return f()
}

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
