//go:build unix && amd64 && !purego

package bitset

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// TestFencedPositions runs positionsAVX2.
func TestFencedPositions(t *testing.T) {
	const mostWords = 5
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	srcRoom := fence.New(t, 8*mostWords)
	dstRoom := fence.New(t, 8*(64*mostWords+spareSlots))
	for side := range fence.Rounds(500) {
		b := fence.Make[uint64](srcRoom, side, 1+rng.IntN(mostWords))
		for w := range b {
			b[w] = []uint64{0, ^uint64(0), 1 << rng.IntN(64), rng.Uint64()}[rng.IntN(4)]
		}
		first := rng.Int64N(1 << 40)
		want := make([]int64, Count(b))
		writePositionsOneByOne(want, b, first)
		got := fence.Make[int64](dstRoom, side, len(want)+spareSlots)
		writePositions(got, b, first)
		if !slices.Equal(got[:len(want)], want) {
			t.Fatalf("%x from %d on: got %v, want %v", b, first, got, want)
		}
	}
}
