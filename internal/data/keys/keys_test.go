package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A keyKind is a type of key columns, with the Arrow types that data files and callers may use for it.
type keyKind struct {
	sql         string
	files, keys []arrow.DataType
}

func decimalOf(precision, scale int32) arrow.DataType {
	return &arrow.Decimal128Type{Precision: precision, Scale: scale}
}

var (
	utc   = func(u arrow.TimeUnit) arrow.DataType { return &arrow.TimestampType{Unit: u, TimeZone: "UTC"} }
	local = func(u arrow.TimeUnit) arrow.DataType { return &arrow.TimestampType{Unit: u} }

	keyKinds = []keyKind{
		{"long", []arrow.DataType{arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Int32},
			[]arrow.DataType{
				arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Int8, arrow.PrimitiveTypes.Int16, decimalOf(20, 3),
			}},
		{"short", []arrow.DataType{arrow.PrimitiveTypes.Int16},
			[]arrow.DataType{arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Int16}},
		{"decimal(12,3)", []arrow.DataType{decimalOf(12, 3), decimalOf(9, 1)},
			[]arrow.DataType{decimalOf(12, 3), decimalOf(30, 5), decimalOf(5, 1)}},
		{"double", []arrow.DataType{arrow.PrimitiveTypes.Float64, arrow.PrimitiveTypes.Float32},
			[]arrow.DataType{arrow.PrimitiveTypes.Float64, arrow.PrimitiveTypes.Float32}},
		{"float", []arrow.DataType{arrow.PrimitiveTypes.Float32},
			[]arrow.DataType{arrow.PrimitiveTypes.Float64, arrow.PrimitiveTypes.Float32}},
		{"string", []arrow.DataType{arrow.BinaryTypes.String},
			[]arrow.DataType{arrow.BinaryTypes.String, arrow.BinaryTypes.LargeString, arrow.BinaryTypes.StringView,
				&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int8, ValueType: arrow.BinaryTypes.String}}},
		{"binary", []arrow.DataType{arrow.BinaryTypes.Binary},
			[]arrow.DataType{arrow.BinaryTypes.Binary, arrow.BinaryTypes.LargeBinary}},
		{"date", []arrow.DataType{arrow.FixedWidthTypes.Date32},
			[]arrow.DataType{arrow.FixedWidthTypes.Date32, arrow.FixedWidthTypes.Date64}},
		{"timestamp", []arrow.DataType{utc(arrow.Microsecond), utc(arrow.Millisecond), utc(arrow.Nanosecond)},
			[]arrow.DataType{utc(arrow.Second), utc(arrow.Microsecond), utc(arrow.Nanosecond)}},
		{"timestamp_ntz", []arrow.DataType{local(arrow.Microsecond), local(arrow.Nanosecond)},
			[]arrow.DataType{local(arrow.Microsecond), local(arrow.Millisecond)}},
		{"boolean", []arrow.DataType{arrow.FixedWidthTypes.Boolean}, []arrow.DataType{arrow.FixedWidthTypes.Boolean}},
	}

	someFloats = []float64{math.NaN(), math.Copysign(0, -1), 0, 1.5, -2, math.Inf(1), math.Inf(-1), 7}
	someTexts  = []string{"", "a", "a ", "ab", "b", "é", "\x00", strings.Repeat("long ", 20)}
)

// values is how many values putValue has.
const values = 8

// putValue appends value v in the type of b. Values with different numbers are different, except as sameValue says.
func putValue(b array.Builder, v int) {
	n := int64(v - 3)
	switch b := b.(type) {
	case *array.Int8Builder:
		b.Append(int8(n))
	case *array.Int16Builder:
		b.Append(int16(n))
	case *array.Int32Builder:
		b.Append(int32(n))
	case *array.Int64Builder:
		b.Append(n)
	case *array.Decimal128Builder:
		scale := b.Type().(*arrow.Decimal128Type).Scale
		b.Append(decimal128.FromI64(n).IncreaseScaleBy(scale))
	case *array.Float32Builder:
		b.Append(float32(someFloats[v]))
	case *array.Float64Builder:
		b.Append(someFloats[v])
	case array.StringLikeBuilder:
		b.Append(someTexts[v])
	case *array.BinaryDictionaryBuilder:
		if err := b.AppendString(someTexts[v]); err != nil {
			panic(err)
		}
	case *array.BinaryBuilder:
		b.Append([]byte(someTexts[v]))
	case *array.Date32Builder:
		b.Append(arrow.Date32(n))
	case *array.Date64Builder:
		b.Append(arrow.Date64(n * 86_400_000))
	case *array.TimestampBuilder:
		b.Append(arrow.Timestamp(n * int64(1e9) / int64(b.Type().(*arrow.TimestampType).Unit.Multiplier())))
	case *array.BooleanBuilder:
		b.Append(v%2 == 1)
	default:
		panic(b.Type())
	}
}

func sameValue(kind string, v, w int) bool {
	switch kind {
	case "double", "float":
		return v == w || v+w == 3 && v*w == 2 // -0.0 and 0.0
	case "boolean":
		return v%2 == w%2
	}
	return v == w
}

// arrayOf returns an array of some values; -1 is NULL.
func arrayOf(mem memory.Allocator, t arrow.DataType, values []int) arrow.Array {
	b := array.NewBuilder(mem, t)
	defer b.Release()
	for _, v := range values {
		if v < 0 {
			b.AppendNull()
		} else {
			putValue(b, v)
		}
	}
	return b.NewArray()
}

// TestKeysAreFound compares the pages, the index and the filter with a loop over all rows and keys.
func TestKeysAreFound(t *testing.T) {
	mem := arrowtest.Allocator(t)
	rapid.Check(t, func(t *rapid.T) {
		type column struct {
			kind keyKind
			rows []int
			keys []int
		}
		columns := make([]column, rapid.IntRange(1, 3).Draw(t, "columns"))
		n, k := rapid.IntRange(1, 200).Draw(t, "rows"), rapid.IntRange(1, 20).Draw(t, "keys")
		sorted := rapid.Bool().Draw(t, "sorted")                        // then pages can be skipped
		times := rapid.SampledFrom([]int{1, 1, 1, 50}).Draw(t, "times") // for several row groups
		var fields []string
		var names []string
		var inFile []arrow.Field
		var data, keys []arrow.Array
		defer func() { releaseAll(data); releaseAll(keys) }()
		for i := range columns {
			c := &columns[i]
			c.kind = rapid.SampledFrom(keyKinds).Draw(t, "kind")
			c.rows = rapid.SliceOfN(rapid.IntRange(-1, values-1), n, n).Draw(t, "values")
			c.keys = rapid.SliceOfN(rapid.IntRange(-1, values-1), k, k).Draw(t, "key")
			if sorted && i == 0 {
				slices.Sort(c.rows)
			}
			once := c.rows
			c.rows = nil
			for _, v := range once {
				c.rows = append(c.rows, slices.Repeat([]int{v}, times)...)
			}
			names = append(names, fmt.Sprintf("c%d", i))
			fields = append(fields, fmt.Sprintf(`{"name":"c%d","type":"%s","nullable":true,"metadata":{}}`,
				i, c.kind.sql))
			inFile = append(inFile, arrow.Field{
				Name: names[i], Type: rapid.SampledFrom(c.kind.files).Draw(t, "type in file"), Nullable: true,
			})
			data = append(data, arrayOf(mem, inFile[i].Type, c.rows))
			keys = append(keys, arrayOf(mem, rapid.SampledFrom(c.kind.keys).Draw(t, "type of keys"), c.keys))
		}
		table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		file := writeParquet(t, inFile, data)

		n *= times
		equal := func(row, key int, of func(c *column) []int) bool {
			for i := range columns {
				c := &columns[i]
				v, w := of(c)[row], c.keys[key]
				if v < 0 || w < 0 || !sameValue(c.kind.sql, v, w) {
					return false
				}
			}
			return true
		}
		s, numbers := searchFor(t, table, names, keys, mem)
		var want []Match
		for row := range n {
			for key := range k {
				if equal(row, key, func(c *column) []int { return c.rows }) {
					want = append(want, Match{int64(row), numbers[key]})
					break
				}
			}
		}
		checkPages(t, s, file, want)
		openTwice(t, s, file, func(ctx context.Context, p *keyFile) error {
			index, err := p.readIndex(ctx)
			if err != nil {
				return err
			}
			if got, _ := index.join(s.ownIndex()); !slices.Equal(got, want) {
				t.Errorf("the index found %v, want %v", got, want)
			}
			among, err := p.filter(ctx)
			if err != nil {
				return err
			}
			got, err := p.compareAmong(ctx, among)
			if !slices.Equal(got, want) {
				t.Errorf("the filter found %v, want %v", got, want)
			}
			return err
		})
	})
}

// searchFor prepares a search. It also returns the number of each key.
func searchFor(
	t rapid.TB, table *schema.Table, names []string, keys []arrow.Array, mem memory.Allocator,
) (*Search, []int32) {
	t.Helper()
	var columns []*schema.Column
	var values []arrow.Array
	for i, name := range names {
		c, err := table.Lookup(name)
		if err != nil {
			t.Fatal(err)
		}
		converted, err := Convert(keys[i], c.Type, mem)
		if err != nil {
			t.Fatal(err)
		}
		columns, values = append(columns, c), append(values, converted)
	}
	t.(interface{ Cleanup(func()) }).Cleanup(func() { releaseAll(values) })
	set := NewSet(columns, values[0].Len())
	numbers := set.Add(values)
	return NewSearch(set, SearchOptions{Schema: table, Rows: rows.Options{Allocator: mem}}), numbers
}

func releaseAll(arrays []arrow.Array) {
	for _, a := range arrays {
		a.Release()
	}
}

// writeParquet writes a file with several row groups and pages, and an index of the pages.
func writeParquet(t rapid.TB, fields []arrow.Field, columns []arrow.Array) *bytes.Reader {
	t.Helper()
	s := arrow.NewSchema(fields, nil)
	batch := array.NewRecordBatch(s, columns, int64(columns[0].Len()))
	defer batch.Release()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(s, &out, parquet.NewWriterProperties(parquet.WithMaxRowGroupLength(5000),
		parquet.WithDataPageSize(64), parquet.WithBatchSize(16),
		parquet.WithDictionaryDefault(false), parquet.WithPageIndexEnabled(true)), pqarrow.DefaultWriterProps())
	if err == nil {
		err = w.Write(batch)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return bytes.NewReader(out.Bytes())
}

// TestOnlyPagesWithKeysAreRead searches a sorted column. Its pages have at most 16 rows.
func TestOnlyPagesWithKeysAreRead(t *testing.T) {
	mem := arrowtest.Allocator(t)
	sorted := make([]int, 5000)
	for i := range sorted {
		sorted[i] = i
	}
	column := arrayOf(mem, arrow.PrimitiveTypes.Int64, sorted)
	defer column.Release()
	keys := arrayOf(mem, arrow.PrimitiveTypes.Int64, []int{130, 650, 9000})
	defer keys.Release()
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	file := writeParquet(t, []arrow.Field{{Name: "id", Type: column.DataType(), Nullable: true}}, []arrow.Array{column})
	s, _ := searchFor(t, table, []string{"ID"}, []arrow.Array{keys}, mem)
	if compared := checkPages(t, s, file, []Match{{130, 0}, {650, 1}}); compared > 32 {
		t.Errorf("%d rows were compared", compared)
	}
}

func TestKeysThatEqualNothing(t *testing.T) {
	mem := arrowtest.Allocator(t)
	for _, tt := range []struct {
		column, keys string
		of           arrow.DataType
		want         string // the keys in the type of the column
	}{
		{"byte", `[1, 128, -129, null]`, arrow.PrimitiveTypes.Int64, "[1 (null) (null) (null)]"},
		{"long", `["1.5", "2.0"]`, decimalOf(5, 1), "[(null) 2]"},
		{"long", `[9223372036854775807, 9223372036854775808]`, arrow.PrimitiveTypes.Uint64,
			"[9223372036854775807 (null)]"},
		{"decimal(3,1)", `["1.25", "1.50", "100.00"]`, decimalOf(6, 2), "[(null) 1.5 (null)]"},
		{"float", `[0.1, 0.5]`, arrow.PrimitiveTypes.Float64, "[(null) 0.5]"},
	} {
		t.Run(tt.column, func(t *testing.T) {
			table, err := schema.Parse(`{"type":"struct","fields":[{"name":"c","type":"`+tt.column+
				`","nullable":true,"metadata":{}}]}`, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			keys, _, err := array.FromJSON(mem, tt.of, strings.NewReader(tt.keys))
			if err != nil {
				t.Fatal(err)
			}
			defer keys.Release()
			got, err := Convert(keys, table.Fields[0].Type, mem)
			if err != nil {
				t.Fatal(err)
			}
			defer got.Release()
			if got.String() != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

func TestKeysOfOtherTypesAreRefused(t *testing.T) {
	mem := arrowtest.Allocator(t)
	text := arrayOf(mem, arrow.BinaryTypes.String, []int{1})
	defer text.Release()
	instant := arrayOf(mem, utc(arrow.Microsecond), []int{1})
	defer instant.Release()
	for _, tt := range []struct {
		keys arrow.Array
		t    schema.Type
	}{
		{text, schema.Type{Kind: schema.Long}},
		{text, schema.Type{Kind: schema.String, Collation: "UNICODE_CI"}},
		{text, schema.Type{Kind: schema.Binary}},
		{text, schema.Type{Kind: schema.Array}},
		{instant, schema.Type{Kind: schema.TimestampNTZ}},
	} {
		if a, err := Convert(tt.keys, tt.t, mem); !errors.Is(err, ErrType) {
			t.Errorf("%s as %s: %v, %v", tt.keys.DataType(), tt.t, a, err)
		}
	}
}
