package lanes

import (
	"cmp"
	"math"
	"math/bits"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
)

// primitives are the operations on all 64 lanes that nearly every expression uses. They are a table, so that assembly
// can replace them. A destination may be one of the operands.
type primitives struct {
	lessInts, equalInts     func(a, b *[width]int64) uint64
	lessFloats, equalFloats func(a, b *[width]float64) uint64
	// outside returns the lanes that aren't between least and most.
	outside   func(a *[width]int64, least, most int64) uint64
	notFinite func(a *[width]float64) uint64

	// These return the lanes that overflow.
	add, subtract, multiply func(dst, a, b *[width]int64) uint64

	addFloats, subtractFloats, multiplyFloats, divideFloats func(dst, a, b *[width]float64)

	// blend copies some lanes.
	blend    func(dst, from *[width]int64, some uint64)
	widen    func(dst *[width]int64, from *[width]int32)
	toFloats func(dst *[width]float64, from *[width]int64)
	// narrow copies the low halves, and reports whether they have the whole values.
	narrow func(dst *[width]int64, from *[width]decimal128.Num) bool
}

// fast is what kernels call. It is portable unless the processor has something faster.
var fast = portable

var portable = primitives{
	lessInts: lessLanes[int64], equalInts: equalLanes[int64],
	lessFloats: lessLanes[float64], equalFloats: equalLanes[float64],
	outside: outside, notFinite: notFinite,
	add: addInts, subtract: subtractInts, multiply: multiplyInts,

	addFloats: func(dst, a, b *[width]float64) {
		for i := range dst {
			dst[i] = a[i] + b[i]
		}
	},
	subtractFloats: func(dst, a, b *[width]float64) {
		for i := range dst {
			dst[i] = a[i] - b[i]
		}
	},
	multiplyFloats: func(dst, a, b *[width]float64) {
		for i := range dst {
			dst[i] = a[i] * b[i]
		}
	},
	divideFloats: func(dst, a, b *[width]float64) {
		for i := range dst {
			dst[i] = a[i] / b[i]
		}
	},

	blend: blend, widen: convertAll[int64, int32], toFloats: convertAll[float64, int64], narrow: narrow,
}

// bitsOf returns floats as integers with the same bits.
func bitsOf(a *[width]float64) *[width]int64 { return (*[width]int64)(unsafe.Pointer(a)) }

func lessLanes[T cmp.Ordered](a, b *[width]T) (found uint64) {
	for i := 0; i < width; i += 8 { // constant shifts, and no branch for a lane
		x, y := (*[8]T)(a[i:]), (*[8]T)(b[i:])
		found |= (b2u(x[0] < y[0]) | b2u(x[1] < y[1])<<1 | b2u(x[2] < y[2])<<2 | b2u(x[3] < y[3])<<3 |
			b2u(x[4] < y[4])<<4 | b2u(x[5] < y[5])<<5 | b2u(x[6] < y[6])<<6 | b2u(x[7] < y[7])<<7) << i
	}
	return found
}

func equalLanes[T cmp.Ordered](a, b *[width]T) (found uint64) {
	for i := 0; i < width; i += 8 {
		x, y := (*[8]T)(a[i:]), (*[8]T)(b[i:])
		found |= (b2u(x[0] == y[0]) | b2u(x[1] == y[1])<<1 | b2u(x[2] == y[2])<<2 | b2u(x[3] == y[3])<<3 |
			b2u(x[4] == y[4])<<4 | b2u(x[5] == y[5])<<5 | b2u(x[6] == y[6])<<6 | b2u(x[7] == y[7])<<7) << i
	}
	return found
}

func outside(a *[width]int64, least, most int64) (found uint64) {
	for i := range a {
		if uint64(a[i]-least) > uint64(most-least) {
			found |= 1 << i
		}
	}
	return found
}

func notFinite(a *[width]float64) (found uint64) {
	const infinity = 0x7FF << 52
	for i := range a {
		if math.Float64bits(a[i])&infinity == infinity {
			found |= 1 << i
		}
	}
	return found
}

func addInts(dst, a, b *[width]int64) (overflows uint64) {
	for i := range dst {
		x, y := a[i], b[i]
		sum := x + y
		dst[i] = sum
		if (x^sum)&(y^sum) < 0 {
			overflows |= 1 << i
		}
	}
	return overflows
}

func subtractInts(dst, a, b *[width]int64) (overflows uint64) {
	for i := range dst {
		x, y := a[i], b[i]
		rest := x - y
		dst[i] = rest
		if (x^y)&(x^rest) < 0 {
			overflows |= 1 << i
		}
	}
	return overflows
}

func multiplyInts(dst, a, b *[width]int64) (overflows uint64) {
	for i := range dst {
		x, y := a[i], b[i]
		hi, lo := bits.Mul64(uint64(x), uint64(y))
		dst[i] = int64(lo)
		if signedHi := int64(hi) - x>>63&y - y>>63&x; signedHi != int64(lo)>>63 {
			overflows |= 1 << i
		}
	}
	return overflows
}

func blend(dst, from *[width]int64, some uint64) {
	for i := range dst {
		dst[i] ^= (dst[i] ^ from[i]) & -int64(some&1)
		some >>= 1
	}
}

func convertAll[D, S number](dst *[width]D, from *[width]S) {
	for i := range dst {
		dst[i] = D(from[i])
	}
}

func narrow(dst *[width]int64, from *[width]decimal128.Num) bool {
	var differences int64
	for i := range dst {
		low := int64(from[i].LowBits())
		dst[i] = low
		differences |= from[i].HighBits() ^ low>>63
	}
	return differences == 0
}
