package jsonindex

import (
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// An Index is the structural index of one text. The zero value is ready to use. It takes about twice the memory of
// its longest text, and isn't safe for concurrent use.
type Index struct {
	quote  byte
	blocks []block // the last one has at least one byte beyond the text
}

// Build indexes a text, and checks all of it except the nesting of its braces. It returns false if the text is invalid,
// or has a form that the index doesn't cover.
//
// With [jsonscan.Escaped] quotes, s begins inside a JSON string, and the text ends where that string does.
func (x *Index) Build(s []byte, quote byte) bool {
	n := len(s)/blockBytes + 1
	x.blocks = slices.Grow(x.blocks[:0], n)[:n]
	x.quote = quote
	ascii := classify(x.blocks, s, allClasses)

	var end int
	if quote == jsonscan.Plain {
		end = findEscapes(x.blocks, s)
	} else {
		end = findInnerEscapes(x.blocks, s)
	}
	if end < 0 {
		return false
	}
	s = s[:end]
	x.blocks = x.blocks[:end/blockBytes+1]
	x.blocks[end/blockBytes].pad(end % blockBytes)
	return findStrings(x.blocks) && checkGrammar(x.blocks) && checkScalars(x.blocks, s) && (ascii || utf8.Valid(s))
}

// pad makes the bytes from n on count as spaces. The classes of numbers can stay: they count only within scalars.
func (b *block) pad(n int) {
	text := uint64(1)<<n - 1
	b.space |= ^text
	b.quote &= text
	b.control &= text
	b.colon &= text
	b.comma &= text
	b.open &= text
	b.close &= text
}

// Members does what the function [Members] does, for an object in the text s, which Build has accepted. An error is
// negative, but doesn't locate the fault.
func (x *Index) Members(s []byte, i int, keys *Keys, depth int, member func(id, i int) int) int {
	if depth == 0 || jsonscan.At(s, i) != '{' {
		return ^i
	}
	for i++; i >= 0; {
		i = x.seek(s, i, keys)
		switch jsonscan.At(s, i) {
		case '}':
			return i + 1
		case '{':
			i = x.skipObject(i, depth-1)
		case ':':
			id, wanted := keys.endingAt(s, i-jsonscan.QuoteLen(x.quote))
			i++
			if wanted {
				i = member(id, jsonscan.SkipSpace(s, i, x.quote))
			}
		}
	}
	return i
}

// seek returns the first position from i on that has a brace, or a colon after a key that may be wanted. It returns -1
// if there is none.
func (x *Index) seek(s []byte, i int, keys *Keys) int {
	ahead := ^uint64(0) << (uint(i) % blockBytes)
	lookBack := wordBytes + jsonscan.QuoteLen(x.quote)
	if i < lookBack { // there may be no whole word to hash
		b := &x.blocks[0]
		if stops := (b.colon | b.open | b.close) & ahead; stops != 0 {
			return bits.TrailingZeros64(stops)
		}
	}
	hash := keys.hash
	for k := uint(i) / blockBytes; k < uint(len(x.blocks)); k++ {
		b := &x.blocks[k]
		braces := (b.open | b.close) & ahead
		words := int(k*blockBytes) - lookBack
		for colons := b.colon & ahead & (braces - 1); colons != 0; colons &= colons - 1 {
			at := words + bits.TrailingZeros64(colons)
			if keys.slots[hash.ofWord(jsonscan.Load(s, at))] != noKey {
				return at + lookBack
			}
		}
		if braces != 0 {
			return int(k*blockBytes) + bits.TrailingZeros64(braces)
		}
		ahead = ^uint64(0)
	}
	return -1
}

// skipObject returns the position after the object that starts at i. It returns -1 if the object doesn't end, or is
// nested deeper than depth.
func (x *Index) skipObject(i, depth int) int {
	level := 0
	ahead := ^uint64(0) << (i % blockBytes)
	for k := i / blockBytes; k < len(x.blocks); k++ {
		b := &x.blocks[k]
		for braces := (b.open | b.close) & ahead; braces != 0; braces &= braces - 1 {
			at := bits.TrailingZeros64(braces)
			level += int(b.open>>at&1) - int(b.close>>at&1)
			if level > depth {
				return -1
			}
			if level == 0 {
				return k*blockBytes + at + 1
			}
		}
		ahead = ^uint64(0)
	}
	return -1
}
