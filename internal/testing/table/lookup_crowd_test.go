package table

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/records"
)

// A throng is so many lookups that most of them are answered together.
type throng struct {
	t       *testing.T
	table   *deltaskip.Table
	callers sync.WaitGroup
}

// newThrong opens a distant table, and begins the lookups after which all others wait for company.
func newThrong(t *testing.T, store logstore.Store) *throng {
	c := &throng{t: t, table: openQuiet(t, storetest.Distant(store), deltaskip.Options{})}
	checkBalance(t, c.table, 0, 0)
	for n := range lookup.Crowd {
		c.callers.Go(func() { checkBalance(t, c.table, 100_000+n, int64(100_000+n)) })
	}
	synctest.Wait()
	return c
}

// balances returns the sorted balances of the rows with some keys, and the number of their batches.
func balances[K any](
	ctx context.Context, table *deltaskip.Table, q deltaskip.Query, keys []K,
) (found []int64, batches int, err error) {
	if q.Keys, err = records.Batch(keys); err != nil {
		return nil, 0, err
	}
	r, err := table.Reader(ctx, q)
	q.Keys.Release()
	if err != nil {
		return nil, 0, err
	}
	defer r.Release()
	for r.Next() {
		batch := r.RecordBatch()
		if !batch.Schema().Equal(r.Schema()) {
			return nil, 0, errors.New("a batch has the schema " + batch.Schema().String())
		}
		found = append(found, batch.Column(r.Schema().FieldIndices("balance")[0]).(*array.Int64).Values()...)
		batches++
	}
	if kept := r.Stats().Rows.Kept; r.Err() == nil && q.Limit == 0 && kept != int64(len(found)) {
		return nil, 0, errors.New("the statistics say: " + r.Stats().String())
	}
	slices.Sort(found)
	return found, batches, r.Err()
}

type ledgerID struct{ ID *string }

func idsOf(rows ...int) (ids []ledgerID) {
	for _, n := range rows {
		ids = append(ids, ledgerID{new(ledgerKey(n))})
	}
	return ids
}

func TestEachLookupOfACrowdGetsItsOwnRows(t *testing.T) {
	stored := ledger(t)
	writer := openQuiet(t, stored, deltaskip.Options{})
	// Of every five rows of the chosen ones, one is replaced, and one gets a twin.
	chosen := func(i int) int { return i/20*29_000 + i%20 }
	model := map[int][]int64{}
	var replaced, twins []ledgerRow
	for i := range 200 {
		n := chosen(i)
		changed := ledgerRow{ID: ledgerKey(n), Balance: int64(-n - 1)}
		model[n] = []int64{int64(n)}
		switch i % 5 {
		case 1:
			replaced = append(replaced, changed)
			model[n] = []int64{changed.Balance}
		case 2:
			twins = append(twins, changed)
			model[n] = append(model[n], changed.Balance)
		}
	}
	if _, err := deltaskip.UpsertRows(t.Context(), writer, replaced, "id"); err != nil {
		t.Fatal(err)
	}
	if _, err := deltaskip.AppendRows(t.Context(), writer, twins); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		c := newThrong(t, stored)
		random := rand.New(rand.NewPCG(1, 2))
		for caller := range 500 {
			ids := append(idsOf(3*ledgerFileRows), ledgerID{}) // no row has these
			asked := map[int]bool{}
			var want []int64
			for range random.IntN(4) {
				n := chosen(random.IntN(200))
				ids = append(ids, idsOf(n, n)...)
				if !asked[n] {
					want = append(want, model[n]...)
				}
				asked[n] = true
			}
			slices.Sort(want)
			q := deltaskip.Query{Columns: [][]string{nil, {"balance"}, {"note", "balance"}}[caller%3]}
			c.callers.Go(func() {
				if found, _, err := balances(t.Context(), c.table, q, ids); err != nil || !slices.Equal(found, want) {
					t.Errorf("caller %d found %v and %v, want %v", caller, found, err, want)
				}
			})
		}
		c.callers.Go(func() { // alone, these neighbors would come in one batch
			found, batches, err := balances(t.Context(), c.table, deltaskip.Query{}, idsOf(50, 51))
			if err != nil || batches != 2 {
				t.Errorf("found %v in %d batches, and %v: the lookup had no company", found, batches, err)
			}
		})
		c.callers.Go(func() {
			if found, _, err := balances(t.Context(), c.table, deltaskip.Query{}, idsOf()); err != nil || found != nil {
				t.Errorf("without keys, found %v and %v", found, err)
			}
		})
		c.callers.Go(func() {
			found, _, err := balances(t.Context(), c.table, deltaskip.Query{Limit: 1}, idsOf(60, 61))
			if err != nil || len(found) != 1 {
				t.Errorf("with a limit of 1, found %v and %v", found, err)
			}
		})
		c.callers.Wait()
	})
}

func TestALookupOfACrowdSeesTheNewestVersion(t *testing.T) {
	stored := ledger(t)
	synctest.Test(t, func(t *testing.T) {
		c := newThrong(t, stored)
		other := openQuiet(t, stored, deltaskip.Options{})
		for balance := range int64(5) {
			changed := []ledgerRow{{ID: ledgerKey(7), Balance: balance}}
			if _, err := deltaskip.UpsertRows(t.Context(), other, changed, "id"); err != nil {
				t.Fatal(err)
			}
			for n := range 2 * lookup.Crowd {
				c.callers.Go(func() {
					ids := idsOf(7, 1000+int(balance)*9000+n)
					found, _, err := balances(t.Context(), c.table, deltaskip.Query{}, ids)
					if err != nil || len(found) != 2 || found[0] < balance || found[0] >= 5 {
						t.Errorf("after the balance %d, found %v and %v", balance, found, err)
					}
				})
			}
			time.Sleep(storetest.Trip * 3 / 4)
		}
		c.callers.Wait()
	})
}

func TestLookupsOfACrowdDoNotShareTheirTroubles(t *testing.T) {
	stored := ledger(t)
	common := make([]ledgerRow, 5000) // more than a group holds
	for i := range common {
		common[i] = ledgerRow{ID: ledgerKey(3 * ledgerFileRows), Balance: int64(i)}
	}
	if _, err := deltaskip.AppendRows(t.Context(), openQuiet(t, stored, deltaskip.Options{}), common); err != nil {
		t.Fatal(err)
	}
	var broken atomic.Bool // the file of the common key
	name := smallFile(t, stored)
	store := storetest.Faulty(stored, func(c storetest.Call) storetest.Fault {
		if c.Name == name && broken.Load() {
			return storetest.Fail(errBroken)
		}
		return nil
	})
	for _, tt := range []struct {
		name    string
		timeout time.Duration
		broken  bool
		want    error
	}{
		{"many rows", time.Hour, false, nil},
		{"a broken file", time.Hour, true, errBroken},
		{"a deadline", storetest.Trip * 3 / 2, false, context.DeadlineExceeded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			broken.Store(tt.broken)
			synctest.Test(t, func(t *testing.T) {
				c := newThrong(t, store)
				for n := 200_000; n < 200_100; n++ {
					c.callers.Go(func() { checkBalance(t, c.table, n, int64(n)) })
					if n%10 != 0 {
						continue
					}
					c.callers.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
						defer cancel()
						found, _, err := balances(ctx, c.table, deltaskip.Query{}, idsOf(n, 3*ledgerFileRows))
						if !errors.Is(err, tt.want) || err == nil && len(found) != 1+len(common) {
							t.Errorf("found %d rows and %v, want %v", len(found), err, tt.want)
						}
					})
				}
				c.callers.Wait()
			})
		})
	}
}

func TestHangingRequestsDoNotStopOtherLookups(t *testing.T) {
	stored := ledger(t)
	far := []ledgerRow{{ID: ledgerKey(3 * ledgerFileRows), Balance: 3 * ledgerFileRows}}
	if _, err := deltaskip.AppendRows(t.Context(), openQuiet(t, stored, deltaskip.Options{}), far); err != nil {
		t.Fatal(err)
	}
	name := smallFile(t, stored)
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		c := newThrong(t, storetest.Faulty(stored, func(c storetest.Call) storetest.Fault {
			if c.Name == name {
				return storetest.Delay(answer)
			}
			return nil
		}))
		// The first wave keeps the crowd there. Each later one is a group, and there are more of them than lanes.
		for range runtime.GOMAXPROCS(0) + 5 {
			for range lookup.Crowd {
				c.callers.Go(func() { checkBalance(t, c.table, 3*ledgerFileRows, 3*ledgerFileRows) })
			}
			time.Sleep(2 * time.Second)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		found, batches, err := balances(ctx, c.table, deltaskip.Query{}, idsOf(50, 51))
		if err != nil || batches != 2 {
			t.Errorf("found %v in %d batches, and %v", found, batches, err)
		}
		close(answer)
		c.callers.Wait()
	})
}

// smallFile returns the name of the file that was added to a ledger.
func smallFile(t *testing.T, stored *storetest.Mem) (name string) {
	for e, err := range stored.Walk(t.Context(), func(string) bool { return false }) {
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(e.Name, ".parquet") && e.Size < 1<<20 {
			name = e.Name
		}
	}
	return name
}

var errBroken = errors.New("the file is broken")
