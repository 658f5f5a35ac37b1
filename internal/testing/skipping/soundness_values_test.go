package skipping

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A scale is an ascending list of values. SQL compares any two of its types without rounding these values.
type scale struct {
	values   []string
	types    []string
	collated bool // letter case doesn't count
}

// null is the rank of NULL. Any other rank is an index of a scale's values.
const null = -1

var prefix = strings.Repeat("m", 32) // as long as the bounds of strings

var scales = []scale{
	{
		values: slices.Concat(strings.Fields("-128 -1.5 -1 0 0.25 1 1.5"), numbered("%d"), []string{"126.75", "127"}),
		types:  strings.Fields("byte short integer long float double decimal(12,2) decimal(38,18)"),
	},
	{
		values: slices.Concat(strings.Fields("-9223372036854775808 -9223372036854775807 -2147483649 0 2147483648"),
			numbered("90071992547410%d"), strings.Fields("9223372036854775806 9223372036854775807")),
		types: []string{"long", "decimal(20,0)"},
	},
	{values: floats("1e-45", "3e38"), types: []string{"float"}},
	{values: floats("5e-324", "1e308"), types: []string{"double"}},
	{
		values: slices.Concat([]string{" ", "A", "a", "a ", `a"`}, numbered("k%d"),
			[]string{prefix, prefix + "a", prefix + "é", prefix + "😀", "é", "\ufffd", "😀"}),
		types: []string{"string", "string", "binary"},
	},
	{values: numbered("k%d"), types: []string{"string"}, collated: true},
	{values: []string{"false", "true"}, types: []string{"boolean"}},
	{
		values: slices.Concat([]string{"1969-12-31 23:59:59.999999", "1970-01-01", "1970-01-01 00:00:00.000001",
			"2005-04-03", "2005-04-03 01:59:59.9995", "2005-04-03 03:00:00", "2005-04-04"}, // clocks change in New York
			numbered("20%d-07-01"), []string{"2199-12-31 23:59:59.0005"}),
		types: []string{"date", "timestamp", "timestamp_ntz"},
	},
}

// numbered returns enough values for lists that the engine searches instead of comparing them one by one.
func numbered(format string) (values []string) {
	for n := 10; n < 60; n++ {
		values = append(values, fmt.Sprintf(format, n))
	}
	return values
}

func floats(least, most string) []string {
	return slices.Concat([]string{"-Infinity", "-0.1", "0", least, "0.1"}, numbered("%d.3"),
		[]string{most, "Infinity", "NaN"})
}

var zones = []*time.Location{time.UTC, must(time.LoadLocation("America/New_York")), time.FixedZone("", 12*3600+2700)}

// widenings has a type that a column of another type may have become since its files were written.
var widenings = map[string]string{
	"byte": "long", "short": "double", "integer": "decimal(12,2)", "decimal(12,2)": "decimal(38,18)",
	"date": "timestamp_ntz",
}

var arrowTypes = map[string]arrow.DataType{
	"byte":           arrow.PrimitiveTypes.Int8,
	"short":          arrow.PrimitiveTypes.Int16,
	"integer":        arrow.PrimitiveTypes.Int32,
	"long":           arrow.PrimitiveTypes.Int64,
	"float":          arrow.PrimitiveTypes.Float32,
	"double":         arrow.PrimitiveTypes.Float64,
	"decimal(12,2)":  &arrow.Decimal128Type{Precision: 12, Scale: 2},
	"decimal(20,0)":  &arrow.Decimal128Type{Precision: 20},
	"decimal(38,18)": &arrow.Decimal128Type{Precision: 38, Scale: 18},
	"string":         arrow.BinaryTypes.String,
	"binary":         arrow.BinaryTypes.Binary,
	"boolean":        arrow.FixedWidthTypes.Boolean,
	"date":           arrow.FixedWidthTypes.Date32,
	"timestamp":      arrow.FixedWidthTypes.Timestamp_us,
	"timestamp_ntz":  &arrow.TimestampType{Unit: arrow.Microsecond},
}

// A domain is the values of a scale in one of its types.
type domain struct {
	scale
	typ  string
	zone *time.Location // of the session, in which the scale's times are local
}

// holds reports whether the type has a value.
func (d domain) holds(rank int) bool {
	switch {
	case rank < 0 || rank >= len(d.values):
		return false
	case d.typ == "date":
		return len(d.values[rank]) == len(time.DateOnly)
	}
	return !arrow.IsInteger(arrowTypes[d.typ].ID()) || !strings.Contains(d.values[rank], ".")
}

func (d domain) timeIn(rank int, zone *time.Location) time.Time {
	text := d.values[rank]
	return must(time.ParseInLocation(time.DateTime[:min(len(text), len(time.DateTime))], text, zone))
}

func (d domain) sql(rank int) string {
	switch {
	case rank == null:
		return "CAST(NULL AS " + d.typ + ")"
	case d.typ == "string":
		return "'" + d.values[rank] + "'"
	case d.typ == "integer":
		return d.values[rank]
	}
	return fmt.Sprintf("CAST('%s' AS %s)", d.values[rank], d.typ)
}

// parameter returns the Go value for PreparedRead.With.
func (d domain) parameter(rank int) any {
	if rank == null {
		return nil
	}
	text := d.values[rank]
	switch arrowTypes[d.typ].ID() {
	case arrow.STRING:
		return text
	case arrow.BINARY:
		return []byte(text)
	case arrow.BOOL:
		return text == "true"
	case arrow.FLOAT32:
		return float32(must(strconv.ParseFloat(text, 32)))
	case arrow.FLOAT64:
		return must(strconv.ParseFloat(text, 64))
	case arrow.DECIMAL128:
		return json.Number(text)
	case arrow.DATE32, arrow.TIMESTAMP:
		return d.timeIn(rank, d.zone)
	}
	return must(strconv.ParseInt(text, 10, 64))
}

// cell returns a value for arrayOf.
func (d domain) cell(rank int) any {
	switch {
	case rank == null, d.typ == "binary":
		return d.parameter(rank)
	case d.typ == "timestamp":
		return d.timeIn(rank, d.zone).UnixMicro()
	case d.typ == "timestamp_ntz":
		return d.timeIn(rank, time.UTC).UnixMicro()
	}
	return d.values[rank]
}

func arrayOf(typ arrow.DataType, cells []any) arrow.Array {
	text := bytes.NewReader(must(json.Marshal(cells)))
	a, _, err := array.FromJSON(memory.NewGoAllocator(), typ, text)
	return must(a, err)
}

// bound returns a minimum or a maximum as Spark logs it: times in milliseconds, and strings as prefixes.
func (d domain) bound(rank int, isMaximum bool) any {
	text := d.values[rank]
	isCut := len(text) > len(prefix)
	switch {
	case d.typ == "boolean", d.typ == "binary":
		return nil
	case d.typ == "timestamp":
		return d.timeIn(rank, d.zone).Format("2006-01-02T15:04:05.000Z07:00")
	case d.typ == "timestamp_ntz":
		return d.timeIn(rank, time.UTC).Format("2006-01-02T15:04:05.000")
	case isCut && isMaximum:
		return prefix + "\U0010ffff"
	case isCut:
		return prefix
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && !math.IsNaN(f) && !math.IsInf(f, 0) {
		return json.Number(text)
	}
	return text
}

func (d domain) partitionValue(rank int) *string {
	switch {
	case rank == null:
		return nil
	case strings.HasPrefix(d.typ, "timestamp"):
		return new(d.timeIn(rank, d.zone).Format(time.DateTime + ".999999"))
	}
	return &d.values[rank]
}
