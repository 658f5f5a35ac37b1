package colstats

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/decimal256"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// This file copies facts from some rows to others.

// bitmaps lists the bitmaps of the facts.
func (f *Facts) bitmaps() [4]*[]uint64 {
	return [...]*[]uint64{&f.Bounded, &f.NoNull, &f.AllNull, &f.MayNaN}
}

func (f *Facts) retain() {
	if f.Lower != nil {
		f.Lower.Retain()
		f.Upper.Retain()
	}
}

func (f *Facts) release() {
	if f.Lower != nil {
		f.Lower.Release()
		f.Upper.Release()
	}
}

// gather returns a copy of the facts in the given rows, without heads.
func (f *Facts) gather(mem memory.Allocator, rows []uint16) Facts {
	g := Facts{Column: f.Column, ExactZero: f.ExactZero}
	for i, b := range f.bitmaps() {
		if *b != nil {
			*g.bitmaps()[i] = gatherBits(*b, rows)
		}
	}
	switch f.Lower {
	case nil:
	case f.Upper:
		g.Lower = gatherValues(mem, f.Lower, rows)
		g.Upper = g.Lower
		g.Upper.Retain()
	default:
		g.Lower = gatherValues(mem, f.Lower, rows)
		g.Upper = gatherValues(mem, f.Upper, rows)
	}
	return g
}

func gatherBits[I uint16 | int32](b []uint64, rows []I) []uint64 {
	gathered := bitset.New(len(rows))
	if !bitset.Any(b) {
		return gathered
	}
	for w := range gathered {
		var word uint64
		for i, row := range valuesOf(rows, w) {
			word |= b[row>>6] >> (row & 63) & 1 << (i & 63)
		}
		gathered[w] = word
	}
	return gathered
}

// canGather reports whether gatherValues takes a type. It takes those of all bounds.
func canGather(t arrow.DataType) bool {
	id := t.ID()
	return id == arrow.STRING || id == arrow.BINARY || arrow.IsPrimitive(id) || arrow.IsDecimal(id)
}

// gatherValues copies the given rows of an array, without its nulls. Its type must pass canGather.
func gatherValues[I uint16 | int32](mem memory.Allocator, a arrow.Array, rows []I) arrow.Array {
	t := a.DataType()
	switch {
	case t.ID() == arrow.BOOL:
		return booleanArray(mem, gatherBits(trueRows(a), rows), len(rows))
	case t.ID() == arrow.STRING || t.ID() == arrow.BINARY:
		return gatherTexts(mem, a, rows)
	}
	switch t.(arrow.FixedWidthDataType).Bytes() {
	case 1:
		return gatherFixed[int8](mem, a, rows)
	case 2:
		return gatherFixed[int16](mem, a, rows)
	case 4:
		return gatherFixed[int32](mem, a, rows)
	case 8:
		return gatherFixed[int64](mem, a, rows)
	case 16:
		return gatherFixed[decimal128.Num](mem, a, rows)
	}
	return gatherFixed[decimal256.Num](mem, a, rows)
}

func gatherFixed[T arrow.FixedWidthType, I uint16 | int32](mem memory.Allocator, a arrow.Array, rows []I) arrow.Array {
	gathered := unfilledArray(mem, a.DataType(), len(rows))
	to, from := fixedValues[T](gathered), fixedValues[T](a)
	for i, row := range rows {
		to[i] = from[row]
	}
	return gathered
}

func gatherTexts[I uint16 | int32](mem memory.Allocator, a arrow.Array, rows []I) arrow.Array {
	from := textsOf(a)
	offsets := newBuffer(mem, (len(rows)+1)*arrow.Int32SizeBytes)
	starts := arrow.GetData[int32](offsets.Bytes())
	size := 0
	for i, row := range rows {
		starts[i] = int32(size)
		size += len(from.at(int(row)))
	}
	starts[len(rows)] = int32(size)
	data := newBuffer(mem, size)
	to := data.Bytes()
	for i, row := range rows {
		copy(to[starts[i]:], from.at(int(row)))
	}
	return newArray(a.DataType(), len(rows), offsets, data)
}

// with returns a copy of the facts, without heads, in which some rows are replaced. They ascend, and other has one row
// for each of them.
func (f *Facts) with(mem memory.Allocator, rows []int, other *Facts) Facts {
	g := Facts{Column: f.Column, ExactZero: f.ExactZero}
	for i, b := range f.bitmaps() {
		if *b != nil {
			*g.bitmaps()[i] = withBits(*b, rows, *other.bitmaps()[i])
		}
	}
	if f.Lower != nil {
		g.Lower = withValues(mem, f.Lower, rows, other.Lower)
		g.Upper = withValues(mem, f.Upper, rows, other.Upper)
	}
	return g
}

func withBits(b []uint64, rows []int, other []uint64) []uint64 {
	b = slices.Clone(b)
	for i, row := range rows {
		bitset.Clear(b, row)
		bitset.SetIf(b, row, IsSet(other, i))
	}
	return b
}

// withValues copies bounds without their nulls, and replaces the given rows by the elements of other.
func withValues(mem memory.Allocator, a arrow.Array, rows []int, other arrow.Array) arrow.Array {
	switch a.DataType().ID() {
	case arrow.BOOL:
		return booleanArray(mem, withBits(trueRows(a), rows, trueRows(other)), a.Len())
	case arrow.STRING, arrow.BINARY:
		texts := textsOf(other)
		return withTexts(mem, a, rows, texts.at)
	}
	width := a.DataType().(arrow.FixedWidthDataType).Bytes()
	bytesOf := func(a arrow.Array) []byte { return a.Data().Buffers()[1].Bytes()[a.Data().Offset()*width:] }
	result := unfilledArray(mem, a.DataType(), a.Len())
	to, from := bytesOf(result), bytesOf(other)
	copy(to, bytesOf(a))
	for i, row := range rows {
		copy(to[row*width:], from[i*width:(i+1)*width])
	}
	return result
}

// withTexts is withValues for strings. It copies those between the given rows in one piece.
func withTexts(mem memory.Allocator, a arrow.Array, rows []int, other func(i int) string) arrow.Array {
	from := textsOf(a)
	size := int(from.offsets[a.Len()] - from.offsets[0])
	for i, row := range rows {
		size += len(other(i)) - len(from.at(row))
	}
	offsets := newBuffer(mem, (a.Len()+1)*arrow.Int32SizeBytes)
	data := newBuffer(mem, size)
	starts := arrow.GetData[int32](offsets.Bytes())[:0]
	to := data.Bytes()[:0]
	copyUpTo := func(row int) { // also sets the start of that row
		run := from.offsets[len(starts) : row+1]
		for _, start := range run {
			starts = append(starts, start-run[0]+int32(len(to)))
		}
		to = append(to, from.data[run[0]:from.offsets[row]]...)
	}
	for i, row := range rows {
		copyUpTo(row)
		to = append(to, other(i)...)
	}
	copyUpTo(a.Len())
	return newArray(a.DataType(), a.Len(), offsets, data)
}
