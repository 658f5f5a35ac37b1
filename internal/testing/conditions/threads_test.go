package conditions

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
)

const (
	manyThreads = 64
	// mostDescriptors leaves a quarter to the program, if the process may have 256.
	mostDescriptors = 192

	smallCache = 64 * mib
	smallWrite = 32 * mib
)

func useManyThreads(t *testing.T) {
	before := runtime.GOMAXPROCS(manyThreads)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
}

// A shape describes a table with a partition for each file. Every file has the ids from 0 on.
type shape struct {
	files, fileRows int
	noise           int  // the bytes of a row that no codec can compress
	vectors, feed   bool // the table has deletion vectors, or change data
}

type partRow struct {
	ID, Part int64
	Data     []byte
}

// rows returns the first rows of each file.
func (s shape) rows(ofEach int) (rows []partRow) {
	first := makeRows(0, ofEach)
	for _, r := range first {
		clear(r.Data[s.noise:])
	}
	for part := range int64(s.files) {
		for _, r := range first {
			rows = append(rows, partRow{r.ID, part, r.Data})
		}
	}
	return rows
}

func (s shape) create(t *testing.T) *disk {
	store := newDisk(t)
	d := deltaskip.Definition{PartitionBy: []string{"Part"}, Properties: map[string]string{
		"delta.enableDeletionVectors": strconv.FormatBool(s.vectors),
		"delta.enableChangeDataFeed":  strconv.FormatBool(s.feed),
	}}
	table, err := deltaskip.CreateFor[partRow](t.Context(), store, d, deltaskip.Options{NoMaintenance: true})
	must(t, err)
	defer table.Close()
	_, err = deltaskip.AppendRows(t.Context(), table, s.rows(s.fileRows))
	must(t, err)
	return store
}

func (d *disk) openTable(t *testing.T, cacheBytes int64) *deltaskip.Table {
	o := deltaskip.Options{MaxCacheBytes: cacheBytes, NoMaintenance: true, Logger: slog.New(slog.DiscardHandler)}
	table, err := deltaskip.Open(t.Context(), d, o)
	must(t, err)
	t.Cleanup(table.Close)
	return table
}

// An operation touches each file of a table.
type operation struct {
	name   string
	memory int // that it may take beside the table's limit
	run    func(context.Context, *deltaskip.Table, shape) error
}

var smallChange = deltaskip.ChangeOptions{Files: deltaskip.FileOptions{MemoryBytes: smallWrite}}

// operations run in this order, on one table.
var operations = []operation{
	{"scan", 8 * mib, func(ctx context.Context, table *deltaskip.Table, s shape) error {
		return pullInTurn(s.files*s.fileRows, table.Scan(ctx, deltaskip.Query{}))
	}},
	{"feed", 8 * mib, func(ctx context.Context, table *deltaskip.Table, s shape) error {
		return pullInTurn(s.files*s.fileRows, table.Changes(ctx, deltaskip.ChangeQuery{}))
	}},
	{"lookups", 4 * 8 * mib, func(ctx context.Context, table *deltaskip.Table, s shape) error {
		var all errgroup.Group
		for id := range 4 {
			all.Go(func() error { return pullInTurn(s.files, table.Scan(ctx, deltaskip.Where("ID = ?", id))) })
		}
		return all.Wait()
	}},
	{"constraint", 0, func(ctx context.Context, table *deltaskip.Table, _ shape) error {
		_, err := table.AddConstraint(ctx, "filled", "Data <> X'80'")
		return err
	}},
	{"delete", smallWrite, func(ctx context.Context, table *deltaskip.Table, _ shape) error {
		_, err := table.DeleteWith(ctx, "ID = 1", smallChange)
		return err
	}},
	{"upsert", smallWrite, func(ctx context.Context, table *deltaskip.Table, s shape) error {
		o := deltaskip.UpsertOptions{Keys: []string{"ID", "Part"}, Options: smallChange}
		s.noise /= 2
		_, err := deltaskip.UpsertRowsWith(ctx, table, o, s.rows(2))
		return err
	}},
	{"update", smallWrite, func(ctx context.Context, table *deltaskip.Table, _ shape) error {
		_, err := table.UpdateWith(ctx, "ID % 7 = 2", deltaskip.Set(struct{ ID int64 }{-1}), smallChange)
		return err
	}},
	{"compaction", smallCache / 3, func(ctx context.Context, table *deltaskip.Table, _ shape) error {
		_, err := table.Compact(ctx, deltaskip.CompactOptions{Purge: true})
		return err
	}},
	{"new column", smallWrite, func(ctx context.Context, table *deltaskip.Table, _ shape) error {
		column := arrow.Field{Name: "Next", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
		_, err := table.AddColumnWith(ctx, column, "ID + 1")
		return err
	}},
	{"append", smallWrite, func(ctx context.Context, table *deltaskip.Table, s shape) error {
		_, err := deltaskip.AppendRowsWith(ctx, table, deltaskip.AppendOptions{Files: smallChange.Files}, s.rows(200))
		return err
	}},
}

// randomShape returns a table whose rows exceed the limits. The first seeds cover each feature.
func randomShape(seed uint64) shape {
	const tableBytes = 96 * mib
	random := rand.New(rand.NewPCG(seed, 0))
	s := shape{files: 24 + random.IntN(16), noise: rowBytes, vectors: seed%3 == 2, feed: seed%3 != 0}
	s.fileRows = tableBytes / rowBytes / s.files
	if seed%2 == 1 { // the size of such a file says little about its memory
		s.noise = 8 + random.IntN(32)
	}
	return s
}

// The manual promises this in docs/operating.md, "Memory" and "Many cores".
func TestLimitsHoldOnManyThreads(t *testing.T) {
	seeds := allcases.Share[uint64](1, 3)
	for seed := range seeds {
		s := randomShape(seed)
		t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) {
			store := s.create(t)
			useManyThreads(t)
			for _, op := range allcases.Sample(2, operations) {
				if seed > 0 && op.name != "upsert" { // it depends on the shape, as updates do in the next test
					continue
				}
				store.descriptors.takePeak()
				table := store.openTable(t, smallCache)
				heap := peakHeap(func() { must(t, op.run(t.Context(), table, s)) })
				table.Close()
				descriptors := store.descriptors.takePeak()
				t.Logf("%s: %d MiB, %d descriptors", op.name, heap/mib, descriptors)
				if most := smallCache + op.memory; heap > most || descriptors > mostDescriptors {
					t.Errorf("%s: want at most %d MiB, %d descriptors", op.name, most/mib, mostDescriptors)
				}
			}
		})
	}
}

func TestLimitsHoldForUpdatesOfManyRows(t *testing.T) {
	set := deltaskip.Set(struct{ ID int64 }{-1})
	for name, c := range map[string]struct {
		shape
		where string
		slow  bool
	}{
		"all rows of tiny files":  {shape: shape{noise: 12}, where: "ID >= 0"},
		"a few rows of each page": {shape: shape{noise: 12, vectors: true, feed: true}, where: "ID % 9 = 0"},
		"a seventh":               {shape{noise: rowBytes, vectors: true, feed: true}, "ID % 7 = 0", true},
		"all rows":                {shape{noise: rowBytes, vectors: true, feed: true}, "ID >= 0", true},
	} {
		t.Run(name, func(t *testing.T) {
			most := smallCache + smallWrite
			if c.slow {
				allcases.SkipUnlessWanted(t)
			} else { // tiny files don't fill the cache: they take about 55 MiB, and over 90 if replacements pile up
				most -= smallCache / 4
			}
			c.files = 32
			c.fileRows = 3000
			useManyThreads(t)
			const runs = 5
			peaks := allcases.Runs(runs, func(uint64) int {
				table := c.create(t).openTable(t, smallCache)
				defer table.Close()
				heap := peakHeap(func() {
					_, err := table.UpdateWith(t.Context(), c.where, set, smallChange)
					must(t, err)
				})
				t.Logf("%d MiB", heap/mib)
				return heap
			})
			if allcases.Median(peaks, func(heap int) int { return heap }) > most {
				t.Errorf("want at most %d MiB", most/mib)
			}
		})
	}
}

func TestStalledScansShareDescriptors(t *testing.T) {
	useManyThreads(t)
	synctest.Test(t, func(t *testing.T) {
		s := shape{files: 100, fileRows: 1}
		store := s.create(t)
		store.descriptors.takePeak()
		for range 8 {
			stall(t, store.openTable(t, 0).Scan(t.Context(), deltaskip.Query{}))
			synctest.Wait()
		}
		must(t, pullInTurn(s.files, store.openTable(t, 0).Scan(t.Context(), deltaskip.Query{})))
		if got := store.descriptors.takePeak(); got > mostDescriptors {
			t.Errorf("%d files were open at once, want at most %d", got, mostDescriptors)
		}
	})
}

func TestLargeLimitsUseManyThreads(t *testing.T) {
	const large = 4 << 30
	useManyThreads(t)
	synctest.Test(t, func(t *testing.T) {
		s := shape{files: 32, fileRows: 1000, noise: rowBytes}
		store := s.create(t)
		table := store.openTable(t, large)

		var rewriting gauge
		store.onCreate = rewriting.linger
		o := deltaskip.ChangeOptions{Files: deltaskip.FileOptions{MemoryBytes: large}}
		_, err := table.DeleteWith(t.Context(), "ID = 1", o)
		must(t, err)
		if got := rewriting.takePeak(); got != s.files {
			t.Errorf("%d files were rewritten at once, want %d", got, s.files)
		}

		store.descriptors.takePeak()
		stall(t, store.openTable(t, large).Scan(t.Context(), deltaskip.Query{}))
		synctest.Wait()
		if got := store.descriptors.takePeak(); got < s.files-1 { // the first may be done
			t.Errorf("%d of %d files were scanned at once", got, s.files)
		}
	})
}

func TestLargeFilesAreSearchedWithoutTheMemoryForRewritingThem(t *testing.T) {
	useManyThreads(t)
	synctest.Test(t, func(t *testing.T) {
		s := shape{files: 3, fileRows: 17_000, noise: rowBytes}
		store := s.create(t)
		table := store.openTable(t, smallCache)
		var searching gauge
		store.onOpen = searching.linger
		const oneRow = "(ID + Part) % 20000 = 0" // statistics rule out no file
		result, err := table.Delete(t.Context(), oneRow)
		must(t, err)
		if result.RowsDeleted != 1 || result.FilesRewritten != 1 || result.FilesSearched != s.files {
			t.Errorf("got %+v, want one deleted row after a search of all files", result)
		}
		if got := searching.takePeak(); got < s.files {
			t.Errorf("%d files were searched at once, want %d", got, s.files)
		}
		must(t, pullInTurn(0, table.Scan(t.Context(), deltaskip.Where(oneRow))))
	})
}

// peakHeap returns by how much the live heap grows while f runs. Garbage that arises during a collection counts as
// live, and on a busy machine one collection may last long. So a size counts only if two collections in a row find it.
func peakHeap(f func()) (peak int) {
	defer debug.SetGCPercent(debug.SetGCPercent(25)) // only a collection measures the live heap
	ballast := make([]byte, 32*mib)                  // a tiny heap would be collected all the time
	defer runtime.KeepAlive(ballast)
	before := int(heap.Live())
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	measured := make(chan struct{})
	go func() {
		defer close(measured)
		samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		live := &samples[0].Value
		previous := 0
		for ctx.Err() == nil {
			time.Sleep(2 * time.Millisecond)
			metrics.Read(samples)
			if growth := int(live.Uint64()) - before; growth != previous { // a collection has ended
				peak = max(peak, min(previous, growth))
				previous = growth
			}
		}
	}()
	f()
	stop()
	<-measured
	return peak
}
