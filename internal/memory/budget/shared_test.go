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

// Invariant 6.
func TestOrderOfEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(64*mib, 0)
		files := filled(s, Files, 10*mib)
		keys := filled(s, Keys, 10*mib)
		few := filled(s, Rows, 2*mib)
		many := filled(s, Rows, 18*mib)
		commits := filled(s, Commits, 15*mib)
		for _, want := range []struct{ files, keys, few, many, commits int64 }{
			{files: 15, keys: 10, few: 2, many: 18, commits: 10},
			{files: 20, keys: 10, few: 2, many: 15, commits: 8},
			{files: 33, keys: 10, few: 2, many: 6, commits: 4},
			{files: 40, keys: 6, few: 2, many: 6, commits: 1},
			{files: 52, keys: 0, few: 1, many: 1, commits: 1},
		} {
			files.Set(want.files * mib)
			synctest.Wait()
			got := want
			got.files = files.bytes / mib
			got.keys = keys.bytes / mib
			got.few = few.bytes / mib
			got.many = many.bytes / mib
			got.commits = commits.bytes / mib
			if got != want {
				t.Errorf("got %+v MiB, want %+v", got, want)
			}
		}
		if got := s.Usage(); got != (Usage{Bytes: 55 * mib, Evictions: 10, IndexEvictions: 2}) {
			t.Errorf("the usage is %+v", got)
		}
	})
}

func TestIdleIndexYieldsOnceItHasCostItsSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(64*mib, 0)
		idle := filled(s, Files, 30*mib)
		time.Sleep(IdleTime)
		busy := filled(s, Rows, 55*mib)
		if idle.bytes != 30*mib {
			t.Errorf("the first shortage has left %d bytes of the index", idle.bytes)
		}
		busy.Set(55 * mib)
		synctest.Wait()
		if busy.bytes != 55*mib || idle.bytes != 0 {
			t.Errorf("the busy cache has %d bytes, and the idle index %d", busy.bytes, idle.bytes)
		}
	})
}

func TestGrowthDuringAnEvictionCostsNoIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewShared(64*mib, 0)
		index := filled(s, Files, 40*mib)
		refills := 5
		var commits *Handle
		commits = s.Handle(Commits, func(int64) {
			commits.Set(0)
			if refills > 0 {
				refills--
				commits.Set(20 * mib)
			}
		})
		commits.Set(20 * mib)
		synctest.Wait()
		if index.bytes != 40*mib || commits.bytes != 0 {
			t.Errorf("the index has %d bytes, and the commits %d", index.bytes, commits.bytes)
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
		if waited := time.Since(began); waited != countedFor || len(s.places.running) != 0 {
			t.Errorf("waited for %v, and %d places are still taken", waited, len(s.places.running))
		}
	})
}

// Invariant 5.
func TestPressingJobsGetEveryOtherPlace(t *testing.T) {
	// Digits are urgent, and capitals are manual.
	for queue, want := range map[string]string{"ab123": "1a2b3", "ABCa1": "1AaBC"} {
		synctest.Test(t, func(t *testing.T) {
			s := NewShared(0, 1)
			first, _ := s.AwaitPlace(t.Context(), Job{Silence: responsive})
			var order string
			for _, name := range queue {
				job := Job{Silence: responsive, Manual: 'A' <= name && name <= 'Z'}
				job.Urgent = func() bool { return name <= '9' }
				go func() {
					p, _ := s.AwaitPlace(t.Context(), job)
					order += string(name)
					p.Release()
				}()
				synctest.Wait()
			}
			queued := s.Usage().QueuedJobs
			first.Release()
			synctest.Wait()
			if order != want || queued != len(queue) {
				t.Errorf("%d jobs have queued, and their order is %s, want %s", queued, order, want)
			}
		})
	}
}
