package rowfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// needsGuard reports whether a spreadsheet would take a text for a formula (OWASP, "CSV Injection"). Apostrophes before
// such a text don't count, so that a reader can remove exactly the one that the writer added.
func needsGuard(text string) bool {
	text = strings.TrimLeft(text, "' ")
	return text != "" && strings.IndexByte("=+-@\t\r\n", text[0]) >= 0
}

// needsQuotes reports whether a reader may take a text without quotes for something else.
func needsQuotes(text string) bool {
	return text == "" || strings.ContainsAny(text, delimiters+"\"\r\n") || strings.TrimSpace(text) != text ||
		isTotal(text)
}

// A csvWriter collects the text of a batch.
type csvWriter struct {
	WriteOptions
	text    []byte
	guarded int
}

// appendField appends a text that came from a user. It gets quotes if it needs them, or if quote is set. guard is not
// set for JSON, in which only a negative number begins like a formula.
func (w *csvWriter) appendField(text string, quote, guard bool) {
	if guard && !w.Verbatim && needsGuard(text) {
		text, quote = "'"+text, true
		w.guarded++
	}
	if quote || needsQuotes(text) {
		w.text = append(append(append(w.text, '"'), strings.ReplaceAll(text, `"`, `""`)...), '"')
	} else {
		w.text = append(w.text, text...)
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
		w.appendField(f.Name, odd, true)
	}
	w.text = append(w.text, '\n')
	err := each(rows, func(batch arrow.RecordBatch) error {
		if err := w.appendRows(batch); err != nil {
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

func (w *csvWriter) appendRows(batch arrow.RecordBatch) error {
	values, err := texts(batch, w.Zone)
	if err != nil {
		return err
	}
	columns := batch.Columns()
	// Readers skip a row without values, so a row of NULLs has "" in a column that has no empty value.
	marked := slices.IndexFunc(columns, func(a arrow.Array) bool { return !isText(a.DataType()) })
	free := make([]bool, len(columns)) // the text of the column may have any characters
	for i, a := range columns {
		free[i] = isText(a.DataType()) || arrow.IsNested(a.DataType().ID())
	}
	for row := range int(batch.NumRows()) {
		start := len(w.text)
		for i, a := range columns {
			if free[i] && a.IsValid(row) {
				w.appendField(values[i][row], false, isText(a.DataType()))
			} else {
				w.text = append(w.text, values[i][row]...)
			}
			w.text = append(w.text, ',')
		}
		if len(w.text)-start == len(columns) && marked >= 0 {
			w.text = slices.Insert(w.text, start+marked, '"', '"')
		}
		w.text[len(w.text)-1] = '\n'
	}
	return nil
}
