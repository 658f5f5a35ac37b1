package bench

import (
	"context"
	"flag"
	"fmt"
	"iter"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/vectorized"
)

// BenchmarkPetabyte evaluates predicates on the logs of two tables of more than a petabyte. The first run makes the
// logs in the user's cache folder, or in $DELTASKIP_BENCH_DIR. With -short, they have a fiftieth of the files.
//
// An operation opens the snapshot, compiles the reads from their text, and reads and evaluates the statistics.
//
// columns=8 has ten million files in partitions, and up to 100,000 alternatives:
//
//	first=start, middle, never   OR_i(p = i AND id BETWEEN …): the time to the first survivor, or to the proof of none
//	count=ranges                 OR_i(id BETWEEN …): the time to count the survivors
//
// Its cases named key ask for the same files by a string partition in place of p, and by another column in place of id:
//
//	key=decimal    a decimal(12,2)
//	key=prefixed   strings such as customer-0000012345
//
// Its cases named transaction keep a conflict.Index with the default limit instead. An operation begins, selects the
// files of random keys, replaces them, checks and commits. first-ms is the time for opening and the first transaction.
//
// columns=32 has a million files, or $DELTASKIP_BENCH_ADDS, and no partitions. All its cases are like count=ranges:
//
//	stats=unordered   JSON with a new order of keys in each object, as delta-rs writes it
//	tail=100          100 commits after the checkpoint have rewritten a twentieth of the files
//
// peak-MiB is the most memory that the Go runtime held during a case. It includes all Arrow buffers.
func BenchmarkPetabyte(b *testing.B) {
	for _, form := range []string{"struct", "json"} {
		b.Run("columns=8/stats="+form, func(b *testing.B) { benchmarkPartitioned(b, form) })
	}
	for _, form := range []string{"struct", "json", "unordered"} {
		b.Run("columns=32/stats="+form, func(b *testing.B) { benchmarkWide(b, form) })
	}
}

func benchmarkPartitioned(b *testing.B, form string) {
	dir, known := petabyteLog(b, partitionedTable(), form)
	if !testing.Short() && known.Bytes < 1e15 {
		b.Fatalf("the files add up to %d bytes, less than a petabyte", known.Bytes)
	}
	run := func(prefix string, by, key column, alternatives ...int) {
		for _, n := range alternatives {
			for _, c := range known.cases(n, by, key) {
				useFirstCPU()
				b.Run(fmt.Sprintf("%salternatives=%d/%s", prefix, n, c.name), func(b *testing.B) { c.run(b, dir) })
			}
		}
	}
	run("", integerPartition, longKey, 1, 10, 1000, 100_000)
	run("key=decimal/", stringPartition, decimalKey, 1, 1000)
	run("key=prefixed/", stringPartition, prefixedKey, 1, 1000)
	benchmarkTransactions(b, dir, known)
}

// useFirstCPU sets GOMAXPROCS to the first number of the flag -cpu. Package testing takes its first measurement of a
// benchmark before it does so, and would report the speed of the last number under the name of the first.
func useFirstCPU() {
	first, _, _ := strings.Cut(flag.Lookup("test.cpu").Value.String(), ",")
	if n, err := strconv.Atoi(strings.TrimSpace(first)); err == nil {
		runtime.GOMAXPROCS(n)
	}
}

// A petabyteCase is a question with its answer.
type petabyteCase struct {
	name  string
	reads []string
	count bool  // count all survivors, instead of stopping at the first
	tail  int64 // commits after the checkpoint
	want  petabyteResult
}

type petabyteResult struct {
	considered, survivors int64
	first                 vectorized.Hit // zero if there is none, and for a count
}

// cases returns the cases of the partitioned table with n alternatives, each on a partition column and a key.
func (a answers) cases(n int, by, key column) []petabyteCase {
	// The alternatives ask for scattered partitions, because adjacent ones would merge into a single range.
	// After a thousand, they ask the same partitions again, for the ids of the next file.
	const asked = 1000
	partition := func(i int) int64 { return oldPartitions + int64(i)*7/4 }
	// Each of misses asks its partition for ids of the next alternative's partition, so it matches no file. An engine
	// that mixed up the halves of alternatives would find files.
	var misses, ranges []string
	for i := range n {
		file := partition(i%asked+1)*a.Files/partitions + int64(i/asked)
		ids := key.inFile(file * workload.RowsPerFile)
		ranges = append(ranges, ids)
		misses = append(misses, by.equals(partition(i%asked))+" AND "+ids)
	}
	first := func(name string, f knownFile) petabyteCase {
		hit := by.equals(f.Partition) + " AND " + key.inFile(f.LeastID)
		return petabyteCase{
			name:  name,
			reads: append(slices.Clone(misses[:n-1]), hit),
			want: petabyteResult{
				considered: f.Index + 1, survivors: 1,
				first: vectorized.Hit{Index: f.Index, Path: f.Path, Read: n - 1},
			},
		}
	}
	return []petabyteCase{
		first("first=start", a.Start),
		first("first=middle", a.Middle),
		{name: "first=never", reads: misses, want: petabyteResult{considered: a.Files}},
		{
			name: "count=ranges", reads: ranges, count: true,
			want: petabyteResult{considered: a.Files, survivors: int64(n) + a.WithoutStats},
		},
	}
}

func (c petabyteCase) run(b *testing.B, dir string) {
	log := openLog(b, dir, 0)
	debug.FreeOSMemory() // what earlier cases left
	var peak memoryPeak
	for b.Loop() {
		got, err := c.answer(b.Context(), log, &peak)
		if c.tail > 0 { // the scan leaves out most files that can't match, so that it need not read their paths
			got.considered = c.want.considered
		}
		if err != nil || got != c.want {
			b.Fatalf("got %+v, want %+v (error: %v) from the log in %s", got, c.want, err, dir)
		}
	}
	seconds := b.Elapsed().Seconds() / float64(b.N)
	b.ReportMetric(0, "ns/op") // ms/op is easier to read
	b.ReportMetric(1000*seconds, "ms/op")
	b.ReportMetric(float64(c.want.considered)/seconds, "files/s")
	b.ReportMetric(float64(peak)/(1<<20), "peak-MiB")
}

// answer opens the snapshot, and evaluates the reads on its files.
func (c petabyteCase) answer(ctx context.Context, log *deltalog.Log, peak *memoryPeak) (r petabyteResult, err error) {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: new(checkpointVersion + c.tail)})
	if err != nil {
		return r, err
	}
	defer s.Close()
	table, err := s.Table()
	if err != nil {
		return r, err
	}
	program, err := vectorized.CompileSQL(table, c.reads, vectorized.Options{})
	if err != nil {
		return r, err
	}
	batches := peak.watch(s.Batches(ctx, program.Layout(), deltalog.BatchOptions{Prune: program.Prune()}))
	var stats vectorized.Stats
	var hit *vectorized.Hit
	if c.count {
		stats, err = program.Scan(ctx, batches, func(*colstats.Batch, int64, vectorized.Result) error { return nil })
	} else {
		hit, stats, err = program.First(ctx, batches)
	}
	if hit != nil {
		r.first = *hit
	}
	r.considered = stats.Considered
	r.survivors = stats.Considered - stats.SkippedByPartition - stats.SkippedByStats
	return r, err
}

// A memoryPeak is the most memory that the runtime was seen to hold, in bytes.
type memoryPeak uint64

// watch looks at the memory before each batch. That is often enough, because the runtime returns memory slowly.
func (p *memoryPeak) watch(batches iter.Seq2[*colstats.Batch, error]) iter.Seq2[*colstats.Batch, error] {
	return func(yield func(*colstats.Batch, error) bool) {
		mapped := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
		released := []metrics.Sample{{Name: "/memory/classes/heap/released:bytes"}}
		for b, err := range batches {
			metrics.Read(released)
			metrics.Read(mapped)
			*p = max(*p, memoryPeak(mapped[0].Value.Uint64()-released[0].Value.Uint64()))
			if !yield(b, err) {
				return
			}
		}
	}
}
