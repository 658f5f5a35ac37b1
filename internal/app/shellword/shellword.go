// Package shellword quotes the arguments of the commands that messages suggest. It quotes for a POSIX shell, and on
// Windows for the prompt of cmd.exe.
package shellword

import (
	"runtime"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

var (
	plainForPOSIX   = lazy.Regexp(`^[\w./:@%+,=-]+$`)
	plainForWindows = lazy.Regexp(`^[\w./:+=\\-]+$`)

	// windowsParts splits a text at the two characters that cmd.exe also interprets between quotes.
	windowsParts = lazy.Regexp(`["%]|[^"%]+`)
)

// Of returns a text as one word, in quotes if it needs them.
func Of(text string) string {
	plain := plainForPOSIX
	if runtime.GOOS == "windows" {
		plain = plainForWindows
	}
	if plain().MatchString(text) {
		return text
	}
	return Quote(text)
}

// Quote returns a text as one word in quotes.
func Quote(text string) string {
	if runtime.GOOS == "windows" {
		return quoteForWindows(text)
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// quoteForWindows quotes for two parsers. First cmd.exe expands %NAME%, and removes the carets outside of quotes. Then
// the program splits its command line, where backslashes are escapes only before a quote.
func quoteForWindows(text string) string {
	if text == "" {
		return `""`
	}
	return windowsParts().ReplaceAllStringFunc(text, func(part string) string {
		switch part {
		case `"`:
			return `\^"`
		case "%":
			return "^%"
		}
		lastBackslashes := part[len(strings.TrimRight(part, `\`)):]
		return `"` + part + lastBackslashes + `"`
	})
}
