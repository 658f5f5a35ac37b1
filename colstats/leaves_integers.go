package colstats

import (
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// A longLoader copies the numbers that belong to word w of a bitmap, and returns the part of dst that has them.
type longLoader func(dst *[64]int64, w int) []int64

func loaderOf[T number](a arrow.Array) longLoader {
	values := fixedValues[T](a)
	if longs, ok := any(values).([]int64); ok {
		return func(dst *[64]int64, w int) []int64 { return append(dst[:0], valuesOf(longs, w)...) }
	}
	return func(dst *[64]int64, w int) []int64 { return convert(dst[:], valuesOf(values, w)) }
}

// integersOf returns the loader for an array of integers of any width, or nil for other arrays. Unsigned numbers that
// don't fit become negative.
func integersOf(a arrow.Array) longLoader {
	switch a.(type) {
	case *array.Int8:
		return loaderOf[int8](a)
	case *array.Int16:
		return loaderOf[int16](a)
	case *array.Int32:
		return loaderOf[int32](a)
	case *array.Int64, *array.Uint64:
		return loaderOf[int64](a)
	case *array.Uint8:
		return loaderOf[uint8](a)
	case *array.Uint16:
		return loaderOf[uint16](a)
	case *array.Uint32:
		return loaderOf[uint32](a)
	}
	return nil
}

// A scaling turns the numbers of a leaf into bounds. Its fields are the steps, in order. Zeros stand for no step.
type scaling struct {
	load            longLoader // nil if the leaf has no meaning for the column
	divisor         int64      // rounds down
	whole           bool       // a number that leaves a remainder is unusable
	least, greatest int64      // numbers beyond these are unusable
	factor          int64
	raise           int64 // is added
	lower           int64 // is subtracted from numbers up to zero
}

// word returns the bounds that belong to word w of a bitmap, and marks the unusable ones.
func (s *scaling) word(spare *[64]int64, w int) (values []int64, unusable uint64) {
	values = s.load(spare, w)
	if s.divisor != 0 {
		for i, v := range values {
			values[i] = civil.FloorDiv(v, s.divisor)
			unusable |= bit(s.whole && values[i]*s.divisor != v) << i
		}
	}
	if least, width := s.least, uint64(s.greatest-s.least); width != math.MaxUint64 {
		for i, v := range values {
			if uint64(v-least) > width {
				unusable |= 1 << (i & 63)
			}
		}
	}
	if factor := s.factor; factor != 0 {
		for i := range values {
			values[i] *= factor
		}
	}
	if raise := s.raise; raise != 0 {
		for i, v := range values {
			values[i] = min(v, math.MaxInt64-raise) + raise
		}
	}
	if lower := s.lower; lower != 0 {
		for i, v := range values {
			if v <= 0 {
				values[i] = max(v, math.MinInt64+lower) - lower
			}
		}
	}
	return values, unusable
}

// integerScaling reads integers within a range.
func integerScaling(a arrow.Array, least, greatest int64) scaling {
	if a.DataType().ID() == arrow.UINT64 {
		least = 0
	}
	return scaling{load: integersOf(a), least: least, greatest: greatest}
}

// dateScaling reads dates as days.
func dateScaling(a arrow.Array) scaling {
	s := scaling{least: math.MinInt32, greatest: math.MaxInt32}
	switch a.(type) {
	case *array.Date32:
		s.load = loaderOf[int32](a)
	case *array.Date64:
		s.load = loaderOf[int64](a)
		s.divisor = secondsPerDay * 1000
		s.whole = true
	}
	return s
}

// midnightScaling reads dates as microseconds, at the start of each day.
func midnightScaling(a arrow.Array) scaling {
	s := dateScaling(a)
	s.greatest = maxSeconds / secondsPerDay
	s.least = -s.greatest
	s.factor = secondsPerDay * microsPerSecond
	return s
}

// timestampScaling reads timestamps as microseconds.
func (v *conversion) timestampScaling(a *array.Timestamp) scaling {
	s := scaling{load: loaderOf[int64](a), least: math.MinInt64, greatest: math.MaxInt64}
	switch unit := a.DataType().(*arrow.TimestampType).Unit; unit {
	case arrow.Nanosecond:
		s.divisor = 1000
	case arrow.Second, arrow.Millisecond:
		s.factor = unit.Multiplier().Microseconds()
		s.least /= s.factor
		s.greatest /= s.factor
	}
	switch {
	case v.exact:
	case v.side == maximum: // it may have been truncated to milliseconds, or to the seconds of its array
		s.raise = max(s.factor, time.Millisecond.Microseconds())
	default: // Arrow's casts round toward 1970, so they raise earlier times
		s.lower = s.factor
	}
	return s
}

func (v *conversion) scalingOf(a arrow.Array) scaling {
	switch kind := v.demand.Column.Type.Kind; kind {
	case schema.Boolean:
	case schema.Date:
		return dateScaling(a)
	case schema.Timestamp, schema.TimestampNTZ:
		if times, ok := a.(*array.Timestamp); ok {
			return v.timestampScaling(times)
		}
		if kind == schema.TimestampNTZ && v.maybeDate {
			return midnightScaling(a)
		}
	default:
		least, greatest := extremes(kind)
		return integerScaling(a, least, greatest)
	}
	return scaling{}
}

// integers converts the leaves of integral, boolean, date and timestamp columns.
func (v *conversion) integers(a arrow.Array) arrow.Array {
	s := v.scalingOf(a)
	if a.DataType().ID() == v.arrow.ID() && s.divisor == 0 && s.factor == 0 && s.raise == 0 {
		return retyped(a, v.arrow)
	}
	if s.load == nil {
		return nil
	}
	bounds := unfilledArray(v.mem, v.arrow, a.Len())
	switch from, to := a.DataType().ID(), v.arrow.ID(); {
	case from == arrow.INT32 && to == arrow.INT8: // Parquet has no smaller integers
		shorten(fixedValues[int8](bounds), fixedValues[int32](a), v.usable)
	case from == arrow.INT32 && to == arrow.INT16:
		shorten(fixedValues[int16](bounds), fixedValues[int32](a), v.usable)
	default:
		var spare [64]int64
		for w := range v.usable {
			values, unusable := s.word(&spare, w)
			v.usable[w] &^= unusable
			store(bounds, 64*w, values)
		}
	}
	return bounds
}

// shorten converts integers, and clears the bits of those that don't fit.
func shorten[T int8 | int16](dst []T, src []int32, usable []uint64) {
	dst = dst[:len(src)]
	for row, v := range src {
		dst[row] = T(v)
		if int32(T(v)) != v {
			bitset.Clear(usable, row)
		}
	}
}

// longs returns a copy of an array of integers, or nil for other arrays. Numbers outside the range are unusable.
func (v *conversion) longs(a arrow.Array, least, greatest int64) (all []int64) {
	s := integerScaling(a, least, greatest)
	if s.load == nil {
		return nil
	}
	var spare [64]int64
	for w := range v.usable {
		values, unusable := s.word(&spare, w)
		v.usable[w] &^= unusable
		all = append(all, values...)
	}
	return all
}
