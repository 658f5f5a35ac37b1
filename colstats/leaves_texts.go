package colstats

import (
	"bytes"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
	"github.com/deltaskip/deltaskip/schema"
)

func (v *conversion) texts(a arrow.Array) arrow.Array {
	if !isText(a.DataType()) {
		return nil
	}
	column := v.demand.Column
	pads := v.exact && column.Field.Char > 0
	if !pads && !v.hull && arePlainStrings(a) {
		return retyped(a, v.arrow)
	}
	t := text{ends: make([]int32, a.Len())}
	for row := range t.ends {
		if IsSet(v.usable, row) {
			switch value := asBytes(textAt(a, row)); {
			case column.Type.Kind == schema.String && !utf8.Valid(value):
				bitset.Clear(v.usable, row)
			case pads:
				t.bytes = v.appendBound(t.bytes, v.side, padded(value, column))
			default:
				t.bytes = v.appendBound(t.bytes, v.side, value)
			}
		}
		if v.hull && !v.exact && v.side == maximum {
			t.bytes = raisedHull(t.bytes, t.start(row))
		}
		t.ends[row] = int32(len(t.bytes))
	}
	return t.array(v.mem, v.arrow, a.Len())
}

// raisedHull does for the greatest of many maxima what raisedMax does for one. It is the end of texts, from start on.
//
// The greatest maximum may hide another one that ends in the tie-breaker U+FFFD and stands for values beyond it. The
// greatest maximum then starts like the hidden one, and has a character of at least U+FFFD in the place of the
// tie-breaker.
func raisedHull(texts []byte, start int) []byte {
	for i, r := range asString(texts[start:]) {
		if r >= utf8.RuneError {
			return append(texts[:start+i], MaxString...)
		}
	}
	return texts
}

// arePlainStrings reports whether appendBound would leave all values of an array unchanged: they are short and valid,
// and have no U+FFFD. The array must also have the layout of bounds.
func arePlainStrings(a arrow.Array) bool {
	if id := a.DataType().ID(); id != arrow.STRING && id != arrow.BINARY {
		return false
	}
	t := textsOf(a)
	start, end := t.offsets[0], t.offsets[a.Len()]
	previous := start
	for _, offset := range t.offsets {
		if uint32(offset-previous) > maxTextBytes {
			return false
		}
		previous = offset
	}
	all := t.data[start:end]
	if valuetext.IsASCII(all) {
		return true
	}
	for _, offset := range t.offsets {
		if offset < end && !utf8.RuneStart(t.data[offset]) {
			return false
		}
	}
	return utf8.Valid(all) && !bytes.Contains(all, []byte("\uFFFD"))
}
