package host

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// Guard calls f, and returns a panic as a [*PanicError]. A panic in one of our goroutines would end the
// caller's program, and many of them run functions of the caller.
func Guard(f func() error) (err error) {
	defer Recover(&err)
	return f()
}

// Together runs some tasks at once, each as by [Guard], and stops at the first error.
func Together(ctx context.Context, tasks ...func(context.Context) error) error {
	g, working := errgroup.WithContext(ctx)
	for _, task := range tasks {
		g.Go(func() error {
			return Guard(func() error { return task(working) })
		})
	}
	return g.Wait()
}
