package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// lengthVariable is the environment variable for the length of a run of BenchmarkMerges, such as 10m.
const lengthVariable = "DELTASKIP_BENCH_LENGTH"

// BenchmarkMerges runs many callers of one Index and one GroupCommitter in real time, for a minute. The table has
// 200,000 files of 32 columns, or $DELTASKIP_BENCH_ADDS. Its store is 50 ms away, and checkpoints are written by the
// usual schedule. The index has its default limit.
//
// A MERGE begins, selects the files of two random keys, waits one round trip as if it wrote data files, and replaces
// both files. After a conflict it starts again. The processor time includes the checkpoints and the simulated store.
//
//	go test ./bench -run '^$' -bench 'Merges/callers=400$'
//	DELTASKIP_BENCH_LENGTH=10m go test ./bench -run '^$' -bench Merges -v -timeout 0
func BenchmarkMerges(b *testing.B) {
	files := 200_000
	length := time.Minute
	crowds := []int{400, 4000}
	if testing.Short() {
		files = 5000
		length = time.Second
		crowds = []int{40}
	}
	if os.Getenv(addsVariable) != "" {
		files = checkpointAdds(b)
	}
	if text := os.Getenv(lengthVariable); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil || length <= 0 {
			b.Fatalf("%s=%s: give a duration, such as 10m", lengthVariable, text)
		}
	}
	for _, callers := range crowds {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			dir := createCounters(b, files)
			m := openMerger(b, dir, files)
			for b.Loop() {
				m.measure(b, callers, length)
			}
			verifyCounters(b, dir, m.model)
		})
	}
}

// A merger is a process that commits MERGEs.
type merger struct {
	log       *deltalog.Log
	index     *conflict.Index
	committer *conflict.GroupCommitter
	byIDs     *conflict.PreparedRead

	schedule    maintenance.Schedule
	maintaining sync.WaitGroup

	events      conflict.Counters
	requests    atomic.Int64
	checkpoints atomic.Int64

	mu        sync.Mutex
	model     []int           // the value of each counter, by the MERGEs that were acknowledged
	latencies []time.Duration // of these MERGEs
}

func openMerger(b *testing.B, dir string, counters int) *merger {
	folder := must(logstore.OpenLocal(dir))
	b.Cleanup(func() { folder.Close() })
	m := &merger{model: make([]int, counters)}
	count := func(bucket.Op, string, int64) { m.requests.Add(1) }
	store := bucket.Over(folder).Connect(bucket.Line{Trip: storetest.Trip, Timing: bucket.Exact, Sent: count})
	m.log = deltalog.Open(store, deltalog.Options{})
	m.index = must(conflict.OpenIndex(b.Context(), m.log, conflict.IndexOptions{Observer: &m.events}))
	b.Cleanup(m.index.Close)
	m.byIDs = must(conflict.Prepare(m.index.Head().Metadata, "id IN (?)"))

	var o conflict.GroupOptions
	o.Mode = conflict.Stats
	o.Observer = &m.events
	o.Moved = func(c *deltalog.Commit) {
		if c != nil {
			m.maintaining.Go(func() { m.maintain(b, c.Version) })
		}
	}
	m.committer = must(conflict.NewGroupCommitter(b.Context(), m.log, o))
	b.Cleanup(func() {
		m.committer.Close()
		m.maintaining.Wait()
	})
	if err := m.merge(b.Context()); err != nil { // the first selection scans a column
		b.Fatal(err)
	}
	return m
}

// maintain writes the checkpoint of a version, if that is due.
func (m *merger) maintain(b *testing.B, version int64) {
	written, err := m.schedule.After(b.Context(), m.log, m.index.Head().Metadata, version)
	if err != nil && b.Context().Err() == nil {
		b.Error(err)
	}
	if written != nil {
		m.checkpoints.Add(1)
	}
}

// merge adds one to two random counters.
func (m *merger) merge(ctx context.Context) error {
	began := time.Now()
	first := rand.IntN(len(m.model))
	second := (first + 1 + rand.IntN(len(m.model)-1)) % len(m.model)
	err := m.attempt(ctx, first, second)
	for errors.Is(err, conflict.ErrConflict) {
		err = m.attempt(ctx, first, second)
	}
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.model[first]++
	m.model[second]++
	m.latencies = append(m.latencies, time.Since(began))
	return nil
}

func (m *merger) attempt(ctx context.Context, first, second int) error {
	txn, err := m.index.Begin(ctx)
	if err != nil {
		return err
	}
	ids := []int{first*workload.RowsPerFile + 1, second*workload.RowsPerFile + 1}
	files, err := m.index.SelectFiles(ctx, txn, m.byIDs.With(ids))
	if err != nil {
		return err
	}
	const dataChange = true
	for _, file := range files {
		counter, value, err := counterOf(file)
		if err != nil {
			return err
		}
		successor := *file
		successor.Path = counterPath(counter, value+1)
		successor.DataChange = dataChange
		txn.Actions = append(txn.Actions, file.Removal(new(time.Now().UnixMilli()), dataChange), &successor)
	}
	time.Sleep(storetest.Trip)
	txn.Describe("MERGE", "benchmark")
	_, err = m.committer.Commit(ctx, txn)
	return err
}

// A tally is what a merger has done up to some time.
type tally struct {
	at        time.Time
	processor time.Duration
	merges    int
	requests  int64
	version   int64
}

func (m *merger) tally() tally {
	m.mu.Lock()
	defer m.mu.Unlock()
	return tally{
		at: time.Now(), processor: processorTime(), merges: len(m.latencies),
		requests: m.requests.Load(), version: m.committer.Head().Version,
	}
}

// measure runs the callers for some time, and reports the metrics. It waits for the MERGEs that are under way.
func (m *merger) measure(b *testing.B, callers int, length time.Duration) {
	start := m.tally()
	running, ctx := errgroup.WithContext(b.Context())
	for range callers {
		running.Go(func() error {
			for time.Since(start.at) < length {
				if err := m.merge(ctx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	heap := m.watch(b, length)
	if err := running.Wait(); err != nil {
		b.Fatal(err)
	}
	end := m.tally()
	merges := float64(end.merges - start.merges)
	latencies := m.latencies[start.merges:]
	slices.Sort(latencies)
	b.ReportMetric(merges/end.at.Sub(start.at).Seconds(), "merges/s")
	b.ReportMetric(latencies[len(latencies)*99/100].Seconds()*1000, "p99-ms")
	b.ReportMetric(merges/float64(end.version-start.version), "members/version")
	b.ReportMetric(float64(end.requests-start.requests)/merges, "requests/merge")
	b.ReportMetric((end.processor-start.processor).Seconds()*1000/merges, "cpu-ms/merge")
	b.ReportMetric(float64(m.events.Conflicts.Load())/merges, "conflicts/merge")
	b.ReportMetric(float64(m.checkpoints.Load()), "checkpoints")
	b.ReportMetric(float64(m.events.Scans.Load()), "scans")
	b.ReportMetric(float64(heap>>20), "heap-MiB")
}

// watch returns the largest live heap in some time. With -v it prints each tenth of that time, so that growth shows.
func (m *merger) watch(b *testing.B, length time.Duration) (largest uint64) {
	const parts = 10
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	before := m.tally()
	for range parts {
		time.Sleep(length / parts)
		now := m.tally()
		metrics.Read(heap)
		largest = max(largest, heap[0].Value.Uint64())
		if merges := now.merges - before.merges; testing.Verbose() && merges > 0 {
			b.Logf("%.0f merges/s, %.2f cpu-ms/merge, %d checkpoints, %d scans, heap %d MiB, index %d MiB",
				float64(merges)/now.at.Sub(before.at).Seconds(),
				(now.processor-before.processor).Seconds()*1000/float64(merges),
				m.checkpoints.Load(), m.events.Scans.Load(), heap[0].Value.Uint64()>>20, m.index.Bytes()>>20)
		}
		before = now
	}
	return largest
}
