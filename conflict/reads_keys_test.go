package conflict

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// batchOf returns a record batch of columns k0, k1, … and releases it when the test ends.
func batchOf(t testing.TB, mem memory.Allocator, columns ...arrow.Array) arrow.RecordBatch {
	var fields []arrow.Field
	for i, c := range columns {
		fields = append(fields, arrow.Field{Name: fmt.Sprint("k", i), Type: c.DataType(), Nullable: true})
	}
	b := array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(columns[0].Len()))
	for _, c := range columns {
		c.Release()
	}
	if t != nil {
		t.Cleanup(b.Release)
	}
	return b
}

func int64s(mem memory.Allocator, values ...int64) arrow.Array {
	b := array.NewInt64Builder(mem)
	defer b.Release()
	b.AppendValues(values, nil)
	return b.NewArray()
}

func TestReadKeys(t *testing.T) {
	mem := arrowtest.Allocator(t)
	withNull := array.NewStringBuilder(mem)
	withNull.AppendValues([]string{"b", "a", "b"}, nil)
	withNull.AppendNull()
	strings_ := withNull.NewArray()
	withNull.Release()
	nulls := array.NewInt64Builder(mem)
	nulls.AppendNulls(2)
	onlyNulls := nulls.NewArray()
	nulls.Release()
	for _, tt := range []struct {
		name    string
		columns []string
		batch   arrow.RecordBatch
		want    string
	}{
		{"each once, sorted", []string{"k"}, batchOf(t, mem, int64s(mem, 3, 1, 3, 2)), "k IN (1L, 2L, 3L)"},
		{"one key", []string{"s.`a b`"}, batchOf(t, mem, int64s(mem, 3)), "s.`a b` IN (3L)"},
		{"NULL is equal to nothing", []string{"k"}, batchOf(t, mem, strings_), "k IN ('a', 'b')"},
		{"only NULL keys", []string{"k"}, batchOf(t, mem, onlyNulls), "FALSE"},
		{"no keys at all", []string{"k"}, batchOf(t, mem, int64s(mem)), "FALSE"},
		{"several columns", []string{"k", "l"}, batchOf(t, mem, int64s(mem, 1, 2), int64s(mem, 7, 8)),
			"(k = 1L AND l = 7L) OR (k = 2L AND l = 8L)"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ReadKeys(tt.columns, tt.batch)
			if err != nil {
				t.Fatal(err)
			}
			if strip(got.String()) != strip(tt.want) {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

// strip removes the parentheses, which printing may add freely.
func strip(s string) string { return strings.NewReplacer("(", "", ")", "").Replace(s) }

func TestReadKeysRefusesWhatItCannotCompare(t *testing.T) {
	mem := arrowtest.Allocator(t)
	b := array.NewListBuilder(mem, arrow.PrimitiveTypes.Int64)
	b.Append(true)
	lists := b.NewArray()
	b.Release()
	if _, err := ReadKeys([]string{"k"}, batchOf(t, mem, lists)); !errors.Is(err, ErrKeyType) ||
		!strings.Contains(err.Error(), "list") {
		t.Errorf("%v", err)
	}
	for _, columns := range [][]string{nil, {"k", "l"}, {"k + 1"}, {"k k"}} {
		if _, err := ReadKeys(columns, batchOf(t, mem, int64s(mem, 1))); err == nil {
			t.Errorf("columns %q were taken", columns)
		}
	}
}

// A keyRow is a row of a table with one column.
type keyRow struct{ v predicate.Value }

func (r keyRow) Value(*schema.Column) predicate.Value { return r.v }

// TestReadKeysHoldForEveryKey draws keys of every type and checks that the read finds the row of the table that is
// equal to the key.
func TestReadKeysHoldForEveryKey(t *testing.T) {
	types := map[string]struct {
		column string
		make   func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value)
	}{
		"long": {"long", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewInt64Builder(mem)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Int64(), 0, 3000).Draw(t, "keys") {
				b.Append(v)
				rows = append(rows, predicate.IntOf(schema.Long, v))
			}
			return b.NewArray(), rows
		}},
		"narrow keys": {"long", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewInt16Builder(mem)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Int16(), 0, 3000).Draw(t, "keys") {
				b.Append(v)
				rows = append(rows, predicate.IntOf(schema.Long, int64(v)))
			}
			return b.NewArray(), rows
		}},
		"unsigned": {"long", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewUint64Builder(mem)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Uint64(), 0, 100).Draw(t, "keys") {
				b.Append(v)
				if v <= math.MaxInt64 {
					rows = append(rows, predicate.IntOf(schema.Long, int64(v)))
				}
			}
			return b.NewArray(), rows
		}},
		"double": {"double", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewFloat64Builder(mem)
			defer b.Release()
			var rows []predicate.Value
			special := rapid.SampledFrom([]float64{math.NaN(), math.Inf(1), math.Inf(-1), 0, math.Copysign(0, -1)})
			for _, v := range rapid.SliceOfN(rapid.OneOf(rapid.Float64(), special), 0, 2000).Draw(t, "keys") {
				b.Append(v)
				rows = append(rows, predicate.FloatOf(schema.Double, v))
			}
			return b.NewArray(), rows
		}},
		"string": {"string", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewStringBuilder(mem)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.String(), 0, 1500).Draw(t, "keys") {
				b.Append(v)
				rows = append(rows, predicate.StringOf(v))
			}
			return b.NewArray(), rows
		}},
		"decimal": {"decimal(10,2)", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewDecimal128Builder(mem, &arrow.Decimal128Type{Precision: 10, Scale: 2})
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Int64Range(-9_999_999_999, 9_999_999_999), 0, 1500).Draw(t, "keys") {
				b.Append(decimal128.FromI64(v))
				rows = append(rows, predicate.DecimalOf(decimal128.FromI64(v), 10, 2))
			}
			return b.NewArray(), rows
		}},
		"date": {"date", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewDate32Builder(mem)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Int32Range(-700_000, 2_900_000), 0, 2000).Draw(t, "keys") {
				b.Append(arrow.Date32(v))
				rows = append(rows, predicate.IntOf(schema.Date, int64(v)))
			}
			return b.NewArray(), rows
		}},
		"nanoseconds": {"timestamp", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewTimestampBuilder(mem, &arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "UTC"})
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.Int64(), 0, 1500).Draw(t, "keys") {
				b.Append(arrow.Timestamp(v))
				rows = append(rows, predicate.IntOf(schema.Timestamp, civil.FloorDiv(v, 1000)))
			}
			return b.NewArray(), rows
		}},
		"dictionary": {"string", func(t *rapid.T, mem memory.Allocator) (arrow.Array, []predicate.Value) {
			b := array.NewDictionaryBuilder(mem, &arrow.DictionaryType{
				IndexType: arrow.PrimitiveTypes.Int32, ValueType: arrow.BinaryTypes.String,
			}).(*array.BinaryDictionaryBuilder)
			defer b.Release()
			var rows []predicate.Value
			for _, v := range rapid.SliceOfN(rapid.StringN(0, 2, -1), 0, 200).Draw(t, "keys") {
				if err := b.AppendString(v); err != nil {
					t.Fatal(err)
				}
				rows = append(rows, predicate.StringOf(v))
			}
			return b.NewArray(), rows
		}},
	}
	for name, typ := range types {
		t.Run(name, func(t *testing.T) {
			table, err := schema.Parse(
				fmt.Sprintf(`{"type":"struct","fields":[{"name":"k","type":%q,"nullable":true,"metadata":{}}]}`,
					typ.column), nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			mem := arrowtest.Allocator(t)
			rapid.Check(t, func(t *rapid.T) {
				column, rows := typ.make(t, mem)
				b := batchOf(nil, mem, column)
				defer b.Release()
				read, err := ReadKeys([]string{"k"}, b)
				if err != nil {
					t.Fatal(err)
				}
				p, err := predicate.Bind(read.Expr, table, predicate.Env{Zone: time.UTC})
				if err != nil {
					t.Fatalf("%s does not bind: %v", read, err)
				}
				for _, v := range rows {
					got, err := p.Eval(keyRow{v})
					if err != nil || got.Null || got.I != 1 {
						t.Fatalf("a row with k = %v is not read: %v, %v", v, got, err)
					}
				}
			})
		})
	}
}

// keyTexts has kinds of keys, each with a function that writes the n-th key.
var keyTexts = map[string]func(n int) string{
	"whole numbers": func(n int) string { return fmt.Sprint(n) },
	"fractions":     func(n int) string { return fmt.Sprintf("%d.5", n) },
	"dates":         func(n int) string { return time.Unix(int64(n)*86400, 0).UTC().Format(time.DateOnly) },
	"times":         func(n int) string { return time.Unix(int64(n)*3600, 0).UTC().Format(time.DateTime) },
	"control":       func(n int) string { return fmt.Sprint(n/2) + strings.Repeat("\x01", n%2) },
}

// valuesOfKeys returns the keys of a batch with one column. A read of a single key spells it out.
func valuesOfKeys(t *testing.T, batch arrow.RecordBatch) (values []predicate.Value) {
	for row := range batch.NumRows() {
		one := batch.NewSlice(row, row+1)
		read, err := ReadKeys([]string{"k"}, one)
		one.Release()
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, read.Expr.(*predicate.In).List[0].(*predicate.Literal).Value)
	}
	return values
}

// TestReadKeysOfAnotherType compares many keys of each type with columns of each type. A row must be read if its column
// is equal to some key by Spark's rules.
func TestReadKeysOfAnotherType(t *testing.T) {
	mem := arrowtest.Allocator(t)
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]arrow.Array{}
	for name, text := range keyTexts {
		b := array.NewStringBuilder(mem)
		for n := range 1500 {
			b.Append(text(n))
		}
		sources["text of "+name] = b.NewArray()
		b.Release()
	}
	wall := array.NewTimestampBuilder(mem, &arrow.TimestampType{Unit: arrow.Second})
	instants := array.NewTimestampBuilder(mem, &arrow.TimestampType{Unit: arrow.Second, TimeZone: "UTC"})
	days, doubles, decimals := array.NewDate32Builder(mem), array.NewFloat64Builder(mem),
		array.NewDecimal128Builder(mem, &arrow.Decimal128Type{Precision: 12, Scale: 1})
	spring := time.Date(2024, 3, 9, 0, 0, 0, 0, time.UTC).Unix() // on the next day, clocks in New York skip an hour
	for n := range int64(1500) {
		wall.Append(arrow.Timestamp(spring + n*61))
		instants.Append(arrow.Timestamp(n * 3600))
		days.Append(arrow.Date32(n))
		doubles.Append(float64(n) / 2)
		decimals.Append(decimal128.FromI64(n * 5))
	}
	for name, b := range map[string]array.Builder{
		"times without a zone": wall, "instants": instants, "days": days, "doubles": doubles, "decimals": decimals,
	} {
		sources[name] = b.NewArray()
		b.Release()
	}
	sources["longs"] = int64s(mem, func() (list []int64) {
		for n := range int64(1500) {
			list = append(list, n)
		}
		return list
	}()...)
	compared := 0
	for name, keys := range sources {
		batch := batchOf(nil, mem, keys)
		read, err := ReadKeys([]string{"k"}, batch)
		if err != nil {
			t.Fatal(err)
		}
		values := valuesOfKeys(t, batch)
		batch.Release()
		for _, column := range []string{
			"byte", "short", "integer", "long", "float", "double", "decimal(10,1)", "decimal(38,0)", "string",
			"char(6)", "date", "timestamp", "timestamp_ntz", "boolean",
		} {
			table, err := schema.Parse(fmt.Sprintf(
				`{"type":"struct","fields":[{"name":"k","type":%q,"nullable":true,"metadata":{}}]}`, column), nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			k, err := table.Lookup("k")
			if err != nil {
				t.Fatal(err)
			}
			env := predicate.Env{Zone: newYork}
			bound, err := predicate.Bind(read.Expr, table, env)
			if err != nil {
				continue // Spark doesn't compare the types, so every file counts
			}
			for i := 0; i < len(values); i += 7 {
				// The row contains the key as a value of the column, if they are equal.
				v, err := predicate.CastValue(values[i], k.Type, &env)
				if err != nil || v.Null {
					continue
				}
				equal, err := predicate.Bind(predicate.Eq(predicate.Col("k"), predicate.Lit(values[i])), table, env)
				if err != nil {
					continue
				}
				if is, err := equal.Eval(keyRow{v}); err != nil || is.Null || is.I != 1 {
					continue
				}
				compared++
				if got, err := bound.Eval(keyRow{v}); err == nil && (got.Null || got.I != 1) {
					t.Errorf("%s, column of type %s: a row with %v is not read: %s", name, column, v, bound.Root)
					break
				}
			}
		}
	}
	if compared < 5000 {
		t.Errorf("only %d rows were compared", compared)
	}
}
