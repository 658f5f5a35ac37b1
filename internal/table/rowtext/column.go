package rowtext

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// A Column formats the values of an array as a CSV file has them: as in JSON, but without quotes and escapes unless
// they are nested.
type Column struct {
	Array  arrow.Array // the values in plain form
	Format Format      // for values that are not NULL; after a fault, it appends nothing

	printer Printer
}

// NewColumn returns the column for an array. The caller releases its Array.
func NewColumn(a arrow.Array) (*Column, error) {
	field := arrow.Field{Name: "value", Type: a.DataType()}
	batch := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{field}, nil), []arrow.Array{a}, int64(a.Len()))
	defer batch.Release()
	rows, err := PlainRows(batch)
	if err != nil {
		return nil, err
	}
	defer rows.Release()
	c := &Column{Array: rows.Field(0)}
	c.Array.Retain()
	if c.Format, _ = LeafFormat(c.Array); c.Format != nil {
		return c, nil
	}
	nested := c.printer.Value(c.Array, field)
	c.Format = func(dst []byte, i int) []byte {
		if c.Fault() != nil {
			return dst
		}
		return nested(dst, i)
	}
	return c, nil
}

// Fault returns why the type or one of the values so far has no text, or nil.
func (c *Column) Fault() *rowbuild.Fault { return c.printer.Fault }

// Texts returns all values, up to the first fault. NULL gives an empty string.
func (c *Column) Texts() (texts []string) {
	format := OrNull(c.Array, "", c.Format)
	var text []byte
	for i := 0; c.Fault() == nil && i < c.Array.Len(); i++ {
		text = format(text[:0], i)
		texts = append(texts, string(text))
	}
	return texts
}
