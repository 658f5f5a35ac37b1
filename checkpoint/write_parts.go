package checkpoint

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/action"
)

// partOf returns the part, from 0, that has an action in a checkpoint of several parts. Two writers of the same
// checkpoint may overwrite some of each other's parts, so all writers must agree (protocol, "Multi-part checkpoint").
//
// The protocol's key also has the id of the deletion vector, but Delta on Spark hashes the path alone. It is the writer
// to agree with.
func partOf(a action.Action, parts int) int {
	hash := int32(sparkSeed) // the hash of NULL
	switch a := a.(type) {
	case *action.Add:
		hash = sparkHash(a.Path)
	case *action.Remove:
		hash = sparkHash(a.Path)
	}
	return (int(hash)%parts + parts) % parts
}

const sparkSeed = 42

// sparkHash is Spark's function hash for a string: Murmur3, except that each of the last one to three bytes is mixed in
// like a whole word, with its sign. The steps and constants define the hash (Austin Appleby, MurmurHash3, in the
// public domain).
func sparkHash(s string) int32 {
	h, length := uint32(sparkSeed), uint32(len(s))
	mix := func(word uint32) {
		h ^= bits.RotateLeft32(word*0xcc9e2d51, 15) * 0x1b873593
		h = bits.RotateLeft32(h, 13)*5 + 0xe6546b64
	}
	for ; len(s) >= 4; s = s[4:] {
		mix(uint32(s[0]) | uint32(s[1])<<8 | uint32(s[2])<<16 | uint32(s[3])<<24)
	}
	for i := range len(s) {
		mix(uint32(int8(s[i])))
	}
	h ^= length
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return int32(h ^ h>>16)
}
