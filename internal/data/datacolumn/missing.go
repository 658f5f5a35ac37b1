package datacolumn

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// A key that a JSON object lacks is no NULL: it gets a default, and it must not erase a value. Arrow has only NULL for
// both. So an array marks the NULLs that stand for missing values, in the memory behind its validity bitmap:
//
//	parent buffer:   validity │ missing │ missingTag
//	the array's:     validity
//
// Other code sees an ordinary array with an ordinary schema. The marks belong to the array, so they outlast what
// programs do to a batch: slicing it, or adding, dropping and renaming columns. [Plain], [Copy], [Take] and
// [Concatenate] keep them. Arrow's own functions that copy values drop them.
//
// Only NULLs have a mark, and only if the struct around them isn't NULL.

// missingTag tells these parents from others, such as the body of an IPC message.
var missingTag = []byte("deltaskip:missing")

// MarkedValidity returns a validity bitmap whose array marks some NULLs as missing. Both bitmaps have the same length.
// The caller releases the result.
func MarkedValidity(valid, missing []byte) *memory.Buffer {
	return memory.SliceBuffer(memory.NewBufferBytes(slices.Concat(valid, missing, missingTag)), 0, len(valid))
}

// marksOf returns the bitmap of the missing values, or nil. The array's offset applies to it.
func marksOf(data arrow.ArrayData) []byte {
	buffers := data.Buffers()
	if len(buffers) == 0 || buffers[0] == nil || buffers[0].Parent() == nil {
		return nil
	}
	size := buffers[0].Len()
	both, tagged := bytes.CutSuffix(buffers[0].Parent().Bytes(), missingTag)
	if !tagged || len(both) != 2*size {
		return nil
	}
	return both[size:]
}

// Missing returns the positions of the missing values, or nil if there are none. It doesn't look below the array.
func Missing(a arrow.Array) RowSet {
	marks := marksOf(a.Data())
	if marks == nil {
		return nil
	}
	missing := bitset.FromBytes(marks, a.Data().Offset(), a.Len())
	if !bitset.Any(missing) {
		return nil
	}
	return missing
}

func hasMarks(data arrow.ArrayData) bool {
	return marksOf(data) != nil || slices.ContainsFunc(data.Children(), hasMarks)
}

// HasMarks reports whether an array may have missing values, at any depth.
func HasMarks(a arrow.Array) bool { return hasMarks(a.Data()) }

// MarkMissing returns an array in which exactly the given values are missing. The caller releases the result.
func MarkMissing(a arrow.Array, rows RowSet) arrow.Array {
	offset := a.Data().Offset()
	valid := newBitmap(offset + a.Len())
	missing := newBitmap(offset + a.Len())
	for i := range a.Len() {
		bitutil.SetBitTo(missing, offset+i, bitset.Has(rows, i))
		bitutil.SetBitTo(valid, offset+i, a.IsValid(i) && !bitset.Has(rows, i))
	}
	buffers := slices.Clone(a.Data().Buffers())
	buffers[0] = MarkedValidity(valid, missing)
	defer buffers[0].Release()
	nulls := a.Len() - bitutil.CountSetBits(valid, offset, a.Len())
	data := array.NewData(a.DataType(), a.Len(), buffers, a.Data().Children(), nulls, offset)
	defer data.Release()
	return array.MakeFromData(data)
}

// withValidity returns the data with another validity bitmap and other children. The caller releases the result.
func withValidity(data arrow.ArrayData, validity *memory.Buffer, children []arrow.ArrayData) arrow.ArrayData {
	buffers := slices.Clone(data.Buffers())
	buffers[0] = validity
	return array.NewData(data.DataType(), data.Len(), buffers, children, data.NullN(), data.Offset())
}

// WithoutMarks returns a plain array in which the missing values are ordinary NULLs, at any depth. The caller releases
// the result.
func WithoutMarks(a arrow.Array) arrow.Array {
	if !hasMarks(a.Data()) {
		a.Retain()
		return a
	}
	data := withoutMarks(a.Data())
	defer data.Release()
	return array.MakeFromData(data)
}

func withoutMarks(data arrow.ArrayData) arrow.ArrayData {
	children := make([]arrow.ArrayData, len(data.Children()))
	for i, child := range data.Children() {
		children[i] = withoutMarks(child)
		defer children[i].Release()
	}
	validity := data.Buffers()[0]
	if marksOf(data) != nil {
		validity = memory.NewBufferBytes(validity.Bytes())
	}
	return withValidity(data, validity, children)
}

// Concatenate joins plain arrays of one type, with their marks. The caller releases the result.
func Concatenate(parts []arrow.Array, mem memory.Allocator) (arrow.Array, error) {
	joined, err := array.Concatenate(parts, mem)
	if err != nil {
		return nil, err
	}
	defer joined.Release()
	sources := make([]arrow.ArrayData, len(parts))
	for i, part := range parts {
		sources[i] = part.Data()
	}
	data := withMarksOf(sources, joined.Data())
	defer data.Release()
	return array.MakeFromData(data), nil
}

// withMarksOf gives joined data the marks of its parts. A plain array has no values below it besides its own, so each
// child is the concatenation of the parts' children. The caller releases the result.
func withMarksOf(parts []arrow.ArrayData, joined arrow.ArrayData) arrow.ArrayData {
	if !slices.ContainsFunc(parts, hasMarks) {
		joined.Retain()
		return joined
	}
	children := make([]arrow.ArrayData, len(joined.Children()))
	for c := range children {
		below := make([]arrow.ArrayData, len(parts))
		for i, part := range parts {
			below[i] = part.Children()[c]
		}
		children[c] = withMarksOf(below, joined.Children()[c])
		defer children[c].Release()
	}
	validity := joined.Buffers()[0]
	if validity != nil {
		missing := make([]byte, validity.Len())
		at := 0
		for _, part := range parts {
			if marks := marksOf(part); marks != nil {
				bitutil.CopyBitmap(marks, part.Offset(), part.Len(), missing, at)
			}
			at += part.Len()
		}
		validity = MarkedValidity(validity.Bytes(), missing)
		defer validity.Release()
	}
	return withValidity(joined, validity, children)
}

// marksFrom returns the bitmap of the selected values that are missing in a, or nil if a has no marks.
func (s *selection) marksFrom(a arrow.Array) []byte {
	marks := marksOf(a.Data())
	if marks == nil {
		return nil
	}
	offset := a.Data().Offset()
	missing := newBitmap(s.len)
	for i := range s.len {
		if s.has(i) && bitutil.BitIsSet(marks, offset+s.at(i)) {
			bitutil.SetBit(missing, i)
		}
	}
	return missing
}
