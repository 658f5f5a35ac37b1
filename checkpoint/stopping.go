package checkpoint

import (
	"context"
	"iter"
)

// stopping calls stop when a loop over values is left early, also by a panic. A deferred call would come too late,
// because the iterator first waits for what it is reading.
func stopping[T any](values iter.Seq2[T, error], stop context.CancelFunc) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		values(func(v T, err error) (more bool) {
			defer func() {
				if !more {
					stop()
				}
			}()
			return yield(v, err)
		})
	}
}
