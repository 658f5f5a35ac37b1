package lanes

import (
	"encoding/binary"
	"sync"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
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

var (
	upperCase = newLetterCase("upper", 'a', 'z')
	lowerCase = newLetterCase("lower", 'A', 'Z')
	titleCase = newLetterCase("initcap", 'a', 'z') // for the first character of a word
)

func newLetterCase(function string, first, last byte) *letterCase {
	return &letterCase{first: first, last: last, others: sync.OnceValue(func() *[twoBytes]string {
		var table [twoBytes]string
		f, _ := predicate.Lookup(function)
		for r := rune(utf8.RuneSelf); r < twoBytes; r++ {
			arg := predicate.StringOf(string(r))
			v, err := f.Eval(nil, []predicate.Value{arg}, arg.Type)
			if err == nil && (r != 'Σ' || function == "upper") {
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
		if r < utf8.RuneSelf {
			dst = append(dst, l.ofASCII(byte(r)))
		} else if dst = appendOther(dst, others, r); dst == nil {
			return nil
		}
	}
	return dst
}

// appendOther appends what becomes of a character beyond ASCII. It returns nil if that is unknown, also for invalid
// UTF-8.
func appendOther(dst []byte, others *[twoBytes]string, r rune) []byte {
	switch {
	case r < twoBytes && others[r] != "":
		return append(dst, others[r]...)
	case hasNoCase(r):
		return utf8.AppendRune(dst, r)
	}
	return nil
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

func initcap(dst []byte, c *call, i int) []byte {
	l := titleCase
	for _, r := range c.args[0].texts[i] {
		if r < utf8.RuneSelf {
			dst = append(dst, l.ofASCII(byte(r)))
		} else if dst = appendOther(dst, l.others(), r); dst == nil {
			return nil
		}
		l = lowerCase
		if r == ' ' {
			l = titleCase
		}
	}
	return dst
}
