package bounds

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
)

// A partition column has few distinct values. So it keeps each once, and takes two bytes for a file.

const (
	// maxEntries keeps the entries, which a scan tests for each batch, a small share of the files.
	maxEntries = colstats.MaxBatchLen / 4
	// maxEntryBytes ensures that the bounds of a million files, without codes, fit Arrow's offsets.
	maxEntryBytes = 256
)

// An entry is all that is known about a column in a file.
type entry struct {
	lower, upper                     string // as bytes
	bounded, noNull, allNull, mayNaN bool
}

func entryOf(f *colstats.Facts, row int) entry {
	e := entry{
		bounded: colstats.IsSet(f.Bounded, row),
		noNull:  colstats.IsSet(f.NoNull, row),
		allNull: colstats.IsSet(f.AllNull, row),
		mayNaN:  colstats.IsSet(f.MayNaN, row),
	}
	if f.Lower != nil {
		e.lower = bytesAt(f.Lower, row)
		e.upper = bytesAt(f.Upper, row)
	}
	return e
}

// bytesAt returns a copy of a bound that isn't a boolean.
func bytesAt(a arrow.Array, row int) string {
	switch a := a.(type) {
	case *array.String:
		return strings.Clone(a.Value(row))
	case *array.Binary:
		return string(a.Value(row))
	}
	width := a.DataType().(arrow.FixedWidthDataType).Bytes()
	return string(a.Data().Buffers()[1].Bytes()[(a.Data().Offset()+row)*width:][:width])
}

// appendCodes is like Append. It returns false, and appends no file, if the batch doesn't suit a column with codes.
func (b *Builder) appendCodes(batch *colstats.Encoded, from, to int) bool {
	if batch.Codes == nil {
		return false
	}
	own := make([]uint16, batch.Len)
	sizes := make([]int64, batch.Len)
	for row := range own {
		e := entryOf(&batch.Entries, row)
		code, ok := b.codeOf[e]
		if !ok {
			if b.c.n == maxEntries || max(len(e.lower), len(e.upper)) > maxEntryBytes {
				return false
			}
			code = uint16(b.c.n)
			b.codeOf[e] = code
			b.appendRows(&batch.Entries, row, row+1)
		}
		own[row] = code
		sizes[row] = int64(len(e.lower) + len(e.upper))
	}
	codes := slices.Grow(b.codes, max(to-from, b.room-len(b.codes)))
	for _, code := range batch.Codes[from:to] {
		codes = append(codes, own[code])
		b.c.expandedBytes += sizes[code]
	}
	b.codes = codes
	return true
}

// dropCodes gives each file so far a row of its own.
func (b *Builder) dropCodes() {
	switch {
	case b.codeOf == nil:
	case len(b.codes) == 0:
		b.reset(b.room)
	default:
		b.c = *b.column().withoutCodes()
	}
	b.codes, b.codeOf = nil, nil
}

// column returns the files so far. It shares their memory.
func (b *Builder) column() *Column {
	c := b.c
	if b.codeOf != nil {
		c.entries = c.n
		c.n = len(b.codes)
		c.codes = trimmed(b.codes)
	}
	return &c
}

func (c *Column) withoutCodes() *Column {
	if c.codes == nil {
		return c
	}
	files := make([]int32, c.n)
	for i := range files {
		files[i] = int32(i)
	}
	return c.take(files)
}

// rows returns the length of the column's bounds and bitmaps.
func (c *Column) rows() int {
	if c.codes == nil {
		return c.n
	}
	return c.entries
}

// row returns the position of a file in the column's bounds and bitmaps.
func (c *Column) row(file int) int {
	if c.codes == nil {
		return file
	}
	return int(c.codes[file])
}

// reordered is like take, but keeps the codes.
func (c *Column) reordered(files []int32) *Column {
	if c.codes == nil {
		return c.take(files)
	}
	taken := *c
	taken.n = len(files)
	taken.codes = make([]uint16, len(files))
	for i, file := range files {
		taken.codes[i] = c.codes[file]
	}
	return &taken
}
