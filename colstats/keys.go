package colstats

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// A key has the 64 bits that follow what most bounds of its batch have in common. Values that start differently get the
// least or the greatest key. So keys are right for any choice of that common start, and a sample can choose it.

// Keys are numbers that sort like the bounds of a string, binary or decimal column, so that the kernels for integers
// decide nearly all comparisons. The value with the smaller key is less. Equal keys prove nothing.
//
// They serve package vectorized. Most programs need only [Batch.Facts].
type Keys struct {
	Lower, Upper []int64 // by entry

	prefix string // of texts

	// The key of a decimal is value>>shift - base.
	shift uint
	base  decimal128.Num

	memory *[]byte // of Lower and Upper; nil unless they are pooled
}

func (f *Facts) hasTexts() bool {
	return f.Lower != nil && (f.Lower.DataType().ID() == arrow.STRING || f.Lower.DataType().ID() == arrow.BINARY)
}

func (f *Facts) hasKeys() bool {
	return f.hasTexts() || f.Lower != nil && arrow.IsDecimal(f.Lower.DataType().ID())
}

// Keys returns the keys of the entries, or nil for other types. The first call makes them. The batch owns the result.
func (e *Encoded) Keys() *Keys {
	if !e.Entries.hasKeys() {
		return nil
	}
	e.keysOnce.Do(func() { e.keys.make(&e.Entries, e.Len, e.keys.pooled) })
	return &e.keys
}

// KeptKeys returns the keys of n entries for [BatchOfKept], or nil if their type has none.
func KeptKeys(f *Facts, n int) *Keys {
	if !f.hasKeys() {
		return nil
	}
	k := new(Keys)
	k.make(f, n, func(keys int) []int64 { return make([]int64, keys) })
	return k
}

// pooled returns room for some keys, which release gives back.
func (k *Keys) pooled(keys int) []int64 {
	k.memory = freelist.GetBytes(int64(keys * arrow.Int64SizeBytes))
	return arrow.GetData[int64](*k.memory)
}

func (k *Keys) make(f *Facts, n int, allocate func(keys int) []int64) {
	if len(f.LowerHeads) >= n && len(f.UpperHeads) >= n { // heads are the keys for an empty prefix
		k.Lower, k.Upper = f.LowerHeads, f.UpperHeads
		return
	}
	if isNarrow(f.Lower) {
		k.Lower, k.Upper = fixedValues[int64](f.Lower), fixedValues[int64](f.Upper)
		return
	}
	sides := 2 - int(bit(f.Lower == f.Upper))
	all := allocate(sides * n)
	k.Lower, k.Upper = all[:n], all[len(all)-n:]

	var room [sampleRows]int
	rows := sample(room[:0], f.Bounded, n)
	fill := k.ofTexts
	if f.hasTexts() {
		k.choosePrefix(f, rows)
	} else {
		k.chooseBits(f, rows)
		fill = k.ofDecimals
	}
	fill(k.Lower, f.Lower)
	if sides == 2 {
		fill(k.Upper, f.Upper)
	}
}

func (k *Keys) release() { freelist.PutBytes(k.memory) }

const sampleRows = 16

// sample appends up to sampleRows of the marked rows, from all parts of a bitmap.
func sample(dst []int, marked []uint64, n int) []int {
	step := n/sampleRows + 1
	for row := 0; row < n; row++ {
		if IsSet(marked, row) {
			dst = append(dst, row)
			row += step - 1
		}
	}
	return dst
}

// choosePrefix finds the prefix that the bounds of some rows have in common. It ignores one row, because a few files
// with a bound such as "" must not slow down all others.
func (k *Keys) choosePrefix(f *Facts, rows []int) {
	if len(rows) < 2 {
		return
	}
	lower, upper := textsOf(f.Lower), textsOf(f.Upper)
	model := lower.at(rows[len(rows)/2])
	lengths := make([]int, 0, sampleRows)
	for _, row := range rows {
		lengths = append(lengths, min(sharedBytes(model, lower.at(row)), sharedBytes(model, upper.at(row))))
	}
	slices.Sort(lengths)
	k.prefix = model[:min(max(lengths[0], lengths[1]-1), maxPrefix)]
}

// sharedBytes returns the length of the common prefix of two texts.
func sharedBytes(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// OfText returns the key of a string or binary value.
func (k *Keys) OfText(s string) int64 {
	switch rest, ok := strings.CutPrefix(s, k.prefix); {
	case ok:
		return Head(rest)
	case s < k.prefix:
		return math.MinInt64
	}
	return math.MaxInt64
}

// ofTexts is OfText for the first values of an array.
func (k *Keys) ofTexts(dst []int64, a arrow.Array) {
	t := textsOf(a)
	p := wordsOf(k.prefix)
	for i := 0; i < len(dst); i++ {
		offsets := t.offsets[i : len(dst)+1]
		if assembly && p.length <= vectorBytes {
			i += prefixedKeys(dst[i:], &offsets[0], t.data, &p.whole[0], int(p.length))
		} else {
			i += p.keys(dst[i:], offsets, t.data)
		}
		if i < len(dst) {
			dst[i] = k.OfText(t.at(i))
		}
	}
}

// maxPrefix is the greatest length of a prefix of keys. Writers usually cut strings after 32 characters.
const maxPrefix = 127

const vectorBytes = 32

// prefixWords is a prefix as little-endian numbers.
type prefixWords struct {
	length     uint8
	whole      [(maxPrefix + 1) / 8]uint64
	last, mask uint64 // the rest after the whole words
}

func wordsOf(prefix string) (p prefixWords) {
	var padded [maxPrefix + 1]byte
	p.length = uint8(copy(padded[:], prefix))
	for i := range p.length/8 + 1 {
		p.whole[i] = binary.LittleEndian.Uint64(padded[8*i:])
	}
	p.last = p.whole[p.length/8]
	p.mask = 1<<(p.length%8*8) - 1
	return p
}

// keys computes keys while the texts have the prefix and are far from the end of data, and returns their number. It
// calls nothing, so that its variables stay in registers.
func (p *prefixWords) keys(dst []int64, offsets []int32, data []byte) int {
	const reach = maxPrefix + 9
	skip := int(p.length & maxPrefix)
	data = slices.Clip(data)
	from := int(offsets[0])
	for i, end := range offsets[1:][:len(dst)] {
		left := int(end) - from - skip
		if left < 0 || from+reach > len(data) {
			return i
		}
		text := (*[reach]byte)(data[from : from+reach : from+reach])
		differ := binary.LittleEndian.Uint64(text[skip&^7:])&p.mask ^ p.last
		for at := 0; at < skip&^7; at += 8 {
			differ |= binary.LittleEndian.Uint64(text[at&maxPrefix:]) ^ p.whole[at&maxPrefix/8]
		}
		if differ != 0 {
			return i
		}
		key := binary.BigEndian.Uint64(text[skip:])
		if left < 8 {
			key &= leadingBytes[left]
		}
		dst[i] = int64(key ^ 1<<63)
		from = int(end)
	}
	return len(dst)
}

// leadingBytes has the masks for the first n bytes of a big-endian word.
var leadingBytes = func() (masks [8]uint64) {
	for n := range masks {
		masks[n] = ^(^uint64(0) >> (8 * n))
	}
	return masks
}()

// chooseBits finds the bits in which most of the decimals in some rows differ. It goes by the median, because a missing
// bound is the outermost value of the type.
func (k *Keys) chooseBits(f *Facts, rows []int) {
	const usualBits = 48 // of a key. The others leave room for larger values
	if len(rows) == 0 {
		return
	}
	values := make([]decimal128.Num, 0, sampleRows)
	for _, row := range rows {
		values = append(values, fixedValues[decimal128.Num](f.Lower)[row])
	}
	slices.SortFunc(values, decimal128.Num.Cmp)
	low, high := values[len(values)/4], values[len(values)*3/4]
	if f.Lower.DataType().(arrow.DecimalType).GetPrecision() <= 18 || max(bitLen(low), bitLen(high)) <= usualBits {
		return
	}
	k.shift = uint(min(max(bitLen(high.Sub(low))-usualBits, 1), 63)) // after a shift, no difference overflows
	k.base = shiftRight(low, k.shift)
}

// bitLen returns the number of bits in the magnitude of v.
func bitLen(v decimal128.Num) int {
	v = v.Abs()
	if v.HighBits() != 0 {
		return 64 + bits.Len64(uint64(v.HighBits()))
	}
	return bits.Len64(v.LowBits())
}

// OfDecimal returns the key of a decimal with the column's scale.
func (k *Keys) OfDecimal(v decimal128.Num) int64 {
	if k.shift > 0 {
		v = shiftRight(v, k.shift).Sub(k.base)
	}
	return decimalKey(v)
}

// decimalKey returns the least or greatest key for values that need more than 64 bits.
func decimalKey(v decimal128.Num) int64 {
	switch {
	case v.HighBits() == int64(v.LowBits())>>63:
		return int64(v.LowBits())
	case v.HighBits() < 0:
		return math.MinInt64
	}
	return math.MaxInt64
}

// ofDecimals is OfDecimal for the first values of an array.
func (k *Keys) ofDecimals(dst []int64, a arrow.Array) {
	shift, base := k.shift, k.base
	for i, v := range fixedValues[decimal128.Num](a)[:len(dst)] {
		if shift > 0 {
			v = shiftRight(v, shift).Sub(base)
		}
		dst[i] = decimalKey(v)
	}
}
