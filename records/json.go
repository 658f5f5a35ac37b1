package records

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/schema"
)

// JSONOptions control how JSON lines and texts become rows. The zero value works.
type JSONOptions struct {
	// AddColumns makes a nullable column or field of each key that the schema lacks. Its values decide its type. So a
	// batch may have more columns than the one before it. Without this option or the next, such a key is an error.
	AddColumns bool
	// CheckName gets the name of each new column or field, if it is not nil. Its error refuses the line.
	CheckName func(name string) error
	// CheckZeros gets the column of the schema in which a text such as "00501" is about to become a number, if it is
	// not nil. Its error refuses the line.
	CheckZeros func(column arrow.Field) error
	// IgnoreUnknown drops the values of keys that the schema lacks.
	IgnoreUnknown bool
	// IgnoreUnknownNulls drops a key that the schema lacks if its value is null. Such a key makes no column when a
	// schema is inferred, so with this option the schema takes all lines from which it was inferred.
	IgnoreUnknownNulls bool
	// Unchecked leaves NOT NULL and the lengths of strings to the table, which checks the rows that it writes. It suits
	// the changes for an upsert, in which a delete has only its key.
	Unchecked bool

	// Zone is the time zone of times without an offset in timestamp columns. With nil, such a time is an error.
	Zone *time.Location
	// EpochUnit is the unit of numbers in timestamp columns, which count from 1970: time.Second, Millisecond,
	// Microsecond or Nanosecond. With 0, such a number is an error.
	EpochUnit time.Duration
	// TruncateTimes drops digits below a microsecond, which Delta doesn't store. Otherwise they are an error.
	TruncateTimes bool

	MaxLineBytes int // longer lines are errors; 0 means 16 MiB, and the most is 256 MiB
	MaxColumns   int // how many columns and fields AddColumns may add; 0 means 4,096

	// BatchRows is the most rows in a batch of [ReadJSON]; 0 means 65,536. A batch also ends at about 32 MiB.
	BatchRows int
	// OnBadLine gets each line that [ReadJSON] refuses. If it returns nil, the line is skipped. Otherwise its error
	// ends the stream. With a nil function, the first bad line ends the stream.
	OnBadLine func(*LineError) error

	Allocator memory.Allocator // makes the buffers of batches; nil means memory.DefaultAllocator
}

const (
	batchRows  = 1 << 16
	batchBytes = 32 << 20
	// maxInputBytes is the most text in a batch. Arrow's offsets have 32 bits, and a variant can be larger than its
	// text.
	maxInputBytes = 384 << 20
)

// checked returns the options with their defaults.
func (o JSONOptions) checked() (JSONOptions, error) {
	_, isUnit := rowbuild.EpochScales[o.EpochUnit]
	switch {
	case o.AddColumns && o.IgnoreUnknown:
		return o, errors.New("IgnoreUnknown needs a schema, and excludes AddColumns")
	case o.EpochUnit != 0 && !isUnit:
		return o, fmt.Errorf("EpochUnit is %s: use 1s, 1ms, 1µs or 1ns", o.EpochUnit)
	case o.MaxLineBytes < 0 || o.MaxColumns < 0 || o.BatchRows < 0:
		return o, errors.New("MaxLineBytes, MaxColumns and BatchRows can't be negative")
	case o.MaxLineBytes > rowbuild.MaxLineBytes:
		return o, fmt.Errorf("MaxLineBytes is %d, and the most is %d", o.MaxLineBytes, rowbuild.MaxLineBytes)
	}
	o.MaxLineBytes = cmp.Or(o.MaxLineBytes, 16<<20)
	o.MaxColumns = cmp.Or(o.MaxColumns, 4096)
	o.BatchRows = cmp.Or(o.BatchRows, batchRows)
	return o, nil
}

// forValues returns the options that concern single values.
func (o JSONOptions) forValues() rowbuild.Options {
	return rowbuild.Options{
		AddColumns:         o.AddColumns,
		CheckName:          o.CheckName,
		CheckZeros:         o.CheckZeros,
		IgnoreUnknown:      o.IgnoreUnknown,
		IgnoreUnknownNulls: o.IgnoreUnknownNulls,
		Unchecked:          o.Unchecked,
		Zone:               o.Zone,
		EpochUnit:          o.EpochUnit,
		TruncateTimes:      o.TruncateTimes,
		MaxLineBytes:       o.MaxLineBytes,
		MaxColumns:         o.MaxColumns,
	}
}

// A LineError says why a line is refused.
type LineError struct {
	Line   int64  // from 1; blank lines count
	Column string // path with dots; empty if the error is about the whole line
	Reason string
	Text   []byte // a copy of the line; only its start if it exceeds MaxLineBytes

	syntax bool
}

func (e *LineError) Error() string {
	switch {
	case e.syntax:
		return fmt.Sprintf("line %d is %s", e.Line, e.Reason)
	case e.Column == "":
		return fmt.Sprintf("line %d: %s", e.Line, e.Reason)
	}
	return fmt.Sprintf("line %d, column %s: %s", e.Line, e.Column, e.Reason)
}

// ErrFull means that a row needs a new batch: call NewBatch, and add the row again. A batch can be full from 128 MiB
// on. Also, either all or none of its lines have a column that the table can compute: see [JSONBuilder].
var ErrFull = errors.New("the row needs a new batch")

// A JSONBuilder collects JSON objects as rows. It is not safe for concurrent use, and needs no Release.
//
// A column or field that an object lacks is missing. It reads as NULL, but its array remembers the difference, so an
// upsert or an update doesn't erase a value there by accident. Slices of the array remember it, too, and so do other
// batches that have the array. A copy by Arrow's functions, such as Take, Concatenate or IPC, has ordinary NULLs.
//
// If a column is generated or has a default, a batch whose lines lack it lacks it too. The table computes its values.
type JSONBuilder struct {
	rows  *rowbuild.Builder
	o     JSONOptions
	lines int64
	input int // bytes of text since the last batch
}

// NewJSONBuilder returns a builder for rows with the columns of s. A nil schema implies AddColumns. Batches have the
// Arrow types in which a table stores the columns, such as microseconds for all timestamps.
func NewJSONBuilder(s *arrow.Schema, o JSONOptions) (*JSONBuilder, error) {
	o.AddColumns = o.AddColumns || s == nil
	o, err := o.checked()
	if err != nil {
		return nil, err
	}
	fields, err := fieldsOf(s)
	if err != nil {
		return nil, err
	}
	return &JSONBuilder{rows: rowbuild.NewBuilder(fields, o.forValues()), o: o}, nil
}

var byteOrderMark = []byte("\ufeff")

// Add adds one JSON object as a row. A byte order mark may precede it. A blank line adds no row. The error is
// [ErrFull], or a [*LineError] whose Line counts the calls of Add. After an error the builder is as it was before.
func (b *JSONBuilder) Add(line []byte) error {
	text := bytes.TrimPrefix(line, byteOrderMark)
	return b.addRow(len(line), line, func() *rowbuild.Fault { return b.rows.AddLine(text) })
}

// addRow calls add, unless a row of that size exceeds a limit, and counts the line.
func (b *JSONBuilder) addRow(size int, line []byte, add func() *rowbuild.Fault) error {
	var f *rowbuild.Fault
	rows := b.rows.Root.Len
	switch {
	case size > b.o.MaxLineBytes:
		f = rowbuild.Faultf("the line is longer than the limit MaxLineBytes of %d bytes", b.o.MaxLineBytes)
	case b.input+size > maxInputBytes:
		return ErrFull
	default:
		f = add()
	}
	if f == nil {
		b.lines++
		if b.rows.Root.Len > rows {
			b.input += size
		}
		return nil
	}
	if f.Full {
		return ErrFull
	}
	b.lines++
	e := &LineError{Line: b.lines, Column: f.Column, Reason: f.Reason, syntax: f.Syntax && line != nil}
	e.Text = bytes.Clone(line[:min(len(line), b.o.MaxLineBytes)])
	if e.syntax {
		e.Column = ""
	}
	return e
}

// Rows returns the builder of the columns, which the command deltaskip adjusts to its input.
func (b *JSONBuilder) Rows() *rowbuild.Builder { return b.rows }

// Len returns the number of rows since the last batch.
func (b *JSONBuilder) Len() int { return b.rows.Root.Len }

// Size returns about how many bytes these rows take. Its time grows with the number of columns.
func (b *JSONBuilder) Size() int { return b.rows.Root.Size() }

// Schema returns the columns that the builder has so far. Like NewBatch, it makes the types of new columns final.
func (b *JSONBuilder) Schema() *arrow.Schema {
	return b.rows.Schema()
}

// NewBatch returns the rows since the last batch. The caller releases the result.
func (b *JSONBuilder) NewBatch() arrow.RecordBatch {
	b.input = 0
	return b.rows.Flush(b.o.Allocator)
}

// fieldsOf returns the Delta fields of an Arrow schema, which may be nil.
func fieldsOf(s *arrow.Schema) ([]*schema.Field, error) {
	if s == nil {
		return nil, nil
	}
	fields, err := schema.FromArrow(s)
	if err != nil {
		return nil, err
	}
	return fields, nil
}
