package skipping

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var errThrottled = errors.New("slow down")

// failing returns a store that serves a file for some requests, and then fails.
func failing(store logstore.Store, name string, served int64, err error) logstore.Store {
	var requests atomic.Int64
	return storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if c.Name == name && requests.Add(1) > served {
			return storetest.Fail(err)
		}
		return nil
	})
}

func TestOnlyMissingFilesAreDeletedUnread(t *testing.T) {
	for _, fault := range []string{
		"missing", "empty", "cut off", "damaged pages", "archived", "archived once open", "no credentials", "linked",
	} {
		t.Run(fault, func(t *testing.T) {
			table, store := create(t, deltaskip.Definition{}, 2)
			name := falsify(t, table, store, edits{"nullCount": 0}, "Note").Path // so the footer doesn't suffice
			data, _, err := store.Get(t.Context(), name, 1<<20)
			check(t, err)
			direct := store
			switch fault {
			case "missing":
				err = store.Delete(t.Context(), name)
			case "empty":
				err = store.Put(t.Context(), name, nil)
			case "cut off":
				err = store.Put(t.Context(), name, data[:len(data)/2])
			case "damaged pages":
				clear(data[:int64(len(data))-leaf.FooterBytes(data)])
				err = store.Put(t.Context(), name, data)
			case "archived":
				store = failing(store, name, 0, logstore.ErrDenied)
			case "archived once open":
				store = failing(store, name, 1, logstore.ErrDenied)
			case "no credentials":
				store = failing(store, name, 0, fs.ErrNotExist)
			case "linked":
				store = failing(store, name, 0, logstore.ErrOutside)
			}
			check(t, err)
			const where = "ID < 20 AND Note IS NOT NULL"
			if fault != "missing" {
				wantRefused(t, store, where, name)
				check(t, direct.Delete(t.Context(), name)) // as the error advises
				store = direct
			}
			var warnings strings.Builder
			table = open(t, store, deltaskip.Options{Logger: slog.New(slog.NewTextHandler(&warnings, nil))})
			done, err := table.Delete(t.Context(), where)
			check(t, err)
			if !strings.Contains(warnings.String(), name) {
				t.Errorf("no warning names the file: %s", &warnings)
			}
			if !strings.Contains(warnings.String(), "can't be undone") { // the command offers a restore next
				t.Errorf("no warning says that a restore will fail: %s", &warnings)
			}
			if left := len(unchanged(t, table)); done.RowsDeleted != fileRows || left != fileRows {
				t.Errorf("%d rows were deleted, and %d are left", done.RowsDeleted, left)
			}
		})
	}
}

// wantRefused checks that each change by a predicate fails, names a file, and commits nothing.
func wantRefused(t *testing.T, store logstore.Store, where, file string) {
	for _, route := range routes {
		if strings.HasPrefix(route.name, "upsert") || strings.HasPrefix(route.name, "compact") {
			continue
		}
		table := open(t, store, deltaskip.Options{})
		before := table.Head().Version
		_, err := route.run(call{ctx: t.Context(), table: table, where: where})
		if err == nil || !strings.Contains(err.Error(), file) || table.Head().Version != before {
			t.Errorf("%s: %v", route.name, err)
		}
	}
}

func TestPartitionValuesDeleteForbiddenFiles(t *testing.T) {
	table, store := create(t, deltaskip.Definition{PartitionBy: []string{"Part"}}, 3)
	store = failing(store, firstFile(t, table).Path, 0, logstore.ErrDenied)
	done, err := open(t, store, deltaskip.Options{}).Delete(t.Context(), "Part = 0 OR ID < 0")
	if err != nil || done.RowsDeleted != 2*fileRows {
		t.Errorf("%d rows were deleted: %v", done.RowsDeleted, err)
	}
}

func TestOutageIsNoReasonToBelieveTheLog(t *testing.T) {
	for _, failure := range []error{errThrottled, io.ErrUnexpectedEOF, io.EOF} {
		for _, cacheBytes := range []int64{0, -1} {
			synctest.Test(t, func(t *testing.T) {
				table, store := create(t, deltaskip.Definition{}, 1)
				name := falsify(t, table, store, edits{"maxValues": 4}, "ID").Path
				for served := range int64(100) {
					table = open(t, failing(store, name, served, failure), deltaskip.Options{MaxCacheBytes: cacheBytes})
					_, err := table.Delete(t.Context(), "ID < 5")
					if err == nil {
						break
					}
					if !strings.Contains(err.Error(), name) {
						t.Errorf("the error doesn't name the file: %v", err)
					}
				}
				if left := len(unchanged(t, open(t, store, deltaskip.Options{}))); left != fileRows-5 {
					t.Errorf("%v: %d rows are left", failure, left)
				}
			})
		}
	}
}

func TestOneDenialIsNoReasonToBelieveTheLog(t *testing.T) {
	table, store := create(t, deltaskip.Definition{}, 1)
	name := falsify(t, table, store, edits{"maxValues": 4}, "ID").Path
	var denied atomic.Bool
	store = storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if c.Name == name && !denied.Swap(true) {
			return storetest.Fail(logstore.ErrDenied)
		}
		return nil
	})
	done, err := open(t, store, deltaskip.Options{}).Delete(t.Context(), "ID < 5")
	if err != nil || done.RowsDeleted != 5 {
		t.Errorf("%d rows were deleted: %v", done.RowsDeleted, err)
	}
}

func TestCostOfConfirming(t *testing.T) {
	const files = 8
	for where, want := range map[string]int{
		"true":                 0,
		"Part >= 0":            0,
		"Part >= 0 OR ID = 5":  0,
		"Part >= 2 OR ID < 80": files / 2,
		"ID >= 0":              files,
		"mine(ID) OR ID >= 0":  files,
	} {
		synctest.Test(t, func(t *testing.T) {
			_, store := create(t, deltaskip.Definition{PartitionBy: []string{"Part"}}, files)
			distant := storetest.Distant(store)
			table := open(t, distant, deltaskip.Options{})
			_, err := table.Count(t.Context(), deltaskip.Query{})
			check(t, err)
			time.Sleep(time.Second) // work in the background ends
			var done result
			trips, sent := distant.Trips(func() { done, err = table.Delete(t.Context(), where) })
			check(t, err)
			reads := 0
			for _, r := range sent {
				if strings.HasPrefix(r.Name, "part=") {
					reads++
				}
			}
			if done.FilesRemoved != files || reads != want || trips >= files {
				t.Errorf("%s: %d files removed, by %d reads in %d round trips", where, done.FilesRemoved, reads, trips)
			}
		})
	}
}

// The evaluator can't decide these rows, and the footer has no proof. The kernels confirm them.
func TestRowsConfirmBesideAnUnknownFunction(t *testing.T) {
	table, store := create(t, withVectors, 1)
	_, err := table.Delete(t.Context(), "ID >= 10")
	check(t, err)
	falsify(t, table, store, edits{"maxValues": 9}, "ID") // true for the live rows
	done, err := open(t, store, deltaskip.Options{}).Delete(t.Context(), "mine(ID) OR ID < 10")
	if err != nil || done.RowsDeleted != 10 || done.FilesRemoved != 1 {
		t.Errorf("%+v, %v", done, err)
	}
}

var withVectors = deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}

func TestMarkRowsAsksTheFooterBeforeItRemovesAFile(t *testing.T) {
	for _, tt := range []struct {
		name    string
		logged  int64
		failure error
		blind   bool
		want    int64 // numRecords of the new add; 0 if there is none
	}{
		{name: "true count", logged: fileRows},
		{name: "false count", logged: 7, want: fileRows},
		{name: "outage", logged: 7, failure: errThrottled, want: 7},
		{name: "forbidden file", logged: 7, failure: logstore.ErrDenied, want: 7},
		{name: "no way to open files", logged: 7, want: 7, blind: true},
		{name: "missing file", logged: 7, failure: logstore.ErrNotFound},
	} {
		synctest.Test(t, func(t *testing.T) {
			table, store := create(t, withVectors, 1)
			add := falsify(t, table, store, edits{"numRecords": tt.logged})
			txn, err := open(t, store, deltaskip.Options{}).Begin(t.Context())
			check(t, err)
			if tt.failure != nil {
				store = failing(store, add.Path, 0, tt.failure)
			}
			engine := conflict.Engine{Open: conflict.OpenFrom(store)}
			if tt.blind {
				engine.Open = nil
			}
			actions, _, err := engine.MarkRows(t.Context(), txn, add, deletionvector.Range(0, tt.logged))
			check(t, err)
			var got int64
			if marked, ok := actions[len(actions)-1].(*deltaskip.Add); ok {
				got, _ = colstats.Statistics(marked.Stats).NumRecords()
			}
			if got != tt.want {
				t.Errorf("%s: the file stays with %d rows, want %d", tt.name, got, tt.want)
			}
		})
	}
}
