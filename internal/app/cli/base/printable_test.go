package base

import (
	"bytes"
	"testing"
)

func TestPrintablePrefixFindsEachByteInEachPlace(t *testing.T) {
	const length = 19 // two words, and some bytes
	for _, filler := range []byte{' ', '~'} {
		for at := range length {
			for b := range 256 {
				text := bytes.Repeat([]byte{filler}, length)
				text[at] = byte(b)
				want := at
				if b >= ' ' && b <= '~' {
					want = length
				}
				if got := printablePrefix(text); got != want {
					t.Fatalf("%q: got %d, want %d", text, got, want)
				}
			}
		}
	}
}
