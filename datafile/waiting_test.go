package datafile

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// TestManyPartitionsStayWithinTheLimits writes batches that have rows of all partitions. Invariant 8.
func TestManyPartitionsStayWithinTheLimits(t *testing.T) {
	const partitions, batches, perBatch = 150, 12, 1000
	table := tableOf(t, "id:bigint,p:bigint", []string{"p"}, nil)
	for _, tt := range []struct {
		limit     int64
		mostFiles int
	}{{256 << 20, partitions}, {256 << 10, 6 * partitions}, {1, batches * partitions}} {
		t.Run(fmt.Sprint(tt.limit), func(t *testing.T) {
			store, mem := &storetest.Mem{}, arrowtest.Allocator(t)
			w := table.NewWriter(t.Context(), store, Options{Allocator: mem, MemoryBytes: tt.limit})
			defer w.Abort()
			b := array.NewRecordBuilder(memory.DefaultAllocator, table.ArrowSchema())
			for id := range int64(batches * perBatch) {
				b.Field(0).(*array.Int64Builder).Append(id)
				b.Field(1).(*array.Int64Builder).Append(id % partitions)
				if id%perBatch < perBatch-1 {
					continue
				}
				batch := b.NewRecordBatch()
				if err := w.Write(batch); err != nil {
					t.Fatal(err)
				}
				for _, c := range batch.Columns() { // the caller may use its buffers again
					clear(c.Data().Buffers()[1].Bytes())
				}
				if len(w.open) > maxOpenFiles || w.held() > tt.limit || int64(mem.CurrentAlloc()) > tt.limit {
					t.Fatalf("%d files are open, and %d bytes are held, %d by Arrow",
						len(w.open), w.held(), mem.CurrentAlloc())
				}
			}
			adds, err := w.Close()
			if err != nil || len(adds) > tt.mostFiles {
				t.Fatalf("%d files, %v", len(adds), err)
			}
			var ids []int64
			for _, add := range adds {
				read, _, err := readAll(t, table, rows.Source{Table: store}, add, ReadOptions{})
				if err != nil {
					t.Fatal(err)
				}
				for i, id := range arrow.GetValues[int64](read.Column(0).Data(), 1) {
					if ids = append(ids, id); read.Column(1).(*array.Int64).Value(i) != id%partitions {
						t.Fatalf("row %d is in %s", id, add.Path)
					}
				}
			}
			if slices.Sort(ids); len(ids) != batches*perBatch || len(slices.Compact(ids)) != batches*perBatch {
				t.Errorf("the files have %d rows", len(ids))
			}
		})
	}
}

// The partitions take turns within a large batch. Each still gets one file with its rows in order, even if the memory
// holds only some of the files.
func TestMixedRowsOfOneBatchKeepTheirOrder(t *testing.T) {
	const partitions, count = 8, 100_000
	partitionOf := func(id int64) int64 { return min(id%(partitions+2), partitions-1) } // the last one is larger
	table := tableOf(t, "id:bigint,p:bigint", []string{"p"}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, table.ArrowSchema())
	want := map[string][]int64{}
	for id := range int64(count) {
		b.Field(0).(*array.Int64Builder).Append(id)
		b.Field(1).(*array.Int64Builder).Append(partitionOf(id))
		name := fmt.Sprint(partitionOf(id))
		want[name] = append(want[name], id)
	}
	batch := b.NewRecordBatch()
	for _, limit := range []int64{256 << 20, 600 << 10} {
		store := &storetest.Mem{}
		adds, err := table.Write(t.Context(), store, Options{MemoryBytes: limit}, seq(batch))
		if err != nil || len(adds) != partitions {
			t.Fatalf("with %d bytes: %d files, %v", limit, len(adds), err)
		}
		for _, add := range adds {
			read, _, err := readAll(t, table, rows.Source{Table: store}, add, ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(read.Column(0).(*array.Int64).Values(), want[*add.PartitionValues["p"]]) {
				t.Errorf("with %d bytes: %s has other rows, or another order", limit, add.Path)
			}
		}
	}
}

// Invariant 8.
func TestOpenFilesEndRowGroupsBeforeMemoryRunsOut(t *testing.T) {
	const partitions = 3
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16)) // for the most pages in flight
	table := tableOf(t, "b:binary,p:bigint", []string{"p"}, nil)
	store, _ := newStore(t)
	w := table.NewWriter(t.Context(), store, Options{MemoryBytes: 64 << 20})
	defer w.Abort()
	b := array.NewRecordBuilder(memory.DefaultAllocator, table.ArrowSchema())
	noise := make([]byte, 64<<10)
	random := rand.NewChaCha8([32]byte{})
	for i := range 32 * partitions {
		random.Read(noise)
		b.Field(0).(*array.BinaryBuilder).Append(noise)
		b.Field(1).(*array.Int64Builder).Append(int64(i % partitions))
	}
	batch := b.NewRecordBatch()
	for range 15 { // 90 MiB
		if err := w.Write(batch); err != nil {
			t.Fatal(err)
		}
	}
	if adds, err := w.Close(); err != nil || len(adds) != partitions {
		t.Errorf("%d files, %v", len(adds), err)
	}
}

func TestAbortReleasesRowsThatWait(t *testing.T) {
	table := tableOf(t, "id:bigint,p:bigint", []string{"p"}, nil)
	store, dir := newStore(t)
	w := table.NewWriter(t.Context(), store, Options{Allocator: arrowtest.Allocator(t), MemoryBytes: 100 << 10})
	if err := w.Write(batchOf(t, table.ArrowSchema(), `[{"p": 1}, {"p": 2}, {"p": 3}]`)); err != nil ||
		w.waiting.bytes == 0 {
		t.Fatalf("%d bytes wait, %v", w.waiting.bytes, err)
	}
	if w.Abort(); len(filesIn(t, dir)) > 0 {
		t.Errorf("%v are left", filesIn(t, dir))
	}
}
