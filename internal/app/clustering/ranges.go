package clustering

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ranges measures the bounds of one column, in one or more passes over the files.
type ranges interface {
	// add takes the bounds in one or more rows of a batch. It keeps no argument.
	add(f *colstats.Facts, rows []int)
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
		return &rangesOf[int64]{plan: p, kind: numberKeys, distance: floatDistance}
	case schema.Decimal:
		return &rangesOf[string]{plan: p, kind: textKeys, distance: decimalDistance}
	case schema.String, schema.Binary:
		return &rangesOf[string]{plan: p, kind: textKeys}
	}
	return &rangesOf[int64]{plan: p, kind: numberKeys, distance: integerDistance}
}

// A bound is a value with its key.
type bound[K key] struct {
	key   K
	value predicate.Value
}

// rangesOf implements ranges for bounds whose keys have the type K.
type rangesOf[K key] struct {
	plan
	kind     keyKind[K]
	distance func(a, b K) float64 // nil if the type has no distance

	passes int        // that have ended
	random *rand.Rand // chooses the sample; nil if there is one window

	// The first pass finds these.
	bounded, points int64
	least, greatest bound[K]

	lows, highs window[K]
	widths      window[int64] // see boxes.FloatKey

	// These hold the keys of the current batch.
	newLows, newHighs []K
	newWidths         []int64

	// These cover the windows that have ended.
	open     int64      // ranges that have begun and not ended
	depthSum float64    // over all bounds
	deepest  int64      // at any bound
	narrower int64      // number of widths
	middle   [2]float64 // the widths on both sides of the median
}

func (r *rangesOf[K]) add(f *colstats.Facts, rows []int) {
	r.newLows = r.kind.appendKeys(r.newLows[:0], f.Lower, rows)
	r.newHighs = r.kind.appendKeys(r.newHighs[:0], f.Upper, rows)
	if r.passes == 0 {
		r.count(f, rows)
		r.keepSample()
	}
	r.lows.add(r.newLows)
	r.highs.add(r.newHighs)
	if r.distance == nil {
		return
	}
	r.newWidths = r.newWidths[:0]
	for i, low := range r.newLows {
		r.newWidths = append(r.newWidths, boxes.FloatKey(r.widthOf(low, r.newHighs[i])))
	}
	r.widths.add(r.newWidths)
}

// count notes the files of the current batch in the first pass.
func (r *rangesOf[K]) count(f *colstats.Facts, rows []int) {
	least, greatest := 0, 0
	for i, row := range rows {
		if r.newLows[i] == r.newHighs[i] && !colstats.IsSet(f.MayNaN, row) {
			r.points++
		}
		if r.newLows[i] < r.newLows[least] {
			least = i
		}
		if r.newHighs[i] > r.newHighs[greatest] {
			greatest = i
		}
	}
	if r.bounded == 0 {
		r.begin()
	}
	if r.bounded == 0 || r.newLows[least] < r.least.key {
		r.least = r.boundAt(f.Lower, f.Column.Type, rows[least])
	}
	if r.bounded == 0 || r.newHighs[greatest] > r.greatest.key {
		r.greatest = r.boundAt(f.Upper, f.Column.Type, rows[greatest])
	}
	r.bounded += int64(len(rows))
}

// boundAt returns a copy of the bound in a row.
func (r *rangesOf[K]) boundAt(bounds arrow.Array, t schema.Type, row int) bound[K] {
	keys := r.kind.appendKeys(nil, bounds, []int{row})
	r.kind.own(keys)
	value := cell.At(bounds, t, row)
	value.F = ordered(value.F)
	value.S = strings.Clone(value.S)
	return bound[K]{keys[0], value}
}

// keepSample drops the files of the current batch that aren't in the sample, if the first pass takes one.
func (r *rangesOf[K]) keepSample() {
	if r.random == nil {
		return
	}
	kept := 0
	for i := range r.newLows {
		if r.random.Int64N(max(r.files, 1)) < sampledFiles {
			r.newLows[kept] = r.newLows[i]
			r.newHighs[kept] = r.newHighs[i]
			kept++
		}
	}
	r.newLows = r.newLows[:kept]
	r.newHighs = r.newHighs[:kept]
}

// begin prepares the first pass.
func (r *rangesOf[K]) begin() {
	room := r.files
	if r.windows > 1 {
		r.random = rand.New(rand.NewPCG(0, 0)) // the sample affects only the memory, never a result
		room = r.files / int64(r.windows)
		room += room / 8 // a window that outgrew its buffer would leave a copy behind
	}
	r.lows = window[K]{kind: r.kind, values: make([]K, 0, room)}
	r.highs = window[K]{kind: r.kind, values: make([]K, 0, room)}
	r.widths = window[int64]{kind: numberKeys}
	if r.distance != nil {
		r.widths.values = make([]int64, 0, room)
	}
}

func (r *rangesOf[K]) widthOf(low, high K) float64 {
	if w := r.distance(low, high); w > 0 {
		return w
	}
	return 0 // also if both bounds are the same infinity
}

func (r *rangesOf[K]) endPass() (more bool) {
	r.passes++
	if r.windows > 1 && r.passes == 1 {
		cuts := r.kind.quantiles(slices.Concat(r.lows.values, r.highs.values), r.windows)
		r.lows.cutAt(cuts)
		r.highs.cutAt(cuts)
		r.widths.cutAt(numberKeys.quantiles(r.widths.values, r.windows))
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
func (r *rangesOf[K]) sweep() {
	lows := r.lows.sorted() // from here on, low and high bounds no longer belong to the same file
	highs := r.highs.sorted()
	for len(lows)+len(highs) > 0 {
		next := highs
		if len(highs) == 0 || len(lows) > 0 && lows[0] < highs[0] {
			next = lows
		}
		begun := leading(lows, next[0])
		ended := leading(highs, next[0])
		r.visit(int64(begun), int64(ended))
		lows = lows[begun:]
		highs = highs[ended:]
	}
	r.visit(r.lows.atEnd, r.highs.atEnd)
}

// leading returns how many values at the start of a list equal v.
func leading[K key](values []K, v K) (n int) {
	for n < len(values) && values[n] == v {
		n++
	}
	return n
}

// visit counts a value at which some ranges begin, and some end.
func (r *rangesOf[K]) visit(begun, ended int64) {
	r.open += begun
	r.depthSum += float64(r.open) * float64(begun+ended)
	r.deepest = max(r.deepest, r.open)
	r.open -= ended
}

// findMiddle notes the widths beside the median, if the current window has them.
func (r *rangesOf[K]) findMiddle() {
	widths := r.widths.sorted()
	inside := int64(len(widths))
	for i, rank := range [...]int64{(r.bounded - 1) / 2, r.bounded / 2} {
		switch at := rank - r.narrower; {
		case at < 0:
		case at < inside:
			r.middle[i] = boxes.FloatOf(widths[at])
		case at < inside+r.widths.atEnd:
			r.middle[i] = boxes.FloatOf(r.widths.cuts[0])
		}
	}
	r.narrower += inside + r.widths.atEnd
}

func (r *rangesOf[K]) measure(c *Column) {
	c.Points = r.points
	c.Low, c.High = r.least.value, r.greatest.value
	if r.distance != nil {
		c.Width = (r.share(r.middle[0]) + r.share(r.middle[1])) / 2
	}
	c.Depth += r.depthSum / float64(2*r.bounded)
	c.MaxDepth += r.deepest
}

// share returns a width as a fraction of the domain.
func (r *rangesOf[K]) share(width float64) float64 {
	if width == 0 {
		return 0
	}
	share := width / r.distance(r.least.key, r.greatest.key)
	if math.IsNaN(share) { // infinite bounds in an infinite domain
		return 1
	}
	return min(share, 1)
}
