package change_test

import (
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

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

const trip = 50 * time.Millisecond

// A distantTable has the rows {id, id, 0}, and is a round trip away. It needs a bubble.
type distantTable struct {
	*deltaskip.Table
	t         *testing.T
	store     *storetest.Mem
	dataFiles atomic.Int64                                         // that were written, including vectors
	trouble   atomic.Pointer[func(storetest.Call) storetest.Fault] // nil means none
}

func newDistantTable(t *testing.T, d definition.Options, rows int64) *distantTable {
	table := &distantTable{t: t, store: &storetest.Mem{}}
	var all []row
	for id := range rows {
		all = append(all, row{id, id, 0})
	}
	appendRows(t, create(t, table.store, d), all...)
	table.Table = create(t, storetest.Faulty(table.store, func(c storetest.Call) storetest.Fault {
		time.Sleep(trip)
		if (c.Op == storetest.Put || c.Op == storetest.PutIfAbsent) && !strings.HasPrefix(c.Name, "_") {
			table.dataFiles.Add(1)
		}
		if trouble := table.trouble.Load(); trouble != nil {
			return (*trouble)(c)
		}
		return nil
	}), d)
	return table
}

// add adds 1 to x of a row, by keys. meanwhile is called between the read and the write.
func add(ctx context.Context, tx *deltaskip.Tx, id int64, meanwhile func(x int64) error) error {
	key, err := records.Batch([]struct{ ID int64 }{{id}})
	if err != nil {
		return err
	}
	for batch, err := range tx.Scan(ctx, deltaskip.Query{Keys: key}) {
		if err != nil {
			return err
		}
		r := rowsOf(batch)[0]
		if err := meanwhile(r.x); err != nil {
			return err
		}
		if _, err := tx.Upsert(ctx, batchOf(row{r.id, r.k, r.x + 1}), "id"); err != nil {
			return err
		}
	}
	return nil
}

func (d *distantTable) add(id int64, meanwhile func(x int64) error) (deltaskip.ChangeResult, error) {
	return d.Transact(d.t.Context(), func(tx *deltaskip.Tx) error { return add(d.t.Context(), tx, id, meanwhile) })
}

func nothing(int64) error { return nil }

func (d *distantTable) x(id int64) int64 { return contents(d.t, d.store, d.Table)[id].x }

// together makes calls at once.
func together(t *testing.T, n int64, call func(i int64) error) {
	var callers sync.WaitGroup
	for i := range n {
		callers.Go(func() {
			if err := call(i); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
}

// Invariants 6 and 8.
func TestTransactionsThatWaitTogetherShareVersionsAndFiles(t *testing.T) {
	for _, keys := range []int64{100, 3} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, with(ways["vectors"], "delta.enableRowTracking", "true"), 101)
			ids := trackingOf(t, d.store, d.Table)
			together(t, 100, func(i int64) error {
				result, err := d.add(i%keys, nothing)
				if result.RowsUpdated != 1 || result.Attempts > 2 {
					t.Errorf("%d keys: %+v", keys, result)
				}
				return err
			})
			versions := d.Head().Version - 1
			// A version has one data file, and one file of vectors unless it only removes whole files.
			if files := d.dataFiles.Load(); versions > 5 || files < versions || files > 2*versions {
				t.Errorf("%d keys: %d versions with %d files", keys, versions, d.dataFiles.Load())
			}
			var sum int64
			for _, r := range contents(t, d.store, d.Table) {
				sum += r.x
			}
			for id, now := range trackingOf(t, d.store, d.Table) {
				if now.id != ids[id].id || sum != 100 {
					t.Fatalf("%d keys: the sum is %d, and row %d has the id %d", keys, sum, id, now.id)
				}
			}
			checkFiles(t, d.store)
		})
	}
}

func TestSmallUpdatesAndDeletesShareVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 2*maxRowsInMemory)
		together(t, 41, func(i int64) (err error) {
			var result deltaskip.ChangeResult
			want := int64(1)
			switch {
			case i == 40: // too large to share
				time.Sleep(time.Millisecond)
				result, err = d.Delete(t.Context(), "id >= 100")
				want = 2*maxRowsInMemory - 100
			case i%2 == 0:
				result, err = d.Update(t.Context(), "id = 0", plus(1))
			default:
				result, err = d.DeleteWith(t.Context(), "id = ?", deltaskip.ChangeOptions{Args: []any{i}})
			}
			if result.RowsDeleted != want {
				t.Errorf("call %d: %+v", i, result)
			}
			return err
		})
		if rows := contents(t, d.store, d.Table); len(rows) != 80 || rows[0].x != 20 || d.Head().Version > 8 {
			t.Errorf("version %d has %d rows, and %v", d.Head().Version, len(rows), rows[0])
		}
		checkFiles(t, d.store)
	})
}

// maxRowsInMemory is about where a transaction moves to a sandbox.
const maxRowsInMemory = 5000

// Invariant 8.
func TestTransactionThatOutgrowsItsMemoryGoesOn(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, with(ways["vectors"], "delta.enableChangeDataFeed", "true"))
	appendRows(t, table, row{-1, 0, 0}, row{-2, 0, 0})
	var many []row
	for id := range int64(maxRowsInMemory + 1) {
		many = append(many, row{id, 1, 0})
	}
	runs := 0
	result, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		runs++
		err := errors.Join(add(t.Context(), tx, -1, nothing), tx.Append(t.Context(), batchOf(many...)))
		got := scanned(t, tx, deltaskip.Where("id < 1"))
		if !slices.Equal(got, []row{{-2, 0, 0}, {-1, 0, 1}, many[0]}) {
			t.Errorf("the transaction sees %v", got)
		}
		return err
	})
	if err != nil || runs != 1 || result.RowsInserted != maxRowsInMemory+2 || result.RowsUpdated != 1 {
		t.Fatalf("%d runs: %+v, %v", runs, result, err)
	}
	changes := changesOf(t, store, result.Version)
	if len(changes) != len(many)+2 || !slices.Contains(changes, "update_postimage -1 0 1") {
		t.Errorf("%d changes", len(changes))
	}
	checkFiles(t, store)
}

// Busy callers keep changing row 0. The slow function changes it too, and others change rows of their own.
func TestSlowFunctionNeitherStarvesNorStopsTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		var done atomic.Bool
		var busy, stalls atomic.Int64
		together(t, 3, func(i int64) error {
			if i == 0 {
				defer done.Store(true)
				result, err := d.add(0, func(int64) error {
					time.Sleep(3 * time.Second)
					return nil
				})
				if result.Attempts > 4 {
					t.Errorf("the slow function ran %d times", result.Attempts)
				}
				return err
			}
			for !done.Load() {
				began := time.Now()
				if _, err := d.add(i-1, nothing); err != nil {
					return err
				}
				if i == 1 {
					busy.Add(1)
				} else if time.Since(began) > time.Second {
					stalls.Add(1)
				}
			}
			return nil
		})
		if d.x(0) != busy.Load()+1 || busy.Load() < 10 || stalls.Load() > 1 {
			t.Errorf("row 0 has %d after %d calls, and the other row stalled %d times",
				d.x(0), busy.Load(), stalls.Load())
		}
	})
}

// The reruns of these functions take so long that each bundle leaves most of them waiting.
func TestBacklogOfTransactionsLetsUpsertsPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		var added atomic.Int64
		together(t, 31, func(i int64) error {
			if i == 30 {
				time.Sleep(time.Second)
				_, err := d.Upsert(t.Context(), batchOf(row{5, 5, 5}), "id")
				if added.Load() > 20 {
					t.Errorf("the upsert waited for %d transactions", added.Load())
				}
				return err
			}
			defer added.Add(1)
			_, err := d.add(0, func(int64) error {
				time.Sleep(90 * time.Millisecond)
				return nil
			})
			return err
		})
		if d.x(0) != 30 {
			t.Errorf("x is %d", d.x(0))
		}
	})
}

// A function that has seen uncommitted rows must not pass on what it made of them if they are never committed.
func TestErrorAboutUncommittedRowsIsNotReturned(t *testing.T) {
	for name, fault := range map[string]storetest.Fault{
		"commit": nil, "failure": storetest.Fail(errors.New("broken")),
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 10)
			var refusals atomic.Int64
			errTaken := errors.New("taken")
			take := func(x int64) error {
				if x == 0 {
					return nil
				}
				refusals.Add(1)
				d.trouble.Store(new(func(c storetest.Call) storetest.Fault {
					if strings.HasSuffix(c.Name, ".bin") && c.Op != storetest.Delete {
						return fault
					}
					return nil
				}))
				return errTaken
			}
			d.trouble.Store(new(func(c storetest.Call) storetest.Fault {
				if strings.HasSuffix(c.Name, ".bin") {
					time.Sleep(time.Second)
				}
				return nil
			}))
			errs := make([]error, 3)
			together(t, 3, func(i int64) error {
				if i == 0 { // keeps the queue busy, so that the others are in one bundle
					_, errs[i] = d.Upsert(t.Context(), batchOf(row{9, 9, 9}), "id")
					return errs[i]
				}
				_, errs[i] = d.add(0, take)
				return nil
			})
			d.trouble.Store(nil)
			taken := errors.Is(errors.Join(errs...), errTaken)
			if refusals.Load() != 1 || taken != (fault == nil) || taken != (d.x(0) == 1) {
				t.Errorf("%s: %v after %d refusals, and x is %d", name, errs, refusals.Load(), d.x(0))
			}
		})
	}
}

func TestNumberedTransactionThatTheTableHasFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		var repeated atomic.Int64
		together(t, 10, func(i int64) error {
			o := deltaskip.ChangeOptions{Actions: []action.Action{&action.Txn{AppID: fmt.Sprint(i / 2), Version: 1}}}
			_, err := d.TransactWith(t.Context(), o, func(tx *deltaskip.Tx) error {
				return add(t.Context(), tx, 0, nothing)
			})
			if errors.Is(err, deltaskip.ErrAlreadyCommitted) {
				repeated.Add(1)
				return nil
			}
			return err
		})
		if d.x(0) != 5 || repeated.Load() != 5 {
			t.Errorf("x is %d, and %d calls were repeats", d.x(0), repeated.Load())
		}
	})
}

func TestCallOnTheTableWithinItsTransactionIsExplained(t *testing.T) {
	for _, o := range []deltaskip.ChangeOptions{{}, {OwnVersion: true}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 10)
			for id, explained := range map[int64]bool{0: true, 1: false} {
				runs := 0
				_, err := d.TransactWith(t.Context(), o, func(tx *deltaskip.Tx) error {
					runs++
					return add(t.Context(), tx, 0, func(x int64) error {
						_, err := d.Upsert(t.Context(), batchOf(row{id, id, x + 100}), "id")
						return err
					})
				})
				if runs > 5 || (err != nil) != explained || explained && !strings.Contains(err.Error(), "with the Tx") {
					t.Errorf("a call for row %d: %v after %d runs", id, err, runs)
				}
			}
		})
	}
}

// The bundle has no time for the rerun of the last transaction, whose caller gives up while the bundle commits.
func TestCanceledTransactionLeavesTheQueueAfterItsBundle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var vectors atomic.Int64
		var upserts sync.WaitGroup
		upsert := func(id int64) {
			upserts.Go(func() {
				if _, err := d.Upsert(t.Context(), batchOf(row{id, id, id}), "id"); err != nil {
					t.Error(err)
				}
			})
		}
		d.trouble.Store(new(func(c storetest.Call) storetest.Fault {
			if !strings.HasSuffix(c.Name, ".bin") || c.Op != storetest.Put && c.Op != storetest.PutIfAbsent {
				return nil
			}
			switch vectors.Add(1) {
			case 1: // of the first upsert; meanwhile all transactions join the queue
				time.Sleep(4 * time.Second)
			case 2: // of the bundle
				cancel()
				upsert(8)
			default: // of the second upsert, and their repeats
				time.Sleep(70 * time.Second)
			}
			return nil
		}))
		upsert(7)
		const last = 9
		together(t, last+1, func(i int64) error {
			time.Sleep(time.Second + time.Duration(i)*time.Millisecond)
			think := func(int64) error {
				time.Sleep(90 * time.Millisecond)
				return nil
			}
			if i < last {
				_, err := d.add(0, think)
				return err
			}
			began := time.Now()
			_, err := d.Transact(ctx, func(tx *deltaskip.Tx) error { return add(ctx, tx, 0, think) })
			if waited := time.Since(began); !errors.Is(err, context.Canceled) || waited > time.Minute {
				t.Errorf("%v after %s", err, waited)
			}
			return nil
		})
		upserts.Wait()
		if d.x(0) != last {
			t.Errorf("x is %d", d.x(0))
		}
	})
}

// A bundle joins the predicates of its members, and a predicate has a limited size.
func TestLongPredicatesShareNoVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		d.trouble.Store(new(func(c storetest.Call) storetest.Fault {
			if strings.HasSuffix(c.Name, ".bin") {
				time.Sleep(time.Second)
			}
			return nil
		}))
		long := strings.Repeat("x", 300_000)
		together(t, 3, func(i int64) error {
			if i == 0 { // keeps the queue busy, so that the others wait together
				_, err := d.Upsert(t.Context(), batchOf(row{9, 9, 9}), "id")
				return err
			}
			result, err := d.Transact(t.Context(), func(tx *deltaskip.Tx) error {
				_, err := tx.Count(t.Context(), deltaskip.Where("id = ? AND CAST(x AS string) = ?", -i, long))
				return errors.Join(err, tx.Append(t.Context(), batchOf(row{10 + i, 0, 0})))
			})
			if result.Shared > 0 {
				t.Errorf("the version has %d other calls", result.Shared)
			}
			return err
		})
	})
}
