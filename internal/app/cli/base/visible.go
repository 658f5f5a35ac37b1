package base

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A VisibleWriter writes control characters as text, such as \u001b, except for new lines and tabs. Text from a log
// could otherwise colour, move and hide what a terminal shows. In JSON, the text means the same character.
type VisibleWriter struct {
	io.Writer
	cut []byte // the first bytes of a character whose other bytes are still to come
}

// Write implements [io.Writer].
func (v *VisibleWriter) Write(p []byte) (int, error) {
	text := p
	if v.cut != nil {
		text = append(v.cut, p...)
	}
	v.cut = nil
	if harmless(text) {
		if _, err := v.Writer.Write(text); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	out := make([]byte, 0, len(text)+16)
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == utf8.RuneError && n == 1 && !utf8.FullRune(text):
			v.cut = append([]byte{}, text...)
			n = len(text)
		case Hidden(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = utf8.AppendRune(out, r)
		}
		text = text[n:]
	}
	if _, err := v.Writer.Write(out); err != nil {
		return 0, err
	}
	return len(p), nil
}

// harmless reports whether a text is ASCII without control characters, apart from new lines and tabs. Most texts are.
func harmless(text []byte) bool {
	for text = text[printablePrefix(text):]; len(text) > 0; text = text[printablePrefix(text):] {
		if text[0] != '\n' && text[0] != '\t' {
			return false
		}
		text = text[1:]
	}
	return true
}

// printablePrefix returns how many of the first bytes of a text are ASCII, and no control characters.
func printablePrefix(text []byte) (n int) {
	const eachByte = 0x0101010101010101
	for ; n+8 <= len(text); n += 8 {
		// A byte below the space borrows, and one from DEL on has its high bit set before or after the addition.
		word := binary.LittleEndian.Uint64(text[n:])
		if (word|(word-' '*eachByte)|(word+eachByte))&(0x80*eachByte) != 0 {
			break
		}
	}
	for n < len(text) && text[n] >= ' ' && text[n] < 0x7f {
		n++
	}
	return n
}

// Hidden reports whether a character changes how a terminal shows others: control characters, and those that reverse
// the direction of text.
func Hidden(r rune) bool {
	return unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r)
}

// OnOneLine replaces line breaks by spaces, so that text from a log can't add lines of its own.
func OnOneLine(text string) string {
	if printablePrefix([]byte(text)) == len(text) {
		return text
	}
	return strings.Map(func(r rune) rune {
		switch r {
		case '\n', '\r', '\t', '\v', '\f', '\u0085', '\u2028', '\u2029':
			return ' '
		}
		return r
	}, text)
}
