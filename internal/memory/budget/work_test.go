package budget

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// reserving starts a reservation, and returns when it has been granted or waits.
func reserving(reserve func() (*Lease, error)) <-chan *Lease {
	granted := make(chan *Lease, 1)
	go func() {
		lease, _ := reserve()
		granted <- lease
	}()
	synctest.Wait()
	return granted
}

func TestCallersWaitInOrderForTheirOwnKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(64*mib, 0).Rows.Work()
		ask := func(ctx context.Context, kind Kind, bytes int64) <-chan *Lease {
			return reserving(func() (*Lease, error) { return w.Reserve(ctx, kind, bytes) })
		}
		first := <-ask(t.Context(), Scan, 30*mib)
		ctx, cancel := context.WithCancel(t.Context())
		leaving := ask(ctx, Scan, 10*mib)
		small := ask(t.Context(), Scan, mib)
		huge := ask(t.Context(), Scan, 1000*mib)
		if len(leaving)+len(small)+len(huge) > 0 {
			t.Fatal("a caller has exceeded the limit, or passed another")
		}
		(<-ask(t.Context(), Lookup, 8*mib)).Release()
		cancel()
		if <-leaving != nil {
			t.Error("a canceled caller has got a lease")
		}
		(<-small).Release()
		first.Detach()
		(<-huge).Release()
		first.Release()
		first.Release()
		if w.Used() != 0 {
			t.Errorf("%d bytes are left", w.Used())
		}
	})
}

func TestASeriesLeavesRoomForTheNextCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(64*mib, 0).Rows.Work()
		next := func(s *Series) <-chan *Lease {
			return reserving(func() (*Lease, error) { return s.Next(t.Context(), Need{Kind: Scan, Bytes: 6 * mib}) })
		}
		s := w.Series()
		first := <-next(s)
		<-next(s)
		<-next(s)
		fourth := next(s)
		if len(fourth) > 0 {
			t.Fatal("the series has taken the last share")
		}
		(<-next(w.Series())).Release()
		first.Release()
		<-fourth
	})
}

// Invariant 2.
func TestAllKindsTogetherStayWithinHalfOfTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(64*mib, 0).Rows.Work()
		for kind := range Spare {
			for range 40 {
				reserving(func() (*Lease, error) { return w.Reserve(t.Context(), kind, mib) })
			}
		}
		if w.Used() != 32*mib {
			t.Errorf("%d bytes are in use", w.Used())
		}
	})
}

// Invariant 1. Invariant 3.
func TestCallsBesidePausedOnesReadLessAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(0, 0).Rows.Work()
		need := Need{Kind: Scan, Bytes: mib, Ahead: 50 * mib}
		var leases []*Lease
		for range 64 {
			s := w.Series()
			leases = append(leases, <-reserving(func() (*Lease, error) { return s.Next(t.Context(), need) }))
			s.Pause()
		}
		for nth, want := range map[int]int64{1: 50 * mib, 8: 7 * mib, 64: mib} {
			if ahead := leases[nth-1].Ahead(); ahead != want {
				t.Errorf("call %d reads ahead by %d bytes, want %d", nth, ahead, want)
			}
		}
		for perBatch, want := range map[time.Duration]int64{time.Millisecond: 31 * mib, time.Minute: mib} {
			s := w.Series()
			first := <-reserving(func() (*Lease, error) { return s.Next(t.Context(), need) })
			time.Sleep(time.Second) // for reading the first batch
			s.CallProgram(func() { time.Sleep(perBatch) })
			first.Release()
			l := <-reserving(func() (*Lease, error) { return s.Next(t.Context(), need) })
			if l.Ahead() != want {
				t.Errorf("at %s for a batch, a call reads ahead by %d bytes, want %d", perBatch, l.Ahead(), want)
			}
			l.Release()
		}
		for _, l := range leases {
			l.Release()
		}
		if none := [kinds]int64{}; w.used != none || w.holders != none {
			t.Errorf("%v bytes of %v holders are left", w.used, w.holders)
		}
	})
}

func TestOpenFilesLeaveSpareMemoryForReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(32*mib, 0).Rows.Work()
		s := w.Series()
		for range 8 {
			reserving(func() (*Lease, error) { return s.Next(t.Context(), Need{Kind: Spare, Bytes: mib}) })
		}
		need := Need{Kind: Scan, Bytes: mib, Ahead: 50 * mib}
		l := <-reserving(func() (*Lease, error) { return s.Next(t.Context(), need) })
		if l.Ahead() != 5*mib || w.Used() != w.Spare() {
			t.Errorf("the call reads ahead by %d bytes, and %d are in use", l.Ahead(), w.Used())
		}
	})
}

func TestOnlyReadAheadDefersMemory(t *testing.T) {
	w := New(0, 0).Rows.Work()
	s := w.Series()
	for i, want := range []int64{4 * mib, 5 * mib, 6 * mib} {
		_, err := s.Next(t.Context(), Need{Kind: Scan, Bytes: 3 * mib, Deferred: 3 * mib, Ahead: mib})
		if err != nil || w.Used() != want {
			t.Errorf("%d leases have %d bytes, want %d: %v", i+1, w.Used(), want, err)
		}
	}
}

func TestBorrowersGetWhatIsSpare(t *testing.T) {
	w := New(0, 0).Rows.Work()
	for i, want := range []int64{100 * mib, 60 * mib, 32 * mib} {
		if _, granted := w.Borrow(100 * mib); granted != want {
			t.Errorf("borrower %d got %d bytes, want %d", i, granted, want)
		}
	}
}

func TestCachesGiveWayToWork(t *testing.T) {
	rows := New(128*mib, 0).Rows
	rows.Add(64 * mib)
	lease := rows.Work().Charge(1000 * mib)
	if rows.Over() {
		t.Error("the work has taken more than its quarter from the cache")
	}
	rows.Add(1)
	if !rows.Over() {
		t.Error("the cache keeps what the work needs")
	}
	lease.Release()
	if rows.Over() {
		t.Error("the cache hasn't got its memory back")
	}
}
