package maintenance_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

// findWhateverTheName is FindUnused without the rule for people's files. So no test of another rule passes only because
// its files have short names.
func findWhateverTheName(
	ctx context.Context, log *deltalog.Log, o maintenance.FilesOptions,
) (*maintenance.Unused, error) {
	u, err := maintenance.FindUnused(ctx, log, o)
	if err == nil {
		u.IncludeForeign()
		u.Files = append(u.Files, u.Kept...)
		slices.SortFunc(u.Files, func(a, b logstore.Entry) int { return cmp.Compare(a.Name, b.Name) })
	}
	return u, err
}

// unused returns the names of the files that no version needs.
func (t *testTable) unused(o maintenance.FilesOptions) (names []string) {
	t.t.Helper()
	o.Now = t.now
	u, err := findWhateverTheName(context.Background(), t.log, o)
	if err != nil {
		t.t.Fatal(err)
	}
	for _, e := range u.Files {
		names = append(names, e.Name)
	}
	return names
}

// Files come and go, some before their commit and some without one. Those of a version from the last week are never
// deleted, and all others are at last.
func TestFilesOfRetainedVersionsStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := newTable(t, nil)
		table.put("f0")
		var orphans []string
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			table.at(table.now.Add(
				rapid.SampledFrom([]time.Duration{time.Minute, 5 * time.Hour, day, 8 * day}).Draw(t, "pause")))
			newest := table.versions[len(table.versions)-1]
			switch rapid.SampledFrom([]string{
				"commit", "commit", "remove", "orphan", "restore", "checkpoint", "clean", "delete",
			}).Draw(t, "step") {
			case "commit":
				table.put(fmt.Sprintf("f%d", len(table.versions)))
				table.commit()
			case "remove":
				table.put(fmt.Sprintf("f%d", len(table.versions)))
				table.commit(table.remove(rapid.SampledFrom(newest.files).Draw(t, "file")))
			case "orphan":
				orphans = append(orphans, fmt.Sprintf("p=1/orphan%d", len(orphans)))
				table.put(orphans[len(orphans)-1])
			case "restore": // an old file becomes a part of the table again
				then := table.versions[table.newestAt(table.now.Add(-7*day))]
				table.put(fmt.Sprintf("f%d", len(table.versions)))
				table.commit(&action.Add{
					Path: rapid.SampledFrom(then.files).Draw(t, "file"), PartitionValues: map[string]*string{}, Size: 1,
					DataChange: true,
				})
			case "checkpoint":
				if _, err := maintenance.Checkpoint(t.Context(), table.log,
					maintenance.CheckpointOptions{Now: table.now}); err != nil {
					t.Fatal(err)
				}
			case "clean":
				if _, err := maintenance.CleanLog(t.Context(), table.log,
					maintenance.LogOptions{Now: table.now}); err != nil {
					t.Fatal(err)
				}
			case "delete":
				u, err := findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{Now: table.now})
				if err != nil {
					t.Fatal(err)
				}
				if n, _, err := u.Delete(t.Context()); err != nil || n != int64(len(u.Files)) {
					t.Fatalf("%d of %d files deleted: %v", n, len(u.Files), err)
				}
			}
			for _, v := range table.versions[table.newestAt(table.now.Add(-7*day)):] {
				for _, name := range v.files {
					if !table.has(name) {
						t.Fatalf("%s is gone, and a version of %v needs it", name, v.at)
					}
				}
			}
		}
		table.at(table.now.Add(8 * day))
		for _, name := range orphans {
			if table.has(name) && !slices.Contains(table.unused(maintenance.FilesOptions{}), name) {
				t.Errorf("%s is never deleted", name)
			}
		}
	})
}

// Only files that left the table wait, and not those whose deletion vector was replaced.
func TestRemovedFilesWait(t *testing.T) {
	table := newTable(t, nil)
	for _, name := range []string{"f1", "f2", "orphan"} {
		table.put(name)
	}
	add := func(path string) *action.Add {
		return &action.Add{Path: path, PartitionValues: map[string]*string{}, Size: 1, DataChange: true}
	}
	table.commit(add("f1"), add("f2"))
	table.at(table.now.Add(day))
	marked := add("f2")
	marked.DeletionVector = &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: "ab^-aqEH.-t@S}K{vb[*k^", SizeInBytes: 1, Cardinality: 1,
	}
	table.commit(table.remove("f1"), table.remove("f2"), marked)
	removed := table.now
	for _, tt := range []struct {
		after time.Duration
		want  int
	}{{time.Hour, 1}, {7*day - time.Hour, 1}, {8 * day, 0}} {
		u, err := findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{Now: removed.Add(tt.after)})
		if err != nil {
			t.Fatal(err)
		}
		if until := removed.Add(7 * day); u.Waiting != tt.want ||
			tt.want > 0 && !u.WaitUntil.Equal(until.Truncate(time.Millisecond)) {
			t.Errorf("after %v, %d files wait until %v, want %d until %v",
				tt.after, u.Waiting, u.WaitUntil, tt.want, until)
		}
	}
}

// Names are compared as writers mean them, and only files of the table's data count.
func TestUnusedFilesAreThoseOfTheTable(t *testing.T) {
	table := newTable(t, nil)
	vector := &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: "ab^-aqEH.-t@S}K{vb[*k^", SizeInBytes: 1, Cardinality: 1,
	}
	kept := []string{
		// In use.
		"p=a b/f", "p=a%20b/g", "p=ä/f", "x/y", "own", "ab/deletion_vector_d2c639aa-8816-431a-aaf6-d3fe2512ff61.bin",
		"old/part", "sub/deep/x",
		// In doubt: a writer may have logged p=a%20b/f without escaping it.
		"p=a%2520b/f",
		// Not the table's.
		"_hidden/x", ".x", "metadata/v1.json", "p=1/_x", "other/data", "other/_delta_log/00000000000000000000.json",
		"other/deep/data", "_p/x",
	}
	gone := []string{"_change_data/cdc", "_p=1/f", "deletion_vector_1.bin", "f", "p=1/f", "p=a+b/f"}
	for _, name := range slices.Concat(kept, gone) {
		table.put(name)
	}
	var adds []action.Action
	for _, path := range []string{
		"p=a%20b/f", "p=a%2520b/g", "p=%C3%A4/f", "./x//y", "s3://bucket/table/old/part", "file:/data/t/sub/deep/x",
	} {
		adds = append(adds, &action.Add{Path: path, PartitionValues: map[string]*string{}, Size: 1, DataChange: true})
	}
	adds[0].(*action.Add).DeletionVector = vector
	table.commit(adds...)
	table.commit(&action.Metadata{
		ID: "t", Format: action.Format{Provider: "parquet"}, PartitionColumns: []string{"_p"},
		SchemaString: `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}},` +
			`{"name":"_p","type":"long","nullable":true,"metadata":{}}]}`,
	})
	if young := table.unused(maintenance.FilesOptions{}); young != nil {
		t.Errorf("files of today would be deleted: %q", young)
	}
	table.at(table.now.Add(30 * day))
	own := []action.Action{&action.Add{Path: "own"}, &action.CDC{Path: "_change_data/x"}}
	got := table.unused(maintenance.FilesOptions{InUse: func() []action.Action { return own }})
	slices.Sort(gone)
	if !slices.Equal(got, gone) {
		t.Errorf("would delete %q\nwant         %q", got, gone)
	}
}

// A plan may be old when it is carried out.
func TestFilesThatWereCommittedSinceAreKept(t *testing.T) {
	table := newTable(t, nil)
	table.put("f1")
	table.put("x")
	table.at(table.now.Add(30 * day))
	u, err := findWhateverTheName(t.Context(), table.log, maintenance.FilesOptions{Now: table.now})
	if err != nil || len(u.Files) != 2 {
		t.Fatalf("%+v, %v", u, err)
	}
	table.commit()
	if n, _, err := u.Delete(t.Context()); n != 1 || err != nil || !table.has("f1") || table.has("x") {
		t.Errorf("%d files deleted, %v", n, err)
	}
}
