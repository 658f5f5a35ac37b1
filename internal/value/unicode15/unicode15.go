// Package unicode15 classifies and quotes characters alike with every release of Go.
//
// The tables of packages unicode and strconv grow: Go 1.26 has Unicode 15, and Go 1.27 has Unicode 17. A result or a
// stored text that follows them differs between two programs that share a table. This package stays at Unicode 15.
package unicode15

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

var assigned = rangetable.Assigned("15.0.0")

// Has reports whether Unicode 15 has a character.
func Has(r rune) bool { return r < utf8.RuneSelf || unicode.Is(assigned, r) }

// MayBeLetter reports whether a character is a letter, or may be one in a later version of Unicode.
func MayBeLetter(r rune) bool { return unicode.IsLetter(r) || !Has(r) }

// Quote is like [strconv.Quote] in Go 1.26: it also escapes the characters that came after Unicode 15.
func Quote(s string) string {
	var quoted strings.Builder
	for _, r := range strconv.Quote(s) {
		if Has(r) {
			quoted.WriteRune(r)
		} else {
			quoted.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return quoted.String()
}
