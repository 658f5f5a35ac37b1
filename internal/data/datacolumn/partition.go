package datacolumn

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

// PartitionValue returns the value of a partition column as an array of length 1, given the partition values of an add
// action. If the value is a timestamp whose time zone is unknown, value is its lower bound, and upper its upper bound;
// otherwise upper is nil. The caller releases both arrays.
//
// A missing value is NULL, as in Spark and delta-rs. An add without any map of values is an error, as in both. So is
// a value under a misspelled key: Spark reads NULL, delta-rs fails, and a change that took NULL would lose the value.
//
// Readers disagree about three kinds of text, so colstats allows for all meanings when it skips files. A row needs one
// value, and gets one of them:
//   - An empty string or binary value is NULL, as the protocol says, and as in the files that this library writes. In a
//     column that is NOT NULL, it can only be the empty value.
//   - In a double column that was once float, 0.1 is the double 0.1, as in Spark, and not the widened float.
//   - A binary value is the bytes of its text, as Spark and delta-rs read it. Some writers mean a backslash as an
//     escape, and U+FFFD stands for bytes that Spark has lost.
func PartitionValue(
	table *schema.Table, c *schema.Column, values map[string]*string, zone *time.Location, mem memory.Allocator,
) (value, upper arrow.Array, err error) {
	if values == nil {
		return nil, nil, errMissing
	}
	if err := checkSpelling(c, values); err != nil {
		return nil, nil, err
	}
	value, upper, err = parseUndisputed(table, c, values[c.Physical[0]], zone, mem)
	if !errors.Is(err, errDisputed) {
		return value, upper, err
	}
	t, _ := colstats.ArrowType(c.Type)
	b := array.NewBuilder(mem, t)
	defer b.Release()
	switch text := *values[c.Physical[0]]; {
	case c.Type.Kind == schema.Double:
		if err := b.AppendValueFromString(text); err != nil {
			return nil, nil, err
		}
	case c.Type.Kind == schema.Binary && text != "":
		b.(*array.BinaryBuilder).AppendString(text)
	case c.Nullable:
		b.AppendNull()
	default:
		b.AppendEmptyValue()
	}
	return b.NewArray(), nil, nil
}

// checkSpelling fails if a column's key is missing, but is there in another letter case or as the logical name.
func checkSpelling(c *schema.Column, values map[string]*string) error {
	physical := c.Physical[0]
	if _, ok := values[physical]; ok {
		return nil
	}
	for key := range values {
		if strings.EqualFold(key, physical) || strings.EqualFold(key, c.Path[0]) {
			return fmt.Errorf("the add action has its partition value under the key %q, and readers disagree about "+
				"its meaning: commit the add again with the key %q", key, physical)
		}
	}
	return nil
}

var (
	errMissing  = errors.New("the add action has no partition value")
	errDisputed = errors.New("readers disagree about its meaning")
)

// UndisputedPartitionValue is like [PartitionValue], but fails if readers disagree about the value. It also fails
// for a missing value, because the values may be those of a remove, which needn't have any.
func UndisputedPartitionValue(
	table *schema.Table, c *schema.Column, values map[string]*string, zone *time.Location, mem memory.Allocator,
) (value, upper arrow.Array, err error) {
	text, ok := values[c.Physical[0]]
	if !ok {
		return nil, nil, errMissing
	}
	return parseUndisputed(table, c, text, zone, mem)
}

// parseUndisputed uses colstats, like all code that parses partition values.
func parseUndisputed(
	table *schema.Table, c *schema.Column, text *string, zone *time.Location, mem memory.Allocator,
) (value, upper arrow.Array, err error) {
	if c.Type.Kind == schema.Interval {
		value, err = intervalArray(c.Type, text, mem)
		return value, nil, err
	}
	// The text of a string is its value. Bounds would lack it if it is long, or has a collation.
	if c.Type.Kind == schema.String && c.Field.Char == 0 && text != nil && *text != "" {
		texts := array.NewStringBuilder(mem)
		defer texts.Release()
		texts.Append(*text)
		return texts.NewArray(), nil, nil
	}
	layout := &colstats.Layout{Table: table, Demands: []colstats.Demand{{Column: c, Bounds: true, Nulls: true}}}
	b := colstats.NewBuilder(layout, colstats.Options{Allocator: mem, Zone: zone})
	if err := b.Append(&colstats.File{PartitionValues: map[string]*string{c.Physical[0]: text}}); err != nil {
		return nil, nil, err
	}
	batch := b.Flush()
	defer batch.Release()
	f := batch.Facts(0)
	bounded := colstats.IsSet(f.NoNull, 0) && colstats.IsSet(f.Bounded, 0)
	switch {
	case text == nil || colstats.IsSet(f.AllNull, 0):
		t, ok := colstats.ArrowType(c.Type)
		if !ok {
			t = arrow.FixedWidthTypes.Boolean
		}
		return array.MakeArrayOfNull(mem, t, 1), nil, nil
	case bounded && cell.At(f.Lower, c.Type, 0).Compare(cell.At(f.Upper, c.Type, 0)) == 0:
		f.Lower.Retain()
		return f.Lower, nil, nil
	case bounded && c.Type.Kind == schema.Timestamp:
		f.Lower.Retain()
		f.Upper.Retain()
		return f.Lower, f.Upper, nil
	case bounded && c.Type.Kind == schema.Double, c.Type.Kind == schema.Binary, *text == "":
		return nil, nil, fmt.Errorf("the partition value %q: %w", *text, errDisputed)
	}
	return nil, nil, fmt.Errorf("the partition value %q does not say which %s it is", *text, c.Type)
}

// ExactPartitionValue is like [PartitionValue], but fails unless the value is known exactly. Errors name the column.
func ExactPartitionValue(
	table *schema.Table, c *schema.Column, values map[string]*string, zone *time.Location, mem memory.Allocator,
) (arrow.Array, error) {
	value, upper, err := PartitionValue(table, c, values, zone, mem)
	if upper != nil {
		upper.Release()
		value.Release()
		err = fmt.Errorf("the time zone of the partition value %s is unknown: set it in the options",
			*values[c.Physical[0]])
	}
	if err != nil {
		return nil, ColumnError(c.String(), err)
	}
	return value, nil
}

// WithNulls returns the partition values of an add in the log, with a NULL for each missing one. Every add that this
// library writes has all keys. WithNulls doesn't change values, but may return it. Without a map, nothing is known.
func WithNulls(table *schema.Table, values map[string]*string) map[string]*string {
	if values == nil {
		return nil
	}
	for _, name := range table.PartitionColumns {
		c, err := table.Lookup(name)
		if err != nil { // no reader gets as far as partition values
			continue
		}
		if _, ok := values[c.Physical[0]]; !ok {
			more := map[string]*string{c.Physical[0]: nil}
			maps.Copy(more, values)
			values = more
		}
	}
	return values
}
