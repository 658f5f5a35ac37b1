package compaction

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/value/unicode15"
	"github.com/deltaskip/deltaskip/schema"
)

// A keyColumn is a column by which rows are sorted.
type keyColumn struct {
	values  arrow.Array
	parents []*array.Struct // of a nested column. Its value is arbitrary where one of them is NULL
}

func (c keyColumn) isNull(row int) bool {
	for _, parent := range c.parents {
		if parent.IsNull(row) {
			return true
		}
	}
	return c.values.IsNull(row)
}

// hasOrder reports whether appendKey knows a type.
func hasOrder(t schema.Type) bool {
	switch t.Kind {
	case schema.Boolean, schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double,
		schema.Decimal, schema.String, schema.Binary, schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return true
	}
	return false
}

// appendKey appends the normalized key of a row: bytes that are in the order of the rows, ascending and with NULL
// first. All integers take eight bytes, so that widening a column changes no key.
func appendKey(dst []byte, columns []keyColumn, row int) []byte {
	for i, column := range columns {
		if column.isNull(row) {
			dst = append(dst, 0)
			continue
		}
		dst = append(dst, 1)
		last := i == len(columns)-1
		switch a := column.values.(type) {
		case *array.String:
			dst = appendText(dst, a.Value(row), last)
		case *array.Binary:
			dst = appendText(dst, a.ValueString(row), last)
		case *array.Int64:
			dst = appendInteger(dst, a.Value(row))
		case *array.Int32:
			dst = appendInteger(dst, int64(a.Value(row)))
		case *array.Int16:
			dst = appendInteger(dst, int64(a.Value(row)))
		case *array.Int8:
			dst = appendInteger(dst, int64(a.Value(row)))
		case *array.Float64:
			dst = appendFloat(dst, a.Value(row))
		case *array.Float32:
			dst = appendFloat(dst, float64(a.Value(row)))
		case *array.Date32:
			dst = appendInteger(dst, int64(a.Value(row)))
		case *array.Timestamp:
			dst = appendInteger(dst, int64(a.Value(row)))
		case *array.Decimal128:
			dst = appendInteger(dst, a.Value(row).HighBits())
			dst = binary.BigEndian.AppendUint64(dst, a.Value(row).LowBits())
		case *array.Boolean:
			if a.Value(row) {
				dst[len(dst)-1] = 2
			}
		default:
			panic(fmt.Sprintf("a key of the type %s", column.values.DataType())) // no order has one
		}
	}
	return dst
}

func appendInteger(dst []byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(v)^1<<63)
}

// appendFloat appends a number in Spark's order, in which NaN is the largest, and the two zeros are equal.
func appendFloat(dst []byte, v float64) []byte {
	magnitude := int64(math.Float64bits(math.Abs(v)))
	switch {
	case math.IsNaN(v):
		return appendInteger(dst, math.MaxInt64)
	case v < 0:
		return appendInteger(dst, -magnitude)
	}
	return appendInteger(dst, magnitude)
}

// appendText appends a string. Unless it is the last column, it ends with two zeros, and its own zeros are escaped.
func appendText(dst []byte, text string, last bool) []byte {
	if last {
		return append(dst, text...)
	}
	dst = append(dst, strings.ReplaceAll(text, "\x00", "\x00\xff")...)
	return append(dst, 0, 0)
}

// A keyList has the normalized keys of some rows.
type keyList struct {
	data    []byte
	offsets []int // one more than there are rows
}

// reset replaces the keys by those of some columns.
func (k *keyList) reset(columns []keyColumn) {
	k.data = k.data[:0]
	k.offsets = append(k.offsets[:0], 0)
	for row := range columns[0].values.Len() {
		k.data = appendKey(k.data, columns, row)
		k.offsets = append(k.offsets, len(k.data))
	}
}

func (k *keyList) len() int { return len(k.offsets) - 1 }

func (k *keyList) at(row int) []byte { return k.data[k.offsets[row]:k.offsets[row+1]] }

// maxBoundBytes is how much of a key counts when files are planned.
const maxBoundBytes = 256

func boundOf(key []byte) []byte { return key[:min(len(key), maxBoundBytes)] }

// A span has the bounds of the first and the last key of a sorted file.
type span struct{ first, last string }

// precedes reports whether the rows of two files are sorted if one follows the other. Files may share a key, because
// its rows may be too many for one.
func (s span) precedes(other span) bool { return s.last <= other.first }

// sortedTag marks the add action of a sorted file. The statistics can't tell that, nor the span of a key with several
// columns. Its value is "ORDER:FIRST:LAST": the result of orderName, and the span in Base64.
//
// It only guides compactions. A file without it, or with another order, is sorted again. A wrong one costs time.
const sortedTag = "deltaskip.sorted"

// orderName identifies the columns of a key, and the way in which appendKey encodes them.
func orderName(columns []*schema.Column) string {
	const encoding = 1
	var text strings.Builder
	fmt.Fprint(&text, encoding)
	for _, c := range columns {
		var path []string
		for _, name := range c.Physical {
			path = append(path, unicode15.Quote(name))
		}
		text.WriteString(" [" + strings.Join(path, " ") + "]")
		switch c.Type.Kind {
		case schema.Byte, schema.Short, schema.Integer, schema.Long:
		default:
			text.WriteString(c.Type.String())
		}
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text.String())))
}

func tagSorted(add *action.Add, order string, s span) {
	first := base64.RawStdEncoding.EncodeToString([]byte(s.first))
	last := base64.RawStdEncoding.EncodeToString([]byte(s.last))
	if add.Tags == nil {
		add.Tags = map[string]*string{}
	}
	add.Tags[sortedTag] = new(order + ":" + first + ":" + last)
}

// spanOf returns the span of a file, or false if the file isn't known to be in the given order.
func spanOf(add *action.Add, order string) (span, bool) {
	tag := add.Tags[sortedTag]
	if tag == nil {
		return span{}, false
	}
	bounds, ok := strings.CutPrefix(*tag, order+":")
	firstText, lastText, both := strings.Cut(bounds, ":")
	first, errFirst := base64.RawStdEncoding.DecodeString(firstText)
	last, errLast := base64.RawStdEncoding.DecodeString(lastText)
	s := span{string(first), string(last)}
	return s, ok && both && errFirst == nil && errLast == nil && s.first <= s.last
}
