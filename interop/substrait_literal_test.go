package interop

import (
	"math"
	"reflect"
	"testing"

	"github.com/substrait-io/substrait-protobuf/go/substraitpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// The literals are encoded by hand, because not all releases of substrait-protobuf have them.
func TestTimestampsWithoutAPrecision(t *testing.T) {
	varint := func(field protowire.Number, n int64) []byte {
		tag := protowire.AppendTag(nil, field, protowire.VarintType)
		return protowire.AppendVarint(tag, uint64(n))
	}
	for name, tt := range map[string]struct {
		encoded []byte
		want    predicate.Value
		ok      bool
	}{
		"local":            {varint(14, 7), predicate.IntOf(schema.TimestampNTZ, 7), true},
		"before 1970":      {varint(27, -7), predicate.IntOf(schema.Timestamp, -7), true},
		"zero":             {varint(27, 0), predicate.IntOf(schema.Timestamp, 0), true},
		"nullable":         {append(varint(27, 7), varint(50, 1)...), predicate.IntOf(schema.Timestamp, 7), true},
		"a type variation": {encoded: append(varint(27, 7), varint(51, 1)...)},
		"a time of day":    {encoded: varint(17, 7)},
		"another encoding": {encoded: protowire.AppendFixed64(protowire.AppendTag(nil, 27, protowire.Fixed64Type), 7)},
		"empty":            {},
	} {
		var literal substraitpb.Expression_Literal
		if err := proto.Unmarshal(tt.encoded, &literal); err != nil {
			t.Fatal(err)
		}
		if got, ok := value(&literal); ok != tt.ok || !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: got %v, %t; want %v, %t", name, got, ok, tt.want, tt.ok)
		}
	}
}

// After an overflow, a predicate would compare with another time.
func TestATimestampThatOverflowsHasNoValue(t *testing.T) {
	for precision, unit := range map[int32]int64{0: 1_000_000, 3: 1000} {
		for n, fits := range map[int64]bool{
			math.MinInt64/unit - 1: false,
			math.MinInt64/unit + 1: true,
			math.MaxInt64/unit - 1: true,
			math.MaxInt64/unit + 1: false,
		} {
			got, ok := micros(&substraitpb.Expression_Literal_PrecisionTimestamp{Precision: precision, Value: n})
			if ok != fits || ok && got != n*unit {
				t.Errorf("%d with precision %d: got %d, %t", n, precision, got, ok)
			}
		}
	}
}

func TestOnlyAValidDecimalHasAValue(t *testing.T) {
	for name, tt := range map[string]struct {
		unscaled         byte
		bytes            int
		precision, scale int32
		ok               bool
	}{
		"the narrowest":      {9, 16, 1, 0, true},
		"the widest":         {9, 16, 38, 38, true},
		"too few bytes":      {9, 15, 1, 0, false},
		"too many bytes":     {9, 32, 1, 0, false},
		"no precision":       {0, 16, 0, 0, false},
		"too much precision": {9, 16, 39, 0, false},
		"a negative scale":   {9, 16, 1, -1, false},
		"too large a scale":  {9, 16, 1, 2, false},
		"too many digits":    {10, 16, 1, 0, false},
	} {
		d := &substraitpb.Expression_Literal_Decimal{Precision: tt.precision, Scale: tt.scale}
		d.Value = make([]byte, tt.bytes)
		d.Value[0] = tt.unscaled
		if got, ok := decimalLiteral(d); ok != tt.ok {
			t.Errorf("%s: got %v, %t", name, got, ok)
		}
	}
}
