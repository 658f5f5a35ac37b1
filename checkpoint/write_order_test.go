package checkpoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
)

// A fileRow is an add or a remove in a checkpoint.
type fileRow struct{ kind, path string }

// fileRows returns the adds and removes of a Parquet file in their order, as Arrow's reader sees them.
func fileRows(t *testing.T, store logstore.Store, name string) (all []fileRow) {
	t.Helper()
	data, _, err := store.Get(t.Context(), name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	mem := zeroed.Allocator(memory.DefaultAllocator)
	table, err := pqarrow.ReadTable(t.Context(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{}, mem)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Release()
	batches := array.NewTableReader(table, 0)
	defer batches.Release()
	for batches.Next() {
		batch := batches.RecordBatch()
		for row := range int(batch.NumRows()) {
			for _, kind := range []string{"add", "remove"} {
				column := batch.Column(batch.Schema().FieldIndices(kind)[0]).(*array.Struct)
				if column.IsValid(row) {
					all = append(all, fileRow{kind, column.Field(0).ValueStr(row)})
				}
			}
		}
	}
	return all
}

// checkByPaths checks that a checkpoint has all live files if its rows are applied in order, and by their paths alone.
func (g *growingTable) checkByPaths(last *checkpoint.LastCheckpoint) {
	g.t.Helper()
	var files []string
	switch {
	case last.V2Path != "":
		for _, name := range g.sidecars(last) {
			files = append(files, sidecarFolder+name)
		}
	case last.Parts == 0:
		files = []string{"_delta_log/" + checkpoint.Name{Version: last.Version}.String()}
	}
	for i := range last.Parts {
		name := checkpoint.Name{Version: last.Version, Part: i + 1, Parts: last.Parts}
		files = append(files, "_delta_log/"+name.String())
	}
	isLive := map[string]bool{}
	for _, name := range files {
		for _, row := range fileRows(g.t, g.store, name) {
			isLive[row.path] = row.kind == "add"
		}
	}
	for _, a := range g.live {
		if !isLive[a.Path] {
			g.t.Fatalf("version %d: a tombstone follows the add of %s", last.Version, a.Path)
		}
	}
}

// mark gives a file a new deletion vector.
func (g *growingTable) mark(i int) {
	a := *g.remove(i)
	a.DeletionVector = &action.DeletionVector{StorageType: "p", PathOrInlineDV: "/v", Offset: new(int32(g.version))}
	g.live = append(g.live, &a)
	g.commit(&a)
}

// Invariant 7.
func TestTombstonesPrecedeTheAddsOfTheirPaths(t *testing.T) {
	forms := map[string]checkpoint.WriteOptions{
		"classic":   {RowGroupRows: 4},
		"converted": {RowGroupRows: 4, Stats: checkpoint.StatsAsJSON},
		"parts":     {RowGroupRows: 4, Parts: 3},
		"v2":        {V2: true, SidecarRows: 4},
	}
	for before, first := range forms {
		for after, second := range forms {
			t.Run(before+" then "+after, func(t *testing.T) {
				g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 12)
				g.add(12)
				for _, o := range []checkpoint.WriteOptions{first, second} {
					features := []string{"deletionVectors"}
					if o.V2 {
						features = append(features, "v2Checkpoint")
					}
					g.commit(&action.Protocol{
						MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
					})
					for range 5 {
						g.mark(0)
					}
					last, err := g.checkpoint(g.store, o)
					if err != nil {
						t.Fatal(err)
					}
					g.check(last, 0)
					g.checkByPaths(last)
				}
			})
		}
	}
}

func TestSidecarsOfTombstonesAreClosedBeforeAddsAreWritten(t *testing.T) {
	g, _ := withTombstones(t, 3, checkpoint.WriteOptions{V2: true, SidecarRows: 1})
	g.add(1)
	store := &countingStore{Store: g.store}
	state, err := snapshot(t, store).StateSinceCheckpoint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	before := store.open
	state.Adds = func(func(*action.Add, error) bool) {
		if store.open != before || store.peak == before {
			t.Errorf("%d files are open, and at most %d were, after %d at first", store.open, store.peak, before)
		}
	}
	if _, err := checkpoint.Write(t.Context(), g.store, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestFirstAddsArePlannedAloneAfterAnyTombstones(t *testing.T) {
	table, _ := testTable(t)
	id := colstats.Demand{Column: table.StatisticsColumns()[0], Bounds: true}
	layout := &colstats.Layout{Table: table, Demands: []colstats.Demand{id}}
	for _, tombstones := range []int{0, 3, 30} {
		var removes []*action.Remove
		for i := range tombstones {
			removes = append(removes, &action.Remove{Path: fmt.Sprint(i)})
		}
		state := checkpoint.State{Adds: each(testAdds(rand.New(rand.NewPCG(1, 1)), 30)), Removes: each(removes)}
		c := opened(t, storeWith(t, fileOf(t, state, checkpoint.WriteOptions{RowGroupRows: 1})))
		var planned []int
		prune := func(groups *colstats.Batch) []uint64 {
			planned = append(planned, groups.Len())
			return []uint64{0}
		}
		scan := checkpoint.Scan{Layout: layout, Prune: prune}
		scan.Stats.Allocator = arrowtest.Allocator(t)
		for _, err := range c.Batches(t.Context(), scan) {
			if err != nil {
				t.Fatal(err)
			}
		}
		if want := []int{1, 4, 16, 9}; !slices.Equal(planned, want) {
			t.Errorf("after %d tombstones: runs of %v row groups, want %v", tombstones, planned, want)
		}
	}
}

func TestFailingTombstonesEndTheCheckpoint(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 1)
	g.add(1)
	state, err := snapshot(t, g.store).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	failed := errors.New("failed")
	state.Removes = func(yield func(*action.Remove, error) bool) { yield(nil, failed) }
	state.Adds = func(func(*action.Add, error) bool) { t.Error("the adds are read") }
	if _, err := checkpoint.Write(t.Context(), g.store, state, checkpoint.WriteOptions{}); !errors.Is(err, failed) {
		t.Errorf("got %v", err)
	}
}
