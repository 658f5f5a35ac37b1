package colstats

import (
	"bytes"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
	"github.com/deltaskip/deltaskip/schema"
)

// maxTextBytes is how much of a text bound is kept, so that a whole batch of bounds fits in an Arrow string array. A
// longer bound is replaced by a wider one.
const maxTextBytes = 16 << 10

// A class defines how the bounds of a column are stored until the batch is complete.
type class uint8

const (
	noBounds class = iota // no bounds are demanded, or the type has no usable ones
	integers              // integers, booleans, dates as days and timestamps as microseconds, as int64
	floats                // float and double, as the bits of a float64
	decimals
	texts // strings, and binary partition values
)

// These flags say what is known about a column in a row.
const (
	hasLower  = 1 << iota // a lower bound
	hasUpper              // an upper bound
	isNull                // partition column: the value is NULL
	maybeNull             // partition column: the value may be NULL, or what the bounds say
	// A minimum or maximum that can't serve as a bound: it has another type, or no bounds are demanded.
	hasOther
	exactLower // the writer gave all digits of a decimal lower bound
	exactUpper
)

// A cell holds what was read about one column in one row, until collect turns it into [evidence].
type cell struct {
	bounds [2]int64 // minimum and maximum: integers, or the bits of floats
	nulls  int64    // nullCount, or -1
	known  uint8
}

// ringRows is the number of rows whose cells are kept. It is two bitmap words, so that the last row can still be
// dropped after the next row has begun another word.
const ringRows = 128

// A columnBuilder holds what was read about one demanded column. Its class determines which slices it has.
type columnBuilder struct {
	demand Demand
	arrow  arrow.DataType // type of the bounds; nil if there are none
	class  class
	idle   bool // its facts come from elsewhere, so it has no rows
	exact  bool // a partition column, whose bounds are exact values
	// Integers from 0 up to this one, exclusive, are valid values of the column. It is 0 unless the column's type is
	// integral.
	integers  int64
	floatSize int // in bits, if the text of a float always stands for the number that it spells; else 0
	// The column's type may have been widened from these types, and statistics may still have them.
	maybeFloat, maybeDate bool
	sharedNulls           bool // the null count may be another column's: see statsname.SharesNullCount
	// longEnds is the range of 64-bit integers, if decimal bounds may have been cut to it; else zeros.
	longEnds   [2]decimal128.Num
	multiplier multiplier // for the bounds of a decimal
	rounding   rounding   // likewise

	// The cells of all columns are stored row by row, so that reading a line writes to adjacent memory. This
	// column's cells start at index `first`, and are `columns` cells apart. There is one for each of the last ringRows
	// rows.
	cells          []cell
	first, columns int

	// These cover the rows of the batch, up to the last collected one. Decimals and texts are stored here as soon as
	// they are read.
	words     []evidenceWord
	bounds    [2][]int64
	bounds128 [2][]decimal128.Num
	texts     [2]text
}

// cell returns what was read about the column in one of the last ringRows rows.
func (c *columnBuilder) cell(row int) *cell { return &c.cells[row%ringRows*c.columns+c.first] }

// A text holds strings one after another. String i ends at ends[i].
type text struct {
	bytes []byte
	ends  []int32
}

func (t *text) start(row int) int {
	if row == 0 {
		return 0
	}
	return int(t.ends[row-1])
}

// truncate makes a string empty. It must be the last one.
func (t *text) truncate(row int) {
	start := t.start(row)
	t.bytes, t.ends[row] = t.bytes[:start], int32(start)
}

// newColumn returns the builder for a demand. trust is the most that any row has.
func newColumn(d Demand, table *schema.Table, trust Trust) columnBuilder {
	c := columnBuilder{demand: d, exact: d.Column.Partition, sharedNulls: statsname.SharesNullCount(table, d.Column)}
	for _, t := range d.Column.StatisticsTypes() {
		c.maybeFloat = c.maybeFloat || t.Kind == schema.Float
		c.maybeDate = c.maybeDate || t.Kind == schema.Date
	}
	usable, _ := d.Column.BoundsUsable()
	if c.isBooleanData() && trust&BooleanBounds != 0 {
		usable = true
		c.demand.Bounds = true
	}
	// A partition value must be parsed to know whether it is valid.
	if usable && (c.demand.Bounds || c.exact) {
		c.arrow, _ = ArrowType(d.Column.Type)
		switch d.Column.Type.Kind {
		case schema.Float, schema.Double:
			c.class = floats
			if d.Column.Type.Kind == schema.Float {
				c.floatSize = 32
			} else if !c.maybeFloat {
				c.floatSize = 64
			}
		case schema.Decimal:
			c.class = decimals
			c.multiplier = multiplierOf(d.Column)
			c.rounding = roundingOf(d.Column.Type)
			if !c.exact && slices.ContainsFunc(d.Column.StatisticsTypes(), beyondLong) {
				scale := int32(d.Column.Type.Scale)
				c.longEnds[minimum] = decimal128.FromI64(math.MinInt64).IncreaseScaleBy(scale)
				c.longEnds[maximum] = decimal128.FromI64(math.MaxInt64).IncreaseScaleBy(scale)
			}
		case schema.String, schema.Binary:
			c.class = texts
		case schema.Byte, schema.Short, schema.Integer, schema.Long:
			_, c.integers = extremes(d.Column.Type.Kind)
			c.class = integers
		default:
			c.class = integers
		}
	}
	return c
}

// isBooleanData reports whether the column's bounds count only with the trust [BooleanBounds].
func (c *columnBuilder) isBooleanData() bool {
	return !c.exact && c.demand.Column.Type.Kind == schema.Boolean
}

// beyondLong reports whether a type has only whole numbers, some of which don't fit in a 64-bit integer.
func beyondLong(t schema.Type) bool {
	return t.Kind == schema.Decimal && t.Scale == 0 && t.Precision > 18
}

// grow makes room for n rows.
func (c *columnBuilder) grow(n int) {
	c.words = grown(c.words, (n+63)/64)
	for _, s := range []side{minimum, maximum} {
		switch c.class {
		case integers, floats:
			c.bounds[s] = grown(c.bounds[s], n)
		case decimals:
			c.bounds128[s] = grown(c.bounds128[s], n)
		case texts:
			c.texts[s].ends = grown(c.texts[s].ends, n)
		}
	}
}

func grown[T any](s []T, n int) []T {
	if n <= len(s) {
		return s
	}
	g := make([]T, n)
	copy(g, s)
	return g
}

// reset clears everything that is known about the column in the last row.
func (c *columnBuilder) reset(row int) {
	x := c.cell(row)
	x.known, x.nulls = 0, -1
	if c.class == texts {
		c.texts[minimum].truncate(row)
		c.texts[maximum].truncate(row)
	}
}

// A side is the statistic to which a value belongs.
type side uint8

const (
	minimum side = iota
	maximum
	nullCount
)

// drop clears one side of what is known about the last row.
func (c *columnBuilder) drop(row int, s side) {
	if s == nullCount {
		c.cell(row).nulls = -1
		return
	}
	x := c.cell(row)
	if x.known&(hasLower<<s) != 0 {
		x.known |= hasOther
	}
	x.known &^= (hasLower | exactLower) << s
	if c.class == texts {
		c.texts[s].truncate(row)
	}
}

// These say whether a JSON scalar is a string.
const (
	withQuotes    = true
	withoutQuotes = false
)

// setJSON stores a scalar from the statistics. value is the text of a number or literal, or the characters of a string.
func (c *columnBuilder) setJSON(row int, s side, value []byte, quoted bool) {
	if s == nullCount {
		if n, ok := valuetext.Int(value); ok && !quoted && n >= 0 {
			c.cell(row).nulls = n
		}
		return
	}
	switch c.class {
	case integers:
		if lo, hi, ok := c.readInteger(value, quoted); ok {
			c.setSide(row, s, lo, hi)
		}
	case floats:
		if lo, hi, ok := c.readFloat(value, quoted); ok {
			c.setSide(row, s, int64(math.Float64bits(lo)), int64(math.Float64bits(hi)))
		}
	case decimals:
		if lo, hi, ok := c.readDecimal(value, quoted); ok {
			c.setDecimal(row, s, lo, hi)
			if quoted {
				c.cell(row).known |= exactLower << s
			}
		}
	case texts:
		if quoted {
			c.setText(row, s, value)
		}
	}
	if x := c.cell(row); x.known&(hasLower<<s) == 0 && (quoted || string(value) != "null") {
		x.known |= hasOther
	}
}

// setNumber does what setJSON does, for the number ±v / 10^places. It returns false if the number needs the full check
// of setJSON.
func (c *columnBuilder) setNumber(row int, s side, negative bool, v uint64, places int) bool {
	switch {
	case s == nullCount:
		if negative || places > 0 || v > math.MaxInt64 {
			return false
		}
		c.cell(row).nulls = int64(v)
	case c.floatSize > 0:
		f := valuetext.Quotient(v, places, c.floatSize)
		if negative {
			f = -f
		}
		c.setSide(row, s, int64(math.Float64bits(f)), int64(math.Float64bits(f)))
	case places == 0 && v < uint64(c.integers):
		bound := int64(v)
		if negative {
			bound = -bound
		}
		c.setSide(row, s, bound, bound)
	default:
		return false
	}
	return true
}

// setSide stores lo as the minimum, or hi as the maximum.
func (c *columnBuilder) setSide(row int, s side, lo, hi int64) {
	if s == maximum {
		lo = hi
	}
	x := c.cell(row)
	x.bounds[s] = lo
	x.known |= hasLower << s // hasUpper for the maximum
}

// setDecimal is setSide for decimals.
func (c *columnBuilder) setDecimal(row int, s side, lo, hi decimal128.Num) {
	if s == maximum {
		lo = hi
	}
	if lo.FitsInPrecision(int32(c.demand.Column.Type.Precision)) {
		c.bounds128[s][row] = lo
		c.cell(row).known |= hasLower << s
	}
}

// setText stores a string bound.
func (c *columnBuilder) setText(row int, s side, value []byte) {
	t := &c.texts[s]
	t.bytes = c.appendBound(t.bytes[:t.start(row)], s, value)
	t.ends[row] = int32(len(t.bytes))
	c.cell(row).known |= hasLower << s
}

// appendBound appends a string bound. It raises an upper bound that the writer may have truncated without raising it.
func (c *columnBuilder) appendBound(dst []byte, s side, value []byte) []byte {
	tail := ""
	if s == maximum && !c.exact {
		value, tail = raisedMax(value)
	}
	if len(value) > maxTextBytes {
		value = value[:maxTextBytes]
		for len(value) > 0 && !utf8.RuneStart(value[len(value)-1]) {
			value = value[:len(value)-1]
		}
		if len(value) > 0 {
			value = value[:len(value)-1] // the rest of a truncated character, or a complete one
		}
		tail = ""
		if s == maximum {
			tail = MaxString
		}
	}
	dst = append(dst, value...)
	if tail != "" {
		dst = append(dst, tail...)
	}
	return dst
}

// raisedMax returns the upper bound that a maximum proves, as a prefix and a tail.
//
// Writers truncate a maximum after a number of characters, and append a tie-breaker that sorts after everything that
// was cut off. Older versions of Spark appended U+FFFD and compared in UTF-16, where every character beyond U+FFFF
// sorts before it. If they cut such a character in half, they wrote a question mark for the half. After the cut they
// kept further characters from U+FFFD on, up to the first lesser one. So a maximum that ends in U+FFFD proves only
// this: the values start with the text before all these characters, or sort before it. The length of the maximum proves
// nothing: the number of characters is a setting, and may have been different when the file was written.
func raisedMax(value []byte) (stem []byte, tail string) {
	const tieBreaker = "\uFFFD"
	if len(value) == 0 || value[len(value)-1] != tieBreaker[2] || !bytes.HasSuffix(value, []byte(tieBreaker)) {
		return value, ""
	}
	for n := len(value) - len(tieBreaker); n >= 0 && value[n] == tieBreaker[0] && value[n+1] == tieBreaker[1] &&
		value[n+2] >= tieBreaker[2]; n -= len(tieBreaker) {
		value = value[:n]
	}
	return bytes.TrimSuffix(value, []byte("?")), MaxString
}

// readInteger parses the JSON scalar of an integral, boolean, date or timestamp column.
func (c *columnBuilder) readInteger(value []byte, quoted bool) (lo, hi int64, ok bool) {
	switch kind := c.demand.Column.Type.Kind; kind {
	case schema.Boolean:
		if b := asString(value); !quoted && (b == "true" || b == "false") {
			lo = int64(bit(b == "true"))
			return lo, lo, true
		}
		return 0, 0, false
	case schema.Date:
		if !quoted {
			return 0, 0, false
		}
		days, _, rest, ok := valuetext.Date(value)
		return days, days, ok && len(rest) == 0 && days == int64(int32(days))
	case schema.Timestamp, schema.TimestampNTZ:
		if !quoted {
			return 0, 0, false
		}
		// A statistic without an offset may have been written in any zone.
		t, ok := parseTimestamp(value, kind == schema.TimestampNTZ, civil.UnknownZone)
		if t.day {
			// Exact, because it is midnight of a date.
			return t.lo, t.hi, ok && kind == schema.TimestampNTZ && c.maybeDate
		}
		return t.lo, raisedMillisecond(t.hi), ok
	default:
		if quoted {
			return 0, 0, false
		}
		v, ok := valuetext.Int(value)
		return v, v, ok && inRange(kind, v)
	}
}

// raisedMillisecond returns the end of the millisecond to which a maximum was truncated.
func raisedMillisecond(micros int64) int64 {
	if micros > math.MaxInt64-1000 {
		return math.MaxInt64
	}
	return micros + 1000
}

func inRange(kind schema.Kind, v int64) bool {
	switch kind {
	case schema.Boolean:
		return v == 0 || v == 1
	case schema.Byte:
		return v == int64(int8(v))
	case schema.Short:
		return v == int64(int16(v))
	case schema.Integer, schema.Date:
		return v == int64(int32(v))
	}
	return true
}

// readFloat parses the JSON scalar of a float or double column. If the column was once float, its text may have been
// printed from a float. Then it stands for another double than the one that it spells.
func (c *columnBuilder) readFloat(value []byte, quoted bool) (lo, hi float64, ok bool) {
	if quoted {
		lo, ok = valuetext.NamedFloat(value)
		return lo, lo, ok
	}
	if c.demand.Column.Type.Kind == schema.Float {
		lo, ok = valuetext.Float(value, 32)
		return lo, lo, ok
	}
	if lo, ok = valuetext.Float(value, 64); !ok || !c.maybeFloat {
		return lo, lo, ok
	}
	printed, ok := valuetext.Float(value, 32)
	if !ok {
		return lo, lo, true // no float is printed like this
	}
	return min(lo, printed), max(lo, printed), true
}

// readDecimal parses the JSON scalar of a decimal column. Trino writes a string, so that JSON readers don't round it.
func (c *columnBuilder) readDecimal(value []byte, quoted bool) (lo, hi decimal128.Num, ok bool) {
	return valuetext.Decimal(value, int(c.demand.Column.Type.Scale))
}

// setPartition stores a partition value, given as its text in partitionValues (Delta protocol, "Partition Value
// Serialization"). If the text can't be parsed, the column stays unknown, because readers disagree on its meaning.
func (c *columnBuilder) setPartition(row int, value []byte, zone *time.Location) {
	kind := c.demand.Column.Type.Kind
	if len(value) == 0 && kind != schema.String && kind != schema.Binary {
		c.cell(row).known |= isNull
		return
	}
	if len(value) == 0 {
		c.cell(row).known |= maybeNull // NULL according to the protocol, but some writers mean the empty value
	}
	switch c.class {
	case integers:
		if lo, hi, ok := partitionInteger(kind, value, zone); ok {
			c.setSide(row, minimum, lo, hi)
			c.setSide(row, maximum, lo, hi)
		}
	case floats:
		if lo, hi, ok := c.partitionFloat(value); ok {
			c.setSide(row, minimum, int64(math.Float64bits(lo)), 0)
			c.setSide(row, maximum, 0, int64(math.Float64bits(hi)))
		}
	case decimals:
		// A writer with this schema would not have written a decimal of another scale.
		if lo, hi, ok := valuetext.Decimal(value, int(c.demand.Column.Type.Scale)); ok && lo == hi {
			c.setDecimal(row, minimum, lo, hi)
			c.setDecimal(row, maximum, lo, hi)
		}
	case texts:
		// Spark writes binary values as UTF-8 text, and loses bytes that aren't valid UTF-8. Other writers escape bytes
		// with backslashes.
		if kind == schema.Binary && (bytes.IndexByte(value, '\\') >= 0 || bytes.Contains(value, []byte("\uFFFD"))) {
			return
		}
		value = padded(value, c.demand.Column)
		c.setText(row, minimum, value)
		c.setText(row, maximum, value)
	case noBounds:
		if kind == schema.String { // collated: the text is a value, but its bytes don't sort like the column
			c.cell(row).known |= hasLower | hasUpper
		}
	}
}

// padded returns a char(n) value as readers see it: padded with spaces, but no further than bounds are kept.
func padded(value []byte, c *schema.Column) []byte {
	if c.Field.Char == 0 {
		return value
	}
	missing := min(c.Field.Char-utf8.RuneCount(value), maxTextBytes+1)
	if missing <= 0 {
		return value
	}
	return append(bytes.Clone(value), bytes.Repeat([]byte{' '}, missing)...)
}

func partitionInteger(kind schema.Kind, value []byte, zone *time.Location) (lo, hi int64, ok bool) {
	switch kind {
	case schema.Boolean:
		switch {
		case bytes.EqualFold(value, []byte("true")):
			return 1, 1, true
		case bytes.EqualFold(value, []byte("false")):
			return 0, 0, true
		}
		return 0, 0, false
	case schema.Date:
		days, _, rest, ok := valuetext.Date(value)
		return days, days, ok && len(rest) == 0 && inRange(kind, days)
	case schema.Timestamp, schema.TimestampNTZ:
		t, ok := parseTimestamp(value, kind == schema.TimestampNTZ, zone)
		return t.lo, t.hi, ok
	}
	v, ok := valuetext.Int(value)
	return v, v, ok && inRange(kind, v)
}

func (c *columnBuilder) partitionFloat(value []byte) (lo, hi float64, ok bool) {
	// Spark writes Infinity, delta-rs inf, Go +Inf and C++ -nan. Spark and delta-rs read them in any letter case.
	switch negative, name := valuetext.Sign(value); {
	case bytes.EqualFold(name, []byte("nan")):
		return math.NaN(), math.NaN(), true
	case !bytes.EqualFold(name, []byte("inf")) && !bytes.EqualFold(name, []byte("infinity")):
		return c.readFloat(value, withoutQuotes)
	case negative:
		return math.Inf(-1), math.Inf(-1), true
	}
	return math.Inf(1), math.Inf(1), true
}
