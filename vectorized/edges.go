package vectorized

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A test is an ask, prepared for kernels. It finds the files that may give the answer.
type test struct {
	start    bool  // values below the first edge may give the answer
	edges    edges // column values at which this changes
	anywhere bool  // some value may give the answer; used for files without bounds
	nan      bool  // NaN may give the answer
	null     bool  // NULL may give the answer
	bounds   bool  // the answer depends on the value, so bounds are useful
	// numbersOnly is for float columns: values above all edges may give the answer, but NaN may not; needed because a
	// NaN bound is not less than any edge.
	numbersOnly bool
}

func (q ask) test(t schema.Type) test {
	start, at := q.edges()
	float := isFloat(t)
	r := test{
		start: start, anywhere: q.anywhere(), null: q.step.null&q.bit != 0,
		nan: float && q.nan(),
	}
	r.bounds = len(at) > 0 || float && r.start != r.nan
	r.numbersOnly = float && r.bounds && !r.nan && r.start == (len(at)%2 == 0)
	r.edges = edgesOf(t, at)
	return r
}

// edgesOf converts column values to the physical type of the column's bounds.
func edgesOf(t schema.Type, at []predicate.Value) edges {
	switch t.Kind {
	case schema.Byte:
		return intEdges[int8](at)
	case schema.Short:
		return intEdges[int16](at)
	case schema.Integer, schema.Date:
		return intEdges[int32](at)
	case schema.Long, schema.Timestamp, schema.TimestampNTZ:
		return intEdges[int64](at)
	case schema.Float:
		return floatEdges[float32](at)
	case schema.Double:
		return floatEdges[float64](at)
	case schema.Decimal:
		e := make(decimalEdges, len(at))
		for i, v := range at {
			e[i] = v.D
		}
		return keyedEdges[decimalEdges]{e}
	case schema.String, schema.Binary:
		e := make(stringEdges, len(at))
		for i, v := range at {
			e[i] = v.S
		}
		return keyedEdges[stringEdges]{e}
	}
	return boolEdges(len(at)) // Boolean has at most one edge; types without order have none
}

func intEdges[T int8 | int16 | int32 | int64](at []predicate.Value) numberEdges[T] {
	e := make(numberEdges[T], len(at))
	for i, v := range at {
		e[i] = T(v.I)
	}
	return e
}

func floatEdges[T float32 | float64](at []predicate.Value) numberEdges[T] {
	e := make(numberEdges[T], len(at))
	for i, v := range at {
		e[i] = T(v.F)
	}
	return e
}

// setBits sets the bits of a column's entries lo … hi-1 that may give the answer. The result is only valid for those
// whose bits are set in need. lo must be a multiple of 64. dst and need must be different slices, with one bit per
// entry and at most the words of a chunk. spare must hold the words of a chunk. g must be prepared for the column.
func (q *test) setBits(dst, need, spare []uint64, c *column, g *register, lo, hi int) {
	f := &c.Entries
	var unbounded, nan, null uint64 // all bits set, or none
	if q.anywhere {
		unbounded = ^unbounded
	}
	if q.nan {
		nan = ^nan
	}
	if q.null {
		null = ^null
	}
	mayNaN := window(f.MayNaN, lo, hi)
	allNull := window(f.AllNull, lo, hi)
	noNull := window(f.NoNull, lo, hi)
	bounded := noBits[:len(dst)]
	if q.bounds && boundedOf(f) != nil {
		bounded = window(f.Bounded, lo, hi)
		q.within(dst, need, spare, c, g, lo, hi)
	}
	for i, b := range bounded[:len(dst)] { // a single pass, because this loop and the kernels take most of the time
		dst[i] = (dst[i]&b|unbounded&^b|nan&mayNaN[i])&^allNull[i] | null&^noNull[i]
	}
}

// within is like setBits, for files that have bounds. It sets the bits of the files for which a value between the
// bounds may give the answer.
func (q *test) within(dst, need, spare []uint64, c *column, g *register, lo, hi int) {
	lower, upper := c.bounds()
	switch {
	case g.strategy.has(bySieve):
		g.sieve.crosses(dst, need, q, lower, upper, lo, hi)
	case g.strategy.has(byBinarySearch):
		q.searchEdges(dst, need, lower, upper, lo, hi)
	default:
		q.reachAny(dst, need, spare, lower, upper, lo, hi)
	}
	if q.numbersOnly { // if the bounds are NaN, all values are NaN
		number := spare[:len(dst)]
		q.edges.number(number, lower, lo, hi)
		for w := range dst {
			dst[w] &= number[w]
		}
	}
}

// searchEdges sets the bits of those files in need whose range intersects an interval, by a binary search for each.
func (q *test) searchEdges(dst, need []uint64, lower, upper *bound, lo, hi int) {
	clear(dst)
	for w := range dst {
		for i := range bitset.EachBit(need[w] & bitset.Mask(w, hi-lo)) {
			dst[w] |= b2u(q.edges.crosses(lower, upper, lo+64*w+i, q.start)) << i
		}
	}
}

// reachAny is like searchEdges, by a pass for each interval. The answer holds from edge i-1 to edge i, for every second
// i. Without an edge on one side, the interval is unbounded there.
func (q *test) reachAny(dst, need, spare []uint64, lower, upper *bound, lo, hi int) {
	clear(dst)
	into := dst
	for i := int(1 - b2u(q.start)); i <= q.edges.len(); i += 2 {
		q.reach(into, need, lower, upper, lo, hi, i)
		if i < 2 {
			into = spare[:len(dst)]
			continue
		}
		for w, yes := range into {
			dst[w] |= yes
		}
	}
}

// reach sets the bits of the files whose range intersects the interval from edge-1 to edge.
func (q *test) reach(dst, need []uint64, lower, upper *bound, lo, hi, edge int) {
	switch n := q.edges.len(); {
	case n == 0:
		bitset.Fill(dst, true)
	case edge == 0:
		q.edges.less(dst, need, lower, lo, hi, edge)
	case edge < n:
		q.edges.between(dst, need, lower, upper, lo, hi, edge)
	default:
		q.edges.less(dst, need, upper, lo, hi, edge-1)
		for w := range dst {
			dst[w] = ^dst[w]
		}
	}
}

// cost estimates the cost of a test, for comparison with other tests. Strings and many edges are slow.
func (q *test) cost() int {
	cost := min(q.edges.len(), 3)
	if _, ok := q.edges.(keyedEdges[stringEdges]); ok {
		cost *= 4
	}
	return cost
}

// edges are column values in ascending order, with the physical type of the column's bounds. The methods run the
// kernels for that type on the files lo … hi-1 of Arrow arrays.
type edges interface {
	len() int
	less(dst, need []uint64, b *bound, lo, hi, edge int) // dst and need must be different slices
	// between sets the bits of the files whose range intersects the interval from edge-1 to edge.
	between(dst, need []uint64, lower, upper *bound, lo, hi, edge int)
	// keys appends the edges in the form of [bound.keysOf].
	keys(dst []int64, b *bound) []int64
	// crosses reports whether the answer is "yes" for some value between the bounds of a file. The answer is start
	// below the first edge, and changes at each edge.
	crosses(lower, upper *bound, file int, start bool) bool
	number(dst []uint64, b *bound, lo, hi int)
}

type (
	numberEdges[T numeric] []T
	boolEdges              int // 1 for the edge true, or 0
)

type numeric interface {
	int8 | int16 | int32 | int64 | float32 | float64
}

func values[T arrow.FixedWidthType](b *bound, lo, hi int) []T {
	return arrow.GetData[T](b.data)[lo:hi]
}

func (e numberEdges[T]) len() int { return len(e) }

func (e numberEdges[T]) keys(dst []int64, b *bound) []int64 {
	for _, v := range e {
		if arrow.IsFloating(b.DataType().ID()) {
			dst = append(dst, boxes.FloatKey(float64(v)))
		} else {
			dst = append(dst, int64(v))
		}
	}
	return dst
}

func (e numberEdges[T]) less(dst, _ []uint64, b *bound, lo, hi, edge int) {
	lessThan(dst, values[T](b, lo, hi), e[edge])
}

func (e numberEdges[T]) between(dst, _ []uint64, lower, upper *bound, lo, hi, edge int) {
	between(dst, values[T](lower, lo, hi), values[T](upper, lo, hi), e[edge-1], e[edge])
}

func (e numberEdges[T]) crosses(lower, upper *bound, file int, start bool) bool {
	lo, hi := values[T](lower, file, file+1)[0], values[T](upper, file, file+1)[0]
	k := passed(len(e), func(edge int) bool { return lo < e[edge] })
	return (k&1 == 1) != start || k < len(e) && !(hi < e[k])
}

func (numberEdges[T]) number(dst []uint64, b *bound, lo, hi int) {
	isNumber(dst, values[T](b, lo, hi))
}

func (e boolEdges) len() int { return int(e) }

func (boolEdges) less(dst, _ []uint64, b *bound, lo, hi, _ int) {
	d := b.Data()
	notSet(dst, d.Buffers()[1].Bytes(), d.Offset()+lo, hi-lo)
}

// These are never called, because they are for more edges than booleans have.
func (boolEdges) between(dst, _ []uint64, _, _ *bound, _, _, _ int) { bitset.Fill(dst, true) }
func (boolEdges) crosses(_, _ *bound, _ int, _ bool) bool           { return true }
func (boolEdges) keys(dst []int64, _ *bound) []int64                { return dst }

func (boolEdges) number(dst []uint64, _ *bound, lo, hi int) { bitset.Fill(dst, true) }

// boundedOf returns the bitmap of the files that have bounds.
func boundedOf(f *colstats.Facts) []uint64 {
	if f.Lower == nil { // the layout needs no bounds, or the column has no usable ones
		return nil
	}
	return f.Bounded
}

var noBits [chunkWords]uint64 // for one chunk; must not be modified

// window returns the words of a bitmap for the files lo … hi-1 of a chunk. For a nil bitmap, no bits are set.
func window(bitmap []uint64, lo, hi int) []uint64 {
	if bitmap == nil {
		return noBits[:(hi-lo+63)/64]
	}
	return bitmap[lo/64 : (hi+63)/64]
}
