package rowbuild

import (
	"strings"

	"golang.org/x/text/unicode/norm"
)

// NameKey is equal for names that differ only in letter case, or in how accents are encoded.
func NameKey(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// Names has the positions of columns or fields, and finds them by any name with the same [NameKey]. All readers of rows
// must match names by it. If one finds a column that another doesn't, a value may be dropped.
//
// Delta lets a table have two names that differ only in how accents are encoded. Then each finds its own column.
type Names map[string]int

// Add adds the name of a position.
func (n Names) Add(name string, position int) {
	n[strings.ToLower(name)] = position
	if _, taken := n[NameKey(name)]; !taken {
		n[NameKey(name)] = position
	}
}

// remove takes back the Add of a name that Find hadn't found before.
func (n Names) remove(name string) {
	delete(n, strings.ToLower(name))
	delete(n, NameKey(name))
}

// Find returns the position of a name.
func (n Names) Find(name string) (position int, ok bool) {
	var buffer [64]byte // each line of JSON may have such a name, so ASCII must not allocate
	lower, isASCII := appendLowerASCII(buffer[:0], name)
	if isASCII {
		position, ok = n[string(lower)]
		return position, ok
	}
	if position, ok = n[strings.ToLower(name)]; !ok {
		position, ok = n[NameKey(name)]
	}
	return position, ok
}

// appendLowerASCII appends a text in lower case. It gives up at the first byte beyond ASCII.
func appendLowerASCII(dst []byte, text string) (_ []byte, isASCII bool) {
	for _, c := range []byte(text) {
		if c >= 0x80 {
			return nil, false
		} else if c-'A' < 26 {
			c |= 0x20
		}
		dst = append(dst, c)
	}
	return dst, true
}
