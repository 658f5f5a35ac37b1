package simulator

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// visitInTurn sends a call every 100 ms for some time, to each of the tables in turn, and waits for the answers.
func visitInTurn(t *testing.T, tables []*deltaskip.Table, length time.Duration, id func() int64) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for i, began := 0, time.Now(); time.Since(began) < length; i++ {
		id := id()
		calls.Go(func() {
			if err := countVisit(t.Context(), tables[i%len(tables)], id); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(100 * time.Millisecond)
	}
}

func TestTablesOfferOnlyWhileNoKeyIsPopular(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memory = 15 * time.Second // of a clash
		b := newVisits(t, true)
		var offers atomic.Int64
		var tables []*deltaskip.Table
		for i := range uint64(2) {
			line := bucket.Line{Trip: joinedTrip, Seed: *seedFlag + i, Sent: countOffers(&offers)}
			tables = append(tables, openVisits(t, b.Store(line), nil))
		}

		const hot = 2*settling + 2*memory
		var settled, popular atomic.Int64
		time.AfterFunc(2*settling, func() { settled.Store(offers.Load()) })
		time.AfterFunc(hot, func() { popular.Store(offers.Load()) })
		began := time.Now()
		var last int64
		visitInTurn(t, tables, hot+memory+5*time.Second, func() int64 {
			if time.Since(began) < hot {
				return 0
			}
			last++
			return last
		})
		if n := popular.Load() - settled.Load(); n > 0 {
			t.Errorf("%d offers while a key is popular", n)
		}
		if offers.Load() == popular.Load() {
			t.Error("no offers after the key has stopped being popular")
		}
	})
}

// The first replica has no more calls, but still has its place. Its reads of data files get no answer.
func TestCloseDoesNotWaitForTheFilesOfOtherTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newVisits(t, false)
		var silent atomic.Bool
		var unanswered atomic.Int64
		silence := func(op bucket.Op) bucket.Silence {
			swallowed := silent.Load() && op == bucket.Open
			if swallowed {
				unanswered.Add(1)
			}
			return bucket.Silence{Swallowed: swallowed}
		}
		quiet := &conflict.Counters{} // takes the advice to share versions
		first := openVisits(t, b.Store(bucket.Line{Trip: joinedTrip, Silence: silence}), quiet)
		second := openVisits(t, b.Store(bucket.Line{Trip: joinedTrip, Seed: 1}), quiet)
		var load sync.WaitGroup
		defer load.Wait()
		var ids atomic.Int64
		newID := func() int64 { return ids.Add(1) }
		load.Go(func() { visitInTurn(t, []*deltaskip.Table{second}, settling+5*time.Second, newID) })
		visitInTurn(t, []*deltaskip.Table{first}, settling, newID)

		silent.Store(true)
		time.Sleep(time.Second)
		if err := first.Refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(joinedTrip)
		began := time.Now()
		first.Close()
		if took := time.Since(began); took > 4*joinedTrip || unanswered.Load() == 0 {
			t.Errorf("Close took %v, with %d reads under way", took, unanswered.Load())
		}
	})
}
