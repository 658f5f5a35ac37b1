package table

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// rivalsRow is the row that version 2 of purses adds.
const rivalsRow = 1000

// purses makes a table whose rows 0 to n-1 have a balance of 100, and opens it a round trip away.
func purses(t *testing.T, n int64) (*deltaskip.Table, *storetest.Mem) {
	store := &storetest.Mem{}
	d := deltaskip.Definition{Properties: map[string]string{"delta.enableDeletionVectors": "true"}}
	quiet := deltaskip.Options{NoChecksums: true, NoMaintenance: true}
	near := must(deltaskip.CreateFor[balanceRow](t.Context(), store, d, quiet))
	defer near.Close()
	var rows []balanceRow
	for id := range n {
		rows = append(rows, balanceRow{id, 100})
	}
	must(deltaskip.AppendRows(t.Context(), near, rows))
	must(deltaskip.AppendRows(t.Context(), near, []balanceRow{{rivalsRow, 0}}))
	return openDistant(t, store, quiet), store
}

var errOverdrawn = errors.New("not enough money")

// pay returns a function that adds an amount to a row, and thinks between the read and the write.
func pay(ctx context.Context, id, amount int64, think time.Duration) func(*deltaskip.Tx) error {
	return func(tx *deltaskip.Tx) error {
		var rows []balanceRow
		for row, err := range deltaskip.ScanRowsIn[balanceRow](ctx, tx, deltaskip.Where("id = ?", id)) {
			if err != nil {
				return err
			}
			if row.Balance += amount; row.Balance < 0 {
				return errOverdrawn
			}
			rows = append(rows, row)
		}
		time.Sleep(think)
		_, err := deltaskip.UpsertRowsIn(ctx, tx, byID, rows)
		return err
	}
}

// checkPurse fails unless the table has one row with an id, and that row has a balance.
func checkPurse(t *testing.T, table *deltaskip.Table, id, want int64) {
	t.Helper()
	var balances []int64
	for row, err := range deltaskip.ScanRows[balanceRow](t.Context(), table, deltaskip.Where("id = ?", id)) {
		balances = append(balances, must(row, err).Balance)
	}
	if len(balances) != 1 || balances[0] != want {
		t.Errorf("row %d has the balances %v, want %d", id, balances, want)
	}
}

// keepCalling repeats a call in some goroutines until stop is called.
func keepCalling(callers int, call func()) (stop func()) {
	var over atomic.Bool
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for !over.Load() {
				call()
			}
		})
	}
	time.Sleep(500 * time.Millisecond)
	return func() {
		over.Store(true)
		all.Wait()
	}
}

func TestChangeThatCommitsAloneGetsATurnInItsProcess(t *testing.T) {
	const think = 500 * time.Millisecond
	o := deltaskip.ChangeOptions{Budget: 20 * time.Second}
	type change func(context.Context, *deltaskip.Table) (deltaskip.ChangeResult, error)
	payment := func(think time.Duration, alone bool) change {
		return func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
			o := o
			o.OwnVersion = alone
			return table.TransactWith(ctx, o, pay(ctx, 1, 1, think))
		}
	}
	upsert := func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
		return deltaskip.UpsertRowsWith(ctx, table, byID, []balanceRow{{1, 7}})
	}
	update := func(ctx context.Context, table *deltaskip.Table) (deltaskip.ChangeResult, error) {
		return table.UpdateWith(ctx, "id = 1", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
			time.Sleep(think)
			return old, nil
		}, o)
	}
	for name, tt := range map[string]struct {
		slow, busy change
		callers    int
	}{
		"transaction beside batches":             {payment(think, true), payment(0, false), 2},
		"transaction beside one that runs alone": {payment(think, true), payment(0, true), 1},
		"update beside upserts":                  {update, upsert, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				table, _ := purses(t, 10)
				defer keepCalling(tt.callers, func() { must(tt.busy(t.Context(), table)) })()
				if result, err := tt.slow(t.Context(), table); err != nil {
					t.Errorf("after %d attempts: %v", result.Attempts, err)
				}
			})
		})
	}
}

// Other callers may miss their deadlines during the long turn, but they must not cut it short.
func TestSlowFunctionGetsItsTurnBesideCallersWithDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, _ := purses(t, 10)
		const think = 3 * time.Second
		defer keepCalling(2, func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, _ = table.Transact(ctx, pay(ctx, 1, 1, 0))
		})()
		result, err := table.Transact(t.Context(), pay(t.Context(), 1, 1, think))
		if err != nil || result.Attempts > 4 || result.Shared > 0 {
			t.Errorf("%d attempts, and %d other calls in the version: %v", result.Attempts, result.Shared, err)
		}
	})
}

// besideSpark opens a table of purses. A rival that ignores claims commits rivalsRow once more whenever that table
// writes a data file, or first reads one of the rival's. So it gets into each attempt.
func besideSpark(t *testing.T, store *storetest.Mem, blind bool) *deltaskip.Table {
	ctx := t.Context()
	commit, _, err := store.Get(ctx, deltalog.CommitName(2), 1<<20)
	must(0, err)
	add := regexp.MustCompile(`(\{"add":.*?"path":")([^"]+)(".*)`).FindStringSubmatch(string(commit))
	data, _, err := store.Get(ctx, add[2], 1<<20)
	must(0, err)
	info := fmt.Sprintf(`{"commitInfo":{"operation":"WRITE","isBlindAppend":%t}}`, blind)
	var seen sync.Map
	var files atomic.Int64
	var newest atomic.Int64 // a version that exists
	newest.Store(2)
	rival := func(c storetest.Call) storetest.Fault {
		_, again := seen.LoadOrStore(c.Name, true)
		writes := c.Op == storetest.Put || c.Op == storetest.PutIfAbsent
		if !again && (writes && strings.HasPrefix(c.Name, "part-") || strings.HasPrefix(c.Name, "rival-")) {
			name := fmt.Sprintf("rival-%d.parquet", files.Add(1))
			must(0, store.Put(ctx, name, data))
			text := []byte(info + "\n" + add[1] + name + add[3] + "\n")
			version := newest.Load() + 1
			for store.PutIfAbsent(ctx, deltalog.CommitName(version), text) != nil {
				version++
			}
			newest.Store(version)
		}
		return nil
	}
	return openDistant(t, storetest.Faulty(store, rival), deltaskip.Options{NoChecksums: true, NoMaintenance: true})
}

// Only one call reads the rival's rows. The other calls have the same kind and options, so they may share its group.
func TestCallThatKeepsLosingToAnotherEngineLetsOthersPass(t *testing.T) {
	const budget = 30 * time.Second
	for name, tt := range map[string]struct {
		think, longest time.Duration
		blind, upserts bool
	}{
		"appends":       {longest: 10 * time.Second, blind: true},
		"other changes": {longest: 25 * time.Second},
		"slow function": {longest: 15 * time.Second, think: 1500 * time.Millisecond},
		"upserts":       {longest: 10 * time.Second, blind: true, upserts: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				_, store := purses(t, 10)
				table := besideSpark(t, store, tt.blind)
				o := deltaskip.ChangeOptions{Budget: budget}
				upsert := func(id, balance int64) (deltaskip.ChangeResult, error) {
					o := deltaskip.UpsertOptions{Keys: byID.Keys, Options: o}
					o.ReplaceAllMatches = true // the rival repeats its key
					return deltaskip.UpsertRowsWith(ctx, table, o, []balanceRow{{id, balance}})
				}
				balance := int64(100)
				stop := keepCalling(1, func() {
					began := time.Now()
					balance++
					var err error
					if tt.upserts {
						_, err = upsert(2, balance)
					} else {
						_, err = table.TransactWith(ctx, o, pay(ctx, 2, 1, 0))
					}
					if took := time.Since(began); err != nil || took > tt.longest {
						t.Errorf("a change of another row: %v after %s", err, took)
					}
					if balance > 105 { // the first ones are close enough to share a group with the loser
						time.Sleep(2 * time.Second)
					}
				})
				began := time.Now()
				var err error
				if tt.upserts {
					_, err = upsert(rivalsRow, 1)
				} else {
					_, err = table.TransactWith(ctx, o, func(tx *deltaskip.Tx) error {
						if _, err := tx.Count(ctx, deltaskip.Where("id >= ?", rivalsRow)); err != nil {
							return err
						}
						return pay(ctx, 1, 1, tt.think)(tx)
					})
				}
				if took := time.Since(began); !errors.Is(err, deltaskip.ErrConflict) || took < budget {
					t.Errorf("%v after %s", err, took)
				}
				stop()
				checkPurse(t, table, 1, 100)
				checkPurse(t, table, 2, balance)
			})
		})
	}
}

func TestCallsWithTwoKindsOfOptionsShareFewVersions(t *testing.T) {
	const callers = 32
	for _, second := range []deltaskip.ChangeOptions{{UserMetadata: "second"}, {Budget: time.Minute}} {
		for _, upserts := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				table, _ := purses(t, callers)
				before := table.Head().Version
				versions := make([]int64, callers)
				var all sync.WaitGroup
				for i := range int64(callers) {
					all.Go(func() {
						o := []deltaskip.ChangeOptions{{}, second}[i%2]
						delay := time.Duration(i) * time.Millisecond
						if !upserts {
							versions[i] = must(table.TransactWith(ctx, o, pay(ctx, i, 1, delay))).Version
							return
						}
						time.Sleep(delay)
						byID := deltaskip.UpsertOptions{Keys: byID.Keys, Options: o}
						versions[i] = must(deltaskip.UpsertRowsWith(ctx, table, byID, []balanceRow{{i, 101}})).Version
					})
				}
				all.Wait()
				kinds := map[int64]int{}
				for i, version := range versions {
					if kind, seen := kinds[version]; seen && kind != i%2 {
						t.Errorf("version %d has calls of both kinds", version)
					}
					kinds[version] = i % 2
				}
				paid := must(table.Count(ctx, deltaskip.Where("balance = 101")))
				if made := table.Head().Version - before; made > 5 || paid != callers {
					t.Errorf("%q, upserts %t: %d versions for %d rows", second.UserMetadata, upserts, made, paid)
				}
			})
		}
	}
}

func TestABudgetBoundsUpsertsWhoseGroupsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const budget, callers = 5 * time.Second, 32
		_, store := purses(t, 10)
		table := besideSpark(t, store, true)
		o := deltaskip.UpsertOptions{Keys: byID.Keys, Budget: budget}
		o.ReplaceAllMatches = true // the rival repeats its key
		began := time.Now()
		var all sync.WaitGroup
		for i := range int64(callers) {
			all.Go(func() {
				result, err := deltaskip.UpsertRowsWith(t.Context(), table, o, []balanceRow{{rivalsRow, i}})
				if !errors.Is(err, deltaskip.ErrConflict) || len(result.Conflicts) < 3 {
					t.Errorf("caller %d has %d conflicts: %v", i, len(result.Conflicts), err)
				}
			})
		}
		all.Wait()
		if took := time.Since(began); took < budget || took > 5*budget {
			t.Errorf("the last call ends after %s of simulated time, with a budget of %s", took, budget)
		}
	})
}
