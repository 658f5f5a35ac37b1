package skipping

import (
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
)

// withLostVector returns a table of four files in two partitions. The first file has a deletion vector, which a fault
// has hit. stats are edits of that file's statistics for ID. repair takes the fault back.
func withLostVector(
	t *testing.T, fault string, stats edits, feed bool,
) (_ logstore.Store, repair func() logstore.Store) {
	d := deltaskip.Definition{PartitionBy: []string{"Part"}}
	d.Properties = map[string]string{"delta.enableDeletionVectors": "true"}
	if feed {
		d.Properties["delta.enableChangeDataFeed"] = "true"
	}
	table, store := create(t, d, 4)
	_, err := table.Delete(t.Context(), "ID = 2")
	check(t, err)
	name, _, err := deletionvector.Path(falsify(t, table, store, stats, "ID").DeletionVector)
	check(t, err)
	data, _, err := store.Get(t.Context(), name, 1<<20)
	check(t, err)
	intact := string(data)
	repair = func() logstore.Store {
		check(t, store.Put(t.Context(), name, []byte(intact)))
		return store
	}
	switch fault {
	case "missing":
		check(t, store.Delete(t.Context(), name))
	case "damaged":
		check(t, store.Put(t.Context(), name, []byte(intact[:len(intact)-4]+"oops")))
	case "cut off":
		check(t, store.Put(t.Context(), name, []byte(intact[:len(intact)/2])))
	case "forbidden":
		return failing(store, name, 0, logstore.ErrDenied), repair
	case "throttled":
		return failing(store, name, 0, errThrottled), repair
	case "broken off":
		return failing(store, name, 1, io.ErrUnexpectedEOF), repair
	}
	return store, repair
}

func TestOnlyWholeFilesGoWithoutTheirVectors(t *testing.T) {
	const (
		refused = -1
		live    = 4*fileRows - 1
	)
	faults := map[string]bool{
		"missing": true, "damaged": true, "cut off": true, "forbidden": true,
		"throttled": false, "broken off": false,
	}
	cases := []struct {
		where string
		stats edits
		want  int64 // deleted rows, if the fault lasts
	}{
		{where: "true", want: live},
		{where: "Part = 0", want: 2*fileRows - 1},
		{where: "ID < 25", want: 24},
		{where: "ID < 20", stats: edits{"maxValues": nil}, want: 19},
		{where: "ID IN (0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,50)", want: 20},
		{where: "ID = 3", want: refused},
		{where: "ID < 20 AND ID <> 2", want: refused},
		{where: "ID < 5", stats: edits{"maxValues": 4}, want: refused},
	}
	for i, fault := range slices.Sorted(maps.Keys(faults)) {
		for j, tt := range cases {
			for k, route := range routes {
				if !allcases.Includes(len(faults), i+j+k) { // each case meets each route, with one of the faults
					continue
				}
				deletes := strings.HasPrefix(route.name, "delete") || strings.HasPrefix(route.name, "overwrite")
				if !deletes && route.name != "update" {
					continue
				}
				want := tt.want
				if !faults[fault] || !deletes {
					want = refused
				}
				synctest.Test(t, func(t *testing.T) {
					store, repair := withLostVector(t, fault, tt.stats, false)
					var warnings strings.Builder
					table := open(t, store, deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&warnings, nil))})
					done, err := route.run(call{ctx: t.Context(), table: table, where: tt.where})
					got := done.RowsDeleted
					if err != nil {
						got = refused
					}
					left := unchanged(t, open(t, repair(), deltaskip.Options{}))
					if got != want || int64(len(left)) != live-max(want, 0) || left[2] {
						t.Errorf("%s, %s, %s: %d rows went, and %d are left: %v",
							fault, route.name, tt.where, got, len(left), err)
					}
					if warned := strings.Contains(warnings.String(), "deletion vector"); warned != (err == nil) {
						t.Errorf("%s, %s, %s: the warnings are %q", fault, route.name, tt.where, &warnings)
					}
				})
			}
		}
	}
}

func TestWarningOfALostVectorDoesNotHideThatOfALostFile(t *testing.T) {
	store, _ := withLostVector(t, "missing", nil, false)
	var warnings strings.Builder
	table := open(t, store, deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&warnings, nil))})
	_, files, err := table.BeginWhere(t.Context(), deltaskip.Read{SQL: "ID = 70"})
	check(t, err)
	check(t, store.Delete(t.Context(), files[0].Path))
	_, err = table.Delete(t.Context(), "ID < 100")
	check(t, err)
	for _, warning := range []string{"without its deletion vector", "only the log's statistics"} {
		if strings.Count(warnings.String(), warning) != 1 {
			t.Errorf("want %q once:\n%s", warning, &warnings)
		}
	}
}

func TestLostVectorDoesNotMatterIfNoRowMatches(t *testing.T) {
	store, _ := withLostVector(t, "missing", edits{"maxValues": nil}, false)
	done, err := open(t, store, deltaskip.Options{}).Delete(t.Context(), "ID > 70")
	if err != nil || done.RowsDeleted != 9 {
		t.Errorf("%d rows were deleted: %v", done.RowsDeleted, err)
	}
}

// Change data would have to leave out the row that was deleted before.
func TestChangeDataNeedsTheVector(t *testing.T) {
	store, _ := withLostVector(t, "missing", nil, true)
	table := open(t, store, deltaskip.Options{})
	_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		if _, err := tx.Delete(t.Context(), "ID < 20"); err != nil {
			return err
		}
		_, err := tx.Update(t.Context(), "ID = 50", setMark)
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "writing change data") {
		t.Errorf("want a failure of the change data: %v", err)
	}

	done, err := table.Delete(t.Context(), "ID < 20") // writes none, so readers of the feed need the vector
	check(t, err)
	var failure error
	for _, err := range table.Changes(t.Context(), deltaskip.ChangeQuery{From: done.Version}) {
		failure = err
	}
	if failure == nil {
		t.Error("the feed has rows that it can't know")
	}
}

func TestTransactionsDropLostDataFiles(t *testing.T) {
	table, store := create(t, deltaskip.Definition{}, 2)
	check(t, store.Delete(t.Context(), firstFile(t, table).Path))
	c := call{ctx: t.Context(), table: open(t, store, deltaskip.Options{})}
	done, err := c.transact(func(tx *deltaskip.Tx) (result, error) { return tx.Delete(c.ctx, "ID < 20") })
	if err != nil || done.RowsDeleted != fileRows {
		t.Errorf("%d rows were deleted: %v", done.RowsDeleted, err)
	}
}

func TestMarkRowsNeedsNoVectorForAWholeFile(t *testing.T) {
	for _, fault := range []string{"missing", "damaged", "throttled"} {
		for _, marked := range []int64{0, fileRows - 1, fileRows} {
			synctest.Test(t, func(t *testing.T) {
				store, _ := withLostVector(t, fault, nil, false)
				table := open(t, store, deltaskip.Options{})
				txn, err := table.Begin(t.Context())
				check(t, err)
				engine := conflict.Engine{Open: conflict.OpenFrom(store)}
				rows := deletionvector.Range(0, marked)
				actions, _, err := engine.MarkRows(t.Context(), txn, firstFile(t, table), rows)
				removes := marked == fileRows && fault != "throttled"
				if removes != (err == nil) || removes != (len(actions) == 1) {
					t.Errorf("%s, %d rows: %d actions: %v", fault, marked, len(actions), err)
				}
			})
		}
	}
}
