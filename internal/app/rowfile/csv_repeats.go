package rowfile

import (
	"slices"
	"strings"
)

// A repeatFinder finds the rows that repeat the header, as files have them that were joined by cat. Columns are found
// by name, so a header counts in any order and letter case. The zero value finds none.
type repeatFinder struct {
	keys []string // see keysOf
	// lengths has a bit for the length of each name that begins with a byte. Most rows need no other test.
	lengths [256]uint64
}

const byteOrderMark = "\ufeff"

func newRepeatFinder(header []field, delimiter byte) *repeatFinder {
	r := &repeatFinder{keys: keysOf(header)}
	for _, c := range []byte{'"', ' ', '\t', delimiter, byteOrderMark[0]} { // a name may follow these
		r.lengths[c] = lengthBit("")
	}
	for _, f := range header {
		name := bareName(f.text)
		if name == "" {
			continue
		}
		for _, spelling := range []string{name, strings.ToUpper(name), strings.ToLower(name)} {
			r.lengths[spelling[0]] |= lengthBit(spelling)
		}
	}
	return r
}

func lengthBit(text string) uint64 { return 1 << (len(text) % 64) }

// mayMatch is like matches for the text of a valid record with its line end. It looks only at the start of most rows,
// and may accept too much.
func (r *repeatFinder) mayMatch(record string, delimiter byte) bool {
	first := record[0]
	if first == '"' {
		first = record[1]
	}
	if r.lengths[first] == 0 {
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
	return len(r.keys) > 0 && !slices.ContainsFunc(fields, r.isValue) && slices.Equal(keysOf(fields), r.keys)
}

// isValue reports whether a field is neither empty nor a name in the header.
func (r *repeatFinder) isValue(f field) bool {
	name := bareName(f.text)
	return name != "" && (r.lengths[name[0]]&lengthBit(name) == 0 || !slices.Contains(r.keys, key(name)))
}

// keysOf returns the sorted keys of the names in a record. It leaves out empty fields.
func keysOf(fields []field) (keys []string) {
	for _, f := range fields {
		if name := bareName(f.text); name != "" {
			keys = append(keys, key(name))
		}
	}
	slices.Sort(keys)
	return keys
}

// bareName returns a field without the spaces around it, and without the byte order mark of a joined file. After that
// mark, quotes are still part of the field.
func bareName(text string) string {
	if rest, ok := strings.CutPrefix(text, byteOrderMark); ok {
		text = strings.Trim(rest, `"`)
	}
	return trimSpace(text)
}
