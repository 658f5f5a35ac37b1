package rowfile

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestUpsertBytesBoundTheLiveHeap measures the heap at each request of an upsert that replaces all rows.
func TestUpsertBytesBoundTheLiveHeap(t *testing.T) {
	cores := runtime.GOMAXPROCS(2) // more workers would have more buffers
	defer runtime.GOMAXPROCS(cores)
	const rows = 150_000
	const bufferBytes = 8 << 20 // of the files that are read and written, which aren't counted
	vectors := map[string]string{"delta.enableDeletionVectors": "true"}
	tracked := map[string]string{"delta.enableRowTracking": "true", "delta.enableChangeDataFeed": "true"}
	for _, tt := range allcases.Sample(3, []struct {
		name       string
		columns    string
		keys       []string
		properties map[string]string
	}{
		{"number", "id long, v long", []string{"id"}, nil},
		{"text", "id string, v long", []string{"id"}, nil},
		{"pair with vectors", "shop long, id string", []string{"shop", "id"}, vectors},
		{"row ids and change data", "id long, v long", []string{"id"}, tracked},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			disk, err := logstore.OpenLocal(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			defer disk.Close()
			var mu sync.Mutex
			var measuring bool
			var peak int64
			store := storetest.Faulty(disk, func(storetest.Call) storetest.Fault {
				mu.Lock()
				defer mu.Unlock()
				if measuring {
					peak = max(peak, settledHeap())
				}
				return nil
			})
			columns := schemaOf(t, tt.columns)
			o := deltaskip.Options{NoMaintenance: true, MaxCacheBytes: -1, Logger: slog.New(slog.DiscardHandler)}
			d := deltaskip.Definition{Properties: tt.properties}
			table, err := deltaskip.Create(t.Context(), store, columns, d, o)
			if err != nil {
				t.Fatal(err)
			}
			defer table.Close()
			if _, err := table.Append(t.Context(), shuffledRows(columns, rows, 1)); err != nil {
				t.Fatal(err)
			}
			before := heap.Live()
			batch := shuffledRows(columns, rows, 2)
			counted := UpsertBytes(rows, datacolumn.SizeOf(batch.Column(0))+datacolumn.SizeOf(batch.Column(1)))
			mu.Lock()
			measuring = true
			mu.Unlock()
			result, err := table.Upsert(t.Context(), batch, tt.keys...)
			if err != nil || result.RowsUpdated != rows {
				t.Fatalf("%+v: %v", result, err)
			}
			mu.Lock()
			defer mu.Unlock()
			if live := peak - before; live > counted+bufferBytes || live < counted/8 {
				t.Errorf("%d bytes are live, and %d are counted", live, counted)
			}
		})
	}
}

// settledHeap measures the live heap until it stops changing. A collection also counts the garbage that other
// goroutines make meanwhile, and these go on until their next request.
func settledHeap() int64 {
	const noiseBytes = 64 << 10
	for live := heap.Live(); ; {
		next := heap.Live()
		if max(next-live, live-next) < noiseBytes {
			return next
		}
		live = next
	}
}

// shuffledRows returns n rows, each of which has its number in all columns.
func shuffledRows(columns *arrow.Schema, n int, seed uint64) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.NewGoAllocator(), columns)
	for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(n) {
		for _, column := range b.Fields() {
			switch column := column.(type) {
			case *array.Int64Builder:
				column.Append(int64(i))
			case *array.StringBuilder:
				column.Append(fmt.Sprintf("%032x", rand.NewPCG(uint64(i), 0).Uint64()))
			}
		}
	}
	return b.NewRecordBatch()
}
