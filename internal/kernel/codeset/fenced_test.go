//go:build unix && amd64 && !purego

package codeset

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

func TestFencedMatch(t *testing.T) {
	t.Run("match16", checkFencedMatch[uint16])
	t.Run("match32", checkFencedMatch[uint32])
}

func checkFencedMatch[T Code](t *testing.T) {
	const longest = 260
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	codeRoom := fence.New(t, 4*longest)
	dstRoom := fence.New(t, longest)
	blockRoom := fence.New(t, 24*maxBlocks)
	for side := range fence.Rounds(1) {
		for _, size := range []int{1, blockCodes - 1, blockCodes + 1, maxBlocks * blockCodes, 40000, maxCodes} {
			for n := range longest {
				s, members := spreadSet(rng, size)
				s.blocks = fence.Clone(blockRoom, side, s.blocks)
				codes := fence.Make[T](codeRoom, side, n)
				want := make([]uint64, (n+63)/64)
				for i := range codes {
					flip := rng.IntN(2) << rng.IntN(16) // a near miss differs from a member in one bit
					code := (members[rng.IntN(len(members))] ^ flip) % size
					codes[i] = T(code)
					want[i/64] |= uint64(s.has[code]) << (i % 64)
				}
				got := fence.Make[uint64](dstRoom, side, len(want))
				Match(s, got, codes)
				if !slices.Equal(got, want) {
					t.Fatalf("codes %v in %v: got %x, want %x", codes, members, got, want)
				}
			}
		}
	}
}

// spreadSet returns a set of codes below size, and its members. They are few enough for the assembly.
func spreadSet(rng *rand.Rand, size int) (s *Set, members []int) {
	for range 1 + rng.IntN(maxBlocks) {
		members = append(members, rng.IntN(size))
	}
	slices.Sort(members)
	s = new(Set)
	s.Reset(size)
	for _, code := range members {
		s.Add(code)
	}
	return s, members
}
