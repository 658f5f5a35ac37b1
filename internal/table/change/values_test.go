package change_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// awkward has the types whose values are easily confused: NULL, NaN, -0.0, empty texts, fractions of a millisecond.
var awkward = arrow.NewSchema([]arrow.Field{
	{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true},
	{Name: "s", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "d", Type: &arrow.Decimal128Type{Precision: 20, Scale: 2}, Nullable: true},
	{Name: "f", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
	{Name: "ts", Type: arrow.FixedWidthTypes.Timestamp_us, Nullable: true},
	{Name: "p", Type: arrow.BinaryTypes.String, Nullable: true},
	{Name: "pf", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
}, nil)

// A record is a row of such a table. nil stands for NULL.
type record [7]any

const long = "a text that is longer than the thirty-two characters of which statistics keep the beginning"

var awkwardValues = [7][]any{
	1: {nil, "", " ", "a", "A", "ä", "a\x00", "\U0010FFFF", "\uFFFF", long, long + "!", long[:32]},
	2: {nil, int64(0), int64(-1), int64(1), int64(100), int64(1 << 60), int64(-1 << 60)},
	3: {nil, math.NaN(), math.Copysign(0, -1), 0.0, math.Inf(1), math.Inf(-1), 1.5, -1.5},
	4: {
		nil, int64(0), int64(-1), int64(1), int64(999), int64(1000), int64(1001), int64(-62135596800000000),
		int64(253402300799999999),
	},
	5: {nil, "a b", "x=1/y", "100%", "ä:?#", "%20", "__HIVE_DEFAULT_PARTITION__x", "a'b\"c\\"},
	6: {nil, 0.0, math.Copysign(0, -1), 1.5, math.NaN(), math.Inf(-1)},
}

// randomRecord returns a row with the given id.
func randomRecord(r *rand.Rand, id int64) (v record) {
	v[0] = id
	for i := 1; i < len(v); i++ {
		v[i] = awkwardValues[i][r.IntN(len(awkwardValues[i]))]
	}
	return v
}

// recordBatch returns a batch with some columns of rows.
func recordBatch(s *arrow.Schema, columns []int, list []record) arrow.RecordBatch {
	b := array.NewRecordBuilder(memory.DefaultAllocator, s)
	defer b.Release()
	for _, r := range list {
		for i, c := range columns {
			switch b, v := b.Field(i), r[c]; {
			case v == nil:
				b.AppendNull()
			default:
				switch b := b.(type) {
				case *array.Int64Builder:
					b.Append(v.(int64))
				case *array.StringBuilder:
					b.Append(v.(string))
				case *array.Float64Builder:
					b.Append(v.(float64))
				case *array.TimestampBuilder:
					b.Append(arrow.Timestamp(v.(int64)))
				case *array.Decimal128Builder:
					b.Append(decimal128.FromI64(v.(int64)))
				}
			}
		}
	}
	return b.NewRecordBatch()
}

func recordsOf(batch arrow.RecordBatch) []record {
	list := make([]record, batch.NumRows())
	for c, a := range batch.Columns() {
		for i := range list {
			if a.IsNull(i) {
				continue
			}
			switch a := a.(type) {
			case *array.Int64:
				list[i][c] = a.Value(i)
			case *array.String:
				list[i][c] = strings.Clone(a.Value(i))
			case *array.Float64:
				list[i][c] = a.Value(i)
			case *array.Timestamp:
				list[i][c] = int64(a.Value(i))
			case *array.Decimal128:
				list[i][c] = int64(a.Value(i).LowBits())
			}
		}
	}
	return list
}

// textOf is equal for rows with the same values. -0.0 and 0.0 differ.
func textOf(r record) string { return fmt.Sprintf("%#v", r) }

func texts(list []record) []string {
	var all []string
	for _, r := range list {
		all = append(all, textOf(r))
	}
	slices.Sort(all)
	return all
}

// stored reads a table.
func stored(t testing.TB, store logstore.Store, table *deltaskip.Table) (list []record) {
	t.Helper()
	s, err := table.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	files, err := datafile.NewTable(s.Protocol, s.Metadata)
	if err != nil {
		t.Fatal(err)
	}
	for add, err := range s.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		for batch, err := range files.Read(t.Context(), rows.Source{Table: store}, add, datafile.ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, recordsOf(batch.RecordBatch)...)
		}
	}
	return list
}

// sameValue is Spark's =, where NULL counts as FALSE.
func sameValue(a, b any) bool {
	if a == nil || b == nil {
		return false
	}
	return order(a, b) == 0
}

// order compares values as Spark does: NaN is the largest number, and -0.0 equals 0.0.
func order(a, b any) int {
	switch a := a.(type) {
	case int64:
		return cmp.Compare(a, b.(int64))
	case string:
		return cmp.Compare(a, b.(string))
	case float64:
		b := b.(float64)
		if math.IsNaN(a) || math.IsNaN(b) {
			return -cmp.Compare(a, b)
		}
		return cmp.Compare(a, b)
	}
	panic(a)
}

// literal writes a value in SQL.
func literal(column int, v any) string {
	switch v := v.(type) {
	case string:
		return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(v) + "'"
	case float64:
		switch {
		case math.IsNaN(v):
			return "CAST('NaN' AS DOUBLE)"
		case math.IsInf(v, 0):
			return fmt.Sprintf("CAST('%s' AS DOUBLE)", strings.TrimPrefix(fmt.Sprint(v), "+"))
		}
		return fmt.Sprintf("%vD", v)
	case int64:
		switch column {
		case 2:
			return fmt.Sprintf("CAST('%d.%02d' AS DECIMAL(20,2))", v/100, max(v, -v)%100)
		case 4:
			return fmt.Sprintf("timestamp_micros(%d)", v)
		}
		return fmt.Sprint(v)
	}
	panic(v)
}

// condition returns a random predicate, in SQL and as a function that is true where it is TRUE.
func condition(r *rand.Rand) (string, func(record) bool) {
	c := 1 + r.IntN(len(awkward.Fields())-1)
	name := awkward.Field(c).Name
	if r.IntN(6) == 0 {
		if r.IntN(2) == 0 {
			return name + " IS NULL", func(v record) bool { return v[c] == nil }
		}
		return name + " IS NOT NULL", func(v record) bool { return v[c] != nil }
	}
	x := awkwardValues[c][1+r.IntN(len(awkwardValues[c])-1)]
	if c == 2 && x.(int64) == -1 {
		x = int64(1)
	}
	op := []string{"=", "<", "<=", ">", ">=", "<=>", "!="}[r.IntN(7)]
	return name + " " + op + " " + literal(c, x), func(v record) bool {
		if v[c] == nil {
			return false
		}
		o := order(v[c], x)
		return map[string]bool{
			"=": o == 0, "<": o < 0, "<=": o <= 0, ">": o > 0, ">=": o >= 0, "<=>": o == 0, "!=": o != 0,
		}[op]
	}
}

// TestAwkwardValuesAreChangedExactly deletes, updates, upserts and compacts rows in a random order. Invariant 1.
func TestAwkwardValuesAreChangedExactly(t *testing.T) {
	for _, kind := range []string{"vectors", "rewriting", "tracking", "mapping", "feed", "clustered"} {
		for seed := range uint64(1) {
			t.Run(fmt.Sprintf("%s/%d", kind, seed), func(t *testing.T) {
				t.Parallel()
				playAwkward(t, &storetest.Mem{}, kind, seed, 25)
			})
		}
	}
}

// playAwkward changes a table at random, and compares it with a list after each step.
func playAwkward(t *testing.T, store logstore.Store, kind string, seed uint64, steps int) {
	r := rand.New(rand.NewPCG(seed, 7))
	d := definition.Options{Properties: map[string]string{}}
	if r.IntN(3) > 0 {
		d.PartitionBy = []string{"p", "pf"}[:1+r.IntN(2)]
	}
	if kind != "rewriting" {
		d.Properties["delta.enableDeletionVectors"] = "true"
	}
	switch kind {
	case "tracking":
		d.Properties["delta.enableRowTracking"] = "true"
	case "mapping":
		d.Properties["delta.columnMapping.mode"] = "name"
	case "feed":
		d.Properties["delta.enableChangeDataFeed"] = "true"
		d.Properties["delta.enableRowTracking"] = "true"
		if r.IntN(2) == 0 {
			delete(d.Properties, "delta.enableDeletionVectors")
		}
	case "clustered":
		d.PartitionBy, d.ClusterBy = nil, []string{"s", "f"}
	}
	table, err := deltaskip.Create(t.Context(), store, awkward, d,
		deltaskip.Options{NoMaintenance: true, OnError: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	all := []int{0, 1, 2, 3, 4, 5, 6}
	var model []record
	next := int64(0)
	fresh := func(n int) (list []record) {
		for range n {
			next++
			list = append(list, randomRecord(r, next))
		}
		return list
	}
	for step := range steps {
		what, want := "", int64(-1)
		var result change.Result
		before := slices.Clone(model)
		switch op := r.IntN(7); {
		case op == 0 || len(model) < 10:
			what = "append"
			list := fresh(1 + r.IntN(40))
			model = append(model, list...)
			_, err = table.Append(t.Context(), recordBatch(awkward, all, list))
		case op == 1:
			sql, is := condition(r)
			other, and := condition(r)
			what = "delete " + sql + " AND " + other
			model = slices.DeleteFunc(model, func(v record) bool { return is(v) && and(v) })
			want = int64(len(before) - len(model))
			result, err = table.Delete(t.Context(), sql+" AND "+other)
		case op == 2:
			sql, is := condition(r)
			other, and := condition(r)
			what = "update " + sql + " AND " + other
			c := 1 + r.IntN(len(all)-1)
			x := awkwardValues[c][r.IntN(len(awkwardValues[c]))]
			want = 0
			for i := range model {
				if is(model[i]) && and(model[i]) {
					model[i][c] = x
					want++
				}
			}
			result, err = table.Update(t.Context(), sql+" AND "+other,
				func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
					list := recordsOf(old)
					for i := range list {
						list[i][c] = x
					}
					return recordBatch(awkward, all, list), nil
				})
		case op <= 4:
			keys := [][]int{{0}, {1}, {2}, {3}, {4}, {5, 1}, {6, 3}, {1, 2}, {3, 4}}[r.IntN(9)]
			same := func(a, b record) bool {
				return !slices.ContainsFunc(keys, func(c int) bool { return !sameValue(a[c], b[c]) })
			}
			var names []string
			var fields []arrow.Field
			for _, c := range keys {
				names, fields = append(names, awkward.Field(c).Name), append(fields, awkward.Field(c))
			}
			list := fresh(1 + r.IntN(5))
			if keys[0] == 0 {
				for i := range list {
					list[i][0] = int64(r.IntN(int(next))) + 1
				}
			}
			for i := 0; i < len(list); i++ { // keys are unique
				if slices.ContainsFunc(list[:i], func(v record) bool { return same(v, list[i]) }) {
					list = slices.Delete(list, i, i+1)
					i--
				}
			}
			model = slices.DeleteFunc(model, func(v record) bool {
				return slices.ContainsFunc(list, func(n record) bool { return same(v, n) })
			})
			want = int64(len(before) - len(model))
			if op == 4 {
				what = fmt.Sprint("delete keys ", names, list)
				result, err = table.DeleteKeys(t.Context(), recordBatch(arrow.NewSchema(fields, nil), keys, list))
				break
			}
			what = fmt.Sprint("upsert ", names, list)
			model = append(model, list...)
			o := change.UpsertOptions{Keys: names, InsertNullKeys: true, ReplaceAllMatches: true}
			result, err = table.UpsertWith(t.Context(), o, recordBatch(awkward, all, list))
		default:
			what = "compact"
			_, err = table.Compact(t.Context(), deltaskip.CompactOptions{Purge: r.IntN(2) == 0})
		}
		if err != nil {
			t.Fatalf("step %d, %s: %v", step, what, err)
		}
		got, expected := texts(stored(t, store, table)), texts(model)
		if !slices.Equal(got, expected) {
			t.Fatalf("step %d, %s: the table has %d rows, not %d\nmissing: %v\ntoo many: %v\nresult: %+v", step, what,
				len(got), len(expected),
				without(expected, got), without(got, expected), result)
		}
		if want >= 0 && result.RowsDeleted != want {
			t.Fatalf("step %d, %s: %d rows went, not %d", step, what, result.RowsDeleted, want)
		}
	}
}

// without returns the texts of a that b lacks.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}
