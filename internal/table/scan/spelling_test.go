package scan_test

import (
	"fmt"
	"iter"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

type job struct {
	Queue, ID int64
	Payload   string
}

const jobs = 30_000

// jobTable returns a table with one file of 2 MB, which is sorted by the given key.
func jobTable(t *testing.T, key string) *storetest.Mem {
	store := &storetest.Mem{}
	d := deltaskip.Definition{
		Properties: map[string]string{"deltaskip.keys": key, "delta.enableDeletionVectors": "true"},
	}
	table, err := deltaskip.CreateFor[job](t.Context(), store, d, deltaskip.Options{NoMaintenance: true})
	must(t, err)
	defer table.Close()
	random := rand.NewChaCha8([32]byte{})
	rows := make([]job, jobs)
	for i := range rows {
		var noise [64]byte
		_, _ = random.Read(noise[:])
		rows[i] = job{Queue: 7, ID: int64(i), Payload: fmt.Sprintf("%x", noise)}
	}
	_, err = deltaskip.AppendRows(t.Context(), table, rows)
	must(t, err)
	return store
}

// A cost is the result of a call, and what it has read of data files.
type cost struct {
	rows            string
	requests, bytes int64
}

// A use makes a call for the rows of a query, and describes them.
type use func(*testing.T, *deltaskip.Table, deltaskip.Query) string

// costOf makes a call on a distant copy of a table, after a lookup of its last row.
func costOf(t *testing.T, original *storetest.Mem, call use, q deltaskip.Query) (c cost) {
	stored := &storetest.Mem{}
	for e, err := range original.Walk(t.Context(), func(string) bool { return false }) {
		must(t, err)
		data, _, err := original.Get(t.Context(), e.Name, e.Size)
		must(t, err)
		must(t, stored.Put(t.Context(), e.Name, data))
	}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{NoMaintenance: true, NoChecksums: true})
		must(t, err)
		defer table.Close()
		query(t, table, byKeys(t, "id", jobs-1))
		_, sent := store.Trips(func() { c.rows = call(t, table, q) })
		for _, r := range sent {
			if strings.HasSuffix(r.Name, ".parquet") && (r.Op == storetest.ReadAt || r.Op == storetest.Open) {
				c.requests++
				c.bytes += r.Bytes
			}
		}
	})
	return c
}

func idsIn(t *testing.T, rows iter.Seq2[job, error]) string {
	var found []int64
	for row, err := range rows {
		must(t, err)
		found = append(found, row.ID)
	}
	slices.Sort(found)
	return fmt.Sprint(found)
}

func query(t *testing.T, table *deltaskip.Table, q deltaskip.Query) string {
	return idsIn(t, deltaskip.ScanRows[job](t.Context(), table, q))
}

func queryInTransaction(t *testing.T, table *deltaskip.Table, q deltaskip.Query) (rows string) {
	_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		rows = idsIn(t, deltaskip.ScanRowsIn[job](t.Context(), tx, q))
		return nil
	})
	must(t, err)
	return rows
}

func update(t *testing.T, table *deltaskip.Table, q deltaskip.Query) string {
	if q.Keys != nil { // an update takes no keys, and should cost what reading them does
		return query(t, table, q)
	}
	var found []int64
	_, err := table.UpdateWith(t.Context(), q.Where, func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		found = append(found, old.Column(1).(*array.Int64).Values()...)
		return old, nil
	}, deltaskip.ChangeOptions{Args: q.Args})
	must(t, err)
	return fmt.Sprint(found)
}

func remove(t *testing.T, table *deltaskip.Table, q deltaskip.Query) string {
	var result deltaskip.ChangeResult
	var err error
	if q.Keys != nil {
		result, err = table.DeleteKeys(t.Context(), q.Keys)
	} else {
		result, err = table.DeleteWith(t.Context(), q.Where, deltaskip.ChangeOptions{Args: q.Args})
	}
	must(t, err)
	return fmt.Sprint(result.RowsDeleted)
}

var uses = map[string]use{"query": query, "transaction": queryInTransaction, "update": update, "delete": remove}

func byKeys(t *testing.T, key string, ids ...int64) deltaskip.Query {
	var rows []struct{ Queue, ID int64 }
	for _, id := range ids {
		rows = append(rows, struct{ Queue, ID int64 }{7, id})
	}
	batch, err := records.Batch(rows)
	must(t, err)
	if key == "id" {
		batch = array.NewRecordBatch(arrow.NewSchema(batch.Schema().Fields()[1:], nil), batch.Columns()[1:], -1)
	}
	return deltaskip.Query{Keys: batch}
}

// spellings returns predicates for some ascending ids.
func spellings(ids []int64) []deltaskip.Query {
	all := []deltaskip.Query{deltaskip.Where("id IN (?)", ids), deltaskip.Where("id % 1 = 0 AND id IN (?)", ids)}
	for _, form := range []string{"id = %d", "%d = id", "id BETWEEN %d AND %[1]d"} {
		var arms []string
		for _, id := range ids {
			arms = append(arms, fmt.Sprintf(form, id))
		}
		all = append(all, deltaskip.Where(strings.Join(arms, " OR ")))
	}
	first, last := ids[0], ids[len(ids)-1]
	if last-first == int64(len(ids)-1) {
		all = append(all, deltaskip.Where("id BETWEEN ? AND ?", first, last))
		all = append(all, deltaskip.Where("? < id AND NOT id > ?", first-1, last))
	}
	return all
}

func TestTheSpellingDoesNotDecideTheCost(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		key      string
		declared bool
	}{{"id", true}, {"queue,id", true}, {"id", false}} {
		stored := jobTable(t, tt.key)
		if !tt.declared {
			table := open(t, stored)
			_, err := table.UnsetProperties(t.Context(), "deltaskip.keys")
			must(t, err)
			table.Close()
		}
		for _, shape := range []struct{ ids, gap int64 }{{1, 1}, {20, 1}, {3, 5000}} {
			ids := []int64{random.Int64N(jobs / 2)}
			for i := range shape.ids - 1 {
				ids = append(ids, ids[i]+1+random.Int64N(shape.gap))
			}
			for name, call := range uses {
				want := costOf(t, stored, call, byKeys(t, tt.key, ids...))
				if want.rows != fmt.Sprint(ids) && want.rows != fmt.Sprint(len(ids)) || want.bytes == 0 {
					t.Fatalf("%v, %s of the keys %v: %+v", tt, name, ids, want)
				}
				for _, q := range allcases.Sample(4, spellings(ids)) {
					if tt.key != "id" {
						q.Where = "queue = 7 AND (" + q.Where + ")"
					}
					if got := costOf(t, stored, call, q); got != want {
						t.Errorf("%v, %s of %.60s: %+v, and by Keys %+v", tt, name, q.Where, got, want)
					}
				}
			}
		}
	}
}

func TestALimitEndsTheReading(t *testing.T) {
	stored := jobTable(t, "id")
	for where, want := range map[string]string{
		"": "[0]", "id >= 9000": "[9000]", "id % 20000 = 19999": "[19999]", "length(payload) > 1": "[0]",
	} {
		got := costOf(t, stored, query, deltaskip.Query{Where: where, Limit: 1, Ordered: true})
		if got.rows != want || got.bytes > 100<<10 {
			t.Errorf("%q: %+v, want %s", where, got, want)
		}
	}
}

func TestStatsTellHowRowsWereSelected(t *testing.T) {
	table := open(t, jobTable(t, "id"))
	for where, want := range map[string]bool{"id = 5": true, "id < 1": false} {
		r, err := table.Reader(t.Context(), deltaskip.Where(where))
		must(t, err)
		for r.Next() {
		}
		if s := r.Stats(); s.ByKeys != want || s.Rows.Kept != 1 || s.Bytes == 0 {
			t.Errorf("%s: %#v", where, s)
		}
		r.Release()
	}
}

func TestACacheFolderMayBeDeletedOrImpossible(t *testing.T) {
	stored := jobTable(t, "id")
	dir := filepath.Join(t.TempDir(), "pages")
	synctest.Test(t, func(t *testing.T) {
		o := deltaskip.Options{CacheDir: dir, NoMaintenance: true}
		table, err := deltaskip.Open(t.Context(), storetest.Distant(stored), o)
		must(t, err)
		must(t, os.RemoveAll(dir))
		query(t, table, byKeys(t, "id", 5))
		table.Close()
		kept, err := filepath.Glob(filepath.Join(dir, "*.blocks"))
		if len(kept) == 0 {
			t.Fatalf("the folder has no pages: %v", err)
		}

		var said strings.Builder
		o.Logger = slog.New(slog.NewTextHandler(&said, nil))
		o.CacheDir = filepath.Join(kept[0], "below a file")
		table, err = deltaskip.Open(t.Context(), storetest.Distant(stored), o)
		must(t, err)
		defer table.Close()
		if got := query(t, table, byKeys(t, "id", 5)); got != "[5]" || !strings.Contains(said.String(), "CacheDir") {
			t.Errorf("found %s, and the log has %q", got, said.String())
		}
	})
}

// No page excludes the key, and no index fits into memory, so each lookup reads the whole column.
func TestTheCacheFolderKeepsWholeColumnsOfKeys(t *testing.T) {
	stored := jobTable(t, "")
	key, err := records.Batch([]struct{ Payload string }{{"8"}})
	must(t, err)
	o := deltaskip.Options{CacheDir: t.TempDir(), MaxCacheBytes: -1, NoMaintenance: true}
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(stored)
		table, err := deltaskip.Open(t.Context(), store, o)
		must(t, err)
		defer table.Close()
		var read [2]int64
		for i := range read {
			_, sent := store.Trips(func() { query(t, table, deltaskip.Query{Keys: key}) })
			for _, r := range sent {
				read[i] += r.Bytes
			}
		}
		if read[0]-read[1] < 1<<20 {
			t.Errorf("the lookups have read %v bytes", read)
		}
	})
}
