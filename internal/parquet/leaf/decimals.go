package leaf

import (
	"encoding/binary"
	"math"
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/endian"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// decimals converts densely stored values. Values of more than 128 bits become null.
func (e *Entries) decimals(valid *memory.Buffer) (values *memory.Buffer, cleared int) {
	values = memory.NewResizableBuffer(Reused(e.mem))
	values.Resize(e.Len * arrow.Decimal128SizeBytes)
	dst := arrow.Decimal128Traits.CastFromBytes(values.Bytes())
	if longs := e.longs(); longs != nil {
		defer longs.Release()
		for i, v := range arrow.GetData[int64](longs.Bytes())[:len(dst)] {
			dst[i] = decimal128.New(v>>63, uint64(v))
		}
		return values, 0
	}
	if e.denseDecimals(dst[:e.n]) && e.n == e.Len {
		return values, 0
	}
	from := e.n
	for i := len(dst) - 1; i >= 0; i-- { // as in spread
		var v decimal128.Num
		if bitutil.BitIsSet(valid.Bytes(), i) {
			from--
			v = dst[from]
		}
		if v == unfitDecimal {
			bitutil.ClearBit(valid.Bytes(), i)
			cleared++
		}
		dst[i] = v
	}
	return values, cleared
}

// unfitDecimal stands for a number whose magnitude needs more than 127 bits. It is such a number itself.
var unfitDecimal = decimal128.New(math.MinInt64, 0)

// denseDecimals converts the values of byte arrays, and reports whether none is unfitDecimal.
func (e *Entries) denseDecimals(dst []decimal128.Num) (allFit bool) {
	allFit = true
	for i := wideDecimals(dst, e.buf.Bytes(), e.node.fixedWidth()); i < len(dst); i++ {
		v, fits := Decimal128(e.Bytes(i))
		if !fits {
			v, allFit = unfitDecimal, false
		}
		dst[i] = v
	}
	return allFit
}

// wideDecimals converts the first numbers if they have 9 to 16 bytes, and returns how many. It stops at one that may be
// unfitDecimal. Inlined, it would run out of registers.
//
//go:noinline
func wideDecimals(dst []decimal128.Num, src []byte, width int) int {
	for i := range dst {
		if len(src) <= 16 || width <= 8 || width > 16 { // this spares the loads their checks
			return i
		}
		high := int64(binary.BigEndian.Uint64(src)) >> (8 * (16 - width) & 63)
		if high == math.MinInt64 {
			return i
		}
		dst[i] = decimal128.New(high, binary.BigEndian.Uint64(src[width-8:]))
		src = src[width:]
	}
	return len(dst)
}

// Decimal128 is like BigEndian, but returns false if the magnitude of the number needs more than 127 bits.
func Decimal128(b []byte) (decimal128.Num, bool) {
	var all [16]byte
	if len(b) > 0 && b[0]&0x80 != 0 {
		binary.BigEndian.PutUint64(all[:], math.MaxUint64)
		binary.BigEndian.PutUint64(all[8:], math.MaxUint64)
	}
	for ; len(b) > len(all); b = b[1:] {
		if b[0] != all[0] || (b[1]^all[0])&0x80 != 0 { // the byte is more than an extension of the sign
			return decimal128.Num{}, false
		}
	}
	copy(all[len(all)-len(b):], b)
	v := decimal128.New(int64(binary.BigEndian.Uint64(all[:])), binary.BigEndian.Uint64(all[8:]))
	return v, v != unfitDecimal
}

// BigEndian parses a two's complement number of any length, such as a decimal in a byte array.
func BigEndian(b []byte) *big.Int {
	v := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0]&0x80 != 0 {
		v.Sub(v, new(big.Int).Lsh(big.NewInt(1), uint(len(b)*8)))
	}
	return v
}

// narrowDecimals is like array, but returns a Decimal64 array. It returns nil unless all values are decimals that fit.
func (e *Entries) narrowDecimals() arrow.Array {
	wide, ok := e.node.ArrowType().(*arrow.Decimal128Type)
	if !ok {
		return nil
	}
	values := e.longs()
	if values == nil {
		return nil
	}
	defer values.Release()
	valid := e.validity()
	if valid != nil {
		defer valid.Release()
	}
	const mostDigits = 18
	t := &arrow.Decimal64Type{Precision: min(wide.Precision, mostDigits), Scale: wide.Scale}
	data := array.NewData(t, e.Len, []*memory.Buffer{valid, values}, nil, e.Len-e.n, 0)
	defer data.Release()
	return array.MakeFromData(data)
}

// longs returns unscaled decimals as an int64 for each entry, or nil if one may not fit. The caller releases them.
func (e *Entries) longs() *memory.Buffer {
	src, w := e.buf.Bytes(), e.node.fixedWidth()
	if e.node.Physical == Int64 {
		e.spread(w)
		if endian.IsBigEndian {
			swap(src, w)
		}
		e.buf.Retain()
		return e.buf
	}
	values := memory.NewResizableBuffer(Reused(e.mem))
	values.Resize(e.Len * arrow.Int64SizeBytes)
	dst := arrow.GetData[int64](values.Bytes())[:e.n]
	switch {
	case e.node.Physical == Int32:
		for i := range dst {
			dst[i] = int64(int32(binary.LittleEndian.Uint32(src[4*i : 4*i+4 : 4*i+4])))
		}
	case w == 0 || w > 16 || !fixedLongs(dst, src, w):
		values.Release()
		return nil
	}
	spread(e, arrow.GetData[uint64](values.Bytes()))
	return values
}

// fixedLongs converts big-endian numbers of up to 16 bytes, and reports whether all fit.
func fixedLongs(dst []int64, src []byte, width int) bool {
	i := 0
	switch {
	case width == 16:
		return fullLongs(dst, fixedSize[[16]byte](src))
	case width <= 8:
		for ; i < len(dst) && len(src) > 8; i++ {
			dst[i] = int64(binary.BigEndian.Uint64(src)) >> (8 * (8 - width) & 63)
			src = src[width:]
		}
	default:
		extra := (width-9)&7 + 1 // these bytes must repeat the sign
		mask := ^uint64(0) >> (64 - 8*extra)
		for ; i < len(dst) && len(src) > 16; i++ {
			v := int64(binary.BigEndian.Uint64((*[16]byte)(src)[extra:]))
			if (binary.LittleEndian.Uint64(src)^uint64(v>>63))&mask != 0 {
				return false
			}
			dst[i] = v
			src = src[extra+8:]
		}
	}
	for ; i < len(dst); i++ {
		v, _ := Decimal128(src[:width])
		dst[i] = int64(v.LowBits())
		if v.HighBits() != dst[i]>>63 {
			return false
		}
		src = src[width:]
	}
	return true
}

// fullLongs is fixedLongs for the width of decimal(38, s). A constant width needs no bounds checks.
func fullLongs(dst []int64, src [][16]byte) bool {
	src = src[:len(dst)]
	for i := range src {
		v := int64(binary.BigEndian.Uint64(src[i][8:]))
		if int64(binary.LittleEndian.Uint64(src[i][:8])) != v>>63 {
			return false
		}
		dst[i] = v
	}
	return true
}
