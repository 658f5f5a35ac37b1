package compaction_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestFilesThatOthersHaveClusteredAreLeftToThem(t *testing.T) {
	for _, key := range []string{"", "id"} {
		t.Run("key="+key, func(t *testing.T) {
			ctx := t.Context()
			d := definition.Options{
				ClusterBy: []string{"id"}, Properties: map[string]string{"delta.enableDeletionVectors": "true"},
			}
			if key != "" {
				d.Properties["deltaskip.keys"] = key
			}
			table := appendMany(t, &storetest.Mem{}, d, 6)
			txn := must(table.Begin(ctx))
			for _, add := range filesOf(t, table)[:3] {
				add.ClusteringProvider = new("liquid")
				txn.Actions = append(txn.Actions, add)
			}
			must(table.Commit(ctx, txn))
			compact := func(o deltaskip.CompactOptions, wantTheirs, wantAll int) {
				t.Helper()
				must(table.Compact(ctx, o))
				files := filesOf(t, table)
				theirs := 0
				for _, f := range files {
					if f.ClusteringProvider != nil {
						theirs++
					}
				}
				if theirs != wantTheirs || len(files) != wantAll {
					t.Fatalf("%d of %d files are theirs", theirs, len(files))
				}
			}
			compact(deltaskip.CompactOptions{}, 3, 4)
			must(table.Delete(ctx, fmt.Sprint("id = ", firstID(t, table))))
			compact(deltaskip.CompactOptions{KeepOrder: true}, 3, 4)
			compact(deltaskip.CompactOptions{Purge: true}, 2, 3)
			must(table.ClusterBy(ctx))
			compact(deltaskip.CompactOptions{}, 0, 1)
		})
	}
}

func TestLargeFilesAreClusteredOnce(t *testing.T) {
	type point struct{ X, Y int64 }
	ctx := t.Context()
	table := must(deltaskip.CreateFor[point](ctx, &storetest.Mem{}, deltaskip.Definition{
		ClusterBy:  []string{"x", "y"},
		Properties: map[string]string{"delta.enableDeletionVectors": "true", "delta.targetFileSize": "32kb"},
	}, deltaskip.Options{}))
	defer table.Close()
	random := rand.New(rand.NewPCG(1, 2))
	points := make([]point, 10_000)
	for range 4 {
		for i := range points {
			points[i] = point{random.Int64N(1e5), random.Int64N(1e4)} // they compress better than estimated
		}
		must(deltaskip.AppendRows(ctx, table, points))
	}
	files := filesOf(t, table)
	files[0].ClusteringProvider = new("liquid")
	txn := must(table.Begin(ctx))
	txn.Actions = append(txn.Actions, files[0])
	must(table.Commit(ctx, txn))

	if result := must(table.Compact(ctx, deltaskip.CompactOptions{})); result.FilesRemoved != len(files)-1 {
		t.Fatalf("the first compaction of %d files: %+v", len(files), result)
	}
	must(table.Delete(ctx, "y % 100 = 0")) // the files get deletion vectors, and stay sorted
	if result := must(table.Compact(ctx, deltaskip.CompactOptions{})); result.FilesRemoved != 0 {
		t.Errorf("the second compaction: %+v", result)
	}
	if result := must(table.Compact(ctx, deltaskip.CompactOptions{TargetBytes: 1 << 20})); result.FilesAdded != 1 {
		t.Errorf("with a larger target: %+v", result)
	}
}

// firstID returns the least id of a file that another program has clustered.
func firstID(t *testing.T, table *deltaskip.Table) (id int) {
	for _, f := range filesOf(t, table) {
		if _, bounds, _ := strings.Cut(f.Stats, `"minValues":{"id":`); f.ClusteringProvider != nil {
			must(fmt.Sscanf(bounds, "%d", &id))
		}
	}
	return id
}

func TestAKeyThatContradictsTheClusteringIsReported(t *testing.T) {
	for _, c := range []struct {
		key, clusterBy string
		reports        int64
	}{
		{"name", "name", 0}, {"name,tenant", "name", 0}, {"name,tenant", "tenant,name", 0},
		{"name", "serial", 1}, {"name", "name,serial", 1}, {"tenant,name", "name", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			table, reports := createAutomatic(t, &storetest.Mem{}, "64mb", "clustering columns")
			expect := func(when string) {
				t.Helper()
				synctest.Wait()
				if reports.Swap(0) != c.reports {
					t.Errorf("%+v: %s", c, when)
				}
			}
			quiet := must(deltaskip.Open(t.Context(), table.Store(), deltaskip.Options{
				NoMaintenance: true, OnError: func(error) { reports.Add(1) },
			}))
			defer quiet.Close()
			must(quiet.SetProperties(t.Context(), map[string]string{"deltaskip.keys": c.key}))
			must(quiet.ClusterBy(t.Context(), strings.Split(c.clusterBy, ",")...))
			must(quiet.SetProperties(t.Context(), map[string]string{"team": "a"}))
			expect("when it is set")
			appendEachMinute(t, table, 30)
			expect("in the background")
			must(quiet.Compact(t.Context(), deltaskip.CompactOptions{}))
			expect("by Compact")
		})
	}
}

// A clustered table is sorted as a whole, although its rows take many times the memory. Invariants 5 and 6.
func TestClusteredRowsSpillToDisk(t *testing.T) {
	type position struct{ Latitude float64 }
	type reading struct {
		ID int64
		At *position
	}
	ctx := t.Context()
	table := must(deltaskip.CreateFor[reading](ctx, &storetest.Mem{}, deltaskip.Definition{
		ClusterBy:  []string{"at.latitude", "id"},
		Properties: map[string]string{"delta.enableDeletionVectors": "true", "delta.columnMapping.mode": "name"},
	}, deltaskip.Options{}))
	defer table.Close()
	random := rand.New(rand.NewPCG(1, 2))
	want := make([]reading, 20_000)
	for i := range want {
		want[i].ID = int64(i)
		if i%10 > 0 {
			want[i].At = &position{random.NormFloat64()}
		}
	}
	for some := range slices.Chunk(want, 1000) {
		must(deltaskip.AppendRows(ctx, table, some))
	}

	o := deltaskip.CompactOptions{MemoryBytes: 256 << 10, TempDir: filepath.Join(t.TempDir(), "missing")}
	if _, err := table.Compact(ctx, o); err == nil || !strings.Contains(err.Error(), "missing") {
		t.Fatalf("without a temporary folder: %v", err)
	}
	o.TempDir = t.TempDir()
	o.Progress = func(p deltaskip.CompactProgress) {
		if p.FilesDone == p.Files {
			must(table.Delete(ctx, "id < 5"))
		}
	}
	if result := must(table.Compact(ctx, o)); result.FilesRemoved != 20 || result.FilesAdded != 1 {
		t.Fatalf("got %+v", result)
	}

	latitude := func(r reading) float64 { return cmp.Or(r.At, &position{-100}).Latitude } // NULL is first
	want = want[5:]
	slices.SortStableFunc(want, func(a, b reading) int { return cmp.Compare(latitude(a), latitude(b)) })
	var got []reading
	for r, err := range deltaskip.ScanRows[reading](ctx, table, deltaskip.Query{Ordered: true}) {
		got = append(got, must(r, err))
	}
	if !slices.EqualFunc(got, want, func(a, b reading) bool { return a.ID == b.ID && latitude(a) == latitude(b) }) {
		t.Errorf("got %d rows, and want %d in the order of their latitudes", len(got), len(want))
	}
}
