//go:build unix && amd64 && !purego

package lanes

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// results has what all primitives make of two operands.
type results struct {
	lanes  [9]uint64
	values [11][width]int64
	fits   bool
}

// fencedOperands are beside pages that fault.
type fencedOperands struct {
	dst, a, b *[width]int64
	x, y, out *[width]float64
	narrow    *[width]int32
	wide      *[width]decimal128.Num
}

func (o *fencedOperands) run(p *primitives, some uint64) (r results) {
	least, most := min(o.b[0], o.b[1]), max(o.b[0], o.b[1])
	r.lanes = [9]uint64{
		p.lessInts(o.a, o.b), p.equalInts(o.a, o.b), p.lessFloats(o.x, o.y), p.equalFloats(o.x, o.y),
		p.outside(o.a, least, most), p.notFinite(o.x),
	}
	for i, f := range []func(dst, a, b *[width]int64) uint64{p.add, p.subtract, p.multiply} {
		*o.dst = *o.a
		r.lanes[6+i] = f(o.dst, o.dst, o.b)
		r.values[i] = *o.dst
	}
	for i, f := range []func(dst, a, b *[width]float64){
		p.addFloats, p.subtractFloats, p.multiplyFloats, p.divideFloats,
	} {
		f(o.out, o.x, o.y)
		for lane, v := range o.out {
			if v == v { // the bits of a NaN may depend on the order of the operands
				r.values[3+i][lane] = int64(math.Float64bits(v))
			}
		}
	}
	p.blend(o.dst, o.a, some)
	r.values[7] = *o.dst
	p.widen(o.dst, o.narrow)
	r.values[8] = *o.dst
	p.toFloats(o.out, o.a)
	r.values[9] = *bitsOf(o.out)
	r.fits = p.narrow(o.dst, o.wide)
	r.values[10] = *o.dst
	return r
}

// TestFencedPrimitives runs lessIntsAVX2, equalIntsAVX2, lessFloatsAVX2, equalFloatsAVX2, outsideAVX2, notFiniteAVX2,
// addIntsAVX2, subtractIntsAVX2, magnitudesAVX2, multiplyLowAVX2, addFloatsAVX2, subtractFloatsAVX2,
// multiplyFloatsAVX2, divideFloatsAVX2, blendAVX2, widenAVX2, smallToFloatsAVX2 and narrowAVX2.
func TestFencedPrimitives(t *testing.T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	var rooms [8]fence.Room
	for i := range rooms {
		rooms[i] = fence.New(t, 16*width)
	}
	integer := func(bits int) int64 {
		return []int64{0, math.MinInt64, math.MaxInt64, int64(rng.Uint64())}[rng.IntN(4)] >> (64 - bits)
	}
	float := func() float64 {
		floats := []float64{0, math.Copysign(0, -1), 1, math.Inf(-1), math.NaN(), math.MaxFloat64, rng.NormFloat64()}
		return floats[rng.IntN(len(floats))]
	}
	for side := range fence.Rounds(3000) {
		ints := func(room int) *[width]int64 { return (*[width]int64)(fence.Make[int64](rooms[room], side, width)) }
		floats := func(room int) *[width]float64 {
			return (*[width]float64)(fence.Make[float64](rooms[room], side, width))
		}
		o := fencedOperands{
			dst: ints(0), a: ints(1), b: ints(2), x: floats(3), y: floats(4), out: floats(5),
			narrow: (*[width]int32)(fence.Make[int32](rooms[6], side, width)),
			wide:   (*[width]decimal128.Num)(fence.Make[decimal128.Num](rooms[7], side, width)),
		}
		aBits, bBits := 1+rng.IntN(64), 1+rng.IntN(64)
		for i := range width {
			o.a[i], o.b[i] = integer(aBits), integer(bBits)
			o.x[i], o.y[i] = float(), float()
			o.narrow[i], o.wide[i] = int32(integer(32)), decimal128.FromI64(integer(64))
		}
		if lane := rng.IntN(2 * width); lane < width { // one lane alone must be noticed
			o.a[lane] = integer(64)
			o.wide[lane] = decimal128.New(integer(2), rng.Uint64())
		}
		some := rng.Uint64()
		if got, want := o.run(&fast, some), o.run(&portable, some); got != want {
			t.Fatalf("%v and %v:\ngot  %v\nwant %v", o.a, o.b, got, want)
		}
	}
}

// TestFencedInfix runs markInfixAVX2.
func TestFencedInfix(t *testing.T) {
	const longest = 300
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	rooms := [...]fence.Room{fence.New(t, longest), fence.New(t, maxInfixBytes), fence.New(t, longest)}
	letters := func(room int, side fence.Side, n int) string {
		text := fence.Make[byte](rooms[room], side, n)
		for i := range text {
			text[i] = "aaab"[rng.IntN(4)]
		}
		return asString(text)
	}
	for side := range fence.Rounds(1000) {
		text := letters(0, side, 1+rng.IntN(longest))
		infix := letters(1, side, 1+rng.IntN(maxInfixBytes))
		want := bitset.New(len(text))
		for i := range len(text) {
			bitset.SetIf(want, i, strings.HasPrefix(text[i:], infix))
		}
		got := fence.Make[uint64](rooms[2], side, len(want))
		clear(got)
		markInfix(got, text, infix)
		if !slices.Equal(got, want) {
			t.Fatalf("%q in %q: got %x, want %x", infix, text, got, want)
		}
	}
}
