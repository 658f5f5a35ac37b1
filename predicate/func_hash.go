package predicate

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/value/sparkhash"
	"github.com/deltaskip/deltaskip/schema"
)

var hashFunctions = []Function{
	{Name: "hash", resolve: resolveHash(schema.Integer), Eval: pure(func(a []Value) Value {
		h := uint32(sparkhash.Seed)
		for _, v := range a {
			if !v.Null {
				h = sparkhash.Murmur3(hashBytes(v), h)
			}
		}
		return integer(int(int32(h)))
	})},
	{Name: "xxhash64", resolve: resolveHash(schema.Long), Eval: pure(func(a []Value) Value {
		h := uint64(sparkhash.Seed)
		for _, v := range a {
			if !v.Null {
				d := xxhash.NewWithSeed(h)
				_, _ = d.Write(hashBytes(v))
				h = d.Sum64()
			}
		}
		return IntOf(schema.Long, int64(h))
	})},
	{Name: "typeof", resolve: func(args []Expr) ([]schema.Type, schema.Type, error) {
		types, err := resolveParams(args, 1, []param{asItIs})
		return types, stringType, err
	}, Eval: pure(func(a []Value) Value { return StringOf(a[0].Type.String()) })},
}

// asItIs accepts any type that a Value can have, without a cast.
func asItIs(t schema.Type) (schema.Type, bool) { return t, true }

func resolveHash(result schema.Kind) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if len(args) == 0 {
			return nil, schema.Type{}, wrongCount(0, 1, math.MaxInt32)
		}
		types, err := resolveParams(args, len(args), slices.Repeat([]param{asItIs}, len(args)))
		return types, schema.Type{Kind: result}, err
	}
}

// hashBytes returns the bytes of a value that Spark hashes. Numbers are little-endian, with 4 bytes for small types and
// 8 for larger ones. Strings, binary and wide decimals use their own bytes.
func hashBytes(v Value) []byte {
	switch v.Type.Kind {
	case schema.Boolean, schema.Byte, schema.Short, schema.Integer, schema.Date:
		return binary.LittleEndian.AppendUint32(nil, uint32(v.I))
	case schema.Long, schema.Timestamp, schema.TimestampNTZ:
		return binary.LittleEndian.AppendUint64(nil, uint64(v.I))
	case schema.Float:
		// Adding 0 converts -0 to 0. All NaN values have the same bits in Java.
		b := math.Float32bits(float32(v.F) + 0)
		if math.IsNaN(v.F) {
			b = 0x7fc00000
		}
		return binary.LittleEndian.AppendUint32(nil, b)
	case schema.Double:
		b := math.Float64bits(v.F + 0)
		if math.IsNaN(v.F) {
			b = 0x7ff8000000000000
		}
		return binary.LittleEndian.AppendUint64(nil, b)
	case schema.Decimal:
		if v.Type.Precision <= maxLongDigits {
			return binary.LittleEndian.AppendUint64(nil, v.D.LowBits())
		}
		// The number is in big-endian two's complement, with the smallest number of bytes that keeps the sign.
		b := binary.BigEndian.AppendUint64(nil, uint64(v.D.HighBits()))
		b = binary.BigEndian.AppendUint64(b, v.D.LowBits())
		for len(b) > 1 && (b[0] == 0 && b[1] < 0x80 || b[0] == 0xFF && b[1] >= 0x80) {
			b = b[1:]
		}
		return b
	}
	return []byte(v.S)
}
