package rowfile

import (
	"fmt"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowtext"
	"github.com/deltaskip/deltaskip/records"
)

// withTexts lends the columns of a batch to use, with their instants in a zone. If use meets values that have no
// text, the error names the first of their columns.
func withTexts(batch arrow.RecordBatch, zone *time.Location, use func([]*rowtext.Column)) error {
	columns := make([]*rowtext.Column, batch.NumCols())
	for i, a := range batch.Columns() {
		c, err := rowtext.NewColumn(a)
		if err != nil {
			return fmt.Errorf("column %s: %w", batch.ColumnName(i), err)
		}
		defer c.Array.Release()
		if t, ok := a.DataType().(*arrow.TimestampType); ok && t.TimeZone != "" && zone != time.UTC {
			c.Format = inZone(c.Array.(*array.Timestamp), zone, c.Format)
		}
		columns[i] = c
	}
	use(columns)
	for i, c := range columns {
		if f := c.Fault(); f != nil {
			bad := &records.ValueError{Row: -1, Column: f.Column, Reason: f.Reason}
			return fmt.Errorf("column %s: %w", batch.ColumnName(i), bad)
		}
	}
	return nil
}

// inZone returns the format of instants in a time zone.
func inZone(instants *array.Timestamp, zone *time.Location, inUTC rowtext.Format) rowtext.Format {
	return func(dst []byte, i int) []byte {
		t := time.UnixMicro(int64(instants.Value(i))).In(zone)
		// RFC 3339 can't express the offset of a mean solar time, or a year of five digits. These stay in UTC.
		if _, offset := t.Zone(); offset%60 != 0 || t.Year() < 0 || t.Year() > 9999 {
			return inUTC(dst, i)
		}
		return t.AppendFormat(dst, time.RFC3339Nano)
	}
}
