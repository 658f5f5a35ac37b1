//go:build unix && amd64 && !purego

package leaf

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// TestFencedUnpack runs unpackGroups.
func TestFencedUnpack(t *testing.T) {
	const longest = 200 // at a width of 1, the assembly leaves the last 128 values to Go
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	srcRoom := fence.New(t, 4*(longest+8))
	dstRoom := fence.New(t, 4*longest)
	for side := range fence.Rounds(1) {
		for width := 1; width <= 32; width++ {
			for n := range longest {
				skipped := rng.IntN(2) * rng.IntN(8)
				spare := rng.IntN(2) * rng.IntN(20) // with spare bytes, the assembly reaches the end of dst
				src := fence.Make[byte](srcRoom, side, ((skipped+n)*width+7)/8+spare)
				for i := range src {
					src[i] = byte(rng.Uint32())
				}
				want := make([]uint32, n)
				for i := range n * width {
					at := skipped*width + i
					want[i/width] |= uint32(src[at/8]>>(at%8)&1) << (i % width)
				}
				got := fence.Make[uint32](dstRoom, side, n)
				unpack(got, src, skipped*width, uint(width))
				if !slices.Equal(got, want) {
					t.Fatalf("%x at width %d, after %d values: got %v, want %v", src, width, skipped, got, want)
				}
			}
		}
	}
}

// TestFencedCheckMany runs greatest.
func TestFencedCheckMany(t *testing.T) {
	const longest = 100
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	room := fence.New(t, 4*longest)
	for side := range fence.Rounds(20) {
		for n := 1; n <= longest; n++ {
			numbers := fence.Make[uint32](room, side, n)
			for i := range numbers {
				numbers[i] = rng.Uint32() >> rng.IntN(32)
			}
			limit := slices.Max(numbers) + rng.Uint32N(2)
			got, rest := checkMany(numbers, limit)
			checked := numbers[:n-len(rest)]
			want := len(checked) == 0 || slices.Max(checked) < limit
			if got != want {
				t.Fatalf("%v are below %d: got %t, want %t", checked, limit, got, want)
			}
		}
	}
}
