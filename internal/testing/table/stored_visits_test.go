package table

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A visitRow is a row of testdata/stored/e7d19af8/visits, 8ac1ba84/gap and 301e33d8/mapped.
type visitRow struct {
	ID   int64
	City string
	At   time.Time
}

func checkVisits(t *testing.T, store logstore.Store, want ...visitRow) {
	t.Helper()
	var got []visitRow
	table := openQuiet(t, store, deltaskip.Options{})
	for row, err := range deltaskip.ScanRows[visitRow](t.Context(), table, deltaskip.Where("true")) {
		got = append(got, must(row, err))
	}
	slices.SortFunc(got, func(a, b visitRow) int { return int(a.ID - b.ID) })
	same := func(a, b visitRow) bool { return a.ID == b.ID && a.City == b.City && a.At.Equal(b.At) }
	if !slices.EqualFunc(got, want, same) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func copyVisits(t *testing.T, name string) (_ logstore.Store, dir string) {
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(root+"/testdata/stored/"+name)); err != nil {
		t.Fatal(err)
	}
	store := must(logstore.OpenLocal(dir))
	t.Cleanup(func() { store.Close() })
	return store, dir
}

func TestStoredFoldersWithEscapedSpaces(t *testing.T) {
	ctx := t.Context()
	store, dir := copyVisits(t, "e7d19af8/visits")
	summer := time.Date(2026, 7, 1, 12, 30, 0, 0, time.UTC)
	winter := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	stored := []visitRow{{1, "Le Mans", summer}, {3, "Le Mans", summer}, {4, "a%20b", winter}}
	checkVisits(t, store, stored...)

	table := openQuiet(t, store, deltaskip.Options{})
	added := visitRow{6, "Le Mans", summer}
	must(deltaskip.AppendRows(ctx, table, []visitRow{added}))
	must(table.Delete(ctx, "id = 1"))
	must(table.Compact(ctx, deltaskip.CompactOptions{}))
	expired := maintenance.FilesOptions{Now: time.Now().AddDate(200, 0, 0)} // the retention is a century
	unused := must(maintenance.FindUnused(ctx, deltalog.Open(store, deltalog.Options{}), expired))
	if _, _, err := unused.Delete(ctx); err != nil {
		t.Fatal(err)
	}
	checkVisits(t, store, stored[1], stored[2], added)

	var folders []string
	for _, name := range must(fs.Glob(os.DirFS(dir), "city=*/*/part-*")) {
		folders = append(folders, path.Dir(name))
	}
	want := []string{"city=Le%20Mans/at=2026-07-01%2012%3A30%3A00", "city=a%2520b/at=2026-01-01%2000%3A00%3A00"}
	if !slices.Equal(folders, want) {
		t.Errorf("the vacuum has left files in %q, want %q", folders, want)
	}
}

func TestStoredLogWithAGap(t *testing.T) {
	ctx := t.Context()
	store, dir := copyVisits(t, "8ac1ba84/gap")
	at := time.Date(2026, 7, 1, 12, 30, 0, 0, time.UTC)
	stored := []visitRow{{2, "Lima", at}, {4, "Graz", at}, {5, "Cork", at}}
	checkVisits(t, store, stored...)

	table := openQuiet(t, store, deltaskip.Options{})
	const oldest = 4
	for version := range int64(oldest + 1) {
		n, err := table.Count(ctx, deltaskip.Query{Version: &version})
		if (err == nil) != (version == oldest) || err == nil && n != 2 {
			t.Errorf("version %d has %d rows: %v", version, n, err)
		}
	}

	must(table.Delete(ctx, "id = 2"))
	expired := maintenance.LogOptions{Now: time.Now().AddDate(200, 0, 0)}
	must(maintenance.CleanLog(ctx, deltalog.Open(store, deltalog.Options{}), expired))
	checkVisits(t, store, stored[1:]...)
	if _, err := fs.Stat(os.DirFS(dir), deltalog.CommitName(1)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the commit before the gap is still there: %v", err)
	}
}

func TestStoredUpgradeToColumnMapping(t *testing.T) {
	ctx := t.Context()
	store, _ := copyVisits(t, "301e33d8/mapped")
	at := time.Date(2026, 7, 1, 12, 30, 0, 0, time.UTC)
	table := openQuiet(t, store, deltaskip.Options{})
	beforeRename := int64(2)
	query := deltaskip.Where("town = 'Lima'")
	query.Version = &beforeRename
	if n := must(table.Count(ctx, query)); n != 1 {
		t.Errorf("the old name finds %d rows, want 1", n)
	}

	if n := must(table.Count(ctx, deltaskip.Where("city IS NULL"))); n != 1 {
		t.Errorf("%d rows have no city, want 1", n)
	}

	must(table.Delete(ctx, "city IS NULL"))
	added := visitRow{4, "Cork", at}
	must(deltaskip.AppendRows(ctx, table, []visitRow{added}))
	checkVisits(t, store, visitRow{2, "Graz", at}, added)
}
