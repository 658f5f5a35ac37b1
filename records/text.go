package records

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// A TextBuilder collects rows whose values are texts, such as those of a CSV file. A text is read like a JSON string
// with the same characters. The text of a struct, an array, a map or a variant is JSON. [Texts] is the inverse.
//
// A TextBuilder is not safe for concurrent use, and needs no Release.
type TextBuilder struct {
	b    *JSONBuilder
	next int // column of the row that Put and PutPlain have begun
	size int // bytes of its text
}

// NewTextBuilder returns a builder for rows with the columns of s.
func NewTextBuilder(s *arrow.Schema, o JSONOptions) (*TextBuilder, error) {
	b, err := NewJSONBuilder(s, o)
	if err != nil {
		return nil, err
	}
	return &TextBuilder{b: b}, nil
}

// Add adds a row with one text for each column. nulls marks the values that are NULL, and may be nil. The error is
// [ErrFull], or a [*LineError] whose Line counts the calls of Add and the rows that EndRow has kept. After an error
// the builder is as it was before.
func (t *TextBuilder) Add(texts []string, nulls []bool) error {
	root, size := t.b.root, 0
	for _, text := range texts {
		size += len(text)
	}
	return t.b.addRow(size, nil, func() *fault {
		if len(texts) != len(root.children) {
			return &fault{reason: fmt.Sprintf("expected %d values, but found %d", len(root.children), len(texts))}
		}
		for i, c := range root.children {
			var f *fault
			if i < len(nulls) && nulls[i] {
				f = c.appendMissing()
			} else {
				f = t.b.uncheckedText(c, bytesOf(texts[i]))
			}
			if f != nil {
				return f.in(c.field.Name)
			}
		}
		root.n++
		return nil
	})
}

// Put adds the next value of a row. Put and PutPlain are for parsers that find the values one by one, and EndRow ends
// their row. Put reports false for a value that Add refuses, and for a struct, an array, a map or a variant that isn't
// NULL. Then the row can't be kept. Add takes nested values, and says why a value is refused.
func (t *TextBuilder) Put(text string, null bool) (ok bool) {
	if columns := t.b.root.children; t.next < len(columns) && null {
		ok = columns[t.next].appendMissing() == nil
	} else if t.next < len(columns) && columns[t.next].children == nil {
		ok = t.b.uncheckedText(columns[t.next], bytesOf(text)) == nil
	}
	if t.next, t.size = t.next+1, t.size+len(text); !ok {
		t.next = len(t.b.root.children) + 1
	}
	return ok
}

// PutPlain adds up to count values from the start of a line of CSV. The byte end follows the last of them, and the
// delimiter follows the others. It returns the number of values, and the length of their text with these bytes.
//
// PutPlain takes only the most common forms, and may stop before any value. The caller then gives that value to Put.
// An empty field is NULL. Numbers, booleans and times have no quotes, such as -1.5 and 2026-01-31T12:00:00Z. A string
// has no spaces around it, or it has quotes as in RFC 4180 and begins with no apostrophe.
func (t *TextBuilder) PutPlain(text string, count int, delimiter, end byte) (values, length int) {
	columns, s := t.b.root.children, bytesOf(text)
	if count < 0 || count > len(columns)-t.next {
		return 0, 0
	}
	for _, c := range columns[t.next : t.next+count] {
		next, after := 0, int(delimiter)
		if values == count-1 {
			after = int(end)
		}
		switch kind := c.t.Kind; {
		case length >= len(s):
		case int(s[length]) == after && !c.required:
			c.appendNull()
			values, length = values+1, length+1
			continue
		case isInteger(kind):
			next = c.plainInteger(s, length, after)
		case kind == schema.String:
			next = c.plainString(s, length, after, delimiter)
		case isNumber(kind):
			next = c.plainFraction(s, length, after)
		case isTime(kind):
			next = c.plainTime(s, length, after)
		case kind == schema.Boolean:
			next = c.plainBoolean(s, length, after)
		}
		if next == 0 {
			break
		}
		values, length = values+1, next+1
	}
	t.next, t.size = t.next+values, t.size+length
	return values, length
}

// EndRow ends the row that Put and PutPlain have begun, and reports whether it is kept. The row is dropped if keep is
// false, if it hasn't one value for each column, or if it exceeds a limit.
func (t *TextBuilder) EndRow(keep bool) bool {
	b := t.b
	keep = keep && t.next == len(b.root.children) && t.size <= b.o.MaxLineBytes && b.input+t.size <= maxInputBytes
	if keep {
		b.root.n, b.lines, b.input = b.root.n+1, b.lines+1, b.input+t.size
	} else {
		b.root.truncate(b.root.n)
	}
	t.next, t.size = 0, 0
	return keep
}

// Len returns the number of rows since the last batch.
func (t *TextBuilder) Len() int { return t.b.Len() }

// Size returns about how many bytes these rows take.
func (t *TextBuilder) Size() int { return t.b.Size() }

// NewBatch returns the rows since the last batch. The caller releases the result.
func (t *TextBuilder) NewBatch() arrow.RecordBatch { return t.b.NewBatch() }

// uncheckedText appends a text that may not be UTF-8 to a column of any type.
func (p *parser) uncheckedText(c *column, text []byte) *fault {
	switch {
	case c.children != nil:
		return p.document(c, text)
	case !utf8.Valid(text):
		return faultf("%s is not valid UTF-8: convert the text, or use a binary column", shown(text))
	}
	return p.text(c, text)
}

// text appends a text in UTF-8 to a column that is not nested.
func (p *parser) text(c *column, text []byte) *fault {
	switch kind := c.t.Kind; {
	case kind == schema.String:
		if c.maxLength > 0 && len(text) > c.maxLength && utf8.RuneCount(text) > c.maxLength {
			return faultf("the value has %d characters, and the column takes %d", utf8.RuneCount(text), c.maxLength)
		}
		c.appendBytes(text)
	case isTime(kind):
		return c.appendTime(text, &p.o)
	case isInteger(kind) && len(text) > 4 && len(text) <= 8 && text[0] != '0' && bytes.HasSuffix(text, []byte(".000")):
		return faultf("%s is ambiguous, because the point may separate thousands: write only digits", shown(text))
	case isNumber(kind):
		return c.appendNumber(text)
	case kind == schema.Binary:
		encoding := base64Padded
		if !bytes.HasSuffix(text, []byte("=")) {
			encoding = base64Raw
		}
		data, err := encoding.AppendDecode(c.data, text)
		if err != nil {
			return faultf("expected base64, but found %s", shown(text))
		}
		c.data = data
		c.endAt(len(data))
	case kind == schema.Boolean && bytes.EqualFold(text, []byte("true")):
		c.appendBits(1)
	case kind == schema.Boolean && bytes.EqualFold(text, []byte("false")):
		c.appendBits(0)
	default:
		return c.mismatch("the string " + shown(text))
	}
	return nil
}

var base64Padded, base64Raw = base64.StdEncoding.Strict(), base64.RawStdEncoding.Strict()

// mismatch reports a value of the wrong kind.
func (c *column) mismatch(found string) *fault {
	expected := timeForms[c.t.Kind]
	switch kind := c.t.Kind; {
	case kind == schema.Boolean:
		expected = "true or false"
	case isNumber(kind):
		expected = "a number"
	case kind == schema.String:
		expected = "a string"
	case kind == schema.Binary:
		expected = "a string in base64"
	case kind == schema.Array:
		expected = "an array"
	case kind == schema.Struct, kind == schema.Map:
		expected = "an object"
	}
	return faultf("expected %s, but found %s", expected, found)
}
