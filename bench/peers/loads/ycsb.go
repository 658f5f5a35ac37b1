package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip"
)

// The workloads A to F of Cooper et al., "Benchmarking Cloud Serving Systems with YCSB". They differ from the original
// in three ways: keys are UUIDs, Zipf's exponent is that of all skewed tables here, and a range names its last key,
// because a query has no ORDER BY.

// ycsbFields are ten columns of 100 letters.
var ycsbFields = func() (fields []column) {
	for i := range 10 {
		fields = append(fields, texts(fmt.Sprint("field", i), func(_ account, r *rand.Rand) string {
			letters := make([]byte, 100)
			for at := range letters {
				letters[at] = byte('a' + r.IntN(26))
			}
			return string(letters)
		}))
	}
	return fields
}()

const ycsbShape = "ycsb"

func ycsbLoads() []load {
	workload := func(name string, c call) load {
		return load{name: "ycsb-" + name, call: c, callers: 256, keys: 1, only: ycsbShape, warm: 5 * time.Second}
	}
	recent := &inserted{}
	return []load{
		workload("a", mix(50, lookup, updateField)),
		workload("b", mix(95, lookup, updateField)),
		workload("c", lookup),
		workload("c-where", lookupByPredicate),
		workload("d", mix(95, recent.read, recent.insert)),
		workload("e", mix(95, readRange, new(inserted).insert)),
		workload("f", mix(50, lookup, modifyField)),
	}
}

// mix makes the first call in some percent of the cases, and otherwise the second.
func mix(percent int, first, second call) call {
	return func(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
		if r.IntN(100) < percent {
			return first(ctx, table, s, accounts, r)
		}
		return second(ctx, table, s, accounts, r)
	}
}

var oneField = deltaskip.UpsertOptions{Keys: []string{"id"}, Partial: true, UpdateOnly: true}

func anyField(r *rand.Rand) []column { return []column{uuid, ycsbFields[r.IntN(len(ycsbFields))]} }

func updateField(ctx context.Context, table *deltaskip.Table, _ shape, accounts []account, r *rand.Rand) error {
	batch := batchOf(anyField(r), accounts, r)
	defer batch.Release()
	result, err := table.UpsertWith(ctx, oneField, batch)
	if err != nil {
		return err
	}
	return checkReplaced(result.RowsUpdated, accounts)
}

func modifyField(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
	batch := batchOf(anyField(r), accounts, r)
	defer batch.Release()
	_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
		if err := readBalances(ctx, tx.Scan, s, accounts); err != nil {
			return err
		}
		_, err := tx.UpsertWith(ctx, oneField, batch)
		return err
	})
	return err
}

func lookupByPredicate(ctx context.Context, table *deltaskip.Table, _ shape, accounts []account, _ *rand.Rand) error {
	return expectAccounts(ctx, table, deltaskip.Where("id = ?", accounts[0].uuid()), 1)
}

// readRange reads up to 100 accounts, and the rows that were inserted between them.
func readRange(ctx context.Context, table *deltaskip.Table, _ shape, accounts []account, r *rand.Rand) error {
	first, last := accounts[0], accounts[0]
	last.number = min(first.number+r.Int64N(100), first.of-1)
	q := deltaskip.Where("id BETWEEN ? AND ?", first.uuid(), last.uuid())
	return expectAccounts(ctx, table, q, int(last.number-first.number+1))
}

// expectAccounts reads whole rows, and checks how many of them have a balance.
func expectAccounts(ctx context.Context, table *deltaskip.Table, q deltaskip.Query, want int) error {
	found := 0
	for batch, err := range table.Scan(ctx, q) {
		if err != nil {
			return err
		}
		balances := batch.Column(batch.Schema().FieldIndices(balance.Name)[0])
		found += balances.Len() - balances.NullN()
	}
	if found != want {
		return fmt.Errorf("%s %v returned %d accounts instead of %d", q.Where, q.Args, found, want)
	}
	return nil
}

// inserted has the rows that a workload has added. They have no balance, which tells them from the loaded ones.
type inserted struct {
	mu   sync.Mutex
	rows []account
}

func (in *inserted) insert(ctx context.Context, table *deltaskip.Table, s shape, _ []account, r *rand.Rand) error {
	row := newAccount(r)
	batch := batchOf(slices.Concat(s.keys, ycsbFields), []account{row}, r)
	defer batch.Release()
	if _, err := table.Append(ctx, batch); err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.rows = append(in.rows, row)
	return nil
}

// read looks up a row. The newest rows are the most popular, and the loaded ones are the oldest.
func (in *inserted) read(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
	row := accounts[0]
	age := int64(rand.NewZipf(r, zipfExponent, 1, uint64(row.of-1)).Uint64())
	in.mu.Lock()
	if n := int64(len(in.rows)); age < n {
		row = in.rows[n-1-age]
	} else {
		row.number = scatter(age-n, row.of)
	}
	in.mu.Unlock()
	return lookup(ctx, table, s, []account{row}, r)
}
