package datafile

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
)

// otherStatistics are the tables whose statistics differ from ours, and why.
var otherStatistics = map[string]string{
	"delta-1.2.1-only-struct-stats":       "a column that the files lack",
	"conflicts/stats_":                    "changed by hand",
	"skipping/malformed_":                 "changed by hand",
	"kernel-rs/parsed-stats":              "changed by hand",
	"delta-rs/delta-0.8.0":                "changed by hand",
	"delta-spark/variant-stats":           "bounds of variants",
	"table_failed_last_checkpoint_update": "bounds of booleans",
	"delta-rs/http_requests":              "local times in a column of instants",
	"delta-rs/issue_1374":                 "local times in a column of instants",
	"delta-rs/table_with_edge_timestamps": "old dates by Spark's old calendar",
	"corpus/bugs/":                        "changed by hand",
	"corpus/writers/delta-rs-1.5.1-map":   "faults of that writer",
	"corpus/writers/delta-rs-1.6.3-":      "faults of that writer",
	"corpus/writers/delta-rs-numbers":     "faults of that writer",
}

// TestStatisticsOfManyTables compares our statistics with those of all data files that the shared corpora have. Tables
// are added to the corpora, and some writers have faults, so it allows one difference in a hundred files.
func TestStatisticsOfManyTables(t *testing.T) {
	compared, different, tables := 0, 0, 0
	for _, dir := range corpus.Each(t, "golden", "conflicts", "skipping", "writers", "bugs") {
		err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() || d.Name() != "_delta_log" {
				return err
			}
			for folder := range otherStatistics {
				if strings.Contains(filepath.ToSlash(name), folder) {
					return fs.SkipDir
				}
			}
			if tables++; !allcases.Includes(10, tables) {
				return fs.SkipDir
			}
			t.Run(corpus.Name(filepath.Dir(name)), func(t *testing.T) {
				for _, f := range writtenFiles(t, filepath.Dir(name)) {
					same, ok := compareStatistics(t, f)
					if ok {
						compared++
					}
					if ok && !same {
						different++
					}
				}
			})
			return fs.SkipDir
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if t.Logf("%d files were compared, %d differ", compared, different); compared < 2000 && allcases.Wanted() {
		t.Errorf("only %d files were compared", compared)
	}
	if different*allcases.Share(10, 100) > compared { // a share may have all the tables that differ
		t.Errorf("%d of %d files have other statistics", different, compared)
	}
}

// compareStatistics reports whether the statistics of a data file are those in the log. ok is false if the log has
// no statistics to compare.
func compareStatistics(t *testing.T, f writtenFile) (same, ok bool) {
	t.Helper()
	name, err := action.FileName(f.add.Path)
	if err != nil || f.add.Stats == "" ||
		strings.Contains(strings.ReplaceAll(f.add.Stats, " ", ""), `"tightBounds":false`) {
		return false, false
	}
	got, err := f.table.AddFile(t.Context(), f.store, name, FileOptions{PartitionValues: logical(f)})
	if errors.Is(err, logstore.ErrNotFound) {
		return false, false
	}
	if err != nil {
		t.Log(err)
		return false, true
	}
	want, ours := parse(t, f.add.Stats), parse(t, got.Stats)
	if _, ok := want.(map[string]any)["tightBounds"]; !ok { // not all writers write what is the default
		delete(ours.(map[string]any), "tightBounds")
	}
	diff := cmp.Diff(want, ours, roundedTimes, zeros)
	if diff != "" {
		t.Logf("%s:\n%s", f.add.Path, diff)
	}
	return diff == "", true
}
