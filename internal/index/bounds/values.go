package bounds

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
)

// values are the lower or the upper bounds of some files, in Arrow's layout. A boolean takes a whole byte.
type values struct {
	typ     arrow.DataType
	width   int // bytes of a value; 0 for strings and binaries
	data    []byte
	offsets []int32 // into data, if width is 0
}

// newValues returns no values, with room for n.
func newValues(typ arrow.DataType, n int) *values {
	v := &values{typ: typ}
	if fixed, ok := typ.(arrow.FixedWidthDataType); ok {
		v.width = (fixed.BitWidth() + 7) / 8
		v.data = make([]byte, 0, n*v.width)
	} else {
		v.offsets = make([]int32, 1, n+1)
	}
	return v
}

// appendArray appends a range of an array of v's type. For a nil array, it appends placeholders.
func (v *values) appendArray(a arrow.Array, from, to int) {
	switch a := a.(type) {
	case nil:
		placeholder := make([]byte, v.width)
		for range to - from {
			v.append(placeholder)
		}
	case *array.Boolean:
		for i := from; i < to; i++ {
			var bit byte
			if a.Value(i) {
				bit = 1
			}
			v.data = append(v.data, bit)
		}
	case array.BinaryLike:
		v.appendTexts(a, from, to)
	default:
		data := a.Data().Buffers()[1].Bytes()[a.Data().Offset()*v.width:]
		v.data = append(v.data, data[from*v.width:to*v.width]...)
	}
}

// appendTexts is appendArray for strings and binaries.
func (v *values) appendTexts(a array.BinaryLike, from, to int) {
	if from == to {
		return
	}
	offsets := arrow.GetOffsets[int32](a.Data(), 1)
	text := a.ValueBytes()[offsets[from]-offsets[0] : offsets[to]-offsets[0]]
	if len(text) > cap(v.data)-len(v.data) { // append would grow by a quarter, and so copy everything five times
		expected := int64(len(text)) * int64(cap(v.offsets)-len(v.offsets)) / int64(to-from)
		v.data = slices.Grow(v.data, max(len(text), int(min(expected, int64(len(v.data))))))
	}
	shift := int32(len(v.data)) - offsets[from]
	v.data = append(v.data, text...)
	before := len(v.offsets)
	v.offsets = append(v.offsets, offsets[from+1:to+1]...)
	ends := v.offsets[before:]
	for i := range ends {
		ends[i] += shift
	}
}

// appendValues appends all n values of w. For a nil w, it appends placeholders.
func (v *values) appendValues(w *values, n int) {
	if w == nil {
		v.appendArray(nil, 0, n)
		return
	}
	if v.width == 0 {
		v.offsets = appendShifted(v.offsets, w.offsets[1:], int32(len(v.data)))
	}
	v.data = append(v.data, w.data...)
}

func (v *values) append(value []byte) {
	v.data = append(v.data, value...)
	if v.width == 0 {
		v.offsets = append(v.offsets, int32(len(v.data)))
	}
}

func (v *values) at(i int) []byte {
	if v.width == 0 {
		return v.data[v.offsets[i]:v.offsets[i+1]]
	}
	return v.data[i*v.width:][:v.width]
}

// take returns the values of the given files.
func (v *values) take(files []int32) *values {
	switch v.width {
	case 0:
		return v.takeTexts(files)
	case 4:
		return gather[uint32](v, files)
	case 8:
		return gather[uint64](v, files)
	case 16:
		return gather[decimal128.Num](v, files)
	}
	taken := newValues(v.typ, len(files))
	for _, file := range files {
		taken.append(v.at(int(file)))
	}
	return taken
}

// takeTexts is take for strings and binaries. Its loops are short for the same reason as that of gather.
func (v *values) takeTexts(files []int32) *values {
	starts := make([]int32, len(files))
	offsets := make([]int32, len(files)+1)
	for i, file := range files {
		starts[i] = v.offsets[file]
		offsets[i+1] = offsets[i] + v.offsets[file+1] - starts[i]
	}
	data := make([]byte, offsets[len(files)])
	for i, start := range starts {
		copy(data[offsets[i]:offsets[i+1]], v.data[start:])
	}
	return &values{typ: v.typ, data: data, offsets: offsets}
}

// gather is take for values of the size of T. Nearly each load misses the cache, and only a loop this short lets the
// processor wait for many at once.
func gather[T uint32 | uint64 | decimal128.Num](v *values, files []int32) *values {
	all := arrow.GetData[T](v.data)
	taken := make([]T, len(files))
	for i, file := range files {
		taken[i] = all[file]
	}
	return &values{typ: v.typ, width: v.width, data: arrow.GetBytes(taken)}
}

// array returns a range of the values. It shares their memory, and needs no release.
func (v *values) array(from, to int) arrow.Array {
	buffers := make([]*memory.Buffer, 1, 3) // the first is for nulls
	switch {
	case v.width == 0:
		offsets := arrow.GetBytes(v.offsets[from : to+1])
		buffers = append(buffers, memory.NewBufferBytes(offsets), memory.NewBufferBytes(v.data))
	case v.typ.ID() == arrow.BOOL:
		packed := make([]byte, bitutil.BytesForBits(int64(to-from)))
		for i, bit := range v.data[from:to] {
			bitutil.SetBitTo(packed, i, bit == 1)
		}
		buffers = append(buffers, memory.NewBufferBytes(packed))
	default:
		buffers = append(buffers, memory.NewBufferBytes(v.data[from*v.width:to*v.width]))
	}
	return array.MakeFromData(array.NewData(v.typ, to-from, buffers, nil, 0, 0))
}

func (v *values) equal(w *values) bool {
	return bytes.Equal(v.data, w.data) && slices.Equal(v.offsets, w.offsets)
}

func (v *values) bytes() int64 { return int64(cap(v.data)) + 4*int64(cap(v.offsets)) }

func (v *values) usedBytes() int64 { return int64(len(v.data)) + 4*int64(len(v.offsets)) }

// trim frees the spare capacity.
func (v *values) trim() {
	v.data = trimmed(v.data)
	v.offsets = trimmed(v.offsets)
}

// trimmed returns a slice with little spare capacity.
func trimmed[T any](s []T) []T {
	if cap(s)-len(s) > len(s)/32 {
		return slices.Clone(s)
	}
	return s
}

// sortKeys returns keys that sort like the values in Spark. One of the two functions is nil.
func (v *values) sortKeys() (number func(file int) int64, text func(file int) string) {
	switch v.typ.ID() {
	case arrow.BOOL, arrow.INT8:
		return integerKeys[int8](v.data), nil
	case arrow.INT16:
		return integerKeys[int16](v.data), nil
	case arrow.INT32, arrow.DATE32:
		return integerKeys[int32](v.data), nil
	case arrow.INT64, arrow.TIMESTAMP:
		return integerKeys[int64](v.data), nil
	case arrow.FLOAT32:
		return floatKeys[float32](v.data), nil
	case arrow.FLOAT64:
		return floatKeys[float64](v.data), nil
	case arrow.DECIMAL128:
		return decimalKeys(v.data)
	case arrow.STRING, arrow.BINARY:
		return nil, v.text
	}
	panic("bounds: no order for " + v.typ.String()) // a bug: colstats.ArrowType has a new type
}

// text returns a string without copying it.
func (v *values) text(file int) string {
	value := v.at(file)
	return unsafe.String(unsafe.SliceData(value), len(value))
}

func integerKeys[T int8 | int16 | int32 | int64](data []byte) func(int) int64 {
	integers := arrow.GetData[T](data)
	return func(file int) int64 { return int64(integers[file]) }
}

func floatKeys[T float32 | float64](data []byte) func(int) int64 {
	floats := arrow.GetData[T](data)
	return func(file int) int64 { return boxes.FloatKey(float64(floats[file])) }
}

// decimalKeys returns numbers if all values fit 64 bits, as they usually do. Numbers sort faster.
func decimalKeys(data []byte) (number func(int) int64, text func(int) string) {
	decimals := arrow.GetData[decimal128.Num](data)
	isWide := func(d decimal128.Num) bool { return d.HighBits() != int64(d.LowBits())>>63 }
	if !slices.ContainsFunc(decimals, isWide) {
		return func(file int) int64 { return int64(decimals[file].LowBits()) }, nil
	}
	return nil, func(file int) string {
		key := boxes.WideKey(decimals[file].HighBits(), decimals[file].LowBits())
		return string(key[:])
	}
}

// less returns the function that compares the values of two files.
func (v *values) less() func(a, b int) bool {
	number, text := v.sortKeys()
	if number != nil {
		return func(a, b int) bool { return number(a) < number(b) }
	}
	return func(a, b int) bool { return text(a) < text(b) }
}
