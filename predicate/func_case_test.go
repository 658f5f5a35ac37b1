package predicate

import (
	"errors"
	"fmt"
	"hash/crc32"
	"testing"
)

func TestCaseOfNewCharacters(t *testing.T) {
	const unsupported = "?"
	for _, tt := range []struct{ name, text, upper, lower, initcap string }{
		{"an emoji of Unicode 16", "tIred \U0001FAE9", "TIRED \U0001FAE9", "tired \U0001FAE9", "Tired \U0001FAE9"},
		{"a sign of Unicode 17", "\u20C1aB", "\u20C1AB", "\u20C1ab", "\u20C1ab"},
		{"letters of Unicode 16", "\u0264\uA7DC", "\uA7CB\uA7DC", "\u0264\u019B", "\uA7CB\u019B"},
		{"Garay", "\U00010D85\U00010D50", "\U00010D65\U00010D50", "\U00010D85\U00010D70", "\U00010D65\U00010D70"},
		{"a small letter of Unicode 17", "\U00016EBB", unsupported, "\U00016EBB", unsupported},
		{"a capital letter of Unicode 17", "\uA7CE", "\uA7CE", unsupported, unsupported},
		{"an emoji ends a word", "ΟΣ\U0001FAE9Α", "ΟΣ\U0001FAE9Α", "ος\U0001FAE9α", "Ος\U0001FAE9α"},
		{"a new mark beside a sigma", "ΟΣ\u0897Α", "ΟΣ\u0897Α", unsupported, unsupported},
		{"a new mark in another word", "ΟΣ A\u0897", "ΟΣ A\u0897", "ος a\u0897", "Ος A\u0897"},
	} {
		check := func(f func(string) (string, error), want string) {
			got, err := f(tt.text)
			if _, ok := errors.AsType[*UnsupportedError](err); ok {
				got = unsupported
			}
			if got != want {
				t.Errorf("%s: got %+q, %v; want %+q", tt.name, got, err, want)
			}
		}
		check(upper, tt.upper)
		check(lower, tt.lower)
		check(initcap, tt.initcap)
	}
}

// The checksum is that of Go 1.26. If a later Go changes it, list its new letters like pairs17.
func TestCharactersAreTheSameWithEveryGo(t *testing.T) {
	const firstIdeograph = 0x20000 // the planes from here on have neither case nor digits
	sum := crc32.NewIEEE()
	for r := range rune(firstIdeograph) {
		c := string(r)
		capital, _ := upper(c) // empty if unsupported
		small, _ := initcap(c + c)
		besideSigma, _ := lower("aΣ" + c + " aΣ" + c + "a")
		fmt.Fprintln(sum, capital, small, besideSigma, hasOtherDigits(c), wordLength(c))
	}
	if got := sum.Sum32(); got != 0x4dfb8ba6 {
		t.Errorf("checksum %#x", got)
	}
}
