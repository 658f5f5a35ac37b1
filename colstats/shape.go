package colstats

import (
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// The shape of a text of statistics is the text without its numbers and the characters of its string values. Most texts
// have the shape of an earlier one, because a writer puts the same keys in the same order into all of them. Such a text
// is compared with the shape instead of being parsed. It is valid if all of its scalars are. It has no needed key
// twice, because the earlier text had none.
//
// Shapes that begin alike share their first separators, so a text is read once, however many shapes there are:
//
//	{"numRecords":# ─ ,"minValues":{"x":# ─┬─ ,"s":"… ─ "},"maxValues":{"x":# ─ …
//	                                       └─ },"maxValues":{"x":# ─ …
//
// Each path from the root to a leaf of this tree is the shape of a text that the parser has accepted.
type shapes struct {
	separators []separator     // a separator's successor follows it
	values     [][]shapedValue // of each shape
	marks      []int32         // where the marked separators of the current text end
	credit     int             // earned by the texts since the last attempt to learn one
	attempts   int             // to learn a shape, up to dearestAttempt
	missesLeft int             // how many more texts may fail to match; at 0, none is compared
}

// A separator is the fixed text between two scalars, or up to 32 bytes of it.
type separator struct {
	pattern
	other int64 // how many separators further the alternative to this one is; 0 if there is none
	shape int32 // of a leaf: index into shapes.values

	//lint:ignore U1000 only the assembly uses it
	characters int32 // length of the string after this separator in the previous text, modulo 32
}

// A pattern is what a text must contain to match a separator.
type pattern struct {
	text   [32]byte
	size   int64  // bytes of text
	mask   uint32 // a bit for each byte of text
	before uint8  // what follows the text; may include marked
}

// These say what follows a separator.
const (
	beforeNumber     = iota
	beforeCharacters // of a string; its quotes belong to the separators
	beforeSeparator
	beforeEnd

	marked = 4 // the reader needs the scalar at the end of the separator
)

// A shapedValue is a scalar that the reader needs.
type shapedValue struct {
	lead  int    // how many of its bytes belong to the marked separator: an opening quote, or a whole literal
	field *field // nil for numRecords
	side  side
}

const (
	maxShapedBytes = 64 << 10 // of a text
	// overread is how many bytes after a text must be readable.
	overread = 96
)

// shapesFor returns the shapes for a text with the given kind of quotes, or nil if the text can't be compared with
// shapes.
func (r *reader) shapesFor(s []byte, quote byte) *shapes {
	switch {
	case !shaped || cap(s)-len(s) < overread || len(s) > maxShapedBytes:
		return nil
	case quote == jsonscan.Plain:
		return &r.plainShapes
	}
	return &r.escapedShapes
}

// familiar reads the statistics at the start of s into the current row, if they have a known shape, and returns their
// length. Otherwise it returns 0, and the row is unchanged.
func (r *reader) familiar(s []byte, quote byte) int {
	k := r.shapesFor(s, quote)
	if k == nil || k.missesLeft == 0 {
		return 0
	}
	shape, end, ascii := matchShape(s, &k.separators[0], &k.marks[0])
	if shape < 0 || end > len(s) || !ascii && jsonscan.InvalidUTF8(s[:end]) >= 0 {
		k.missesLeft--
		return 0
	}
	k.matched()
	for i, v := range k.values[shape] {
		r.shapedAt(v, s, int(k.marks[i]), quote)
	}
	return end
}

// shapedAt reads a scalar into the current row, given the end of its marked separator.
func (r *reader) shapedAt(v shapedValue, s []byte, mark int, quote byte) {
	const negative = false // natural takes no sign
	at, f := mark-v.lead, v.field
	switch n, ok := natural(s[at : at+16]); { // within overread
	case f == nil && ok:
		r.records[r.row] = int64(n)
	case f == nil:
		r.recordsAt(s, at, quote)
	case !ok || len(f.columns) != 1 || !r.columns[f.columns[0]].setNumber(r.row, v.side, negative, n, 0):
		r.valueAt(f, v.side, s, at, quote, jsonscan.MaxDepth)
	}
}

// natural returns the valid scalar at the start of 16 bytes if it has only digits, and a comma follows.
func natural(s []byte) (v uint64, ok bool) {
	first, second := jsonscan.Load(s, 0), jsonscan.Load(s, 8)
	n := leadingDigits(first)
	if n < 8 {
		return valuetext.EightDigits(first << ((64 - 8*n) % 64)), s[n] == ','
	}
	m := leadingDigits(second) % 8
	rest := valuetext.EightDigits(second << 8 << ((56 - 8*m) % 64))
	return valuetext.EightDigits(first)*valuetext.Powers[m] + rest, s[8+m] == ','
}

// leadingDigits returns how many digits a word begins with. Counting trailing zeros takes longer on processors of AMD.
func leadingDigits(w uint64) uint64 {
	const ones = 0x0101010101010101
	others := jsonscan.NonDigits(w)
	return (others - 1) &^ others >> 7 & ones * ones >> 56
}
