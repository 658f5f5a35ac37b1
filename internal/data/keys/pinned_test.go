package keys

import (
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// columnsOf returns the columns c0, c1 … of a table with some types.
func columnsOf(t testing.TB, types ...string) (columns []*schema.Column) {
	t.Helper()
	for i, sql := range types {
		metadata := ""
		if sql == "char" {
			sql, metadata = "string", `"__CHAR_VARCHAR_TYPE_STRING":"char(120)"`
		}
		table, err := schema.Parse(fmt.Sprintf(
			`{"type":"struct","fields":[{"name":"c%d","type":"%s","nullable":true,"metadata":{%s}}]}`, i, sql, metadata,
		), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		c, err := table.Lookup(fmt.Sprint("c", i))
		if err != nil {
			t.Fatal(err)
		}
		columns = append(columns, c)
	}
	return columns
}

// The digests of an index and the texts of keys decide which keys are equal. An earlier release computed these sums.
func TestEncodingsKeepTheirBytes(t *testing.T) {
	for _, tt := range []struct {
		types []string
		want  uint64
	}{
		{[]string{"boolean"}, 0x7d9108d91c734a72},
		{[]string{"byte", "short"}, 0xc5efc4d25526e585},
		{[]string{"integer", "date", "long"}, 0x650df7700fa874b},
		{[]string{"timestamp", "timestamp_ntz", "long"}, 0x5058fd65f64678b9},
		{[]string{"float", "double"}, 0xd83003acc39b113a},
		{[]string{"decimal(12,3)"}, 0xc1512030ce7059e6},
		{[]string{"decimal(30,0)", "string"}, 0xc6df093acd0214e1},
		{[]string{"char", "binary"}, 0xdc73a608e8adfe25},
	} {
		columns := columnsOf(t, tt.types...)
		var arrays []arrow.Array
		for _, c := range columns {
			dataType, _ := colstats.ArrowType(c.Type)
			arrays = append(arrays, arrayOf(memory.NewGoAllocator(), dataType, []int{0, 1, 2, -1, 3, 4, 5, 6, 7}))
		}
		set := NewSet(columns, 0)
		numbers := set.Add(arrays)
		x := set.index()
		got := xxh3.HashString(fmt.Sprintf("%v %q %v %v", numbers, Texts(columns, arrays), x.heads, x.tails))
		if got != tt.want {
			t.Errorf("%v: %#x", tt.types, got)
		}
	}
}

// Other processes read the text of a predicate in messages and offers. An earlier release printed these.
func TestPredicatesKeepTheirTexts(t *testing.T) {
	for _, tt := range []struct {
		types []string
		keys  int
		want  string
	}{
		{[]string{"long"}, 3, "c0 IN (-5000L, 831L, 2919L)"},
		{[]string{"decimal(12,3)", "string"}, 2,
			"((c0 IN (CAST(-5000.000BD AS decimal(12,3)))) AND (c1 IN ('-5000'))) " +
				"OR ((c0 IN (CAST(2919.000BD AS decimal(12,3)))) AND (c1 IN ('2919')))"},
		{[]string{"long"}, 2000,
			"EXISTS (SELECT * FROM batch_fbdfcb1e951f0f62 /* 2000 rows */ WHERE c0 = value_1)"},
		{[]string{"string"}, 2000,
			"EXISTS (SELECT * FROM batch_6e5dbb2b97703bf2 /* 2000 rows */ WHERE c0 = value_1)"},
		{[]string{"double", "decimal(12,3)", "string"}, 2000,
			"EXISTS (SELECT * FROM batch_4883ddbbeca941b1 /* 2000 rows */ " +
				"WHERE c0 = value_1 AND c1 = value_2 AND c2 = value_3)"},
	} {
		columns := columnsOf(t, tt.types...)
		var arrays []arrow.Array
		for _, c := range columns {
			dataType, _ := colstats.ArrowType(c.Type)
			b := array.NewBuilder(memory.NewGoAllocator(), dataType)
			for i := range tt.keys {
				if err := b.AppendValueFromString(fmt.Sprint(i*7919%10007 - 5000)); err != nil {
					t.Fatal(err)
				}
			}
			arrays = append(arrays, b.NewArray())
		}
		set := NewSet(columns, tt.keys)
		set.Add(arrays)
		if got := set.Predicate().String(); got != tt.want {
			t.Errorf("%v, %d keys: %q", tt.types, tt.keys, got)
		}
	}
}
