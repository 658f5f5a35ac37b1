package jsonindex

import "math/bits"

// checkGrammar checks that each token may follow the one before it:
//
//	after                   comes
//	{ or ,                  a key, which is a string; or }
//	a key                   :
//	: or the text's start   a value, which is a string, a scalar or {
//	a value or }            , or }
//
// The last line needs no test of its own, because keys, colons and values are allowed only where the other lines
// require them. A scalar is any run of other bytes. [checkScalars] looks at these runs, and rules out ",}".
//
// All tokens of a block advance at once, by addition: a bit that is added at the start of a run of ones carries to the
// first position after the run. A carry out of the word goes on in the next block.
func checkGrammar(blocks []block) bool {
	var wrong, keyCarry, colonCarry, scalarCarry uint64
	valueCarry := uint64(1)
	for k := range blocks {
		b := &blocks[k]
		b.colon &= b.outside
		b.open &= b.outside
		b.close &= b.outside
		separators := b.comma&b.outside | b.open

		var keys, pastKeys uint64
		keys, keyCarry = nextTokens(separators, b.space, keyCarry)
		emptyEnds := keys & b.close
		keys ^= emptyEnds
		wrong |= keys &^ b.quote

		pastKeys, colonCarry = bits.Add64(keys, ^b.outside, colonCarry) // clears the bytes of the keys
		wrong |= pastKeys&b.outside ^ b.colon
		wrong |= b.escapes &^ (pastKeys | b.outside) // a key with an escape could be a wanted one

		scalars := b.outside &^ (b.space | b.colon | separators | b.close)
		b.scalars = scalars | emptyEnds
		starts := b.quote | b.open | scalars&^(scalars<<1|scalarCarry)
		scalarCarry = scalars >> 63

		b.values, valueCarry = nextTokens(b.colon, b.space, valueCarry)
		wrong |= starts ^ (keys | b.values)
	}
	return wrong == 0
}

// nextTokens marks, for each of the given tokens, the next byte that isn't a space.
func nextTokens(tokens, spaces, carry uint64) (next, carryOut uint64) {
	next, carryOut = bits.Add64(tokens, tokens|spaces, carry)
	return next &^ spaces, carryOut
}
