package colstats

import (
	"fmt"
	"math/big"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// otherLeaves are types that parsed partition values may have instead of their column's.
var otherLeaves = map[string][]arrow.DataType{
	"byte":   {arrow.PrimitiveTypes.Int32},
	"string": {arrow.BinaryTypes.LargeString},
	"decimal(5,2)": {
		&arrow.Decimal32Type{Precision: 5, Scale: 2},
		&arrow.Decimal64Type{Precision: 5, Scale: 2},
		&arrow.Decimal256Type{Precision: 5, Scale: 2},
	},
}

// forEachPartitionType runs a check for a partition column of each type.
func forEachPartitionType(t *testing.T, check func(*testing.T, edgeCase)) {
	for _, typ := range slices.Concat(edgeTypes, []string{"binary", "char(2)"}) {
		layout := edgeLayout(t, typ, "c")
		column := layout.Demands[0].Column
		c := edgeCase{exactWriter(column.Type), layout, edgeValues(column.Type)}
		t.Run(typ, func(t *testing.T) { check(t, c) })
		for _, other := range otherLeaves[typ] {
			c.leaf = other
			t.Run(typ+" as "+other.String(), func(t *testing.T) { check(t, c) })
		}
		if t.Failed() {
			return
		}
	}
}

// partition returns a file with all rows that readers may see for a partition value.
func (c edgeCase) partition(v datum) edgeFile {
	f := edgeFile{rows: []datum{v}, least: v, greatest: v}
	if text, ok := v.(string); ok {
		f.rows[0] = fmt.Sprintf("%-*s", c.layout.Demands[0].Column.Field.Char, text)
	}
	if v == "" {
		f.rows = append(f.rows, nil)
	}
	return f
}

// An encoding makes an array of values.
type encoding func(arrow.DataType, []datum) arrow.Array

var encodings = map[string]encoding{
	"plain":                leafOf,
	"dictionary":           dictionaryEncoding(arrow.PrimitiveTypes.Int32),
	"narrow dictionary":    dictionaryEncoding(arrow.PrimitiveTypes.Int8),
	"NULL in a dictionary": dictionaryEncoding(arrow.PrimitiveTypes.Int32, nil),
}

// dictionaryEncoding makes dictionaries that begin with some entries.
func dictionaryEncoding(index arrow.DataType, first ...datum) encoding {
	return func(t arrow.DataType, values []datum) arrow.Array {
		entries := slices.Clone(first)
		places := map[string]datum{}
		for i, v := range entries {
			places[fmt.Sprint(v)] = big.NewInt(int64(i))
		}
		indexes := make([]datum, len(values))
		for i, v := range slices.Backward(values) { // so that the entries aren't in the order of the rows
			key := fmt.Sprint(v)
			if places[key] == nil && v != nil {
				places[key] = big.NewInt(int64(len(entries)))
				entries = append(entries, v)
			}
			indexes[i] = places[key]
		}
		dictionary := &arrow.DictionaryType{IndexType: index, ValueType: t}
		return array.NewDictionaryArray(dictionary, leafOf(index, indexes), leafOf(t, entries))
	}
}

// partitionLeaves returns n files that take turns with the values, and with the sources in a pattern: t is a text, p a
// parsed value, T and P are NULL in these forms, and ? is missing.
func (c edgeCase) partitionLeaves(n int, pattern string, encode encoding) (d RawDemand, files []edgeFile) {
	texts := make([]datum, n)
	parsed := make([]datum, n)
	hasText := bitset.New(n)
	hasParsed := bitset.New(n)
	for i := range n {
		v := c.values[i/len(pattern)%len(c.values)]
		file := c.partition(v)
		source := pattern[i%len(pattern)]
		switch source {
		case 't':
			texts[i] = spell(c.leaf, v)
		case 'p':
			parsed[i] = v
		case 'T', 'P':
			file = c.partition(nil)
		case '?':
			file = edgeFile{rows: append([]datum{nil}, c.values...)}
		}
		bitset.SetIf(hasText, i, source == 't' || source == 'T')
		bitset.SetIf(hasParsed, i, source == 'p' || source == 'P')
		files = append(files, file)
	}
	if bitset.Any(hasText) {
		d.ValueText = encode(arrow.BinaryTypes.String, texts)
		d.HasValueText = hasText
	}
	if bitset.Any(hasParsed) {
		d.Value = encode(c.leaf, parsed)
		d.HasValue = hasParsed
	}
	return d, files
}

func TestPartitionValuesProveOnlyWhatIsTrue(t *testing.T) {
	forEachPartitionType(t, func(t *testing.T, c edgeCase) {
		o := Options{Allocator: scribbler{arrowtest.Allocator(t)}}
		for name, encode := range encodings {
			for _, pattern := range []string{"t", "p", "tT?", "pP?", "tpTP?"} {
				for _, n := range []int{len(pattern) * 3, 130} {
					t.Run(fmt.Sprint(name, "/", pattern, "/", n), func(t *testing.T) {
						d, files := c.partitionLeaves(n, pattern, encode)
						b := c.batch(t, &Raw{Len: n, Demands: []RawDemand{d}}, o)
						if judge(t, b, files) == 0 && name != "NULL in a dictionary" {
							t.Error("no file has bounds")
						}
					})
				}
			}
		}
	})
}

func TestPartitionValuesShowTheirNullsWithoutBounds(t *testing.T) {
	forEachPartitionType(t, func(t *testing.T, c edgeCase) {
		c.layout.Demands[0].Bounds = false
		d, files := c.partitionLeaves(64, "tpTP?", leafOf)
		b := c.batch(t, &Raw{Len: len(files), Demands: []RawDemand{d}}, Options{Allocator: arrowtest.Allocator(t)})
		if judge(t, b, files) > 0 || !bitset.Any(b.Facts(0).NoNull) {
			t.Errorf("%+v", b.Facts(0))
		}
	})
}

func TestRowGroupsOfPartitionsProveOnlyWhatIsTrue(t *testing.T) {
	forEachPartitionType(t, func(t *testing.T, c edgeCase) {
		var groups []edgeFile
		for _, a := range c.values {
			for _, b := range c.values {
				group := rowGroupOf(c.partition(a), c.partition(b))
				if isNaN(b) && !isNaN(a) { // a footer leaves out NaN
					group.least, group.greatest = a, a
				}
				groups = append(groups, group)
			}
		}
		raw := c.leaves(groups...)
		raw.Hull = true
		bounded := judge(t, c.batch(t, raw, Options{Allocator: arrowtest.Allocator(t)}), groups)
		isPadded := c.layout.Demands[0].Column.Field.Char > 0 // a third value may then lie outside the bounds
		if (bounded == 0) != isPadded {
			t.Errorf("%d row groups have bounds", bounded)
		}
	})
}

// foreignLeaves returns leaves of one row whose types have no meaning for any column, also inside dictionaries.
func foreignLeaves() (leaves []arrow.Array) {
	long := arrow.PrimitiveTypes.Int64
	fields := []arrow.Field{{Name: "a", Type: long}}
	seven := leafOf(long, wholeNumbers(7))
	plain := []arrow.Array{
		inDictionary(inDictionary(seven)),
		array.NewRunEndEncodedArray(leafOf(long, wholeNumbers(1)), seven, 1, 0),
	}
	for _, typ := range []arrow.DataType{
		arrow.Null, arrow.FixedWidthTypes.Float16, arrow.FixedWidthTypes.Time32s, arrow.FixedWidthTypes.Duration_s,
		arrow.FixedWidthTypes.DayTimeInterval, arrow.FixedWidthTypes.MonthDayNanoInterval,
		arrow.BinaryTypes.BinaryView, &arrow.FixedSizeBinaryType{ByteWidth: 3}, extensions.NewUUIDType(),
		arrow.ListOf(long), arrow.FixedSizeListOf(1, long), arrow.MapOf(long, long), arrow.StructOf(fields...),
		arrow.SparseUnionOf(fields, []arrow.UnionTypeCode{0}), arrow.DenseUnionOf(fields, []arrow.UnionTypeCode{0}),
	} {
		b := array.NewBuilder(memory.DefaultAllocator, typ)
		b.AppendEmptyValue()
		plain = append(plain, b.NewArray())
	}
	for _, leaf := range plain {
		leaves = append(leaves, leaf, inDictionary(leaf))
	}
	return leaves
}

func TestLeavesOfForeignTypesProveNothing(t *testing.T) {
	o := Options{Allocator: arrowtest.Allocator(t)}
	leaves := foreignLeaves()
	for _, typ := range slices.Concat(edgeTypes, []string{"binary", "char(2)"}) {
		for _, layout := range []*Layout{edgeLayout(t, typ), edgeLayout(t, typ, "c")} {
			for _, leaf := range leaves {
				d := RawDemand{Value: leaf, Min: leaf, Max: leaf, NullCount: leaf}
				b, err := NewBatch(layout, &Raw{Len: 1, NumRecords: leaf, Demands: []RawDemand{d}}, o)
				if err != nil {
					t.Fatal(err)
				}
				if f := b.Facts(0); IsSet(f.Bounded, 0) || IsSet(f.AllNull, 0) || IsSet(f.NoNull, 0) {
					t.Errorf("%s as %s: proves %s", typ, leaf.DataType(), describe(f, 0))
				}
				b.Release()
			}
		}
	}
}
