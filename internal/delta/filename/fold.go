package filename

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// Fold returns the same text for names that differ only in case or in their Unicode form. Some file systems take such
// names for one file. In doubt, Fold makes names equal, so use it only to keep files. Never store the result, which
// depends on the version of Unicode.
func Fold(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.ToLower(name)
	}
	// This is Unicode's canonical caseless match. It also equates ß and ss.
	name = norm.NFD.String(name)
	name = cases.Fold().String(name)
	name = norm.NFD.String(name)

	name = strings.Map(foldRune, name)
	return strings.ReplaceAll(name, "i\u0307", "i") // İ has the lower case i in Turkish
}

// foldRune covers file systems that compare upper case, and those that know a later Unicode than this program. A later
// version never parts two cases. But it may pair a new letter with another new one, or with one that had a single case.
// So all of those count as equal.
func foldRune(r rune) rune {
	r = unicode.ToLower(unicode.ToUpper(r))
	unknown := !unicode.IsGraphic(r) && r >= utf8.RuneSelf
	singleCase := unicode.In(r, unicode.Lower, unicode.Upper) && unicode.SimpleFold(r) == r
	if unknown || singleCase {
		return utf8.RuneError
	}
	return r
}
