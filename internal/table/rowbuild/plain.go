package rowbuild

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// Most values are plain: -12, 0.25, 2026-01-31, 2026-01-31T12:00:00.5Z. The methods here read only such forms, in one
// pass. Each takes a text, the position of a value, and the byte that must follow the value. It appends the value, and
// returns the position of that byte. In any other case it appends nothing, and returns 0. Then the general code reads
// the value, or explains what is wrong with it.

// endOfText stands for the byte after the last one.
const endOfText = -1

func endsAt(s []byte, i, end int) bool {
	if uint(i) < uint(len(s)) {
		return int(s[i]) == end
	}
	return end == endOfText
}

// moreDigits appends the digits from s[i] on to v, and returns the position after them. v may overflow.
func moreDigits(v uint64, s []byte, i int) (uint64, int) {
	for ; uint(i) < uint(len(s)) && s[i]-'0' <= 9; i++ {
		v = v*10 + uint64(s[i]-'0')
	}
	return v, i
}

func (c *Column) plainInteger(s []byte, i, end int) int {
	var minus uint64
	if jsonscan.At(s, i) == '-' {
		minus, i = math.MaxUint64, i+1
	}
	v, next := moreDigits(0, s, i)
	if next == i || next-i > 18 || !endsAt(s, next, end) || v>>((8*c.Width-1)&63) != 0 {
		return 0
	}
	c.appendBits(int64(v ^ minus - minus))
	return next
}

// plainFraction is for columns of floats and decimals.
func (c *Column) plainFraction(s []byte, i, end int) int {
	var minus uint64
	if jsonscan.At(s, i) == '-' {
		minus, i = math.MaxUint64, i+1
	}
	v, next := moreDigits(0, s, i)
	whole, fraction := next-i, 0
	if jsonscan.At(s, next) == '.' {
		v, next = moreDigits(v, s, next+1)
		fraction = next - i - whole - 1
	}
	if whole == 0 || whole+fraction > 19 || !endsAt(s, next, end) {
		return 0
	}
	// The limits of floats are those of number.float. One division of two exact floats gives the nearest float.
	switch kind, scale := c.Type.Kind, int(c.Type.Scale); {
	case kind == schema.Double && v < 1e15:
		c.appendBits(int64(math.Float64bits(float64(int64(v))/float64(PowersOfTen[fraction])) | minus<<63))
	case kind == schema.Double && v < 1e17 && fraction > 0 && v%10 != 0:
		c.appendBits(int64(math.Float64bits(quotient(v, uint64(PowersOfTen[fraction]))) | minus<<63))
	case kind == schema.Float && v < 1e6 && fraction <= 10:
		c.appendBits(int64(uint64(math.Float32bits(float32(v)/float32(PowersOfTen[fraction]))) | minus<<31))
	case kind == schema.Decimal && fraction <= scale && whole+scale <= min(int(c.Type.Precision), 18):
		c.AppendDecimal(decimal128.FromI64(int64(v^minus-minus) * PowersOfTen[scale-fraction]))
	default:
		return 0
	}
	return next
}

// quotient returns the float nearest to a/b, for 0 < a < 2^62.
func quotient(a, b uint64) float64 {
	up, down := bits.LeadingZeros64(a)-2, bits.LeadingZeros64(b)
	q, rest := bits.Div64(a<<up, 0, b<<down) // q has 62 or 63 bits, so its last bit only breaks ties
	return math.Ldexp(float64(int64(q|min(rest, 1))), down-up-64)
}

// pairs reads four pairs of characters such as "12:34:56", which form describes with 0 for each digit. Byte k of the
// result has the value of the two digits from position k on.
func pairs(s []byte, form string) (values uint64, ok bool) {
	w := binary.LittleEndian.Uint64(s) ^ binary.LittleEndian.Uint64([]byte(form))
	const marks = 0x0000ff0000ff0000
	return w*10 + w>>8, (w|(w+6*ones))&(0xf0*ones)|w&marks == 0
}

func (c *Column) plainTime(s []byte, i, end int) int {
	text, kind := s[i:], c.Type.Kind
	if len(text) < 10 || text[0]-'0' > 9 || text[1]-'0' > 9 {
		return 0
	}
	p, ok := pairs(text[2:], "00-00-00")
	year := int64(text[0]-'0')*1000 + int64(text[1]-'0')*100 + int64(p&0xff)
	month := int(p >> 24 & 0xff)
	day := int(p >> 48 & 0xff)
	if !ok || month < 1 || month > 12 || day < 1 || day > 28 && day > civil.DaysIn(year, month) {
		return 0
	}
	v, n := civil.Days(year, month, day), 10
	if kind != schema.Date {
		if len(text) < 19 || text[10] != 'T' && text[10] != ' ' {
			return 0
		}
		p, ok := pairs(text[11:], "00:00:00")
		hour := int64(p & 0xff)
		minute := int64(p >> 24 & 0xff)
		second := int64(p >> 48 & 0xff)
		if !ok || hour > 23 || minute > 59 || second > 59 {
			return 0
		}
		v = (v*SecondsPerDay + hour*3600 + minute*60 + second) * 1e6
		n = 19
		if jsonscan.At(text, n) == '.' {
			var fraction uint64
			if fraction, n = moreDigits(0, text, 20); n == 20 || n > 26 {
				return 0
			}
			v += int64(fraction) * PowersOfTen[26-n]
		}
	}
	if kind == schema.Timestamp {
		n++
		if jsonscan.At(text, n-1) != 'Z' {
			return 0
		}
	}
	if !endsAt(text, n, end) {
		return 0
	}
	c.appendBits(v)
	return i + n
}

func (c *Column) plainBoolean(s []byte, i, end int) int {
	for v, word := range [...]string{"false", "true"} {
		if next := i + len(word); next < len(s) && View(s[i:next]) == word && endsAt(s, next, end) {
			c.appendBits(int64(v))
			return next
		}
	}
	return 0
}

// Eight bytes 0x01, and eight bytes 0x80.
const ones, highBits = 0x0101010101010101, 0x8080808080808080

// plainString reads a string as [Writer.PutPlain] describes it.
//
// It copies eight bytes at a time, and looks for the end in the same word. (x-ones)&^x has the high bit of the first
// zero byte of x, so with x = w^stop that is the first delimiter or quote. (w-below)&^w does the same for the first
// control character. A borrow may also mark later bytes, so only the lowest mark counts. In "ab,cd,ef" it is in byte 2:
// two bytes stay in the column, and the next value overwrites the other six. The test for a zero byte is Alan Mycroft's
// (Warren, Hacker's Delight, 6-1).
func (c *Column) plainString(s []byte, i, end int, delimiter byte) int {
	stop, below := uint64(delimiter)*ones, uint64(' '*ones) // the scan stops at this byte, and at all below that one
	quoted := s[i] == '"'
	if quoted {
		stop = '"' * ones
		below = 0
		i = i + 1
	}
	data := c.Data
	first := jsonscan.At(s, i)
	high := uint64(0)
	for {
		if len(s)-i <= 8 {
			return 0
		}
		w, at := jsonscan.Load(s, i), len(data)
		data = slices.Grow(data, 8)[:at+8]
		binary.LittleEndian.PutUint64(data[at:], w)
		found := ((w^stop-ones)&^(w^stop) | (w-below)&^w) & highBits // its lowest bit is exact
		high |= w
		if found == 0 {
			i += 8
			continue
		}
		n := bits.TrailingZeros64(found) / 8
		data = data[:at+n]
		i = i + n
		if !quoted {
			break
		}
		i++
		if s[i] != '"' {
			break
		}
		data = append(data, '"')
		i = i + 1
	}
	text := data[len(c.Data):]
	switch {
	case int(s[i]) != end, len(text) == 0, c.MaxLength > 0 && len(text) > c.MaxLength, quoted && first == '\'':
		return 0
	case !quoted && (first == ' ' || s[i-1] == ' '), high&highBits != 0 && !utf8.Valid(text):
		return 0
	}
	c.Data = data
	c.EndAt(len(data))
	return i
}
