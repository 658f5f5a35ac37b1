package change_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// thinkFor returns a step of a transaction that takes some time.
func thinkFor(d time.Duration) func(int64) error {
	return func(int64) error {
		time.Sleep(d)
		return nil
	}
}

// longestBeside repeats a call while some slow calls are under way, and returns its longest time.
func longestBeside(t *testing.T, n int64, slow, call func() error) (longest time.Duration) {
	var done atomic.Int64
	together(t, n+1, func(i int64) error {
		if i < n {
			defer done.Add(1)
			time.Sleep(time.Duration(i) * time.Microsecond)
			return slow()
		}
		for ; done.Load() < n; time.Sleep(330 * time.Millisecond) {
			began := time.Now()
			if err := call(); err != nil {
				return err
			}
			longest = max(longest, time.Since(began))
		}
		return nil
	})
	return longest
}

func (d *distantTable) addWith(o deltaskip.ChangeOptions, id int64, think time.Duration) error {
	ctx := d.t.Context()
	_, err := d.TransactWith(ctx, o, func(tx *deltaskip.Tx) error { return add(ctx, tx, id, thinkFor(think)) })
	return err
}

// Without deletion vectors, each upsert also moves the row of the slow functions to another file.
func TestSlowFunctionsLetWritersOfOtherRowsPass(t *testing.T) {
	for name, way := range map[string]definition.Options{"vectors": ways["vectors"], "rewrites": {}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, way, 10)
			upsert := func() error {
				_, err := d.Upsert(t.Context(), batchOf(row{7, 7, 7}), "id")
				return err
			}
			together(t, 1, func(int64) error { return upsert() }) // fills the caches
			alone := longestBeside(t, 1, func() error { return thinkFor(5 * time.Second)(0) }, upsert)
			var functions atomic.Int64
			slow := func() error { // no two end at the same moment, so the bundles are always the same
				return d.addWith(deltaskip.ChangeOptions{}, 0, 2*time.Second+time.Duration(functions.Add(1)))
			}
			beside := longestBeside(t, 12, slow, upsert)
			t.Logf("%s: %s alone, and %s beside the functions", name, alone, beside)
			if beside > 2*alone || d.x(0) != 12 {
				t.Errorf("%s: the upsert has waited too long, or x is wrong: %d", name, d.x(0))
			}
		})
	}
}

func TestWriterOfAReservedRowWaitsForOneRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run = 2 * time.Second
		d := newDistantTable(t, ways["vectors"], 10)
		var calls int64
		slow := func() error { return d.addWith(deltaskip.ChangeOptions{}, 0, run) }
		longest := longestBeside(t, 12, slow, func() error {
			calls++
			return d.addWith(deltaskip.ChangeOptions{}, 0, 0)
		})
		if longest > run+time.Second || d.x(0) != 12+calls {
			t.Errorf("the longest of %d calls took %s, and x is %d", calls, longest, d.x(0))
		}
	})
}

func TestSlowFunctionsOfDifferentRowsRunTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run, rows, each = 2 * time.Second, 4, 6
		d := newDistantTable(t, ways["vectors"], 10)
		began := time.Now()
		together(t, rows*each, func(i int64) error { return d.addWith(deltaskip.ChangeOptions{}, i%rows, run) })
		if took := time.Since(began); took > each*(run+time.Second) || d.x(0) != each {
			t.Errorf("x is %d after %s", d.x(0), took)
		}
	})
}

func TestRunsOfThirtySecondsCommitOnAHotRow(t *testing.T) {
	for name, tt := range map[string]struct {
		o            deltaskip.ChangeOptions
		otherProcess bool
	}{
		"in a bundle":            {},
		"alone":                  {o: deltaskip.ChangeOptions{OwnVersion: true}},
		"beside another process": {otherProcess: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 10)
			rival := d.Table
			if tt.otherProcess {
				rival = create(t, storetest.Distant(d.store), ways["vectors"])
			}
			var x atomic.Int64
			upsert := func(table *deltaskip.Table, id int64) error {
				_, err := table.Upsert(t.Context(), batchOf(row{id, id, x.Add(1)}), "id")
				time.Sleep(time.Second)
				return err
			}
			dispute := func() error {
				slow := func() error { return d.addWith(tt.o, 0, 30*time.Second) }
				longestBeside(t, 1, slow, func() error { return upsert(rival, 0) })
				return nil
			}
			longest := longestBeside(t, 1, dispute, func() error { return upsert(d.Table, 7) })
			if longest > 3*time.Second {
				t.Errorf("%s: an upsert of another row took %s", name, longest)
			}
		})
	}
}

func TestWaitsForReservedRowsEndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run, limit = 20 * time.Second, 3 * time.Second
		d := newDistantTable(t, ways["vectors"], 10)
		together(t, 5, func(i int64) error {
			if i < 3 { // the last of them reserves the row for its third run
				return d.addWith(deltaskip.ChangeOptions{}, 0, run)
			}
			time.Sleep(2*run + 5*time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			began := time.Now()
			var err error
			if i == 3 {
				_, err = d.Upsert(ctx, batchOf(row{0, 0, 100}), "id")
			} else {
				_, err = d.Transact(ctx, func(tx *deltaskip.Tx) error { return add(ctx, tx, 0, nothing) })
			}
			if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != limit {
				t.Errorf("call %d: %v after %s", i, err, took)
			}
			return nil
		})
		var gaveUp atomic.Int64
		began := time.Now()
		together(t, 12, func(int64) error {
			err := d.addWith(deltaskip.ChangeOptions{Budget: limit}, 0, time.Second)
			if errors.Is(err, deltaskip.ErrConflict) {
				gaveUp.Add(1)
				return nil
			}
			return err
		})
		if took := time.Since(began); took > limit+4*time.Second || d.x(0) != 3+12-gaveUp.Load() {
			t.Errorf("%d calls gave up within %s, and x is %d", gaveUp.Load(), took, d.x(0))
		}
	})
}

// Some of the deadlines pass while a loser waits for the commit of the winner.
func TestNoRunBeginsAfterTheDeadline(t *testing.T) {
	const run = 5 * time.Second
	for limit := run + trip/3; limit < run+10*trip; limit += trip {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 10)
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			together(t, 4, func(i int64) error {
				time.Sleep(time.Duration(i) * time.Microsecond)
				_, err := d.Transact(ctx, func(tx *deltaskip.Tx) error {
					if ctx.Err() != nil {
						t.Errorf("a run has begun after a deadline of %s", limit)
					}
					return add(ctx, tx, min(i, 1), thinkFor(run))
				})
				if errors.Is(err, context.DeadlineExceeded) {
					return nil
				}
				return err
			})
		})
	}
}

// A rerun in the queue would make the upsert wait for the body of the loop.
func TestTimeInTheLoopOfAScanMakesAFunctionSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run = 400 * time.Millisecond
		ctx := t.Context()
		d := newDistantTable(t, ways["vectors"], 10)
		upsert := func(id int64) error {
			_, err := d.Upsert(ctx, batchOf(row{id, id, 7}), "id")
			return err
		}
		runs := 0
		_, err := d.Transact(ctx, func(tx *deltaskip.Tx) error {
			runs++
			for _, err := range tx.Scan(ctx, deltaskip.Query{Where: "id < 1"}) {
				if err != nil {
					return err
				}
				time.Sleep(run)
				if err := upsert(int64(runs - 1)); err != nil { // only the first changes what was read
					return err
				}
			}
			return add(ctx, tx, 0, nothing)
		})
		if err != nil || runs != 2 || d.x(0) != 8 {
			t.Errorf("x is %d after %d runs: %v", d.x(0), runs, err)
		}
	})
}

// The update first refuses an old version. That is no loss, so it must not use up the reservation.
func TestSlowUpdateReservesItsRowsAfterItsFirstLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		set := func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			time.Sleep(2 * time.Second)
			if rowsOf(old)[0].x == 0 {
				return nil, errors.New("nothing to take")
			}
			return plus(-1)(old)
		}
		var result deltaskip.ChangeResult
		update := func() (err error) {
			result, err = d.Update(t.Context(), "id = 0", set)
			return err
		}
		var x int64
		longestBeside(t, 1, update, func() error {
			x++
			_, err := d.Upsert(t.Context(), batchOf(row{0, 0, x}), "id")
			return err
		})
		if result.Attempts != 2 {
			t.Errorf("the update took %d attempts", result.Attempts)
		}
	})
}

func TestCloseCommitsACallThatIsHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const run = 20 * time.Second
		d := newDistantTable(t, ways["vectors"], 10)
		together(t, 5, func(i int64) (err error) {
			switch i {
			case 0:
				time.Sleep(2*run + 5*time.Second)
				_, err = d.Upsert(t.Context(), batchOf(row{0, 0, 100}), "id")
			case 1:
				time.Sleep(2*run + 10*time.Second)
				d.Close()
			default: // the last of them has reserved the row when the table is closed
				_ = d.addWith(deltaskip.ChangeOptions{}, 0, run)
			}
			return err
		})
		if x := contents(t, d.store, create(t, d.store, ways["vectors"]))[0].x; x != 100 {
			t.Errorf("x is %d", x)
		}
	})
}

// The function waits for an upsert of its reserved row, which another goroutine makes.
func TestReservationOfAStuckFunctionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantTable(t, ways["vectors"], 10)
		result, err := d.add(0, func(x int64) error {
			time.Sleep(time.Second)
			if x < 300 {
				together(t, 1, func(int64) error {
					_, err := d.Upsert(t.Context(), batchOf(row{0, 0, x + 100}), "id")
					return err
				})
			}
			return nil
		})
		if err != nil || result.Attempts != 4 || d.x(0) != 301 {
			t.Errorf("x is %d after %d attempts: %v", d.x(0), result.Attempts, err)
		}
	})
}

func TestAPauseDoesNotSpendTheBudgetOfTransactions(t *testing.T) {
	for _, ownPause := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantTable(t, ways["vectors"], 10)
			holder := d.Table
			if !ownPause {
				holder = create(t, d.store, ways["vectors"])
			}
			together(t, 6, func(i int64) error {
				if i < 5 {
					return d.addWith(deltaskip.ChangeOptions{Budget: 30 * time.Second}, 0, 2*time.Second)
				}
				time.Sleep(3 * time.Second) // all but one have lost
				return holder.Pause(t.Context(), func(context.Context) error { return thinkFor(2 * time.Minute)(0) })
			})
			if d.x(0) != 5 {
				t.Errorf("own pause %t: x is %d", ownPause, d.x(0))
			}
		})
	}
}

// Invariant 8.
func TestRowsThatOnlyMoveCauseNoConflict(t *testing.T) {
	for name, way := range ways {
		store := &storetest.Mem{}
		table := create(t, store, way)
		appendRows(t, table, row{0, 0, 0}, row{1, 0, 0})
		appendRows(t, table, row{2, 0, 0})
		ctx := t.Context()
		result, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
			_, updated := tx.Update(ctx, "id >= 2", plus(5))
			added := add(ctx, tx, 1, nothing)
			_, compacted := table.Compact(ctx, deltaskip.CompactOptions{})
			return errors.Join(updated, added, compacted)
		})
		got := contents(t, store, table)
		if err != nil || result.Attempts != 1 || len(got) != 3 || got[1].x != 1 || got[2].x != 5 {
			t.Errorf("%s: %v after %d attempts: %v", name, got, result.Attempts, err)
		}
	}
}

func TestCountersHaveEachCallAndEachConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 8
		d := newDistantTable(t, ways["vectors"], 10)
		var counters deltaskip.Counters
		var o deltaskip.Options
		o.Commit.Observer = &counters
		var err error
		if d.Table, err = deltaskip.Open(t.Context(), storetest.Distant(d.store), o); err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		var conflicts atomic.Int64
		together(t, callers, func(int64) error {
			result, err := d.add(0, nothing)
			conflicts.Add(int64(len(result.Conflicts)))
			return err
		})
		together(t, callers, func(i int64) error {
			_, err := d.Upsert(t.Context(), batchOf(row{i, i, i}), "id")
			return err
		})
		if n := conflicts.Load(); n == 0 || counters.Conflicts.Load() != n || counters.Members.Load() != 2*callers {
			t.Errorf("the results have %d conflicts: %s", n, &counters)
		}
	})
}

func TestStatementsBesideATransactionKeepTheirOperations(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, ways["vectors"])
	appendRows(t, table, row{0, 0, 0}, row{1, 0, 0}, row{2, 0, 0})
	check := func(result deltaskip.ChangeResult, texts ...string) {
		commit, _, err := store.Get(t.Context(), deltalog.CommitName(result.Version), 1<<20)
		for _, text := range texts {
			if !strings.Contains(string(commit), text) {
				t.Errorf("the commit lacks %s: %s, %v", text, commit, err)
			}
		}
	}
	_, err := table.Transact(t.Context(), func(*deltaskip.Tx) error {
		result, deleted := table.DeleteWith(t.Context(), "id = ?", deltaskip.ChangeOptions{Args: []any{1}})
		check(result, `"operation":"DELETE"`, "id = 1", `"numDeletedRows":"1"`)
		result, updated := table.Update(t.Context(), "k = 0", plus(1))
		check(result, `"operation":"UPDATE"`, "k = 0", `"numUpdatedRows":"2"`)
		return errors.Join(deleted, updated)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestSlowFunctionCommitsBesideAppendsOfItsRows(t *testing.T) {
	plain := func(ctx context.Context, d *distantTable, batch arrow.RecordBatch) error {
		_, err := d.Append(ctx, batch)
		return err
	}
	stream := func(ctx context.Context, d *distantTable, batch arrow.RecordBatch) error {
		batches := func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) }
		_, err := d.AppendStream(ctx, deltaskip.AppendOptions{}, batches)
		return err
	}
	upsert := func(ctx context.Context, d *distantTable, batch arrow.RecordBatch) error {
		_, err := d.Upsert(ctx, batch, "id")
		return err
	}
	for name, c := range map[string]struct {
		rival, bystander func(context.Context, *distantTable, arrow.RecordBatch) error
		id               int64 // of the rival's rows
	}{
		"appends":                {plain, plain, 100},
		"streams":                {stream, plain, 100},
		"appends beside upserts": {plain, upsert, 100},
		"upserts beside streams": {upsert, stream, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			const run = 2 * time.Second
			ctx := t.Context()
			d := newDistantTable(t, ways["vectors"], 10)
			var done atomic.Bool
			together(t, 5, func(i int64) error {
				if i == 0 {
					defer done.Store(true)
					o := deltaskip.ChangeOptions{Budget: 3 * run}
					_, err := d.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
						_, err := tx.Count(ctx, deltaskip.Where("id >= 100"))
						return errors.Join(err, add(ctx, tx, 0, thinkFor(run)))
					})
					return err
				}
				write, id, limit := c.rival, c.id, 2*run
				if i == 1 {
					write, id, limit = c.bystander, 7, run/2
				}
				for n := int64(0); !done.Load(); n++ { // a commit is nearly always in flight
					time.Sleep(time.Duration(i) * 17 * time.Millisecond)
					began := time.Now()
					if err := write(ctx, d, batchOf(row{id, n, n})); err != nil {
						return err
					}
					if took := time.Since(began); took > limit {
						t.Errorf("%s: writing row %d took %s", name, id, took)
					}
				}
				return nil
			})
		})
	}
}
