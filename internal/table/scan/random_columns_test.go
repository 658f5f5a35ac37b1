package scan_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

// This file has the columns of random tables, and their values. A row has a number for each column, its key, from which
// the value follows. So a predicate can name a value that occurs.

// A columnKind is a column that a random table may have.
type columnKind struct {
	name, sqlType string
	earlierType   string // that some files have; may be empty
	// In conditions, {op} stands for a comparison, and {k} for a key.
	conditions []string
}

// usualColumns are in each random table.
var usualColumns = []columnKind{
	{name: "i", sqlType: "int", conditions: []string{
		"i {op} {k}", "i % 7 = 3", "i IN (1, {k}, {k})", "i + p {op} {k}",
	}},
	{name: "s", sqlType: "string", conditions: []string{
		"s {op} lpad('{k}', 5, '0')", "s LIKE '%ab%'", "s LIKE '%{k}%'", "length(s) {op} 7", "length(s) + i {op} {k}",
	}},
}

var otherColumns = []columnKind{
	{name: "flag", sqlType: "boolean", conditions: []string{"flag", "NOT flag", "flag = (i > {k})"}},
	{name: "tiny", sqlType: "tinyint", conditions: []string{"tiny {op} {k} % 100", "tiny {op} i"}},
	{name: "small", sqlType: "smallint", earlierType: "tinyint", conditions: []string{"small {op} {k} % 100"}},
	{name: "big", sqlType: "bigint", earlierType: "int", conditions: []string{"big {op} {k}", "big {op} i"}},
	{name: "single", sqlType: "float", conditions: []string{"single {op} {k}", "isnan(single)"}},
	{name: "wide", sqlType: "double", earlierType: "float", conditions: []string{"wide {op} {k}", "wide * 2 {op} i"}},
	{name: "n9", sqlType: "decimal(9,2)", conditions: []string{"n9 {op} {k}"}},
	{name: "n18", sqlType: "decimal(18,2)", earlierType: "int", conditions: []string{"n18 {op} {k}"}},
	{name: "n30", sqlType: "decimal(30,4)", earlierType: "decimal(12,2)", conditions: []string{"n30 {op} {k}"}},
	{name: "day", sqlType: "date", conditions: []string{"day {op} date_add(DATE '1970-01-01', {k})", "month(day) = 1"}},
	{name: "instant", sqlType: "timestamp", conditions: []string{"instant {op} timestamp_seconds({k} * 86400L)"}},
	{name: "clock", sqlType: "timestamp_ntz", earlierType: "date", conditions: []string{
		"clock {op} CAST(date_add(DATE '1970-01-01', {k}) AS timestamp_ntz)",
	}},
	{name: "text", sqlType: "string", conditions: []string{"text {op} s", "text LIKE '%1%'", "text <> ''"}},
	{name: "blob", sqlType: "binary", conditions: []string{"blob {op} X'3030303032'", "length(blob) {op} 7"}},
	{
		name: "st", sqlType: "struct<x:bigint,y:string,added:int>", earlierType: "struct<x:int,y:string>",
		conditions: []string{"st.x {op} {k}", "st.y LIKE '%ab%'", "st.x IS NULL", "st.added IS NULL", "st.x {op} i"},
	},
	{
		name: "deep", sqlType: "struct<inside:struct<z:int>,list:array<int>>",
		conditions: []string{"deep.inside.z {op} {k}", "deep.inside IS NULL", "size(deep.list) {op} 2"},
	},
	{
		name: "numbers", sqlType: "array<bigint>", earlierType: "array<int>",
		conditions: []string{"array_contains(numbers, {k})", "size(numbers) {op} 1", "get(numbers, 1) {op} i"},
	},
	{name: "texts", sqlType: "array<string>", conditions: []string{"size(texts) {op} 2", "get(texts, 0) LIKE '%ab%'"}},
	{name: "grid", sqlType: "array<array<int>>", conditions: []string{"size(get(grid, 0)) {op} 1", "size(grid) = 0"}},
	{
		name: "pairs", sqlType: "array<struct<x:int,y:string,added:int>>", earlierType: "array<struct<x:int,y:string>>",
		conditions: []string{"get(pairs, 0).x {op} {k}", "size(pairs) {op} 1"},
	},
	{name: "tags", sqlType: "map<int,string>", conditions: []string{"tags[1] LIKE '%ab%'", "size(tags) {op} 1"}},
}

const (
	nullKey = -1
	// largeKey is the first key whose strings have 100 KB to 1 MB.
	largeKey = 1_000_000
)

var filler = sync.OnceValue(func() string { return strings.Repeat("large value ", 100_000) })

// valueOf returns the value of a key, as package randomrows represents it. It is the same number in a wider type.
func valueOf(t schema.Type, key int) any {
	if key == nullKey {
		return nil
	}
	switch t.Kind {
	case schema.Boolean:
		return key%2 == 1
	case schema.Byte, schema.Short:
		return int64(key % 100)
	case schema.Integer, schema.Long, schema.Date:
		return int64(key)
	case schema.Timestamp, schema.TimestampNTZ:
		return int64(key) * 86_400_000_000
	case schema.Float, schema.Double:
		if key%17 == 16 {
			return math.NaN()
		}
		return float64(key)
	case schema.Decimal:
		return decimal128.FromI64(int64(key)).IncreaseScaleBy(int32(t.Scale))
	case schema.String, schema.Binary:
		return textOf(key)
	}
	return partsOf(t, key)
}

func textOf(key int) string {
	if key >= largeKey {
		return fmt.Sprint(key) + filler()[:100_000*(1+key*7%10)]
	}
	if key%11 == 10 {
		return ""
	}
	suffixes := []string{"", "ab", "", "é", filler()[:70], filler()[:30] + "ab"}
	return fmt.Sprintf("%05d", key) + suffixes[key%len(suffixes)]
}

// partsOf returns the fields, elements or entries of a nested value.
func partsOf(t schema.Type, key int) []any {
	part := func(t schema.Type, i int) any {
		if (key+i)%5 == 4 {
			return nil
		}
		return valueOf(t, key+i)
	}
	parts := []any{}
	if t.Kind == schema.Struct {
		for i, field := range t.Nested.Fields {
			if field.Name == "added" { // earlier files lack it
				parts = append(parts, nil)
			} else {
				parts = append(parts, part(field.Type, i))
			}
		}
		return parts
	}
	length := (key + 1) % 4
	if key%197 == 196 && key < largeKey { // longer than small pages
		length = 150
	}
	for i := range length {
		if t.Kind == schema.Map {
			parts = append(parts, []any{int64(i), part(t.Nested.Elem, i)})
		} else {
			parts = append(parts, part(t.Nested.Elem, i))
		}
	}
	return parts
}

func pick[T any](random *rand.Rand, among ...T) T { return among[random.IntN(len(among))] }

func oneIn(random *rand.Rand, n int) bool { return random.IntN(n) == 0 }

// drawKeys returns the keys of a column in one file.
func drawKeys(random *rand.Rand, rows int, nullable bool) []int {
	distinct := pick(random, 1, 3, 3, 12, 12, 150, rows)
	keyOf := pick(random,
		func(int) int { return random.IntN(distinct) },
		func(int) int { return random.IntN(distinct) },
		func(row int) int { return row * distinct / rows },
		func(row int) int { return row / 700 % distinct },
		func(row int) int { return random.IntN(2 + row*row/rows) }, // a dictionary overflows late
	)
	isNull := pick(random,
		func(int) bool { return false },
		func(int) bool { return oneIn(random, 10) },
		func(int) bool { return oneIn(random, 10) },
		func(int) bool { return oneIn(random, 3000) },
		func(int) bool { return !oneIn(random, 10) },
		func(row int) bool { return row*7/rows%2 == 0 },
	)
	keys := make([]int, rows)
	for row := range keys {
		keys[row] = keyOf(row)
		if nullable && isNull(row) {
			keys[row] = nullKey
		}
	}
	return keys
}

// enlarge gives some rows large strings, so that a read of their column ends early.
func enlarge(random *rand.Rand, keys []int) {
	const largeRows = 10
	distinct := pick(random, 2, 50)
	reach := pick(random, 30, len(keys))
	first := random.IntN(len(keys))
	for range largeRows {
		keys[(first+random.IntN(reach))%len(keys)] = largeKey + random.IntN(distinct)
	}
}

// valuesOf returns the values of some keys. Equal keys share their value.
func valuesOf(t schema.Type, keys []int) []any {
	known := map[int]any{}
	values := make([]any, len(keys))
	for row, key := range keys {
		if known[key] == nil {
			known[key] = valueOf(t, key)
		}
		values[row] = known[key]
	}
	return values
}

// arrayOf returns some values as an array, which needs no Release.
func arrayOf(t arrow.DataType, values []any) arrow.Array {
	b := array.NewBuilder(memory.NewGoAllocator(), t)
	for _, v := range values {
		appendValue(b, v)
	}
	return b.NewArray()
}

func appendValue(b array.Builder, v any) {
	if v == nil {
		b.AppendNull()
		return
	}
	switch b := b.(type) {
	case *array.BooleanBuilder:
		b.Append(v.(bool))
	case *array.Int8Builder:
		b.Append(int8(v.(int64)))
	case *array.Int16Builder:
		b.Append(int16(v.(int64)))
	case *array.Int32Builder:
		b.Append(int32(v.(int64)))
	case *array.Int64Builder:
		b.Append(v.(int64))
	case *array.Date32Builder:
		b.Append(arrow.Date32(v.(int64)))
	case *array.TimestampBuilder:
		b.Append(arrow.Timestamp(v.(int64)))
	case *array.Float32Builder:
		b.Append(float32(v.(float64)))
	case *array.Float64Builder:
		b.Append(v.(float64))
	case *array.Decimal128Builder:
		b.Append(v.(decimal128.Num))
	case *array.StringBuilder:
		b.Append(v.(string))
	case *array.BinaryBuilder:
		b.AppendString(v.(string))
	case *array.StructBuilder:
		b.Append(true)
		for i, field := range v.([]any) {
			appendValue(b.FieldBuilder(i), field)
		}
	case *array.ListBuilder:
		b.Append(true)
		for _, element := range v.([]any) {
			appendValue(b.ValueBuilder(), element)
		}
	case *array.MapBuilder:
		b.Append(true)
		for _, entry := range v.([]any) {
			appendValue(b.KeyBuilder(), entry.([]any)[0])
			appendValue(b.ItemBuilder(), entry.([]any)[1])
		}
	default:
		panic(fmt.Sprintf("no values for %T", b))
	}
}
