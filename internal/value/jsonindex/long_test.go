package jsonindex

import (
	"math/bits"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// SkipCharacters finds the same end of a string as jsonscan, whatever the string contains and wherever it starts.
func TestLongCharacters(t *testing.T) {
	piece := rapid.SampledFrom([]string{
		`\"`, `\\`, `\`, `"`, `\\\`, `\\\\\"`, "a", "bcdefgh", strings.Repeat("x", 61), "\x1f", "\x00", "é", "\xff",
		`\n`, `\/`, `\u00e9`, `\ud83c\udf3c`, `\u12`, `\q`, "€",
		`{\"numRecords\":1,\"minValues\":{\"id\":17}}`,
	})
	rapid.Check(t, func(t *rapid.T) {
		// Most texts have nothing that ends or breaks a string, otherwise few strings would be long.
		common := rapid.SliceOfN(rapid.SampledFrom([]string{`\"`, `\\`, "a", "bcdefgh", `\n`, strings.Repeat("y", 59)}),
			0, 300).Draw(t, "common")
		rare := rapid.SliceOfN(piece, 0, 6).Draw(t, "rare")
		text := []byte(strings.Join(append(common, rare...), "") +
			rapid.SampledFrom([]string{"", `"`, `",`, `"` + strings.Repeat("z", 200)}).Draw(t, "end"))
		start := rapid.IntRange(0, min(len(text), 70)).Draw(t, "start")
		checkCharacters(t, text, start)
	})
}

// The patterns wrap around both ends of the block. Their complements have long runs.
func TestEscapedBytesFollowTheRule(t *testing.T) {
	check := func(backslash, carry uint64) {
		var want uint64
		pending := carry
		for i := range blockBytes {
			want |= pending << i
			pending = backslash >> i & 1 &^ pending
		}
		if got, next := escapedBytes(backslash, carry); got != want || next != pending {
			t.Fatalf("%064b after %d: got %064b and %d, want %064b and %d", backslash, carry, got, next, want, pending)
		}
	}
	for pattern := range uint64(1 << 16) {
		for carry := range uint64(2) {
			check(bits.RotateLeft64(pattern, -8), carry)
			check(^bits.RotateLeft64(pattern, -8), carry)
		}
	}
}

func FuzzLongCharacters(f *testing.F) {
	f.Add(strings.Repeat(`\"a`, 100)+`"`, 0)
	f.Add(strings.Repeat("a", 63)+`\\"`, 0)
	f.Fuzz(func(t *testing.T, text string, start int) {
		if start < 0 || start > len(text) {
			return
		}
		checkCharacters(t, []byte(text), start)
	})
}

func checkCharacters(t rapid.TB, text []byte, start int) {
	want, _ := jsonscan.SkipCharacters(text, start, jsonscan.Plain)
	if got := SkipCharacters(text, start); got != want {
		t.Errorf("got %d, want %d in %q from %d", got, want, text, start)
	}
	if want >= 0 && stringLength(text[start:]) < 0 {
		t.Errorf("the valid string %q was read byte by byte", text[start:want])
	}
}
