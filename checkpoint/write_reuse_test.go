package checkpoint_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/parquettest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A growingTable gets the same commits in two stores. Only store gets checkpoints.
type growingTable struct {
	t            *testing.T
	store, plain *storetest.Mem
	metadata     *action.Metadata
	version      int64
	unused, live []*action.Add
	distant      bool // how the previous checkpoint is read
}

func newGrowingTable(t *testing.T, rnd *rand.Rand, files int) *growingTable {
	_, m := testTable(t)
	g := &growingTable{
		t: t, store: &storetest.Mem{}, plain: &storetest.Mem{}, metadata: m, version: -1, unused: testAdds(rnd, files),
	}
	features := []string{"deletionVectors", "v2Checkpoint"}
	g.commit(&action.Protocol{
		MinReaderVersion: 3, MinWriterVersion: 7, ReaderFeatures: features, WriterFeatures: features,
	}, m)
	return g
}

func (g *growingTable) commit(actions ...action.Action) {
	g.version++
	data := action.Append(nil, &action.Txn{AppID: "app", Version: g.version})
	for _, a := range actions {
		data = action.Append(append(data, '\n'), a)
	}
	for _, store := range []*storetest.Mem{g.store, g.plain} {
		if err := store.PutIfAbsent(g.t.Context(), deltalog.CommitName(g.version), append(data, '\n')); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *growingTable) add(n int) {
	var actions []action.Action
	for _, a := range g.unused[:n] {
		actions, g.live = append(actions, a), append(g.live, a)
	}
	g.unused = g.unused[n:]
	g.commit(actions...)
}

// remove removes a file. The time of its tombstone is the version.
func (g *growingTable) remove(i int) *action.Add {
	a, now := g.live[i], g.version+1
	g.live = slices.Delete(g.live, i, i+1)
	g.commit(&action.Remove{Path: a.Path, DeletionVector: a.DeletionVector, DeletionTimestamp: &now})
	return a
}

// checkpoint writes a checkpoint of the newest version to a store, by reusing the previous checkpoint.
func (g *growingTable) checkpoint(to logstore.Store, o checkpoint.WriteOptions) (*checkpoint.LastCheckpoint, error) {
	var from logstore.Store = g.store
	if g.distant { // the files of a wrapper count as distant
		from = storetest.Faulty(from, func(storetest.Call) storetest.Fault { return nil })
	}
	state, err := stateWithHashes(g.t.Context(), snapshot(g.t, from))
	if err != nil {
		g.t.Fatal(err)
	}
	o.Allocator = arrowtest.Allocator(g.t)
	return checkpoint.Write(g.t.Context(), to, state, o)
}

// check compares the table with the one that has no checkpoints.
func (g *growingTable) check(last *checkpoint.LastCheckpoint, tombstonesSince int64) {
	g.t.Helper()
	s, plain := snapshot(g.t, g.store), snapshot(g.t, g.plain)
	got, want := contentOf(g.t, s), contentOf(g.t, plain)
	checkBriefRemoves(g.t, s.BriefRemoves(g.t.Context()), s.Removes(g.t.Context()))
	want.Removes = slices.DeleteFunc(want.Removes, func(r *action.Remove) bool {
		return *r.DeletionTimestamp < tombstonesSince
	})
	for _, c := range []*content{got, want} {
		slices.SortFunc(c.Adds, func(a, b *action.Add) int { return strings.Compare(a.Path, b.Path) })
		slices.SortFunc(c.Removes, func(a, b *action.Remove) int {
			return int(*a.DeletionTimestamp - *b.DeletionTimestamp)
		})
		c.Removes = append([]*action.Remove{}, c.Removes...)
	}
	if diff := cmp.Diff(want, got); diff != "" || last.NumAdds != int64(len(want.Adds)) {
		g.t.Fatalf("version %d: %d adds were counted; -want +got:\n%s", g.version, last.NumAdds, diff)
	}
}

// sidecars returns the names of the sidecars that a checkpoint refers to.
func (g *growingTable) sidecars(last *checkpoint.LastCheckpoint) (names []string) {
	for line, err := range checkpoint.ReadActions(g.t.Context(), g.store, []string{"_delta_log/" + last.V2Path},
		checkpoint.Options{}) {
		a, invalid := action.Parse(line)
		if err != nil || invalid != nil {
			g.t.Fatal(err, invalid)
		}
		if s, ok := a.(*action.Sidecar); ok {
			names = append(names, s.Path)
		}
	}
	return names
}

func TestCheckpointsThatReuseOthersHaveTheSameFiles(t *testing.T) {
	for seed := range allcases.Share[uint64](2, 8) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		g := newGrowingTable(t, rnd, 400)
		o := checkpoint.WriteOptions{V2: seed%2 == 0, RowGroupRows: 8, SidecarRows: 24}
		g.distant = seed%4 >= 2
		g.add(60)
		for range 10 {
			for range 1 + rnd.IntN(4) {
				switch rnd.IntN(3) {
				case 0:
					g.add(rnd.IntN(9))
				case 1:
					g.remove(rnd.IntN(len(g.live)))
				default: // the same path comes back, with the same vector or another one
					a := *g.remove(rnd.IntN(len(g.live)))
					if a.Size++; rnd.IntN(2) == 0 {
						offset := int32(g.version)
						a.DeletionVector = &action.DeletionVector{
							StorageType: "u", PathOrInlineDV: "ab^-aqEH.-t@S}K{vb[*k^", Offset: &offset,
							SizeInBytes: 40, Cardinality: 1,
						}
					}
					g.live = append(g.live, &a)
					g.commit(&a)
				}
			}
			switch rnd.IntN(12) { // nothing can be reused after these
			case 0:
				o.V2 = !o.V2
			case 1:
				o.Stats = checkpoint.StatsAsJSON
			}
			since := max(1, g.version-12)
			o.TombstonesSince = time.UnixMilli(since)
			last, err := g.checkpoint(g.store, o)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if o.V2 {
				g.checkSidecars(last)
			}
			g.checkByPaths(last)
			if g.check(last, since); o.V2 && int64(len(g.sidecars(last))) > last.Size/12+1 {
				t.Fatalf("seed %d: %d sidecars for %d actions", seed, len(g.sidecars(last)), last.Size)
			}
		}
	}
}

func TestOnlyChangedSidecarsAreWritten(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 200)
	o := checkpoint.WriteOptions{V2: true, RowGroupRows: 10, SidecarRows: 40}
	written := func() (fresh, all int) {
		last, err := g.checkpoint(g.store, o)
		if err != nil {
			t.Fatal(err)
		}
		g.check(last, 0)
		names := g.sidecars(last)
		for _, name := range names {
			if strings.HasPrefix(name, fmt.Sprintf("sidecar-%020d", g.version)) {
				fresh++
			}
		}
		return fresh, len(names)
	}
	for _, step := range []struct {
		name       string
		change     func()
		fresh, all int
	}{
		{"the first checkpoint", func() { g.add(120) }, 3, 3},
		{"an append", func() { g.add(1) }, 1, 4},
		{"another append joins the small sidecar", func() { g.add(1) }, 1, 4},
		{"a removal adds a sidecar of tombstones", func() { g.remove(50) }, 3, 5},
		{"another codec", func() {
			g.metadata.Configuration = map[string]string{"delta.parquet.compression.codec": "zstd"}
			g.commit(g.metadata)
		}, 5, 5},
	} {
		step.change()
		if fresh, all := written(); fresh != step.fresh || all != step.all {
			t.Errorf("%s: %d of %d sidecars are new, want %d of %d", step.name, fresh, all, step.fresh, step.all)
		}
	}
}

// A checkpoint must never refer to a sidecar that its store lacks.
func TestSidecarsAreOnlyReusedIfTheyExist(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 50)
	o := checkpoint.WriteOptions{V2: true, SidecarRows: 20}
	g.add(40)
	last, err := g.checkpoint(g.store, o)
	if err != nil {
		t.Fatal(err)
	}
	g.add(1)
	elsewhere := &storetest.Mem{}
	if _, err := g.checkpoint(elsewhere, o); err != nil || len(contentOf(t, snapshot(t, elsewhere)).Adds) != 41 {
		t.Errorf("writing to another store: %v", err)
	}
	old := "_delta_log/_sidecars/" + g.sidecars(last)[0]
	cleaning := storetest.Faulty(g.store, func(c storetest.Call) storetest.Fault {
		if !strings.Contains(c.Name, fmt.Sprintf("_sidecars/sidecar-%020d", g.version)) {
			return nil
		}
		return func(ctx context.Context, do func() error) error {
			_ = g.store.Delete(ctx, old) // fails from the second time on
			return do()
		}
	})
	if _, err := g.checkpoint(cleaning, o); err == nil || !strings.Contains(err.Error(), "deleted in the meantime") {
		t.Errorf("writing while the previous checkpoint is cleaned up: %v", err)
	}
}

func TestDamageIsNotCopied(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 50)
	g.metadata.Configuration = map[string]string{"delta.parquet.compression.codec": "none"}
	g.commit(g.metadata)
	g.add(40)
	if _, err := g.checkpoint(g.store, checkpoint.WriteOptions{RowGroupRows: 20}); err != nil {
		t.Fatal(err)
	}
	name := topLevel(t, g.store)
	data, _, err := g.store.Get(t.Context(), name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	if err := g.store.Put(t.Context(), name,
		[]byte(strings.Replace(string(data), `"numRecords"`, `"numRecordz"`, 1))); err != nil {
		t.Fatal(err)
	}
	for i, change := range []func(){func() { g.add(1) }, func() { g.remove(1) }} { // copied, then filtered
		change()
		for _, g.distant = range []bool{false, true} {
			_, err := g.checkpoint(g.store, checkpoint.WriteOptions{RowGroupRows: 20})
			if !errors.Is(err, checkpoint.ErrCorrupt) {
				t.Errorf("a damaged row group, change %d, distant %t: %v", i, g.distant, err)
			}
		}
	}
}

func TestDamagedSidecarIsReplaced(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 50)
	o := checkpoint.WriteOptions{V2: true, RowGroupRows: 10, SidecarRows: 20, VerifySidecars: true}
	var first []string
	for i, files := range []int{40, 1, 1} {
		g.add(files)
		g.distant = i%2 == 0
		last, err := g.checkpoint(g.store, o)
		if err != nil {
			t.Fatal(err)
		}
		first = append(first, g.sidecars(last)[0])
	}
	if first[0] != first[2] {
		t.Fatalf("a sound sidecar wasn't reused: %v", first)
	}
	parquettest.DamagePage(t, g.store, "_delta_log/_sidecars/"+first[0], 0, "add.stats")
	g.add(1)
	attempts := 0
	var last *checkpoint.LastCheckpoint
	err := snapshot(t, g.store).WithFallback(t.Context(), func(s *deltalog.Snapshot) error {
		attempts++
		state, err := s.StateSinceCheckpoint(t.Context())
		if err == nil {
			last, err = checkpoint.Write(t.Context(), g.store, state, o)
		}
		return err
	})
	if err != nil || attempts != 2 || slices.Contains(g.sidecars(last), first[0]) {
		t.Fatalf("after %d attempts: %v", attempts, err)
	}
	g.check(last, 0)
}

func TestPlanningCountsTheAdds(t *testing.T) {
	g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 50)
	o := checkpoint.WriteOptions{RowGroupRows: 10}
	g.add(40)
	var want int64
	for _, a := range g.live {
		want += a.Size
	}
	if _, err := g.checkpoint(g.store, o); err != nil {
		t.Fatal(err)
	}
	g.remove(3)
	state, err := snapshot(t, g.store).StateSinceCheckpoint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	stop := errors.New("stop")
	state.Check = func() error {
		noReads, cancel := context.WithCancel(t.Context())
		cancel()
		if got, err := state.Previous.Totals(noReads); got.Files != 40 || got.Bytes != want {
			t.Errorf("%d files of %d bytes, want 40 of %d: %v", got.Files, got.Bytes, want, err)
		}
		return stop
	}
	if _, err := checkpoint.Write(t.Context(), g.store, state, o); !errors.Is(err, stop) {
		t.Errorf("after a failed check: %v", err)
	}
}

func TestCheckedActionsFindDamageInAnyColumn(t *testing.T) {
	for _, column := range []string{"", "add.stats", "add.stats_parsed.numRecords", "remove.size"} {
		g := newGrowingTable(t, rand.New(rand.NewPCG(1, 1)), 20)
		g.add(20)
		last, err := g.checkpoint(g.store, checkpoint.WriteOptions{RowGroupRows: 10})
		if err != nil {
			t.Fatal(err)
		}
		name := topLevel(t, g.store)
		if column != "" {
			parquettest.DamagePage(t, g.store, name, 2, column)
		}
		remote := storetest.Faulty(g.store, func(storetest.Call) storetest.Fault { return nil })
		for _, store := range []logstore.Store{g.store, remote} {
			o := checkpoint.Options{Allocator: arrowtest.Allocator(t)}
			c, err := checkpoint.Open(t.Context(), store, []string{name}, o)
			if err != nil {
				t.Fatal(err)
			}
			var actions int64
			for _, err = range c.CheckedActions(t.Context()) {
				actions++
			}
			var live error
			for _, err := range c.CheckedLiveActions(t.Context()) {
				live = err
			}
			c.Close()
			if errors.Is(live, checkpoint.ErrCorrupt) != (column != "") {
				t.Errorf("damage in %q, without tombstones: %v", column, live)
			}
			if errors.Is(err, checkpoint.ErrCorrupt) != (column != "") || column == "" && actions != last.Size {
				t.Errorf("damage in %q: %d of %d actions, %v", column, actions, last.Size, err)
			}
		}
	}
}
