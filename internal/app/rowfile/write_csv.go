package rowfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/table/rowtext"
)

// needsGuard reports whether a spreadsheet would take a text for a formula (OWASP, "CSV Injection"). Apostrophes before
// such a text don't count, so that a reader can remove exactly the one that the writer added.
func needsGuard(text string) bool {
	text = strings.TrimLeft(text, beforeFormula)
	return text != "" && strings.IndexByte(formulaStarts, text[0]) >= 0
}

const formulaStarts, beforeFormula = "=+-@\t\r\n", "' "

var (
	csvMarks = setOf(delimiters + "\"\r\n") // they end a field, or begin its quotes

	// These have the first and last bytes of the texts that appendField may change. Beyond ASCII, there are other
	// spaces, and a letter that equals s.
	guardStarts = setOf(formulaStarts + beforeFormula)
	spaceEdges  = rowtext.NewByteSet(func(c byte) bool { return c <= ' ' || c >= utf8.RuneSelf })
	totalStarts = setOf("tTgGsS")
	totalEnds   = setOf("lLmMsS:")
)

// staysBare is a shortcut for most texts without csvMarks. If it reports true, appendField would only append the text.
func staysBare(text []byte) bool {
	if len(text) == 0 {
		return false
	}
	first, last := text[0], text[len(text)-1]
	return guardStarts[first]|spaceEdges[first]|spaceEdges[last]|totalStarts[first]&totalEnds[last] == 0
}

func setOf(members string) *rowtext.ByteSet {
	return rowtext.NewByteSet(func(c byte) bool { return strings.IndexByte(members, c) >= 0 })
}

func hasMarks(text []byte) bool { return csvMarks.Index(text) < len(text) }

// A csvWriter collects the text of a batch.
type csvWriter struct {
	WriteOptions
	text    []byte
	guarded int
}

// appendField appends a text that came from a user. The caller sets quote if the text has csvMarks. A text also gets
// quotes if a reader may take it for something else. guard is not set for JSON, in which only a negative number begins
// like a formula.
func (w *csvWriter) appendField(dst, field []byte, quote, guard bool) []byte {
	switch text := rowbuild.View(field); {
	case guard && !w.Verbatim && needsGuard(text):
		w.guarded++
		dst = append(dst, `"'`...)
	case quote || text == "" || len(trimSpace(text)) < len(text) || isTotal(text):
		dst = append(dst, '"')
	default:
		return append(dst, field...)
	}
	for {
		before, after, found := bytes.Cut(field, []byte{'"'})
		dst = append(append(dst, before...), '"')
		if !found {
			return dst
		}
		dst = append(dst, '"')
		field = after
	}
}

// fieldFormat returns the format of a column's values that are not NULL.
func (w *csvWriter) fieldFormat(c *rowtext.Column) rowtext.Format {
	if a, ok := c.Array.(*array.String); ok {
		values := rowtext.NewStrings(a, csvMarks)
		return func(dst []byte, i int) []byte {
			text := values.At(i)
			if !values.Marked[i] && staysBare(text) {
				return rowbuild.AppendShort(dst, text)
			}
			return w.appendField(dst, text, values.Marked[i], true)
		}
	}
	isBinary := c.Array.DataType().ID() == arrow.BINARY
	if !isBinary && !arrow.IsNested(c.Array.DataType().ID()) {
		return c.Format // numbers, booleans and times need no quotes
	}
	var text []byte
	return func(dst []byte, i int) []byte {
		text = c.Format(text[:0], i)
		return w.appendField(dst, text, hasMarks(text), isBinary)
	}
}

func writeCSV(out io.Writer, s *arrow.Schema, rows Stream, o WriteOptions) error {
	w := &csvWriter{WriteOptions: o}
	for i, f := range s.Fields() {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		// The first bytes must not look like another format, or like the line that gives the delimiter.
		head := []byte(f.Name)
		format, _ := detect(head, bytes.TrimSpace(head), "")
		odd := format != CSV || strings.HasPrefix(f.Name, "sep=") || strings.HasPrefix(f.Name, "\ufeff")
		w.text = w.appendField(w.text, head, odd || hasMarks(head), true)
	}
	w.text = append(w.text, '\n')
	err := each(rows, func(batch arrow.RecordBatch) error {
		err := withTexts(batch, w.Zone, func(columns []*rowtext.Column) { w.appendRows(columns, int(batch.NumRows())) })
		if err != nil {
			return err
		}
		return w.flush(out)
	})
	if err != nil {
		return err
	}
	if w.guarded > 0 && o.Note != nil {
		o.Note(fmt.Sprintf("Text that spreadsheets would run as a formula got an apostrophe before it, in %d of the "+
			"fields. deltaskip removes it when it reads the file. For other programs, add --verbatim.", w.guarded))
	}
	return w.flush(out)
}

func (w *csvWriter) flush(out io.Writer) error {
	_, err := out.Write(w.text)
	w.text = w.text[:0]
	return err
}

func (w *csvWriter) appendRows(columns []*rowtext.Column, rows int) {
	formats := make([]rowtext.Format, len(columns))
	for i, c := range columns {
		formats[i] = rowtext.OrNull(c.Array, "", w.fieldFormat(c))
	}
	// Readers skip a row without values, so a row of NULLs has "" in a column that has no empty value.
	marked := slices.IndexFunc(columns, func(c *rowtext.Column) bool { return !isText(c.Array.DataType()) })
	text := w.text
	for row := range rows {
		start := len(text)
		for _, format := range formats {
			text = append(format(text, row), ',')
		}
		if len(text)-start == len(columns) && marked >= 0 {
			text = slices.Insert(text, start+marked, '"', '"')
		}
		text[len(text)-1] = '\n'
	}
	w.text = text
}
