package datafile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
	"github.com/deltaskip/deltaskip/schema"
)

// This file writes partition values (Delta protocol, "Partition Value Serialization"), and names folders after them, as
// Hive and Spark do, except for spaces and characters beyond ASCII.

// partition returns the partition values of a row by physical name, and the folder for them, which ends in a slash
// unless the table has no partitions.
func (t *Table) partition(r *records, row int) (values map[string]*string, dir string, err error) {
	values = map[string]*string{}
	for i, c := range t.partitions {
		value, name, err := partitionOf(r.partitions[i], c, row)
		if err != nil {
			return nil, "", &RowError{Row: int64(row), Column: c.String(), Reason: err.Error()}
		}
		values[c.Physical[0]] = value
		dir += name + "/"
	}
	return values, dir, nil
}

// partitionOf returns the text of value i of a partition column, and the name of its folder.
func partitionOf(a arrow.Array, c *schema.Column, i int) (value *string, name string, err error) {
	if value, err = partitionText(a, c.Type, i); err == nil {
		name, err = folder(c.Physical[0], value, c.Type)
	}
	return value, name, err
}

// checkPartition returns an error about a value of a partition column that the log or the name of a folder can't hold.
func checkPartition(a arrow.Array, c *schema.Column) *RowError {
	texts, ok := a.(textArray)
	if !ok || a.Len() == 0 {
		return nil
	}
	offsets, all := texts.ValueOffsets(), texts.ValueBytes()
	harmless := valuetext.IsASCII(all) && bytes.IndexByte(all, 0) < 0
	short := int32(maxFolderName-len(escapeName(c.Physical[0]))-1) / 3 // fits even if every byte is escaped
	var checked []byte
	for i := range a.Len() {
		if harmless && offsets[i+1]-offsets[i] <= short {
			continue
		}
		if value := all[offsets[i]-offsets[0] : offsets[i+1]-offsets[0]]; a.IsValid(i) && !bytes.Equal(value, checked) {
			if _, _, err := partitionOf(a, c, i); err != nil {
				return rowError(i, "%v", err)
			}
			checked = value
		}
	}
	return nil
}

// decimalText returns a decimal without an exponent.
func decimalText(v decimal128.Num, t schema.Type) string {
	return string(javatext.AppendDecimal(nil, v, int(t.Scale)))
}

// partitionText returns the text of value i, or nil for NULL.
func partitionText(a arrow.Array, t schema.Type, i int) (*string, error) {
	if a.IsNull(i) {
		return nil, nil
	}
	if t.Kind == schema.Interval {
		return new(datacolumn.IntervalText(t, cell.At(a, t, i).I)), nil
	}
	var text string
	switch a := a.(type) {
	case *array.Boolean:
		text = strconv.FormatBool(a.Value(i))
	case *array.Int8:
		text = strconv.FormatInt(int64(a.Value(i)), 10)
	case *array.Int16:
		text = strconv.FormatInt(int64(a.Value(i)), 10)
	case *array.Int32:
		text = strconv.FormatInt(int64(a.Value(i)), 10)
	case *array.Int64:
		text = strconv.FormatInt(a.Value(i), 10)
	case *array.Float32:
		text = javatext.Float(float64(a.Value(i)), 32)
	case *array.Float64:
		text = javatext.Float(a.Value(i), 64)
	case *array.Decimal128:
		text = decimalText(a.Value(i), t)
	case *array.Date32:
		text = string(civil.AppendDate(nil, int64(a.Value(i))))
	case *array.Timestamp:
		if t.Kind == schema.Timestamp {
			text = string(append(civil.AppendTime(nil, int64(a.Value(i)), 1e6, 'T'), 'Z'))
		} else {
			text = string(civil.AppendShortTime(nil, int64(a.Value(i)), 1e6, ' '))
		}
	case *array.String:
		text = strings.Clone(a.Value(i)) // the add action outlives the batch
	case *array.Binary:
		text = string(a.Value(i))
	default:
		return nil, fmt.Errorf("a table can't be partitioned by a %s", t)
	}
	if !utf8.ValidString(text) {
		return nil, fmt.Errorf("the value %q isn't UTF-8, so the log can't hold it", text)
	}
	return &text, nil
}

// trimFraction drops zeros at the end of a fraction, and the point if nothing is left of it.
func trimFraction(text string) string { return strings.TrimSuffix(strings.TrimRight(text, "0"), ".") }

// nullFolder is the name of the folder for NULL.
const nullFolder = "__HIVE_DEFAULT_PARTITION__"

// maxFolderName is the number of bytes that file systems accept in a name.
const maxFolderName = 255

// folder returns the name of the folder for a partition value, such as "p=a%3Ab". It fails if no folder can have that
// name.
func folder(column string, value *string, t schema.Type) (string, error) {
	text := nullFolder
	if value != nil {
		text = *value
		if t.Kind == schema.Timestamp {
			text = trimFraction(strings.Replace(strings.TrimSuffix(text, "Z"), "T", " ", 1))
		}
	}
	name := escapeName(column) + "=" + escapeName(text)
	switch {
	case strings.IndexByte(name, 0) >= 0:
		return "", fmt.Errorf("no directory can be named after the value %q, because it has a NUL character", text)
	case len(name) > maxFolderName:
		return "", fmt.Errorf(
			"no directory can be named after the value that begins with %.20q, because the name would have %d bytes, "+
				"and %d is the limit: partition by something shorter", text, len(name), maxFolderName)
	}
	return name, nil
}

// escapeName escapes the characters that Hive and Spark don't write in names of partition folders.
func escapeName(text string) string { return escapeNameOn(runtime.GOOS, text) }

// escapeNameOn is escapeName on a given system. Windows refuses three more characters, and drops a space or a dot at
// the end of a name. Readers take partition values from the log, so the spelling of a folder doesn't affect them.
func escapeNameOn(system, text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		c := text[i]
		always := c > 0 && c < ' ' || c == 0x7f || strings.IndexByte("\"#%'*/:=?\\{[]^", c) >= 0
		onWindows := c == '<' || c == '>' || c == '|' || i == len(text)-1 && (c == ' ' || c == '.')
		if always || onWindows && system == "windows" {
			fmt.Fprintf(&b, "%%%02X", c)
			continue
		}
		b.WriteByte(c)
	}
	return b.String()
}

// asciiFolder returns the folder for a new file, given that of its partition. Both are empty, or end in a slash.
//
// It escapes the bytes that aren't portable. If their escapes might exceed a limit of the store, a hash takes the
// folder's place. A truncated name would look like another partition value. A hash also replaces a folder that looks
// hidden.
func asciiFolder(dir string, partitionColumns []string) string {
	const hashBytes = 8
	var b strings.Builder
	for _, c := range []byte(dir) {
		if isPortable(c) {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	if b.Len() <= max(len(dir), maxFolderName+len("/")) && !looksHidden(b.String(), partitionColumns) {
		return b.String()
	}
	sum := sha256.Sum256([]byte(dir))
	return fmt.Sprintf("%x/", sum[:hashBytes])
}

// isPortable reports whether Spark and delta-rs agree on how the log spells a byte of a file's name. A remove must
// spell the path as the add did, but delta-rs decodes each path and encodes it again. Unlike Spark, it escapes an
// asterisk and bytes beyond ASCII. It never escapes a colon, and up to 1.6.2 it escapes no space. It can't open a file
// whose name has a control character.
func isPortable(c byte) bool { return ' ' < c && c <= '~' && c != '*' && c != ':' }

// looksHidden reports whether the vacuums of Spark and delta-rs would skip a folder. They skip a name that begins with
// an underscore or a dot, unless it begins with the logical name of a partition column, without escapes.
func looksHidden(dir string, partitionColumns []string) bool {
	for name := range strings.SplitSeq(dir, "/") {
		column, _, _ := strings.Cut(name, "=")
		if strings.IndexAny(column, "_.") == 0 && !slices.Contains(partitionColumns, column) {
			return true
		}
	}
	return false
}

// appendKey appends bytes that are equal for equal partition values of row i, and differ for others.
func appendKey(dst []byte, a arrow.Array, i int) []byte {
	if a.IsNull(i) {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	switch a := a.(type) {
	case *array.Boolean:
		return strconv.AppendBool(dst, a.Value(i))
	case *array.Int8:
		return append(dst, byte(a.Value(i)))
	case *array.Int16:
		return binary.LittleEndian.AppendUint16(dst, uint16(a.Value(i)))
	case *array.Int32:
		return binary.LittleEndian.AppendUint32(dst, uint32(a.Value(i)))
	case *array.Int64:
		return binary.LittleEndian.AppendUint64(dst, uint64(a.Value(i)))
	case *array.Float32:
		return appendBits(dst, float64(a.Value(i)))
	case *array.Float64:
		return appendBits(dst, a.Value(i))
	case *array.Decimal128:
		v := a.Value(i)
		return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, v.LowBits()),
			uint64(v.HighBits()))
	case *array.Date32:
		return binary.LittleEndian.AppendUint32(dst, uint32(a.Value(i)))
	case *array.Timestamp:
		return binary.LittleEndian.AppendUint64(dst, uint64(a.Value(i)))
	case *array.String:
		return appendBytes(dst, a.Value(i))
	case *array.Binary:
		return appendBytes(dst, a.ValueString(i))
	}
	return dst
}

func appendBits(dst []byte, v float64) []byte {
	if math.IsNaN(v) { // of any bits
		v = math.NaN()
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
}

// appendBytes appends a text after its length.
func appendBytes(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}
