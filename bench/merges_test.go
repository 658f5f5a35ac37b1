package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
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

// These environment variables configure BenchmarkMerges. BenchmarkLargeTable ignores the age.
const (
	lengthVariable = "DELTASKIP_BENCH_LENGTH" // of a run, such as 10m
	ageVariable    = "DELTASKIP_BENCH_AGE"    // for how long the table has been busy, such as 6h
	limitsVariable = "DELTASKIP_BENCH_LIMITS" // the highest values of some metrics, such as "scans=0 peak-MB=1500"
)

// durationOf returns the duration in an environment variable, or a default.
func durationOf(b *testing.B, variable string, absent time.Duration) time.Duration {
	text := os.Getenv(variable)
	if text == "" {
		return absent
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		b.Fatalf("%s=%s: give a duration, such as 10m", variable, text)
	}
	return d
}

// reportWithinLimits reports metrics by their units, and fails if one exceeds its limit.
func reportWithinLimits(b *testing.B, metrics map[string]float64) {
	for unit, value := range metrics {
		b.ReportMetric(value, unit)
	}
	for limit := range strings.FieldsSeq(os.Getenv(limitsVariable)) {
		unit, text, _ := strings.Cut(limit, "=")
		value, known := metrics[unit]
		highest, err := strconv.ParseFloat(text, 64)
		if !known || err != nil {
			b.Errorf("%s has %q: give a metric and a number, such as scans=0", limitsVariable, limit)
		} else if value > highest {
			b.Errorf("%.1f %s exceed the limit of %s; all metrics: %v", value, unit, text, metrics)
		}
	}
}

// BenchmarkMerges runs many callers of one Index and one GroupCommitter in real time, for a minute. The table has
// 200,000 files of 32 columns, or $DELTASKIP_BENCH_ADDS, and is partitioned by a timestamp. Its store is 50 ms away,
// and checkpoints are written by the usual schedule. The index has its default limit.
//
// A MERGE begins, selects the files of two random keys, waits one round trip as if it wrote data files, and replaces
// both files. After a conflict it starts again. The processor time includes the checkpoints and the simulated store.
//
// Before an aged table, a new one runs for a minute. Its rate is divided by that of the aged table for the metric
// slowdown, and by that of the slowest tenth of the run for worst-slowdown.
//
//	go test ./bench -run '^$' -bench 'Merges/callers=400$'
//	DELTASKIP_BENCH_LENGTH=10m DELTASKIP_BENCH_AGE=6h go test ./bench -run '^$' -bench Merges -v -timeout 0
func BenchmarkMerges(b *testing.B) {
	files := 200_000
	length := time.Minute
	var age time.Duration
	crowds := []int{400, 4000}
	if testing.Short() {
		files = 5000
		length = time.Second
		age = time.Second
		crowds = []int{40}
	}
	if os.Getenv(addsVariable) != "" {
		files = checkpointAdds(b)
	}
	length = durationOf(b, lengthVariable, length)
	age = durationOf(b, ageVariable, age)
	for _, callers := range crowds {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			dir := createCounters(b, files)
			var newRate float64
			if age > 0 {
				fresh := dir
				dir = aged(b, fresh, age)
				newRate = rateOf(b, fresh, files, callers, min(length, time.Minute))
			}
			if err := resetPeakResident(); err != nil {
				b.Logf("the peak includes making the table: %v", err)
			}
			m := openMerger(b, dir, files)
			b.Cleanup(m.close)
			for b.Loop() {
				metrics := m.measure(b, callers, length)
				if age > 0 {
					metrics["slowdown"] = newRate / metrics["merges/s"]
					metrics["worst-slowdown"] = newRate / metrics["slowest-merges/s"]
				}
				reportWithinLimits(b, metrics)
			}
			verifyCounters(b, dir, m.names, m.model)
		})
	}
}

// rateOf returns the MERGEs a second in a table, and frees their memory.
func rateOf(b *testing.B, dir string, files, callers int, length time.Duration) float64 {
	defer debug.FreeOSMemory()
	m := openMerger(b, dir, files)
	defer m.close()
	return m.measure(b, callers, length)["merges/s"]
}

// A merger is a process that commits MERGEs.
type merger struct {
	names     naming
	log       *deltalog.Log // writes the checkpoints
	index     *conflict.Index
	committer *conflict.GroupCommitter
	byIDs     *conflict.PreparedRead

	schedule    maintenance.Schedule
	maintaining sync.WaitGroup

	events       conflict.Counters
	requests     atomic.Int64
	checkpoints  atomic.Int64
	checkpointed atomic.Int64 // the version of the newest checkpoint
	longestTail  atomic.Int64 // the most versions after a checkpoint

	mu        sync.Mutex
	model     []int           // the value of each counter, by the MERGEs that were acknowledged
	latencies []time.Duration // of these MERGEs
}

func openMerger(b *testing.B, dir string, counters int) *merger {
	folder := must(logstore.OpenLocal(dir))
	b.Cleanup(func() { folder.Close() })
	m := &merger{names: hourlyNames, model: make([]int, counters)}
	count := func(bucket.Op, string, int64) { m.requests.Add(1) }
	store := bucket.Over(folder).Connect(bucket.Line{Trip: storetest.Trip, Timing: bucket.Exact, Sent: count})
	m.log = deltalog.Open(store, deltalog.Options{})
	m.index = must(conflict.OpenIndex(b.Context(), m.log, conflict.IndexOptions{Observer: &m.events}))
	m.checkpointed.Store(m.index.Head().Version)
	m.byIDs = must(conflict.Prepare(m.index.Head().Metadata, "id IN (?)"))

	var o conflict.GroupOptions
	o.Mode = conflict.Stats
	o.Observer = &m.events
	o.Moved = func(c *deltalog.Commit) {
		if c != nil {
			m.longestTail.Store(max(m.longestTail.Load(), c.Version-m.checkpointed.Load()))
			m.maintaining.Go(func() { m.maintain(b, c.Version) })
		}
	}
	m.committer = must(conflict.NewGroupCommitter(b.Context(), m.log, o))
	if err := m.merge(b.Context(), time.Now()); err != nil { // the first selection scans a column
		b.Fatal(err)
	}
	return m
}

func (m *merger) close() {
	m.committer.Close()
	m.maintaining.Wait()
	m.index.Close()
}

// maintain writes the checkpoint of a version, if that is due.
func (m *merger) maintain(b *testing.B, version int64) {
	written, err := m.schedule.After(b.Context(), m.log, m.index.Head().Metadata, version)
	if err != nil && b.Context().Err() == nil {
		b.Error(err)
	}
	if written != nil {
		m.checkpoints.Add(1)
		m.checkpointed.Store(version)
	}
}

// merge adds one to two random counters. Its latency counts from the given time.
func (m *merger) merge(ctx context.Context, began time.Time) error {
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
		counter, value, err := m.names.counter(file)
		if err != nil {
			return err
		}
		successor := *file
		successor.Path = m.names.path(counter, value+1)
		successor.DataChange = dataChange
		successor.ModificationTime = time.Now().UnixMilli() // OpenCommitter would check that an old file exists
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

// measure runs the callers for some time, and returns the metrics. It waits for the MERGEs that are under way.
func (m *merger) measure(b *testing.B, callers int, length time.Duration) map[string]float64 {
	start := m.tally()
	running, ctx := errgroup.WithContext(b.Context())
	for range callers {
		running.Go(func() error {
			for time.Since(start.at) < length {
				if err := m.merge(ctx, time.Now()); err != nil {
					return err
				}
			}
			return nil
		})
	}
	slowest := m.watch(b, length)
	if err := running.Wait(); err != nil {
		b.Fatal(err)
	}
	end := m.tally()
	merges := float64(end.merges - start.merges)
	latencies := m.latencies[start.merges:]
	slices.Sort(latencies)
	return map[string]float64{
		"merges/s":           merges / end.at.Sub(start.at).Seconds(),
		"slowest-merges/s":   slowest,
		"p99-ms":             latencies[len(latencies)*99/100].Seconds() * 1000,
		"members/version":    merges / float64(end.version-start.version),
		"requests/merge":     float64(end.requests-start.requests) / merges,
		"cpu-ms/merge":       (end.processor - start.processor).Seconds() * 1000 / merges,
		"throttled-ms/merge": float64(m.events.ThrottleNanos.Load()) / 1e6 / merges,
		"conflicts/merge":    float64(m.events.Conflicts.Load()) / merges,
		"checkpoints":        float64(m.checkpoints.Load()),
		"scans":              float64(m.events.Scans.Load()),
		"tail-versions":      float64(m.longestTail.Load()),
		"peak-MB":            float64(must(peakResident())) / 1e6,
	}
}

// watch returns the lowest rate in a tenth of some time. With -v it prints each tenth, so that a trend shows.
func (m *merger) watch(b *testing.B, length time.Duration) (slowest float64) {
	const parts = 10
	slowest = math.Inf(1)
	before := m.tally()
	for range parts {
		time.Sleep(length / parts)
		now := m.tally()
		merges := float64(now.merges - before.merges)
		rate := merges / now.at.Sub(before.at).Seconds()
		slowest = min(slowest, rate)
		if testing.Verbose() {
			b.Logf("%.0f merges/s, %.2f cpu-ms/merge, %d checkpoints, %d scans, peak %d MB, index %d MB",
				rate, (now.processor-before.processor).Seconds()*1000/merges,
				m.checkpoints.Load(), m.events.Scans.Load(), must(peakResident())/1e6, m.index.Bytes()/1e6)
		}
		before = now
	}
	return slowest
}
