package format

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
)

// MySQL's BOOLEAN is a TINYINT. Debezium declares a boolean if it has read the column from a statement, and a number if
// it has read it for a snapshot. So the values of one column come in both forms.

// adapt gives the booleans and small numbers of a row the form of the table's columns.
func (d *Decoder) adapt(row *dataType) {
	if row == nil || row.adapted {
		return
	}
	row.adapted = true
	for name, t := range row.fields {
		if t == nil || t.convert != nil {
			continue
		}
		column := d.columnType(name)
		isNumberAsBoolean := t.Type == "boolean" && arrow.IsInteger(column.ID())
		if isNumberAsBoolean || arrow.IsInteger(t.arrow.ID()) && column.ID() == arrow.BOOL {
			t.convert = func(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
				return append(dst, FitBoolean(v.Raw, column)...), nil
			}
		}
	}
}

// FitBoolean spells a boolean, 0 or 1 as a column needs it. Other JSON stays as it is.
func FitBoolean(value string, column arrow.DataType) string {
	switch {
	case value == "0" && column.ID() == arrow.BOOL:
		return "false"
	case value == "1" && column.ID() == arrow.BOOL:
		return "true"
	case value == "false" && arrow.IsInteger(column.ID()):
		return "0"
	case value == "true" && arrow.IsInteger(column.ID()):
		return "1"
	}
	return value
}
