package costs

import (
	"context"
	"fmt"
	"sync"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/heap"
)

// These are the figures of docs/files.md.
const (
	defaultWorkers = 8 // at most
	workerBytes    = 20 * mib
	sharedBytes    = 64 * mib // for caching and read-ahead
	actionBytes    = 40       // for each add or remove after the checkpoint
)

// checkMemory checks law 3. It is stricter than the manual where a scan reads less ahead than by default.
func (s *selection) checkMemory(passes []pass, held int64) {
	if s.route.chunks != nil && !s.route.hasWorkers {
		s.checkMemoryOfActions(passes[0].pages(), held)
		return
	}
	const cacheBytes = 16 * mib // the part of sharedBytes that keeps the arrays of finished batches
	shared := int64(sharedBytes)
	switch {
	case s.route.local:
		shared = cacheBytes
	case s.aheadBytes > 0:
		const windows = 6 // each of three steps holds pages, and the batches that wait for them
		shared = cacheBytes + windows*s.aheadBytes
	}
	var pages int64
	for _, step := range passes[0] {
		pages += step.pageMemory()
	}
	bound := int64(s.workers)*workerBytes + shared + int64(2*s.laterFiles)*actionBytes + pages
	s.within("memory", float64(held)/mib, float64(bound)/mib, fmt.Sprintf("MiB, with %d for pages", pages/mib))
}

// checkMemoryOfActions checks law 3 for a reader of all actions. It has no workers and makes no batches, so their
// allowance would hide a whole row group.
func (s *selection) checkMemoryOfActions(all step, held int64) {
	const slackBytes = 2 * mib
	pages := 2 * all.pageMemory()
	bound := 2*s.window() + pages + slackBytes
	s.within("memory", float64(held)/mib, float64(bound)/mib, fmt.Sprintf("MiB, with %d for pages", pages/mib))
}

// pageMemory returns the memory of the largest page and dictionary of each leaf, before and after decompression.
func (s step) pageMemory() (n int64) {
	type kind struct {
		leaf       string
		dictionary bool
	}
	largest := map[kind]int64{}
	for pg, c := range s {
		k := kind{leaf: c.leaf, dictionary: pg.isDictionary()}
		largest[k] = max(largest[k], pg.bytes()+pg.unpacked)
	}
	for _, bytes := range largest {
		n += bytes
	}
	return n
}

// peakHeap returns by how much the live heap grows during a call. It takes samples while all goroutines wait for the
// store or the consumer, at growing intervals. So it misses what a worker holds only while it computes.
func peakHeap(ctx context.Context, trip time.Duration, call func()) (peak int64) {
	before := heap.Live()
	var sampler sync.WaitGroup
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	sampler.Go(func() {
		for interval := trip; sleep(ctx, interval) == nil; interval += interval / 2 {
			synctest.Wait()
			peak = max(peak, heap.Live()-before)
		}
	})
	call()
	stop()
	sampler.Wait()
	return peak
}
