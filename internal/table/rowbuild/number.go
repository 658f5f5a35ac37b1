package rowbuild

import (
	"bytes"
	"math"
	"strconv"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

const maxDigits = 38 // of a decimal

// A number is a decimal number: its digits × 10^exponent.
type number struct {
	negative bool
	digits   []byte // from the first to the last digit that is not 0; may include the point
	count    int    // digits without the point
	exponent int
	fraction int  // how many digits the text has after the point
	plain    bool // the text has no exponent
}

// ParseNumber reads a number such as -12, 0.50, .5 or +1e9.
func ParseNumber(text []byte) (n number, ok bool) {
	i := 0
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		n.negative, i = text[0] == '-', 1
	}
	point := -1
	first := -1
	last := -1
	for ; i < len(text); i++ {
		if c := text[i]; c-'0' <= 9 {
			ok = true
			if c != '0' {
				last = i
				if first < 0 {
					first = i
				}
			}
		} else if c == '.' && point < 0 {
			point = i
		} else {
			break
		}
	}
	if point < 0 {
		point = i
	}
	n.fraction, n.plain = max(0, i-point-1), i == len(text)
	if !n.plain {
		exponent, err := strconv.ParseInt(View(text[i+1:]), 10, 30)
		n.exponent = int(exponent)
		ok = ok && text[i]|0x20 == 'e' && err == nil
	}
	if first < 0 {
		n.exponent = 0
		return n, ok
	}
	n.digits, n.count = text[first:last+1], last+1-first
	n.exponent += point - last
	if last < point {
		n.exponent--
	} else if first < point {
		n.count--
	}
	return n, ok
}

// Scaled returns n × 10^scale, if that is an integer of at most the given number of digits.
func (n number) Scaled(scale, digits int) (v decimal128.Num, ok bool) {
	zeros := n.exponent + scale
	if n.count == 0 || zeros < 0 || n.count+zeros > digits {
		return v, n.count == 0
	}
	var low uint64
	for i, c := range n.digits {
		switch {
		case c == '.':
		case i < 19:
			low = low*10 + uint64(c-'0')
			v = decimal128.FromU64(low)
		default:
			v = v.Mul(decimal128.FromU64(10)).Add(decimal128.FromU64(uint64(c - '0')))
		}
	}
	if n.count+zeros <= 18 {
		v = decimal128.FromU64(low * uint64(PowersOfTen[zeros]))
	} else {
		v = v.Mul(decimal128.GetScaleMultiplier(zeros))
	}
	if n.negative {
		v = v.Negate()
	}
	return v, true
}

// PowersOfTen are those that an int64 holds, by their exponents.
var PowersOfTen = [...]int64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// Int64 returns n × 10^scale, if that is an integer of 64 bits.
func (n number) Int64(scale int) (int64, bool) {
	v, ok := n.Scaled(scale, 19)
	return int64(v.LowBits()), ok && v.HighBits() == int64(v.LowBits())>>63
}

// float returns the nearest float of the given bits. It fails if the float has lost digits of the text. Programs print
// floats with up to 17 digits (9 for 32 bits), and disagree on the last one, so a fraction of that length always fits.
func (n number) float(text []byte, bits int) (float64, bool) {
	v, err := strconv.ParseFloat(View(text), bits)
	if err != nil || v == 0 {
		return v, err == nil && n.count == 0
	}
	safe, printed := 15, 17
	if bits == 32 {
		safe, printed = 6, 9
	}
	if n.count <= safe || n.count <= printed && (n.exponent < 0 || !n.plain) {
		return v, true
	}
	return v, n.equals(strconv.AppendFloat(nil, v, 'e', -1, bits)) ||
		n.equals(strconv.AppendFloat(nil, v, 'e', min(n.count, 800)-1, bits)) // no float has 800 digits
}

// equals reports whether a text has the digits and the exponent of n.
func (n number) equals(text []byte) bool {
	other, _ := ParseNumber(text)
	var mine, others [32]byte
	return other.exponent == n.exponent && bytes.Equal(other.appendDigits(others[:0]), n.appendDigits(mine[:0]))
}

// survivesDouble reports whether a double gives the number back as it was written. This is stricter than
// [number.float]: 99999999999999.99 comes back with .98, and 1152921504606847000 is stored as 1152921504606846976.
func (n number) survivesDouble(text []byte) bool {
	v, err := strconv.ParseFloat(View(text), 64)
	if err != nil {
		return false
	}
	if isInteger := n.plain && n.exponent >= 0; isInteger {
		var buffer [32]byte
		return n.isPrinted(v, shortest) && n.equals(govalue.AppendFloatDigits(buffer[:0], v, 64))
	}
	return n.IsTextOf(v)
}

// IsTextOf reports whether a double is printed with the digits of n: in its shortest form, or at the length of n, as
// %.17g prints it.
func (n number) IsTextOf(v float64) bool {
	return n.isPrinted(v, shortest) || n.isPrinted(v, n.count-1)
}

// shortest is the precision with which package strconv prints only the digits that identify a float.
const shortest = -1

func (n number) isPrinted(v float64, precision int) bool {
	var buffer [32]byte
	return n.equals(strconv.AppendFloat(buffer[:0], v, 'e', precision, 64))
}

// ExactFloat returns the float from which [govalue.AppendFloatDigits] gives an integer or a decimal back, if there
// is one.
func ExactFloat(text []byte, bits int) (float64, bool) {
	n, _ := ParseNumber(text)
	v, err := strconv.ParseFloat(View(text), bits)
	return v, err == nil && n.equals(govalue.AppendFloatDigits(make([]byte, 0, 32), v, bits))
}

// appendDigits appends the digits of n without their point.
func (n number) appendDigits(dst []byte) []byte {
	whole, fraction, _ := bytes.Cut(n.digits, []byte("."))
	return append(append(dst, whole...), fraction...)
}

// notFinite returns the float that a word such as NaN or -Infinity stands for.
func notFinite(text []byte) (float64, bool) {
	v, err := strconv.ParseFloat(View(text), 64)
	return v, err == nil && (math.IsNaN(v) || math.IsInf(v, 0))
}

// AppendInt appends an integer to a column of integers, if it fits.
func (c *Column) AppendInt(v int64) bool {
	if unused := 64 - 8*c.Width; v<<unused>>unused != v {
		return false
	}
	c.appendBits(v)
	return true
}

// AppendFloat appends a value to a column of floats or doubles. A float is rounded.
func (c *Column) AppendFloat(v float64) {
	if c.Width == 4 {
		c.appendBits(int64(math.Float32bits(float32(v))))
	} else {
		c.appendBits(int64(math.Float64bits(v)))
	}
}

// IsInteger, IsFloat and IsNumber classify the kinds of columns.
func IsInteger(k schema.Kind) bool { return k >= schema.Byte && k <= schema.Long }
func IsFloat(k schema.Kind) bool   { return k == schema.Float || k == schema.Double }
func IsNumber(k schema.Kind) bool  { return k >= schema.Byte && k <= schema.Decimal }

// AppendNumber appends a number to a column of integers, floats or decimals.
func (c *Column) AppendNumber(text []byte) *Fault {
	if c.appendPlain(text) {
		return nil
	}
	return c.appendAnyNumber(text)
}

func (c *Column) appendAnyNumber(text []byte) *Fault {
	n, ok := ParseNumber(text)
	switch {
	case !ok:
		v, ok := notFinite(text)
		if !ok || !IsFloat(c.Type.Kind) {
			return Faultf("expected a number such as 1234.5, without separators or units, but found %s", Shown(text))
		}
		c.AppendFloat(v)
	case IsFloat(c.Type.Kind):
		v, ok := n.float(text, 8*c.Width)
		if !ok {
			return Faultf("%s can't hold %s exactly: round the value, or use a decimal column", c.Type, Shown(text))
		}
		c.AppendFloat(v)
	case n.count > 0 && n.exponent+int(c.Type.Scale) < 0:
		return Faultf("%s has more digits after the point than %s keeps: round the value, or use another type",
			Shown(text), c.Type)
	case c.Type.Kind == schema.Decimal:
		v, ok := n.Scaled(int(c.Type.Scale), int(c.Type.Precision))
		if !ok {
			return c.OutOfRange(text)
		}
		c.AppendDecimal(v)
	default:
		if v, ok := n.Int64(0); !ok || !c.AppendInt(v) {
			return c.OutOfRange(text)
		}
	}
	return nil
}

// OutOfRange reports a value that is too large or too small for the column.
func (c *Column) OutOfRange(text []byte) *Fault {
	return Faultf("%s is out of the range of %s", Shown(text), c.Type)
}

// View returns bytes as a string that must not be kept.
func View(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// BytesOf returns a string as bytes that must not be changed.
func BytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// Shown returns the start of a value for an error message.
func Shown(text []byte) string {
	const most = 48
	if len(text) > most {
		return strconv.Quote(string(text[:most])) + "..."
	}
	return strconv.Quote(string(text))
}
