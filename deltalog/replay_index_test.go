package deltalog

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/zeebo/xxh3"
)

func TestEachVersionOfAKeyIndexEqualsItsMap(t *testing.T) {
	const keys = 3 * blockEntries
	key := func(i int) xxh3.Uint128 { return xxh3.Uint128{Hi: uint64(i), Lo: uint64(i/3) * 7919} } // three collide
	rng := rand.New(rand.NewPCG(1, 2))
	versions := map[*keyIndex]map[int]place{}
	index := new(keyIndex)
	model := map[int]place{}
	for commit := range int32(60) {
		index = index.next()
		model = maps.Clone(model)
		for line := range rng.Int32N(1 << rng.IntN(12)) {
			i := rng.IntN(keys)
			model[i] = place{commit, line}
			index.put(keyEntry{key(i), model[i]})
		}
		versions[index] = model
	}
	for index, model := range versions {
		for i := range keys {
			want, exists := model[i]
			if got, found := index.get(key(i)); got != want || found != exists {
				t.Fatalf("key %d: got %v, %t, want %v, %t", i, got, found, want, exists)
			}
		}
	}
}
