package rowbuild

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// A Writer lets the command's CSV parser add rows column by column, which is faster than [Builder.AddTexts]. Its own
// methods are for columns that are not nested. They check no limit of size, and don't say why they refuse a value. The
// caller keeps the rows before that value, and passes its row to AddTexts.
type Writer struct {
	*Builder
	values []int64 // scratch for PutPlain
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

// Put adds a value to column k. It reports false for a value that doesn't fit.
func (w *Writer) Put(k int, text string, null bool) bool {
	c := w.Root.Children[k]
	if null {
		return c.AppendMissing() == nil
	}
	return w.AppendText(c, BytesOf(text)) == nil
}

// Fields are some fields of a column of CSV, with their quotes and spaces. The text is valid UTF-8, and its quotes are
// as in RFC 4180. Field n lies between the positions Bounds[n*Stride] and Bounds[n*Stride+1], and includes neither.
type Fields struct {
	Text        []byte
	Bounds      []int
	Stride, Len int
}

// span returns the position of field n. A delimiter or a line end is at to.
func (f *Fields) span(n int) (from, to int) {
	at := n * f.Stride
	return f.Bounds[at] + 1, f.Bounds[at+1]
}

// Unquoted returns the position of field n without its quotes. If it has spaces outside its quotes, it keeps both.
func (f *Fields) Unquoted(n int) (from, to int) {
	from, to = f.span(n)
	if f.Text[from] == '"' && f.Text[to-1] == '"' {
		return from + 1, to - 1
	}
	return from, to
}

// PutPlain adds fields to column k, and returns how many.
//
// PutPlain takes only the most common forms, and may stop before any field. The caller gives that value to Put. An
// empty field is NULL. Numbers, booleans and times are plain, such as -1.5 and 2026-01-31T12:00:00Z. A string in quotes
// isn't empty, and begins with no apostrophe. Another string has no spaces around it, unless keepSpaces is set.
func (w *Writer) PutPlain(k int, fields *Fields, keepSpaces bool) int {
	c := w.Root.Children[k]
	if c.Type.Kind == schema.String {
		return c.putStrings(fields, keepSpaces)
	}
	read := c.plainReader()
	if read == nil {
		return 0
	}
	w.values = slices.Grow(w.values[:0], fields.Len)[:fields.Len]
	for n := 0; n < fields.Len; {
		if from, to := fields.Unquoted(n); from == to && !c.Required {
			c.appendNull()
			n++
			continue
		}
		count := c.readPlain(w.values[n:], fields, n, read)
		if count == 0 {
			return n
		}
		c.appendAllBits(w.values[n : n+count])
		n += count
	}
	return fields.Len
}

// readPlain fills dst with the plain values of the fields from first on, and returns how many it has found.
func (c *Column) readPlain(dst []int64, fields *Fields, first int, read plainReader) int {
	longest := math.MaxInt
	if c.presumed && IsNumber(c.Type.Kind) { // inference may choose another type for a longer number
		longest = SafeDigits
	}
	for n := range dst {
		from, to := fields.Unquoted(first + n)
		v, end := read(c, fields.Text, from)
		if end != to || to-from > longest {
			return n
		}
		dst[n] = v
	}
	return len(dst)
}

func (c *Column) putStrings(fields *Fields, keepSpaces bool) int {
	for n := range fields.Len {
		from, to := fields.span(n)
		switch text := fields.Text[from:to]; {
		case len(text) == 0 && !c.Required:
			c.appendNull()
		case len(text) == 0, !c.hasRoomFor(len(text)):
			return n
		case (text[0] == ' ' || text[len(text)-1] == ' ') && (!keepSpaces || bytes.IndexByte(text, '"') >= 0):
			return n // around quotes, spaces are not part of the value
		case text[0] != '"':
			c.appendShort(text)
		case len(text) == len(`""`), text[1] == '\'':
			return n
		default:
			c.appendQuoted(text[1 : len(text)-1])
		}
	}
	return fields.Len
}

// appendQuoted appends a string in which each quote is doubled.
func (c *Column) appendQuoted(text []byte) {
	for i := bytes.IndexByte(text, '"'); i >= 0; i = bytes.IndexByte(text, '"') {
		c.Data = AppendShort(c.Data, text[:i+1])
		text = text[i+2:]
	}
	c.appendShort(text)
}

// EndRows keeps the first n values that each column has got since the last row, and drops the others.
func (w *Writer) EndRows(n int) {
	w.Root.Len += n
	w.Root.Truncate(w.Root.Len)
}
