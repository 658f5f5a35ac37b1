package datafile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// longsNamed returns a batch with one column.
func longsNamed(name string, values ...int64) arrow.RecordBatch {
	b := array.NewInt64Builder(memory.DefaultAllocator)
	b.AppendValues(values, nil)
	s := arrow.NewSchema([]arrow.Field{{Name: name, Type: b.Type()}}, nil)
	return array.NewRecordBatch(s, []arrow.Array{b.NewArray()}, int64(len(values)))
}

func cachedSource(store logstore.Store) rows.Source {
	return rows.Source{Table: filecache.New(budget.New(0, 0).Rows).Store(hedge.Store(store))}
}

// Invariant 6.
func TestKeysChooseTheirLiveRows(t *testing.T) {
	table := tableOf(t, "id:int", nil, nil) // the keys are wider
	mem := arrowtest.Allocator(t)
	rapid.Check(t, func(r *rapid.T) {
		ids := rapid.SliceOfN(rapid.Int64Range(0, 20), 1, 50).Draw(r, "ids")
		keys := append(rapid.SliceOf(rapid.Int64Range(-2, 22)).Draw(r, "keys"), 1<<32+ids[0])
		store := &storetest.Mem{}
		adds, err := table.Write(t.Context(), store, Options{}, seq(longsNamed("id", ids...)))
		if err != nil {
			r.Fatal(err)
		}
		deleted := deletionvector.Of(drawRows(r, "deleted", len(ids))...)
		inLog := deletionvector.PackOptions{Inline: 1 << 10}
		_, inline, err := deletionvector.Pack([]*deletionvector.Vector{deleted}, inLog)
		if err != nil {
			r.Fatal(err)
		}
		adds[0].DeletionVector = &inline[0]
		o := ReadOptions{Allocator: mem, Keys: longsNamed("ID", keys...)}
		if rapid.Bool().Draw(r, "restricted") {
			o.Among = deletionvector.Of(drawRows(r, "among", len(ids))...)
		}
		var want []int64
		for row := range int64(len(ids)) {
			if slices.Contains(keys, ids[row]) && !deleted.Contains(row) && (o.Among == nil || o.Among.Contains(row)) {
				want = append(want, row)
			}
		}
		cached := cachedSource(store)
		for _, source := range []rows.Source{{Table: store}, cached, cached} {
			if _, got, err := readAll(t, table, source, adds[0], o); err != nil || !slices.Equal(got, want) {
				r.Fatalf("got the rows %v, %v, want %v", got, err, want)
			}
		}
	})
}

func TestAKeyCostsItsPagesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const row = 123_456
		ids := make([]int64, 500_000)
		random := rand.New(rand.NewPCG(1, 2))
		for i := range ids {
			ids[i] = int64(i)<<40 + random.Int64N(1<<40)
		}
		table := tableOf(t, "id:bigint", nil, nil)
		store := storetest.Distant(&storetest.Mem{})
		adds, err := table.Write(t.Context(), store, Options{}, seq(longsNamed("id", ids...)))
		if err != nil {
			t.Fatal(err)
		}
		source := cachedSource(store)
		read := func() {
			_, got, err := readAll(t, table, source, adds[0], ReadOptions{Keys: longsNamed("id", ids[row])})
			if err != nil || !slices.Equal(got, []int64{row}) {
				t.Fatalf("got the rows %v, %v", got, err)
			}
		}
		_, first := store.Trips(read)
		_, second := store.Trips(read)
		var bytes int64
		for _, request := range first {
			bytes += int64(request.Bytes)
		}
		if bytes > adds[0].Size/4 || len(second) > 0 {
			t.Errorf("read %d of %d bytes, and then %v", bytes, adds[0].Size, second)
		}
		if _, _, err := readAll(t, table, source, adds[0], ReadOptions{Keys: longsNamed("other", 1)}); err == nil {
			t.Error("a key of an unknown column is no error")
		}
	})
}

func TestKeysRefuseAVectorBeyondTheFile(t *testing.T) {
	table := tableOf(t, "id:bigint", nil, nil)
	store := &storetest.Mem{}
	adds, err := table.Write(t.Context(), store, Options{}, seq(longsNamed("id", 1, 2)))
	if err != nil {
		t.Fatal(err)
	}
	beyond := []*deletionvector.Vector{deletionvector.Of(2)}
	_, inline, err := deletionvector.Pack(beyond, deletionvector.PackOptions{Inline: 1 << 10})
	if err != nil {
		t.Fatal(err)
	}
	adds[0].DeletionVector = &inline[0]
	_, got, err := readAll(t, table, rows.Source{Table: store}, adds[0], ReadOptions{Keys: longsNamed("id", 1)})
	if err == nil {
		t.Errorf("got the rows %v, and no error", got)
	}
}

// A partition value without a zone is another instant in each zone, so zones must not share an index.
func TestKeysAreFoundInEachZone(t *testing.T) {
	table := tableOf(t, "id:bigint,at:timestamp", []string{"at"}, nil)
	store := &storetest.Mem{}
	adds, err := table.Write(t.Context(), store, Options{},
		seq(batchOf(t, table.ArrowSchema(), `[{"id": 1, "at": "2026-01-01T12:00:00Z"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	adds[0].PartitionValues["at"] = new("2026-01-01 12:00:00")
	source := cachedSource(store)
	for _, hours := range []int{1, 1, 1, 2} {
		key := fmt.Sprintf(`[{"id": 1, "at": "2026-01-01T%d:00:00Z"}]`, 12-hours)
		o := ReadOptions{Keys: batchOf(t, table.ArrowSchema(), key), Zone: time.FixedZone("", hours*60*60)}
		if _, got, err := readAll(t, table, source, adds[0], o); err != nil || len(got) != 1 {
			t.Errorf("%d hours east: got the rows %v, %v", hours, got, err)
		}
	}
}
