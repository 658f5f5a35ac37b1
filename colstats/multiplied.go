package colstats

import (
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// A multiplier has the powers of two by which delta-rs before 0.18 multiplies the bounds of a decimal column. Parquet
// stores such decimals in 9 to 15 bytes, and delta-rs copies these to the wrong end of 16 bytes. The zero multiplier is
// for columns without this fault.
type multiplier struct {
	least, most uint // exponents; they differ only if the column's type was widened
}

func multiplierOf(c *schema.Column) (m multiplier) {
	for _, t := range c.StatisticsTypes() {
		bits := uint(0)
		if t.Kind == schema.Decimal && t.Precision > 18 {
			bits = 8 * uint(16-decimalBytes(int32(t.Precision)))
		}
		if bits > 0 && (m.least == 0 || bits < m.least) {
			m.least = bits
		}
		m.most = max(m.most, bits)
	}
	return m
}

// decimalBytes returns the number of bytes in which a decimal of the given precision is stored.
func decimalBytes(precision int32) int {
	return (decimal128.GetMaxValue(precision).BigInt().BitLen() + 8) / 8 // with a sign bit
}

// undoMultiplier widens the bounds of some rows of word w if they may have been multiplied, so that they enclose the
// original values too. A multiplied bound is a multiple of a power of two, apart from being rounded to a double. If one
// bound was multiplied, so was the other.
func (c *columnBuilder) undoMultiplier(
	bounds *[2]editor[decimal128.Num], w int, rows uint64, has [2]uint64, hull bool,
) {
	m := c.multiplier
	if m.most == 0 {
		return
	}
	for s := range bounds {
		for row := range bitset.EachIn(w, rows&has[s]) {
			if v := bounds[s].values[row]; !hull && !m.isMultiple(v, c.rounding.slack(v)) {
				rows &^= 1 << (row % 64)
			}
		}
	}
	for row := range bitset.EachIn(w, rows) {
		if v := bounds[minimum].values[row]; v.Sign() > 0 {
			bounds[minimum].set(row, shiftRight(v, m.most))
		}
		if v := bounds[maximum].values[row]; v.Sign() < 0 {
			bounds[maximum].set(row, shiftRight(v.Negate(), m.most).Negate())
		}
	}
}

// mayChange reports whether undoMultiplier may change one of some pairs of bounds, which have no rounding error.
func (m multiplier) mayChange(least, greatest []int64) bool {
	if m.most == 0 {
		return false
	}
	rest := int64(1)<<m.least - 1
	for i, v := range least {
		if both := v | greatest[i]; both&rest == 0 && both != 0 {
			return true
		}
	}
	return false
}

// isMultiple reports whether v is within slack of a multiple of the least power of two.
func (m multiplier) isMultiple(v, slack decimal128.Num) bool {
	unit := uint64(1) << m.least
	rest := v.LowBits() & (unit - 1) // for -v, it is unit-rest
	return slack.HighBits() != 0 || min(rest, unit-rest) <= slack.LowBits()
}

// shiftRight divides v by 2^bits, and rounds down. It requires 0 < bits < 64.
func shiftRight(v decimal128.Num, bits uint) decimal128.Num {
	return decimal128.New(v.HighBits()>>(bits&63), v.LowBits()>>(bits&63)|uint64(v.HighBits())<<(-bits&63))
}
