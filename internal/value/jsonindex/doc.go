// Package jsonindex finds a few members in a long JSON object, and validates the rest without visiting it. Its speed
// doesn't depend on the order of the keys.
//
// An [Index] is a structural index, as in Mison (Li et al., VLDB 2017) and simdjson (Langdale and Lemire, VLDB Journal
// 2019): bitmaps with one bit for each byte of the text. As in Parabix (Cameron et al., Euro-Par 2011), the grammar is
// checked on the bitmaps, too. So the work for 64 bytes is the same, however many members they hold.
//
//	text       {"a":-1.5,"b:":"x"}
//	quote      .1.1......1..1.1.1.   classify.go   one bitmap for each class of bytes
//	outside    1...111111....1...1   strings.go    not in a string
//	colon      ....1.........1....   grammar.go    each token may follow the one before it
//	values     .....1.........1...   scalars.go    numbers and literals are well formed
//
// [Index.Members] then goes from colon to colon, and tests the bytes before each against the wanted [Keys].
//
// Only the classifier has assembly: AVX2 on amd64, and NEON on arm64. Other processors, and builds with the tag purego,
// use its twin in Go.
//
// The index covers what writers put into statistics. It declines arrays, keys with escapes, a space before a colon, and
// white space other than spaces. [Members] reads such texts, and short ones, token by token.
//
// Invariants:
//  1. If [Index.Build] accepts a text, then [Index.Members] and [Members] agree on whether its first object is valid.
//     In a valid object, they report the same members.
//  2. All classifiers give the same bitmaps, and read nothing beyond the text.
//  3. A reused index allocates only for a text that is longer than all before it.
package jsonindex
