package main

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
)

// A load is what the callers of one table do.
type load struct {
	name       string
	call       call
	callers    int
	keys       int               // accounts in a call
	among      int64             // accounts that get calls; 0 means all
	writers    int               // open tables, which share the callers; 0 means one
	properties map[string]string // beside those of all tables
	disk       bool              // the table has an empty folder as Options.CacheDir
	feed       bool              // each key counts as an operation
	joinedKeys int               // in a feed that joins calls: the keys of each, which count as one operation
	appends    bool              // the accounts of each call are new
	peers      []string          // the other programs that take part, on MinIO
	pause      time.Duration     // mean time between an answer and the next call
	processes  bool              // each caller is a process, and has accounts of its own; needs MinIO
	oneFar     bool              // the first process is twice as far away
	only       string            // the only shape on which it runs; empty means any
	warm       time.Duration     // before the first round
}

var (
	changeData = map[string]string{"delta.enableChangeDataFeed": "true"}
	shared     = map[string]string{conflict.SharedVersionsProperty: "true"}

	loads = slices.Concat([]load{
		{name: "append-64", call: appendNew, callers: 64, keys: 1, appends: true},
		{name: "upsert-1", call: upsert, callers: 1, keys: 1},
		{name: "upsert-1000", call: upsert, callers: 1000, keys: 1, peers: []string{deltaRS}, warm: 10 * time.Second},
		{name: "changes-1000", call: upsert, callers: 1000, keys: 1, properties: changeData, disk: true, warm: filling},
		{
			name: "feed", call: upsert, callers: 1, keys: 5000, feed: true, peers: []string{deltaRS, spark},
			disk: true, warm: filling,
		},
		{name: "lookup-1", call: lookup, callers: 1, keys: 1},
		{name: "lookup-200", call: lookup, callers: 200, keys: 1, warm: 5 * time.Second},
		{name: "lookup-1000", call: lookup, callers: 1000, keys: 1, disk: true, warm: filling},
		{name: "transfer-1", call: transfer, callers: 1, keys: 2},
		{name: "transfer-64", call: transfer, callers: 64, keys: 2, warm: 10 * time.Second},
		{name: "transfer-1000", call: transfer, callers: 1000, keys: 2, disk: true, warm: filling},
		{name: "merge-1000", call: transfer, callers: 1000, keys: 2, peers: []string{deltaRS}, warm: 10 * time.Second},
		{name: "transfer-hot", call: transfer, callers: 1000, keys: 2, among: 10, warm: 5 * time.Second},
		{
			name: "transfer-8x16", call: transfer, callers: 8 * 16, keys: 2, writers: 8, properties: shared,
			warm: 10 * time.Second,
		},
	}, ycsbLoads(), processLoads())
)

// processLoads returns the loads in which processes compete for the versions of a table. delta-rs doesn't compact, so
// deltaskip doesn't either.
func processLoads() (all []load) {
	of := func(n int, name string, c call) load {
		return load{
			name: fmt.Sprint(n, "-", name), call: c, callers: n, keys: 1, processes: true, pause: time.Second,
			properties: map[string]string{autoCompact: "false", conflict.SharedVersionsProperty: "true"},
			peers:      []string{deltaRS}, warm: 5 * time.Second,
		}
	}
	appenders := func(n int, name string) load {
		l := of(n, name, appendNew)
		l.appends = true
		return l
	}
	for _, n := range []int{2, 10, 25, 50} {
		unshared := appenders(n, "appenders-unshared")
		unshared.peers = nil
		delete(unshared.properties, conflict.SharedVersionsProperty)
		all = append(all, appenders(n, "appenders"), unshared, of(n, "upserters", upsert))
	}
	far := appenders(8, "appenders-far")
	far.pause = 0
	far.oneFar = true
	return append(all, far)
}

// gathered returns the load with the rows of all callers in one call. Concurrent MERGEs would only conflict.
func (l load) gathered() load {
	if !l.feed {
		l.joinedKeys = l.keys
	}
	l.keys *= l.callers
	l.callers = 1
	l.feed = true
	return l
}

// rest waits for a caller's next call, and reports whether the load goes on.
func (l load) rest(ctx context.Context, r *rand.Rand) bool {
	if l.pause > 0 {
		select {
		case <-time.After(time.Duration(r.ExpFloat64() * float64(l.pause))):
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// filling is the time for filling the local disk.
const filling = 45 * time.Second

// A call makes one call of a table for some accounts, and checks the answer.
type call func(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error

func appendNew(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
	batch := batchOf(s.columns(), accounts, r)
	defer batch.Release()
	_, err := table.Append(ctx, batch)
	return err
}

func upsert(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
	batch := batchOf(s.columns(), accounts, r)
	defer batch.Release()
	result, err := table.Upsert(ctx, batch, s.keyNames()...)
	if err != nil {
		return err
	}
	return checkReplaced(result.RowsUpdated, accounts)
}

func checkReplaced(replaced int64, accounts []account) error {
	if replaced != int64(len(accounts)) {
		return fmt.Errorf("an upsert of %d existing keys replaced %d rows", len(accounts), replaced)
	}
	return nil
}

func lookup(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, _ *rand.Rand) error {
	return readBalances(ctx, table.Scan, s, accounts)
}

// transfer moves money between two accounts.
func transfer(ctx context.Context, table *deltaskip.Table, s shape, accounts []account, r *rand.Rand) error {
	_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
		if err := readBalances(ctx, tx.Scan, s, accounts); err != nil {
			return err
		}
		accounts[0].balance--
		accounts[1].balance++
		batch := batchOf(s.columns(), accounts, r)
		defer batch.Release()
		_, err := tx.Upsert(ctx, batch, s.keyNames()...)
		return err
	})
	return err
}

type scanner func(context.Context, deltaskip.Query) iter.Seq2[arrow.RecordBatch, error]

// readBalances reads the whole rows of a few accounts, and fills in their balances. Each must have exactly one row.
func readBalances(ctx context.Context, scan scanner, s shape, accounts []account) error {
	keys := batchOf(s.keys, accounts, nil)
	defer keys.Release()
	found := make([]int, len(accounts))
	for batch, err := range scan(ctx, deltaskip.Query{Keys: keys}) {
		if err != nil {
			return err
		}
		balances := batch.Column(batch.Schema().FieldIndices(balance.Name)[0]).(*array.Int64)
		for row := range balances.Len() {
			i := indexOfKey(keys, batch, row)
			if i < 0 {
				return fmt.Errorf("a lookup of %v returned another row: %v", keys, batch)
			}
			accounts[i].balance = balances.Value(row)
			found[i]++
		}
	}
	for i, n := range found {
		if n != 1 {
			return fmt.Errorf("a lookup of account %d returned %d rows", accounts[i].number, n)
		}
	}
	return nil
}

// indexOfKey returns the row of keys that a row of a table begins with, or -1.
func indexOfKey(keys, rows arrow.RecordBatch, row int) int {
	for i := range int(keys.NumRows()) {
		equal := true
		for c, key := range keys.Columns() {
			equal = equal && key.ValueStr(i) == rows.Column(c).ValueStr(row)
		}
		if equal {
			return i
		}
	}
	return -1
}

// With zipfExponent, the first of a million accounts gets 7 % of the calls, and the first thousand get 54 %.
const zipfExponent = 1.01

// A chooser draws the accounts of one caller. The same seed gives the same calls to all programs.
type chooser struct {
	*rand.Rand
	rows  int64
	keys  int
	rank  func() int64
	fresh bool // it draws accounts that the table lacks
}

func newChooser(l load, s shape, rows int64, seed int) chooser {
	c := chooser{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), rows: rows, fresh: l.appends}
	among := rows
	if l.among > 0 {
		among = l.among
	}
	c.keys = min(l.keys, int(among/4)) // drawing nearly all accounts of a small table would take long
	c.rank = func() int64 { return c.Int64N(among) }
	if s.skewed {
		zipf := rand.NewZipf(c.Rand, zipfExponent, 1, uint64(among-1))
		c.rank = func() int64 { return int64(zipf.Uint64()) }
	}
	if l.processes {
		n := int64(l.callers)
		c.rank = func() int64 { return c.Int64N(among/n)*n + int64(seed)%n }
	}
	return c
}

// newAccount returns an account whose key no other row has.
func newAccount(r *rand.Rand) account {
	const anywhere = 1 << 62 // so many accounts that two random ones differ
	return account{number: r.Int64N(anywhere), of: anywhere, balance: openingBalance}
}

// next returns different accounts. The popular ones are scattered over the table.
func (c chooser) next() []account {
	accounts := make([]account, 0, c.keys)
	chosen := map[int64]bool{}
	for len(accounts) < c.keys {
		if c.fresh {
			accounts = append(accounts, newAccount(c.Rand))
		} else if rank := c.rank(); !chosen[rank] {
			chosen[rank] = true
			accounts = append(accounts, account{number: scatter(rank, c.rows), of: c.rows, balance: openingBalance})
		}
	}
	return accounts
}
