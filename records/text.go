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
type TextBuilder struct{ b *JSONBuilder }

// NewTextBuilder returns a builder for rows with the columns of s.
func NewTextBuilder(s *arrow.Schema, o JSONOptions) (*TextBuilder, error) {
	b, err := NewJSONBuilder(s, o)
	if err != nil {
		return nil, err
	}
	return &TextBuilder{b}, nil
}

// Add adds a row with one text for each column. nulls marks the values that are NULL, and may be nil. The error is
// [ErrFull], or a [*LineError] whose Line counts the calls of Add. After an error the builder is as it was before.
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
