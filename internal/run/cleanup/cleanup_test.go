package cleanup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallerWaitsOnlyBriefly(t *testing.T) {
	const never = time.Hour
	for _, c := range []struct {
		name           string
		owned          bool
		deadline, work time.Duration
		waits, ends    time.Duration
	}{
		{"quick work is awaited", true, never, time.Second, time.Second, time.Second},
		{"quick work is awaited after the deadline", false, 0, grace / 2, grace / 2, grace / 2},
		{"the owner takes over slow work", true, never, 9 * time.Second, patience, 9 * time.Second},
		{"the owner takes over after the deadline", true, 0, 9 * time.Second, grace, 9 * time.Second},
		{"work that hangs is given up", true, never, never, patience, Limit},
		{"unowned work ends with the call", false, time.Second, never, time.Second + grace, time.Second + grace},
		{"the grace period is given once", true, -grace, time.Second, 0, time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				owner := NewOwner(t.Context())
				ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
				defer cancel()
				if c.owned {
					ctx = owner.Adopt(ctx)
				}
				began := time.Now()
				Run(ctx, sleepFor(c.work))
				waited := time.Since(began)
				owner.Wait()
				if ended := time.Since(began); waited != c.waits || ended != c.ends {
					t.Errorf("waited %v for work that took %v, want %v and %v", waited, ended, c.waits, c.ends)
				}
			})
		})
	}
}

func TestCleanupEndsWithItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithTimeout(t.Context(), 5*time.Second)
		defer end()
		owner := NewOwner(life)
		began := time.Now()
		Run(owner.Adopt(t.Context()), sleepFor(time.Hour))
		Run(owner.Adopt(t.Context()), func(context.Context) { panic("broken store") })
		owner.Wait()
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("ended after %v", took)
		}
	})
}

func sleepFor(d time.Duration) func(context.Context) {
	return func(ctx context.Context) {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
	}
}
