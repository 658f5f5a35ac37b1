package table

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
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

var byID = deltaskip.UpsertOptions{Keys: []string{"id"}}

// ledgerRowIn looks up row n of the ledger in a transaction.
func ledgerRowIn(ctx context.Context, tx *deltaskip.Tx, n int) (ledgerRow, error) {
	keys, err := records.Batch([]struct{ ID string }{{ledgerKey(n)}})
	if err != nil {
		return ledgerRow{}, err
	}
	defer keys.Release()
	for row, err := range deltaskip.ScanRowsIn[ledgerRow](ctx, tx, deltaskip.Query{Keys: keys}) {
		return row, err
	}
	return ledgerRow{}, fmt.Errorf("row %d is missing", n)
}

// deposit adds 1 to the balance of row n. It tells see each balance that it reads.
func deposit(t *testing.T, table *deltaskip.Table, n int, see func(balance int64)) {
	_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
		row, err := ledgerRowIn(t.Context(), tx, n)
		if err != nil {
			return err
		}
		see(row.Balance)
		row.Balance++
		_, err = deltaskip.UpsertRowsIn(t.Context(), tx, byID, []ledgerRow{row})
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func unseen(int64) {}

// The poll of the log takes no round trip of its own: there are the key's page, the row's pages, the files, the commit.
func TestTransactionByAKeyTakesFourRoundTrips(t *testing.T) {
	near := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(near)
		table := openQuiet(t, store, deltaskip.Options{})
		deposit(t, table, 0, unseen)
		if trips, sent := store.Trips(func() { deposit(t, table, 40_000, unseen) }); trips != 4 {
			t.Errorf("%d round trips: %v", trips, sent)
		}
		checkBalance(t, table, 40_000, 40_001)
	})
}

func TestTransactionThatPollsLateSeesNoOldVersion(t *testing.T) {
	near := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		errList := errors.New("no listing")
		store := storetest.Faulty(storetest.Distant(near), func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.List && broken.Load() {
				return storetest.Fail(errList)
			}
			return nil
		})
		table, other := openQuiet(t, store, deltaskip.Options{}), openQuiet(t, near, deltaskip.Options{})
		deposit(t, table, 0, unseen)
		deposit(t, other, 7, unseen)
		deposit(t, table, 7, func(balance int64) {
			if balance != 8 {
				t.Errorf("the function sees the balance %d", balance)
			}
		})
		for name, f := range map[string]func(tx *deltaskip.Tx) error{
			"no call": func(*deltaskip.Tx) error { return nil },
			"Version": func(tx *deltaskip.Tx) error {
				if tx.Version() != other.Head().Version && !broken.Load() {
					t.Errorf("the function sees version %d", tx.Version())
				}
				return nil
			},
			"ignored error": func(tx *deltaskip.Tx) error {
				_, _ = tx.Delete(t.Context(), "balance = -1")
				return nil
			},
		} {
			deposit(t, other, 7, unseen)
			if result, err := table.Transact(t.Context(), f); err != nil || result.Version != other.Head().Version {
				t.Errorf("%s: version %d, %v", name, result.Version, err)
			}
			broken.Store(true)
			if _, err := table.Transact(t.Context(), f); !errors.Is(err, errList) {
				t.Errorf("%s: %v, although the look has failed", name, err)
			}
			broken.Store(false)
		}
	})
}

// A lookup reports where its rows are, also in a crowd. A batch uses these places to mark the rows, and to find
// conflicts.
func TestTransactionsUseThePlacesOfTheirRows(t *testing.T) {
	const callers, rows, apart = 90, 30, 7000
	near := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		table := openQuiet(t, storetest.Distant(near), deltaskip.Options{})
		var all sync.WaitGroup
		for i := range callers {
			think := func(int64) { time.Sleep(time.Duration(i/rows) * time.Second) } // while others replace the row
			all.Go(func() { deposit(t, table, i%rows*apart, think) })
		}
		all.Wait()
		for n := 0; n < rows*apart; n += apart {
			checkBalance(t, table, n, int64(n+callers/rows))
		}

		runs := 0
		_, err := table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			row, err := ledgerRowIn(t.Context(), tx, 1)
			if runs++; runs == 1 {
				_, deleting := table.Delete(t.Context(), "balance = 1")
				return errors.Join(err, deleting, deltaskip.AppendRowsIn(t.Context(), tx, []ledgerRow{{Note: row.ID}}))
			}
			return err
		})
		if err == nil || !strings.Contains(err.Error(), "row 1 is missing") {
			t.Errorf("%v after %d runs, although the row that was read is gone", err, runs)
		}
	})
}

// If all transactions of a crowd waited for one commit, the processors would be idle meanwhile.
func TestACrowdOfTransactionsReadsWhileOthersCommit(t *testing.T) {
	const callers, depositsEach, apart = 300, 4, 700
	near := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		table := openQuiet(t, storetest.Distant(near), deltaskip.Options{})
		before := table.Head().Version
		var all sync.WaitGroup
		for i := range callers {
			think := func(int64) { time.Sleep(time.Duration(i) * time.Millisecond) }
			all.Go(func() {
				for range depositsEach {
					deposit(t, table, i*apart, think)
				}
			})
		}
		all.Wait()
		log := deltalog.Open(near, deltalog.Options{})
		var gaps []time.Duration
		var last time.Time
		for _, file := range must(log.Since(t.Context(), before)) {
			at := conflict.InfoOf(must(log.Commit(t.Context(), file.Version))).Timestamp
			gaps = append(gaps, at.Sub(last))
			last = at
		}
		slices.Sort(gaps)
		if median := gaps[len(gaps)/2]; median != 2*storetest.Trip { // one for the files, and one for the commit
			t.Errorf("the times between versions: %v", gaps)
		}
		for n := 0; n < callers*apart; n += 7 * apart {
			checkBalance(t, table, n, int64(n+depositsEach))
		}
	})
}

// Lookups on a local disk end so fast that few are under way at once, however many transactions make them.
func TestLookupsInACrowdOfTransactionsWaitForCompany(t *testing.T) {
	near := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		table := openQuiet(t, near, deltaskip.Options{})
		// Alone, these neighbors come in one batch. A group hands out each row by itself.
		batchesOfNeighbors := func() (batches int) {
			keys := must(records.Batch(idsOf(50, 51)))
			defer keys.Release()
			must(table.Transact(t.Context(), func(tx *deltaskip.Tx) error {
				for _, err := range tx.Scan(t.Context(), deltaskip.Query{Keys: keys, Columns: []string{"balance"}}) {
					if err != nil {
						return err
					}
					batches++
				}
				return nil
			}))
			return batches
		}
		alone := batchesOfNeighbors()
		var crowd sync.WaitGroup
		for range 200 {
			crowd.Go(func() {
				must(table.Transact(t.Context(), func(*deltaskip.Tx) error {
					time.Sleep(time.Second)
					return nil
				}))
			})
		}
		time.Sleep(time.Second / 2)
		if crowded := batchesOfNeighbors(); alone != 1 || crowded != 2 {
			t.Errorf("%d batches alone, and %d in a crowd", alone, crowded)
		}
		crowd.Wait()
	})
}

// The members of a shared version are checked against each other's files, which must not take a round trip each.
//
// The last version announces a collector that is gone. So all processes offer at once, and their offers are stored long
// before one of them takes over.
func TestCollectorReadsTheFilesOfItsMembersAtOnce(t *testing.T) {
	const processes = 12
	synctest.Test(t, func(t *testing.T) {
		near := manyUsers(t, conflict.SharedVersionsProperty)
		announced := openQuiet(t, near, deltaskip.Options{}).Head().Version + 1
		firstListing := sync.OnceValue(time.Now)
		firstWrite := sync.OnceValue(time.Now)
		line := bucket.Line{Trip: storetest.Trip, Timing: bucket.Exact}
		line.Sent = func(op bucket.Op, name string, _ int64) {
			switch {
			case op == bucket.List && name == offerfile.Dir:
				firstListing()
			case op == bucket.PutIfAbsent && name == deltalog.CommitName(announced+1):
				firstWrite()
			}
		}
		var tables []*deltaskip.Table
		for range processes {
			tables = append(tables, openQuiet(t, bucket.Over(near).Connect(line), deltaskip.Options{}))
		}
		const announcement = `{"commitInfo":{"timestamp":%d,"deltaskip.collecting":true}}`
		text := fmt.Appendf(nil, announcement, time.Now().UnixMilli())
		if err := near.PutIfAbsent(t.Context(), deltalog.CommitName(announced), text); err != nil {
			t.Fatal(err)
		}

		var all sync.WaitGroup
		for p, table := range tables {
			all.Go(func() {
				if err := table.Refresh(t.Context()); err != nil {
					t.Error(err)
				}
				rows := fmt.Sprintf(`[{"id":%d},{"id":%d}]`, -1-p, 1000+p) // no statistics tell these keys apart
				if _, err := table.Upsert(t.Context(), rowsOf(t, rows, userRows.Field(0)), "id"); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()

		commit := must(deltalog.Open(near, deltalog.Options{}).Commit(t.Context(), announced+1))
		if shared := conflict.SharedVersionOf(commit); shared == nil || len(shared.Accepted) != processes {
			t.Fatalf("the version has %+v, want %d members", shared, processes)
		}
		const want = 3 // the listing, the offers, and their files
		if trips := firstWrite().Sub(firstListing()) / storetest.Trip; trips != want {
			t.Errorf("the collector took %d round trips before its write, want %d", trips, want)
		}
	})
}

// A call that arrives while an earlier one waits for the interval gets into the same version.
func TestCallsWaitForOneInterval(t *testing.T) {
	const interval, pause = 4 * time.Second, 500 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		near := manyUsers(t, conflict.IntervalProperty+"="+interval.String())
		table := openQuiet(t, storetest.Distant(near), deltaskip.Options{})
		var all sync.WaitGroup
		for id := range int(4 * interval / pause) {
			all.Go(func() {
				began := time.Now()
				_, err := table.Upsert(t.Context(), user(t, id, "new"), "id")
				if took := time.Since(began); err != nil || took > interval*3/2 {
					t.Errorf("call %d: %v after %s", id, err, took)
				}
			})
			time.Sleep(pause)
		}
		all.Wait()
	})
}
