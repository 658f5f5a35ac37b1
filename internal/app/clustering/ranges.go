package clustering

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ranges measures the bounds of one column, in one or more passes over the files.
type ranges interface {
	// add takes the bounds of a file. They are valid only during the call.
	add(low, high predicate.Value)
	// endPass reports whether another pass is needed. The first pass must have added a file.
	endPass() (more bool)
	// measure stores the results in c. Call it after the last pass.
	measure(c *Column)
}

// A plan says how the bounds of a column are read.
type plan struct {
	files   int64
	windows int // with more than one, the first pass only takes a sample
}

// sampledFiles is about the size of a sample. It gives each window its share of the values within a few percent.
const sampledFiles = 1 << 14

func newRanges(k schema.Kind, p plan) ranges {
	switch k {
	case schema.Float, schema.Double:
		return &rangesOf[float64]{
			plan:    p,
			of:      func(v predicate.Value) float64 { return ordered(v.F) },
			value:   func(f float64) predicate.Value { return predicate.Value{F: f} },
			compare: cmp.Compare[float64], distance: func(a, b float64) float64 { return b - a },
		}
	case schema.Decimal:
		return &rangesOf[decimal128.Num]{
			plan:    p,
			of:      func(v predicate.Value) decimal128.Num { return v.D },
			value:   func(d decimal128.Num) predicate.Value { return predicate.Value{D: d} },
			compare: decimal128.Num.Cmp, distance: func(a, b decimal128.Num) float64 { return b.Sub(a).ToFloat64(0) },
		}
	case schema.String, schema.Binary:
		return &rangesOf[string]{
			plan:    p,
			of:      func(v predicate.Value) string { return v.S },
			clone:   strings.Clone,
			value:   func(s string) predicate.Value { return predicate.Value{S: s} },
			compare: cmp.Compare[string],
		}
	}
	return &rangesOf[int64]{
		plan:    p,
		of:      func(v predicate.Value) int64 { return v.I },
		value:   func(i int64) predicate.Value { return predicate.Value{I: i} },
		compare: cmp.Compare[int64], distance: func(a, b int64) float64 { return float64(uint64(b) - uint64(a)) },
	}
}

// ordered maps NaN to the greatest number, as in Spark's order. A bound is NaN if all values are.
func ordered(f float64) float64 {
	if math.IsNaN(f) {
		return math.Inf(1)
	}
	return f
}

// rangesOf implements ranges for values that are stored as T.
type rangesOf[T any] struct {
	plan
	of      func(predicate.Value) T
	clone   func(T) T // nil if a value refers to no memory
	value   func(T) predicate.Value
	compare func(a, b T) int
	// distance from a to b, where b is not less than a; nil if the type has no distance.
	distance func(a, b T) float64

	passes int        // that have ended
	random *rand.Rand // chooses the sample; nil if there is one window

	// The first pass finds these.
	bounded         int64
	least, greatest T

	lows, highs window[T]
	widths      window[float64]

	// These cover the windows that have ended.
	open     int64      // ranges that have begun and not ended
	depthSum float64    // over all bounds
	deepest  int64      // at any bound
	narrower int64      // number of widths
	middle   [2]float64 // the widths on both sides of the median
}

func (r *rangesOf[T]) add(lowValue, highValue predicate.Value) {
	low := r.of(lowValue)
	high := r.of(highValue)
	if r.passes == 0 {
		r.count(low, high)
		if r.random != nil && r.random.Int64N(max(r.files, 1)) >= sampledFiles {
			return
		}
	}
	r.lows.add(low)
	r.highs.add(high)
	if r.distance != nil {
		r.widths.add(r.widthOf(low, high))
	}
}

// count notes a file in the first pass.
func (r *rangesOf[T]) count(low, high T) {
	if r.bounded == 0 {
		r.begin()
	}
	if r.bounded == 0 || r.compare(low, r.least) < 0 {
		r.least = r.lows.keep(low)
	}
	if r.bounded == 0 || r.compare(high, r.greatest) > 0 {
		r.greatest = r.highs.keep(high)
	}
	r.bounded++
}

// begin prepares the first pass.
func (r *rangesOf[T]) begin() {
	room := r.files
	if r.windows > 1 {
		r.random = rand.New(rand.NewPCG(0, 0)) // the sample affects only the memory, never a result
		room = r.files / int64(r.windows)
		room += room / 8 // a window that outgrew its buffer would leave a copy behind
	}
	r.lows = window[T]{compare: r.compare, clone: r.clone, values: make([]T, 0, room)}
	r.highs = window[T]{compare: r.compare, clone: r.clone, values: make([]T, 0, room)}
	r.widths = window[float64]{compare: cmp.Compare[float64]}
	if r.distance != nil {
		r.widths.values = make([]float64, 0, room)
	}
}

func (r *rangesOf[T]) widthOf(low, high T) float64 {
	if w := r.distance(low, high); w > 0 {
		return w
	}
	return 0 // also if both bounds are the same infinity
}

func (r *rangesOf[T]) endPass() (more bool) {
	r.passes++
	if r.windows > 1 && r.passes == 1 {
		cuts := quantiles(slices.Concat(r.lows.values, r.highs.values), r.windows, r.compare)
		r.lows.cutAt(cuts)
		r.highs.cutAt(cuts)
		r.widths.cutAt(quantiles(r.widths.values, r.windows, r.widths.compare))
		return true
	}
	r.sweep()
	r.findMiddle()
	r.lows.advance()
	r.highs.advance()
	r.widths.advance()
	return !r.lows.ended || !r.widths.ended
}

// sweep adds the depth at each bound of the current window.
func (r *rangesOf[T]) sweep() {
	lows := r.lows.sorted() // from here on, low and high bounds no longer belong to the same file
	highs := r.highs.sorted()
	for len(lows)+len(highs) > 0 {
		next := highs
		if len(highs) == 0 || len(lows) > 0 && r.compare(lows[0], highs[0]) < 0 {
			next = lows
		}
		begun := r.leading(lows, next[0])
		ended := r.leading(highs, next[0])
		r.visit(int64(begun), int64(ended))
		lows = lows[begun:]
		highs = highs[ended:]
	}
	r.visit(r.lows.atEnd, r.highs.atEnd)
}

// leading returns how many values at the start of a list equal v.
func (r *rangesOf[T]) leading(values []T, v T) (n int) {
	for n < len(values) && r.compare(values[n], v) == 0 {
		n++
	}
	return n
}

// visit counts a value at which some ranges begin, and some end.
func (r *rangesOf[T]) visit(begun, ended int64) {
	r.open += begun
	r.depthSum += float64(r.open) * float64(begun+ended)
	r.deepest = max(r.deepest, r.open)
	r.open -= ended
}

// findMiddle notes the widths beside the median, if the current window has them.
func (r *rangesOf[T]) findMiddle() {
	widths := r.widths.sorted()
	inside := int64(len(widths))
	for i, rank := range [...]int64{(r.bounded - 1) / 2, r.bounded / 2} {
		switch at := rank - r.narrower; {
		case at < 0:
		case at < inside:
			r.middle[i] = widths[at]
		case at < inside+r.widths.atEnd:
			r.middle[i] = r.widths.cuts[0]
		}
	}
	r.narrower += inside + r.widths.atEnd
}

func (r *rangesOf[T]) measure(c *Column) {
	c.Low, c.High = r.value(r.least), r.value(r.greatest)
	c.Low.Type, c.High.Type = c.Column.Type, c.Column.Type
	if r.distance != nil {
		c.Width = (r.share(r.middle[0]) + r.share(r.middle[1])) / 2
	}
	c.Depth += r.depthSum / float64(2*r.bounded)
	c.MaxDepth += r.deepest
}

// share returns a width as a fraction of the domain.
func (r *rangesOf[T]) share(width float64) float64 {
	if width == 0 {
		return 0
	}
	share := width / r.distance(r.least, r.greatest)
	if math.IsNaN(share) { // infinite bounds in an infinite domain
		return 1
	}
	return min(share, 1)
}
