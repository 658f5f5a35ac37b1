package colstats

import (
	"encoding/binary"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

func newBuffer(mem memory.Allocator, size int) *memory.Buffer {
	buf := memory.NewResizableBuffer(mem)
	buf.Resize(size)
	return buf
}

// newArray makes an array without nulls from buffers, and takes over the caller's references to them.
func newArray(t arrow.DataType, n int, buffers ...*memory.Buffer) arrow.Array {
	data := array.NewData(t, n, append([]*memory.Buffer{nil}, buffers...), nil, 0, 0)
	defer data.Release()
	for _, b := range buffers {
		b.Release() // data has retained it
	}
	return array.MakeFromData(data)
}

// bitsBuffer copies n bits of a bitmap into an Arrow buffer, starting at the given bit of the buffer.
func bitsBuffer(mem memory.Allocator, bitmap []uint64, offset, n int) *memory.Buffer {
	buf := newBuffer(mem, int(bitutil.BytesForBits(int64(offset+n))))
	clear(buf.Bytes())
	packed := make([]byte, 0, n/8+8)
	for w := range (n + 63) / 64 {
		packed = binary.LittleEndian.AppendUint64(packed, bitset.Word(bitmap, w))
	}
	bitutil.CopyBitmap(packed, 0, n, buf.Bytes(), offset)
	return buf
}

// masked returns an array without children, with nulls in the rows that valid doesn't mark. It shares the values.
func masked(mem memory.Allocator, a arrow.Array, valid []uint64) arrow.Array {
	from := a.Data()
	bitmap := bitsBuffer(mem, valid, from.Offset(), a.Len())
	defer bitmap.Release()
	nulls := a.Len() - bitutil.CountSetBits(bitmap.Bytes(), from.Offset(), a.Len())
	buffers := append([]*memory.Buffer{bitmap}, from.Buffers()[1:]...)
	data := array.NewData(a.DataType(), a.Len(), buffers, nil, nulls, from.Offset())
	defer data.Release()
	if a.DataType().ID() == arrow.DICTIONARY {
		data.SetDictionary(from.Dictionary())
	}
	return array.MakeFromData(data)
}

func fixedArray[T arrow.FixedWidthType](mem memory.Allocator, t arrow.DataType, v []T) arrow.Array {
	buf := newBuffer(mem, len(v)*int(unsafe.Sizeof(*new(T))))
	copy(buf.Bytes(), arrow.GetBytes(v))
	return newArray(t, len(v), buf)
}

// unfilledArray makes an array of a fixed-width type. The caller sets its values.
func unfilledArray(mem memory.Allocator, t arrow.DataType, n int) arrow.Array {
	return newArray(t, n, newBuffer(mem, n*t.(arrow.FixedWidthDataType).Bytes()))
}

// zeroArray makes an array of n zeros or empty strings.
func zeroArray(mem memory.Allocator, t arrow.DataType, n int) arrow.Array {
	if isText(t) {
		empty := text{ends: make([]int32, n)}
		return empty.array(mem, t, n)
	}
	a := unfilledArray(mem, t, n)
	clear(a.Data().Buffers()[1].Bytes())
	return a
}

// retyped returns an array with another type of the same layout. It shares the values.
func retyped(a arrow.Array, t arrow.DataType) arrow.Array {
	if arrow.TypeEqual(a.DataType(), t) {
		a.Retain()
		return a
	}
	data := array.NewData(t, a.Len(), a.Data().Buffers(), nil, a.NullN(), a.Data().Offset())
	defer data.Release()
	return array.MakeFromData(data)
}

// fixedValues returns the values of an array whose type has the width of T.
func fixedValues[T arrow.FixedWidthType](a arrow.Array) []T { return arrow.GetValues[T](a.Data(), 1) }

// store sets values of an unfilled array, starting at a row. They are integers, or the bits of doubles.
func store(a arrow.Array, row int, values []int64) {
	switch a.DataType().ID() {
	case arrow.INT8:
		convert(fixedValues[int8](a)[row:], values)
	case arrow.INT16:
		convert(fixedValues[int16](a)[row:], values)
	case arrow.INT32, arrow.DATE32:
		convert(fixedValues[int32](a)[row:], values)
	case arrow.FLOAT32:
		convert(fixedValues[float32](a)[row:], arrow.GetData[float64](arrow.GetBytes(values)))
	default:
		copy(fixedValues[int64](a)[row:], values)
	}
}

type number interface {
	int8 | int16 | int32 | int64 | uint8 | uint16 | uint32 | float32 | float64
}

// convert converts numbers, and returns the part of dst that has them.
func convert[To, From number](dst []To, src []From) []To {
	dst = dst[:len(src)]
	for i, v := range src {
		dst[i] = To(v)
	}
	return dst
}

func booleanArray(mem memory.Allocator, truth []uint64, n int) arrow.Array {
	return newArray(arrow.FixedWidthTypes.Boolean, n, bitsBuffer(mem, truth, 0, n))
}

// trueRows returns the values of a boolean array as a new bitmap.
func trueRows(a arrow.Array) []uint64 {
	if a.Len() == 0 {
		return nil
	}
	return valid{a.Data().Buffers()[1].Bytes(), a.Data().Offset()}.words(a.Len())
}

// textValues are the values of a string or binary array.
type textValues struct {
	offsets []int32 // one more than there are values
	data    []byte
}

func textsOf(a arrow.Array) (t textValues) {
	if a.Len() == 0 {
		return textValues{offsets: []int32{0}}
	}
	if data := a.Data().Buffers()[2]; data != nil {
		t.data = data.Bytes()
	}
	t.offsets = arrow.GetOffsets[int32](a.Data(), 1)
	return t
}

func (t *textValues) at(i int) string { return asString(t.data[t.offsets[i]:t.offsets[i+1]]) }

// array makes a string or binary array of the first n strings.
func (t *text) array(mem memory.Allocator, dt arrow.DataType, n int) arrow.Array {
	offsets := newBuffer(mem, (n+1)*arrow.Int32SizeBytes)
	to := arrow.GetData[int32](offsets.Bytes())
	to[0] = 0
	copy(to[1:], t.ends[:n])
	data := newBuffer(mem, int(to[n]))
	copy(data.Bytes(), t.bytes)
	return newArray(dt, n, offsets, data)
}
