package colstats

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// A scribbler overwrites memory when it is allocated or freed, as other users of a recycler would.
type scribbler struct{ memory.Allocator }

func (s scribbler) Allocate(size int) []byte {
	b := s.Allocator.Allocate(size)
	memory.Set(b, '#')
	return b
}

func (s scribbler) Free(b []byte) {
	memory.Set(b, '#')
	s.Allocator.Free(b)
}

// rawOfBounds returns the leaves of files that have ten rows and no NULL.
func rawOfBounds(least, greatest arrow.Array) *Raw {
	count := func(n int64) arrow.Array {
		return fixedArray(memory.DefaultAllocator, arrow.PrimitiveTypes.Int64, []int64{n})
	}
	demand := RawDemand{Min: least, Max: greatest, NullCount: count(0)}
	return &Raw{Len: least.Len(), NumRecords: count(10), Demands: []RawDemand{demand}}
}

func batchOfRaw(t *testing.T, layout *Layout, raw *Raw) *Batch {
	t.Helper()
	b, err := NewBatch(layout, raw, Options{Allocator: arrowtest.Allocator(t)})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func numberedStrings(mem memory.Allocator, n int) arrow.Array {
	b := array.NewStringBuilder(mem)
	defer b.Release()
	for i := range n {
		b.Append(fmt.Sprint("customer-", i))
	}
	return b.NewArray()
}

func TestStringsOfFactsOutliveRecycledMemory(t *testing.T) {
	layout := newLayout(t, "s string")
	const n = 1024
	rows := make([]int, n)
	for i := range rows {
		rows[i] = i
	}
	refined := func(b *Batch, files int) *Batch {
		pending := batchOfRaw(t, layout, &Raw{Len: files, Demands: []RawDemand{{Pending: true}}})
		defer pending.Release()
		return pending.Refined(b, rows)
	}
	for name, derive := range map[string]func(*Batch) *Batch{
		"selected":       func(b *Batch) *Batch { return b.Select(layout) },
		"wholly refined": func(b *Batch) *Batch { return refined(b, n) },
		"partly refined": func(b *Batch) *Batch { return refined(b, MaxBatchLen) },
	} {
		for _, hasStruct := range [][]uint64{nil, {0xff}} {
			recycler := scribbler{arrowtest.Allocator(t)}
			values := numberedStrings(recycler, n)
			raw := rawOfBounds(values, values)
			raw.Recycler = recycler
			raw.HasStruct = hasStruct
			raw.StatsText = func(int) ([]byte, error) { return nil, nil }
			original := batchOfRaw(t, layout, raw)
			values.Release()
			b := derive(original)
			original.Release()

			var kept [3]string
			var wg sync.WaitGroup
			wg.Go(func() { kept[0] = textAt(b.Facts(0).Lower, 7) })
			wg.Go(func() { kept[1] = textAt(b.Facts(0).Upper, 7) })
			wg.Go(func() { kept[2] = textAt(b.Record().Column(0), 7) })
			wg.Go(func() { b.Encoded(0).Keys() })
			wg.Go(func() { b.Bytes() })
			wg.Wait()
			b.Release()
			if strings.Join(kept[:], "") != strings.Repeat("customer-7", len(kept)) {
				t.Errorf("%s: the strings became %q", name, kept)
			}
		}
	}
}

func TestEachFileOfAFullBatchMayHaveItsOwnPartition(t *testing.T) {
	values := numberedStrings(memory.DefaultAllocator, MaxBatchLen)
	raw := &Raw{Len: MaxBatchLen, Demands: []RawDemand{{ValueText: values}}}
	b := batchOfRaw(t, newLayout(t, "p string", "p"), raw)
	defer b.Release()
	if f := b.Facts(0); !array.Equal(f.Lower, values) || !every(f.Bounded, 0, MaxBatchLen) {
		t.Error("the bounds differ from the partition values")
	}
}

func TestDictionaryMayHaveMoreValuesThanABatchHasFiles(t *testing.T) {
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: arrow.PrimitiveTypes.Int64}
	entries := fixedArray(memory.DefaultAllocator, typ.ValueType, append(make([]int64, MaxBatchLen), 7))
	values := array.NewDictionaryArray(typ, leafOf(typ.IndexType, wholeNumbers(MaxBatchLen)), entries)
	raw := &Raw{Len: 1, Demands: []RawDemand{{Value: values}}}
	if got := describeRaw(t, newLayout(t, "p long", "p"), raw, Options{}); got[0] != "[7, 7], no NULL" {
		t.Error(got)
	}
}

// The allowances for writers' faults must not depend on the width of the leaves.
func TestNarrowDecimalsProveWhatWideOnesDo(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	mem := memory.DefaultAllocator
	edges := []int64{0, 7, 256, 1e5, 1 << 40, 1 << 46, 1e15, math.MaxInt64}
	for _, typ := range []string{"(5,2)", "(18,0)", "(25,0)", "(35,2)", "(38,0)", "(38,30)"} {
		layout := newLayout(t, "d decimal"+typ)
		wideType, _ := ArrowType(layout.Demands[0].Column.Type)
		narrowType := &arrow.Decimal64Type{Precision: 18, Scale: wideType.(arrow.DecimalType).GetScale()}
		stayedNarrow := false
		for range 500 {
			var narrow, wide [2]arrow.Array
			for s := range narrow {
				v := edges[rng.IntN(len(edges))]*(1-2*rng.Int64N(2)) - rng.Int64N(2)
				present := []uint64{bit(rng.IntN(8) > 0)}
				narrow[s] = masked(mem, fixedArray(mem, narrowType, []int64{v}), present)
				wide[s] = masked(mem, widened(mem, wideType, []int64{v}), present)
			}
			hull := rng.IntN(4) == 0
			batch := func(bounds [2]arrow.Array) *Batch {
				raw := rawOfBounds(bounds[minimum], bounds[maximum])
				raw.Hull = hull
				return batchOfRaw(t, layout, raw)
			}
			b := batch(narrow)
			stayedNarrow = stayedNarrow || isNarrow(b.Encoded(0).Entries.Lower)
			if got := b.Facts(0).Lower.DataType(); !arrow.TypeEqual(got, wideType) {
				t.Errorf("got bounds of type %s, want %s", got, wideType)
			}
			want := describeBatch(batch(wide), 0)
			if got := describeBatch(b, 0); !slices.Equal(got, want) {
				t.Fatalf("%s, %v: got %s, want %s", typ, wide, got, want)
			}
		}
		if !stayedNarrow {
			t.Errorf("%s: all bounds were widened", typ)
		}
	}
}
