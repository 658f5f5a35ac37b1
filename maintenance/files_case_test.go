package maintenance_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/commit/notice"
	"github.com/deltaskip/deltaskip/maintenance"
)

func addAt(path string) *action.Add {
	return &action.Add{Path: path, PartitionValues: map[string]*string{}, Size: 1, DataChange: true}
}

func TestNameThatDiffersOnlyInCaseStays(t *testing.T) {
	withVector := addAt("data.parquet")
	withVector.DeletionVector = &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: "aB" + strings.Repeat("0", 20), SizeInBytes: 1, Cardinality: 1,
	}
	vector, _, err := deletionvector.Path(withVector.DeletionVector)
	if err != nil {
		t.Fatal(err)
	}
	needed := map[string]action.Action{ // by the name that a walk shows
		"p=us/a.parquet":              addAt("p=US/a.parquet"),
		"B.PARQUET":                   addAt("b.parquet"),
		"p=zürich/c.parquet":          addAt("p=Z%C3%9CRICH/c.parquet"),
		"p=a%3ab/d.parquet":           addAt("p=A%253AB/d.parquet"),
		"p=u\u0308/e.parquet":         addAt("p=Ü/e.parquet"),
		"p=us/f.parquet":              addAt("s3://bucket/table/p=US/f.parquet"),
		"_change_data/p=us/g.parquet": &action.CDC{Path: "_change_data/p=US/g.parquet", Size: 1},
		strings.ToUpper(vector):       withVector,
	}
	garbage := []string{"p=us/other.parquet", "p=zurich/c.parquet"}
	others := []string{"Metadata/v1.json", "inner/_DELTA_LOG/0.json", "inner/h.parquet"}
	table := newTable(t, nil)
	for _, name := range slices.Concat(garbage, others) {
		table.put(name)
	}
	var actions []action.Action
	for name, a := range needed {
		table.put(name)
		actions = append(actions, a)
	}
	table.at(start.Add(10 * day))
	table.commit(actions...)
	if got := table.unused(maintenance.FilesOptions{}); !slices.Equal(got, garbage) {
		t.Errorf("unused: %q, want %q", got, garbage)
	}
}

func TestCaseIsIgnoredUntilTheDeletionButProvesNoOwner(t *testing.T) {
	ctx := t.Context()
	table := newTable(t, nil)
	names := []string{"announced", "committed", "removed"}
	for _, name := range names {
		table.put(name)
	}
	table.commit(addAt("REMOVED"))
	table.commit(table.remove("REMOVED"))
	table.at(start.Add(10 * day))
	u, err := findWhateverTheName(ctx, table.log, maintenance.FilesOptions{Now: table.now})
	if err != nil {
		t.Fatal(err)
	}
	if kept := namesOf(u.Kept); !slices.Equal(kept, names) {
		t.Errorf("kept: %q, want %q", kept, names)
	}
	table.commit(addAt("COMMITTED"))
	if _, err := notice.Post(ctx, table.store, notice.Keep, []string{"ANNOUNCED"}); err != nil {
		t.Fatal(err)
	}
	if n, _, err := u.Delete(ctx); n != 1 || err != nil || table.has("removed") {
		t.Errorf("%d files were deleted, %v; want only the removed one", n, err)
	}
}
