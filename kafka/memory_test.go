package kafka

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
)

func TestSingleTableGetsAllOfTheCache(t *testing.T) {
	for _, total := range []int64{1, 256 << 20, math.MaxInt64} {
		shares := divideCache(total, map[string]int64{"a": 7}, nil)
		if shares["a"] != min(total, unlimited) {
			t.Errorf("the table gets %d of %d", shares["a"], total)
		}
	}
}

func TestLargeTableGetsHalfOfTheCache(t *testing.T) {
	messages := map[string]int64{"large": 100_000_000}
	for i := range 99 {
		messages[fmt.Sprint(i)] = 1000
	}
	shares := divideCache(200<<20, messages, nil)
	if shares["large"] < 100<<20 || shares["0"] < 1<<20 {
		t.Errorf("the large table gets %d, and a small one %d", shares["large"], shares["0"])
	}
}

// Topics appear and grow. Invariant 4.
func TestSharesOfTheCacheStayWithinItAndSeldomChange(t *testing.T) {
	const total, topics, rounds = 256 << 20, 100, 1000
	random := rand.New(rand.NewPCG(1, 2))
	messages := map[string]int64{}
	var current map[string]int64
	reopened := 0
	for range rounds {
		topic := random.IntN(topics)
		messages[fmt.Sprint(topic)] += random.Int64N(1 << (topic / 5))
		shares := divideCache(total, messages, current)
		var sum int64
		for topic, share := range shares {
			sum += share
			if current[topic] != 0 && current[topic] != share {
				reopened++
			}
		}
		if sum > total || len(shares) != len(messages) {
			t.Fatalf("%d of %d tables have %d of %d bytes", len(shares), len(messages), sum, total)
		}
		current = shares
	}
	if reopened > 4*topics {
		t.Errorf("tables were opened again %d times", reopened)
	}
}

// Invariant 6.
func TestHangingCommitsLetOthersGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := newBatchPool(1)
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
	s := &Sink{config: c, fleet: &Fleet{batches: newBatchPool(c.BatchBytes)}}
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
