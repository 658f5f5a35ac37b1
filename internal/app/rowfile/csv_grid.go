package rowfile

import (
	"slices"
	"strings"
	"unicode"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/csvscan"
)

// gridCells is about the number of fields in a grid. They and their text stay in the processor's cache.
const gridCells = 8192

// A grid has the positions of the fields of consecutive ordinary rows, so that they can be read column by column.
// An ordinary row is valid UTF-8, has a field for each name in the header, and gives nextRow nothing to skip, note or
// refuse.
type grid struct {
	text      string // the rest of the block when the grid was made
	delimiter byte
	width     int
	unnamed   []int // the columns without a name, which must be blank

	lines  []int // for each row, the number of lines before it
	bounds []int // for each row, the position before it, and the position after each of its fields
}

func (g *grid) rows() int { return len(g.lines) }

// rowRoom returns the bounds that cutRecord may store.
func (g *grid) rowRoom() int { return g.width + 1 + csvscan.Step }

// column returns the fields of column k, from a row on and before another.
func (g *grid) column(k, from, to int) *rowbuild.Fields {
	stride := g.width + 1
	bounds := g.bounds[from*stride+k:]
	return &rowbuild.Fields{Text: rowbuild.BytesOf(g.text), Bounds: bounds, Stride: stride, Len: to - from}
}

// start returns the position of field k of a row.
func (g *grid) start(row, k int) int { return g.bounds[row*(g.width+1)+k] + 1 }

func (g *grid) field(row, k int) field {
	f, _ := cutField(g.text, g.start(row, k), g.delimiter)
	return f
}

// newGrid returns a grid for the rest of a block, or nil if none of its rows count as ordinary.
func (d *csvDecoder) newGrid() *grid {
	const ambiguous = " \"\r\n" // as delimiters, they don't always end a field
	if d.in != nil || !d.isUTF8 || strings.IndexByte(ambiguous, d.delimiter) >= 0 {
		return nil
	}
	g := &grid{text: d.text, delimiter: d.delimiter, width: len(d.header)}
	for k, name := range d.header {
		if name == "" && !d.o.IgnoreExtra {
			g.unnamed = append(g.unnamed, k)
		}
	}
	g.bounds = make([]int, 0, min(gridCells, 2*len(d.text))+g.rowRoom()) // a field has a byte, and up to two bounds
	return g
}

// nextGrid moves past the ordinary rows at the start of a block's text, and returns them. The grid is valid until the
// next call. It is nil if nextRow has to take the next record.
func (d *csvDecoder) nextGrid() *grid {
	if d.grid == nil {
		d.grid = d.newGrid()
	}
	g := d.grid
	if g == nil {
		return nil
	}
	g.lines = g.lines[:0]
	g.bounds = g.bounds[:0]
	for len(g.bounds) < gridCells {
		length, lines, hasEmpty := g.cutRecord(len(g.text) - len(d.text))
		if length == 0 || length > d.maxBytes || !d.isOrdinary(d.text[:length], hasEmpty) || g.hasUnnamedValue() {
			break
		}
		g.lines = append(g.lines, d.lines)
		d.lines += lines
		d.lastTotal = 0
		d.text = d.text[length:]
	}
	if g.rows() == 0 {
		return nil
	}
	return g
}

// backTo returns to a row of the last grid, so that nextRow takes it.
func (d *csvDecoder) backTo(row int) {
	g := d.grid
	d.text = g.text[g.start(row, 0):]
	d.lines = g.lines[row]
}

// cutRecord adds the bounds of the record at start. It returns the length of the record with its line end. That is 0 if
// the record has another number of fields, or is among the last bytes of the text. lines counts as in [splitter.next].
// hasEmpty reports a field that is "".
func (g *grid) cutRecord(start int) (length, lines int, hasEmpty bool) {
	text := g.text
	row := g.bounds[len(g.bounds):][:g.rowRoom()]
	end := start - 1
	row[0] = end
	n := 1
	for goesOn := true; goesOn; goesOn = text[end] == g.delimiter {
		var found int
		if found, end = csvscan.Delimiters(row[n:], rowbuild.BytesOf(text), end+1, g.delimiter); end < 0 {
			return 0, 0, false
		}
		n += found
		if n > g.width {
			return 0, 0, false
		}
		if text[end] == '"' {
			var f field
			if f, end, _ = cutRawField(text, row[n-1]+1, g.delimiter); end < 0 || end == len(text) {
				return 0, 0, false
			}
			lines += strings.Count(f.text, "\n")
			hasEmpty = hasEmpty || f.text == ""
		}
		row[n] = end
		n++
	}
	g.bounds = g.bounds[:len(g.bounds)+n]
	length = end + 1 - start
	switch {
	case n <= g.width:
	case text[end] == '\n':
		return length, lines + 1, hasEmpty
	case strings.HasPrefix(text[end:], "\r\n"):
		return length + 1, lines + 1, hasEmpty
	case text[end] == '\r':
		return length, max(lines, 1), hasEmpty
	}
	return 0, 0, false
}

// hasUnnamedValue reports whether the record that was cut last has a value in a column without a name.
func (g *grid) hasUnnamedValue() bool {
	return slices.ContainsFunc(g.unnamed, func(k int) bool { return !g.field(g.rows(), k).blank() })
}

// isOrdinary reports whether the next record has values, is neither a header nor a row of totals, and needs no note
// about "".
func (d *csvDecoder) isOrdinary(record string, hasEmpty bool) bool {
	if first := record[0]; first > '9' || first <= ' ' || first == d.delimiter {
		f, _ := cutField(record, 0, d.delimiter)
		isBlank := func(r rune) bool { return r == rune(d.delimiter) || unicode.IsSpace(r) }
		if isTotal(f.text) || f.blank() && strings.TrimLeftFunc(record, isBlank) == "" {
			return false
		}
	}
	if d.repeats.mayMatch(record, d.delimiter) {
		return false
	}
	if hasEmpty && record[skipSpaces(record, 0)] == '"' && len(d.o.CSV.Null) == 0 && !d.noted[emptyNote] {
		_, err := d.split()
		return err == nil && !d.quotesNumbers()
	}
	return true
}
