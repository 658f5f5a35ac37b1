package predicate

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"

	"github.com/deltaskip/deltaskip/internal/value/unicode15"
)

// Spark converts the letter case of whole strings by the rules of ICU: ß becomes SS, and a final Σ becomes ς. Spark 4.1
// has Unicode 16, and 4.3 has Unicode 17. The library used here has Unicode 15 or later, depending on the release of
// Go, so only its rules for the characters of Unicode 15 count. Nearly all newer characters, such as emoji, have no
// case and stay as they are. A newer character matters in two ways only: it has another case, or it decides whether a
// Σ is final.

// casePairs are consecutive capital letters and their small letters.
type casePairs struct{ capital, small, n rune }

var (
	// pairs16 came with Unicode 16, and are converted here.
	pairs16 = []casePairs{
		{0x1C89, 0x1C8A, 1}, {0xA7CB, 0x0264, 1}, {0xA7CC, 0xA7CD, 1}, {0xA7DA, 0xA7DB, 1}, {0xA7DC, 0x019B, 1},
		{0x10D50, 0x10D70, 22},
	}
	// pairs17 came with Unicode 17. They are unsupported, because the result depends on the version of Spark.
	pairs17 = []casePairs{{0xA7CE, 0xA7CF, 1}, {0xA7D2, 0xA7D3, 1}, {0xA7D4, 0xA7D5, 1}, {0x16EA0, 0x16EBB, 25}}
)

// capitalIn returns the capital letter that some pairs have for r, or else r.
func capitalIn(pairs []casePairs, r rune) rune {
	for _, p := range pairs {
		if r >= p.small && r < p.small+p.n {
			return r - p.small + p.capital
		}
	}
	return r
}

// smallIn returns the small letter that some pairs have for r, or else r.
func smallIn(pairs []casePairs, r rune) rune {
	for _, p := range pairs {
		if r >= p.capital && r < p.capital+p.n {
			return r - p.capital + p.small
		}
	}
	return r
}

var errCase = &UnsupportedError{Reason: "the case of a character on which versions of Unicode differ"}

func upper(s string) (string, error) { return mapCase(s, cases.Upper(language.Und), capitalIn) }

func lower(s string) (string, error) {
	// Whether a Σ is final depends on the letters and marks next to it, but never on anything beyond a space.
	for word := range strings.SplitSeq(s, " ") {
		if strings.ContainsRune(word, 'Σ') && strings.ContainsFunc(word, unknownBesideSigma) {
			return "", errCase
		}
	}
	return mapCase(s, cases.Lower(language.Und), smallIn)
}

// mapCase converts a string with the library, and then converts the letters that the library may lack.
func mapCase(s string, library cases.Caser, convert func([]casePairs, rune) rune) (string, error) {
	if strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf && convert(pairs17, r) != r }) {
		return "", errCase
	}
	return strings.Map(func(r rune) rune {
		if r < utf8.RuneSelf {
			return r
		}
		return convert(pairs16, r)
	}, library.String(s)), nil
}

// unknownBesideSigma reports whether it is unknown how a character affects a Σ next to it: as a letter, as a mark that
// is skipped, or as the end of the word.
func unknownBesideSigma(r rune) bool {
	const firstEmoji, lastIdeograph = 0x1F000, 0x3FFFF
	switch {
	case r == '\U0001171E', r == '\u0295': // changed in Unicode 16 and 17
		return true
	case r == '\u0345': // a combining mark with an upper case; libraries disagree whether a Σ after it is final
		return true
	case r >= firstEmoji && r <= lastIdeograph: // all that were added here end a word
		return false
	}
	return !unicode15.Has(r)
}

// initcap converts the first character of each word to title case and the others to lower case. Only a space ends a
// word.
func initcap(s string) (string, error) {
	words := strings.Split(s, " ")
	for i, w := range words {
		if w == "" {
			continue
		}
		low, err := lower(w)
		if err != nil {
			return "", err
		}
		first := string([]rune(w)[:1])
		lowFirst, _ := lower(first)
		title, err := mapCase(first, cases.Title(language.Und, cases.NoLower), capitalIn)
		if err != nil {
			return "", err
		}
		// Lower the word as a whole and cut the first character off, because the lower case of Σ depends on the
		// characters before it.
		words[i] = title + strings.TrimPrefix(low, lowFirst)
	}
	return strings.Join(words, " "), nil
}
