package colstats

import (
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// closeDecimals does what closeBounds does. It also widens bounds that a writer may have cut, multiplied or rounded.
func (r *reader) closeDecimals(c *columnBuilder, e *evidence, f *Facts) {
	greatest := decimal128.GetMaxValue(int32(f.Column.Type.Precision))
	least := greatest.Negate()
	bounds := [2]editor[decimal128.Num]{edit[decimal128.Num](e, minimum), edit[decimal128.Num](e, maximum)}
	lower, upper := &bounds[minimum], &bounds[maximum]
	for w, rows := range f.Bounded {
		has := e.words[w].has
		var inexact, large [2]uint64 // only large numbers are cut or rounded
		for s := range bounds {
			inexact[s] = rows &^ e.words[w].exact[s] &^ r.trusted(c, w, ExactDecimals)
			if inexact[s] != 0 && c.rounding.harmless.Less(greatest) {
				large[s] = inexact[s] & beyond(valuesOf(bounds[s].values, w), c.rounding.harmless)
				has[s] &^= c.saturated(valuesOf(bounds[s].values, w), large[s], side(s), r.hull)
			}
		}
		rows &= has[minimum] | has[maximum]
		rows &^= has[minimum] & has[maximum] & inverted(valuesOf(lower.values, w), valuesOf(upper.values, w))
		f.Bounded[w] = rows

		c.undoMultiplier(&bounds, w, rows&inexact[minimum]&inexact[maximum], has, r.hull)
		if rounded := rows & has[minimum] & large[minimum]; rounded != 0 {
			c.rounding.lower(valuesOf(lower.own(), w), rounded, least)
		}
		if rounded := rows & has[maximum] & large[maximum]; rounded != 0 {
			c.rounding.raise(valuesOf(upper.own(), w), rounded, greatest)
		}
		lower.fill(w, rows&^has[minimum], least)
		upper.fill(w, rows&^has[maximum], greatest)
	}
}

// beyond marks, among up to 64 numbers, those whose magnitude is above a limit.
func beyond(values []decimal128.Num, limit decimal128.Num) (rows uint64) {
	var lows, highs uint64 // together, they have all bits of the magnitudes, less one for negative numbers
	for _, v := range values {
		sign := uint64(v.HighBits() >> 63)
		lows |= v.LowBits() ^ sign
		highs |= uint64(v.HighBits()) ^ sign
	}
	if decimal128.New(int64(highs), lows).Less(limit) { // few columns come near a limit
		return 0
	}
	width := limit.Add(limit) // as unsigned numbers, v+limit is at most this for all others
	for _, value := range slices.Backward(values) {
		low, carry := bits.Add64(value.LowBits(), limit.LowBits(), 0)
		high, _ := bits.Add64(uint64(value.HighBits()), uint64(limit.HighBits()), carry)
		_, borrow := bits.Sub64(width.LowBits(), low, 0)
		_, borrow = bits.Sub64(uint64(width.HighBits()), high, borrow)
		rows, _ = bits.Add64(rows, rows, borrow)
	}
	return rows
}

// inverted marks, among up to 64 pairs, those whose minimum is above the maximum.
func inverted(least, greatest []decimal128.Num) (rows uint64) {
	greatest = greatest[:len(least)]
	for i, v := range least {
		if greatest[i].Less(v) {
			rows |= 1 << (i & 63)
		}
	}
	return rows
}

// saturated marks those of some bounds that are at the end of the range of 64-bit integers. Some versions of delta-rs
// write that end for every value beyond it. In a hull, the greatest of many maxima may hide such an end, and so may the
// least of many minima.
func (c *columnBuilder) saturated(bounds []decimal128.Num, among uint64, s side, hull bool) (rows uint64) {
	end := c.longEnds[s]
	if end.Sign() == 0 {
		return 0
	}
	for i := range bitset.EachIn(0, among) {
		if bounds[i] == end || hull && bounds[i].Less(end) == (s == minimum) {
			rows |= 1 << i
		}
	}
	return rows
}

// A rounding bounds the error of decimals that were written as doubles.
//
// delta-rs writes 123456789012345.67 as 123456789012345.69, which is wrong as a minimum. The unscaled value is rounded,
// and so is the power of ten if it is above 10^22; then their quotient is rounded. Numbers with up to 15 digits stay
// exact.
type rounding struct {
	harmless decimal128.Num // the greatest magnitude without an error
	shift    uint           // the error is at most magnitude>>shift + more
	more     uint64
}

func roundingOf(t schema.Type) rounding {
	if t.Scale > 22 {
		return rounding{harmless: decimal128.FromU64(1<<46 - 1), shift: 46}
	}
	return rounding{harmless: decimal128.FromU64(1e15 - 1), shift: 50, more: 1} // eight roundings to 53 bits
}

// slack returns how far the values may be from a bound that was made from them, in units of the column's scale. The
// slack grows more slowly than the bound, so that a wider bound never proves more.
func (r *rounding) slack(v decimal128.Num) decimal128.Num {
	if v.HighBits() < 0 {
		v = v.Negate()
	}
	if !r.harmless.Less(v) {
		return decimal128.Num{}
	}
	return shiftRight(v, r.shift).Add(decimal128.FromU64(r.more))
}

// lower subtracts their slack from the marked ones of up to 64 numbers.
func (r *rounding) lower(values []decimal128.Num, rows uint64, least decimal128.Num) {
	for i := range bitset.EachIn(0, rows) {
		values[i] = atLeast(values[i].Sub(r.slack(values[i])), least)
	}
}

// raise is like lower, but adds the slack.
func (r *rounding) raise(values []decimal128.Num, rows uint64, greatest decimal128.Num) {
	for i := range bitset.EachIn(0, rows) {
		values[i] = atMost(values[i].Add(r.slack(values[i])), greatest)
	}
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
