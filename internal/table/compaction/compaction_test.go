package compaction_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// contents returns the rows of a table as text, in the order of its files, and the files.
func contents(t testing.TB, store logstore.Store, tracking bool) (all []string, files []*action.Add) {
	t.Helper()
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	stored, err := datafile.NewStored(s.Protocol, s.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		copied := *add
		files = append(files, &copied)
		for r, err := range stored.Read(t.Context(), rows.Source{Table: store}, add,
			datafile.ReadOptions{Tracking: tracking}) {
			if err != nil {
				t.Fatal(err)
			}
			for i := range int(r.NumRows()) {
				text := ""
				for _, c := range r.Columns() {
					text += c.ValueStr(i) + " "
				}
				if tracking {
					text += fmt.Sprint(r.IDs.Value(i), r.CommitVersions.Value(i))
				}
				all = append(all, strings.TrimSpace(text))
			}
		}
	}
	return all, files
}

// sameRows compares rows, in any order.
func sameRows(t testing.TB, got, want []string) {
	t.Helper()
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if !slices.Equal(got, want) {
		t.Errorf("got %d rows, want %d: %v\n%v", len(got), len(want), got, want)
	}
}

func rowsOf(t testing.TB, text string, fields ...arrow.Field) arrow.RecordBatch {
	t.Helper()
	batch, err := parseRows(text, fields...)
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func parseRows(text string, fields ...arrow.Field) (arrow.RecordBatch, error) {
	batch, _, err :=
		array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema(fields, nil), strings.NewReader(text))
	return batch, err
}

var idField = arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64}

var partField = arrow.Field{Name: "p", Type: arrow.BinaryTypes.String, Nullable: true}

// appendMany creates a table, and appends rows in small files to it.
func appendMany(t testing.TB, store logstore.Store, d definition.Options, files int) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Create(t.Context(), store, arrow.NewSchema([]arrow.Field{idField, partField}, nil), d,
		deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	for i := range files {
		// Ids jump up and down, so that sorting them makes a difference.
		batch := rowsOf(t, fmt.Sprintf(`[{"id": %d, "p": "a"}, {"id": %d, "p": null}, {"id": %d, "p": "a"}]`,
			i*37%100, 1000+i, 2000-i), idField, partField)
		if _, err := table.Append(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

// TestCompactMergesThePartitions checks that the rows stay, that a dry run and a second compaction change nothing, and
// what is committed. Invariant 1.
func TestCompactMergesThePartitions(t *testing.T) {
	store := &storetest.Mem{}
	table := appendMany(t, store, definition.Options{PartitionBy: []string{"p"}}, 8)
	before, old := contents(t, store, false)
	o := deltaskip.CompactOptions{DryRun: true, Files: datafile.Options{Allocator: arrowtest.Allocator(t)}}
	planned, err := table.Compact(t.Context(), o)
	if err != nil || len(planned.Groups) != 2 || planned.Groups[0].Files != 8 || planned.Version != -1 {
		t.Fatalf("planned %+v, %v", planned, err)
	}
	if _, files := contents(t, store, false); len(files) != len(old) {
		t.Fatalf("a dry run changed the table: %d files", len(files))
	}
	o.DryRun = false
	got, err := table.Compact(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	after, files := contents(t, store, false)
	sameRows(t, after, before)
	if len(files) != 2 || got.FilesRemoved != 16 || got.FilesAdded != 2 || got.Commits != 1 || got.Rows != 24 ||
		got.Version != table.Head().Version || got.FilesLeft != 0 {
		t.Errorf("%d files are left: %+v", len(files), got)
	}
	if again, err := table.Compact(t.Context(), o); err != nil || again.Version != -1 || len(again.Groups) > 0 {
		t.Errorf("the second time: %+v, %v", again, err)
	}
}

// TestCompactSortsByClusteringColumns: the new files have ranges of their own.
func TestCompactSortsByClusteringColumns(t *testing.T) {
	store := &storetest.Mem{}
	table := appendMany(t, store, definition.Options{ClusterBy: []string{"id"}}, 20)
	before, _ := contents(t, store, false)
	if _, err := table.Compact(t.Context(),
		deltaskip.CompactOptions{Files: datafile.Options{Allocator: arrowtest.Allocator(t)}}); err != nil {
		t.Fatal(err)
	}
	after, _ := contents(t, store, false)
	sameRows(t, after, before)
	last := -1
	for _, row := range after {
		var id int
		if _, err := fmt.Sscan(row, &id); err != nil || id < last {
			t.Fatalf("%s comes after %d: %v", row, last, err)
		}
		last = id
	}
}

// TestCompactKeepsRowIDs compacts a table with row tracking twice. Invariant 2.
func TestCompactKeepsRowIDs(t *testing.T) {
	for _, cluster := range [][]string{nil, {"id"}} {
		store := &storetest.Mem{}
		d := definition.Options{ClusterBy: cluster, Properties: map[string]string{"delta.enableRowTracking": "true"}}
		table := appendMany(t, store, d, 5)
		want, _ := contents(t, store, true)
		for range 2 {
			if got, err := table.Compact(t.Context(), deltaskip.CompactOptions{}); err != nil || got.FilesAdded != 1 {
				t.Fatalf("got %+v, %v", got, err)
			}
			got, _ := contents(t, store, true)
			sameRows(t, got, want)
			if _, err := table.Append(t.Context(),
				rowsOf(t, `[{"id": 5000, "p": "new"}]`, idField, partField)); err != nil {
				t.Fatal(err)
			}
			want, _ = contents(t, store, true)
		}
	}
}

// TestCompactRefuses checks that what can't be compacted is refused before anything is written.
func TestCompactRefuses(t *testing.T) {
	for _, tt := range []struct {
		properties map[string]string
		where      string
		says       string
	}{
		{nil, "id = 1", "id is not a partition column"},
		{nil, "q = 1", "q"},
		{map[string]string{"delta.enableIcebergCompatV1": "true"}, "", "Iceberg"},
	} {
		store := &storetest.Mem{}
		table := appendMany(t, store, definition.Options{PartitionBy: []string{"p"}}, 2)
		if tt.properties != nil {
			txn, err := table.Begin(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			changed := *txn.Metadata
			changed.Configuration = tt.properties
			protocol, err := feature.ProtocolFor(&changed, txn.Protocol)
			if err != nil {
				t.Fatal(err)
			}
			txn.Actions = append(txn.Actions, protocol, &changed)
			if _, err := table.Commit(t.Context(), txn); err != nil {
				t.Fatal(err)
			}
		}
		for _, dry := range []bool{true, false} {
			_, err := table.Compact(t.Context(), deltaskip.CompactOptions{Where: tt.where, DryRun: dry})
			if err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("%s: got %v, want %s", tt.where, err, tt.says)
			}
		}
	}
}

// TestCanceledCompactionLeavesNothing cancels a compaction at any of its files. Invariant 3.
func TestCanceledCompactionLeavesNothing(t *testing.T) {
	store, dir := newLocal(t)
	table := appendMany(t, store, definition.Options{PartitionBy: []string{"p"}}, 6)
	before := dataFiles(t, dir)
	for at := 1; at <= 12; at++ {
		ctx, cancel := context.WithCancel(t.Context())
		_, err := table.Compact(ctx, deltaskip.CompactOptions{Progress: func(p deltaskip.CompactProgress) {
			if p.FilesDone == at {
				cancel()
			}
		}})
		cancel()
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("at file %d: got %v", at, err)
		}
		if after := dataFiles(t, dir); !slices.Equal(after, before) {
			t.Errorf("at file %d: %v are left", at, after)
		}
	}
}

// TestDroppedGroupsLeaveNothing changes one of two partitions while both are compacted, for a committer that then
// commits the other one. Invariant 3.
func TestDroppedGroupsLeaveNothing(t *testing.T) {
	store, dir := newLocal(t)
	other := appendMany(t, store, definition.Options{PartitionBy: []string{"p"}}, 6)
	o := deltaskip.Options{}
	o.Commit.PartialCompaction = true
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	before := dataFiles(t, dir)
	got, err := table.Compact(t.Context(), deltaskip.CompactOptions{Workers: 1,
		Progress: func(p deltaskip.CompactProgress) {
			if p.FilesDone == p.Files {
				if _, err := other.Delete(t.Context(), "id = 1000"); err != nil { // in partition NULL
					t.Error(err)
				}
			}
		}})
	if err != nil || got.FilesRemoved != 6 || got.FilesLeft != 6 || got.FilesAdded != 1 || len(got.Conflicts) > 0 {
		t.Errorf("got %+v, %v", got, err)
	}
	if after := dataFiles(t, dir); len(after) != len(before)+1 {
		t.Errorf("%d data files, and %d before one partition was merged", len(after), len(before))
	}
}

func newLocal(t testing.TB) (store *logstore.Local, dir string) {
	t.Helper()
	dir = t.TempDir()
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store, dir
}

// dataFiles returns the names of the data files in a folder.
func dataFiles(t testing.TB, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(name, ".parquet") && !strings.Contains(name, "_delta_log") {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestAnOvertakenCompactionStartsOver(t *testing.T) {
	store := &storetest.Mem{}
	properties := map[string]string{"delta.enableDeletionVectors": "true"}
	other := appendMany(t, store, definition.Options{Properties: properties}, 3)
	table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	var want []string
	got, err := table.Compact(t.Context(), deltaskip.CompactOptions{Progress: func(deltaskip.CompactProgress) {
		if want != nil {
			return
		}
		if _, err := other.Compact(t.Context(), deltaskip.CompactOptions{}); err != nil {
			t.Error(err)
		}
		if _, err := other.Append(t.Context(), rowsOf(t, `[{"id": -1}]`, idField)); err != nil {
			t.Error(err)
		}
		want, _ = contents(t, store, false)
	}})
	all, files := contents(t, store, false)
	if err != nil || got.FilesRemoved != 2 || got.FilesLeft != 0 || len(got.Groups) != 1 || len(files) != 1 {
		t.Errorf("got %+v, %v, and %d files", got, err, len(files))
	}
	sameRows(t, all, want)
}

// The second attempt keeps automatic compactions out, so it also merges the small files that arrive meanwhile.
func TestASecondAttemptStaysWithinItsPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const manyFiles = 20 // more than an automatic compaction leaves alone
		store := &storetest.Mem{}
		properties := map[string]string{"delta.enableDeletionVectors": "true"}
		other := appendMany(t, store, definition.Options{PartitionBy: []string{"p"}, Properties: properties}, manyFiles)
		appendToA := func(files int) {
			for range files {
				row := rowsOf(t, `[{"id": -1, "p": "a"}]`, idField, partField)
				if _, err := other.Append(t.Context(), row); err != nil {
					t.Error(err)
				}
			}
		}
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()
		var want []string
		overtaken := false
		interfere := func(p deltaskip.CompactProgress) {
			switch {
			case p.FilesDone != p.Files:
			case !overtaken:
				overtaken = true
				if _, err := other.Compact(t.Context(), deltaskip.CompactOptions{Where: "p = 'a'"}); err != nil {
					t.Error(err)
				}
				appendToA(4)
			default:
				appendToA(manyFiles)
				want, _ = contents(t, store, false)
				time.Sleep(5 * time.Second)
			}
		}
		o := deltaskip.CompactOptions{Where: "p = 'a'", TargetBytes: 12_000, Progress: interfere}
		got, err := table.Compact(t.Context(), o)
		if err != nil || got.Commits != 2 || got.FilesRemoved != 5+manyFiles || got.FilesAdded != 2 {
			t.Errorf("got %+v, %v", got, err)
		}
		all, files := contents(t, store, false)
		sameRows(t, all, want)
		untouched := slices.DeleteFunc(files, func(f *action.Add) bool { return f.PartitionValues["p"] != nil })
		if len(untouched) != manyFiles {
			t.Errorf("the other partition has %d files, not %d", len(untouched), manyFiles)
		}
	})
}
