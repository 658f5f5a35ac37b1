package bench

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/bench/internal/merging"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const (
	maxWaiting = 3000 // MERGEs; the load turns further ones away

	// The default memory limits serve a million files. A larger table gets 4 GiB for each ten million.
	filesWithinDefaults = 1_000_000
	memoryPerFile       = 430 // bytes

	// cachedCheckpoints is the least room in the disk cache, as a multiple of the first checkpoint. The cache needs
	// 2.5, and later checkpoints grow by their tombstones.
	cachedCheckpoints = 3
)

// BenchmarkLargeTable lets 1,000 MERGEs a second arrive at a committer from conflict.OpenCommitter, in real time. They
// arrive independently, so a slow committer gets no relief. Each is like a MERGE of BenchmarkMerges. The table has a
// million files of eight columns in random order, or $DELTASKIP_BENCH_ADDS. The store is 50 ms away, behind a line of
// 1 Gbit/s in each direction. A maintenance.Schedule writes the checkpoints.
//
//	cache=none, disk      without and with a diskcache.Store
//	checkpoints=own       the committer's log writes the checkpoints
//	checkpoints=foreign   another connection writes them, over a line of its own
//
// The metrics cover two minutes, or $DELTASKIP_BENCH_LENGTH. They leave out a warm-up of half that time, at most a
// minute. Requests and downloads are those of the committer's connection. The processor time is that of the whole
// process, so it includes foreign checkpoints and the simulated store. With -v, the benchmark also prints the warm-up
// and each tenth of the run.
//
// The first run makes the log, as BenchmarkPetabyte does. The cache and the new checkpoints lie beside that log until
// the case ends.
//
//	go test ./bench -run '^$' -bench LargeTable -v -timeout 0
//	DELTASKIP_BENCH_ADDS=10000000 go test ./bench -run '^$' -bench LargeTable/cache=disk -v -timeout 0
func BenchmarkLargeTable(b *testing.B) {
	files := 1_000_000
	rate := 1000.0
	length := 2 * time.Minute
	if testing.Short() {
		files = 2000
		rate = 100
		length = 200 * time.Millisecond
	}
	if os.Getenv(addsVariable) != "" {
		files = checkpointAdds(b)
	}
	length = durationOf(b, lengthVariable, length)
	warmUp := min(length/2, time.Minute)
	generated := workload.Workload{Adds: files, Seed: 1, Columns: 8, Shuffled: true}
	for _, cache := range []string{"none", "disk"} {
		for _, writer := range []string{"own", "foreign"} {
			useFirstCPU()
			b.Run(fmt.Sprintf("cache=%s/checkpoints=%s", cache, writer), func(b *testing.B) {
				table, _ := petabyteLog(b, recipe{Table: generated, Form: "both"})
				dir := folderBeside(b, table)
				if err := merging.LinkLog(table, dir); err != nil {
					b.Fatal(err)
				}
				if err := resetPeakResident(); err != nil {
					b.Logf("the peak includes earlier cases: %v", err)
				}
				counted := bucket.Over(openFolder(b, dir))
				store := connect(counted)
				if cache == "disk" {
					store = withDiskCache(b, store, dir)
				}
				var foreign *deltalog.Log
				if writer == "foreign" {
					foreign = deltalog.Open(connect(bucket.Over(openFolder(b, dir))), deltalog.Options{})
				}
				load := &openLoad{merger: openLarge(b, store, files, foreign), bucket: counted, rate: rate}
				for b.Loop() {
					reportWithinLimits(b, load.measure(b, warmUp, length))
				}
				verifyCounters(b, dir, generatedNames, load.merger.model)
			})
		}
	}
}

// generatedNames is the naming of a table of package workload. A generated file has the value 0. The path of a file
// from a MERGE begins with its value.
var generatedNames = naming{
	path: func(_, value int) string {
		return fmt.Sprintf("%d_part-00000-%s-c000.snappy.parquet", value, uuid.New())
	},
	counter: func(file *action.Add) (counter, value int, err error) {
		firstID, err := strconv.Atoi(string(colstats.Statistics(file.Stats).Value("minValues", "id")))
		if prefix, _, merged := strings.Cut(file.Path, "_"); merged && err == nil {
			value, err = strconv.Atoi(prefix)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("%s: %w", file.Path, err)
		}
		return firstID / workload.RowsPerFile, value, nil
	},
}

func openFolder(b *testing.B, dir string) *logstore.Local {
	folder := must(logstore.OpenLocal(dir))
	b.Cleanup(func() { folder.Close() })
	return folder
}

// connect returns a connection that has a line of its own.
func connect(to *bucket.Bucket) logstore.Store {
	return to.Connect(bucket.Line{Trip: storetest.Trip, Timing: bucket.Even, Up: gigabit(), Down: gigabit()})
}

// gigabit returns one direction of a line of 1 Gbit/s. Concurrent transfers share it.
func gigabit() func(bytes int) {
	const (
		perByte = 8 * time.Nanosecond
		// A transfer may run this far ahead of the line. Otherwise the line would idle whenever a sleep ends late.
		burst = 2 * time.Millisecond
	)
	var mu sync.Mutex
	var busyUntil time.Time
	return func(bytes int) {
		mu.Lock()
		now := time.Now()
		backlog := max(busyUntil.Sub(now), 0) + time.Duration(bytes)*perByte
		busyUntil = now.Add(backlog)
		mu.Unlock()
		time.Sleep(backlog - burst)
	}
}

// withDiskCache puts an empty cache in front of the store of the table in dir.
func withDiskCache(b *testing.B, store logstore.Store, dir string) logstore.Store {
	first := must(os.Stat(filepath.Join(dir, deltalog.Dir, checkpoint.Name{Version: checkpointVersion}.String())))
	const defaultCacheBytes = 2 << 30
	o := diskcache.Options{Table: dir, Bytes: max(defaultCacheBytes, cachedCheckpoints*first.Size())}
	cached := must(diskcache.New(store, filepath.Join(dir, "_cache"), o))
	b.Cleanup(func() { cached.Close() })
	return cached
}

// openLarge opens the committer of a generated table. If foreign isn't nil, that log writes the checkpoints.
func openLarge(b *testing.B, store logstore.Store, files int, foreign *deltalog.Log) *merger {
	m := &merger{names: generatedNames, log: foreign, model: make([]int, files)}
	var o conflict.GroupOptions
	if files > filesWithinDefaults {
		o.SharedLimit = conflict.NewSharedLimit(int64(files)*memoryPerFile, 0)
	}
	o.Moved = func(c *deltalog.Commit) {
		if c != nil {
			m.maintaining.Go(func() { m.maintain(b, c.Version) })
		}
	}
	m.committer = must(conflict.OpenCommitter(b.Context(), store, o))
	b.Cleanup(m.close)
	m.index = m.committer.Index()
	m.byIDs = must(conflict.Prepare(m.index.Head().Metadata, "id IN (?)"))
	if foreign == nil {
		m.log = m.committer.Log()
	}
	if err := m.merge(b.Context(), time.Now()); err != nil { // the first selection scans a column
		b.Fatal(err)
	}
	return m
}

// An openLoad starts MERGEs at random times, whether or not earlier ones have ended.
type openLoad struct {
	merger     *merger
	bucket     *bucket.Bucket // counts the committer's traffic
	rate       float64        // arrivals a second
	turnedAway atomic.Int64
}

// measure runs the load, and returns the metrics of the time after the warm-up. It waits for the MERGEs in flight.
func (l *openLoad) measure(b *testing.B, warmUp, length time.Duration) map[string]float64 {
	arriving, stop := context.WithCancel(b.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- l.run(b.Context(), arriving) }()
	watch := func(name string, from reading, d time.Duration) reading {
		select {
		case err := <-ended:
			b.Fatal(err)
		case <-time.After(d):
		}
		to := l.read()
		if testing.Verbose() {
			b.Logf("%s: %s", name, describe(l.metrics(from, to)))
		}
		return to
	}

	const parts = 10
	start := watch("warm-up", l.read(), warmUp)
	end := start
	for part := range parts {
		end = watch(fmt.Sprint("part ", part+1), end, length/parts)
	}
	stop()
	if err := <-ended; err != nil {
		b.Fatal(err)
	}
	return l.metrics(start, end)
}

// run starts MERGEs until arriving ends or one fails, and then waits for them.
func (l *openLoad) run(ctx, arriving context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(maxWaiting)
	random := rand.New(rand.NewPCG(1, 2))
	next := time.Now()
	for ctx.Err() == nil && arriving.Err() == nil {
		// A wait counts from the planned arrival, so a starved generator can't hide it.
		arrival := next
		time.Sleep(time.Until(arrival))
		started := running.TryGo(func() error { return l.merger.merge(ctx, arrival) })
		if !started {
			l.turnedAway.Add(1)
		}
		next = next.Add(time.Duration(random.ExpFloat64() / l.rate * float64(time.Second)))
	}
	return running.Wait()
}

// A reading has the totals of a load at some time.
type reading struct {
	tally
	turnedAway  int64
	downloaded  int64 // bytes
	checkpoints int64
}

func (l *openLoad) read() reading {
	r := reading{tally: l.merger.tally(), turnedAway: l.turnedAway.Load(), checkpoints: l.merger.checkpoints.Load()}
	writes, reads := l.bucket.Requests()
	r.requests = writes + reads
	_, r.downloaded = l.bucket.Transferred()
	return r
}

// metrics describes the time between two readings. The waits are those of the MERGEs that ended in that time.
func (l *openLoad) metrics(from, to reading) map[string]float64 {
	elapsed := to.at.Sub(from.at)
	l.merger.mu.Lock()
	waits := slices.Clone(l.merger.latencies[from.merges:to.merges])
	l.merger.mu.Unlock()
	served := float64(len(waits))
	if served == 0 { // the callers have waited all the time
		waits = append(waits, elapsed)
	}
	slices.Sort(waits)
	merges := float64(len(waits))
	return map[string]float64{
		"served/s":       served / elapsed.Seconds(),
		"turned-away":    float64(to.turnedAway - from.turnedAway),
		"median-ms":      waits[len(waits)/2].Seconds() * 1000,
		"p99-ms":         waits[len(waits)*99/100].Seconds() * 1000,
		"requests/merge": float64(to.requests-from.requests) / merges,
		"down-KB/merge":  float64(to.downloaded-from.downloaded) / 1000 / merges,
		"cpu-ms/merge":   (to.processor - from.processor).Seconds() * 1000 / merges,
		"checkpoints":    float64(to.checkpoints - from.checkpoints),
		"peak-MB":        float64(must(peakResident())) / 1e6,
	}
}

// describe returns metrics as one line.
func describe(metrics map[string]float64) string {
	var parts []string
	for _, unit := range slices.Sorted(maps.Keys(metrics)) {
		parts = append(parts, fmt.Sprintf("%.6g %s", math.Round(metrics[unit]*100)/100, unit))
	}
	return strings.Join(parts, ", ")
}
