//go:build unix

package csvscan

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/fence"
)

// byBytes is the reference for Delimiters.
func byBytes(room int, text []byte, from int, delimiter byte) (positions []int, stop int) {
	for i := from; ; i++ {
		if (i-from)%Step == 0 && (len(text)-i < Step || room-len(positions) < Step) {
			return positions, -1
		}
		if bytes.ContainsAny(text[i:i+1], "\"\n\r") {
			return positions, i
		}
		if text[i] == delimiter {
			positions = append(positions, i)
		}
	}
}

// TestFencedDelimiters runs delimitersInVectors, where the processor can, and delimitersInWords.
func TestFencedDelimiters(t *testing.T) {
	const longest = 5 * Step
	r := rand.New(rand.NewPCG(allcases.Seed(), 0))
	textRoom := fence.New(t, longest)
	positionRoom := fence.New(t, 8*longest)
	for side := range fence.Rounds(20) {
		for length := range longest + 1 {
			delimiter := ",;\t|\x00\x7f"[r.IntN(6)]
			text := fence.Make[byte](textRoom, side, length)
			share := r.Float64() * 1.1 // of delimiters; some texts have nothing else
			for i := range text {
				text[i] = byte(r.Uint32())
				if r.Float64() < share {
					text[i] = delimiter
				}
			}
			dst := fence.Make[int](positionRoom, side, r.IntN(longest))
			from := r.IntN(length+1) * r.IntN(2)
			want, wantStop := byBytes(len(dst), text, from, delimiter)
			for _, find := range []func([]int, []byte, int, byte) (int, int){Delimiters, delimitersInWords} {
				clear(dst)
				if n, stop := find(dst, text, from, delimiter); stop != wantStop || !slices.Equal(dst[:n], want) {
					t.Fatalf("%q from %d: got %v and %d, want %v and %d", text, from, dst[:n], stop, want, wantStop)
				}
			}
		}
	}
}
