package bench_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/records"
)

var (
	tpccFlag       = flag.Duration("tpcc", 0, "for how long the TPC-C mix runs; 0 means one call a caller")
	warehousesFlag = flag.Int("warehouses", 4, "warehouses of the TPC-C mix")
)

// The mix has the five transactions of TPC-C in their usual shares, on one table that is 50 ms away. It is no TPC-C
// result: there are fewer rows and columns, and callers don't think.
const (
	tpccCallers   = 64
	districts     = 10  // of a warehouse
	customers     = 100 // of a district
	items         = 1000
	linesPerOrder = 10
	firstOrders   = 20 // of a district, which wait for their delivery
)

// BenchmarkTPCC runs the mix in real time.
//
//	go test ./bench -run '^$' -bench TPCC -benchtime 1x -tpcc 60s
func BenchmarkTPCC(b *testing.B) {
	for b.Loop() {
		for _, m := range runTPCC(b) {
			b.ReportMetric(m.value, m.unit)
		}
	}
}

// TestTPCC runs the mix in simulated time, which leaves out processor time.
//
//	go test ./bench -run TestTPCC -v -tpcc 60s
func TestTPCC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, m := range runTPCC(t) {
			t.Logf("%8.3f %s", m.value, m.unit)
		}
	})
}

// An entity is a row of any of TPC-C's tables. Its key begins with the name of that table.
type entity struct {
	ID     string
	Number int // a district's next order, the oldest one to deliver, an order's customer, a customer's last order
	Amount int // money, or a quantity in stock
}

func entityID(table string, numbers ...int) string {
	for _, n := range numbers {
		table += fmt.Sprintf("/%05d", n)
	}
	return table
}

func firstEntities() (all []entity) {
	for w := range *warehousesFlag {
		all = append(all, entity{ID: entityID("warehouse", w)})
		for i := range items {
			all = append(all, entity{ID: entityID("stock", w, i)})
		}
		for d := range districts {
			all = append(all, entity{ID: entityID("district", w, d), Number: firstOrders})
			all = append(all, entity{ID: entityID("undelivered", w, d)})
			for c := range customers {
				all = append(all, entity{ID: entityID("customer", w, d, c)})
			}
			for o := range firstOrders {
				all = append(all, entity{ID: entityID("order", w, d, o), Number: o})
			}
		}
	}
	return all
}

// A terminal makes one run of a transaction. After an error, its steps do nothing.
type terminal struct {
	ctx     context.Context
	tx      *deltaskip.Tx
	w, d, c int      // the warehouse, the district and the customer
	stock   []string // the ids of some items in the warehouse
	err     error
}

// get returns the rows with some keys, in their order. A row that is missing has no ID.
func (t *terminal) get(ids ...string) []entity {
	found := make([]entity, len(ids))
	wanted := make([]struct{ ID string }, len(ids))
	for i, id := range ids {
		wanted[i].ID = id
	}
	keys, err := records.Batch(wanted)
	t.err = cmp.Or(t.err, err)
	if t.err != nil {
		return found
	}
	for e, err := range deltaskip.ScanRowsIn[entity](t.ctx, t.tx, deltaskip.Query{Keys: keys}) {
		if err != nil {
			t.err = err
			break
		}
		found[slices.Index(ids, e.ID)] = e
	}
	return found
}

func (t *terminal) put(rows ...entity) {
	if t.err == nil {
		_, t.err = deltaskip.UpsertRowsIn(t.ctx, t.tx, deltaskip.UpsertOptions{Keys: []string{"id"}}, rows)
	}
}

func (t *terminal) insert(rows ...entity) {
	if t.err == nil {
		t.err = deltaskip.AppendRowsIn(t.ctx, t.tx, rows)
	}
}

func (t *terminal) district() string { return entityID("district", t.w, t.d) }
func (t *terminal) customer() string { return entityID("customer", t.w, t.d, t.c) }

func (t *terminal) newOrder() {
	rows := t.get(append([]string{t.district(), t.customer()}, t.stock...)...)
	district, customer := &rows[0], &rows[1]
	stock := rows[2:]
	order := []entity{{ID: entityID("order", t.w, t.d, district.Number), Number: t.c, Amount: len(stock)}}
	for i := range stock {
		stock[i].Amount--
		order = append(order, entity{ID: entityID("line", t.w, t.d, district.Number, i), Amount: 1})
	}
	customer.Number = district.Number
	district.Number++
	t.put(rows...)
	t.insert(order...)
}

func (t *terminal) payment() {
	rows := t.get(entityID("warehouse", t.w), t.district(), t.customer())
	for i := range rows {
		rows[i].Amount++
	}
	t.put(rows...)
	t.insert(entity{ID: entityID("history", t.w, rows[0].Amount), Amount: 1})
}

// delivery delivers the oldest order of each district. Each read depends on the one before, so it is slow.
func (t *terminal) delivery() {
	for d := range districts {
		oldest := t.get(entityID("undelivered", t.w, d))[0]
		order := t.get(entityID("order", t.w, d, oldest.Number))[0]
		if order.ID == "" {
			continue
		}
		customer := t.get(entityID("customer", t.w, d, order.Number))[0]
		customer.Amount -= order.Amount
		order.Amount = 0
		oldest.Number++
		t.put(oldest, order, customer)
		time.Sleep(carrierTime)
	}
}

// carrierTime stands for the reads of a delivery in a district of full size, whose rows are in no cache.
const carrierTime = 150 * time.Millisecond

func (t *terminal) orderStatus() { t.get(entityID("order", t.w, t.d, t.get(t.customer())[0].Number)) }

func (t *terminal) stockLevel() {
	t.get(t.district())
	t.get(t.stock...)
}

// drawTransaction returns a transaction of the mix, and its name.
func drawTransaction(dice *rand.Rand) (string, func(*terminal)) {
	switch percent := dice.IntN(100); {
	case percent < 45:
		return "new-order", (*terminal).newOrder
	case percent < 88:
		return "payment", (*terminal).payment
	case percent < 92:
		return "delivery", (*terminal).delivery
	case percent < 96:
		return "order-status", (*terminal).orderStatus
	}
	return "stock-level", (*terminal).stockLevel
}

// callTPCC makes one random call, and returns its name.
func callTPCC(ctx context.Context, table *deltaskip.Table, dice *rand.Rand) (string, error) {
	name, run := drawTransaction(dice)
	input := terminal{ctx: ctx, w: dice.IntN(*warehousesFlag), d: dice.IntN(districts), c: dice.IntN(customers)}
	for _, i := range dice.Perm(items)[:linesPerOrder] {
		input.stock = append(input.stock, entityID("stock", input.w, i))
	}
	_, err := table.Transact(ctx, func(tx *deltaskip.Tx) error {
		t := input
		t.tx = tx
		run(&t)
		return t.err
	})
	return name, err
}

func openTPCC(tb testing.TB) *deltaskip.Table {
	var store bucket.Bucket
	d := deltaskip.Definition{Properties: map[string]string{
		"delta.enableDeletionVectors": "true", "delta.autoOptimize.autoCompact": "true", "deltaskip.keys": "id",
	}}
	o := deltaskip.Options{OnError: func(err error) { tb.Log(err) }}
	table, err := deltaskip.CreateFor[entity](tb.Context(), store.Store(bucket.Line{Trip: 50 * time.Millisecond}), d, o)
	if err == nil {
		_, err = deltaskip.AppendRows(tb.Context(), table, firstEntities())
	}
	if err != nil {
		tb.Fatal(err)
	}
	return table
}

func runTPCC(tb testing.TB) (measures []measure) {
	table := openTPCC(tb)
	defer table.Close()
	var mu sync.Mutex
	waits := map[string][]time.Duration{}
	end := time.Now().Add(*tpccFlag)
	var callers sync.WaitGroup
	for c := range uint64(tpccCallers) {
		callers.Go(func() {
			dice := rand.New(rand.NewPCG(c, 1))
			for more := true; more; more = time.Now().Before(end) {
				began := time.Now()
				name, err := callTPCC(tb.Context(), table, dice)
				if err != nil {
					tb.Errorf("%s: %v", name, err)
				}
				mu.Lock()
				waits[name] = append(waits[name], time.Since(began))
				mu.Unlock()
			}
		})
	}
	callers.Wait()
	checkTPCC(tb, table, len(waits["payment"]), len(waits["new-order"]))
	for _, name := range slices.Sorted(maps.Keys(waits)) {
		sorted := slices.Sorted(slices.Values(waits[name]))
		measures = append(measures,
			measure{float64(len(sorted)), name + "-calls"},
			measure{sorted[len(sorted)*99/100].Seconds(), name + "-p99-s"},
			measure{sorted[len(sorted)-1].Seconds(), name + "-longest-s"})
	}
	return measures
}

// checkTPCC checks that each payment and each order counts once.
func checkTPCC(tb testing.TB, table *deltaskip.Table, payments, orders int) {
	sums := map[string]int{}
	seen := map[string]bool{}
	for e, err := range deltaskip.ScanRows[entity](tb.Context(), table, deltaskip.Query{}) {
		if err != nil || seen[e.ID] {
			tb.Fatalf("the row %q is there twice, or can't be read: %v", e.ID, err)
		}
		seen[e.ID] = true
		name, _, _ := strings.Cut(e.ID, "/")
		sums[name] += e.Amount
	}
	lines := orders * linesPerOrder
	sums["customer"] -= sums["order"] // what they will owe after all deliveries
	for name, want := range map[string]int{
		"warehouse": payments, "district": payments, "history": payments,
		"line": lines, "stock": -lines, "customer": payments - lines,
	} {
		if sums[name] != want {
			tb.Errorf("the amounts of %s add up to %d, want %d", name, sums[name], want)
		}
	}
}
