package rowfile

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

func (d *csvDecoder) decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	known := namesOf(s)
	if err := d.readHeader(known); err != nil {
		return err
	}
	d.prepareDateOrders(known)
	first, err := d.newBuilder(known)
	if err != nil {
		return err
	}
	builders := sync.Pool{New: func() any { b, _ := d.newBuilder(known); return b }} // it has succeeded once
	builders.Put(first)
	var parse func(rows *csvDecoder, from *block) part
	parse = func(rows *csvDecoder, from *block) (p part) {
		b := builders.Get().(*csvBuilder)
		more, err := rows.addRows(b)
		if err == nil {
			if b.Root.Len > 0 {
				p.batch = b.Flush(d.o.Allocator)
			}
			builders.Put(b)
		}
		if more {
			p.rest = func() part { return parse(rows, from) }
		}
		p.settle = func() error {
			d.report(rows.notes)
			if err != nil || more {
				return err
			}
			return d.addTotals(rows, from)
		}
		return p
	}
	err = d.inBlocks(d.cutter(), func(b *block) part { return parse(d.decoderOf(b), b) }, emit)
	if err == nil {
		d.noteDateOrders()
	}
	return err
}

// isText reports whether "" is a value of the type.
func isText(t arrow.DataType) bool { return t.ID() == arrow.STRING || t.ID() == arrow.BINARY }

// A csvBuilder builds batches with the columns that both the header and the schema have.
type csvBuilder struct {
	*rowbuild.Writer
	columns []*csvColumn
	quick   bool     // addQuickly can read the rows: no column is nested
	texts   []string // of the current row, parallel to columns
	nulls   []bool
}

type csvColumn struct {
	arrow.Field
	index      int // among the fields of a record
	isText     bool
	takesPlain bool                         // PutPlain may read its values
	rewrite    func(string) (string, error) // may be nil
}

// newBuilder returns a builder for the header.
func (d *csvDecoder) newBuilder(known names) (b *csvBuilder, err error) {
	b = &csvBuilder{quick: true}
	var fields []arrow.Field
	for i, name := range d.header {
		if f, ok := known.find(name); ok {
			c := &csvColumn{f, i, isText(f.Type), d.takesPlain(f.Type), d.dialectOf(i).rewriter(f.Type)}
			fields = append(fields, f)
			b.columns = append(b.columns, c)
			b.quick = b.quick && (c.isText || c.rewrite != nil)
		} else if i < d.index && !d.o.IgnoreExtra {
			return nil, fmt.Errorf("line %d: column %d has no name, and %w", d.line, i+1, ExtraColumn(name))
		} else if name != "" && !d.o.IgnoreExtra {
			return nil, fmt.Errorf("line %d: %w", d.line, ExtraColumn(name))
		}
	}
	if len(fields) == 0 {
		return nil, errNoColumns
	}
	b.texts = make([]string, len(fields))
	b.nulls = make([]bool, len(fields))
	o := rowbuild.Options{
		Zone: d.o.Zone, MaxLineBytes: d.o.MaxLineBytes, CheckZeros: d.o.checkZeros, Unchecked: d.o.Unchecked,
		IgnoreUnknown: d.o.IgnoreExtra, LiteralsAsText: d.o.LiteralsAsText,
	}
	if b.Writer, err = rowbuild.NewWriter(arrow.NewSchema(fields, nil), o); err != nil {
		return nil, err
	}
	if d.o.trial.verifies() {
		return b, d.o.trial.restrictCSV(d, b)
	}
	return b, nil
}

// takesPlain reports whether PutPlain may read the values of a type.
func (d *csvDecoder) takesPlain(t arrow.DataType) bool {
	switch id, nulls := t.ID(), strings.Join(d.o.CSV.Null, ""); {
	case id == arrow.STRING:
		return !d.trim && nulls == ""
	case nulls != "" && (strings.ContainsAny(nulls, "0123456789") || id == arrow.BOOL):
		return false
	case arrow.IsFloating(id), arrow.IsDecimal(id):
		return d.values.pointIsDecimal()
	}
	return true
}

// addRows adds rows until the text ends or the builder is full. It reports whether the builder is full.
func (d *csvDecoder) addRows(b *csvBuilder) (full bool, err error) {
	if d.o.trial.verifies() && !d.isUTF8 { // inference may reject a field that is NULL here
		return false, errUnverified
	}
	allText := !slices.ContainsFunc(b.columns, func(c *csvColumn) bool { return !c.isText })
	for {
		if more, err := d.nextRow(allText); !more {
			return false, err
		}
		if err := d.addRow(b); err != nil {
			return false, err
		}
		if b.Root.Size() >= batchBytes {
			return true, nil
		}
		if b.quick { // the size of a block limits the size of such rows
			d.addQuickly(b)
		}
	}
}

// rewritten returns a field of a column that isn't text, in the form that package records reads.
func (d *csvDecoder) rewritten(c *csvColumn, f field) (value string, null bool, err error) {
	text, null := d.value(f)
	if null || c.rewrite == nil {
		return text, null, nil
	}
	if value, err = c.rewrite(text); err != nil {
		err = fmt.Errorf("line %d, column %s: %.60q %w", d.line, schema.QuoteName(c.Name), text, err)
	}
	return value, false, err
}

// addRow adds the current record.
func (d *csvDecoder) addRow(b *csvBuilder) (err error) {
	for i, c := range b.columns {
		f := d.fields[c.index]
		if !c.isText {
			if b.texts[i], b.nulls[i], err = d.rewritten(c, f); err != nil {
				return err
			}
			continue
		}
		b.texts[i], b.nulls[i] = d.textValue(f)
		if d.keepsSpaces(f) {
			d.note(spacesNote)
		} else if f == (field{"", true}) && len(d.o.CSV.Null) == 0 && d.quotesNumbers() {
			d.note(emptyNote)
		}
	}
	fault := b.AddTexts(b.texts, b.nulls)
	if fault == nil {
		return nil
	}
	bad := &records.LineError{Line: int64(d.line), Column: fault.Column, Reason: fault.Reason}
	for i, c := range b.columns {
		if advice := d.o.advice(b.texts[i], c.Type); advice != "" && schema.QuoteName(c.Name) == bad.Column {
			bad.Reason += ": " + advice
		}
	}
	return lineError(bad)
}
