package filehash

import (
	"math/rand/v2"
	"unsafe"

	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

// A Key identifies a file within one process. Two files of a table practically never have the same key by chance.
type Key = xxh3.Uint128

// seed is random, so that an attacker can't prepare two paths with the same key.
var seed = rand.Uint64()

// KeyOf returns the key of a file. It takes the same arguments as [Of].
func KeyOf(path, deletionVector []byte) Key {
	if len(deletionVector) == 0 { // most files; their paths aren't copied
		return xxh3.HashString128Seed(action.ReplayPath(unsafe.String(unsafe.SliceData(path), len(path))), ^seed)
	}
	var stack [512]byte
	text := logpath.AppendReplay(stack[:0], path)
	text = append(text, 0)
	text = append(text, deletionVector...)
	return xxh3.Hash128Seed(text, seed)
}
