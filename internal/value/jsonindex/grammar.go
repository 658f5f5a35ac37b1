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
	// One loop for both would need more registers than amd64 has.
	return checkKeys(blocks) && checkValues(blocks)
}

// checkKeys checks the first two lines of the grammar, and marks the keys.
func checkKeys(blocks []block) bool {
	var wrong, keyCarry, colonCarry uint64
	for k := range blocks {
		b := &blocks[k]
		var keys, pastKeys uint64
		keys, keyCarry = nextTokens(b.comma|b.open, b.space, keyCarry)
		b.emptyEnds = keys & b.close
		keys ^= b.emptyEnds
		b.keys = keys

		pastKeys, colonCarry = bits.Add64(keys, ^b.outside, colonCarry) // clears the bytes of the keys
		wrong |= keys & b.outside
		wrong |= pastKeys&b.outside ^ b.colon
		wrong |= b.escapes &^ (pastKeys | b.outside) // a key with an escape could be a wanted one
	}
	return wrong == 0
}

// checkValues checks the third line, and marks the values and the scalars.
func checkValues(blocks []block) bool {
	var wrong, scalarCarry uint64
	valueCarry := uint64(1)
	for k := range blocks {
		b := &blocks[k]
		b.values, valueCarry = nextTokens(b.colon, b.space, valueCarry)
		scalars := b.outside &^ (b.space | b.colon | b.comma | b.open | b.close)
		starts := b.quote | b.open | scalars&^(scalars<<1|scalarCarry)
		scalarCarry = scalars >> 63
		wrong |= starts ^ (b.keys | b.values)
		b.scalars = scalars | b.emptyEnds
	}
	return wrong == 0
}

// nextTokens marks, for each of the given tokens, the next byte that isn't a space.
func nextTokens(tokens, spaces, carry uint64) (next, carryOut uint64) {
	next, carryOut = bits.Add64(tokens, tokens|spaces, carry)
	return next &^ spaces, carryOut
}
