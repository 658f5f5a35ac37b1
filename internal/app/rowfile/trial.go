package rowfile

import (
	"errors"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// A trial saves the pass that infers types. Columns reads only the first block, the sample, and Rows verifies the types
// while it converts all rows. Rows succeeds only if inference from all rows gives the same types and notes, and no
// error. Both passes reject the same malformed records, so only the values need a proof:
//
//   - A declared type doesn't depend on values.
//   - In CSV, inference ignores the values of a column after enoughText texts. The sample must have that many in each
//     column of strings. Any other column takes only the plainKinds of its type. More values of these kinds don't
//     change what [guess.decide] returns, because the sample already has the kind that excludes the narrower types.
//     They raise no doubt for settleDoubts either: they only make unusual dates rarer.
//   - In JSON, inference and conversion run the same parser. With flat columns, three things change its schema: a new
//     key, a number that widens a bigint, and the first value of a column. Rows rejects the first two. A column without
//     values is a string, and takes only values that also make it a string.
type trial struct {
	sampled  bool            // Columns has left rows unread, so Rows must verify its result
	presumed map[string]bool // the names of the columns whose values Rows verifies

	// The known columns affect how a header of CSV is read, and the two passes know different columns.
	header    []string
	delimiter byte
}

// errUnverified ends a trial. Users never see it.
var errUnverified = errors.New("the first rows may not show the types of all rows")

// TryOnePass calls check, which must call [Reader.Columns] and then read all [Reader.Rows] with the result, and returns
// check's error. It tries to parse the text only once. If that fails, it calls check again, so a call that fails must
// have no effects. The columns, rows, notes and errors are those of a single ordinary call.
func (r *Reader) TryOnePass(check func() error) error {
	if !r.allowsTrial() {
		return check()
	}
	ordinary := r.o
	t := &trial{presumed: map[string]bool{}}
	var notes []string
	r.o.trial = t
	r.o.Note = func(note string) { notes = append(notes, note) }
	err := check()
	if err != nil && t.sampled { // inference may have another error, or types that fit
		r.o = ordinary
		r.unrelated = nil
		r.DropSavedBatches()
		return check()
	}
	r.o.trial = nil
	r.o.Note = ordinary.Note
	for _, note := range notes {
		r.o.Note(note)
	}
	return err
}

// allowsTrial reports whether the values of a single source decide the types, and the passes treat all keys alike.
func (r *Reader) allowsTrial() bool {
	isUpsert := r.o.MaxUpsertBytes > 0 || r.o.Deleted != ""
	return len(r.inputs) == 1 && len(r.inputs[0].Folders) == 0 && !r.o.IgnoreExtra && !isUpsert
}

// sample records the only block that Columns reads. If the block has all rows, there is nothing to verify.
func (t *trial) sample(b *block) { t.sampled = b.err != io.EOF }

// verifies reports whether Rows must verify the types. t may be nil.
func (t *trial) verifies() bool { return t != nil && t.sampled }

// presume finds the columns to verify. s has the types of c.list. It fails if the proof doesn't cover a column.
func (t *trial) presume(c *columns, s *arrow.Schema) error {
	for i, found := range c.list {
		dataType := s.Field(i).Type
		switch _, isNested := dataType.(arrow.NestedType); {
		case isNested && found.inJSON:
			return errUnverified
		case c.known.has(found.Name):
		case found.inJSON, plainKinds(dataType) != nil:
			t.presumed[found.Name] = true
		case !found.guess.isText.Load():
			return errUnverified
		}
	}
	if len(t.presumed) == 0 { // if all columns are strings, the passes disagree on empty rows after a row of totals
		return errUnverified
	}
	return nil
}

// plainKinds returns the kinds of values that leave an inferred type of CSV as it is, or nil for a string.
// [rowbuild.Writer.PutPlain] puts no other kinds in a presumed column.
func plainKinds(t arrow.DataType) []kind {
	switch t.ID() {
	case arrow.BOOL:
		return []kind{boolean}
	case arrow.INT64:
		return []kind{integer}
	case arrow.FLOAT64:
		return []kind{integer, fraction}
	case arrow.DATE32:
		return []kind{date}
	case arrow.TIMESTAMP:
		if t.(*arrow.TimestampType).TimeZone == "" {
			return []kind{date, localTime}
		}
		return []kind{instant} // a plain instant is in UTC, and no time slot
	}
	return nil
}

// restrictJSON makes a builder reject the values that might change the types of the sample.
func (t *trial) restrictJSON(b *rowbuild.Builder) {
	for _, c := range b.Root.Children {
		if t.presumed[c.Field.Name] {
			c.Presume()
		}
	}
}

// restrictCSV is like restrictJSON for the builder of a decoder that has read its header.
func (t *trial) restrictCSV(d *csvDecoder, b *csvBuilder) error {
	if d.delimiter != t.delimiter || !slices.Equal(d.header, t.header) {
		return errUnverified
	}
	for k, c := range b.columns {
		if !t.presumed[c.Name] {
			continue
		}
		b.Root.Children[k].Presume()
		allowed := plainKinds(c.Type)
		rewrite := c.rewrite // it gets each value that PutPlain doesn't take
		c.rewrite = func(text string) (string, error) {
			if found, isPlain := d.values.classifyPlain(text); !isPlain || !slices.Contains(allowed, found) {
				return "", errUnverified
			}
			return rewrite(text)
		}
	}
	return nil
}
