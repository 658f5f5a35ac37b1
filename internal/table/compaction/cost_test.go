package compaction_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An account has about 44 bytes in a data file.
type account struct {
	ID   int64
	Note []byte
}

func accountOf(r *rand.Rand, id int) account {
	note := make([]byte, 40)
	for i := range note {
		note[i] = byte(r.Uint32())
	}
	return account{int64(id), note}
}

// metered is a store whose writes take 50 ms. It counts the bytes of data files and deletion vectors.
type metered struct {
	logstore.Store
	written atomic.Int64
}

func (s *metered) wait(name string, data []byte) {
	time.Sleep(50 * time.Millisecond)
	if !strings.HasPrefix(name, "_delta_log") {
		s.written.Add(int64(len(data)))
	}
}

func (s *metered) Put(ctx context.Context, name string, data []byte) error {
	s.wait(name, data)
	return s.Store.Put(ctx, name, data)
}

func (s *metered) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.wait(name, data)
	return s.Store.PutIfAbsent(ctx, name, data)
}

// TestBytesFollowTheFormula upserts random keys without a pause, until the large files were rewritten. The least that N
// rows of r bytes can cost at B changes in a version is 2·√(r·N/B) bytes a change. Invariant 6.
func TestBytesFollowTheFormula(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	const rows, perVersion = 100_000, 25
	tables, rewrites := []string{"id"}, 1.0
	if allcases.Wanted() {
		tables, rewrites = append(tables, ""), 3
	}
	for _, keys := range tables {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 2))
			store := &metered{Store: &storetest.Mem{}}
			o := reporting(t)
			o.NoChecksums = true
			table := must(deltaskip.CreateFor[account](t.Context(), store, deltaskip.Definition{
				Properties: map[string]string{
					"deltaskip.keys": keys, "delta.enableDeletionVectors": "true", "delta.targetFileSize": "1mb",
					"delta.autoOptimize.autoCompact": "true", "delta.checkpointInterval": "100000",
				},
			}, o))
			defer table.Close()
			var all []account
			for _, id := range r.Perm(rows) {
				all = append(all, accountOf(r, id))
			}
			must(deltaskip.AppendRows(t.Context(), table, all))
			rowBytes := float64(store.written.Load()) / rows
			time.Sleep(time.Minute) // for the first sort
			store.written.Store(0)

			changes := int(rewrites * rows * math.Sqrt(rowBytes*perVersion/rows))
			var slowest time.Duration
			for range changes / perVersion {
				var some []account
				for i := range perVersion {
					some = append(some, accountOf(r, i*(rows/perVersion)+r.IntN(rows/perVersion)))
				}
				began := time.Now()
				if got := must(deltaskip.UpsertRows(t.Context(), table, some, "id")); got.RowsUpdated != perVersion {
					t.Fatalf("an upsert replaced %d rows", got.RowsUpdated)
				}
				slowest = max(slowest, time.Since(began))
			}
			each, least := float64(store.written.Load())/float64(changes), 2*math.Sqrt(rowBytes*rows/perVersion)
			files := len(filesOf(t, table))
			t.Logf("key %q: %.0f bytes a change, %.2f times the least; %d files; the slowest upsert took %v",
				keys, each, each/least, files, slowest)
			if each > 1.5*least || files > 64 || slowest > time.Second {
				t.Error("that is too much")
			}
			if n := must(table.Count(t.Context(), deltaskip.Query{})); n != rows {
				t.Errorf("the table has %d rows", n)
			}
		})
	}
}

// TestBusyWriterStarvesNoSort sorts a table while another process marks rows of every source in every version, without
// a pause. Invariant 6.
func TestBusyWriterStarvesNoSort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 2000
		var b bucket.Bucket
		writer := createKeyed(t, b.Store(bucket.Line{Trip: 50 * time.Millisecond, Seed: 1}), "name")
		must(deltaskip.AppendRows(t.Context(), writer, namedItems(0, rows/2)))
		must(deltaskip.AppendRows(t.Context(), writer, namedItems(rows/2, rows)))
		table := must(deltaskip.Open(t.Context(), b.Store(bucket.Line{Trip: 50 * time.Millisecond}), reporting(t)))
		defer table.Close()
		var sorted atomic.Bool
		var writing sync.WaitGroup
		writing.Go(func() {
			for i := 0; !sorted.Load(); i = (i + 1) % (rows / 2) {
				some := append(namedItems(i, i+1), namedItems(rows-i-1, rows-i)...)
				got, err := deltaskip.UpsertRows(t.Context(), writer, some, "name")
				if err != nil || got.RowsUpdated != 2 {
					t.Errorf("upsert %d beside the sort replaced %d rows: %v", i, got.RowsUpdated, err)
					return
				}
			}
		})
		time.Sleep(time.Second)
		got, err := table.Compact(t.Context(), deltaskip.CompactOptions{TargetBytes: 8 << 10})
		sorted.Store(true)
		writing.Wait()
		if n := must(table.Count(t.Context(), deltaskip.Query{})); err != nil || got.Commits == 0 || n != rows {
			t.Errorf("the table has %d rows after %+v, %v", n, got, err)
		}
	})
}

// peakAllocator knows the most bytes that were allocated at once.
type peakAllocator struct {
	mu        sync.Mutex
	now, peak int
}

func (a *peakAllocator) count(bytes int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.now += bytes
	a.peak = max(a.peak, a.now)
}

func (a *peakAllocator) Allocate(size int) []byte {
	a.count(size)
	return memory.DefaultAllocator.Allocate(size)
}

func (a *peakAllocator) Reallocate(size int, b []byte) []byte {
	a.count(size - len(b))
	return memory.DefaultAllocator.Reallocate(size, b)
}

func (a *peakAllocator) Free(b []byte) { a.count(-len(b)) }

// TestSortInBoundedMemory sorts rows of five times the memory, which takes several passes. Invariant 5.
func TestSortInBoundedMemory(t *testing.T) {
	const limit, rowBytes = 6 << 20, 512
	store := &storetest.Mem{}
	table := createKeyed(t, store, "name")
	items := namedItems(0, 5*limit/rowBytes)
	for i := range items {
		items[i].Part = fmt.Sprintf("%*d", rowBytes, i)
	}
	must(deltaskip.AppendRows(t.Context(), table, items))
	mem := &peakAllocator{}
	o := deltaskip.CompactOptions{MemoryBytes: limit, TempDir: t.TempDir()}
	o.Files.Allocator = mem
	got := must(table.Compact(t.Context(), o))
	t.Logf("%d KiB", mem.peak>>10)
	if got.Rows != int64(len(items)) || mem.peak > 2*limit || mem.now != 0 {
		t.Errorf("sorting %d rows took %d bytes, of which %d are left", got.Rows, mem.peak, mem.now)
	}
}
