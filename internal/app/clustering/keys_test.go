package clustering

import (
	"math"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
)

// checkAscending checks that values in ascending order get keys in that order.
func checkAscending[K key](t *testing.T, kind keyKind[K], typ arrow.DataType, values string) {
	t.Helper()
	bounds, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader(values))
	if err != nil {
		t.Fatal(err)
	}
	defer bounds.Release()
	for row := 1; row < bounds.Len(); row++ {
		keys := kind.appendKeys(nil, bounds, []int{row - 1, row})
		kind.own(keys)
		if keys[0] >= keys[1] {
			t.Errorf("%s: value %d of %s has the key %v, after %v", typ, row, values, keys[1], keys[0])
		}
	}
}

// Invariant 2.
func TestKeysHaveTheOrderOfTheirBounds(t *testing.T) {
	types := arrow.PrimitiveTypes
	for _, typ := range []arrow.DataType{
		types.Int8, types.Int16, types.Int32, types.Int64, types.Date32, arrow.FixedWidthTypes.Timestamp_us,
	} {
		checkAscending(t, numberKeys, typ, `[-128, -1, 0, 127]`)
	}
	checkAscending(t, numberKeys, arrow.FixedWidthTypes.Boolean, `[false, true]`)
	checkAscending(t, numberKeys, types.Float32, `["-Inf", -2, -1e-40, 0, 1e-40, 2, "NaN"]`)
	checkAscending(t, numberKeys, types.Float64, `["-Inf", -2, -5e-324, 0, 5e-324, 2, "+Inf"]`)
	checkAscending(t, textKeys, arrow.BinaryTypes.String, `["", "a", "a\u0000", "é"]`)
	checkAscending(t, textKeys, arrow.BinaryTypes.Binary, `["", "AA==", "/w=="]`)
	checkAscending(t, textKeys, &arrow.Decimal128Type{Precision: 38},
		`["-100000000000000000000", "-256", "-1", "0", "255", "256", "100000000000000000000"]`)
}

func TestKeysKeepDistances(t *testing.T) {
	if d := floatDistance(boxes.FloatKey(-1.5), boxes.FloatKey(2)); d != 3.5 {
		t.Errorf("floats have the distance %g", d)
	}
	if boxes.FloatKey(math.Copysign(0, -1)) != boxes.FloatKey(0) {
		t.Error("the zeros have different keys")
	}
	keys := appendDecimals(nil, []decimal128.Num{decimal128.FromI64(-3), decimal128.FromI64(4)}, []int{0, 1})
	if d := decimalDistance(keys[0], keys[1]); d != 7 {
		t.Errorf("decimals have the distance %g", d)
	}
	greatest := decimal128.GetMaxValue(38)
	keys = appendDecimals(nil, []decimal128.Num{greatest.Negate(), greatest}, []int{0, 1})
	if d := decimalDistance(keys[0], keys[1]); math.Abs(d/2e38-1) > 1e-15 {
		t.Errorf("the ends of decimal(38) have the distance %g", d)
	}
}
