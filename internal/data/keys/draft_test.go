package keys

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

func TestWhatIsKeptOfADraftServesOthersOnlyAfterItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "00000000-0000-4000-8000-000000000000.parquet"
		mem := arrowtest.Allocator(t)
		store := storetest.Distant(&storetest.Mem{})
		write := func(ids ...int) {
			column := arrayOf(mem, arrow.BinaryTypes.String, ids)
			defer column.Release()
			fields := []arrow.Field{{Name: "id", Type: column.DataType(), Nullable: true}}
			data := writeParquet(t, fields, []arrow.Array{column})
			contents := make([]byte, data.Len())
			if _, err := data.ReadAt(contents, 0); err != nil {
				t.Fatal(err)
			}
			if err := store.Put(t.Context(), name, contents); err != nil {
				t.Fatal(err)
			}
		}
		table, err := schema.Parse(
			`{"type":"struct","fields":[{"name":"id","type":"string","nullable":true,"metadata":{}}]}`, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		keys := arrayOf(mem, arrow.BinaryTypes.String, []int{1})
		defer keys.Release()
		cache := filecache.New(budget.New(0, 0).Rows)
		s, _ := searchFor(t, table, []string{"id"}, []arrow.Array{keys}, mem)
		s = NewSearch(s.set, SearchOptions{Schema: table, Source: rows.Source{Table: cache.Store(store)}, Cache: cache})
		wantRow := func(ctx context.Context, row int64) {
			if got, err := s.All(ctx, &action.Add{Path: name}); err != nil || len(got) != 1 || got[0].Row != row {
				t.Errorf("got %v, want row %d: %v", got, row, err)
			}
		}

		var failed, redo filecache.Draft
		write(1, 2)
		wantRow(failed.Reading(t.Context()), 0)
		write(2, 1)
		wantRow(redo.Reading(t.Context()), 1)
		redo.Commit()
		if trips, _ := store.Trips(func() { wantRow(t.Context(), 1) }); trips > 0 {
			t.Errorf("%d round trips after the commit", trips)
		}
	})
}
