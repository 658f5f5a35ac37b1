package change_test

import (
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestChangesOfASiftedFile(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	const rows = 1_100_000
	random := rand.New(rand.NewPCG(1, 1))
	list := make([]row, rows)
	for i := range list {
		list[i] = row{2 * int64(i), random.Int64(), random.Int64N(1 << 62)}
	}
	table := create(t, &storetest.Mem{}, ways["rewriting"])
	appendRows(t, table, list...)
	_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "true"})
	if err != nil || len(files) != 1 || files[0].Size <= filecache.MaxHeld {
		t.Fatalf("want one large file, got %v, %v", files, err)
	}

	result, err := table.Update(t.Context(), "id < 10", plus(1))
	if err != nil || result.RowsReplaced != 5 {
		t.Fatalf("the update returned %+v, %v", result, err)
	}
	for _, c := range []struct {
		where string
		want  int64
	}{{"id = 101", 0}, {"id < 20", 10}, {"id < 30", 5}, {"true", rows - 15}} {
		result, err := table.Delete(t.Context(), c.where)
		if err != nil || result.RowsDeleted != c.want {
			t.Fatalf("deleting where %s returned %+v, %v, want %d rows", c.where, result, err, c.want)
		}
	}
}
