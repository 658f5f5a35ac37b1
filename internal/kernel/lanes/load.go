package lanes

import (
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

// This file fills lanes from Arrow arrays.

// loadFiles loads what is known about a column in some files.
func (r *register) loadFiles(c *colstats.Encoded, at span) {
	f := &c.Entries
	var codes []uint16
	if c.Codes != nil {
		codes = c.Codes[at.first:][:at.n]
	}
	r.null = ^marked(f.NoNull, codes, at)
	r.empty = marked(f.AllNull, codes, at)
	var bounded uint64
	if f.Lower != nil {
		bounded = marked(f.Bounded, codes, at) &^ r.empty
	}
	r.loosen(^(bounded | r.empty), r.null)
	if bounded == 0 {
		return
	}
	r.nan |= marked(f.MayNaN, codes, at) & bounded
	r.doubt = r.lower.load(f.Lower, codes, at) & bounded
	if f.Lower != f.Upper || r.lower.form == floatForm && !f.ExactZero {
		r.upper.reset(r.lower.form)
		r.hi = &r.upper.vector
		r.doubt |= r.upper.load(f.Upper, codes, at) & bounded
	}
}

// marked returns the lanes whose entries are set in a bitmap. Without codes, each file is an entry.
func marked(bitmap []uint64, codes []uint16, at span) (found uint64) {
	if codes == nil || bitmap == nil {
		return bitset.Word(bitmap, at.first/width)
	}
	for i, code := range codes {
		found |= bitmap[code/64] >> (code % 64) & 1 << (i % width)
	}
	return found
}

// loadRows loads the values of a column in some rows.
func (r *register) loadRows(values arrow.Array, at span) {
	if validity := values.NullBitmapBytes(); len(validity) > 0 {
		r.null = ^bitset.Load(validity, values.Data().Offset()+at.first)
	}
	r.empty = r.null
	r.doubt = r.lower.load(values, nil, at) &^ r.null
}

// load fills a buffer that was just reset. It returns the lanes whose values it can't hold.
func (b *buffer) load(values arrow.Array, codes []uint16, at span) (doubt uint64) {
	if b.form != formOfArray(values) { // such as booleans that only say which values are NULL
		return allLanes
	}
	switch a := values.(type) {
	case *array.Boolean:
		b.loadBits(a, codes, at)
	case *array.Int8:
		convert(b.ints, a.Values(), codes, at, convertAll)
	case *array.Int16:
		convert(b.ints, a.Values(), codes, at, convertAll)
	case *array.Int32:
		convert(b.ints, a.Values(), codes, at, fast.widen)
	case *array.Date32:
		convert(b.ints, reinterpret[int32](a.Values()), codes, at, fast.widen)
	case *array.Int64:
		b.ints = borrow(b.ints, a.Values(), codes, at)
	case *array.Timestamp:
		b.ints = borrow(b.ints, reinterpret[int64](a.Values()), codes, at)
	case *array.Decimal64:
		b.ints = borrow(b.ints, reinterpret[int64](a.Values()), codes, at)
	case *array.Decimal128:
		b.loadDecimals(a.Values(), codes, at)
	case *array.Float32:
		convert(b.floats, a.Values(), codes, at, convertAll)
		return fast.notFinite(b.floats)
	case *array.Float64:
		b.floats = borrow(b.floats, a.Values(), codes, at)
		return fast.notFinite(b.floats)
	case *array.String:
		b.loadTexts(a.ValueOffsets(), a.Data().Buffers()[2], codes, at)
	case *array.Binary:
		b.loadTexts(a.ValueOffsets(), a.Data().Buffers()[2], codes, at)
	default:
		return allLanes
	}
	return 0
}

func formOfArray(values arrow.Array) form {
	switch values.(type) {
	case *array.Boolean:
		return bitForm
	case *array.Decimal64, *array.Decimal128:
		return decimalForm
	case *array.Float32, *array.Float64:
		return floatForm
	case *array.String, *array.Binary:
		return textForm
	}
	return intForm
}

// reinterpret returns a slice as one of the underlying type of its elements.
func reinterpret[D, S ~int32 | ~int64](s []S) []D {
	return unsafe.Slice((*D)(unsafe.Pointer(unsafe.SliceData(s))), len(s))
}

type number interface {
	int8 | int16 | int32 | int64 | float32 | float64
}

// convert loads entries. all is faster if they fill all lanes.
func convert[D, S number](dst *[width]D, entries []S, codes []uint16, at span, all func(*[width]D, *[width]S)) {
	switch {
	case codes != nil:
		for i, code := range codes {
			dst[i%width] = D(entries[code])
		}
	case at.n == width:
		all(dst, (*[width]S)(entries[at.first:]))
	default:
		for i, v := range entries[at.first:][:at.n] {
			dst[i%width] = D(v)
		}
	}
}

// borrow returns the entries themselves if they fill all lanes. Otherwise it copies them to dst.
func borrow[T int64 | float64](dst *[width]T, entries []T, codes []uint16, at span) *[width]T {
	if codes == nil && at.n == width {
		return (*[width]T)(entries[at.first:])
	}
	convert(dst, entries, codes, at, nil)
	return dst
}

// entry returns the entry of lane i.
func entry(codes []uint16, at span, i int) int {
	if codes == nil {
		return at.first + i
	}
	return int(codes[i])
}

func (b *buffer) loadBits(values *array.Boolean, codes []uint16, at span) {
	if codes == nil {
		b.bits = bitset.Load(values.Data().Buffers()[1].Bytes(), values.Offset()+at.first)
		return
	}
	for i, code := range codes {
		b.bits |= b2u(values.Value(int(code))) << i
	}
}

func (b *buffer) loadDecimals(entries []decimal128.Num, codes []uint16, at span) {
	if codes == nil && at.n == width && fast.narrow(b.ints, (*[width]decimal128.Num)(entries[at.first:])) {
		return
	}
	for i := range at.n {
		b.setDecimal(i, entries[entry(codes, at, i)])
	}
}

func (b *buffer) loadTexts(offsets []int32, data *memory.Buffer, codes []uint16, at span) {
	var all string
	if data != nil {
		all = asString(data.Bytes())
	}
	if codes != nil {
		b.ascii = true
		for i, code := range codes {
			text := all[offsets[code]:offsets[int(code)+1]]
			b.texts[i%width] = text
			b.ascii = b.ascii && sqltext.IsASCII(text)
		}
		return
	}
	offsets = offsets[at.first:][:at.n+1]
	texts, start := b.texts[:at.n], offsets[0]
	b.loaded = joinedTexts{all: all[start:offsets[at.n]], offsets: offsets}
	b.joined = &b.loaded
	b.ascii = sqltext.IsASCII(b.loaded.all)
	for i, end := range offsets[1:][:len(texts)] {
		texts[i] = all[start:end]
		start = end
	}
}
