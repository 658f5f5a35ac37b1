package rowfile

import "slices"

// After a failed trial, inference skips the blocks of CSV that the trial has verified, except the sample. That limits
// the cost of a late failure.
//
// These blocks precede all other values, and have no errors. Their values have only kinds that the sample has, or
// integers beside fractions, or dates beside local times. [guess.decide] never tells these pairs apart, and takes no
// example from these blocks. So only its rules that count values can miss them: see missesSkipped.

// A blockID identifies a block in all passes over a source.
type blockID struct{ lines, bytes int }

func (b *block) id() blockID { return blockID{b.lines, len(b.text)} }

// markVerified records a block of d whose rows were all converted. t may be nil.
func (t *trial) markVerified(d *csvDecoder, b *block) {
	isSample := b.lines == d.lines
	if t.verifies() && !isSample && d.totals == 0 { // inference must count the rows of totals
		t.verified[b.id()] = true
	}
}

// skips reports whether inference may skip a block. t may be nil.
func (t *trial) skips(b *block) bool { return t != nil && t.verified[b.id()] }

// missesSkipped reports whether the skipped values may change a type or a note. They may outnumber the unusual dates or
// the texts of their column. t may be nil.
func (t *trial) missesSkipped(c *columns) bool {
	return t != nil && len(t.verified) > 0 && slices.ContainsFunc(c.list, func(found *column) bool {
		g := found.guess
		return t.presumed[found.Name] && (g.counts[unusualDate] > 0 || !g.textsAreFew())
	})
}
