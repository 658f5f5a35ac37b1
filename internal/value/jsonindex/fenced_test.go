//go:build unix && (amd64 || arm64) && !purego

package jsonindex

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// TestFencedClassify runs classifyVectors.
func TestFencedClassify(t *testing.T) {
	const longest = 6 * blockBytes
	rng := rand.New(rand.NewPCG(allcases.Seed(), 0))
	textRoom := fence.New(t, longest)
	blockRoom := fence.New(t, 4*longest)
	for side := range fence.Rounds(10) {
		for _, wanted := range []classes{stringClasses, allClasses} {
			for n := range longest + 1 {
				text := fence.Make[byte](textRoom, side, n)
				alphabet := 128 << rng.IntN(2) // ASCII, or all bytes
				for i := range text {
					text[i] = byte(rng.IntN(alphabet))
				}
				got := fence.Make[block](blockRoom, side, (n+blockBytes-1)/blockBytes)
				want := slices.Clone(got)
				gotASCII := classify(got, text, wanted)
				wantASCII := classifyWords(want, slices.Concat(text, padding[:]), wanted)
				if gotASCII != wantASCII || !slices.Equal(got, want) {
					t.Fatalf("%q: got %x, %t, want %x, %t", text, got, gotASCII, want, wantASCII)
				}
			}
		}
	}
}
