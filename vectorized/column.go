package vectorized

import (
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
)

// A column is what a run knows about one column of its batch. Kernels work on the entries. Without codes, these are
// the files.
type column struct {
	*colstats.Encoded          // nil if the layout lacks the column
	lower, upper      bound    // see bounds
	doubt             []uint64 // of a computed operand: the files whose facts only the scalar evaluator knows
}

// entry returns the entry of a file.
func (c *column) entry(file int) int {
	if c.Codes == nil {
		return file
	}
	return int(c.Codes[file])
}

// marked returns those of some of the 64 files from first on whose entries are set in a bitmap.
func (c *column) marked(bitmap []uint64, first int, files uint64) (marked uint64) {
	if c.Codes == nil || bitmap == nil {
		return files & bitset.Word(bitmap, first/64)
	}
	for i := range bitset.EachBit(files) {
		code := c.Codes[first+i]
		marked |= bitmap[code/64] >> (code % 64) & 1 << i
	}
	return marked
}

// valueSet returns what is proven about the values in one file. Its strings are never in memory that is reused, because
// errors and caches may keep them.
func (c *column) valueSet(file int) valueSet {
	if c.Codes == nil {
		return valueSetOf(c.Facts(), file)
	}
	return valueSetOf(&c.Entries, int(c.Codes[file]))
}

// valueSetOf returns what the facts prove about the values of a column in one file.
func valueSetOf(f *colstats.Facts, file int) valueSet {
	t := f.Column.Type
	s := valueSet{
		null:  !colstats.IsSet(f.NoNull, file),
		empty: colstats.IsSet(f.AllNull, file),
		nan:   colstats.IsSet(f.MayNaN, file),
	}
	if !colstats.IsSet(f.Bounded, file) || f.Lower == nil {
		s.nan = isFloat(t)
		return s
	}
	s.lo, s.hi = cell.At(f.Lower, t, file), cell.At(f.Upper, t, file)
	s.hasLo, s.hasHi = true, true
	s.exact = s.lo.Compare(s.hi) == 0 && !(isFloat(t) && s.lo.F == 0 && !f.ExactZero)
	return s
}

// bounds returns the bounds of the entries, which must have some.
func (c *column) bounds() (lower, upper *bound) {
	if c.lower.Array == nil {
		c.lower, c.upper = boundOf(c.Entries.Lower), boundOf(c.Entries.Upper)
		if k := c.Keys(); k != nil {
			c.lower.scale, c.lower.keys = k, k.Lower
			c.upper.scale, c.upper.keys = k, k.Upper
		}
	}
	return &c.lower, &c.upper
}

// A bound is the lower or the upper bound of a column in all entries.
type bound struct {
	arrow.Array
	keys  []int64        // of strings and decimals, or the values of 64-bit integers; otherwise nil
	scale *colstats.Keys // nil for types whose keys are exact

	offsets  []int32          // of strings in data
	data     []byte           // of strings and numbers
	decimals []decimal128.Num // nil if they have 64 bits, and so equal their keys
}

func boundOf(a arrow.Array) bound {
	b := bound{Array: a}
	switch d := a.Data(); d.DataType().ID() {
	case arrow.INT8, arrow.INT16, arrow.INT32, arrow.DATE32, arrow.FLOAT32, arrow.FLOAT64:
		b.data = d.Buffers()[1].Bytes()[d.Offset()*d.DataType().(arrow.FixedWidthDataType).Bytes():]
	case arrow.INT64, arrow.TIMESTAMP:
		b.keys = arrow.GetValues[int64](d, 1)
		b.data = arrow.GetBytes(b.keys)
	case arrow.DECIMAL128:
		b.decimals = arrow.GetValues[decimal128.Num](d, 1)
	case arrow.STRING, arrow.BINARY:
		b.offsets = arrow.GetOffsets[int32](d, 1)
		if data := d.Buffers()[2]; data != nil {
			b.data = data.Bytes()
		}
	}
	return b
}

// text returns a string without copying it. The caller must not keep it.
func (b *bound) text(entry int) string {
	text := b.data[b.offsets[entry]:b.offsets[entry+1]]
	return unsafe.String(unsafe.SliceData(text), len(text))
}

func (b *bound) decimal(entry int) decimal128.Num {
	if b.decimals == nil {
		return decimal128.FromI64(b.keys[entry])
	}
	return b.decimals[entry]
}

// keysOf returns numbers that sort like the entries lo … hi-1. Exact keys are those of package boxes. It may use spare.
func (b *bound) keysOf(spare []int64, lo, hi int) []int64 {
	if b.keys != nil {
		return b.keys[lo:hi]
	}
	switch b.DataType().ID() {
	case arrow.INT8:
		return integerKeys(spare, values[int8](b, lo, hi))
	case arrow.INT16:
		return integerKeys(spare, values[int16](b, lo, hi))
	case arrow.FLOAT32:
		return floatKeys(spare, values[float32](b, lo, hi))
	case arrow.FLOAT64:
		return floatKeys(spare, values[float64](b, lo, hi))
	}
	return integerKeys(spare, values[int32](b, lo, hi))
}

func integerKeys[T int8 | int16 | int32](dst []int64, values []T) []int64 {
	for i, v := range values {
		dst[i] = int64(v)
	}
	return dst[:len(values)]
}

func floatKeys[T float32 | float64](dst []int64, values []T) []int64 {
	for i, v := range values {
		dst[i] = boxes.FloatKey(float64(v))
	}
	return dst[:len(values)]
}
