package jsonscan

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// The Skip functions are the walker itself. Each takes a text and the index of what it reads. It returns the index
// behind that, or ^i if the text is wrong at i.
//
// The quote parameter is the first byte of a quote. Statistics are a JSON string that contains JSON. The JSON inside
// can be read in place, with Escaped quotes. The Skip functions fail if the string spells a quote, a backslash or a
// byte between the inner strings in an unusual way, such as \u0022. Then the caller unescapes the string, and reads
// the result with Plain quotes.

// Quotes.
const (
	Plain   = '"'  // quotes are "
	Escaped = '\\' // quotes are \"
)

// At returns the byte at i, or 0, which no JSON text has outside strings.
func At(s []byte, i int) byte {
	if uint(i) < uint(len(s)) {
		return s[i]
	}
	return 0
}

// SkipSpace returns the index of the first byte from i on that is not white space. Inside a string, only blanks need no
// escape.
func SkipSpace(s []byte, i int, quote byte) int {
	for i < len(s) && s[i] <= ' ' && (s[i] == ' ' || quote == Plain && (s[i] == '\n' || s[i] == '\t' || s[i] == '\r')) {
		i++
	}
	return i
}

// quoteAt reports whether a quote starts at i.
func quoteAt(s []byte, i int, quote byte) bool {
	return At(s, i) == quote && (quote == Plain || At(s, i+1) == '"')
}

// QuoteLen returns the length of a quote in bytes.
func QuoteLen(quote byte) int {
	if quote == Plain {
		return 1
	}
	return 2
}

// Load returns the eight bytes from i on. The caller checks that s has them.
func Load(s []byte, i int) uint64 {
	return binary.LittleEndian.Uint64((*[8]byte)(unsafe.Add(unsafe.Pointer(unsafe.SliceData(s)), i))[:])
}

// Eight bytes 0x01, and eight bytes 0x80.
const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// notPlain sets the high bit of the first quote, backslash, control character or non-ASCII byte in w. Bits above that
// one may be wrong. Flipping bit 1 makes the quote the successor of the control characters, so one test finds both.
// Finding a byte by the borrow of a subtraction is Alan Mycroft's idea (Warren, Hacker's Delight, 6-1).
func notPlain(w uint64) uint64 {
	return (((w ^ 2*lowBits) - '!'*lowBits) | ((w ^ '\\'*lowBits) - lowBits) | w) & highBits
}

// special is like notPlain, but passes the bytes beyond ASCII. They cause no borrow.
func special(w uint64) uint64 { return notPlain(w) &^ w }

// SkipCharacters reads a string from i, the index behind its opening quote, and returns the index of the closing quote.
// plainText is true if the string has no escapes.
func SkipCharacters(s []byte, i int, quote byte) (end int, plainText bool) {
	start, high := i, uint64(0)
	plainText = true
	for {
		if len(s)-i >= 8 {
			w := Load(s, i)
			m := special(w)
			if m == 0 {
				high |= w
				i += 8
				continue
			}
			n := bits.TrailingZeros64(m) &^ 7
			high |= w & (1<<n - 1)
			i += n / 8
		}
		c := At(s, i)
		switch {
		case c >= ' ' && c != '"' && c != '\\': // in the last bytes of the text
			high |= uint64(c)
			i++
		case c == '"' && quote == Plain, c == '\\' && quote == Escaped && At(s, i+1) == '"':
			if high&highBits != 0 {
				if bad := InvalidUTF8(s[start:i]); bad >= 0 {
					return ^(start + bad), false
				}
			}
			return i, plainText
		case c == '\\':
			plainText = false
			if i = SkipEscape(s, i, quote); i < 0 {
				return i, false
			}
		default:
			return ^i, false
		}
	}
}

// SkipEscape reads an escape within a string. Its backslash is at i.
func SkipEscape(s []byte, i int, quote byte) int {
	if quote == Escaped {
		return innerEscape(s, i)
	}
	switch At(s, i+1) {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return i + 2
	case 'u':
		for j := i + 2; j < i+6; j++ {
			if hexDigit(At(s, j)) < 0 {
				return ^j
			}
		}
		return i + 6
	}
	return ^(i + 1)
}

// innerEscape reads an escape in a string within a string. It is an escape of the inner string, such as \\n or \\\", or
// an ordinary character that the outer string has escaped, such as \u003c.
func innerEscape(s []byte, i int) int {
	end := SkipEscape(s, i, Plain)
	if end < 0 {
		return end
	}
	switch s[i+1] {
	case '/':
		return end
	case 'u':
		if r := fourHex(s[i+2:]); r >= ' ' && r != '"' && r != '\\' && !utf16.IsSurrogate(r) {
			return end
		}
	case '\\':
		c := At(s, end)
		if c != '\\' && c != '"' {
			return SkipEscape(s, i+1, Plain)
		}
		if next := At(s, end+1); c == '\\' && (next == '"' || next == '\\' || next == '/') {
			return end + 2
		}
	}
	return ^i
}

// InvalidUTF8 returns the index of the first byte of b that is not UTF-8, or -1.
func InvalidUTF8(b []byte) int {
	for i := 0; i < len(b); {
		if len(b)-i >= 8 {
			high := Load(b, i) & highBits
			if high == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(high) / 8
		} else if b[i] < utf8.RuneSelf {
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n <= 1 {
			return i
		}
		i += n
	}
	return -1
}

func hexDigit(c byte) int {
	switch {
	case isDigit(c):
		return int(c - '0')
	case c|0x20 >= 'a' && c|0x20 <= 'f':
		return int(c|0x20-'a') + 10
	}
	return -1
}

// decimalDigits returns the index of the first byte from i on that is not a digit.
func decimalDigits(s []byte, i int) int {
	for len(s)-i >= 8 {
		if other := NonDigits(Load(s, i)); other != 0 {
			return i + bits.TrailingZeros64(other)/8
		}
		i += 8
	}
	for i < len(s) && isDigit(s[i]) {
		i++
	}
	return i
}

// NonDigits sets the high bit of each byte of w that is not a digit, and clears all other bits. It adds to
// seven bits of each byte, so that nothing carries into the next (Warren, Hacker's Delight, 6-1).
func NonDigits(w uint64) uint64 {
	w ^= '0' * lowBits // digits become 0 to 9
	return (w&^highBits + (0x7f-9)*lowBits | w) & highBits
}

// SkipNumber reads a number.
func SkipNumber(s []byte, i int) int {
	if At(s, i) == '-' {
		i++
	}
	end := decimalDigits(s, i)
	if end == i {
		return ^i
	}
	if s[i] == '0' && end > i+1 { // a leading zero
		return ^(i + 1)
	}
	i = end
	if At(s, i) == '.' {
		if end = decimalDigits(s, i+1); end == i+1 {
			return ^end
		}
		i = end
	}
	if At(s, i)|0x20 == 'e' {
		i++
		if c := At(s, i); c == '+' || c == '-' {
			i++
		}
		if end = decimalDigits(s, i); end == i {
			return ^i
		}
		i = end
	}
	return i
}

// literal reads true, false or null.
func literal(s []byte, i int) int {
	word := "null"
	switch At(s, i) {
	case 't':
		word = "true"
	case 'f':
		word = "false"
	}
	if len(s)-i < len(word) || string(s[i:i+len(word)]) != word {
		for j := range len(word) {
			if At(s, i+j) != word[j] {
				return ^(i + j)
			}
		}
	}
	return i + len(word)
}

// SkipValue reads any value. Its arrays and objects may be nested up to depth.
func SkipValue(s []byte, i int, quote byte, depth int) int {
	switch c := At(s, i); {
	case c == quote:
		end, _ := SkipString(s, i, quote)
		return end
	case c == '-' || isDigit(c):
		return SkipNumber(s, i)
	case c == '{' || c == '[':
		return nested(s, i, quote, depth, nil)
	}
	return literal(s, i)
}

// SkipString reads a string whose opening quote is at i. plainText is true if it has no escapes.
func SkipString(s []byte, i int, quote byte) (end int, plainText bool) {
	if !quoteAt(s, i, quote) {
		return ^i, false
	}
	n := QuoteLen(quote)
	i = skipASCII(s, i+n)
	if quoteAt(s, i, quote) {
		return i + n, true
	}
	end, plainText = SkipCharacters(s, i, quote)
	if end >= 0 {
		return end + n, plainText
	}
	if bad := InvalidUTF8(s[i:^end]); bad >= 0 { // SkipCharacters checks this only at the end of a string
		end = ^(i + bad)
	}
	return end, false
}

// skipASCII skips the ASCII characters of a string that need no escape, which are all that most strings have. It may
// stop early within the last seven bytes of s.
func skipASCII(s []byte, i int) int {
	for ; len(s)-i >= 8; i += 8 {
		if stop := notPlain(Load(s, i)); stop != 0 {
			return i + bits.TrailingZeros64(stop)/8
		}
	}
	return i
}

// nested reads an array or object. If read is not nil, it takes the place of SkipValue for each element or member. It
// gets the key as it stands between its quotes (nil in arrays), whether the key has no escapes, and the value's start.
func nested(s []byte, i int, quote byte, depth int, read func(key []byte, plainKey bool, start int) int) int {
	if depth == 0 {
		return ^i
	}
	isObject := s[i] == '{'
	closing := s[i] + 2 // ']' is '[' + 2, '}' is '{' + 2
	if i = SkipSpace(s, i+1, quote); At(s, i) == closing {
		return i + 1
	}
	var key []byte
	var plainKey bool
	for {
		if isObject {
			var end int
			if end, plainKey = SkipString(s, i, quote); end < 0 {
				return end
			}
			key = s[i+QuoteLen(quote) : end-QuoteLen(quote)]
			if i = SkipSpace(s, end, quote); At(s, i) != ':' {
				return ^i
			}
			i = SkipSpace(s, i+1, quote)
		}
		if read == nil {
			i = SkipValue(s, i, quote, depth-1)
		} else {
			i = read(key, plainKey, i)
		}
		if i < 0 {
			return i
		}
		i = SkipSpace(s, i, quote)
		switch At(s, i) {
		case ',':
			i = SkipSpace(s, i+1, quote)
		case closing:
			return i + 1
		default:
			return ^i
		}
	}
}

func isDigit(c byte) bool { return c-'0' <= 9 }
