package table

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
)

// A storm is a load of processes that know nothing of each other, on a store 50 ms away. It runs in simulated time, so
// its figures don't depend on the machine.
type storm struct {
	processes  int
	pause      time.Duration // mean time between an answer and the next call
	length     time.Duration
	upserts    bool              // of each process's own keys, instead of appends
	oneFar     bool              // the first process is twice as far away
	properties map[string]string // of the table; they override the defaults
	seed       uint64            // of the pauses and the store's delays
}

// stormFigures are the result of a storm, or its goal.
type stormFigures struct {
	perSecond     float64
	p50, p99      time.Duration
	worst         time.Duration
	writes, reads float64 // requests per transaction, at the price of a PUT and at that of a GET
}

func (f stormFigures) String() string {
	round := func(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
	return fmt.Sprintf("%.1f a second, p50 %v, p99 %v, worst %v, %.1f PUT or LIST and %.1f GET each",
		f.perSecond, round(f.p50), round(f.p99), round(f.worst), f.writes, f.reads)
}

// medianFigures returns the median of each figure.
func medianFigures(runs []stormFigures) stormFigures {
	return stormFigures{
		perSecond: allcases.Median(runs, func(f stormFigures) float64 { return f.perSecond }),
		p50:       allcases.Median(runs, func(f stormFigures) time.Duration { return f.p50 }),
		p99:       allcases.Median(runs, func(f stormFigures) time.Duration { return f.p99 }),
		worst:     allcases.Median(runs, func(f stormFigures) time.Duration { return f.worst }),
		writes:    allcases.Median(runs, func(f stormFigures) float64 { return f.writes }),
		reads:     allcases.Median(runs, func(f stormFigures) float64 { return f.reads }),
	}
}

func (f stormFigures) meets(goal stormFigures) bool {
	return f.perSecond >= goal.perSecond && f.p99 <= goal.p99 && f.worst <= goal.worst &&
		f.writes <= goal.writes && f.reads <= goal.reads
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// open creates the table, and opens it in each process.
func (s storm) open(ctx context.Context, b *bucket.Bucket, o deltaskip.Options) (tables []*deltaskip.Table) {
	properties := map[string]string{
		"delta.enableDeletionVectors": "true", "delta.checkpointInterval": "100",
		conflict.SharedVersionsProperty: "true",
	}
	maps.Copy(properties, s.properties)
	maps.DeleteFunc(properties, func(_, value string) bool { return value == "" }) // leaves a property unset
	first := must(deltaskip.Create(ctx, b.Store(bucket.Line{}), idAndValue,
		definition.Options{Properties: properties}, o))
	defer first.Close()
	for n, file := int64(s.processes)*10, int64(0); s.upserts && file < 10; file++ {
		must(first.Append(ctx, rowsFrom(file*n, n, -1)))
	}
	for p := range s.processes {
		line := bucket.Line{Trip: 50 * time.Millisecond, Seed: s.seed<<16 + uint64(p)}
		if s.oneFar && p == 0 {
			line.Trip *= 2
		}
		tables = append(tables, must(deltaskip.Open(ctx, b.Store(line), o)))
	}
	return tables
}

// call makes the n-th call of a process.
func (s storm) call(ctx context.Context, table *deltaskip.Table, process, n int64) error {
	if s.upserts {
		_, err := table.Upsert(ctx, rowsFrom(process*100+n%100, 1, n), "id")
		return err
	}
	txn := must(table.Begin(ctx))
	txn.Actions = append(txn.Actions, &action.Add{
		Path: fmt.Sprintf("%d-%d.parquet", process, n), Size: 1, DataChange: true,
		PartitionValues: map[string]*string{},
		Stats:           `{"numRecords":1}`,
	})
	_, err := table.Commit(ctx, txn)
	return err
}

func (s storm) run(t *testing.T) stormFigures {
	ctx, b, counters := t.Context(), &bucket.Bucket{}, &conflict.Counters{}
	o := deltaskip.Options{OnError: func(err error) { t.Error(err) }}
	o.Commit.Observer = counters
	tables := s.open(ctx, b, o)
	writes, reads := b.Requests()
	var mu sync.Mutex
	var waits []time.Duration
	var processes sync.WaitGroup
	start, inTime := time.Now(), 0
	for p, table := range tables {
		processes.Go(func() {
			defer table.Close()
			random := rand.New(rand.NewPCG(1+s.seed, uint64(p)))
			for n := int64(0); ; n++ {
				if time.Sleep(time.Duration(random.ExpFloat64() * float64(s.pause))); time.Since(start) > s.length {
					time.Sleep(5 * time.Second) // a collector that is closed would delay the last calls of others
					return
				}
				began := time.Now()
				if err := s.call(ctx, table, int64(p), n); err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				if waits = append(waits, time.Since(began)); time.Since(start) <= s.length {
					inTime++
				}
				mu.Unlock()
			}
		})
	}
	processes.Wait()
	slices.Sort(waits)
	done := len(waits)
	writesAfter, readsAfter := b.Requests()
	t.Logf("%d offers, %d refused, in %d versions",
		counters.Offers.Load(), counters.OffersRefused.Load(), counters.VersionsCollected.Load())
	s.verify(t, b, done)
	return stormFigures{
		perSecond: float64(inTime) / s.length.Seconds(), p50: waits[done/2], p99: waits[done*99/100],
		worst:  waits[done-1],
		writes: float64(writesAfter-writes) / float64(done), reads: float64(readsAfter-reads) / float64(done),
	}
}

// verify checks that each acknowledged call took effect once.
func (s storm) verify(t *testing.T, b *bucket.Bucket, acknowledged int) {
	ctx, store := t.Context(), b.Store(bucket.Line{})
	if s.upserts { // each has changed another row
		table := must(deltaskip.Open(ctx, store, deltaskip.Options{}))
		defer table.Close()
		changed, others := must(table.Delete(ctx, "v >= 0")).RowsDeleted, must(table.Delete(ctx, "v < 0")).RowsDeleted
		if changed != int64(acknowledged) || changed+others != int64(s.processes)*100 {
			t.Errorf("%d upserts, %d changed rows, %d others", acknowledged, changed, others)
		}
		return
	}
	log, paths, adds := deltalog.Open(store, deltalog.Options{}), map[string]bool{}, 0
	for _, f := range must(log.Since(ctx, -1)) {
		for a, err := range must(log.Commit(ctx, f.Version)).Adds() {
			paths[must(a, err).Path] = true
			adds++
		}
	}
	if adds != acknowledged || len(paths) != adds {
		t.Errorf("%d acknowledged, %d adds of %d files", acknowledged, adds, len(paths))
	}
}

var longStorms = flag.Bool("long", false, "run the storms for their whole length")

// TestStorms has the goals for many writers. With -v and -long it prints their figures.
//
// Random backoffs give a few runs a long worst wait. So one short run only checks the results and the counts of
// requests, which vary little. With all cases, the medians of a fixed number of seeds must meet the whole goal.
func TestStorms(t *testing.T) {
	const ms, second = time.Millisecond, time.Second
	const seeds = 9
	unshared := map[string]string{conflict.SharedVersionsProperty: "false"}
	for _, tt := range []struct {
		name string
		storm
		goal stormFigures
	}{
		{"1 appender", storm{processes: 1, pause: second, length: time.Minute},
			stormFigures{perSecond: 0.6, p99: 160 * ms, worst: 200 * ms, writes: 2.5, reads: 2}},
		{"8 appenders, one far away", storm{processes: 8, length: time.Minute, oneFar: true},
			stormFigures{perSecond: 25, p99: 800 * ms, worst: 1500 * ms, writes: 4, reads: 15}},
		{"the same without shared versions",
			storm{processes: 8, length: time.Minute, oneFar: true, properties: unshared},
			stormFigures{perSecond: 10, p99: 10 * second, worst: 10 * second, writes: 10, reads: 60}},
		{"50 appenders", storm{processes: 50, pause: second, length: time.Minute},
			stormFigures{perSecond: 33, p99: 600 * ms, worst: 1500 * ms, writes: 3, reads: 25}},
		{"200 appenders", storm{processes: 200, pause: second, length: 30 * second},
			stormFigures{perSecond: 130, p99: 600 * ms, worst: 1500 * ms, writes: 3, reads: 25}},
		{"50 upserters", storm{processes: 50, pause: second, length: 30 * second, upserts: true},
			stormFigures{perSecond: 25, p99: 1500 * ms, worst: 3 * second, writes: 6, reads: 60}},
	} {
		if !allcases.Wanted() && !*longStorms && tt.processes > 8 { // simulating them takes a while
			continue
		}
		t.Run(tt.name, func(t *testing.T) {
			switch {
			case *longStorms, tt.processes == 1:
			case allcases.Wanted():
				tt.length /= 2
			default:
				tt.length = 10 * second
			}
			runs := allcases.Runs(seeds, func(run uint64) (got stormFigures) {
				tt.seed = run
				synctest.Test(t, func(t *testing.T) { got = tt.run(t) })
				t.Log(got)
				return got
			})
			got := medianFigures(runs)
			if allcases.Wanted() && !got.meets(tt.goal) || got.writes > tt.goal.writes || got.reads > tt.goal.reads {
				t.Errorf("the medians are %v, and the goal is %v", got, tt.goal)
			}
		})
	}
}

// A compaction and a change of the definition share with nothing. They get their versions in the middle of a storm of
// upserts, in a table that has row ids, timestamps and a change data feed.
func TestMaintenanceInAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, b := t.Context(), &bucket.Bucket{}
		s := storm{processes: 8, upserts: true, properties: map[string]string{
			"delta.enableRowTracking": "true", "delta.enableInCommitTimestamps": "true",
			"delta.enableChangeDataFeed": "true",
		}}
		tables := s.open(ctx, b, deltaskip.Options{OnError: func(err error) { t.Error(err) }})
		var over atomic.Bool
		var calls atomic.Int64
		var processes sync.WaitGroup
		for p, table := range tables[1:] {
			processes.Go(func() {
				defer table.Close()
				for n := int64(0); !over.Load() && n < 100; n++ {
					if err := s.call(ctx, table, int64(p), n); err != nil {
						t.Error(err)
					}
					calls.Add(1)
				}
			})
		}
		time.Sleep(2 * time.Second)
		began := time.Now()
		if got, err := tables[0].Compact(ctx, deltaskip.CompactOptions{}); err != nil || got.FilesRemoved == 0 {
			t.Errorf("%+v, %v", got, err)
		}
		compacted := time.Since(began)
		wider := rowsOf(t, `[]`,
			append(idAndValue.Fields(), arrow.Field{Name: "w", Type: arrow.PrimitiveTypes.Int64, Nullable: true})...)
		must(tables[0].AppendWith(ctx, deltaskip.AppendOptions{AddColumns: true}, wider))
		took := time.Since(began)
		t.Logf("compacted after %v, added a column after %v", compacted, took)
		if time.Sleep(time.Second); took > 15*time.Second {
			t.Errorf("took %v", took)
		}
		over.Store(true)
		processes.Wait()
		tables[0].Close()
		s.verify(t, b, int(calls.Load()))
	})
}
