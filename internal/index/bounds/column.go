package bounds

import (
	"math"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// A Column has what [colstats.Facts] have, for more files than a batch. It is a chunk of a [Chunked].
type Column struct {
	n            int
	lower, upper *values // nil without bounds; the same pointer if they are equal, as for partition values
	exactZero    bool

	bounded, noNull, allNull, mayNaN bitmap

	// codes is nil unless files share entries, as in [colstats.Encoded]. The fields above are then by entry, except n.
	codes         []uint16
	entries       int
	expandedBytes int64 // of the bounds if each file had its own; 0 without codes

	keys  []*colstats.Keys // for each batch of the rows; nil for types without keys, and for temporary columns
	whole *colstats.Facts  // of a column that is too short for a tree, and so is always scanned; otherwise nil
}

// Bytes returns how much memory the column takes.
func (c *Column) Bytes() int64 {
	words := cap(c.bounded) + cap(c.noNull) + cap(c.allNull) + cap(c.mayNaN)
	bytes := 8*int64(words) + 2*int64(cap(c.codes))
	if c.lower != nil {
		bytes += c.lower.bytes()
	}
	if c.upper != c.lower {
		bytes += c.upper.bytes()
	}
	if c.keys != nil {
		bytes += c.lower.keyBytes(c.rows())
	}
	if c.keys != nil && c.upper != c.lower {
		bytes += c.upper.keyBytes(c.rows())
	}
	return bytes
}

// take returns the facts about the given files, in the given order.
func (c *Column) take(files []int32) *Column {
	if c.codes != nil {
		entries := make([]int32, len(files))
		for i, file := range files {
			entries[i] = int32(c.codes[file])
		}
		files = entries
	}
	taken := &Column{
		n:         len(files),
		exactZero: c.exactZero,
		bounded:   c.bounded.take(files),
		noNull:    c.noNull.take(files),
		allNull:   c.allNull.take(files),
		mayNaN:    c.mayNaN.take(files),
	}
	if c.lower != nil {
		taken.lower = c.lower.take(files)
		taken.upper = taken.lower
	}
	if c.upper != c.lower {
		taken.upper = c.upper.take(files)
	}
	return taken
}

// facts returns the facts about one batch of the files: from is a multiple of [colstats.MaxBatchLen]. With codes,
// it returns all entries.
func (c *Column) facts(from, to int) colstats.Facts {
	if c.whole != nil {
		return *c.whole
	}
	if c.codes != nil {
		from, to = 0, c.entries
	}
	f := colstats.Facts{
		ExactZero: c.exactZero,
		Bounded:   c.bounded.slice(from, to),
		NoNull:    c.noNull.slice(from, to),
		AllNull:   c.allNull.slice(from, to),
		MayNaN:    c.mayNaN.slice(from, to),
	}
	if c.lower == nil {
		return f
	}
	f.Lower = c.lower.array(from, to)
	f.Upper = f.Lower
	if c.upper != c.lower {
		f.Upper = c.upper.array(from, to)
	}
	return f
}

// A Builder copies the facts of batches into a column.
type Builder struct {
	// MaxBytes limits the bounds that one call of Append may make out of the codes of earlier files.
	MaxBytes int64

	c      Column
	demand colstats.Demand
	room   int // for files

	// While the builder has codes, c has the entries.
	codes  []uint16
	codeOf map[entry]uint16 // nil without codes
}

// NewBuilder returns a builder for the facts of a demand, with room for n files.
func NewBuilder(d colstats.Demand, n int) *Builder {
	b := &Builder{MaxBytes: math.MaxInt64, demand: d, room: n}
	if d.Column.Partition && d.Bounds && d.Column.Type.Kind != schema.Boolean {
		b.codeOf = map[entry]uint16{}
		n = 0
	}
	b.reset(n)
	return b
}

// reset empties b.c, and makes room for n rows.
func (b *Builder) reset(n int) {
	b.c = Column{exactZero: true}
	if typ, ordered := colstats.ArrowType(b.demand.Column.Type); b.demand.Bounds && ordered {
		b.c.lower = newValues(typ, n)
		b.c.upper = newValues(typ, n)
	}
}

// Append appends the facts about a range of a batch's files. It returns false if the bounds then exceed what Arrow's
// offsets can address, or MaxBytes. The builder must not be used after that.
func (b *Builder) Append(e *colstats.Encoded, from, to int) bool {
	if b.codeOf != nil && b.appendCodes(e, from, to) {
		return true
	}
	if b.c.expandedBytes > b.MaxBytes {
		return false
	}
	b.dropCodes()
	return b.appendRows(e.Facts(), from, to)
}

// AppendFiles is like Append, for some files of a column that has at least the facts of the builder's demand.
func (b *Builder) AppendFiles(c *Column, files []int32) bool {
	b.dropCodes()
	f := c.take(files).facts(0, len(files))
	if b.c.lower == nil {
		f.Bounded = nil
	}
	return b.appendRows(&f, 0, len(files))
}

func (b *Builder) appendRows(f *colstats.Facts, from, to int) bool {
	c := &b.c
	c.exactZero = c.exactZero && f.ExactZero
	c.bounded = c.bounded.appendRange(c.n, f.Bounded, from, to)
	c.noNull = c.noNull.appendRange(c.n, f.NoNull, from, to)
	c.allNull = c.allNull.appendRange(c.n, f.AllNull, from, to)
	c.mayNaN = c.mayNaN.appendRange(c.n, f.MayNaN, from, to)
	c.n += to - from
	if c.lower == nil {
		return true
	}
	c.lower.appendArray(f.Lower, from, to)
	c.upper.appendArray(f.Upper, from, to)
	return max(len(c.lower.data), len(c.upper.data)) < math.MaxInt32
}

// Bytes returns about how much memory the column would take now.
func (b *Builder) Bytes() int64 {
	const bitmaps = 4
	bytes := bitmaps*int64(b.c.n)/8 + 2*int64(len(b.codes))
	if b.c.lower != nil {
		bytes += b.c.lower.usedBytes() + b.c.upper.usedBytes() + 2*b.c.lower.keyBytes(b.c.n)
	}
	return bytes
}

// Column returns the column. The builder must not be used afterwards.
func (b *Builder) Column() *Column {
	if len(b.codes) < minTreeFiles {
		b.dropCodes()
	}
	c := b.column()
	c.bounded = c.bounded.trimmed()
	c.noNull = c.noNull.trimmed()
	c.allNull = c.allNull.trimmed()
	c.mayNaN = c.mayNaN.trimmed()
	if c.bounded == nil {
		c.lower, c.upper = nil, nil
	}
	if c.lower != nil {
		if c.lower.equal(c.upper) {
			c.upper = c.lower
		}
		c.lower.trim()
		c.upper.trim()
	}
	c.prepareScans()
	return c
}

// prepareScans makes what each scan of the whole column would make.
func (c *Column) prepareScans() {
	if c.n < minTreeFiles {
		c.whole = new(c.facts(0, c.n))
	}
	c.makeKeys()
}
