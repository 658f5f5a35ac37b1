package limit

import (
	"flag"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var wholeFleet = flag.Bool("fleet", false, "give TestFleet 1,000 tables and 256 MiB")

// TestFleet measures the busiest of many tables under one limit, which is too small for all their keys. It is a test
// because benchmarks can't run in simulated time.
//
//	go test ./internal/testing/limit -run TestFleet -v -fleet
func TestFleet(t *testing.T) {
	f := fleet{tables: 12, bytes: 4 << 20, duration: 5 * time.Second}
	if *wholeFleet {
		f = fleet{tables: 1000, bytes: 256 << 20, duration: 2 * time.Minute}
	}
	single := f
	single.tables = 1
	synctest.Test(t, func(t *testing.T) {
		alone := single.run(t)
		together := f.run(t)
		if *wholeFleet && together < alone*4/5 {
			t.Error("the busiest table has lost more than a fifth of its rate")
		}
	})
}

// A fleet is remote tables that get upserts of random keys. The first is always busy, and the rates of the others
// follow Zipf's law. Each gets two calls or more.
type fleet struct {
	tables   int
	bytes    int64
	duration time.Duration
}

const fleetRows = 20_000 // of each table

type fleetRow struct{ ID, Visits int64 }

// run returns the calls a second of the busiest table.
func (f fleet) run(t *testing.T) float64 {
	const jobs = 4
	o := deltaskip.Options{Logger: slog.New(slog.DiscardHandler), OnError: func(err error) { t.Error(err) }}
	o.Commit.SharedLimit = conflict.NewSharedLimit(f.bytes, jobs)
	stores := fleetStores(t, f.tables)
	tables := make([]*deltaskip.Table, f.tables)
	for i, store := range stores {
		tables[i] = must(deltaskip.Open(t.Context(), store, o))
	}

	var rate float64
	var allCalls atomic.Int64
	var calling sync.WaitGroup
	for rank, table := range tables {
		calling.Go(func() {
			calls := f.call(t, table, rank)
			allCalls.Add(calls)
			if rank == 0 {
				rate = float64(calls) / f.duration.Seconds()
			}
		})
	}
	calling.Wait()
	time.Sleep(time.Hour) // for maintenance

	open := heap.Live()
	for _, table := range tables {
		table.Close()
	}
	clear(tables)
	held := open - heap.Live()
	runtime.KeepAlive(stores)
	t.Logf("%d tables: %d calls, %.2f a second for the busiest; %.1f MiB held under a limit of %d",
		f.tables, allCalls.Load(), rate, float64(held)/(1<<20), f.bytes>>20)
	if held > f.bytes {
		t.Error("the tables hold more than the limit")
	}
	return rate
}

// call sends the traffic of one table.
func (f fleet) call(t *testing.T, table *deltaskip.Table, rank int) (calls int64) {
	const pausePerRank = 100 * time.Millisecond
	random := rand.New(rand.NewPCG(1, uint64(rank)))
	pause := min(time.Duration(rank)*pausePerRank, f.duration*2/5)
	began := time.Now()
	time.Sleep(time.Duration(random.Float64() * float64(pause)))
	for ; time.Since(began) < f.duration; calls++ {
		rows := []fleetRow{{ID: random.Int64N(fleetRows), Visits: calls}}
		must(deltaskip.UpsertRows(t.Context(), table, rows, "id"))
		time.Sleep(pause)
	}
	return calls
}

// fleetStores returns n copies of a table.
func fleetStores(t *testing.T, n int) (stores []logstore.Store) {
	ctx := t.Context()
	original := memstore.New()
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableDeletionVectors":    "true",
		"delta.autoOptimize.autoCompact": "true",
	}}
	table := must(deltaskip.CreateFor[fleetRow](ctx, original, d, deltaskip.Options{}))
	rows := make([]fleetRow, fleetRows)
	for i := range rows {
		rows[i].ID = int64(i)
	}
	must(deltaskip.AppendRows(ctx, table, rows))
	table.Close()

	for range n {
		stores = append(stores, storetest.Distant(copyOf(t, original)))
	}
	return stores
}
