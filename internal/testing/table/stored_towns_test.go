package table

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const towns = "7d011dc2/towns"

// A townRow is a row of testdata/stored/7d011dc2/towns.
type townRow struct {
	ID   int64
	City string
}

// hashedTown is too long for a folder's name once it is escaped.
var hashedTown = strings.Repeat("京", 30)

// checkTowns checks that the table has the stored rows, and then the added ones.
func checkTowns(t *testing.T, store logstore.Store, added ...townRow) {
	t.Helper()
	var got []townRow
	table := openQuiet(t, store, deltaskip.Options{})
	for row, err := range deltaskip.ScanRows[townRow](t.Context(), table, deltaskip.Where("true")) {
		got = append(got, must(row, err))
	}
	slices.SortFunc(got, func(a, b townRow) int { return int(a.ID - b.ID) })
	want := []townRow{{1, "New York"}, {2, "New York"}, {4, hashedTown}, {5, "São Paulo"}, {6, "Rome"}}
	want = append(want, added...)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// vacuumTowns deletes all unused files, and checks the folder of each data file that is left.
func vacuumTowns(t *testing.T, store logstore.Store, dir string, want ...string) {
	t.Helper()
	expired := maintenance.FilesOptions{Now: time.Now().AddDate(200, 0, 0)} // the retention is a century
	unused := must(maintenance.FindUnused(t.Context(), deltalog.Open(store, deltalog.Options{}), expired))
	if _, _, err := unused.Delete(t.Context()); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, pattern := range []string{"*/part-*", "_change_data/*/*"} {
		for _, name := range must(fs.Glob(os.DirFS(dir), pattern)) {
			got = append(got, path.Dir(name))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the vacuum has left files in %q, want %q", got, want)
	}
}

func TestBothSpellingsOfAFolderCompactAndVacuum(t *testing.T) {
	const hash = "1c8e4cbed996228c"
	ctx := t.Context()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(root+"/testdata/stored/"+towns)); err != nil {
		t.Fatal(err)
	}
	store := must(logstore.OpenLocal(dir))
	t.Cleanup(func() { store.Close() })
	table := openQuiet(t, store, deltaskip.Options{})
	// The last value looks like the folder of the first one, but is another partition.
	added := []townRow{{7, "New York"}, {8, hashedTown}, {9, "São Paulo"}, {10, "New%20York"}}
	must(deltaskip.AppendRows(ctx, table, added))
	vacuumTowns(t, store, dir,
		hash, hash,
		"city=New York", "city=New%20York",
		"city=New%2520York",
		"city=Rome",
		"city=S%C3%A3o Paulo", "city=S%C3%A3o%20Paulo")
	checkTowns(t, store, added...)

	must(table.Compact(ctx, deltaskip.CompactOptions{}))
	vacuumTowns(t, store, dir, hash, "city=New%20York", "city=New%2520York", "city=Rome", "city=S%C3%A3o%20Paulo")
	checkTowns(t, store, added...)
}

func TestChangesLeaveAFolderWithASpace(t *testing.T) {
	ctx := t.Context()
	for name, change := range map[string]func(*deltaskip.Table) (deltaskip.ChangeResult, error){
		"delete": func(table *deltaskip.Table) (deltaskip.ChangeResult, error) { return table.Delete(ctx, "id = 1") },
		"upsert": func(table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			return deltaskip.UpsertRows(ctx, table, []townRow{{1, "New York"}}, "id")
		},
	} {
		store := storedTable(t, towns)
		result := must(change(openQuiet(t, store, deltaskip.Options{})))
		commit, _, err := store.Get(ctx, deltalog.CommitName(result.Version), 1<<20)
		var got []string
		for line := range bytes.Lines(must(commit, err)) {
			switch a := must(action.Parse(line)).(type) {
			case *action.Add:
				got = append(got, "add "+path.Dir(a.Path))
			case *action.CDC:
				got = append(got, "cdc "+path.Dir(a.Path))
			case *action.Remove:
				got = append(got, "remove "+path.Dir(a.Path))
			}
		}
		slices.Sort(got)
		got = slices.Compact(got)
		want := []string{"add city=New%2520York", "cdc _change_data/city=New%2520York", "remove city=New%20York"}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSidecarsOfAnEarlierReleaseAreReused(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, towns)
	log := deltalog.Open(store, deltalog.Options{})
	s := must(log.Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer s.Close()
	state := must(s.StateSinceCheckpoint(ctx))
	state.SeenHashes = func() ([]uint64, error) { return s.SeenHashes(ctx) }
	asStored := checkpoint.WriteOptions{V2: true, RowGroupRows: 2, SidecarRows: 2}
	if last := must(checkpoint.Write(ctx, store, state, asStored)); last.ReusedBytes == 0 {
		t.Error("no sidecar was reused")
	}
	must(maintenance.CleanLog(ctx, log, maintenance.LogOptions{Now: time.Now().AddDate(0, 2, 0)}))
	checkTowns(t, store)
}

// The stored log ends with the turn of a replica that is gone, which must not hold these commits up either.
func TestRemovingASelectedPathWithASpaceCostsNoMore(t *testing.T) {
	type cost struct{ trips, requests int }
	remove := func(city string) (c cost) {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			store := storetest.Distant(storedTable(t, towns))
			committer := must(conflict.OpenCommitter(ctx, store, conflict.GroupOptions{}))
			defer committer.Close()
			txn := must(committer.Index().Begin(ctx))
			files := must(committer.Index().SelectFiles(ctx, txn, conflict.Read{SQL: fmt.Sprintf("city = '%s'", city)}))
			txn.Actions = []action.Action{files[0].Removal(new(int64(1)), true)}
			txn.Describe("DELETE", "test/1")
			trips, sent := store.Trips(func() { must(committer.Commit(ctx, txn)) })
			c = cost{trips, len(sent)}
		})
		return c
	}
	const fewTrips = 3 // a turn has twelve
	plain := remove("Rome")
	for _, city := range []string{"New York", "São Paulo"} {
		if got := remove(city); got != plain || got.trips > fewTrips {
			t.Errorf("a commit takes %+v in %s, and %+v in Rome", got, city, plain)
		}
	}
}
