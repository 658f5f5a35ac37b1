package colstats

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Most decimals have few digits, whatever their type allows. No writer's fault changes these, so they are simply
// integers. They stay in 64 bits until a caller asks for [Batch.Facts].

// areNarrow reports whether the leaves of a column are such decimals. Each file must have both bounds or none, because
// the outermost values of the type may not fit.
func (c *columnBuilder) areNarrow(leaves [2]arrow.Array) bool {
	if c.class != decimals || c.exact {
		return false
	}
	t := c.demand.Column.Type
	limit := atMost(c.rounding.harmless, decimal128.GetMaxValue(int32(t.Precision))).LowBits()
	for _, a := range leaves {
		if !isNarrow(a) || a.DataType().(arrow.DecimalType).GetScale() != int32(t.Scale) {
			return false
		}
		if !within(fixedValues[int64](a), limit) {
			return false
		}
	}
	least, greatest := leaves[minimum], leaves[maximum]
	return slices.Equal(validRows(least, least.Len()), validRows(greatest, least.Len())) &&
		!c.multiplier.mayChange(fixedValues[int64](least), fixedValues[int64](greatest))
}

func isNarrow(a arrow.Array) bool { return a != nil && a.DataType().ID() == arrow.DECIMAL64 }

// within reports whether no number has a magnitude above a limit.
func within(values []int64, limit uint64) bool {
	for len(values) > 0 {
		if len(values) >= 8 { // if the union of the bits is small, so is each number
			v := (*[8]int64)(values)
			if uint64(v[0]|v[1]|v[2]|v[3]|v[4]|v[5]|v[6]|v[7]) <= limit {
				values = values[8:]
				continue
			}
		}
		n := min(len(values), 64)
		for _, v := range values[:n] {
			if uint64(v)+limit > 2*limit {
				return false
			}
		}
		values = values[n:]
	}
	return true
}

// widened returns unscaled numbers as decimals of 128 bits.
func widened(mem memory.Allocator, t arrow.DataType, values []int64) arrow.Array {
	wide := unfilledArray(mem, t, len(values))
	to := fixedValues[decimal128.Num](wide)[:len(values)]
	for i, v := range values {
		to[i] = decimal128.New(v>>63, uint64(v))
	}
	return wide
}
