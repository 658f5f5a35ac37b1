//go:build !purego

package lanes

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"golang.org/x/sys/cpu"
)

func init() {
	if cpu.X86.HasAVX2 {
		fast = withAVX2
	}
}

var withAVX2 = primitives{
	lessInts: lessIntsAVX2, equalInts: equalIntsAVX2, lessFloats: lessFloatsAVX2, equalFloats: equalFloatsAVX2,
	outside: outsideAVX2, notFinite: notFiniteAVX2, add: addIntsAVX2, subtract: subtractIntsAVX2,
	addFloats: addFloatsAVX2, subtractFloats: subtractFloatsAVX2,
	multiplyFloats: multiplyFloatsAVX2, divideFloats: divideFloatsAVX2,
	blend: blendAVX2, widen: widenAVX2, narrow: narrowAVX2,

	// AVX2 has neither the high half of a product, nor a conversion of 64-bit integers. Small numbers need neither.
	multiply: func(dst, a, b *[width]int64) uint64 {
		if bits.Len64(magnitudesAVX2(a))+bits.Len64(magnitudesAVX2(b)) > 62 {
			return multiplyInts(dst, a, b)
		}
		multiplyLowAVX2(dst, a, b)
		return 0
	},
	toFloats: func(dst *[width]float64, from *[width]int64) {
		if bits.Len64(magnitudesAVX2(from)) > 51 {
			convertAll(dst, from)
		} else {
			smallToFloatsAVX2(dst, from)
		}
	},
}

func lessIntsAVX2(a, b *[width]int64) uint64
func equalIntsAVX2(a, b *[width]int64) uint64
func lessFloatsAVX2(a, b *[width]float64) uint64
func equalFloatsAVX2(a, b *[width]float64) uint64
func outsideAVX2(a *[width]int64, least, most int64) uint64
func notFiniteAVX2(a *[width]float64) uint64
func addIntsAVX2(dst, a, b *[width]int64) uint64
func subtractIntsAVX2(dst, a, b *[width]int64) uint64
func addFloatsAVX2(dst, a, b *[width]float64)
func subtractFloatsAVX2(dst, a, b *[width]float64)
func multiplyFloatsAVX2(dst, a, b *[width]float64)
func divideFloatsAVX2(dst, a, b *[width]float64)
func blendAVX2(dst, from *[width]int64, some uint64)
func widenAVX2(dst *[width]int64, from *[width]int32)
func narrowAVX2(dst *[width]int64, from *[width]decimal128.Num) bool

// magnitudesAVX2 returns the OR of all lanes, with the negative ones inverted. If it has n bits, each lane is at least
// -2^n, and less than 2^n.
func magnitudesAVX2(a *[width]int64) uint64

// multiplyLowAVX2 computes the low halves of the products.
func multiplyLowAVX2(dst, a, b *[width]int64)

// smallToFloatsAVX2 converts integers from -2^51 up to 2^51.
func smallToFloatsAVX2(dst *[width]float64, from *[width]int64)
