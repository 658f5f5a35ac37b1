//go:build unix && amd64 && !purego

package vectorized

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

func TestFencedComparisons(t *testing.T) {
	t.Run("lessInt8AVX2 and betweenInt8AVX2", func(t *testing.T) {
		checkFencedComparisons[int8](t, math.MinInt8, -1, 0, 1, math.MaxInt8)
	})
	t.Run("lessInt16AVX2 and betweenInt16AVX2", func(t *testing.T) {
		checkFencedComparisons[int16](t, math.MinInt16, -129, -1, 0, 255, math.MaxInt16)
	})
	t.Run("lessInt32AVX2 and betweenInt32AVX2", func(t *testing.T) {
		checkFencedComparisons[int32](t, math.MinInt32, -1, 0, 1, math.MaxInt32)
	})
	t.Run("lessInt64AVX2 and betweenInt64AVX2", func(t *testing.T) {
		checkFencedComparisons[int64](t, math.MinInt64, -1, 0, 1<<32, math.MaxInt64)
	})
	t.Run("lessFloat32AVX2 and betweenFloat32AVX2", func(t *testing.T) {
		checkFencedComparisons(t, float32(math.NaN()), float32(math.Inf(-1)), 0, math.SmallestNonzeroFloat32, 1)
	})
	t.Run("lessFloat64AVX2 and betweenFloat64AVX2", func(t *testing.T) {
		checkFencedComparisons(t, math.NaN(), math.Inf(-1), math.Copysign(0, -1), 0, math.SmallestNonzeroFloat64)
	})
}

func checkFencedComparisons[T cmp.Ordered](t *testing.T, values ...T) {
	const longest = 260
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	pick := func() T { return values[rng.IntN(len(values))] }
	lowerRoom := fence.New(t, 8*longest)
	upperRoom := fence.New(t, 8*longest)
	dstRoom := fence.New(t, longest)
	for side := range fence.Rounds(5) {
		for n := range longest {
			lowers := fence.Make[T](lowerRoom, side, n)
			uppers := fence.Make[T](upperRoom, side, n)
			from, below := pick(), pick()
			words := (n + 63) / 64
			wantLess := make([]uint64, words)
			wantBetween := make([]uint64, words)
			for i := range n {
				lowers[i], uppers[i] = pick(), pick()
				less := b2u(lowers[i] < below)
				wantLess[i/64] |= less << (i % 64)
				wantBetween[i/64] |= less &^ b2u(uppers[i] < from) << (i % 64)
			}

			got := fence.Make[uint64](dstRoom, side, words)
			lessThan(got, lowers, below)
			if !slices.Equal(got, wantLess) {
				t.Fatalf("%v below %v: got %x, want %x", lowers, below, got, wantLess)
			}

			got = fence.Make[uint64](dstRoom, side, words)
			between(got, lowers, uppers, from, below)
			if !slices.Equal(got, wantBetween) {
				t.Fatalf("%v to %v in [%v, %v): got %x, want %x", lowers, uppers, from, below, got, wantBetween)
			}
		}
	}
}

// TestFencedSieve runs reachingAVX2.
func TestFencedSieve(t *testing.T) {
	const widestShift = 54 // of a sieve that spans all keys
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	key := func() int64 { return int64(rng.Uint64()) >> rng.IntN(64) }
	lowerRoom := fence.New(t, 8*64)
	upperRoom := fence.New(t, 8*64)
	s := new(sieve)
	for i := range s.next {
		s.next[i] = key()
	}
	for side := range fence.Rounds(5000) {
		s.least = key()
		s.shift = rng.UintN(widestShift + 1)
		lowers := fence.Make[int64](lowerRoom, side, 64)
		uppers := fence.Make[int64](upperRoom, side, 64)
		for i := range lowers {
			lowers[i], uppers[i] = key(), key()
		}
		// Go code handles fewer than 64 files.
		want := s.reaching(lowers[:32], uppers[:32]) | s.reaching(lowers[32:], uppers[32:])<<32
		if got := s.reaching(lowers, uppers); got != want {
			t.Fatalf("%v to %v, from %d by %d bits: got %x, want %x", lowers, uppers, s.least, s.shift, got, want)
		}
	}
}
