package colstats

import (
	"math"
	"math/big"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/base/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// counts returns a function that reads counts of records or NULLs. It returns -1 if a count is missing, negative or not
// an integer. An array with one value has that value for all rows.
func counts(a arrow.Array) func(row int) int64 {
	read := integersOf(a)
	return func(row int) int64 {
		if read == nil {
			return -1
		}
		row = min(row, a.Len()-1)
		if a.IsValid(row) {
			if n, ok := read(row); ok && n >= 0 {
				return n
			}
		}
		return -1
	}
}

// setter returns a function that stores an element of an array as a bound of the column.
func (c *columnBuilder) setter(a arrow.Array) func(row int, s side) {
	if a == nil {
		return nil
	}
	var set func(row int, s side)
	switch c.class {
	case integers:
		set = c.integerSetter(a)
	case floats:
		set = c.floatSetter(a)
	case decimals:
		set = c.decimalSetter(a)
	case texts:
		set = c.textSetter(a)
	}
	return func(row int, s side) {
		if a.IsNull(row) {
			return
		}
		if set != nil {
			set(row, s)
		}
		if x := c.cell(row); x.known&(hasLower<<s) == 0 {
			x.known |= hasOther
		}
	}
}

func (c *columnBuilder) integerSetter(a arrow.Array) func(row int, s side) {
	kind := c.demand.Column.Type.Kind
	var read func(row int) (int64, bool)
	cut := false // timestamps may have been truncated to milliseconds, or to the seconds of their array
	switch kind {
	case schema.Boolean:
		read = booleansOf(a)
	case schema.Date:
		read = daysOf(a)
	case schema.Timestamp, schema.TimestampNTZ:
		read = microsOf(a)
		if read != nil {
			cut = !c.exact
		} else if kind == schema.TimestampNTZ && c.maybeDate {
			read = midnightsOf(a)
		}
	default:
		read = integersOf(a)
	}
	if read == nil {
		return nil
	}
	times, _ := a.DataType().(*arrow.TimestampType)
	return func(row int, s side) {
		v, ok := read(row)
		if !ok || !inRange(kind, v) {
			return
		}
		lo, hi := v, v
		switch {
		case cut && times.Unit == arrow.Second:
			hi = min(v, math.MaxInt64-microsPerSecond) + microsPerSecond
		case cut:
			hi = raisedMillisecond(v)
		}
		if cut && v <= 0 && times.Unit < arrow.Microsecond { // Arrow's casts round toward 1970: they raise such times
			unit := times.Unit.Multiplier().Microseconds()
			lo = max(v, math.MinInt64+unit) - unit
		}
		c.setSide(row, s, lo, hi)
	}
}

func booleansOf(a arrow.Array) func(row int) (int64, bool) {
	booleans, ok := a.(*array.Boolean)
	if !ok {
		return nil
	}
	return func(row int) (int64, bool) {
		if booleans.Value(row) {
			return 1, true
		}
		return 0, true
	}
}

// integersOf returns a function that reads an array of integers of any width, or nil for other arrays.
func integersOf(a arrow.Array) func(row int) (int64, bool) {
	switch a := a.(type) {
	case *array.Int8:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Int16:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Int32:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Int64:
		return func(row int) (int64, bool) { return a.Value(row), true }
	case *array.Uint8:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Uint16:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Uint32:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Uint64:
		return func(row int) (int64, bool) { return int64(a.Value(row)), a.Value(row) <= math.MaxInt64 }
	}
	return nil
}

// daysOf returns a function that reads an array of dates as days, or nil for other arrays.
func daysOf(a arrow.Array) func(row int) (int64, bool) {
	switch a := a.(type) {
	case *array.Date32:
		return func(row int) (int64, bool) { return int64(a.Value(row)), true }
	case *array.Date64:
		return func(row int) (int64, bool) {
			const millisPerDay = secondsPerDay * 1000
			v := int64(a.Value(row))
			return v / millisPerDay, v%millisPerDay == 0
		}
	}
	return nil
}

// midnightsOf returns a function that reads an array of dates as microseconds, at the start of each day, or nil for
// other arrays.
func midnightsOf(a arrow.Array) func(row int) (int64, bool) {
	days := daysOf(a)
	if days == nil {
		return nil
	}
	return func(row int) (int64, bool) {
		const most = maxSeconds / secondsPerDay
		d, ok := days(row)
		return d * secondsPerDay * microsPerSecond, ok && -most <= d && d <= most
	}
}

// microsOf returns a function that reads an array of timestamps as microseconds, rounded down, or nil for other arrays.
func microsOf(a arrow.Array) func(row int) (int64, bool) {
	timestamps, ok := a.(*array.Timestamp)
	if !ok {
		return nil
	}
	times, divided := int64(1), int64(1)
	switch timestamps.DataType().(*arrow.TimestampType).Unit {
	case arrow.Second:
		times = 1_000_000
	case arrow.Millisecond:
		times = 1000
	case arrow.Nanosecond:
		divided = 1000
	}
	return func(row int) (int64, bool) {
		v := int64(timestamps.Value(row))
		return civil.FloorDiv(v, divided) * times, math.MinInt64/times <= v && v <= math.MaxInt64/times
	}
}

func (c *columnBuilder) floatSetter(a arrow.Array) func(row int, s side) {
	var read func(row int) (float64, bool)
	switch a := a.(type) {
	case *array.Float32:
		read = func(row int) (float64, bool) { return float64(a.Value(row)), true }
	case *array.Float64:
		read = func(row int) (float64, bool) { return a.Value(row), true }
	default: // from when the column had an integral type
		integers := integersOf(a)
		if integers == nil {
			return nil
		}
		read = func(row int) (float64, bool) {
			v, ok := integers(row)
			return float64(v), ok && -1<<53 <= v && v <= 1<<53
		}
	}
	isFloat := c.demand.Column.Type.Kind == schema.Float
	// A partition value that was parsed before its column was widened has lost digits that readers of the text now see.
	rounded := c.exact && a.DataType().ID() == arrow.FLOAT32
	return func(row int, s side) {
		v, ok := read(row)
		if !ok {
			return
		}
		// For a float column, the float nearest to a bound encloses the same floats as the bound. For a double column,
		// the value may come from a text that was printed from a float: see readFloat.
		lo := v
		hi := v
		nearest := float64(float32(v))
		switch {
		case isFloat:
			lo, hi = nearest, nearest
		case rounded && !math.IsInf(v, 0):
			lo = float64(math.Nextafter32(float32(v), float32(math.Inf(-1))))
			hi = float64(math.Nextafter32(float32(v), float32(math.Inf(1))))
		case c.maybeFloat && !math.IsInf(nearest, 0):
			lo, hi = min(v, nearest), max(v, nearest)
		}
		c.setSide(row, s, int64(math.Float64bits(lo)), int64(math.Float64bits(hi)))
	}
}

func (c *columnBuilder) decimalSetter(a arrow.Array) func(row int, s side) {
	scale := int32(c.demand.Column.Type.Scale)
	var read func(row int) *big.Int
	switch a := a.(type) {
	case *array.Decimal128:
		if a.DataType().(arrow.DecimalType).GetScale() == scale {
			return func(row int, s side) { c.setDecimal(row, s, a.Value(row), a.Value(row)) }
		}
		read = func(row int) *big.Int { return a.Value(row).BigInt() }
	case *array.Decimal256:
		read = func(row int) *big.Int { return a.Value(row).BigInt() }
	case *array.Decimal64:
		read = func(row int) *big.Int { return big.NewInt(int64(a.Value(row))) }
	case *array.Decimal32:
		read = func(row int) *big.Int { return big.NewInt(int64(a.Value(row))) }
	default: // from when the column had an integral type
		integers := integersOf(a)
		if integers == nil {
			return nil
		}
		read = func(row int) *big.Int {
			v, ok := integers(row)
			if !ok {
				return nil
			}
			return big.NewInt(v)
		}
	}
	shift := int64(scale)
	if t, ok := a.DataType().(arrow.DecimalType); ok {
		shift -= int64(t.GetScale())
	}
	if shift > 38 || shift < -76 {
		return nil
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(shift, -shift)), nil)
	return func(row int, s side) {
		v := read(row)
		if v == nil {
			return
		}
		lo, hi := v, v
		if shift >= 0 {
			lo = new(big.Int).Mul(v, unit)
			hi = lo
		} else {
			floor, rest := new(big.Int).DivMod(v, unit, new(big.Int))
			lo, hi = floor, floor
			if rest.Sign() != 0 {
				hi = new(big.Int).Add(floor, big.NewInt(1))
			}
		}
		if lo.BitLen() < 127 && hi.BitLen() < 127 {
			c.setDecimal(row, s, decimal128.FromBigInt(lo), decimal128.FromBigInt(hi))
		}
	}
}

func (c *columnBuilder) textSetter(a arrow.Array) func(row int, s side) {
	if !isText(a.DataType()) {
		return nil
	}
	isString := c.demand.Column.Type.Kind == schema.String
	return func(row int, s side) {
		value := asBytes(textAt(a, row))
		if isString && !utf8.Valid(value) {
			return
		}
		if c.exact {
			value = padded(value, c.demand.Column)
			if len(value) == 0 {
				c.cell(row).known |= maybeNull // see setPartition
			}
		}
		c.setText(row, s, value)
	}
}
