package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

const roundTrip = 50 * time.Millisecond

// openDistant opens a table in a store where each request takes a round trip. It needs a bubble.
func openDistant(t *testing.T, store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	t.Helper()
	o.OnError = func(err error) { t.Error(err) }
	table, err := deltaskip.Open(t.Context(), storetest.Faulty(store, func(storetest.Call) storetest.Fault {
		time.Sleep(roundTrip)
		return nil
	}), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func user(t testing.TB, id int, name string) arrow.RecordBatch {
	return rowsOf(t, fmt.Sprintf(`[{"id":%d,"name":%q}]`, id, name), userRows.Fields()...)
}

// manyUsers makes a table of 20 files with 10 rows each. Every file has small and large ids.
func manyUsers(t *testing.T, properties ...string) logstore.Store {
	t.Helper()
	store := &storetest.Mem{}
	d := definition.Options{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
	for _, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		d.Properties[name] = cmp.Or(value, "true")
	}
	table, err := deltaskip.Create(t.Context(), store, userRows, d, deltaskip.Options{NoMaintenance: true})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	for f := range 20 {
		var rows []string
		for i := range 10 {
			rows = append(rows, fmt.Sprintf(`{"id":%d,"name":"old"}`, 20*i+f))
		}
		if _, err := table.Append(t.Context(),
			rowsOf(t, "["+strings.Join(rows, ",")+"]", userRows.Fields()...)); err != nil {
			t.Fatal(err)
		}
	}
	return store
}

const writeSerializable = "delta.isolationLevel=WriteSerializable"

// Under WriteSerializable, a commit ignores blind appends. An upsert must still replace a row that another process
// appended before the call.
func TestUpsertSeesAnEarlierAppendOfAnotherProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := manyUsers(t, writeSerializable)
		table := openDistant(t, store, deltaskip.Options{})
		must(table.Upsert(t.Context(), user(t, 1, "first"), "id"))
		must(openDistant(t, store, deltaskip.Options{}).Append(t.Context(), user(t, 500, "appended")))
		result := must(table.Upsert(t.Context(), user(t, 500, "new"), "id"))
		rows := contents(t, store)
		if result.RowsUpdated != 1 || result.Attempts != 1 || len(rows) != 201 || !slices.Contains(rows, "500 new") {
			t.Errorf("%+v, and the table has %v", result, rows)
		}
	})
}

// Writing a data file takes a round trip and some processor time, so the callers of one group return one by one.
func TestAppendersInALoopStayOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var files atomic.Int64
		table := openDistant(t, storetest.Faulty(manyUsers(t), func(c storetest.Call) storetest.Fault {
			if strings.HasPrefix(c.Name, "part-") {
				time.Sleep(3*time.Millisecond + time.Duration(files.Add(1)%64)*100*time.Microsecond)
			}
			return nil
		}), deltaskip.Options{NoMaintenance: true})
		began := time.Now()
		var callers sync.WaitGroup
		for c := range 64 {
			callers.Go(func() {
				for range 10 {
					must(table.Append(t.Context(), user(t, c, "new")))
				}
			})
		}
		callers.Wait()
		if trips := time.Since(began) / roundTrip; trips > 25 || files.Load() < 640 {
			t.Errorf("%d files took %d round trips", files.Load(), trips)
		}
	})
}

func TestUpsertTakesTwoRoundTrips(t *testing.T) {
	for _, property := range []string{
		"delta.enableDeletionVectors", "delta.enableChangeDataFeed", "delta.enableRowTracking", writeSerializable,
	} {
		t.Run(property, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				table := openDistant(t, manyUsers(t, property), deltaskip.Options{})
				if _, _, err := table.BeginWhere(t.Context(), conflict.Read{SQL: "id = 1"}); err != nil {
					t.Fatal(err)
				}
				// Old rows, rows that an upsert wrote, and new keys.
				for i, id := range []int{100, 101, 120, 100, 100, 500, 500, 7, 8, 9, 10, 11} {
					began := time.Now()
					if _, err := table.Upsert(t.Context(), user(t, id, "new"), "id"); err != nil {
						t.Fatal(err)
					}
					want := 2 * roundTrip
					if i == 0 {
						want += 2 * roundTrip // all 20 files are opened at once, and then read at once
					}
					if took := time.Since(began); took != want {
						t.Errorf("upsert %d took %v, want %v", i, took, want)
					}
				}
			})
		})
	}
}

func TestCallersInALoopStayOneGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := manyUsers(t)
		table := openDistant(t, store, deltaskip.Options{})
		var callers sync.WaitGroup
		for c := range 100 {
			callers.Go(func() {
				for round := range 5 {
					time.Sleep(time.Duration(c) * 10 * time.Microsecond) // the way back to the next call
					if _, err := table.Upsert(t.Context(), user(t, c, fmt.Sprint("round", round)), "id"); err != nil {
						t.Error(err)
					}
				}
			})
		}
		callers.Wait()
		rows := strings.Join(contents(t, store), ",")
		if versions := table.Head().Version - 20; versions > 6 || strings.Count(rows, "round4") != 100 ||
			strings.Count(rows, "old") != 100 {
			t.Errorf("%d versions, and the rows %s", versions, rows)
		}
	})
}

func TestBadCallFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &storetest.Mem{}
		usersTable(t, store, "true").Close()
		table := openDistant(t, store, deltaskip.Options{})
		numbered := func(id int) func(context.Context) error {
			o := change.UpsertOptions{
				Keys: []string{"id"}, Actions: []action.Action{&action.Txn{AppID: "feed", Version: 1}},
			}
			return func(ctx context.Context) error {
				_, err := table.UpsertWith(ctx, o, user(t, id, "numbered"))
				return err
			}
		}
		upsert := func(batch arrow.RecordBatch) func(context.Context) error {
			return func(ctx context.Context) error { _, err := table.Upsert(ctx, batch, "id"); return err }
		}
		var callers sync.WaitGroup
		for _, c := range []struct {
			call  func(context.Context) error
			fails string
		}{
			{numbered(4), ""},
			{upsert(user(t, 1, "x")), ""},
			{upsert(rowsOf(t, `[{"name":"x"}]`, userRows.Fields()...)), "a NULL equals no row"},
			{
				upsert(rowsOf(t, `[{"id":2,"age":1}]`, userRows.Field(0),
					arrow.Field{Name: "age", Type: arrow.PrimitiveTypes.Int8})), "age",
			},
			{upsert(brokenBatch{user(t, 2, "x")}), "broken"},
			{numbered(5), "already"},
			{func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
				defer cancel()
				began := time.Now()
				err := upsert(user(t, 6, "left"))(ctx)
				if time.Since(began) != time.Millisecond {
					t.Errorf("the caller left after %v", time.Since(began))
				}
				return err
			}, "not committed"},
			{func(ctx context.Context) error { _, err := table.Upsert(ctx, user(t, 7, "x"), "nope"); return err },
				"no column nope"},
			{upsert(user(t, 3, "y")), ""},
		} {
			callers.Go(func() {
				if err := c.call(t.Context()); (err == nil) != (c.fails == "") ||
					err != nil && !strings.Contains(err.Error(), c.fails) {
					t.Errorf("%v, want %q", err, c.fails)
				}
			})
			time.Sleep(time.Microsecond)
		}
		callers.Wait()
		if got := strings.Join(contents(t, store), ", "); got != "1 x, 2 b, 3 y, 4 numbered" {
			t.Errorf("the table has %s", got)
		}
		table.Close()
		if err := upsert(user(t, 1, "x"))(t.Context()); !errors.Is(err, conflict.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

// groupBehind makes a call that keeps the queue busy, and lets other calls arrive behind it. trouble is called for each
// later request to the store. groupBehind returns the errors of the other calls.
func groupBehind(
	t *testing.T, store logstore.Store, trouble func(storetest.Call) storetest.Fault,
	calls ...func(*deltaskip.Table) error,
) []error {
	t.Helper()
	usersTable(t, store, "true").Close()
	var troubled atomic.Bool
	table, err := deltaskip.Open(t.Context(), storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if time.Sleep(roundTrip); troubled.Load() {
			return trouble(c)
		}
		return nil
	}), deltaskip.Options{NoChecksums: true, NoMaintenance: true, OnError: func(error) {}})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	errs := make([]error, len(calls))
	var callers sync.WaitGroup
	for i, call := range calls {
		callers.Go(func() {
			time.Sleep(time.Duration(i+1) * time.Microsecond)
			errs[i] = call(table)
		})
	}
	if _, err := table.Upsert(t.Context(), user(t, 9, "first"), "id"); err != nil {
		t.Error(err)
	}
	troubled.Store(true)
	callers.Wait()
	return errs
}

func TestSlowGroupGoesOnWithoutACallerThatLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &storetest.Mem{}
		slow := func(storetest.Call) storetest.Fault { time.Sleep(3 * time.Second); return nil }
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		errs := groupBehind(t, store, slow,
			func(table *deltaskip.Table) error { _, err := table.Upsert(ctx, user(t, 1, "left"), "id"); return err },
			func(table *deltaskip.Table) error {
				_, err := table.Upsert(t.Context(), user(t, 2, "x"), "id")
				return err
			})
		got := strings.Join(contents(t, store), ", ")
		if !errors.Is(errs[0], context.DeadlineExceeded) || errs[1] != nil || got != "1 a, 2 x, 3 c, 9 first" {
			t.Errorf("%v, and the table has %s", errs, got)
		}
	})
}

func TestAppendDoesNotWaitForASlowGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slowVectors := func(c storetest.Call) storetest.Fault {
			if strings.HasSuffix(c.Name, ".bin") {
				time.Sleep(time.Minute)
			}
			return nil
		}
		var took time.Duration
		errs := groupBehind(t, &storetest.Mem{}, slowVectors,
			func(table *deltaskip.Table) error {
				_, err := table.Upsert(t.Context(), user(t, 1, "x"), "id")
				return err
			},
			func(table *deltaskip.Table) error {
				time.Sleep(10 * time.Second)
				began := time.Now()
				_, err := table.Append(t.Context(), user(t, 7, "y"))
				took = time.Since(began)
				return err
			})
		if err := errors.Join(errs...); err != nil || took > time.Second+2*roundTrip {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// TestAnswersOfAGroupAreTrueIfTheStoreFails fails one request of a group after the other.
func TestAnswersOfAGroupAreTrueIfTheStoreFails(t *testing.T) {
	for n, failed := int64(1), true; failed; n++ {
		synctest.Test(t, func(t *testing.T) {
			store := &storetest.Mem{}
			var requests atomic.Int64
			errs := groupBehind(t, store, func(storetest.Call) storetest.Fault {
				if requests.Add(1) == n {
					return storetest.Fail(errors.New("broken"))
				}
				return nil
			},
				func(table *deltaskip.Table) error {
					_, err := table.Upsert(t.Context(), user(t, 1, "x"), "id")
					return err
				},
				func(table *deltaskip.Table) error { _, err := table.Append(t.Context(), user(t, 7, "y")); return err },
				func(table *deltaskip.Table) error {
					_, err := table.Upsert(t.Context(), user(t, 3, "z"), "id")
					return err
				})
			rows := contents(t, store)
			for i, row := range []string{"1 x", "7 y", "3 z"} {
				if slices.Contains(rows, row) != (errs[i] == nil) || len(rows) != 5 {
					t.Errorf("request %d failed: %v, and the table has %v", n, errs, rows)
				}
			}
			failed = requests.Load() >= n
		})
	}
}

// How many attempts a call needs depends on how the runs of its rivals fall. What always holds is how often it is
// passed: a rival ends its run after it has looked for claims, and gets one more only if its own claim is older.
// One more run covers the attempts before the claim. Without claims, one writer would make nearly all commits.
func TestWritersOfOneKeyTakeTurns(t *testing.T) {
	for _, writers := range []int{2, 5}[:allcases.Share(1, 2)] {
		t.Run(fmt.Sprint("writers=", writers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &storetest.Mem{}
				usersTable(t, store, "true").Close()
				var total atomic.Int64
				var all sync.WaitGroup
				for w := range writers {
					table := openDistant(t, store, deltaskip.Options{NoMaintenance: true, NoChecksums: true})
					all.Go(func() {
						const run = pacing.PollClaimsEvery + 4 // with the commits during the look
						for before := total.Load(); before < 200; before = total.Load() {
							if _, err := table.Upsert(t.Context(), user(t, 1, fmt.Sprint(w)), "id"); err != nil {
								t.Error(err)
								return
							}
							if passed := total.Add(1) - 1 - before; passed > int64(run+2*run*(writers-1)) {
								t.Errorf("a call of writer %d was passed %d times", w, passed)
							}
						}
					})
				}
				all.Wait()
			})
		})
	}
}

func TestAutomaticCompactionKeepsFilesFew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := manyUsers(t, "delta.autoOptimize.autoCompact", "delta.enableRowTracking")
		var writers sync.WaitGroup
		for w := range 2 {
			table := openDistant(t, store, deltaskip.Options{})
			writers.Go(func() {
				defer table.Close()
				for i := range 150 {
					time.Sleep(4 * roundTrip)
					if _, err := table.Upsert(t.Context(), user(t, 2*i+w, "new"), "id"); err != nil {
						t.Error(err)
					}
				}
			})
		}
		writers.Wait()
		_, files, err := openDistant(t, store, deltaskip.Options{}).BeginWhere(t.Context(), conflict.Read{SQL: "true"})
		rows := contents(t, store)
		if err != nil || len(files) > 60 || len(rows) != 300 || strings.Contains(strings.Join(rows, ""), "old") {
			t.Errorf("%d files with %d rows, %v", len(files), len(rows), err)
		}
	})
}
