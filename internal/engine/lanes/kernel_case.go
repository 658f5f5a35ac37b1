package lanes

import (
	"encoding/binary"
	"sync"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/base/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
)

// A letterCase converts strings to upper or lower case.
type letterCase struct {
	first, last byte // the ASCII letters that change
	// others has what becomes of each character of two bytes. It is empty if that depends on the neighbors, or on the
	// version of Unicode.
	others func() *[twoBytes]string
}

const twoBytes = 1 << 11

var upperCase, lowerCase = newLetterCase("upper", 'a', 'z'), newLetterCase("lower", 'A', 'Z')

func newLetterCase(function string, first, last byte) *letterCase {
	return &letterCase{first: first, last: last, others: sync.OnceValue(func() *[twoBytes]string {
		var table [twoBytes]string
		f, _ := predicate.Lookup(function)
		for r := rune(utf8.RuneSelf); r < twoBytes; r++ {
			arg := predicate.StringOf(string(r))
			if v, err := f.Eval(nil, []predicate.Value{arg}, arg.Type); err == nil && (r != 'Σ' || first == 'a') {
				table[r] = v.S
			}
		}
		return &table
	})}
}

// append appends the string in a lane in this case. It returns nil for one with characters that it doesn't know.
func (l *letterCase) append(dst []byte, v *vector, i int) []byte {
	s := v.texts[i]
	if v.ascii || sqltext.IsASCII(s) {
		dst = append(dst, s...)
		l.convertASCII(dst[len(dst)-len(s):])
		return dst
	}
	others := l.others()
	for _, r := range s {
		switch {
		case r < utf8.RuneSelf:
			dst = append(dst, l.ofASCII(byte(r)))
		case r < twoBytes && others[r] != "":
			dst = append(dst, others[r]...)
		case hasNoCase(r):
			dst = utf8.AppendRune(dst, r)
		default: // also for invalid UTF-8
			return nil
		}
	}
	return dst
}

// hasNoCase reports whether a character is in one of the large blocks without letter case: the scripts of India and
// East Asia, punctuation, and emoji.
func hasNoCase(r rune) bool {
	return r >= 0x0900 && r < 0x10A0 || r >= 0x2000 && r < 0x2100 || r >= 0x2E80 && r < 0xA640 ||
		r >= 0xAC00 && r < 0xD800 || r >= 0x1F000 && r < 0x40000
}

const caseBit = 'a' - 'A'

func (l *letterCase) ofASCII(b byte) byte { return b ^ byte(b2u(b-l.first <= l.last-l.first))*caseBit }

// convertASCII converts eight bytes at once. Adding to an ASCII byte sets its highest bit from some value on, and
// carries nothing into the next byte.
func (l *letterCase) convertASCII(text []byte) {
	const each = 0x0101010101010101
	fromFirst, afterLast := each*uint64(utf8.RuneSelf-l.first), each*uint64(utf8.RuneSelf-l.last-1)
	convert := func(eight []byte) {
		word := binary.LittleEndian.Uint64(eight)
		letters := (word + fromFirst) &^ (word + afterLast) & (each * utf8.RuneSelf)
		binary.LittleEndian.PutUint64(eight, word^letters>>2)
	}
	if len(text) < 8 {
		for i, b := range text {
			text[i] = l.ofASCII(b)
		}
		return
	}
	for rest := text; len(rest) > 8; rest = rest[8:] {
		convert(rest)
	}
	convert(text[len(text)-8:]) // converting a byte twice does no harm
}

// initcap declines all but ASCII.
func initcap(dst []byte, c *call, i int) []byte {
	s := c.args[0].texts[i]
	if !c.args[0].ascii && !sqltext.IsASCII(s) {
		return nil
	}
	before := byte(' ')
	for _, b := range []byte(s) {
		if before == ' ' {
			dst = append(dst, upperCase.ofASCII(b))
		} else {
			dst = append(dst, lowerCase.ofASCII(b))
		}
		before = b
	}
	return dst
}
