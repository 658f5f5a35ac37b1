package colstats

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// Texts are parsed file by file, into cells. This file turns the cells into columns.

// collect turns the cells of up to 64 rows into evidence. from is a multiple of 64.
func (r *reader) collect(from, n int) {
	var known [64]uint8
	var nulls [64]int64
	for i := range r.columns {
		c := &r.columns[i]
		if c.idle {
			continue
		}
		for j := range n {
			x := c.cell(from + j)
			known[j] = x.known
			nulls[j] = x.nulls
			if c.class == integers || c.class == floats {
				c.bounds[minimum][from+j] = x.bounds[minimum]
				c.bounds[maximum][from+j] = x.bounds[maximum]
			}
		}
		c.words[from/64] = evidenceWord{
			has:        [2]uint64{flagged(&known, n, hasLower), flagged(&known, n, hasUpper)},
			exact:      [2]uint64{flagged(&known, n, exactLower), flagged(&known, n, exactUpper)},
			other:      flagged(&known, n, hasOther),
			isNull:     flagged(&known, n, isNull),
			maybeNull:  flagged(&known, n, maybeNull),
			countWords: compareCounts(nulls[:n], r.records[from:from+n]),
		}
	}
}

// flagged marks those of n cells that have a flag.
func flagged(known *[64]uint8, n int, flag uint64) (rows uint64) {
	const (
		lowestBits = 0x0101_0101_0101_0101
		gather     = 0x0102_0408_1020_4080 // this factor moves the lowest bit of byte i to bit 56+i
	)
	for i := 0; i < n; i += 8 {
		eight := binary.LittleEndian.Uint64(known[i:]) / flag & lowestBits
		rows |= eight * gather >> 56 << i
	}
	return rows
}

// facts returns what n rows prove about each column that isn't idle. The next row to begin is row 0.
func (r *reader) facts(mem memory.Allocator, n int) []*Encoded {
	for ; r.collected < n; r.collected += 64 {
		r.collect(r.collected, min(64, n-r.collected))
	}
	r.collected = 0
	facts := make([]*Encoded, len(r.columns))
	for i := range r.columns {
		c := &r.columns[i]
		if c.idle {
			continue
		}
		e := evidence{n: n, words: c.words[:(n+63)/64], mem: mem}
		if c.class != noBounds {
			e.bounds = [2]arrow.Array{c.array(mem, minimum, n), c.array(mem, maximum, n)}
		}
		facts[i] = r.conclude(c, &e)
	}
	return facts
}

// array makes an Arrow array of one side of the bounds of n rows.
func (c *columnBuilder) array(mem memory.Allocator, s side, n int) arrow.Array {
	switch c.class {
	case decimals:
		return fixedArray(mem, c.arrow, c.bounds128[s][:n])
	case texts:
		return c.texts[s].array(mem, c.arrow, n)
	}
	values := c.bounds[s][:n]
	if c.arrow.ID() == arrow.BOOL {
		truth := bitset.New(n)
		for i, v := range values {
			bitset.SetIf(truth, i, v == 1)
		}
		return booleanArray(mem, truth, n)
	}
	a := unfilledArray(mem, c.arrow, n)
	store(a, 0, values)
	return a
}
