package vectorized

import (
	"sort"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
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
		return e
	case schema.String, schema.Binary:
		e := make(stringEdges, len(at))
		for i, v := range at {
			e[i] = stringEdgeOf(v.S)
		}
		return e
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

// setBits sets the bits of the files lo … hi-1 that may give the answer. The result is only valid for files whose bits
// are set in need. lo must be a multiple of 64. dst and need must be different slices, with one bit per file and at
// most the words of a chunk. spare must hold the words of two chunks. cuts belong to the batch; they are empty if it
// has no sketch or if the test is not sketchable.
func (q *test) setBits(dst, need, spare []uint64, f *colstats.Facts, cuts []int32, lo, hi int) {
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
	if len(cuts) > 0 {
		q.sketched(dst, spare, f.Sketch, cuts, lo, hi)
		if q.nan || q.null {
			for i := range dst {
				dst[i] |= nan&mayNaN[i]&^allNull[i] | null&^noNull[i]
			}
		}
		return
	}
	bounded := noBits[:len(dst)]
	if q.bounds && boundedOf(f) != nil {
		bounded = window(f.Bounded, lo, hi)
		q.within(dst, need, spare, f, lo, hi)
	}
	for i, b := range bounded[:len(dst)] { // a single pass, because this loop and the kernels take most of the time
		dst[i] = (dst[i]&b|unbounded&^b|nan&mayNaN[i])&^allNull[i] | null&^noNull[i]
	}
}

// within is like setBits, for files that have bounds. It sets the bits of the files for which a value between the
// bounds may give the answer.
func (q *test) within(dst, need, spare []uint64, f *colstats.Facts, lo, hi int) {
	lower, upper := lowerOf(f), upperOf(f)
	if n := q.edges.len(); n > q.edges.few() {
		q.edges.crosses(dst, lower, upper, lo, hi, q.start)
	} else {
		// The answer holds from edge i-1 to edge i, for every second i. Without an edge on one side, the interval is
		// unbounded there.
		clear(dst)
		into := dst
		for i := int(1 - b2u(q.start)); i <= n; i += 2 {
			q.reach(into, need, spare[chunkWords:][:len(dst)], lower, upper, lo, hi, i)
			if i < 2 {
				into = spare[:len(dst)]
				continue
			}
			for w, yes := range into {
				dst[w] |= yes
			}
		}
	}
	if q.numbersOnly { // if the bounds are NaN, all values are NaN
		number := spare[:len(dst)]
		q.edges.number(number, lower, lo, hi)
		for w := range dst {
			dst[w] &= number[w]
		}
	}
}

// reach sets the bits of the files whose range intersects the interval from edge-1 to edge.
func (q *test) reach(dst, need, over []uint64, lower, upper bound, lo, hi, edge int) {
	n := q.edges.len()
	switch {
	case edge == n:
		copy(dst, need)
	case edge > 0 && q.edges.between(dst, lower, upper, lo, hi, edge):
		return
	default:
		q.edges.less(dst, need, lower, lo, hi, edge)
	}
	if edge > 0 {
		q.edges.less(over, dst, upper, lo, hi, edge-1)
		for w := range dst {
			dst[w] &^= over[w]
		}
	}
}

// cost estimates the cost of a test, for comparison with other tests. Strings and many edges are slow.
func (q *test) cost() int {
	cost := min(q.edges.len(), 3)
	if _, ok := q.edges.(stringEdges); ok {
		cost *= 4
	}
	return cost
}

// A bound is the lower or the upper bound of a column in all files: the array, and the heads of strings.
type bound struct {
	arrow.Array
	heads []int64
}

func lowerOf(f *colstats.Facts) bound { return bound{f.Lower, f.LowerHeads} }
func upperOf(f *colstats.Facts) bound { return bound{f.Upper, f.UpperHeads} }

// edges are column values in ascending order, with the physical type of the column's bounds. The methods run the
// kernels for that type on the files lo … hi-1 of Arrow arrays.
type edges interface {
	len() int
	// Maximum number of edges for which testing them one by one is faster than crosses.
	few() int
	less(dst, need []uint64, b bound, lo, hi, edge int) // dst and need must be different slices
	// between sets the bits of the files whose range intersects the interval from edge-1 to edge. It returns false if
	// calling less is faster.
	between(dst []uint64, lower, upper bound, lo, hi, edge int) bool
	crosses(dst []uint64, lower, upper bound, lo, hi int, start bool)
	// Number of files whose bound is less than the edge; files are in the order of the bound.
	place(files []uint16, fences []byte, b bound, edge int) int
	number(dst []uint64, b bound, lo, hi int)
	lessOther(dst []uint64, a, b bound, lo, hi int)
}

type (
	numberEdges[T numeric] []T
	decimalEdges           []decimal128.Num
	stringEdges            []stringEdge
	boolEdges              int // 1 for the edge true, or 0
)

type numeric interface {
	int8 | int16 | int32 | int64 | float32 | float64
}

func values[T arrow.FixedWidthType](b bound, lo, hi int) []T {
	return arrow.GetValues[T](b.Data(), 1)[lo:hi]
}

func (e numberEdges[T]) len() int { return len(e) }
func (numberEdges[T]) few() int   { return 16 }

func (e numberEdges[T]) less(dst, _ []uint64, b bound, lo, hi, edge int) {
	lessThan(dst, values[T](b, lo, hi), e[edge])
}

func (e numberEdges[T]) between(dst []uint64, lower, upper bound, lo, hi, edge int) bool {
	between(dst, values[T](lower, lo, hi), values[T](upper, lo, hi), e[edge-1], e[edge])
	return true
}

func (e numberEdges[T]) crosses(dst []uint64, lower, upper bound, lo, hi int, start bool) {
	crosses(dst, values[T](lower, lo, hi), values[T](upper, lo, hi), e, start)
}

func (e numberEdges[T]) place(files []uint16, fences []byte, b bound, edge int) int {
	return place(files, fences, arrow.GetValues[T](b.Data(), 1), func(v T) bool { return v < e[edge] })
}

func (e numberEdges[T]) lessOther(dst []uint64, a, b bound, lo, hi int) {
	lessThanOther(dst, values[T](a, lo, hi), values[T](b, lo, hi))
}

func (numberEdges[T]) number(dst []uint64, b bound, lo, hi int) {
	isNumber(dst, values[T](b, lo, hi))
}

func (e decimalEdges) len() int { return len(e) }
func (decimalEdges) few() int   { return 6 }

func (decimalEdges) between([]uint64, bound, bound, int, int, int) bool { return false }

func (e decimalEdges) less(dst, _ []uint64, b bound, lo, hi, edge int) {
	lessThanDecimal(dst, values[decimal128.Num](b, lo, hi), e[edge])
}

func (e decimalEdges) crosses(dst []uint64, lower, upper bound, lo, hi int, start bool) {
	lowers, uppers := values[decimal128.Num](lower, lo, hi), values[decimal128.Num](upper, lo, hi)
	crossesFunc(dst, hi-lo, len(e), start,
		func(i, edge int) bool { return lowers[i].Less(e[edge]) },
		func(i, edge int) bool { return uppers[i].Less(e[edge]) })
}

func (e decimalEdges) place(files []uint16, fences []byte, b bound, edge int) int {
	return place(files, fences, arrow.GetValues[decimal128.Num](b.Data(), 1), func(v decimal128.Num) bool {
		return v.Less(e[edge])
	})
}

func (decimalEdges) lessOther(dst []uint64, a, b bound, lo, hi int) {
	lessThanOtherDecimal(dst, values[decimal128.Num](a, lo, hi), values[decimal128.Num](b, lo, hi))
}

func (decimalEdges) number(dst []uint64, _ bound, lo, hi int) { fill(dst, true) }

// texts returns the offsets of the strings lo … hi-1 of a bound, and the bytes that they refer to.
func texts(b bound, lo, hi int) (offsets []int32, data []byte) {
	d := b.Data()
	if bytes := d.Buffers()[2]; bytes != nil {
		data = bytes.Bytes()
	}
	return arrow.GetOffsets[int32](d, 1)[lo : hi+1], data
}

func (e stringEdges) len() int { return len(e) }
func (stringEdges) few() int   { return 4 }

// A stringEdge is an edge with its head; see [colstats.Head].
type stringEdge struct {
	text string
	head int64
	// decisive means that a string with the same head is never less than the edge.
	decisive bool
}

func stringEdgeOf(s string) stringEdge {
	return stringEdge{s, colstats.Head(s), len(s) <= 8 && !strings.HasSuffix(s, "\x00")}
}

func (e stringEdges) less(dst, need []uint64, b bound, lo, hi, edge int) {
	offsets, data := texts(b, lo, hi)
	lessThanString(dst, need, b.heads[lo:hi], offsets, data, e[edge])
}

func (e stringEdges) between(dst []uint64, lower, upper bound, lo, hi, edge int) bool {
	from, below := e[edge-1], e[edge]
	if from.decisive && below.decisive {
		between(dst, lower.heads[lo:hi], upper.heads[lo:hi], from.head, below.head)
		return true
	}
	return false
}

func (e stringEdges) crosses(dst []uint64, lower, upper bound, lo, hi int, start bool) {
	loOffsets, loData := texts(lower, lo, hi)
	hiOffsets, hiData := texts(upper, lo, hi)
	crossesFunc(dst, hi-lo, len(e), start,
		func(i, edge int) bool { return string(loData[loOffsets[i]:loOffsets[i+1]]) < e[edge].text },
		func(i, edge int) bool { return string(hiData[hiOffsets[i]:hiOffsets[i+1]]) < e[edge].text })
}

func (e stringEdges) place(files []uint16, _ []byte, b bound, edge int) int {
	offsets, data := texts(b, 0, b.Len())
	return sort.Search(len(files), func(i int) bool {
		file := int(files[i]) // the array has one more offset than strings, so file+1 is valid
		return string(data[offsets[file]:offsets[file+1]]) >= e[edge].text
	})
}

func (stringEdges) lessOther(dst []uint64, a, b bound, lo, hi int) {
	aOffsets, aData := texts(a, lo, hi)
	bOffsets, bData := texts(b, lo, hi)
	lessThanOtherString(dst, aOffsets, aData, bOffsets, bData)
}

func (stringEdges) number(dst []uint64, _ bound, lo, hi int) { fill(dst, true) }

func (e boolEdges) len() int { return int(e) }
func (boolEdges) few() int   { return 1 }

func (boolEdges) between([]uint64, bound, bound, int, int, int) bool { return false }

func (boolEdges) less(dst, _ []uint64, b bound, lo, hi, _ int) {
	d := b.Data()
	notSet(dst, d.Buffers()[1].Bytes(), d.Offset()+lo, hi-lo)
}

// crosses is never called, because it is for more edges than booleans have.
func (boolEdges) crosses(dst []uint64, _, _ bound, _, _ int, _ bool) { fill(dst, true) }

// place is never called, because booleans have no sketches.
func (boolEdges) place([]uint16, []byte, bound, int) int { return 0 }

func (boolEdges) lessOther(dst []uint64, a, b bound, lo, hi int) {
	x, y := a.Data(), b.Data()
	lessThanOtherBit(dst, x.Buffers()[1].Bytes(), x.Offset()+lo, y.Buffers()[1].Bytes(), y.Offset()+lo, hi-lo)
}

func (boolEdges) number(dst []uint64, _ bound, lo, hi int) { fill(dst, true) }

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

func fill(dst []uint64, b bool) {
	var word uint64
	if b {
		word = ^word
	}
	for i := range dst {
		dst[i] = word
	}
}
