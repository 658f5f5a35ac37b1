package claims

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheLastCallWaitsForClaims(t *testing.T) {
	const later = time.Second
	enter := func(c *Callers) { c.Enter() }
	nothing := func(*Callers) {}
	for name, tt := range map[string]struct {
		before, later func(*Callers)
		timeout, want time.Duration
	}{
		"the claim is gone":       {(*Callers).Release, nothing, time.Hour, 0},
		"another call is running": {enter, nothing, time.Hour, 0},
		"the claim is withdrawn":  {nothing, (*Callers).Release, time.Hour, later},
		"another call begins":     {nothing, enter, time.Hour, later},
		"the context ends":        {nothing, nothing, later, later},
		"one of two claims stays": {(*Callers).Hold, (*Callers).Release, time.Hour, claimLease},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			var c Callers
			c.Enter()
			c.Hold()
			tt.before(&c)
			time.AfterFunc(later, func() { tt.later(&c) })
			began := time.Now()
			c.Leave(ctx)
			if waited := time.Since(began); waited != tt.want {
				t.Errorf("%s: waited %v, want %v", name, waited, tt.want)
			}
		})
	}
}
