package backlog

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

const room = 300 << 20

// pressed returns a meter whose index is half full, and whose last checkpoint has taken 100 seconds.
func pressed() *Meter {
	m := &Meter{took: 100 * time.Second}
	m.SetTail(Tail{Version: 100, Weight: room / 2, Room: room})
	return m
}

// secondWait returns the wait of a call that follows one of two megabytes.
func secondWait(t *testing.T, m *Meter) (waited time.Duration) {
	for range 2 {
		var err error
		if waited, err = m.Wait(t.Context(), 2<<20); err != nil {
			t.Fatal(err)
		}
	}
	return waited
}

// Invariants 1 and 2.
func TestWhenWritersWait(t *testing.T) {
	after := func(d time.Duration) func(*Meter) {
		return func(m *Meter) {
			m.Begin(0)
			time.Sleep(d)
		}
	}
	for _, tt := range []struct {
		name    string
		prepare func(*Meter)
		want    time.Duration
	}{
		{"nobody maintains the table", func(*Meter) {}, 0},
		{"a checkpoint is running", after(0), time.Second},
		{"it is late", after(200 * time.Second), 3 * time.Second},
		{"it is very late", after(550 * time.Second), maxWait},
		{"it has stopped", after(minStall + time.Second), 0},
		{"the last one covers most of the tail", func(m *Meter) { m.Begin(90) }, 0},
		{"it fails during the wait", func(m *Meter) {
			r := m.Begin(0)
			time.AfterFunc(time.Millisecond, func() { m.End(r, false) })
		}, time.Millisecond},
		{"the last one has failed", func(m *Meter) {
			m.End(m.Begin(0), false)
			m.Begin(0)
		}, 0},
		{"the index is closed", func(m *Meter) {
			m.Begin(0)
			m.SetTail(Tail{})
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := pressed()
			tt.prepare(m)
			if got := secondWait(t, m); got != tt.want {
				t.Errorf("%s: a wait of %v, want %v", tt.name, got, tt.want)
			}
		})
	}
}

func TestWaitIsExplainedOnceAndEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pressed()
		m.Begin(0)
		warnings := 0
		m.OnWait(func(string) { warnings++ })
		secondWait(t, m)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := m.Wait(ctx, 1); !errors.Is(err, context.DeadlineExceeded) || warnings != 1 {
			t.Errorf("%d warnings, and the error %v", warnings, err)
		}
	})
}
