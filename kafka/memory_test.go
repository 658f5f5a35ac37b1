package kafka

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// Invariant 4.
func TestAllTablesShareOneLimit(t *testing.T) {
	f, err := NewFleet(FleetConfig{
		Client: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1")}, Group: "g",
		Topics:    []string{"a", "b"},
		Configure: func(context.Context, *Config) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	main := f.sinkOf("a").mainOptions().Commit.SharedLimit
	letters := f.sinkOf("b").tableOptions(lettersCacheBytes).Commit.SharedLimit
	if main == nil || main != letters {
		t.Errorf("the limits are %p and %p", main, letters)
	}
}

// Invariant 4.
func TestBatchesOfSeveralTablesBorrowFromTheCaches(t *testing.T) {
	const tables, wanted = 3, 200 << 20
	synctest.Test(t, func(t *testing.T) {
		a := attemptWithInterval("2s", Config{BatchBytes: defaultBatchBytes, CacheBytes: 256 << 20})
		pool := a.fleet.batches
		pool.tables.Store(tables)
		pool.lent.Store(tables * a.lentBytes())
		cached := int64(wanted)
		var cache *budget.Handle
		cache = pool.caches.Handle(budget.Files, func(bytes int64) {
			cached -= bytes
			cache.Set(cached)
		})
		cache.Set(wanted)

		full := a.fullBatchBytes()
		c := &backgroundCommit{pool: pool}
		c.setFilling(full)
		synctest.Wait()
		if full != 192<<20 || cached > 128<<20 || !pool.wantsBack(full) {
			t.Errorf("the batch has %d MiB, and the cache %d; full: %t", full>>20, cached>>20, pool.wantsBack(full))
		}

		c.start(func() error { return nil })
		synctest.Wait()
		cached = wanted
		cache.Set(wanted)
		synctest.Wait()
		if cached != wanted {
			t.Errorf("after the commit, the cache may have only %d MiB", cached>>20)
		}
	})
}

// Invariant 6.
func TestHangingCommitsLetOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := newBatchPool(1, new(conflict.SharedLimit))
		hangs := make(chan error)
		for range 2 * maxCommits {
			c := &backgroundCommit{pool: pool}
			c.start(func() error { return <-hangs })
		}
		synctest.Wait()
		healthy := &backgroundCommit{pool: pool}
		healthy.start(func() error { return nil })
		time.Sleep(3 * longestTurn)
		if healthy.running() {
			t.Error("the commit still waits for its turn")
		}
		close(hangs)
		synctest.Wait()
		if len(pool.commits) > 0 {
			t.Errorf("%d turns haven't ended", len(pool.commits))
		}
	})
}

func attemptWithInterval(interval string, c Config) *attempt {
	metadata := &action.Metadata{Configuration: map[string]string{conflict.IntervalProperty: interval}}
	limit := conflict.NewSharedLimit(c.CacheBytes, maxJobs)
	s := &Sink{config: c, fleet: &Fleet{batches: newBatchPool(c.BatchBytes, limit)}}
	return &attempt{Sink: s, head: &deltalog.Head{Metadata: metadata}}
}

// Invariant 4.
func TestRationedVersionsGetLargerBatches(t *testing.T) {
	for _, c := range []struct {
		name, interval    string
		keys              []string
		batchMiB, wantMiB int64
	}{
		{name: "no interval", batchMiB: 32, wantMiB: 32},
		{name: "upserts", interval: "2s", keys: []string{"id"}, batchMiB: 32, wantMiB: 64},
		{name: "appends", interval: "2s", batchMiB: 32, wantMiB: 192},
		{name: "the user wants small ones", interval: "2s", batchMiB: 4, wantMiB: 4},
	} {
		a := attemptWithInterval(c.interval, Config{Keys: c.keys, BatchBytes: c.batchMiB << 20, CacheBytes: 256 << 20})
		batchMiB := a.fullBatchBytes() >> 20
		cacheMiB := a.mainOptions().MaxCacheBytes >> 20
		if batchMiB != c.wantMiB || batchMiB+cacheMiB > 256+2*c.batchMiB {
			t.Errorf("%s: the batch has %d MiB, and the cache %d", c.name, batchMiB, cacheMiB)
		}
	}
}

func TestBatchGoesOnFillingAfterALargeCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &builder{attempt: attemptWithInterval("2s", Config{BatchBytes: defaultBatchBytes}), batch: newBatch()}
		b.lastCommit.pool = b.fleet.batches
		b.lastCommit.setFilling(b.fullBatchBytes())
		b.lastCommit.start(func() error {
			time.Sleep(time.Minute)
			return nil
		})
		b.batch.last[0] = 1
		b.batch.bytes = defaultBatchBytes
		err := b.shareMemory(t.Context())
		if err != nil || b.lastCommit.running() || b.batch.isEmpty() || time.Until(b.due) != 2*time.Second {
			t.Errorf("%v: the batch has %d bytes, and is due in %s", err, b.batch.bytes, time.Until(b.due))
		}
	})
}

// The runtime keeps a stopped timer if many others are running.
func TestAFinishedCommitDoesNotKeepItsAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 100 {
			defer time.AfterFunc(longestTurn/2, func() {}).Stop()
		}
		a := &attempt{}
		a.lastCommit.pool = newBatchPool(1, conflict.NewSharedLimit(0, 0))
		a.lastCommit.start(func() error { return nil })
		if err := a.lastCommit.wait(); err != nil {
			t.Fatal(err)
		}
		ended := weak.Make(a)
		synctest.Wait()
		runtime.GC()
		if ended.Value() != nil {
			t.Error("the attempt is still alive, and so is the store of its table")
		}
	})
}
