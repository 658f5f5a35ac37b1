package rowbuild

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// A Writer lets the command's CSV parser add rows value by value, which is faster than [Builder.AddTexts]. Its own
// methods are for columns that are not nested. They check no limit of size, and don't say why they refuse a value. The
// caller drops such a row, and passes it to AddTexts.
type Writer struct {
	*Builder
	next int // column of the next value
}

// NewWriter returns a writer for rows with the columns of s.
func NewWriter(s *arrow.Schema, o Options) (*Writer, error) {
	if o.MaxLineBytes > MaxLineBytes {
		return nil, fmt.Errorf("MaxLineBytes is %d, and the most is %d", o.MaxLineBytes, MaxLineBytes)
	}
	fields, err := schema.FromArrow(s)
	if err != nil {
		return nil, err
	}
	return &Writer{Builder: NewBuilder(fields, o)}, nil
}

// Put adds the next value of a row. It reports false for a value that doesn't fit.
func (w *Writer) Put(text string, null bool) bool {
	c := w.Root.Children[w.next]
	w.next++
	if null {
		return c.AppendMissing() == nil
	}
	return w.AppendText(c, BytesOf(text)) == nil
}

// PutPlain adds up to count values from the start of a text. The byte end follows the last of them, and the delimiter
// follows the others. It returns the number of values, and the length of their text with these bytes.
//
// PutPlain takes only the most common forms, and may stop before any value. The caller gives that value to Put. An
// empty field is NULL. Numbers, booleans and times have no quotes, such as -1.5 and 2026-01-31T12:00:00Z. A string has
// no spaces around it, or it has quotes as in RFC 4180 and begins with no apostrophe.
func (w *Writer) PutPlain(text string, count int, delimiter, end byte) (values, length int) {
	s := BytesOf(text)
	for _, c := range w.Root.Children[w.next : w.next+count] {
		next, after := 0, int(delimiter)
		if values == count-1 {
			after = int(end)
		}
		switch kind := c.Type.Kind; {
		case length >= len(s):
		case int(s[length]) == after && !c.Required:
			c.appendNull()
			values, length = values+1, length+1
			continue
		case hasLeadingZero(s[length:]) && IsNumber(kind): // Put checks it
		case IsInteger(kind):
			next = c.plainInteger(s, length, after)
		case kind == schema.String:
			next = c.plainString(s, length, after, delimiter)
		case IsNumber(kind):
			next = c.plainFraction(s, length, after)
		case IsTime(kind):
			next = c.plainTime(s, length, after)
		case kind == schema.Boolean:
			next = c.plainBoolean(s, length, after)
		}
		if next == 0 {
			break
		}
		values, length = values+1, next+1
	}
	w.next += values
	return values, length
}

// EndRow keeps or drops the row. A row that is kept must have one value for each column.
func (w *Writer) EndRow(keep bool) {
	w.next = 0
	if keep {
		w.Root.Len++
	} else {
		w.Root.Truncate(w.Root.Len)
	}
}
