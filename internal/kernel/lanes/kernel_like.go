package lanes

import (
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
)

// like returns the kernel of LIKE or ILIKE, or nil.
func (f *function) like(e *predicate.Like) kernel {
	pattern, isConstant := f.args[1].literal()
	switch {
	case !isConstant && e.Fold, !utf8.ValidString(pattern.S):
		return nil
	case !isConstant:
		return validOnly(func(c *call) uint64 { return c.likeEach(e.Escape) })
	case e.Fold:
		folded := lowerCase.append([]byte{}, constant(pattern).lo, 0)
		if folded == nil {
			return nil
		}
		pattern.S = string(folded)
	}
	like := new(sqltext.Like)
	switch {
	case like.Parse(pattern.S, e.Escape) != nil:
		return nil
	case e.Fold:
		return func(c *call) uint64 { return c.likeInLowerCase(like) }
	}
	infix, suffices := like.Infix()
	return validOnly(func(c *call) uint64 {
		candidates, exact := c.args[0].mayContain(infix, c.need)
		if exact && suffices {
			c.out.bits = candidates
		} else {
			c.out.bits = matchLike(like, c.args[0].texts, candidates)
		}
		return 0
	})
}

func matchLike(like *sqltext.Like, texts *[width]string, some uint64) (yes uint64) {
	for i := range bitset.EachBit(some) {
		yes |= b2u(like.Match(texts[i])) << i
	}
	return yes
}

// likeEach parses the pattern of each lane.
func (c *call) likeEach(escape rune) (declined uint64) {
	for i := range bitset.EachBit(c.need) {
		if c.like.Parse(c.args[1].texts[i], escape) != nil {
			declined |= 1 << i
		} else {
			c.out.bits |= b2u(c.like.Match(c.args[0].texts[i])) << i
		}
	}
	return declined
}

// likeInLowerCase uses the arena of the result, which has no texts of its own.
func (c *call) likeInLowerCase(like *sqltext.Like) (declined uint64) {
	for i := range bitset.EachBit(c.need) {
		folded := lowerCase.append(c.out.room()[:0], c.args[0], i)
		if folded == nil {
			declined |= 1 << i
			continue
		}
		c.out.arena = folded
		c.out.bits |= b2u(like.Match(asString(folded))) << i
	}
	return declined
}
