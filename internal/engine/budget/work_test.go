package budget

import (
	"context"
	"testing"
	"testing/synctest"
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
		wanted := w.Wanted(Scan)
		ctx, cancel := context.WithCancel(t.Context())
		leaving := ask(ctx, Scan, 10*mib)
		small := ask(t.Context(), Scan, mib)
		huge := ask(t.Context(), Scan, 1000*mib)
		<-wanted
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
			return reserving(func() (*Lease, error) { return s.Next(t.Context(), Scan, 8*mib) })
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
