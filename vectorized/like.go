package vectorized

import (
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
)

// A likePattern describes the range of strings that match a LIKE pattern or the argument of startswith.
type likePattern struct {
	prefix string
	starts valueSet // the strings that start with prefix
	open   bool     // all strings that start with prefix match
	whole  bool     // only prefix itself matches
}

// prefixPattern returns the pattern for startswith.
func prefixPattern(prefix string) *likePattern {
	p := &likePattern{prefix: prefix, open: true}
	p.starts = valueSet{lo: predicate.StringOf(prefix), hasLo: true}
	if end, ok := afterPrefix(prefix); ok {
		p.starts.hi = predicate.StringOf(end)
		p.starts.hasHi = true
		p.starts.open = true
	}
	return p
}

// parseLike parses a LIKE pattern. It returns nil if Spark rejects the pattern, or if it is not valid UTF-8.
func parseLike(pattern string, escape rune) *likePattern {
	var like sqltext.Like
	if !utf8.ValidString(pattern) || like.Parse(pattern, escape) != nil {
		return nil
	}
	p := prefixPattern(like.Prefix())
	p.open, p.whole = like.IsPrefix(), like.IsLiteral()
	return p
}

// match evaluates "x LIKE p" for all values in x.
func (p *likePattern) match(x *valueSet) tri {
	r := triIf(x.null, canNull)
	switch {
	case x.empty:
		return r
	case p.whole:
		literal := pointSet(p.starts.lo)
		return r | compareRanges(predicate.EQ, x, &literal)
	case p.prefix == "" && p.open:
		return r | canTrue
	}
	if mayReach(x, &p.starts) && mayReach(&p.starts, x) {
		r |= canTrue
	}
	if !p.open || !p.covers(x) {
		r |= canFalse
	}
	return r
}

// covers reports whether all values in x start with the prefix.
func (p *likePattern) covers(x *valueSet) bool {
	if !x.hasLo || x.lo.Compare(p.starts.lo) < 0 {
		return false
	}
	if !p.starts.hasHi {
		return true
	}
	if !x.hasHi {
		return false
	}
	c := x.hi.Compare(p.starts.hi)
	return c < 0 || c == 0 && x.open
}
