package colstats

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/decimal256"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// The tests in edges_*_test.go try all files over a few edge values of each type. The rows judge each fact.

// A datum is a float64, a string, nil for NULL, or the *big.Int by which Arrow stores a value of any other type.
type datum = any

// compareData compares in Spark's order.
func compareData(a, b datum) int {
	switch a := a.(type) {
	case float64:
		return compareFloats(a, b.(float64))
	case string:
		return cmp.Compare(a, b.(string))
	}
	return a.(*big.Int).Cmp(b.(*big.Int))
}

func isNaN(v datum) bool {
	f, ok := v.(float64)
	return ok && math.IsNaN(f)
}

// holdsFor reports whether the facts about a file are true for one of its rows.
func holdsFor(f *Facts, file int, v datum) bool {
	switch {
	case v == nil:
		return !IsSet(f.NoNull, file)
	case IsSet(f.AllNull, file):
		return false
	case !IsSet(f.Bounded, file):
		return true
	}
	lower := datumAt(f.Lower, file)
	upper := datumAt(f.Upper, file)
	switch {
	case isNaN(lower) != isNaN(upper):
		return false
	case isNaN(v):
		return IsSet(f.MayNaN, file)
	case f.ExactZero && lower == 0.0 && upper == 0.0:
		return v == 0.0 && math.Signbit(v.(float64)) == math.Signbit(lower.(float64))
	}
	return compareData(lower, v) <= 0 && compareData(v, upper) <= 0
}

// judge checks the first column of a batch against the rows of its files. It returns how many files have bounds.
// Invariant 1.
func judge(t *testing.T, b *Batch, files []edgeFile) (bounded int) {
	t.Helper()
	f := b.Facts(0)
	if want, _ := ArrowType(f.Column.Type); f.Lower != nil && !arrow.TypeEqual(f.Lower.DataType(), want) {
		t.Fatalf("bounds of type %s, want %s", f.Lower.DataType(), want)
	}
	for i, file := range files {
		for _, v := range file.rows {
			if !holdsFor(f, i, v) {
				t.Fatalf("file %d, %.200s, proves %.200s", i, file, describe(f, i))
			}
		}
		bounded += int(bit(IsSet(f.Bounded, i)))
	}
	checkKeysOfBounds(t, b.Encoded(0))
	return bounded
}

// checkKeysOfBounds checks that a bound has the same key as a literal with its value.
func checkKeysOfBounds(t *testing.T, e *Encoded) {
	t.Helper()
	k := e.Keys()
	if k == nil {
		return
	}
	keyOf := func(v datum) int64 {
		if text, ok := v.(string); ok {
			return k.OfText(text)
		}
		return k.OfDecimal(decimal128.FromBigInt(v.(*big.Int)))
	}
	f := &e.Entries
	for i := range EachSet(f.Bounded) {
		if k.Lower[i] != keyOf(datumAt(f.Lower, i)) || k.Upper[i] != keyOf(datumAt(f.Upper, i)) {
			t.Fatalf("%.200s has the keys %x and %x", describe(f, i), k.Lower[i], k.Upper[i])
		}
	}
}

// An edgeFile has rows of one column, and their statistics. A missing statistic is nil.
type edgeFile struct {
	rows            []datum
	least, greatest datum
	records, nulls  datum
	leastNulls      datum // only for a row group
}

func (f edgeFile) String() string {
	return fmt.Sprintf("rows %v, bounds %v and %v, %v NULLs of %v", f.rows, f.least, f.greatest, f.nulls, f.records)
}

// edgeLayout returns the layout of a column c. Its type may be "new from old and other", "char(n)" or "collated".
func edgeLayout(t *testing.T, typ string, partition ...string) *Layout {
	typ, old, changed := strings.Cut(typ, " from ")
	metadata := ""
	switch {
	case changed:
		var changes []string
		for from := range strings.SplitSeq(old, " and ") {
			changes = append(changes, fmt.Sprintf(`{"fromType":%q,"toType":%q}`, from, typ))
		}
		metadata = `"delta.typeChanges":[` + strings.Join(changes, ",") + "]"
	case strings.HasPrefix(typ, "char"):
		metadata = fmt.Sprintf(`"__CHAR_VARCHAR_TYPE_STRING":%q`, typ)
		typ = "string"
	case typ == "collated":
		metadata = `"__COLLATIONS":{"c":"spark.UTF8_LCASE"}`
		typ = "string"
	}
	const format = `{"type":"struct","fields":[{"name":"c","type":%q,"nullable":true,"metadata":{%s}}]}`
	return layoutOf(t, fmt.Sprintf(format, typ, metadata), partition...)
}

const microsPerDay = secondsPerDay * microsPerSecond

// edgeValues returns the values at which a type's statistics may go wrong.
func edgeValues(t schema.Type) []datum {
	floats := []datum{math.Inf(-1), -1.0, math.Copysign(0, -1), 0.0, math.Inf(1), math.NaN()}
	floats = append(floats, float64(float32(0.1)), float64(float32(0.7))) // one is rounded up, and one down
	switch t.Kind {
	case schema.Boolean:
		return wholeNumbers(0, 1)
	case schema.Float:
		return append(floats, float64(math.MaxFloat32))
	case schema.Double:
		return append(floats, 0.1, 0.7, -1e300, 1e300)
	case schema.Decimal:
		return edgeDecimals(t)
	case schema.String, schema.Binary:
		return []datum{"", "a", "a\x00", "a?", "abc", "a\uFFFD", "a\uFFFD🌼", "a\uFFFFb", "a🌼", "é", "\uFFFD", "🌼"}
	case schema.Timestamp, schema.TimestampNTZ:
		return wholeNumbers(
			math.MinInt64, -microsPerDay, -1_999_999, -1,
			0, 999, 1_999_999, microsPerDay, math.MaxInt64)
	}
	stored, _ := ArrowType(t)
	greatest := int64(math.MaxInt64) >> (64 - stored.(arrow.FixedWidthDataType).BitWidth())
	return wholeNumbers(-greatest-1, -greatest, -1, 0, 1, greatest-1, greatest)
}

func edgeDecimals(t schema.Type) []datum {
	greatest := decimal128.GetMaxValue(int32(t.Precision)).BigInt()
	beyondLongs := new(big.Int).Mul(big.NewInt(95), powerOfTen(17+int(t.Scale)))
	beyondDoubles := big.NewInt(12345678901234567)
	values := wholeNumbers(0)
	for _, v := range []*big.Int{big.NewInt(1), big.NewInt(300), beyondDoubles, beyondLongs, greatest} {
		if v.Cmp(greatest) <= 0 {
			values = append(values, v, new(big.Int).Neg(v))
		}
	}
	return values
}

func wholeNumbers(numbers ...int64) (values []datum) {
	for _, n := range numbers {
		values = append(values, big.NewInt(n))
	}
	return values
}

func powerOfTen(n int) *big.Int { return decimal256.GetScaleMultiplier(n).BigInt() }

// spell returns the text of a value in the log.
func spell(t arrow.DataType, v datum) string {
	switch t := t.(type) {
	case *arrow.BooleanType:
		return strconv.FormatBool(v.(*big.Int).Sign() != 0)
	case *arrow.Float32Type, *arrow.Float64Type:
		text := strconv.FormatFloat(v.(float64), 'g', -1, t.(arrow.FixedWidthDataType).BitWidth())
		return strings.Replace(strings.TrimPrefix(text, "+"), "Inf", "Infinity", 1)
	case arrow.DecimalType:
		scale := int(t.GetScale())
		return new(big.Rat).SetFrac(v.(*big.Int), powerOfTen(scale)).FloatString(scale)
	case *arrow.Date32Type:
		return time.Unix(v.(*big.Int).Int64()*secondsPerDay, 0).UTC().Format(time.DateOnly)
	case *arrow.TimestampType:
		return time.UnixMicro(v.(*big.Int).Int64()).UTC().Format(time.RFC3339Nano)
	}
	return fmt.Sprint(v)
}

func datumAt(a arrow.Array, i int) datum {
	switch a := a.(type) {
	case *array.Boolean:
		return big.NewInt(int64(bit(a.Value(i))))
	case *array.Float32:
		return float64(a.Value(i))
	case *array.Float64:
		return a.Value(i)
	case *array.String, *array.Binary:
		return textAt(a, i)
	case *array.Decimal128:
		return a.Value(i).BigInt()
	case *array.Int8:
		return big.NewInt(int64(a.Value(i)))
	case *array.Int16:
		return big.NewInt(int64(a.Value(i)))
	case *array.Int32, *array.Date32:
		return big.NewInt(int64(fixedValues[int32](a)[i]))
	}
	return big.NewInt(fixedValues[int64](a)[i])
}

// leafOf returns an array that needs no release. It is a slice of a longer one.
func leafOf(t arrow.DataType, values []datum) arrow.Array {
	values = slices.Concat([]datum{nil}, values)
	present := bitset.New(len(values))
	for i, v := range values {
		bitset.SetIf(present, i, v != nil)
	}
	return array.NewSlice(masked(memory.DefaultAllocator, plainLeaf(t, values), present), 1, int64(len(values)))
}

func plainLeaf(t arrow.DataType, values []datum) arrow.Array {
	mem := memory.DefaultAllocator
	switch t.ID() {
	case arrow.BOOL:
		b := array.NewBooleanBuilder(mem)
		b.AppendValues(mapped(values, func(v *big.Int) bool { return v.Sign() != 0 }), nil)
		return b.NewArray()
	case arrow.STRING, arrow.BINARY, arrow.LARGE_STRING:
		return textArray(mem, t, mapped(values, func(v string) string { return v }))
	case arrow.FLOAT32:
		return fixedArray(mem, t, mapped(values, func(v float64) float32 { return float32(v) }))
	case arrow.FLOAT64:
		return fixedArray(mem, t, mapped(values, func(v float64) float64 { return v }))
	case arrow.DECIMAL128:
		return fixedArray(mem, t, mapped(values, decimal128.FromBigInt))
	case arrow.DECIMAL256:
		return fixedArray(mem, t, mapped(values, decimal256.FromBigInt))
	case arrow.INT8, arrow.UINT8:
		return fixedArray(mem, t, mapped(values, lowBitsOf[int8]))
	case arrow.INT16, arrow.UINT16:
		return fixedArray(mem, t, mapped(values, lowBitsOf[int16]))
	case arrow.INT32, arrow.UINT32, arrow.DATE32, arrow.DECIMAL32:
		return fixedArray(mem, t, mapped(values, lowBitsOf[int32]))
	}
	return fixedArray(mem, t, mapped(values, lowBitsOf[int64]))
}

func lowBitsOf[T int8 | int16 | int32 | int64](v *big.Int) T {
	return T(decimal128.FromBigInt(v).LowBits())
}

// mapped converts values. NULL becomes zero.
func mapped[From, To any](values []datum, to func(From) To) []To {
	result := make([]To, len(values))
	for i, v := range values {
		if v != nil {
			result[i] = to(v.(From))
		}
	}
	return result
}
