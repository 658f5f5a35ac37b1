package scan_test

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// drawPredicate returns a predicate over testSchema, and appends its parameters to args.
func drawPredicate(random *rand.Rand, depth int, args *[]any) string {
	if kind := random.IntN(6); depth > 0 && kind < 4 {
		a, b := drawPredicate(random, depth-1, args), drawPredicate(random, depth-1, args)
		return fmt.Sprintf([]string{"(%s AND %s)", "(%s AND %s)", "(%s OR %s)", "NOT (%s OR %s)"}[kind], a, b)
	}
	op, k := []string{"=", "<", "<=", ">", ">=", "<>", "<=>"}[random.IntN(7)], random.IntN(125)
	leaves := []deltaskip.Query{
		deltaskip.Where("id "+op+" ?", random.IntN(3*fileRows)),
		deltaskip.Where("id % ? = 1", 2+random.IntN(900)),
		deltaskip.Where("i "+op+" ?", k),
		deltaskip.Where("i "+op+" ?", nil),
		deltaskip.Where("i BETWEEN ? AND ?", k, k+random.IntN(30)),
		deltaskip.Where("i IN (?)", random.Perm(125)[:random.IntN(20)]),
		deltaskip.Where("i " + op + " st.x"),
		deltaskip.Where("i + p "+op+" ?", k),
		deltaskip.Where("f "+op+" ?", float64(k)),
		deltaskip.Where("isnan(f)"),
		deltaskip.Where("s "+op+" ?", fmt.Sprintf("k%03d", k)),
		deltaskip.Where("s LIKE ?", fmt.Sprintf([]string{"k%02d%%", "%%%d"}[k%2], k/10)),
		deltaskip.Where("d "+op+" ?", time.Unix(int64(k)*43_200, 0).UTC()),
		deltaskip.Where("n "+op+" ?", big.NewRat(int64(k)*1001, 1000)),
		deltaskip.Where("p "+op+" ?", k%4),
		deltaskip.Where("st.x "+op+" ?", k),
		deltaskip.Where("array_contains(l, ?)", k),
		deltaskip.Where([]string{"i", "f", "s", "l", "st"}[k%5] + " IS NULL"),
	}
	leaf := leaves[random.IntN(len(leaves))]
	*args = append(*args, leaf.Args...)
	return leaf.Where
}

// A tableRow is a row of a batch of testSchema, for the slow evaluator.
type tableRow struct {
	batch arrow.RecordBatch
	index int
}

func (r *tableRow) Value(c *schema.Column) predicate.Value {
	a := r.batch.Column(testSchema.FieldIndices(c.Path[0])[0])
	if len(c.Path) > 1 && a.IsValid(r.index) {
		a = a.(*array.Struct).Field(0)
	}
	return cell.OrNull(a, c.Type, r.index)
}

// Invariant 1. Invariant 2.
func TestScansEqualTheSlowEvaluator(t *testing.T) {
	all := threeFiles()
	store := makeTable(t, all)
	near := open(t, store)
	deleted := func(id int) bool { return id%7 == 3 && id < 20_000 || id >= 5000 && id < 11_000 }
	_, err := near.Delete(t.Context(), "id % 7 = 3 AND id < 20000 OR id >= 5000 AND id < 11000")
	must(t, err)
	tables := []*deltaskip.Table{near, open(t, &farStore{Store: store})}
	m := near.Head().Metadata
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	must(t, err)
	cases := allcases.Share(18, 200)
	for _, share := range []int64{200_000, 2000} {
		tables = append(tables, openWithShare(t, store, share), openWithShare(t, &farStore{Store: store}, share))
	}
	for seed := range uint64(cases) {
		random := rand.New(rand.NewPCG(seed, 0))
		q := deltaskip.Query{Workers: random.IntN(4), Ordered: random.IntN(4) == 0, Columns: []string{"id"}}
		q.Where = drawPredicate(random, 2, &q.Args)
		for _, c := range random.Perm(testSchema.NumFields())[:random.IntN(6)] {
			q.Columns = append(q.Columns, testSchema.Field(c).Name)
		}
		if random.IntN(5) == 0 {
			q.Version = new(int64(1))
		}
		var keys []int64
		if random.IntN(4) == 0 {
			b := array.NewInt64Builder(memory.DefaultAllocator)
			for range random.IntN(1 + random.IntN(200)) {
				keys = append(keys, random.Int64N(4*fileRows))
			}
			b.AppendValues(keys, nil)
			s := arrow.NewSchema(testSchema.Fields()[:1], nil)
			q.Keys = array.NewRecordBatch(s, []arrow.Array{b.NewArray()}, -1)
		}
		e, err := predicate.ParseWith(q.Where, q.Args, table)
		must(t, err)
		bound, err := predicate.Bind(e, table, predicate.Env{Zone: time.UTC})
		must(t, err)
		var want []int
		for row := (&tableRow{batch: all}); row.index < int(all.NumRows()); row.index++ {
			if q.Version == nil && deleted(row.index) || q.Keys != nil && !slices.Contains(keys, int64(row.index)) {
				continue
			}
			v, err := bound.Eval(row)
			if must(t, err); !v.Null && v.I != 0 {
				want = append(want, row.index)
			}
		}
		if random.IntN(5) == 0 {
			q.Limit = 1 + random.Int64N(int64(2*len(want)+1))
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Log(e)
			compare(t, tables[int(seed)%len(tables)], q, all, want)
		})
	}
}

// compare checks that a query returns the wanted rows of a batch, with their values.
func compare(t *testing.T, table *deltaskip.Table, q deltaskip.Query, all arrow.RecordBatch, want []int) {
	q.Allocator = arrowtest.Allocator(t)
	var got []int
	for batch, err := range table.Scan(t.Context(), q) {
		must(t, err)
		first := len(got)
		for _, id := range batch.Column(0).(*array.Int64).Int64Values() {
			got = append(got, int(id))
		}
		for c, name := range q.Columns {
			written := all.Column(testSchema.FieldIndices(name)[0])
			stored, err := datacolumn.Take(written, got[first:], memory.DefaultAllocator)
			must(t, err)
			stored = datacolumn.Relabel(stored, batch.Column(c).DataType())
			if !array.ApproxEqual(batch.Column(c), stored, array.WithNaNsEqual(true), array.WithAbsTolerance(0)) {
				t.Fatalf("column %s has other values than were written", name)
			}
		}
	}
	n := len(want)
	if q.Limit > 0 {
		n = min(n, int(q.Limit))
	}
	if count, err := table.Count(t.Context(), q); len(got) != n || count != int64(n) || err != nil {
		t.Fatalf("scanned %d rows and counted %d (%v), want %d", len(got), count, err, n)
	}
	slices.Sort(got)
	for i, id := range got {
		if _, ok := slices.BinarySearch(want, id); !ok || i > 0 && got[i-1] == id {
			t.Fatalf("row %d doesn't match, or came twice", id)
		}
	}
}
