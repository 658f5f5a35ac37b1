package rowfile

import (
	"math"
	"slices"
	"strings"
)

// A repeatFinder finds the rows that repeat the header, as files have them that were joined by cat. Columns are found
// by name, so a header counts in any order and letter case. The zero value finds none.
type repeatFinder struct {
	names []string // see sortedNames
	// starts has, for each first byte of a header, the bits of the bytes that may follow it. Most rows need no other
	// test.
	starts [256]uint32
}

const byteOrderMark = "\ufeff"

func newRepeatFinder(header []field, delimiter byte) *repeatFinder {
	r := &repeatFinder{names: sortedNames(header)}
	const anyByte = math.MaxUint32
	for _, c := range []byte{'"', ' ', '\t', delimiter, byteOrderMark[0]} { // a name may follow these
		r.starts[c] = anyByte
	}
	for _, f := range header {
		name := bareName(f.text)
		for _, spelling := range []string{name, strings.ToUpper(name), strings.ToLower(name)} {
			if len(spelling) == 1 {
				r.starts[spelling[0]] = anyByte
			} else if spelling != "" {
				r.starts[spelling[0]] |= byteBit(spelling[1])
			}
		}
	}
	return r
}

// byteBit has the same bit for both cases of an ASCII letter.
func byteBit(c byte) uint32 { return 1 << (c % 32) }

// mayStart reports whether a header may start like a text.
func (r *repeatFinder) mayStart(text string) bool {
	return len(text) < 2 || r.starts[text[0]]&byteBit(text[1]) != 0
}

// mayMatch is like matches for the text of a valid record with its line end. It looks only at the start of most rows,
// and may accept too much.
func (r *repeatFinder) mayMatch(record string, delimiter byte) bool {
	if !r.mayStart(strings.TrimPrefix(record, `"`)) {
		return false
	}
	for i := 0; i < len(record); i++ {
		var f field
		if f, i = cutField(record, i, delimiter); r.isValue(f) {
			return false
		}
	}
	return true
}

// matches reports whether a record repeats the header.
func (r *repeatFinder) matches(fields []field) bool {
	return len(r.names) > 0 && !slices.ContainsFunc(fields, r.isValue) && slices.Equal(sortedNames(fields), r.names)
}

// isValue reports whether a field is neither empty nor a name in the header.
func (r *repeatFinder) isValue(f field) bool {
	name := bareName(f.text)
	return name != "" && (!r.mayStart(name) || !slices.Contains(r.names, strings.ToLower(name)))
}

// sortedNames returns the names in a record, in lower case. It leaves out empty fields.
func sortedNames(fields []field) (names []string) {
	for _, f := range fields {
		if name := bareName(f.text); name != "" {
			names = append(names, strings.ToLower(name))
		}
	}
	slices.Sort(names)
	return names
}

// bareName returns a field without the spaces around it, and without the byte order mark of a joined file. After that
// mark, quotes are still part of the field.
func bareName(text string) string {
	if rest, ok := strings.CutPrefix(text, byteOrderMark); ok {
		text = strings.Trim(rest, `"`)
	}
	return trimSpace(text)
}
