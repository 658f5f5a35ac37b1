package bounds

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
)

// A string partition has few distinct values. So its column keeps each once, and takes two bytes for a file.

const (
	// maxEntries keeps the entries, which a scan tests for each batch, a small share of the files.
	maxEntries = colstats.MaxBatchLen / 4
	// maxEntryBytes ensures that the bounds of a million files, without codes, fit Arrow's offsets.
	maxEntryBytes = 256
)

// An entry is all that is known about a string column in a file.
type entry struct {
	lower, upper             string
	bounded, noNull, allNull bool
}

func entryOf(f *colstats.Facts, row int) entry {
	e := entry{
		bounded: colstats.IsSet(f.Bounded, row),
		noNull:  colstats.IsSet(f.NoNull, row),
		allNull: colstats.IsSet(f.AllNull, row),
	}
	if f.Lower != nil {
		e.lower = f.Lower.(*array.String).Value(row)
		e.upper = f.Upper.(*array.String).Value(row)
	}
	return e
}

// appendCodes is like Append. It returns false, and appends no file, if the batch doesn't suit a column with codes.
func (b *Builder) appendCodes(batch *colstats.Encoded, from, to int) bool {
	if batch.Codes == nil {
		return false
	}
	own := make([]uint16, batch.Len)
	for row := range own {
		e := entryOf(&batch.Entries, row)
		code, ok := b.codeOf[e]
		if !ok {
			if b.c.n == maxEntries || max(len(e.lower), len(e.upper)) > maxEntryBytes {
				return false
			}
			code = uint16(b.c.n)
			e.lower, e.upper = strings.Clone(e.lower), strings.Clone(e.upper)
			b.codeOf[e] = code
			b.appendRows(&batch.Entries, row, row+1)
		}
		own[row] = code
	}
	codes := slices.Grow(b.codes, max(to-from, b.room-len(b.codes)))
	for _, code := range batch.Codes[from:to] {
		codes = append(codes, own[code])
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
