package skipping

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/vectorized"
)

// The files listing_*_test.go test conflict.ListFiles through the public API, on the tables of real writers.

const testdata = "../../../testdata"

func TestListingAgreesWithAdds(t *testing.T) {
	logs := slices.Concat(
		corpus.Glob(t, "skipping", "*", "table", deltalog.Dir),
		must(filepath.Glob(filepath.Join(testdata, "writers", "*", deltalog.Dir))),
		must(filepath.Glob(filepath.Join(testdata, "stored", "*", "*", deltalog.Dir))))
	for _, log := range logs {
		dir := filepath.Dir(log)
		t.Run(filepath.Base(filepath.Dir(dir))+"/"+filepath.Base(dir), func(t *testing.T) {
			_, s := openSnapshot(t, dir)
			var adds []*action.Add
			for add, err := range s.Adds(t.Context()) {
				adds = append(adds, must(add, err))
			}
			files := list(t, s, predicate.Env{}, "true")
			compareListed(t, "true", files, adds)
			for _, file := range files {
				if file.Verdict != vectorized.All {
					t.Errorf("%s has the verdict %v, want All", file.Path, file.Verdict)
				}
			}
			for _, column := range s.Metadata.PartitionColumns {
				compareWithSelection(t, s, "`"+column+"` IS NULL")
				compareWithSelection(t, s, "`"+column+"` IS NOT NULL")
			}
		})
	}
}

func TestListingAgreesWithSelectFiles(t *testing.T) {
	const casesOfTable = 6
	for _, file := range corpus.Glob(t, "skipping", "*", "cases.jsonl") {
		dir := filepath.Dir(file)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			_, s := openSnapshot(t, filepath.Join(dir, "table"))
			cases := slices.DeleteFunc(corpus.SkippingCases(t, file), func(c corpus.SkippingCase) bool {
				return c.Error != nil
			})
			for some := range slices.Chunk(cases, len(cases)/casesOfTable+1) {
				compareWithSelection(t, s, some[0].Predicate)
			}
		})
	}
}

func TestDeletedRowsAndPartitionValuesWithColumnMapping(t *testing.T) {
	store, s := openSnapshot(t, filepath.Join(corpus.Dir(t, "skipping"), "ck_colmap_dv", "table"))
	column := must(must(s.Table()).Lookup("g"))
	openVectors := func(ctx context.Context, path string, _ bool) (deletionvector.File, error) {
		return store.Open(ctx, path)
	}
	const unknownRows = -1
	deleted := map[string]int64{} // by partition
	for _, file := range list(t, s, predicate.Env{}, "g = 1", "g IS NULL") {
		partition := "NULL"
		if value := file.PartitionValues[column.Physical[0]]; value != nil {
			partition = *value
		}
		rows, err := deletionvector.Load(
			t.Context(), file.DeletionVector, unknownRows, deletionvector.Limits{}, openVectors)
		if err != nil {
			t.Fatal(err)
		}
		deleted[partition] += rows.Cardinality()
	}
	want := map[string]int64{"1": 0, "NULL": 1}
	if !maps.Equal(deleted, want) {
		t.Errorf("got the deleted rows %v, want %v", deleted, want)
	}
}

func openSnapshot(t *testing.T, dir string) (logstore.Store, *deltalog.Snapshot) {
	store := must(logstore.OpenLocal(dir))
	t.Cleanup(func() { store.Close() })
	s := must(deltalog.Open(store, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{}))
	t.Cleanup(func() { s.Close() })
	return store, s
}

func readsOf(predicates []string) (reads []conflict.Read) {
	for _, sql := range predicates {
		reads = append(reads, conflict.Read{SQL: sql})
	}
	return reads
}

// list keeps the files beyond the loop, so they must not point into reused memory.
func list(t *testing.T, s *deltalog.Snapshot, env predicate.Env, predicates ...string) (files []conflict.ListedFile) {
	t.Helper()
	for file, err := range conflict.ListFiles(t.Context(), s, env, readsOf(predicates)...) {
		if err != nil {
			t.Fatalf("%q: %v", predicates, err)
		}
		files = append(files, file)
	}
	return files
}

func compareWithSelection(t *testing.T, s *deltalog.Snapshot, sql string) {
	t.Helper()
	txn := new(conflict.Transaction)
	if err := txn.ReadFrom(s); err != nil {
		t.Fatal(err)
	}
	adds, err := txn.SelectFiles(t.Context(), s, conflict.Read{SQL: sql})
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	compareListed(t, sql, list(t, s, predicate.Env{}, sql), adds)
}

func compareListed(t *testing.T, sql string, files []conflict.ListedFile, adds []*action.Add) {
	t.Helper()
	if len(files) != len(adds) {
		t.Fatalf("%s: got %d files, want %d", sql, len(files), len(adds))
	}
	for i, add := range adds {
		got := files[i]
		want := conflict.ListedFile{
			Path:                    add.Path,
			Size:                    add.Size,
			PartitionValues:         add.PartitionValues,
			DeletionVector:          add.DeletionVector,
			BaseRowID:               add.BaseRowID,
			DefaultRowCommitVersion: add.DefaultRowCommitVersion,
			Verdict:                 got.Verdict, // an add has none
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got\n%s\nwant\n%s", sql, must(json.Marshal(got)), must(json.Marshal(want)))
		}
	}
}
