package logpath

import (
	"bytes"
	"testing"
)

func TestPairsAreFoundEverywhere(t *testing.T) {
	for n := 9; n < 40; n++ {
		for at := range n - 1 {
			for pair, want := range map[string]bool{
				"..": true, "./": true, "/.": true, "//": true, "/0": false, "-.": false, "\xae.": false,
			} {
				path := bytes.Repeat([]byte("a"), n)
				if copy(path[at:], pair); mayHavePair(path) != want {
					t.Errorf("%q: %v", path, !want)
				}
			}
		}
	}
}
