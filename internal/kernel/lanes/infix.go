package lanes

import (
	"strings"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// Searching a short text is mostly the cost of the call, and of mispredicted branches. So the texts of all lanes are
// searched as one.

const (
	// maxJoinedBytes limits the texts of all lanes. Longer ones are searched as fast one by one.
	maxJoinedBytes = 256 * width
	// maxInfixBytes is how much of an infix is compared. Each byte takes a pass, and more would exclude few lanes.
	maxInfixBytes = 8
)

// mayContain returns those of some lanes whose text may contain an infix. exact says that they all do.
func (v *vector) mayContain(infix string, some uint64) (found uint64, exact bool) {
	if v.joined == nil || infix == "" || len(v.joined.all) > maxJoinedBytes {
		return some, false
	}
	text, offsets := v.joined.all, v.joined.offsets
	var buffer [maxJoinedBytes / 64]uint64
	starts := buffer[:(len(text)+63)/64]
	head := infix[:min(len(infix), maxInfixBytes)]
	markInfix(starts, text, head)
	lane := -1
	end := 0 // of the lane's text
	for at := range bitset.Each(starts) {
		for end <= at {
			lane++
			end = int(offsets[lane+1] - offsets[0])
		}
		found |= b2u(at+len(infix) <= end) << lane
	}
	return found & some, head == infix
}

// markInfixFrom sets the bits of the positions in a text at which an infix begins, from one position on.
func markInfixFrom(starts []uint64, text, infix string, at int) {
	for ; ; at++ {
		next := strings.Index(text[at:], infix)
		if next < 0 {
			return
		}
		at += next
		bitset.Set(starts, at)
	}
}
