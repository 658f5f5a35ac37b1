package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// If files share the entries of a column (see [colstats.Encoded]), each entry is evaluated once for the whole batch.
// A file then costs only the lookup of its code.

// allBits is for one chunk, and must not be modified.
var allBits = slices.Repeat([]uint64{^uint64(0)}, chunkWords)

// testEntries sets g.entries to the entries of a column that may give the answer of a test.
func (r *execution) testEntries(q *test, c *column, g *register) {
	g.entries.Reset(c.Len)
	for lo := 0; lo < c.Len; lo += chunkFiles {
		hi := min(lo+chunkFiles, c.Len)
		passing := g.bits[:(hi-lo+63)/64] // no chunk of the batch has used them yet
		q.setBits(passing, allBits[:len(passing)], r.spare[:], c, g, lo, hi)
		passing[len(passing)-1] &= bitset.Mask(len(passing)-1, hi-lo)
		for entry := range bitset.Each(passing) {
			g.entries.Add(lo + entry)
		}
	}
}
