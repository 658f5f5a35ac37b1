package fileindex

import (
	"math/rand/v2"

	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
)

// A key identifies a file by a hash of its path and deletion vector (invariant 2). Two files of a table practically
// never have the same hash by chance.
type key = xxh3.Uint128

// seed is random, so that an attacker can't prepare two paths with the same hash.
var seed = rand.Uint64()

func keyOf(path, deletionVector []byte) key {
	var stack [512]byte
	text := append(action.AppendReplayPath(stack[:0], path), 0)
	return xxh3.Hash128Seed(append(text, deletionVector...), seed)
}

// keyOfAdd returns the key of an add in JSON. Callers reuse the scanner for many adds.
func keyOfAdd(text []byte, scanner *colstats.Line) (key, error) {
	if err := scanner.Scan(text); err != nil {
		return key{}, err
	}
	return keyOf(scanner.Path, scanner.DeletionVector), nil
}
