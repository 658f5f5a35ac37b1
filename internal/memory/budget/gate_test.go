package budget

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestGateAdmitsWhatFits(t *testing.T) {
	for name, c := range map[string]struct {
		workers     int
		room, bytes int64
		want        int
	}{
		"memory decides":          {workers: 64, room: 6400, bytes: 800, want: 8},
		"more cores add no room":  {workers: 256, room: 6400, bytes: 800, want: 8},
		"cores decide":            {workers: 64, room: math.MaxInt64, bytes: 800, want: 64},
		"two of any size":         {workers: 64, room: 0, bytes: math.MaxInt64, want: 2},
		"two on three cores":      {workers: 3, room: 100, bytes: 800, want: 2},
		"one worker stays alone":  {workers: 1, room: 6400, bytes: 1, want: 1},
		"a wrong size has a turn": {workers: 4, room: 6400, bytes: math.MinInt64, want: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			gate := NewGate(c.workers, c.room)
			var admitted int
			for range c.workers + 1 {
				if _, err := gate.Enter(ctx, c.bytes); err == nil {
					admitted++
				}
			}
			if admitted != c.want {
				t.Errorf("%s: %d workers run, want %d", name, admitted, c.want)
			}
		})
	}
}
