package filename

import (
	"testing"
	"unicode"
)

func TestFoldEquatesAllCasesOfALetter(t *testing.T) {
	for r := range unicode.MaxRune {
		for _, other := range []rune{unicode.SimpleFold(r), unicode.ToUpper(r), unicode.ToLower(r)} {
			if other != r && Fold(string(r)) != Fold(string(other)) {
				t.Errorf("%U and %U differ", r, other)
			}
		}
	}
}

func TestFold(t *testing.T) {
	for _, tt := range []struct {
		a, b  string
		equal bool
	}{
		{"Straße", "STRASSE", true},
		{"Ü", "u\u0308", true},
		{"A\xff", "a\xff", true},
		{"\U00010d50", "\U00010d70", true}, // Unicode 16 has added both
		{"\ua7cb", "\u0264", true},         // Unicode 16 has added the first
		{"\ua7d2", "\ua7d3", true},         // Unicode 17 has added the first
		{"ü", "u", false},
		{"東京", "大阪", false},
		{"Омск", "Орск", false},
	} {
		if got := Fold(tt.a) == Fold(tt.b); got != tt.equal {
			t.Errorf("%+q and %+q: equal is %t", tt.a, tt.b, got)
		}
	}
}
