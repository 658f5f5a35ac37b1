package boxes

import (
	"encoding/binary"
	"math"
)

// FloatKey returns a number that is in Spark's order of floats: both zeros are equal, and NaN is above infinity.
func FloatKey(f float64) int64 {
	if f != f {
		return math.MaxInt64 // the bits of a NaN
	}
	magnitude := int64(math.Float64bits(math.Abs(f)))
	if f < 0 {
		return -magnitude
	}
	return magnitude
}

// FloatOf is the inverse of [FloatKey].
func FloatOf(key int64) float64 {
	if key < 0 {
		return -math.Float64frombits(uint64(-key))
	}
	return math.Float64frombits(uint64(key))
}

// WideKey returns the bytes of a text that is in the order of signed numbers of 128 bits.
func WideKey(high int64, low uint64) (key [16]byte) {
	binary.BigEndian.PutUint64(key[:8], uint64(high^math.MinInt64))
	binary.BigEndian.PutUint64(key[8:], low)
	return key
}

// WideOf is the inverse of [WideKey].
func WideOf(key string) (high int64, low uint64) {
	bytes := []byte(key)
	return int64(binary.BigEndian.Uint64(bytes)) ^ math.MinInt64, binary.BigEndian.Uint64(bytes[8:])
}
