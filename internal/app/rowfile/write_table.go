package rowfile

import (
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/deltaskip/deltaskip/internal/table/rowtext"
)

const (
	maxPadding  = 60 // the width beyond which a long cell doesn't widen its column, unless lines have a limit
	minCutWidth = 12 // no column is narrowed below it
	columnGap   = "  "
)

// A tableWriter aligns columns. It writes each batch at once, so a column may get wider further down.
type tableWriter struct {
	WriteOptions
	out    io.Writer
	widths []int
	right  []bool   // the column has numbers
	header []string // nil once it is written
	cut    bool     // some text didn't fit into MaxLine
}

func writeTable(out io.Writer, s *arrow.Schema, rows Stream, o WriteOptions) error {
	w := &tableWriter{WriteOptions: o, out: out, widths: make([]int, s.NumFields())}
	for i, f := range s.Fields() {
		id := f.Type.ID()
		w.right = append(w.right, arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id))
		w.header = append(w.header, w.cell(i, shown(f.Name)))
	}
	if err := each(rows, w.writeBatch); err != nil {
		return err
	}
	err := w.write(nil)
	if w.cut && w.Note != nil {
		w.Note("The table is cut to the width of the terminal. To see all of it, add --json, or pipe it to less -S.")
	}
	return err
}

// shown returns a text as it is, or in quotes with escapes if it could be taken for another text or affect a terminal.
func shown(s string) string {
	odd := func(r rune) bool {
		return unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
	}
	if s == "" || s == "NULL" || s[0] == '"' || strings.TrimSpace(s) != s || strings.ContainsFunc(s, odd) {
		return strconv.Quote(s)
	}
	return s
}

// cell cuts the text of a cell, and makes room for it in its column.
func (w *tableWriter) cell(column int, s string) string {
	if w.MaxCell > 0 {
		s = text.Snip(s, w.MaxCell, "…")
	}
	w.widths[column] = max(w.widths[column], min(text.StringWidth(s), max(maxPadding, w.MaxLine)))
	return s
}

func (w *tableWriter) writeBatch(batch arrow.RecordBatch) error {
	var values [][]string
	err := withTexts(batch, w.Zone, func(columns []*rowtext.Column) {
		for _, c := range columns {
			values = append(values, c.Texts())
		}
	})
	if err != nil {
		return err
	}
	lines := make([][]string, batch.NumRows())
	for row := range lines {
		for i, a := range batch.Columns() {
			s := "NULL"
			if a.IsValid(row) {
				s = shown(values[i][row])
			}
			lines[row] = append(lines[row], w.cell(i, s))
		}
	}
	return w.write(lines)
}

// fittedWidths narrows the widest columns of text until a line fits into MaxLine, if that is possible.
func (w *tableWriter) fittedWidths() []int {
	widths := slices.Clone(w.widths)
	for limit := w.MaxLine; limit >= minCutWidth; limit-- {
		total := len(columnGap) * (len(widths) - 1)
		for i := range widths {
			if !w.right[i] {
				widths[i] = min(widths[i], limit)
			}
			total += widths[i]
		}
		if total <= w.MaxLine {
			break
		}
	}
	return widths
}

// fit cuts a text to a width, unless lines have no limit.
func (w *tableWriter) fit(s string, width int) string {
	if w.MaxLine == 0 || text.StringWidth(s) <= width {
		return s
	}
	w.cut = true
	for i, r := range s {
		width -= text.RuneWidth(r)
		if width <= 0 {
			return s[:i] + "…"
		}
	}
	return s
}

func (w *tableWriter) write(lines [][]string) error {
	var b bytes.Buffer
	widths := w.fittedWidths()
	if w.header != nil {
		rule := make([]string, len(w.widths))
		for i, n := range widths {
			rule[i] = strings.Repeat("─", n)
		}
		lines = append([][]string{w.header, rule}, lines...)
		w.header = nil
	}
	for _, cells := range lines {
		for i, s := range cells {
			s = w.fit(s, widths[i])
			padding := strings.Repeat(" ", max(0, widths[i]-text.StringWidth(s)))
			cells[i] = s + padding
			if w.right[i] {
				cells[i] = padding + s
			}
		}
		line := strings.TrimRight(strings.Join(cells, columnGap), " ")
		b.WriteString(w.fit(line, w.MaxLine) + "\n")
	}
	_, err := w.out.Write(b.Bytes())
	return err
}
