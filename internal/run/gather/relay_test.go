package gather

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

func TestRelayGoesToTheYoungestOnlyIfItsHolderHasLeft(t *testing.T) {
	for leaves, want := range map[bool][]int{false: {0, 2, 3}, true: {3, 0, 2}} {
		synctest.Test(t, func(t *testing.T) {
			var r Relay
			holder, leave := context.WithCancel(t.Context())
			defer leave()
			if err := r.Acquire(holder); err != nil {
				t.Fatal(err)
			}
			hasty, giveUp := context.WithCancel(t.Context())
			var got []int
			var all sync.WaitGroup
			for i, ctx := range []context.Context{t.Context(), hasty, t.Context(), t.Context()} {
				all.Go(func() {
					if r.Acquire(ctx) == nil {
						got = append(got, i)
						r.Release()
					}
				})
				synctest.Wait()
			}
			giveUp()
			synctest.Wait()
			if leaves {
				leave()
			}
			r.Release()
			all.Wait()
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}
