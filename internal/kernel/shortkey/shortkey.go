// Package shortkey turns short byte strings into values that are hashed and compared without branches. In a column with
// a few distinct strings, most of the time of a lookup otherwise goes into mispredicting their lengths.
//
// Invariants:
//
//  1. Two keys are equal exactly if their strings are, and no string has the zero Key.
package shortkey

import "encoding/binary"

// Bytes is the size of a Key. Only shorter strings have one.
const Bytes = 24

// A Key has the bytes of a string, then zeros, and in its last byte the length plus one.
type Key struct{ a, b, c uint64 }

// masks has, for each length, the bits of a string.
var masks = func() (all [Bytes]Key) {
	ones := func(n int) uint64 { return 1<<(8*max(n, 0)) - 1 }
	for n := range all {
		all[n] = Key{ones(n), ones(n - 8), ones(n - 16)}
	}
	return all
}()

// Of returns the key of the first n bytes of data, where n is less than Bytes.
func Of(data *[Bytes]byte, n int) Key {
	return Key{
		binary.LittleEndian.Uint64(data[:]) & masks[n].a,
		binary.LittleEndian.Uint64(data[8:]) & masks[n].b,
		binary.LittleEndian.Uint64(data[16:])&masks[n].c | uint64(n+1)<<56,
	}
}

// Slot returns a position in a table of 256 elements.
func (k Key) Slot() uint8 {
	return uint8((k.a*0x9e3779b97f4a7c15 + k.b*0xc2b2ae3d27d4eb4f + k.c*0x165667b19e3779f9) >> 56)
}
