package jsonscan

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// Unquote appends the characters of the string literal data[start:end] to dst. The span includes the quotes, and
// [Value] must have checked it. Unquote fails only if the literal contains half a surrogate pair, which Go strings
// can't represent.
func Unquote(dst, data []byte, start, end int) ([]byte, error) {
	dst, broken := Unescape(dst, data[start+1:end-1])
	if broken {
		return dst, &Error{Offset: start, Reason: "half a surrogate pair"}
	}
	return dst, nil
}

// Unescape appends the characters of a string to dst. text is what the string has between its quotes, which must have
// been checked. Unescape stops at half a surrogate pair and reports the string as broken, because readers treat such
// strings differently.
func Unescape(dst, text []byte) (out []byte, broken bool) {
	n := len(dst)
	out = slices.Grow(dst, len(text))[:n+len(text)] // escapes only get shorter
	for i := 0; i < len(text); {
		if len(text)-i >= 8 { // copy a word, and keep its bytes up to the first backslash
			w := Load(text, i)
			binary.LittleEndian.PutUint64(out[n:], w)
			other := w ^ '\\'*lowBits
			marks := (other - lowBits) &^ other & highBits
			if marks == 0 {
				i += 8
				n += 8
				continue
			}
			kept := bits.TrailingZeros64(marks) / 8
			i += kept
			n += kept
		}
		switch {
		case text[i] != '\\':
			out[n] = text[i]
			i++
			n++
		case text[i+1] != 'u':
			out[n] = cmp.Or(escaped[text[i+1]], text[i+1]) // a quote, a slash or a backslash stands for itself
			i += 2
			n++
		default:
			r, length := unicodeEscape(text[i+2:])
			if length == 0 {
				return out[:n], true
			}
			i += 2 + length
			n += utf8.EncodeRune(out[n:], r)
		}
	}
	return out[:n], false
}

// escaped has the control characters that have a short escape, by the letter after its backslash.
var escaped = [256]byte{'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// unicodeEscape decodes an escape \uXXXX. text starts with the XXXX, and may go on with the other half of a surrogate
// pair. It returns the character and the number of bytes read, which is 0 for half a pair.
func unicodeEscape(text []byte) (rune, int) {
	r := fourHex(text)
	if !utf16.IsSurrogate(r) {
		return r, 4
	}
	if len(text) < 10 || text[4] != '\\' || text[5] != 'u' {
		return 0, 0
	}
	if r = utf16.DecodeRune(r, fourHex(text[6:])); r == utf8.RuneError {
		return 0, 0
	}
	return r, 10
}

func fourHex(text []byte) (r rune) {
	for _, c := range text[:4] {
		r = r<<4 | rune(hexDigit(c))
	}
	return r
}

// plain marks the ASCII bytes that need no escape in a string.
var plain = func() (t [256]bool) {
	for c := 0x20; c < utf8.RuneSelf; c++ {
		t[c] = c != '"' && c != '\\'
	}
	return t
}()

// controlEscapes has the spelling of each control character (RFC 8259, section 7).
var controlEscapes = func() [' ']string {
	all := [' ']string{'\n': `\n`, '\r': `\r`, '\t': `\t`}
	for c, short := range all {
		if short == "" {
			all[c] = fmt.Sprintf(`\u%04x`, c)
		}
	}
	return all
}()

// Quote appends s to dst as a string literal. It escapes only what JSON requires, so the output is deterministic and
// readable in a log. s should be valid UTF-8; invalid bytes become U+FFFD.
func Quote(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for i := range len(s) {
		if !plain[s[i]] {
			return append(appendEscaped(dst, s), '"')
		}
	}
	return append(append(dst, s...), '"')
}

// appendEscaped appends the characters of a string literal.
func appendEscaped(dst []byte, s string) []byte {
	if !utf8.ValidString(s) {
		s = string([]rune(s)) // replaces each invalid byte
	}
	text := unsafe.Slice(unsafe.StringData(s), len(s))
	for i := 0; i < len(text); {
		if len(text)-i >= 8 { // copy a word, and keep its bytes up to the first that needs an escape
			w := Load(text, i)
			dst = binary.LittleEndian.AppendUint64(dst, w)
			marks := special(w)
			if marks == 0 {
				i += 8
				continue
			}
			kept := bits.TrailingZeros64(marks) / 8
			dst = dst[:len(dst)-8+kept]
			i += kept
		}
		switch c := text[i]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c < ' ':
			dst = append(dst, controlEscapes[c]...)
		default:
			dst = append(dst, c)
		}
		i++
	}
	return dst
}
