package skipping

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/records"
)

// Each kind of query meets each false bound and null count. Invariant 1 of package scan.
func TestQueriesReturnOnlyMatchingRows(t *testing.T) {
	for seed := range allcases.Share(1, 8) {
		random := rand.New(rand.NewPCG(uint64(seed), 2))
		for _, f := range falsehoodsAt(5 + random.Int64N(10)) {
			if f.column == "" {
				continue
			}
			d := drawDefinition(random)
			t.Run(fmt.Sprintf("%s/%v", f.where, f.edits), func(t *testing.T) {
				table, store := create(t, d, 3)
				_, err := table.Delete(t.Context(), "ID = 1")
				check(t, err)
				falsify(t, table, store, f.edits, strings.Split(f.column, ".")...)
				checkQueries(t, open(t, store, deltaskip.Options{}), f)
			})
		}
	}
}

// checkQueries wants exactly the matching rows, because these falsehoods claim that all rows of their file match.
func checkQueries(t *testing.T, table *deltaskip.Table, f falsehood) {
	ctx := t.Context()
	var want int64
	var allKeys []struct{ ID int64 }
	for id := range int64(3 * fileRows) {
		allKeys = append(allKeys, struct{ ID int64 }{id})
		if f.matches(id) && id != 1 {
			want++
		}
	}
	keys, err := records.Batch(allKeys)
	check(t, err)
	defer keys.Release()
	wantRows := func(how string, rows iter.Seq2[row, error], count int64, err error) {
		check(t, err)
		var n int64
		for r, err := range rows {
			check(t, err)
			n++
			if !f.matches(r.ID) {
				t.Errorf("%s: row %d doesn't match", how, r.ID)
			}
		}
		if n != want || count != want {
			t.Errorf("%s: %d rows, and a count of %d, want %d", how, n, count, want)
		}
	}
	for how, q := range map[string]deltaskip.Query{
		"plain":        {Where: f.where},
		"with a limit": {Where: f.where, Limit: want + 1, Ordered: true},
		"with keys":    {Where: f.where, Keys: keys},
		"at a version": {Where: f.where, Version: new(table.Head().Version)},
	} {
		count, err := table.Count(ctx, q)
		wantRows(how, deltaskip.ScanRows[row](ctx, table, q), count, err)
		if q.Version != nil {
			continue
		}
		_, err = table.Transact(ctx, func(tx *deltaskip.Tx) error {
			count, err := tx.Count(ctx, q)
			wantRows(how+" in a transaction", deltaskip.ScanRowsIn[row](ctx, tx, q), count, err)
			return nil
		})
		check(t, err)
	}
}

func TestPartitionValuesSpareACountItsFiles(t *testing.T) {
	table, store := create(t, deltaskip.Definition{PartitionBy: []string{"Part"}}, 3)
	store = failing(store, firstFile(t, table).Path, 0, logstore.ErrDenied)
	table = open(t, store, deltaskip.Options{})
	for _, where := range []string{"Part = 0", "Part = 0 OR ID < 0"} {
		if n, err := table.Count(t.Context(), deltaskip.Where(where)); n != 2*fileRows || err != nil {
			t.Errorf("%s: %d rows, %v", where, n, err)
		}
	}
}

// delta-rs 1.8.0 logs a null count of 0, and no bounds, for a column without Parquet statistics.
func TestFalseNullCountsOfTypesWithoutBounds(t *testing.T) {
	type flagged struct {
		ID   int64
		Flag *bool
		Blob []byte
	}
	rows := []flagged{{0, new(true), []byte("a")}, {ID: 1}, {2, new(false), []byte("b")}}
	forms := []string{"commit", "delta.checkpoint.writeStatsAsJson", "delta.checkpoint.writeStatsAsStruct"}
	for _, form := range forms {
		for _, column := range []string{"Flag", "Blob"} {
			var d deltaskip.Definition
			if form != "commit" {
				d.Properties = map[string]string{form: "false"}
			}
			store := new(storetest.Mem)
			table, err := deltaskip.CreateFor[flagged](t.Context(), store, d, deltaskip.Options{})
			check(t, err)
			_, err = deltaskip.AppendRows(t.Context(), table, rows)
			check(t, err)
			falsify(t, table, store, edits{"nullCount": 0}, column)
			if form != "commit" {
				log := deltalog.Open(store, deltalog.Options{})
				_, err := maintenance.Checkpoint(t.Context(), log, maintenance.CheckpointOptions{})
				check(t, err)
			}
			n, err := open(t, store, deltaskip.Options{}).Count(t.Context(), deltaskip.Where(column+" IS NULL"))
			if n != 1 || err != nil {
				t.Errorf("%s, %s: %d rows, %v", form, column, n, err)
			}
		}
	}
}
