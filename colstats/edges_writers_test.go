package colstats

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// An edgeWriter is one way to write bounds. writers.go describes the faults.
type edgeWriter struct {
	name  string
	leaf  arrow.DataType
	steps []boundStep // from a value of the column to a value of the leaf
	trust Trust       // that it deserves. Without NaNCounts, it ignores NaN.
	json  bool        // it also writes text
}

// A boundStep returns nil if the writer leaves out the bound.
type boundStep func(v datum, s side) datum

func (w edgeWriter) bound(v datum, s side) datum {
	for _, step := range w.steps {
		if v != nil {
			v = step(v, s)
		}
	}
	if n, ok := v.(*big.Int); ok && !fits(n, w.leaf) {
		return nil
	}
	return v
}

func fits(n *big.Int, t arrow.DataType) bool {
	width := t.(arrow.FixedWidthDataType).BitWidth()
	if arrow.IsUnsignedInteger(t.ID()) || t.ID() == arrow.BOOL {
		return n.Sign() >= 0 && n.BitLen() <= width
	}
	if n.Sign() < 0 {
		n = new(big.Int).Not(n)
	}
	return n.BitLen() < width
}

// write returns a file with all its statistics.
func (w edgeWriter) write(rows ...datum) edgeFile {
	values := slices.DeleteFunc(slices.Clone(rows), func(v datum) bool { return v == nil })
	f := edgeFile{rows: rows, records: big.NewInt(int64(len(rows))), nulls: big.NewInt(int64(len(rows) - len(values)))}
	if w.trust&NaNCounts == 0 {
		values = slices.DeleteFunc(values, isNaN)
	}
	if len(values) > 0 {
		f.least = w.bound(slices.MinFunc(values, compareData), minimum)
		f.greatest = w.bound(slices.MaxFunc(values, compareData), maximum)
	}
	return f
}

func leafWriter(name string, leaf arrow.DataType, steps ...boundStep) edgeWriter {
	return edgeWriter{name: name + " " + leaf.String(), leaf: leaf, steps: steps}
}

func textWriter(name string, leaf arrow.DataType, steps ...boundStep) edgeWriter {
	w := leafWriter(name, leaf, steps...)
	w.json = true
	return w
}

func exactWriter(t schema.Type) edgeWriter {
	leaf, _ := ArrowType(t)
	return edgeWriter{name: "trusted", leaf: leaf, trust: FullTrust | BooleanBounds, json: true}
}

// writersOf returns the writers of a column, including those from before its type was widened.
func writersOf(c *schema.Column) []edgeWriter {
	writers := []edgeWriter{exactWriter(c.Type)}
	for _, t := range c.StatisticsTypes() {
		for _, w := range writersOfType(t) {
			w.steps = slices.Concat(narrowing(c.Type, t), w.steps)
			writers = append(writers, w)
		}
	}
	return writers
}

var integerLeaves = []arrow.DataType{
	arrow.PrimitiveTypes.Int8, arrow.PrimitiveTypes.Uint8,
	arrow.PrimitiveTypes.Int16, arrow.PrimitiveTypes.Uint16,
	arrow.PrimitiveTypes.Int32, arrow.PrimitiveTypes.Uint32,
	arrow.PrimitiveTypes.Int64, arrow.PrimitiveTypes.Uint64,
}

func writersOfType(t schema.Type) []edgeWriter {
	leaf, _ := ArrowType(t)
	writers := []edgeWriter{textWriter("exact", leaf)}
	switch t.Kind {
	case schema.Boolean:
		return nil
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		for _, other := range integerLeaves {
			writers = append(writers, leafWriter("exact", other))
		}
		return append(writers,
			textWriter("loose", arrow.PrimitiveTypes.Int32, loosened),
			textWriter("loose", arrow.PrimitiveTypes.Uint64, loosened))
	case schema.Float:
		return append(writers, textWriter("reparsed", arrow.PrimitiveTypes.Float64, reparsed))
	case schema.Decimal:
		return append(writers, decimalWriters(t)...)
	case schema.String:
		return append(writers,
			leafWriter("exact", arrow.BinaryTypes.Binary),
			leafWriter("exact", arrow.BinaryTypes.LargeString),
			textWriter("truncated to 0", leaf, truncatedByOldSpark(0)),
			textWriter("truncated to 1", leaf, truncatedByOldSpark(1)),
			textWriter("truncated to 2", leaf, truncatedByOldSpark(2)))
	case schema.Date:
		return append(writers, leafWriter("exact", arrow.FixedWidthTypes.Date64, times(microsPerDay/1000)))
	case schema.Timestamp, schema.TimestampNTZ:
		return append(writers,
			textWriter("truncated", leaf, by((*big.Int).Div, 1000), times(1000)),
			leafWriter("exact", arrow.FixedWidthTypes.Timestamp_ns, times(1000)),
			leafWriter("truncated", arrow.FixedWidthTypes.Timestamp_ms, by((*big.Int).Div, 1000)),
			leafWriter("cast", arrow.FixedWidthTypes.Timestamp_ms, by((*big.Int).Quo, 1000)),
			leafWriter("cast", arrow.FixedWidthTypes.Timestamp_s, by((*big.Int).Quo, microsPerSecond)))
	}
	return writers
}

func decimalWriters(t schema.Type) []edgeWriter {
	leaf, _ := ArrowType(t)
	scale := int32(t.Scale)
	narrow := &arrow.Decimal64Type{Precision: 18, Scale: scale}
	rounded := roundedToDouble(int(scale))
	writers := []edgeWriter{
		leafWriter("exact", &arrow.Decimal32Type{Precision: 9, Scale: scale}),
		leafWriter("exact", &arrow.Decimal64Type{Precision: 18, Scale: scale + 1}, times(10)),
		leafWriter("loose", &arrow.Decimal256Type{Precision: 76, Scale: scale + 1}, times(10), loosened),
		leafWriter("rounded", narrow, rounded),
		textWriter("rounded", leaf, rounded),
	}
	if t.Precision > 18 && scale == 0 {
		writers = append(writers, textWriter("saturated", leaf, cutToLong))
	}
	if t.Precision > 18 && t.Precision < 36 {
		multiplied := times(1 << (8 * (16 - decimalBytes(int32(t.Precision)))))
		writers = append(writers,
			textWriter("multiplied", leaf, multiplied, rounded),
			leafWriter("multiplied", narrow, multiplied, rounded))
	}
	return writers
}

// narrowing returns the steps from a value to the same one in an earlier type of its column.
func narrowing(now, then schema.Type) []boundStep {
	switch {
	case now.Kind == schema.Decimal:
		return []boundStep{inUnitsOf(powerOfTen(int(now.Scale - then.Scale)))}
	case now.Kind == then.Kind:
		return nil
	case then.Kind == schema.Date:
		return []boundStep{inUnitsOf(big.NewInt(microsPerDay))}
	case then.Kind == schema.Float:
		return []boundStep{onlyFloats}
	case now.Kind == schema.Double:
		return []boundStep{onlyIntegers}
	}
	return nil
}

func inUnitsOf(unit *big.Int) boundStep {
	return func(v datum, _ side) datum {
		if units, rest := new(big.Int).QuoRem(v.(*big.Int), unit, new(big.Int)); rest.Sign() == 0 {
			return units
		}
		return nil
	}
}

func onlyFloats(v datum, _ side) datum {
	if float64(float32(v.(float64))) != v {
		return nil
	}
	return v
}

func onlyIntegers(v datum, _ side) datum {
	if n, accuracy := big.NewFloat(v.(float64)).Int(nil); accuracy == big.Exact {
		return n
	}
	return nil
}

func by(operation func(result, a, b *big.Int) *big.Int, n int64) boundStep {
	return func(v datum, _ side) datum { return operation(new(big.Int), v.(*big.Int), big.NewInt(n)) }
}

func times(n int64) boundStep { return by((*big.Int).Mul, n) }

// loosened moves a bound outwards, even beyond the range of the column's type.
func loosened(v datum, s side) datum {
	if s == minimum {
		return by((*big.Int).Sub, 1)(v, s)
	}
	return by((*big.Int).Add, 1)(v, s)
}

// reparsed prints a float, and reads the text as a double.
func reparsed(v datum, _ side) datum {
	f, _ := strconv.ParseFloat(strconv.FormatFloat(v.(float64), 'g', -1, 32), 64)
	return f
}

func roundedToDouble(scale int) boundStep {
	return func(v datum, _ side) datum {
		unscaled, _ := v.(*big.Int).Float64()
		printed, _ := new(big.Rat).SetString(strconv.FormatFloat(unscaled/math.Pow10(scale), 'g', -1, 64))
		n, _ := new(big.Int).SetString(strings.Replace(printed.FloatString(scale), ".", "", 1), 10)
		return n
	}
}

func cutToLong(v datum, _ side) datum {
	switch n := v.(*big.Int); {
	case n.IsInt64():
		return n
	case n.Sign() < 0:
		return big.NewInt(math.MinInt64)
	}
	return big.NewInt(math.MaxInt64)
}

// truncatedByOldSpark keeps n units of UTF-16: see raisedMax.
func truncatedByOldSpark(n int) boundStep {
	return func(v datum, s side) datum {
		units := utf16.Encode([]rune(v.(string)))
		if len(units) <= n {
			return v
		}
		end := n
		for s == maximum && end < len(units) && units[end] >= '\uFFFD' {
			end++
		}
		text := string(utf16.Decode(units[:end]))
		if !strings.HasPrefix(v.(string), text) { // half a character
			text = string(utf16.Decode(units[:end-1])) + "?"
		}
		if s == maximum {
			text += "\uFFFD"
		}
		return text
	}
}
