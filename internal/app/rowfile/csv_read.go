package rowfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// CSVOptions describe CSV that can't be read without them. The zero value reads a header and rows as RFC 4180 has them.
type CSVOptions struct {
	Delimiter   byte    // 0 means that the header decides among comma, semicolon, tab and |
	SkipLines   int     // above the header
	NoHeader    bool    // the rows have the columns of the schema, in its order
	Null        *string // text that means NULL, besides an empty field without quotes; "" also means ""
	DecimalMark byte    // '.' or ','; if it is set, digits may be in groups of three
	DateOrder   string  // "dmy" or "mdy", for dates that end with the year
	Trim        bool    // drop the spaces around text without quotes
	// Verbatim takes the file as it is: it keeps the guards of formulas, rows without values and a row of totals.
	Verbatim bool
}

// A csvDecoder reads CSV.
type csvDecoder struct {
	splitter
	name   string
	o      *Options
	values dialect
	header []string
	trim   bool
	noted  map[string]bool
}

func newCSVDecoder(in io.Reader, name string, o *Options) *csvDecoder {
	return &csvDecoder{
		splitter: splitter{in: in, maxBytes: o.MaxLineBytes, delimiter: o.CSV.Delimiter}, name: name, o: o,
		values: dialect{decimalMark: o.CSV.DecimalMark, dateOrder: o.CSV.DateOrder},
		trim:   o.CSV.Trim, noted: map[string]bool{},
	}
}

// note reports something about the current line, unless an earlier line had the same.
func (d *csvDecoder) note(text string) {
	if !d.noted[text] {
		d.noted[text] = true
		d.o.Note(fmt.Sprintf("%s: line %d %s", d.name, d.line, text))
	}
}

// eachRow calls visit when the fields are those of the next row. allText means that all columns are strings. Then a row
// without values is a row of NULLs, since CSV has no other way to write it. Otherwise, spreadsheets leave such rows.
func (d *csvDecoder) eachRow(allText bool, visit func() error) error {
	totals, lastTotal := 0, 0
	for {
		more, err := d.next()
		switch {
		case err != nil:
			return err
		case !more && totals == 1 && lastTotal > 0 && !d.o.CSV.Verbatim:
			return fmt.Errorf("line %d looks like a row of totals: remove it, or add --verbatim to keep it", lastTotal)
		case !more:
			return nil
		case !d.empty():
		case len(d.fields) == 1 && len(d.header) > 1: // a blank line
			continue
		case !d.o.CSV.Verbatim && allText:
			d.note("has no values. Such lines are rows of NULLs, because all columns are strings.")
		case !d.o.CSV.Verbatim:
			d.note("has no values. Such lines are skipped; --verbatim keeps them as rows of NULLs.")
			continue
		}
		if err := d.checkFields(); err != nil {
			return fmt.Errorf("line %d %w", d.line, err)
		}
		if lastTotal = 0; !d.fields[0].quoted && isTotal(d.fields[0].text) && len(d.fields) > 1 {
			totals, lastTotal = totals+1, d.line
		}
		if d.unended {
			d.note("has no line end. If the input was cut off there, its last value is incomplete.")
		}
		if err := visit(); err != nil {
			return err
		}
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
	switch have, want := len(d.fields), len(d.header); {
	case have < want && d.unended:
		return fmt.Errorf("has only %d of %d fields, and no line end: the input is cut off", have, want)
	case have < want:
		return fmt.Errorf("has only %d of %d fields", have, want)
	case have > want:
		return fmt.Errorf("has %d fields, not %d: a value that contains %q needs quotes", have, want, d.delimiter)
	}
	for i, name := range d.header {
		if name == "" && !d.o.IgnoreExtra && strings.TrimSpace(d.fields[i].text) != "" {
			return fmt.Errorf("has a value in column %d, which has no name: name it, or add --ignore-extra", i+1)
		}
	}
	return nil
}

// value returns field i of a column that isn't text. Spaces and quotes make no difference there.
func (d *csvDecoder) value(i int) (text string, null bool) {
	text = strings.TrimSpace(d.fields[i].text)
	return text, text == "" || d.o.CSV.Null != nil && text == *d.o.CSV.Null
}

// textValue returns field i of a column of strings or bytes.
func (d *csvDecoder) textValue(i int) (text string, null bool) {
	f, marker := d.fields[i], d.o.CSV.Null
	if f.quoted {
		if f.text == "" && marker == nil && d.quotesNumbers() {
			d.note(`has "", which is the empty string. If it means NULL in this file, add --null ''.`)
		}
		return d.unguard(f), f.text == "" && marker != nil && *marker == ""
	}
	if text = f.text; d.trim {
		text = strings.TrimSpace(text)
	} else if text != "" && (text[0] == ' ' || text[len(text)-1] == ' ') {
		d.note("has text with spaces around it. They are kept; --trim removes them.")
	}
	return text, text == "" || marker != nil && text == *marker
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

// batchBytes is the amount of text after which a batch ends.
const batchBytes = 8 << 20

func (d *csvDecoder) decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	b, err := d.newBuilder(namesOf(s))
	if err != nil {
		return err
	}
	flush := func() error {
		batch := b.NewBatch()
		defer batch.Release()
		return emit(batch)
	}
	allText := !slices.ContainsFunc(b.columns, func(c csvColumn) bool { return !c.isText })
	err = d.eachRow(allText, func() error {
		if err := d.addRow(b); err != nil || b.Len() < batchRows && b.Size() < batchBytes {
			return err
		}
		return flush()
	})
	if err != nil || b.Len() == 0 {
		return err
	}
	return flush()
}

// isText reports whether "" is a value of the type.
func isText(t arrow.DataType) bool { return t.ID() == arrow.STRING || t.ID() == arrow.BINARY }

// A csvBuilder builds batches with the columns that both the header and the schema have.
type csvBuilder struct {
	*records.TextBuilder
	columns []csvColumn
	texts   []string // of the current row, parallel to columns
	nulls   []bool
}

type csvColumn struct {
	arrow.Field
	index   int // among the fields of a record
	isText  bool
	rewrite func(string) (string, error) // may be nil
}

// newBuilder reads the header.
func (d *csvDecoder) newBuilder(known names) (b *csvBuilder, err error) {
	if err := d.readHeader(known); err != nil {
		return nil, err
	}
	b = &csvBuilder{}
	var fields []arrow.Field
	for i, name := range d.header {
		if f, ok := known.find(name); ok {
			fields = append(fields, f)
			b.columns = append(b.columns, csvColumn{f, i, isText(f.Type), d.values.rewriter(f.Type)})
		} else if name != "" && !d.o.IgnoreExtra {
			return nil, fmt.Errorf("line %d: %w", d.line, ExtraColumn(name))
		}
	}
	if len(fields) == 0 {
		return nil, errNoColumns
	}
	b.texts, b.nulls = make([]string, len(fields)), make([]bool, len(fields))
	b.TextBuilder, err = records.NewTextBuilder(arrow.NewSchema(fields, nil), d.o.records())
	return b, err
}

// addRow adds the current record.
func (d *csvDecoder) addRow(b *csvBuilder) (err error) {
	for i := range b.columns {
		c := &b.columns[i]
		if c.isText {
			b.texts[i], b.nulls[i] = d.textValue(c.index)
			continue
		}
		text, null := d.value(c.index)
		if b.texts[i], b.nulls[i] = text, null; null || c.rewrite == nil {
			continue
		}
		if b.texts[i], err = c.rewrite(text); err != nil {
			return fmt.Errorf("line %d, column %s: %.60q %w", d.line, schema.QuoteName(c.Name), text, err)
		}
	}
	err = b.Add(b.texts, b.nulls)
	if err == nil {
		return nil
	}
	if bad, ok := errors.AsType[*records.LineError](err); ok {
		bad.Line = int64(d.line)
		for i, c := range b.columns {
			if schema.QuoteName(c.Name) == bad.Column && advice(b.texts[i], c.Type) != "" {
				bad.Reason += ": " + advice(b.texts[i], c.Type)
			}
		}
	}
	return lineError(err)
}
