package colstats

import (
	"bytes"
	"iter"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

func bitmap(n int) []uint64 { return make([]uint64, (n+63)/64) }

func setBit(b []uint64, i int) { b[i/64] |= 1 << (i % 64) }

// IsSet returns bit i of a bitmap such as those of [Facts]. Bits past the end of the bitmap are not set.
func IsSet(b []uint64, i int) bool { return wordOf(b, i/64)>>(i%64)&1 != 0 }

// EachSet yields the positions of the bits that are set in a bitmap, in ascending order.
func EachSet(b []uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for w, word := range b {
			for ; word != 0; word &= word - 1 {
				if !yield(64*w + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// wordOf returns a word of a bitmap, or zero past its end.
func wordOf(b []uint64, w int) uint64 {
	if w < len(b) {
		return b[w]
	}
	return 0
}

func setTo(b []uint64, i int, v bool) {
	if v {
		setBit(b, i)
	}
}

// conclude decides what the statistics and partition values in n rows of cells prove. from is a multiple of 64. These
// are the rules for all facts from statistics; columnar has to agree with them.
func (r *reader) conclude(from, n int) {
	for i := range r.columns {
		c := &r.columns[i]
		if c.idle {
			continue
		}
		var needed Trust // for bounds to count
		if c.isBooleanData() {
			needed = BooleanBounds
		}
		var bounded, noNull, allNull, mayNaN, open uint64
		for row := from; row < from+n; row++ {
			x := c.cell(row)
			trust := r.trust(c, row)
			var k conclusion
			if c.exact {
				k = c.partition(x)
			} else {
				k = c.statistics(x, r.records[row], r.hull, trust)
			}
			if k&boundsCount != 0 && trust&needed == needed {
				k |= c.close(x, row, r.hull, trust)
			}
			bit := row % 64
			bounded |= uint64(k&isBounded/isBounded) << bit
			noNull |= uint64(k&isNoNull/isNoNull) << bit
			allNull |= uint64(k&isAllNull/isAllNull) << bit
			mayNaN |= uint64(k&maybeNaN/maybeNaN) << bit
			open |= uint64(k&isOpen/isOpen) << bit
			if c.class == integers || c.class == floats {
				c.bounds[minimum][row], c.bounds[maximum][row] = x.bounds[minimum], x.bounds[maximum]
			}
		}
		w := from / 64
		c.bounded[w] = bounded
		c.noNull[w] = noNull
		c.allNull[w] = allNull
		c.mayNaN[w] = mayNaN
		c.open[w] = open
	}
}

// trust returns what is known about a column's bounds and null count in a row. Partition values are exact. But the
// footer of a row group leaves out NaN when it summarizes partition values. A row group may summarize the statistics of
// any writer.
func (r *reader) trust(c *columnBuilder, row int) Trust {
	switch {
	case c.exact && r.hull:
		return ExactDecimals
	case c.exact:
		return NaNCounts | ExactDecimals
	case r.hull:
		return 0
	case r.trustOwn != r.trustAll && IsSet(r.own, row):
		return r.trustOwn
	}
	return r.trustAll
}

// trusted marks, in one word of rows, those whose statistics have the given trust.
func (r *reader) trusted(w int, what Trust) uint64 {
	switch {
	case r.trustAll&what != 0:
		return ^uint64(0)
	case r.trustOwn&what != 0:
		return wordOf(r.own, w)
	}
	return 0
}

// facts returns the facts of n rows. All of them must have been concluded.
func (c *columnBuilder) facts(mem memory.Allocator, n int, hull bool) Facts {
	words := (n + 63) / 64
	f := Facts{
		Column:    c.demand.Column,
		Bounded:   slices.Clone(c.bounded[:words]),
		NoNull:    slices.Clone(c.noNull[:words]),
		AllNull:   slices.Clone(c.allNull[:words]),
		ExactZero: c.exact && !hull,
	}
	if c.class == floats {
		f.MayNaN = slices.Clone(c.mayNaN[:words])
	}
	if c.demand.Bounds && c.class != noBounds {
		f.Lower, f.Upper = c.arrays(mem, n)
		f.addHeads()
	} else {
		f.Bounded, f.MayNaN = nil, nil
	}
	return f
}

// put replaces the facts of some rows of a fixed-width column. from has one row for each of them.
func (f *Facts) put(mem memory.Allocator, rows []int, from *Facts) {
	for _, b := range [][2][]uint64{
		{f.Bounded, from.Bounded}, {f.NoNull, from.NoNull}, {f.AllNull, from.AllNull}, {f.MayNaN, from.MayNaN},
	} {
		if b[0] == nil {
			continue
		}
		for i, row := range rows {
			b[0][row/64] &^= 1 << (row % 64)
			setTo(b[0], row, IsSet(b[1], i))
		}
	}
	if f.Lower != nil {
		lower, upper := withValues(mem, f.Lower, rows, from.Lower), withValues(mem, f.Upper, rows, from.Upper)
		f.release()
		f.Lower, f.Upper = lower, upper
	}
}

// release releases the bounds.
func (f *Facts) release() {
	if f.Lower != nil {
		f.Lower.Release()
		f.Upper.Release()
	}
}

// A conclusion is what is proven about a column in one row.
type conclusion uint8

const (
	isBounded   conclusion = 1 << iota // the bounds hold
	isNoNull                           // no row is NULL
	isAllNull                          // all rows are NULL
	maybeNaN                           // NaN may occur outside the bounds
	isOpen                             // the maximum of a text is missing
	boundsCount                        // bounds may be used, if there are valid ones
)

// statistics draws conclusions from the counts.
//
// Wide bounds (tightBounds false) need no special case here. Their null counts are certain only if all rows are NULL or
// none, and other null counts are never used. And bounds are never assumed to occur as values.
//
// A column that the schema declares NOT NULL may still have NULLs: delta-rs adds such columns to tables whose older
// files lack them.
func (c *columnBuilder) statistics(x *cell, records int64, hull bool, trust Trust) conclusion {
	nulls := x.nulls
	ownNulls := !c.sharedNulls || trust&OwnNulls != 0
	k := conclusion(0)
	if nulls == 0 && x.known&maybeNull == 0 && ownNulls {
		k = isNoNull
	}
	switch {
	case nulls < 0 || records < 0:
		return k
	case hull:
		return k | boundsCount
	case records == 0 && !c.empty(x):
		return 0
	case records == 0 && nulls == 0:
		return isNoNull | isAllNull
	case !ownNulls:
		return boundsCount
	case nulls > records:
		return 0
	case nulls == records && x.known&(hasLower|hasUpper|hasOther) == 0:
		return isAllNull
	case nulls == records && c.class == floats && x.hasNaN():
		return 0 // two doubts at once; in this case, structs in our checkpoints have neither bounds nor count
	}
	return k | boundsCount
}

// hasNaN reports whether a bound of a float column is NaN.
func (x *cell) hasNaN() bool {
	isNaN := func(s side) bool {
		return x.known&(hasLower<<s) != 0 && math.IsNaN(math.Float64frombits(uint64(x.bounds[s])))
	}
	return isNaN(minimum) || isNaN(maximum)
}

// empty reports whether to believe a file that claims to have no rows. Spark does add empty files, but a file with
// bounds isn't empty. If no bounds are demanded, or writers keep none for the column, nothing supports the claim, so it
// isn't believed.
func (c *columnBuilder) empty(x *cell) bool {
	return c.demand.Bounds && c.class != noBounds && !c.isBooleanData() && x.known&(hasLower|hasUpper) == 0
}

// partition draws conclusions from a partition value.
func (c *columnBuilder) partition(x *cell) conclusion {
	switch k := x.known; {
	case k&isNull != 0:
		return isAllNull
	case k&hasLower != 0 && k&hasUpper != 0 && k&maybeNull != 0:
		return boundsCount
	case k&hasLower != 0 && k&hasUpper != 0:
		return boundsCount | isNoNull
	}
	return 0
}

// close completes the bounds of a row, of which at least one is known. A missing bound becomes the outermost value of
// the type. A minimum above the maximum makes both unusable.
func (c *columnBuilder) close(x *cell, row int, hull bool, trust Trust) conclusion {
	known := x.known & (hasLower | hasUpper)
	if known == 0 {
		return 0
	}
	ordered := true
	switch c.class {
	case noBounds:
		return 0
	case integers:
		least, greatest := x.bounds[minimum], x.bounds[maximum]
		if known&hasLower == 0 {
			least, _ = extremes(c.demand.Column.Type.Kind)
		}
		if known&hasUpper == 0 {
			_, greatest = extremes(c.demand.Column.Type.Kind)
		}
		ordered = least <= greatest
		x.bounds = [2]int64{least, greatest}
	case floats:
		return closeFloat(x, trust&NaNCounts != 0)
	case decimals:
		return c.closeDecimal(x, row, hull, trust)
	case texts:
		if known&hasUpper == 0 { // a missing minimum is "" already
			return isBounded | isOpen
		}
		ordered = bytes.Compare(c.texts[minimum].at(row), c.texts[maximum].at(row)) <= 0
	}
	if !ordered {
		return 0
	}
	return isBounded
}

// closeFloat does what close does, for a float or double column. nanKnown means that the writer counts NaN: then a NaN
// in the file shows in a bound. Otherwise NaN may occur outside any bounds, and a bound that is NaN is an accident,
// which counts as missing.
func closeFloat(x *cell, nanKnown bool) conclusion {
	hasLower, hasUpper := x.known&hasLower != 0, x.known&hasUpper != 0
	lower, upper := math.Float64frombits(uint64(x.bounds[minimum])), math.Float64frombits(uint64(x.bounds[maximum]))
	if !nanKnown {
		hasLower, hasUpper = hasLower && !math.IsNaN(lower), hasUpper && !math.IsNaN(upper)
	}
	if !hasLower {
		lower = math.Inf(-1)
	}
	if !hasUpper {
		upper = math.NaN() // greater than every number
	}
	k := isBounded
	switch {
	case !hasLower && !hasUpper:
		return 0
	case math.IsNaN(lower) && math.IsNaN(upper): // every value is NaN
		k |= maybeNaN
	case math.IsNaN(upper):
		k |= maybeNaN
		upper = math.Inf(1)
	case !nanKnown:
		k |= maybeNaN
	}
	if lower > upper || math.IsNaN(lower) && !math.IsNaN(upper) {
		return 0
	}
	x.bounds = [2]int64{int64(math.Float64bits(lower)), int64(math.Float64bits(upper))}
	return k
}

// closeDecimal does what close does, for a decimal column. It widens bounds that a writer may have rounded by the
// greatest rounding error.
func (c *columnBuilder) closeDecimal(x *cell, row int, hull bool, trust Trust) conclusion {
	bounds := c.decimals[row%ringRows]
	exactLower := trust&ExactDecimals != 0 || x.known&exactLower != 0
	exactUpper := trust&ExactDecimals != 0 || x.known&exactUpper != 0
	hasLower := x.known&hasLower != 0 && (exactLower || !c.saturated(bounds[minimum], minimum, hull))
	hasUpper := x.known&hasUpper != 0 && (exactUpper || !c.saturated(bounds[maximum], maximum, hull))
	if !hasLower && !hasUpper || hasLower && hasUpper && bounds[maximum].Less(bounds[minimum]) {
		return 0
	}
	if !exactLower && !exactUpper {
		bounds = c.multiplier.undo(c, bounds, [2]bool{hasLower, hasUpper}, hull)
	}
	greatest := decimal128.GetMaxValue(int32(c.demand.Column.Type.Precision))
	if !hasLower {
		bounds[minimum] = greatest.Negate()
	} else if !exactLower {
		bounds[minimum] = atLeast(bounds[minimum].Sub(c.slack(bounds[minimum])), greatest.Negate())
	}
	if !hasUpper {
		bounds[maximum] = greatest
	} else if !exactUpper {
		bounds[maximum] = atMost(bounds[maximum].Add(c.slack(bounds[maximum])), greatest)
	}
	c.bounds128[minimum][row], c.bounds128[maximum][row] = bounds[minimum], bounds[maximum]
	return isBounded
}

// saturated reports whether a bound is at the end of the range of 64-bit integers. Some versions of delta-rs write that
// end for every value beyond it. In a hull, the greatest of many maxima may hide such an end, and so may the least of
// many minima.
func (c *columnBuilder) saturated(bound decimal128.Num, s side, hull bool) bool {
	end := c.longEnds[s]
	switch {
	case end.Sign() == 0:
		return false
	case !hull:
		return bound == end
	case s == minimum:
		return bound.LessEqual(end)
	}
	return end.LessEqual(bound)
}

// slack returns how far the values may be from a decimal bound that was made from them, in units of the column's scale.
//
// delta-rs writes decimals as doubles. It writes 123456789012345.67 as 123456789012345.69, which is wrong as a minimum.
// The unscaled value is rounded, and so is the power of ten if it is above 10^22; then their quotient is rounded.
// Numbers with up to 15 digits stay exact. The slack grows more slowly than the bound, so that a wider bound never
// proves more.
func (c *columnBuilder) slack(v decimal128.Num) decimal128.Num {
	v = v.Abs()
	shift, more := uint(50), int64(0) // eight roundings to 53 bits
	switch {
	case c.demand.Column.Type.Scale > 22:
		shift = 46
	case decimal128.FromU64(1e15).LessEqual(v):
		more = 1
	}
	shifted := decimal128.New(v.HighBits()>>shift, v.LowBits()>>shift|uint64(v.HighBits())<<(64-shift))
	return shifted.Add(decimal128.FromI64(more))
}

func atLeast(v, least decimal128.Num) decimal128.Num {
	if v.Less(least) {
		return least
	}
	return v
}

func atMost(v, most decimal128.Num) decimal128.Num {
	if most.Less(v) {
		return most
	}
	return v
}

// extremes returns the outermost values of a fixed-width type.
func extremes(kind schema.Kind) (least, greatest int64) {
	switch kind {
	case schema.Boolean:
		return 0, 1
	case schema.Byte:
		return math.MinInt8, math.MaxInt8
	case schema.Short:
		return math.MinInt16, math.MaxInt16
	case schema.Integer, schema.Date:
		return math.MinInt32, math.MaxInt32
	}
	return math.MinInt64, math.MaxInt64
}
