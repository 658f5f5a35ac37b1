package rowfile

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/app/shellword"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// CSVOptions describe CSV that can't be read without them. The zero value reads a header and rows as RFC 4180 has them.
type CSVOptions struct {
	Delimiter   byte     // 0 means that the header decides among comma, semicolon, tab and |
	SkipLines   int      // above the header
	NoHeader    bool     // the rows have the columns of the schema, in its order
	Null        []string // texts that mean NULL, besides an empty field without quotes; "" also means ""
	DecimalMark byte     // '.' or ','; if it is set, digits may be in groups of three
	DateOrder   string   // "dmy" or "mdy", for dates that end with the year; "" means that each column decides
	FirstYear   int      // of the hundred years that two digits stand for; 0 means that years need four digits
	PadRows     bool     // a row may lack its last fields, which are then NULL
	Trim        bool     // drop the spaces around text without quotes
	// Verbatim takes the file as it is: it keeps the guards of formulas, rows without values, rows that repeat the
	// header, and a row of totals.
	Verbatim bool
}

// A csvDecoder reads CSV. It reads the header itself, and has a copy of itself read each block of rows.
type csvDecoder struct {
	splitter
	reading
	name   string
	o      *Options
	values dialect
	header []string
	index  int // number of leading columns that nameIndex has named
	trim   bool

	repeats *repeatFinder
	isUTF8  bool  // all fields of the block are valid UTF-8
	grid    *grid // the result of nextGrid; nil before the first

	readAgain  func(use func(*csvDecoder) error) error // reads the source from its start; nil for a pipe
	dateOrders func() map[spelling]*dateEvidence       // see prepareDateOrders
	evidence   map[spelling]*dateEvidence              // its result; nil if no date has needed it

	notes     []note          // the first with each text
	noted     map[string]bool // their texts
	totals    int             // number of rows that look like totals
	lastTotal int             // line of the last row if it is one of them, or else 0; -1 before the first row
	seenBytes int64           // about the memory of the values whose types were guessed
}

// A note is the rest of a sentence about a line.
type note struct {
	line int
	text string
}

const spacesNote = "has text with spaces around it. They are kept; --trim removes them."

var emptyNote = `has "", which is the empty string. If it means NULL in this file, add --null ` +
	shellword.Quote("") + "."

func newCSVDecoder(r reading, in io.Reader, name string, o *Options) *csvDecoder {
	return &csvDecoder{
		in: in, maxBytes: o.MaxLineBytes, delimiter: o.CSV.Delimiter, reading: r, name: name, o: o,
		values: dialect{decimalMark: o.CSV.DecimalMark, dateOrder: o.CSV.DateOrder, firstYear: o.CSV.FirstYear},
		trim:   o.CSV.Trim, repeats: &repeatFinder{}, noted: map[string]bool{},
	}
}

// blockCells limits the fields in a block, so that one batch usually takes all its rows.
const blockCells = 512 << 10

// cutter returns the cutter for the text after the header.
func (d *csvDecoder) cutter() *cutter {
	rows := cmp.Or(d.o.blockRows, min(batchRows, blockCells/(len(d.header)+1)+1))
	in := io.Reader(strings.NewReader(d.text))
	if d.in != nil {
		in = io.MultiReader(in, d.in)
	}
	return &cutter{in: in, lines: d.lines, rows: rows, measure: d.measure, o: d.o}
}

// decoderOf returns the decoder for the rows of a block.
func (d *csvDecoder) decoderOf(b *block) *csvDecoder {
	s := splitter{text: b.text, maxBytes: d.maxBytes, maxFields: d.maxFields, delimiter: d.delimiter, lines: b.lines}
	if b.err != nil && b.err != io.EOF {
		s.in = rowbuild.Failing{Err: b.err}
	}
	return &csvDecoder{
		splitter: s, name: d.name, o: d.o, values: d.values, header: d.header, trim: d.trim, lastTotal: -1,
		repeats: d.repeats, dateOrders: d.dateOrders, noted: map[string]bool{},
		isUTF8: d.delimiter < utf8.RuneSelf && utf8.ValidString(b.text),
	}
}

// addTotals takes over what the decoder of a block has seen of totals. After the last block, it refuses a last row that
// is the only one of its kind.
func (d *csvDecoder) addTotals(rows *csvDecoder, b *block) error {
	d.totals += rows.totals
	if rows.lastTotal >= 0 {
		d.lastTotal = rows.lastTotal
	}
	if b.err == io.EOF && d.totals == 1 && d.lastTotal > 0 && !d.o.CSV.Verbatim {
		return fmt.Errorf("line %d looks like a row of totals: remove it, or add --verbatim to keep it", d.lastTotal)
	}
	return nil
}

// note records something about the current line, unless an earlier line had the same.
func (d *csvDecoder) note(text string) {
	if !d.noted[text] {
		d.noted[text] = true
		d.notes = append(d.notes, note{d.line, text})
	}
}

// report passes on the notes of a block that no earlier block had.
func (d *csvDecoder) report(notes []note) {
	for _, n := range notes {
		if !d.noted[n.text] {
			d.noted[n.text] = true
			d.o.Note(fmt.Sprintf("%s: line %d %s", d.name, n.line, n.text))
		}
	}
}

// nextRow moves to the next row, and reports whether there is one. allText means that all columns are strings. Then a
// row without values is a row of NULLs, since CSV has no other way to write it. Otherwise, spreadsheets leave such
// rows.
func (d *csvDecoder) nextRow(allText bool) (bool, error) {
	for {
		switch more, err := d.next(); {
		case !more:
			return false, err
		case !d.empty():
		case len(d.fields) == 1 && len(d.header) > 1: // a blank line
			continue
		case !d.o.CSV.Verbatim && allText:
			d.note("has no values. Such lines are rows of NULLs, because all columns are strings.")
		case !d.o.CSV.Verbatim:
			d.note("has no values. Such lines are skipped; --verbatim keeps them as rows of NULLs.")
			continue
		}
		if d.repeats.matches(d.fields) {
			return false, fmt.Errorf("line %d repeats the header: give each file as a FILE of its own, "+
				"or add --verbatim if the line is a row", d.line)
		}
		for d.o.CSV.PadRows && d.count < len(d.header) {
			d.fields = append(d.fields, field{})
			d.count++
		}
		if err := d.checkFields(); err != nil {
			return false, fmt.Errorf("line %d %w", d.line, err)
		}
		d.lastTotal = 0
		if !d.fields[0].quoted && isTotal(d.fields[0].text) && len(d.fields) > 1 {
			d.totals, d.lastTotal = d.totals+1, d.line
		}
		if d.unended {
			d.note("has no line end. If the input was cut off there, its last value is incomplete.")
		}
		return true, nil
	}
}

// isTotal reports whether a text is the label of a row of totals.
func isTotal(text string) bool {
	return len(text) >= len("sum") && len(text) <= len("grand total:") && text[0] > '9' &&
		slices.ContainsFunc([]string{"total", "totals", "grand total", "sum"}, func(label string) bool {
			return strings.EqualFold(strings.TrimSuffix(text, ":"), label)
		})
}

// checkFields returns the rest of a sentence about the line, if its fields don't fit the header.
func (d *csvDecoder) checkFields() error {
	switch have, want := d.count, len(d.header); {
	case have < want && d.unended:
		return fmt.Errorf("has only %d of %d fields, and no line end: the input is cut off. "+
			"If it is complete, add --pad-rows", have, want)
	case have < want:
		return fmt.Errorf("has only %d of %d fields: if the last ones are empty, add --pad-rows", have, want)
	case have > want:
		return fmt.Errorf("has %d fields, not %d: a value that contains %q needs quotes", have, want, d.delimiter)
	}
	for i, name := range d.header {
		if name == "" && !d.o.IgnoreExtra && strings.TrimSpace(d.fields[i].text) != "" {
			return fmt.Errorf("has a value in column %d, which has no name: name it, add --ignore-extra to drop it, "+
				"or add --no-header if the file has no header", i+1)
		}
	}
	return nil
}

// value returns a field of a column that isn't text. Spaces and quotes make no difference there.
func (d *csvDecoder) value(f field) (text string, null bool) {
	text = trimSpace(f.text)
	return text, text == "" || slices.Contains(d.o.CSV.Null, text)
}

// textValue returns a field of a column of strings or bytes.
func (d *csvDecoder) textValue(f field) (text string, null bool) {
	if f.quoted {
		return d.unguard(f), f.text == "" && slices.Contains(d.o.CSV.Null, "")
	}
	text = f.text
	if d.trim {
		text = trimSpace(text)
	}
	return text, text == "" || slices.Contains(d.o.CSV.Null, text)
}

// keepsSpaces reports whether textValue keeps spaces around a field without quotes.
func (d *csvDecoder) keepsSpaces(f field) bool {
	return !f.quoted && !d.trim && f.text != "" && (f.text[0] == ' ' || f.text[len(f.text)-1] == ' ')
}

// quotesNumbers reports whether the current record has quotes around all fields, even around a number.
func (d *csvDecoder) quotesNumbers() bool {
	return !slices.ContainsFunc(d.fields, func(f field) bool { return !f.quoted }) &&
		slices.ContainsFunc(d.fields, func(f field) bool { _, ok := splitNumber(f.text); return ok })
}

// unguard returns the text of a field without the apostrophe that the writer puts before a formula.
func (d *csvDecoder) unguard(f field) string {
	if f.quoted && !d.o.CSV.Verbatim && strings.HasPrefix(f.text, "'") && needsGuard(f.text) {
		return f.text[1:]
	}
	return f.text
}
