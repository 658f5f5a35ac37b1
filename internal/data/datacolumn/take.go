package datacolumn

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Plain returns the values of an array of any representation in the plain one. It copies nothing if the array is plain
// already. The caller releases the result.
//
// A plain array has no dictionaries, runs, views or extension types. Its strings, binary values and lists have offsets
// of 32 bits. Everything below a NULL is NULL. A nested array has no offset, and its lists have no elements besides
// those of its values.
func Plain(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	return selection{len: a.Len()}.take(a, mem)
}

// Copy is like [Plain], but the result shares no memory with a.
func Copy(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	return selection{len: a.Len(), copies: true}.take(a, mem)
}

// Take is like [Copy], but returns the values at the given positions. Position -1 gives NULL.
func Take(a arrow.Array, indexes []int, mem memory.Allocator) (arrow.Array, error) {
	s := selection{len: len(indexes), indexes: indexes, copies: true}
	if slices.Contains(indexes, -1) {
		s.valid = newBitmap(s.len)
		for i, index := range indexes {
			bitutil.SetBitTo(s.valid, i, index != -1)
		}
	}
	return s.take(a, mem)
}

// Repeat returns an array with n copies of the first value of one. The caller releases the result.
func Repeat(one arrow.Array, n int, mem memory.Allocator) (arrow.Array, error) {
	return Take(one, make([]int, n), mem)
}

var errOffsets = errors.New("the array is damaged: an offset or an index lies outside its values")

// A selection says which values of an array make up a result. Encodings and lists only change the selection, so each
// value is copied at most once, and values that no row refers to are never looked at.
type selection struct {
	len     int
	first   int    // the position of the first value, if indexes is nil; the others follow it
	indexes []int  // the position of each value; meaningless where the value is NULL
	valid   []byte // bitmap of the values that are not NULL; nil means all
	missing []byte // bitmap of the NULLs that are missing values (missing.go); nil means none
	copies  bool   // even values that are plain and consecutive are copied
}

func newBitmap(n int) []byte { return make([]byte, (n+7)/8) }

func (s *selection) has(i int) bool { return s.valid == nil || bitutil.BitIsSet(s.valid, i) }

func (s *selection) at(i int) int {
	if s.indexes == nil {
		return s.first + i
	}
	return s.indexes[i]
}

func (s *selection) nulls() int {
	if s.valid == nil {
		return 0
	}
	return s.len - bitutil.CountSetBits(s.valid, 0, s.len)
}

// withNullsOf returns the selection in which the NULLs of a are NULL, too.
func (s selection) withNullsOf(a arrow.Array) selection {
	s.missing = nil
	if a.NullN() == 0 || s.len == 0 {
		return s
	}
	s.missing = s.marksFrom(a)
	valid := newBitmap(s.len)
	if s.indexes == nil && s.valid == nil {
		bitutil.CopyBitmap(a.NullBitmapBytes(), a.Data().Offset()+s.first, s.len, valid, 0)
	} else {
		for i := range s.len {
			if s.has(i) && a.IsValid(s.at(i)) {
				bitutil.SetBit(valid, i)
			}
		}
	}
	s.valid = valid
	return s
}

// through returns the selection among the values of a dictionary or of runs, given the function that finds one of them.
func (s selection) through(index func(i int) int, values arrow.Array) (selection, error) {
	indexes := make([]int, s.len)
	for i := range indexes {
		if !s.has(i) {
			continue
		}
		if indexes[i] = index(s.at(i)); indexes[i] < 0 || indexes[i] >= values.Len() {
			return s, errOffsets
		}
	}
	return selection{len: s.len, indexes: indexes, valid: s.valid, copies: s.copies}, nil
}

func (s selection) take(a arrow.Array, mem memory.Allocator) (_ arrow.Array, err error) {
	switch a := a.(type) {
	case *array.Null:
		return array.NewNull(s.len), nil
	case array.ExtensionArray:
		if flags, ok := a.Storage().(*array.Int8); ok && a.ExtensionType().ExtensionName() == "arrow.bool8" {
			return s.withNullsOf(flags).booleans(func(i int) bool { return flags.Value(i) != 0 }), nil
		}
		return s.take(a.Storage(), mem)
	case *array.Dictionary:
		if s, err = s.withNullsOf(a).through(a.GetValueIndex, a.Dictionary()); err != nil {
			return nil, err
		}
		return s.take(a.Dictionary(), mem)
	case *array.RunEndEncoded:
		if s, err = s.through(a.GetPhysicalIndex, a.Values()); err != nil {
			return nil, err
		}
		return s.take(a.Values(), mem)
	case *array.Struct:
		return s.withNullsOf(a).structs(a, mem)
	case array.ListLike:
		return s.withNullsOf(a).lists(a, mem)
	}
	if s.indexes == nil && !s.copies && isPlainLeaf(a.DataType()) {
		same := a
		if s.len == a.Len() {
			same.Retain()
		} else {
			same = array.NewSlice(a, int64(s.first), int64(s.first+s.len))
		}
		masked := s
		if s.valid != nil {
			if masked = s.withNullsOf(a); masked.nulls() != same.NullN() { // some value below a NULL is not NULL
				same.Release()
				return masked.copyLeaves(a, mem)
			}
		}
		if err := checkOffsets(same); err != nil {
			same.Release()
			return nil, err
		}
		return same, nil
	}
	return s.withNullsOf(a).copyLeaves(a, mem)
}

func isPlainLeaf(t arrow.DataType) bool {
	_, fixed := t.(arrow.FixedWidthDataType)
	return fixed && t.ID() != arrow.FIXED_SIZE_BINARY || t.ID() == arrow.STRING || t.ID() == arrow.BINARY
}

// checkOffsets checks that the offsets of strings and binary values ascend. Arrow only checks the last one.
func checkOffsets(a arrow.Array) error {
	texts, ok := a.(interface{ ValueOffsets() []int32 })
	if !ok || a.Len() == 0 {
		return nil
	}
	var previous, signs int32
	for _, offset := range texts.ValueOffsets() {
		signs |= offset | (offset - previous)
		previous = offset
	}
	if signs < 0 {
		return errOffsets
	}
	return nil
}

// newArray returns an array with the NULLs of the selection, followed by the given buffers. It releases these buffers.
func (s selection) newArray(t arrow.DataType, children []arrow.ArrayData, buffers ...*memory.Buffer) arrow.Array {
	all, nulls := append([]*memory.Buffer{nil}, buffers...), s.nulls()
	switch {
	case s.missing != nil:
		all[0] = MarkedValidity(s.valid, s.missing)
		defer all[0].Release()
	case nulls > 0:
		all[0] = memory.NewBufferBytes(s.valid)
	}
	data := array.NewData(t, s.len, all, children, nulls, 0)
	defer data.Release()
	for _, b := range buffers {
		b.Release()
	}
	return array.MakeFromData(data)
}

func offsetsBuffer(offsets []int32) *memory.Buffer {
	return memory.NewBufferBytes(arrow.Int32Traits.CastToBytes(slices.Clip(offsets)))
}

func (s selection) structs(a *array.Struct, mem memory.Allocator) (arrow.Array, error) {
	t := a.DataType().(*arrow.StructType)
	fields := t.Fields()
	children := make([]arrow.ArrayData, a.NumField())
	changed := false
	for i := range children {
		child, err := s.take(a.Field(i), mem)
		if err != nil {
			return nil, err
		}
		defer child.Release()
		changed = changed || child.DataType() != fields[i].Type
		children[i], fields[i].Type = child.Data(), child.DataType()
	}
	if changed {
		t = arrow.StructOf(fields...)
	}
	return s.newArray(t, children), nil
}

// lists takes lists of any kind, or maps.
func (s selection) lists(a array.ListLike, mem memory.Allocator) (arrow.Array, error) {
	values, offsets := a.ListValues(), make([]int32, s.len+1)
	var first, count int64
	consecutive := true
	for i := range s.len {
		if s.has(i) {
			start, end := a.ValueOffsets(s.at(i))
			switch {
			case start == end:
			case start < 0 || end < start || end > int64(values.Len()):
				return nil, errOffsets
			case count == 0:
				first = start
			case start != first+count:
				consecutive = false
			}
			count += end - start
			if count > math.MaxInt32 {
				return nil, fmt.Errorf("the lists have more than %d elements: use smaller batches", math.MaxInt32)
			}
		}
		offsets[i+1] = int32(count)
	}
	below := selection{len: int(count), first: int(first), copies: s.copies}
	if !consecutive {
		below.indexes = make([]int, 0, count)
		for i := range s.len {
			if n := int(offsets[i+1] - offsets[i]); n > 0 {
				start, _ := a.ValueOffsets(s.at(i))
				for j := range n {
					below.indexes = append(below.indexes, int(start)+j)
				}
			}
		}
	}
	elements, err := below.take(values, mem)
	if err != nil {
		return nil, err
	}
	defer elements.Release()
	t := a.DataType()
	element := t.(arrow.ListLikeType).ElemField()
	switch changed := elements.DataType() != element.Type; {
	case t.ID() == arrow.MAP && elements.(*array.Struct).Field(0).NullN() > 0:
		return nil, errors.New("a key of a map is NULL")
	case t.ID() == arrow.MAP && changed:
		entry := elements.DataType().(*arrow.StructType)
		t = arrow.MapOf(entry.Field(0).Type, entry.Field(1).Type)
	case t.ID() != arrow.MAP && (changed || t.ID() != arrow.LIST):
		element.Type = elements.DataType()
		t = arrow.ListOfField(element)
	}
	return s.newArray(t, []arrow.ArrayData{elements.Data()}, offsetsBuffer(offsets)), nil
}

// copyLeaves copies values of a type that is not nested. The selection has the NULLs of a.
func (s selection) copyLeaves(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	switch a := a.(type) {
	case *array.Boolean:
		return s.booleans(a.Value), nil
	case *array.String:
		if s.indexes != nil && s.valid == nil && s.len > 0 {
			return s.gatherTexts(a, a.ValueOffsets(), mem)
		}
		return copyTexts(s, arrow.BinaryTypes.String, a.Value, mem)
	case interface{ Value(int) string }:
		return copyTexts(s, arrow.BinaryTypes.String, a.Value, mem)
	case interface{ Value(int) []byte }:
		return copyTexts(s, arrow.BinaryTypes.Binary, a.Value, mem)
	}
	return s.copyFixed(a, mem)
}

// copyFixed is like copyLeaves, for values of a fixed number of bytes.
func (s selection) copyFixed(a arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	t, ok := a.DataType().(arrow.FixedWidthDataType)
	if !ok {
		return nil, fmt.Errorf("the type %s of Arrow has no equal in Delta", a.DataType())
	}
	width, values := t.Bytes(), memory.NewResizableBuffer(leaf.Reused(mem))
	values.Resize(s.len * width)
	var from []byte
	if a.Len() > 0 && a.Data().Buffers()[1] != nil {
		from = a.Data().Buffers()[1].Bytes()[a.Data().Offset()*width:]
	}
	switch to := values.Bytes(); width {
	case 4:
		gather(s, arrow.GetData[uint32](to), arrow.GetData[uint32](from))
	case 8:
		gather(s, arrow.GetData[uint64](to), arrow.GetData[uint64](from))
	case 16:
		gather(s, arrow.GetData[decimal128.Num](to), arrow.GetData[decimal128.Num](from))
	default:
		for i := 0; i < s.len; i, to = i+1, to[width:] {
			if s.has(i) {
				copy(to[:width], from[s.at(i)*width:])
			} else {
				clear(to[:width])
			}
		}
	}
	return s.newArray(t, nil, values), nil
}

// gather copies the selected values. NULLs become zero.
func gather[T any](s selection, to, from []T) {
	if s.indexes != nil && s.valid == nil {
		for i, at := range s.indexes[:len(to)] {
			to[i] = from[at]
		}
		return
	}
	clear(to)
	for i := range to {
		if s.has(i) {
			to[i] = from[s.at(i)]
		}
	}
}

// gatherTexts is like copyTexts for plain strings without NULLs. It copies consecutive strings together.
func (s selection) gatherTexts(a arrow.Array, from []int32, mem memory.Allocator) (arrow.Array, error) {
	offsets := make([]int32, s.len+1)
	var size int64
	for i, at := range s.indexes {
		if from[at] < 0 || from[at+1] < from[at] {
			return nil, errOffsets
		}
		size += int64(from[at+1] - from[at])
		offsets[i+1] = int32(size)
	}
	if size > math.MaxInt32 {
		return nil, errLongTexts
	}
	texts := memory.NewResizableBuffer(mem)
	texts.Resize(int(size))
	if size > 0 {
		to := texts.Bytes()
		data := a.Data().Buffers()[2].Bytes()
		first := 0
		for i, at := range s.indexes {
			if i+1 == s.len || s.indexes[i+1] != at+1 {
				// A copy of a fixed length is much faster for a short string. The next string overwrites the excess.
				dst, src := to[offsets[first]:], data[from[s.indexes[first]]:]
				if n := offsets[i+1] - offsets[first]; n <= 16 && len(dst) >= 16 && len(src) >= 16 {
					*(*[16]byte)(dst) = [16]byte(src)
				} else if n <= 48 && len(dst) >= 48 && len(src) >= 48 {
					*(*[16]byte)(dst) = [16]byte(src)
					*(*[16]byte)(dst[16:]) = [16]byte(src[16:])
					*(*[16]byte)(dst[32:]) = [16]byte(src[32:])
				} else {
					copy(dst, src[:n])
				}
				first = i + 1
			}
		}
	}
	return s.newArray(a.DataType(), nil, offsetsBuffer(offsets), texts), nil
}

var errLongTexts = fmt.Errorf("the values have more than %d bytes: use smaller batches", math.MaxInt32)

func (s selection) booleans(value func(i int) bool) arrow.Array {
	bits := newBitmap(s.len)
	for i := range s.len {
		if s.has(i) && value(s.at(i)) {
			bitutil.SetBit(bits, i)
		}
	}
	return s.newArray(arrow.FixedWidthTypes.Boolean, nil, memory.NewBufferBytes(bits))
}

func copyTexts[T string | []byte](
	s selection, t arrow.DataType, value func(i int) T, mem memory.Allocator,
) (arrow.Array, error) {
	offsets := make([]int32, s.len+1)
	var size int64
	for i := range s.len {
		if s.has(i) {
			size += int64(len(value(s.at(i))))
			if size > math.MaxInt32 {
				return nil, errLongTexts
			}
		}
		offsets[i+1] = int32(size)
	}
	texts := memory.NewResizableBuffer(mem)
	texts.Resize(int(size))
	for i, to := 0, texts.Bytes(); i < s.len; i++ {
		if offsets[i+1] > offsets[i] {
			copy(to[offsets[i]:], value(s.at(i)))
		}
	}
	return s.newArray(t, nil, offsetsBuffer(offsets), texts), nil
}

// Relabel returns an array of type to with the buffers of a. The types may only differ in names, also those of time
// zones, and in which fields are nullable. The caller releases the result.
func Relabel(a arrow.Array, to arrow.DataType) arrow.Array {
	if a.DataType() == to {
		a.Retain()
		return a
	}
	data := relabel(a.Data(), to)
	defer data.Release()
	return array.MakeFromData(data)
}

func relabel(data arrow.ArrayData, to arrow.DataType) arrow.ArrayData {
	children := slices.Clone(data.Children())
	if nested, ok := to.(arrow.NestedType); ok {
		for i, f := range nested.Fields() {
			children[i] = relabel(children[i], f.Type)
			defer children[i].Release()
		}
	}
	return array.NewData(to, data.Len(), data.Buffers(), children, data.NullN(), data.Offset())
}

// Widest returns at least the number of bytes of the largest value of a plain array.
func Widest(a arrow.Array) (bytes int64) {
	switch a := a.(type) {
	case *array.Struct:
		for i := range a.NumField() {
			bytes += Widest(a.Field(i))
		}
	case array.ListLike:
		for i := range a.Len() {
			start, end := a.ValueOffsets(i)
			bytes = max(bytes, end-start)
		}
		bytes *= Widest(a.ListValues())
	case array.BinaryLike:
		for i := range a.Len() {
			bytes = max(bytes, int64(a.ValueLen(i)))
		}
	}
	return bytes + 16 // no number is larger, and no offset
}

// SizeOf returns the approximate number of bytes of an array's values. For a slice of a plain array, these are only the
// values in the slice.
func SizeOf(a arrow.Array) int64 {
	if a.Len() == 0 {
		return 0
	}
	switch a := a.(type) {
	case *array.Struct:
		var size int64
		for i := range a.NumField() {
			size += SizeOf(a.Field(i))
		}
		return size
	case *array.List, *array.Map:
		lists := a.(array.ListLike)
		start, _ := lists.ValueOffsets(0)
		_, end := lists.ValueOffsets(a.Len() - 1)
		values := array.NewSlice(lists.ListValues(), start, end)
		defer values.Release()
		return SizeOf(values) + 4*int64(a.Len())
	case *array.String:
		return int64(len(a.ValueBytes())) + 4*int64(a.Len())
	case *array.Binary:
		return int64(len(a.ValueBytes())) + 4*int64(a.Len())
	}
	if t, ok := a.DataType().(arrow.FixedWidthDataType); ok && t.ID() != arrow.DICTIONARY {
		return int64(a.Len()) * int64(t.BitWidth()) / 8
	}
	return int64(a.Data().SizeInBytes())
}
