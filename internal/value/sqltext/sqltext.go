// Package sqltext has those of Spark's functions of strings that the scalar evaluator and the kernels share. Their
// results are parts of their arguments, or are appended to a buffer, so they allocate nothing.
//
// [SplitNames] reads a list of columns.
package sqltext

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
)

// A Unit is what positions and lengths count. In ASCII text, both units have the same results, and Bytes is faster.
type Unit bool

// These are the units of strings, which may be invalid UTF-8, and of binary values.
const (
	Chars Unit = true
	Bytes Unit = false
)

// charWidth returns the number of bytes that Spark assumes for a character, based on its first byte. Spark uses the
// same rule for invalid UTF-8.
func charWidth(lead byte) int {
	switch {
	case lead < 0xC2 || lead > 0xF4:
		return 1
	case lead < 0xE0:
		return 2
	case lead < 0xF0:
		return 3
	}
	return 4
}

// highBits has the bits of eight bytes that no ASCII character has.
const highBits = 0x8080808080808080

func firstWord(s string) uint64 { return binary.LittleEndian.Uint64([]byte(s[:8])) }

// IsASCII reports whether all bytes of s are below 128.
func IsASCII(s string) bool {
	var seen uint64
	for ; len(s) >= 32; s = s[32:] {
		seen |= firstWord(s) | firstWord(s[8:]) | firstWord(s[16:]) | firstWord(s[24:])
	}
	for ; len(s) >= 8; s = s[8:] {
		seen |= firstWord(s)
	}
	for i := range len(s) {
		seen |= uint64(s[i])
	}
	return seen&highBits == 0
}

// Advance returns the offset that is n units after byte i of s, or the end of s.
func (u Unit) Advance(s string, i int, n int64) int {
	if u == Bytes {
		return i + int(min(max(n, 0), int64(len(s)-i)))
	}
	for ; n > 0 && i < len(s); n-- {
		i += charWidth(s[i])
	}
	return min(i, len(s))
}

// Count returns the number of units in s.
func (u Unit) Count(s string) (n int) {
	if u == Bytes {
		return len(s)
	}
	for i := 0; i < len(s); {
		if i+8 <= len(s) && firstWord(s[i:])&highBits == 0 {
			i += 8
			n += 8
		} else {
			i += charWidth(s[i])
			n++
		}
	}
	return n
}

// Substring returns length units of s, starting at position pos. Positions count from 1, or from the end if pos is
// negative. Positions before the start of s count toward the length.
func (u Unit) Substring(s string, pos, length int64) string {
	start := max(pos-1, 0)
	if pos < 0 {
		start = int64(u.Count(s)) + pos
	}
	from := u.Advance(s, 0, start)
	return s[from:u.Advance(s, from, length+min(start, 0))]
}

// Position returns the position of the first unit of sub in s, counted from 1. The search skips the first units of s.
// The result is 0 if sub does not occur, and always 1 if sub is empty.
func (u Unit) Position(s, sub string, skipped int64) int {
	if sub == "" {
		return 1
	}
	n := int(min(skipped, int64(len(s))))
	for i := u.Advance(s, 0, skipped); ; {
		distance := strings.Index(s[i:], sub)
		if distance < 0 {
			return 0
		}
		if u == Bytes {
			return i + distance + 1
		}
		found := i + distance
		for ; i < found; n++ {
			i = Chars.Advance(s, i, 1)
		}
		if i == found { // otherwise, the bytes were found inside a character
			return n + 1
		}
	}
}

// SplitPart returns the n-th of the parts between delimiters, or "". n counts from 1, or from the end if negative.
func SplitPart(s, delim string, n int64) string {
	parts := int64(1)
	if delim != "" && n != 1 {
		parts += int64(strings.Count(s, delim))
	}
	if n < 0 {
		n += parts + 1
	}
	switch {
	case n < 1 || n > parts:
		return ""
	case delim == "":
		return s
	}
	for ; n > 1; n-- {
		_, s, _ = strings.Cut(s, delim)
	}
	part, _, _ := strings.Cut(s, delim)
	return part
}

// SubstringIndex returns the text before the n-th delimiter. If n is negative, it returns the text after the n-th
// delimiter from the end. Like Spark, it counts overlapping delimiters.
func SubstringIndex(s, delim string, n int64) string {
	if delim == "" || n == 0 {
		return ""
	}
	for at := -1; n > 0; n-- {
		distance := strings.Index(s[at+1:], delim)
		if distance < 0 {
			return s
		}
		at += 1 + distance
		if n == 1 {
			return s[:at]
		}
	}
	end := len(s) + 1 // of the last delimiter that was found
	for ; n < 0; n++ {
		at := strings.LastIndex(s[:end-1], delim)
		if at < 0 {
			return s
		}
		end = at + len(delim)
	}
	return s[end:]
}

// Trim removes the characters of a set from both ends of s.
func Trim(s, set string) string { return TrimRight(TrimLeft(s, set), set) }

// TrimLeft removes the characters of a set from the start of s. The set must be a space, or both must be valid UTF-8.
func TrimLeft(s, set string) string { return strings.TrimLeft(s, set) }

// TrimRight is like [TrimLeft], for the end of s.
func TrimRight(s, set string) string {
	end := len(strings.TrimRight(s, set))
	const tail = utf8.UTFMax - 1
	if end == len(s) || IsASCII(s[max(end-tail, 0):end]) {
		return s[:end]
	}
	i := 0 // the last character may be invalid, and then includes some of the spaces
	for i < end {
		i = Chars.Advance(s, i, 1)
	}
	return s[:i]
}

// AppendReversed appends the characters of s in reverse order.
func AppendReversed(dst []byte, s string) []byte {
	dst = append(dst, s...)
	rest := dst[len(dst)-len(s):]
	for len(s) > 0 {
		if s[0] < utf8.RuneSelf {
			rest[len(s)-1] = s[0]
			s = s[1:]
			continue
		}
		n := Chars.Advance(s, 0, 1)
		copy(rest[len(s)-n:], s[:n])
		s = s[n:]
	}
	return dst
}
