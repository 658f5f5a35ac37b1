package colstats

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// No rows can judge these statistics and partition values, because they have no clear meaning. Invariant 1.

func TestDoubtfulTextIsNoBound(t *testing.T) {
	for typ, scalars := range map[string][]string{
		"boolean":                 {"0", `"true"`, `"null"`},
		"long":                    {"true", `"null"`},
		"float":                   {"true", "1e39", "-1e39"},
		"double from float":       {"true", "1e400"},
		"date":                    {"2020", `"+6000000-01-01"`},
		"timestamp from date":     {"2020", `"2020-01-01"`},
		"timestamp_ntz from date": {`"+300000-01-01"`},
		"binary":                  {`"a"`},
		"collated":                {`"a"`},
		"char(2)":                 {`"a"`},
	} {
		for _, scalar := range scalars {
			// It still shows that some row has a value.
			f := &File{Stats: statsOf(scalar, scalar, `"numRecords":10`, `"nullCount":{"c":10}`)}
			got := describeFile(t, edgeLayout(t, typ), f, Options{Trust: FullTrust | BooleanBounds})
			if got[0] != "nothing" {
				t.Errorf("%s: %s proves %s", typ, scalar, got)
			}
		}
	}
}

func TestUnusableLeafStillShowsAValue(t *testing.T) {
	text := leafOf(arrow.BinaryTypes.String, []datum{"a"})
	for _, typ := range []string{"long", "binary", "collated", "char(2)"} {
		raw := rawOfBounds(text, text)
		raw.Demands[0].NullCount = raw.NumRecords
		if got := describeRaw(t, edgeLayout(t, typ), raw, Options{}); got[0] != "nothing" {
			t.Errorf("%s: proves %s", typ, got)
		}
	}
}

func TestDoubtfulPartitionValueProvesNothing(t *testing.T) {
	for typ, texts := range map[string][]string{
		"double from float": {"x"},
		"decimal(5,2)":      {"x"},
		"date":              {"2020-01-01x", "+6000000-01-01"},
		"interval day":      {"x"},
	} {
		for _, text := range texts {
			f := &File{PartitionValues: map[string]*string{"c": &text}}
			if got := describeFile(t, edgeLayout(t, typ, "c"), f, Options{}); got[0] != "nothing" {
				t.Errorf("%s: %s proves %s", typ, text, got)
			}
		}
	}
}

func TestLeafOfAnotherKindIsNoBound(t *testing.T) {
	one := wholeNumbers(1)
	types := slices.Concat(edgeTypes, []string{"timestamp from date"})
	for _, tt := range []struct {
		leaf   arrow.Array
		serves []string // beginnings of types
	}{
		{leafOf(arrow.PrimitiveTypes.Int32, one), []string{"byte", "short", "int", "long", "float", "double", "dec"}},
		{leafOf(arrow.PrimitiveTypes.Float64, []datum{1.0}), []string{"float", "double"}},
		{leafOf(&arrow.Decimal64Type{Precision: 18}, one), []string{"decimal"}},
		{leafOf(&arrow.Decimal64Type{Precision: 18}, wholeNumbers(0)), []string{"decimal"}},
		{leafOf(arrow.FixedWidthTypes.Date32, one), []string{"date", "timestamp_ntz from date"}},
		{leafOf(arrow.FixedWidthTypes.Timestamp_us, one), []string{"timestamp"}},
		{leafOf(arrow.BinaryTypes.String, []datum{"1"}), []string{"string"}},
		{leaf: leafOf(arrow.BinaryTypes.Binary, []datum{"a\xff"})},
		{leaf: leafOf(arrow.BinaryTypes.Binary, []datum{"é"[:1], "é"[1:]})},
		{leaf: leafOf(arrow.FixedWidthTypes.Date64, one)},
		{leaf: leafOf(&arrow.Decimal64Type{Precision: 18, Scale: 200}, one)},
		{leaf: leafOf(&arrow.Decimal64Type{Precision: 18, Scale: -200}, wholeNumbers(0))},
	} {
		for _, typ := range types {
			want := slices.ContainsFunc(tt.serves, func(start string) bool { return strings.HasPrefix(typ, start) })
			got := describeRaw(t, edgeLayout(t, typ), rawOfBounds(tt.leaf, tt.leaf), Options{})[0]
			if strings.HasPrefix(got, "[") != want {
				t.Fatalf("%s: the leaf %v of type %s proves %s", typ, tt.leaf, tt.leaf.DataType(), got)
			}
		}
	}
}

func TestMinimumAboveTheMaximumIsNoBound(t *testing.T) {
	forEachWriter(t, trustedWriter, func(t *testing.T, c edgeCase) (bounded int) {
		var files []edgeFile
		for _, f := range c.ranges() {
			swapped := f
			swapped.least, swapped.greatest = f.greatest, f.least
			files = append(files, f, swapped)
		}
		f := c.batch(t, c.leaves(files...), Options{Trust: c.trust}).Facts(0)
		for i := range EachSet(f.Bounded) {
			if compareData(datumAt(f.Lower, i), datumAt(f.Upper, i)) > 0 {
				t.Fatalf("%s proves %s", files[i], describe(f, i))
			}
			bounded++
		}
		return bounded
	})
}

func TestUnsupportedClaimsProveNothing(t *testing.T) {
	const noRows = `{"numRecords":0,"nullCount":{"c":0}}`
	for _, tt := range []struct {
		name, typ, stats string
		onlyNulls        bool
	}{
		{name: "no rows, and no writer keeps bounds", typ: "binary", stats: noRows},
		{name: "no rows, and few writers keep bounds", typ: "boolean", stats: noRows},
		{name: "no rows, and bounds aren't read", typ: "long", stats: noRows, onlyNulls: true},
		{name: "a count with a fraction", typ: "long", stats: `{"nullCount":{"c":1.0},"numRecords":10,"minValues":{}}`},
		{
			name: "booleans of another commit", typ: "boolean",
			stats: statsOf("true", "true", `"numRecords":10`, `"nullCount":{"c":1}`),
		},
		{
			name: "NaN among only NULLs", typ: "double",
			stats: statsOf("1", `"NaN"`, `"numRecords":10`, `"nullCount":{"c":10}`),
		},
	} {
		layout := edgeLayout(t, tt.typ)
		layout.Demands[0].Bounds = !tt.onlyNulls
		got := describeFile(t, layout, &File{Stats: tt.stats}, Options{OwnTrust: BooleanBounds})
		if got[0] != "nothing" {
			t.Errorf("%s: proves %s", tt.name, got)
		}
	}
}

func TestIndexBeyondItsDictionaryPanics(t *testing.T) {
	const n = 64
	layout := edgeLayout(t, "long", "c")
	typ := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: arrow.PrimitiveTypes.Int64}
	for _, index := range []int64{-1, 1} {
		indexes := leafOf(typ.IndexType, slices.Repeat(wholeNumbers(index), n))
		values := array.NewDictionaryArray(typ, indexes, leafOf(typ.ValueType, wholeNumbers(7)))
		func() {
			defer func() { _ = recover() }()
			_, err := NewBatch(layout, &Raw{Len: n, Demands: []RawDemand{{Value: values}}}, Options{})
			t.Errorf("the index %d has passed: %v", index, err)
		}()
	}
}
