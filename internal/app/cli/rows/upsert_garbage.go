package rows

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	usualGCPercent = 100
	leastGCPercent = 15
	leastGarbage   = 48 << 20 // so that small upserts are collected as usual
)

// collectBesideRows keeps the garbage collector from doubling the memory of a large upsert, unless the user has set it.
//
// The heap usually grows by its own size between collections, because that bounds their cost. But their cost depends
// only on the part with pointers, and an upsert's rows and lists have none. So the heap may grow by that part.
func collectBesideRows() (restore func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	t := &garbageTuner{}
	t.awaitCollection()
	return t.stop
}

// A garbageTuner sets the collector's percentage after each collection.
type garbageTuner struct {
	mu      sync.Mutex
	changed bool
	stopped bool
}

func (t *garbageTuner) awaitCollection() { runtime.AddCleanup(new(*byte), (*garbageTuner).tune, t) }

func (t *garbageTuner) tune() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	live, withPointers := heapMetric("/gc/heap/live:bytes"), heapMetric("/gc/scan/heap:bytes")
	percent := gcPercent(live, withPointers)
	t.changed = t.changed || percent != usualGCPercent
	if t.changed {
		debug.SetGCPercent(percent)
	}
	t.awaitCollection()
}

func (t *garbageTuner) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	if t.changed {
		debug.SetGCPercent(usualGCPercent)
	}
}

func heapMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// gcPercent returns by how much a heap may grow until the next collection.
func gcPercent(live, withPointers uint64) int {
	percent := 100 * max(withPointers, leastGarbage) / max(live, 1)
	return int(min(max(percent, leastGCPercent), usualGCPercent))
}
