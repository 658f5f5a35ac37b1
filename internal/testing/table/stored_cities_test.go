package table

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A cityRow is a row of testdata/stored/f8d93563/cities.
type cityRow struct {
	N, ID int64
	City  string
}

// selectedFolders opens a table, and returns the folder of each file that a read selects.
func selectedFolders(t *testing.T, store logstore.Store, where string) (folders []string) {
	t.Helper()
	_, files, err := openQuiet(t, store, deltaskip.Options{}).BeginWhere(t.Context(), deltaskip.Read{SQL: where})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		folders = append(folders, path.Dir(f.Add.Path))
	}
	return folders
}

func TestUnescapedFoldersOfAnEarlierRelease(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "f8d93563/cities")
	table := openQuiet(t, store, deltaskip.Options{})
	must(deltaskip.AppendRows(ctx, table, []cityRow{{50, 5, "Zürich"}}))
	must(table.Delete(ctx, "id = 2"))
	must(table.Compact(ctx, deltaskip.CompactOptions{}))
	if got := selectedFolders(t, store, "city = 'Zürich'"); !slices.Equal(got, []string{"city=Z%25C3%25BCrich"}) {
		t.Errorf("the compaction has left files in %v", got)
	}
	expired := maintenance.FilesOptions{Now: time.Now().AddDate(10, 0, 0)}
	unused := must(maintenance.FindUnused(ctx, deltalog.Open(store, deltalog.Options{}), expired))
	if n, _, err := unused.Delete(ctx); err != nil || n < 5 {
		t.Errorf("the vacuum has deleted %d files: %v", n, err)
	}
	var got []cityRow
	table = openQuiet(t, store, deltaskip.Options{})
	for row, err := range deltaskip.ScanRows[cityRow](ctx, table, deltaskip.Where("true")) {
		got = append(got, must(row, err))
	}
	slices.SortFunc(got, func(a, b cityRow) int { return int(a.ID - b.ID) })
	want := []cityRow{{10, 1, "Zürich"}, {30, 3, "Zürich"}, {40, 4, "東京"}, {50, 5, "Zürich"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCheckpointOfAnEarlierReleaseWithoutTheKey(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "f8d93563/cities")
	check := func(when string) {
		t.Helper()
		for _, where := range []string{"id = 4", "id > 1 AND n > 30", "id > 3 OR city = 'Rome'"} {
			if got := selectedFolders(t, store, where); !slices.Equal(got, []string{"city=東京"}) {
				t.Errorf("%s, %s selects %v", when, where, got)
			}
		}
	}
	check("as stored")
	onlyStructs := map[string]string{"delta.checkpoint.writeStatsAsJson": "false"}
	must(openQuiet(t, store, deltaskip.Options{}).SetProperties(ctx, onlyStructs))
	must(maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}), maintenance.CheckpointOptions{}))
	check("in the next checkpoint")
}
