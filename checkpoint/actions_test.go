package checkpoint_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// mixed writes adds and all other actions of a table into shared row groups, as other writers do.
func mixed(tb testing.TB, adds, groupRows int) *checkpoint.Checkpoint {
	tb.Helper()
	ctx := context.Background()
	_, _, store :=
		written(tb, memory.DefaultAllocator, testAdds(rand.New(rand.NewPCG(1, 2)), adds), checkpoint.WriteOptions{})
	name := topLevel(tb, store)
	data, _, err := store.Get(ctx, name, 1<<30)
	if err != nil {
		tb.Fatal(err)
	}
	table, err := pqarrow.ReadTable(ctx, bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{},
		memory.DefaultAllocator)
	if err != nil {
		tb.Fatal(err)
	}
	defer table.Release()
	var out bytes.Buffer
	props := parquet.NewWriterProperties(parquet.WithMaxRowGroupLength(int64(groupRows)),
		parquet.WithDataPageSize(16<<10))
	if err := pqarrow.WriteTable(table, &out, int64(groupRows), props, pqarrow.DefaultWriterProps()); err != nil {
		tb.Fatal(err)
	}
	copied := &storetest.Mem{}
	if err := copied.Put(ctx, name, out.Bytes()); err != nil {
		tb.Fatal(err)
	}
	c, err := checkpoint.Open(ctx, copied, []string{name}, checkpoint.Options{})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { c.Close() })
	return c
}

// TestMixedRowGroups checks that every action of every kind is found, wherever row groups begin and end.
func TestMixedRowGroups(t *testing.T) {
	cases := []struct{ adds, rows int }{{100, 3}, {3000, 1023}, {3000, 1024}, {3000, 1025}, {3000, 1 << 20}}
	for _, c := range allcases.Sample(3, cases) {
		read := mixed(t, c.adds, c.rows)
		counts := []int{
			len(collect(t, read.Actions(t.Context()))), len(collect(t, read.Adds(t.Context(), nil))),
			len(collect(t, read.Removes(t.Context(), nil))),
		}
		if want := []int{4, c.adds, c.adds / 10}; fmt.Sprint(counts) != fmt.Sprint(want) {
			t.Errorf("%d adds in row groups of %d: %v, want %v", c.adds, c.rows, counts, want)
		}
	}
}

// TestFloatsInStructs checks that floats in a struct become the text that Spark would have written.
func TestFloatsInStructs(t *testing.T) {
	for _, d := range []string{"0.0", "-0.0", "18.0", "0.1", "1234567.0", "1.0E10", "1.5E-5"} {
		add := &action.Add{
			Path: "a", Stats: `{"numRecords":1,"minValues":{"d":` + d + `},"maxValues":{"d":` + d +
				`},"nullCount":{"d":0}}`,
		}
		c, _, _ := written(t, arrowtest.Allocator(t), []*action.Add{add},
			checkpoint.WriteOptions{Stats: checkpoint.StatsAsStruct})
		for line, err := range c.Adds(t.Context(), nil) {
			if err != nil {
				t.Fatal(err)
			}
			got, err := action.Parse(line)
			if err != nil {
				t.Fatal(err)
			}
			if got := got.(*action.Add).Stats; got != add.Stats {
				t.Errorf("%s, want %s", got, add.Stats)
			}
		}
	}
}

// BenchmarkActions reads the few other actions from row groups full of adds.
func BenchmarkActions(b *testing.B) {
	const adds = 100_000
	c := mixed(b, adds, 1<<20)
	b.ReportAllocs()
	for b.Loop() {
		n := 0
		for _, err := range c.Actions(b.Context()) {
			if err != nil {
				b.Fatal(err)
			}
			n++
		}
		if n != 4 {
			b.Fatal(n)
		}
	}
	b.ReportMetric(adds*float64(b.N)/b.Elapsed().Seconds(), "rows/s")
}

func TestReadActionsNeedsNoSidecars(t *testing.T) {
	table, m := testTable(t)
	features := []string{"v2Checkpoint"}
	store := &storetest.Mem{}
	_, err := checkpoint.Write(t.Context(), store, &checkpoint.State{
		Version: 3, Protocol: &action.Protocol{
			MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
		},
		Metadata: m, Table: table, Adds: each(testAdds(rand.New(rand.NewPCG(1, 2)), 10)),
		Removes: each([]*action.Remove{}),
		Others:  []action.Action{&action.Txn{AppID: "app", Version: 1}},
	}, checkpoint.WriteOptions{V2: true})
	if err != nil {
		t.Fatal(err)
	}
	names := topLevels(t, store)
	c, err := checkpoint.Open(t.Context(), store, names, checkpoint.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := collect(t, c.Actions(t.Context()))
	for e := range store.List(t.Context(), "_delta_log/_sidecars", "") {
		if err := store.Delete(t.Context(), e.Name); err != nil {
			t.Fatal(err)
		}
	}
	got := collect(t, checkpoint.ReadActions(t.Context(), store, names, checkpoint.Options{}))
	if diff := cmp.Diff(want, got); diff != "" || len(got) < 4 {
		t.Errorf("%d actions (-Checkpoint.Actions +ReadActions):\n%s", len(got), diff)
	}
	for _, err := range checkpoint.ReadActions(t.Context(), store, []string{"_delta_log/missing.checkpoint.parquet"},
		checkpoint.Options{}) {
		if !errors.Is(err, logstore.ErrNotFound) {
			t.Errorf("a missing checkpoint: %v", err)
		}
	}
}
