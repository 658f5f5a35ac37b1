package verify

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
)

// falseTables lists the tables that do have false statistics.
var falseTables = map[string][]string{
	// These were edited on purpose.
	"conflicts/stats_empty_file/table": {"numRecords"},
	"skipping/malformed_b/table":       {"maxValues.b", "maxValues.id", "minValues.id", "nullCount.b", "numRecords"},
	// The logged minimum is 4 ms after the first row.
	"golden/delta-rs/issue_1374": {"minValues.timestamp"},
	// The log has statistics of a column that no file has.
	"golden/kernel-rs/parsed-stats": {"nullCount.ts_col"},
	// Polars 1.44 wrote a false minimum into the footer, and the conversion copied it.
	"command/1720-false-footer-confirms-a-delete/t": {"minValues.amount"},
}

// unreadableTables adds to [corpus.Unreadable].
var unreadableTables = corpus.Failures{
	"bugs/47-side-file-missing":                     "no such file",
	"bugs/56-parquet-with-its-middle-cut-out":       "corrupt parquet file",
	"bugs/64-decompression-bomb":                    "MaxPageBytes",
	"bugs/70-unknown-reader-feature":                "frobnicate",
	"golden/delta-spark/table-with-dv-special-char": "FOLDER_WITH_SPECIAL_CHAR",
}

// Invariant 1.
func TestOnlyFalseTablesRaiseAlarms(t *testing.T) {
	checkTablesIn(t, filepath.Join("..", "..", "..", "testdata"))
	for _, dir := range corpus.Each(t,
		"conflicts", "skipping", "branches", "bugs", "command", "golden", "reports", "writers", "writes",
	) {
		checkTablesIn(t, dir)
	}
}

func checkTablesIn(t *testing.T, root string) {
	tables := 0
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "_delta_log" {
			return err
		}
		tables++
		if allcases.Includes(4, tables) {
			dir := filepath.Dir(path)
			t.Run(corpus.Name(dir), func(t *testing.T) { checkTable(t, dir) })
		}
		return fs.SkipDir
	})
	if err != nil || tables == 0 {
		t.Errorf("%s: %d tables, %v", root, tables, err)
	}
}

func checkTable(t *testing.T, dir string) {
	store, err := logstore.OpenLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	failures := corpus.Unreadable
	if unreadableTables[corpus.Name(dir)] != "" {
		failures = unreadableTables
	}
	found, err := falseStatisticsIn(t, store)
	if failures.Expected(t, dir, err) {
		return
	}
	if want := falseTables[corpus.Name(dir)]; !slices.Equal(found, want) {
		t.Errorf("found %q, want %q", found, want)
	}
}

func falseStatisticsIn(t *testing.T, store logstore.Store) (names []string, _ error) {
	report, err := verifyStore(t.Context(), t, store, Options{})
	if err != nil {
		return nil, err
	}
	for _, f := range report.Unreadable {
		if !errors.Is(f.Err, logstore.ErrNotFound) { // many tables have only a log
			return nil, fmt.Errorf("%s: %w", f.Path, f.Err)
		}
	}
	for _, f := range report.False {
		path := []string{string(f.Statistic)}
		if f.Column != nil {
			path = append(path, f.Column.Path...)
		}
		names = append(names, strings.Join(path, "."))
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
