// Package sparkhash computes Spark's function hash.
package sparkhash

import (
	"encoding/binary"
	"math/bits"
)

// Seed is the initial seed of Spark's hash and xxhash64. The hash of each argument is the seed for the next argument.
// NULL keeps the seed unchanged.
const Seed = 42

// Murmur3 is Spark's variant of Murmur3_x86_32: each byte after the last full word is mixed in as a word of its own,
// with its sign. The steps and constants define the hash (Austin Appleby, MurmurHash3, in the public domain).
func Murmur3(b []byte, seed uint32) uint32 {
	const c1, c2 = 0xcc9e2d51, 0x1b873593
	h := seed
	mix := func(k uint32) {
		k *= c1
		k = bits.RotateLeft32(k, 15)
		k *= c2
		h = bits.RotateLeft32(h^k, 13)*5 + 0xe6546b64
	}
	words := len(b) &^ 3
	for i := 0; i < words; i += 4 {
		mix(binary.LittleEndian.Uint32(b[i:]))
	}
	for _, c := range b[words:] {
		mix(uint32(int32(int8(c))))
	}
	h ^= uint32(len(b))
	h ^= h >> 16
	h *= 0x85ebca6b
	h ^= h >> 13
	h *= 0xc2b2ae35
	h ^= h >> 16
	return h
}
