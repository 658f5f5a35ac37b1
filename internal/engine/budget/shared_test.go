package budget

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// filled adds a cache to a limit, and returns once others have made room for it.
func filled(s *Shared, class Class, bytes int64) *Handle {
	time.Sleep(time.Second)
	var h *Handle
	h = s.Handle(class, func(owed int64) { h.Set(max(h.bytes-owed, 0)) })
	h.Set(bytes)
	synctest.Wait()
	return h
}

func TestOrderOfEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(64*mib, 0)
		index := filled(s, Files, 20*mib)
		busy := filled(s, Rows, 10*mib)
		quiet := filled(s, Rows, 20*mib)
		time.Sleep(time.Second)
		busy.Touch()
		filled(s, Rows, 10*mib)
		if index.bytes != 20*mib || busy.bytes != 10*mib || quiet.bytes != 15*mib {
			t.Errorf("bytes of the caches: index %d, busy %d, quiet %d", index.bytes, busy.bytes, quiet.bytes)
		}

		time.Sleep(IdleTime)
		large := filled(s, Rows, 55*mib)
		if large.bytes != 55*mib || len(s.holders) != 1 {
			t.Errorf("the only busy cache has %d bytes, and %d caches have any", large.bytes, len(s.holders))
		}
	})
}

// Invariant 4.
func TestCallsOfOtherTablesOnlyTakeSpareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(128*mib, 0)
		s.Table(0, 0).Rows.Work().Charge(128 * mib)
		w := s.Table(0, 0).Rows.Work()
		if _, err := w.Reserve(t.Context(), Scan, 32*mib); err != nil {
			t.Error(err)
		}
		if _, granted := w.Borrow(w.Spare()); granted != w.Pool() {
			t.Errorf("got %d bytes, want %d", granted, w.Pool())
		}
	})
}

func responsive() time.Duration { return 0 }

// Invariant 5.
func TestSlowJobStopsCounting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(0, 1)
		job := Job{Silence: responsive}
		began := time.Now()
		slow, _ := s.AwaitPlace(t.Context(), job)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := s.AwaitPlace(ctx, job); !errors.Is(err, ErrNoPlace) {
			t.Fatalf("got %v", err)
		}
		next, _ := s.AwaitPlace(t.Context(), job)
		next.Release()
		slow.Release()
		if waited := time.Since(began); waited != countedFor || s.places.running != 0 {
			t.Errorf("waited for %v, and %d places are still taken", waited, s.places.running)
		}
	})
}

// Invariant 5.
func TestUrgentJobsGetEveryOtherPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(0, 1)
		first, _ := s.AwaitPlace(t.Context(), Job{Silence: responsive})
		var order string
		for _, name := range "ab123" {
			go func() {
				p, _ := s.AwaitPlace(t.Context(), Job{Silence: responsive, Urgent: func() bool { return name <= '9' }})
				order += string(name)
				p.Release()
			}()
			synctest.Wait()
		}
		first.Release()
		synctest.Wait()
		if order != "1a2b3" {
			t.Errorf("the order is %s", order)
		}
	})
}
