package change_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

// A peak is an allocator that remembers how much memory was in use at once.
type peak struct {
	mu        sync.Mutex
	used, max int
}

func (p *peak) count(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += n
	p.max = max(p.max, p.used)
}

func (p *peak) Allocate(n int) []byte { p.count(n); return memory.DefaultAllocator.Allocate(n) }
func (p *peak) Free(b []byte)         { p.count(-len(b)); memory.DefaultAllocator.Free(b) }
func (p *peak) Reallocate(n int, b []byte) []byte {
	p.count(n - len(b))
	return memory.DefaultAllocator.Reallocate(n, b)
}

// TestMemoryDoesNotGrowWithRows updates 160 MB. Invariant 5.
func TestMemoryDoesNotGrowWithRows(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	store, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	texts := arrow.NewSchema([]arrow.Field{
		{Name: "n", Type: arrow.PrimitiveTypes.Int64}, {Name: "text", Type: arrow.BinaryTypes.String},
	}, nil)
	table, err := deltaskip.Create(t.Context(), store, texts,
		definition.Options{Properties: ways["vectors"].Properties}, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	const files, rows, length = 16, 1000, 10_000
	fill := func(mem memory.Allocator, n int64, rows int) arrow.RecordBatch {
		b := array.NewRecordBuilder(mem, texts)
		defer b.Release()
		for range rows {
			b.Field(0).(*array.Int64Builder).Append(n)
			b.Field(1).(*array.StringBuilder).Append(strings.Repeat("x", length))
		}
		return b.NewRecordBatch()
	}
	for range files {
		batch := fill(memory.DefaultAllocator, 0, rows)
		if _, err := table.Append(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		batch.Release()
	}
	mem := &peak{}
	o := deltaskip.ChangeOptions{Workers: 2, Files: datafile.Options{Allocator: mem, RowGroupBytes: 8 << 20}}
	result, err := table.UpdateWith(t.Context(), "n = 0", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		return fill(mem, 1, int(old.NumRows())), nil
	}, o)
	if err != nil || result.RowsReplaced != files*rows {
		t.Fatalf("%+v, %v", result, err)
	}
	if mem.max > 150<<20 || mem.used != 0 {
		t.Errorf("%d MB were in use at once, and %d bytes were never freed", mem.max>>20, mem.used)
	}
}
