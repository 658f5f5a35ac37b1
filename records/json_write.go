package records

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// WriteJSON writes each row as a JSON object on one line. [ReadJSON] with the same schema reads the same values back,
// except that a variant only keeps what JSON can express. Its dates, times, binary values, UUIDs, NaN and infinities
// become strings, and its numbers keep their digits, but not their width. In an array or a map, a variant that is NULL
// becomes the variant null.
//
// Numbers have all their digits. Timestamps are in UTC, binary values in base64. NaN and the infinities are strings. A
// map is an object, or an array of [key, value] pairs if its keys are nested. A variant that is NULL is left out of its
// object, because null is a value of variants. The rows of a batch are written before the next batch is read.
func WriteJSON(w io.Writer, batches iter.Seq2[arrow.RecordBatch, error]) error {
	var text []byte
	var rows int64
	for batch, err := range batches {
		if err != nil {
			return err
		}
		err = withRows(batch, func(a *array.Struct) error {
			var p printer
			row := p.object(a)
			for i := 0; p.fault == nil && i < a.Len(); i, rows = i+1, rows+1 {
				text = append(row(text, i), '\n')
				if p.fault != nil {
					return errorAt(p.fault, rows)
				}
				if len(text) >= 64<<10 || i == a.Len()-1 {
					if _, err := w.Write(text); err != nil {
						return err
					}
					text = text[:0]
				}
			}
			return errorAt(p.fault, -1)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Texts returns the values of an array as [JSONBuilder.AddTexts] reads them: as in [WriteJSON], but without quotes and
// escapes unless they are nested. NULL gives an empty string.
func Texts(a arrow.Array) (texts []string, err error) {
	batch := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{{Name: "value", Type: a.DataType()}}, nil),
		[]arrow.Array{a}, int64(a.Len()))
	defer batch.Release()
	err = withRows(batch, func(rows *array.Struct) error {
		var p printer
		var text []byte
		a := rows.Field(0)
		format, _ := textFormat(a)
		if format == nil {
			format = p.value(a, batch.Schema().Field(0))
		}
		for i := 0; p.fault == nil && i < a.Len(); i++ {
			text = text[:0]
			if !isNull(a, i) {
				text = format(text, i)
			}
			texts = append(texts, string(text))
		}
		return errorAt(p.fault, -1)
	})
	return texts, err
}

// isNull also works for Arrow's null type, which has no bitmap.
func isNull(a arrow.Array, i int) bool {
	return a.IsNull(i) || a.NullN() == a.Len()
}

// withRows calls use with the rows of a batch as plain structs, which have no dictionaries, views or runs. Their type
// has the fields of the batch's schema.
func withRows(batch arrow.RecordBatch, use func(*array.Struct) error) error {
	var rows *array.Struct
	if err := leaf.Guard(func() error { // the batch may be nil or released, or have buffers that are too short
		var columns []arrow.ArrayData
		fields := batch.Schema().Fields()
		for i, a := range batch.Columns() {
			plain, err := datacolumn.Plain(a, memory.DefaultAllocator)
			if err != nil {
				return err
			}
			defer plain.Release()
			if isVariant(fields[i]) {
				fields[i].Metadata = arrow.NewMetadata([]string{"ARROW:extension:name"}, []string{"parquet.variant"})
			}
			columns = append(columns, plain.Data())
			fields[i].Type = plain.DataType()
		}
		data := array.NewData(arrow.StructOf(fields...), int(batch.NumRows()), []*memory.Buffer{nil}, columns, 0, 0)
		defer data.Release()
		rows = array.NewStructData(data)
		return nil
	}); err != nil {
		return fmt.Errorf("the record batch can't be read: %w", err)
	}
	defer rows.Release()
	return use(rows)
}

func isVariant(f arrow.Field) bool {
	if id := f.Type.ID(); id != arrow.STRUCT && id != arrow.EXTENSION {
		return false
	}
	fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{f}, nil))
	return err == nil && fields[0].Type.Kind == schema.Variant
}

// A format appends value i of an array to dst.
type format func(dst []byte, i int) []byte

// textFormat returns the format of a plain array's values that are not NULL, and whether JSON puts them in quotes. The
// format is nil for nested and unknown types.
func textFormat(a arrow.Array) (_ format, quoted bool) {
	if integer := integers(a); integer != nil {
		return func(dst []byte, i int) []byte { return strconv.AppendInt(dst, integer(i), 10) }, false
	}
	if float, bits := floats(a); float != nil {
		return func(dst []byte, i int) []byte { return appendFloatText(dst, float(i), bits) }, false
	}
	if unscaled := decimals(a); unscaled != nil {
		scale := int(a.DataType().(arrow.DecimalType).GetScale())
		return func(dst []byte, i int) []byte { return javatext.AppendDecimal(dst, unscaled(i), scale) }, false
	}
	switch a := a.(type) {
	case *array.Null:
		return func(dst []byte, _ int) []byte { return append(dst, "null"...) }, false
	case *array.Boolean:
		return func(dst []byte, i int) []byte { return strconv.AppendBool(dst, a.Value(i)) }, false
	case *array.Uint64:
		return func(dst []byte, i int) []byte { return strconv.AppendUint(dst, a.Value(i), 10) }, false
	case *array.String:
		return func(dst []byte, i int) []byte { return append(dst, a.Value(i)...) }, true
	case *array.Binary:
		return func(dst []byte, i int) []byte { return rowbuild.Base64Padded.AppendEncode(dst, a.Value(i)) }, true
	case *array.Date32:
		return func(dst []byte, i int) []byte { return civil.AppendDate(dst, int64(a.Value(i))) }, true
	case *array.Date64:
		return func(dst []byte, i int) []byte {
			return bytes.TrimSuffix(civil.AppendShortTime(dst, int64(a.Value(i)), 1e3, 'T'), []byte("T00:00:00"))
		}, true
	case *array.Decimal256:
		scale := int(a.DataType().(arrow.DecimalType).GetScale())
		return func(dst []byte, i int) []byte {
			return javatext.InsertPoint(a.Value(i).BigInt().Append(dst, 10), len(dst), scale)
		}, false
	case *array.Timestamp:
		t, zone := a.DataType().(*arrow.TimestampType), "Z"
		if t.TimeZone == "" {
			zone = ""
		}
		perSecond := int64(time.Second / t.Unit.Multiplier())
		return func(dst []byte, i int) []byte {
			return append(civil.AppendShortTime(dst, int64(a.Value(i)), perSecond, 'T'), zone...)
		}, true
	}
	return nil, false
}

func widened[T int8 | int16 | int32 | int64 | uint8 | uint16 | uint32](values []T) func(int) int64 {
	return func(i int) int64 { return int64(values[i]) }
}

// integers returns the values of an array whose type fits int64, or nil.
func integers(a arrow.Array) func(int) int64 {
	switch a := a.(type) {
	case *array.Int8:
		return widened(a.Values())
	case *array.Int16:
		return widened(a.Values())
	case *array.Int32:
		return widened(a.Values())
	case *array.Int64:
		return widened(a.Values())
	case *array.Uint8:
		return widened(a.Values())
	case *array.Uint16:
		return widened(a.Values())
	case *array.Uint32:
		return widened(a.Values())
	}
	return nil
}

// floats returns the values of an array of floats and their size, or nil.
func floats(a arrow.Array) (_ func(int) float64, bits int) {
	switch a := a.(type) {
	case *array.Float16:
		return func(i int) float64 { return float64(a.Value(i).Float32()) }, 32
	case *array.Float32:
		return func(i int) float64 { return float64(a.Value(i)) }, 32
	case *array.Float64:
		return a.Value, 64
	}
	return nil, 0
}

// decimals returns the unscaled values of an array of decimals, or nil.
func decimals(a arrow.Array) func(int) decimal128.Num {
	switch a := a.(type) {
	case *array.Decimal32:
		return func(i int) decimal128.Num { return decimal128.FromI64(int64(a.Value(i))) }
	case *array.Decimal64:
		return func(i int) decimal128.Num { return decimal128.FromI64(int64(a.Value(i))) }
	case *array.Decimal128:
		return a.Value
	}
	return nil
}

// appendFloatText appends the shortest text that reads back as v. It has a point or an exponent, so that readers infer
// a float.
func appendFloatText(dst []byte, v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	case v != 0 && (size < 1e-6 || size >= 1e16) || v != v:
		return strconv.AppendFloat(dst, v, 'e', -1, bits)
	}
	start := len(dst)
	if dst = strconv.AppendFloat(dst, v, 'f', -1, bits); !strings.Contains(rowbuild.View(dst[start:]), ".") {
		dst = append(dst, ".0"...)
	}
	return dst
}

// A printer makes the JSON formats of plain arrays. It and its formats report failure in fault.
type printer struct{ fault *rowbuild.Fault }

func (p *printer) value(a arrow.Array, field arrow.Field) format {
	valid := p.validValue(a, field)
	return func(dst []byte, i int) []byte {
		if a.IsNull(i) {
			return append(dst, "null"...)
		}
		return valid(dst, i)
	}
}

func (p *printer) validValue(a arrow.Array, field arrow.Field) format {
	switch a := a.(type) {
	case *array.String:
		return func(dst []byte, i int) []byte { return p.quote(dst, a.Value(i), field.Name) }
	case *array.Struct:
		if isVariant(field) {
			return p.variant(a, field.Name)
		}
		return p.object(a)
	case *array.Map:
		return p.entries(a)
	case *array.List:
		element := p.value(a.ListValues(), a.DataType().(*arrow.ListType).ElemField())
		return listFormat(a, '[', element)
	}
	text, quoted := textFormat(a)
	if text == nil {
		p.fault = rowbuild.Faultf("Delta has no type for Arrow's %s: convert the column", a.DataType()).In(field.Name)
	}
	float, _ := floats(a)
	return func(dst []byte, i int) []byte {
		if quoted || float != nil && (math.IsNaN(float(i)) || math.IsInf(float(i), 0)) {
			return append(text(append(dst, '"'), i), '"')
		}
		return text(dst, i)
	}
}

// quote appends a string of the named field.
func (p *printer) quote(dst []byte, s, name string) []byte {
	if text := rowbuild.BytesOf(s); jsonscan.InvalidUTF8(text) >= 0 {
		p.fault = rowbuild.Faultf("%s is not valid UTF-8, so JSON can't hold it", rowbuild.Shown(text)).In(name)
	}
	return jsonscan.Quote(dst, s)
}

func (p *printer) object(a *array.Struct) format {
	var members []format
	for k, field := range a.DataType().(*arrow.StructType).Fields() {
		values, key := a.Field(k), string(jsonscan.Quote(nil, field.Name))+":"
		value, omitNull := p.value(values, field), isVariant(field)
		members = append(members, func(dst []byte, i int) []byte {
			if omitNull && values.IsNull(i) {
				return dst
			}
			return append(value(append(dst, key...), i), ',')
		})
	}
	return func(dst []byte, i int) []byte {
		dst = append(dst, '{')
		for _, member := range members {
			dst = member(dst, i)
		}
		return closeWith(dst, '}')
	}
}

func (p *printer) entries(a *array.Map) format {
	t := a.DataType().(*arrow.MapType)
	key := p.value(a.Keys(), t.KeyField())
	value := p.value(a.Items(), t.ItemField())
	text, quoted := textFormat(a.Keys())
	if text == nil {
		return listFormat(a, '[', func(dst []byte, i int) []byte {
			return append(value(append(key(append(dst, '['), i), ','), i), ']')
		})
	}
	if !quoted {
		key = func(dst []byte, i int) []byte { return append(text(append(dst, '"'), i), '"') }
	}
	return listFormat(a, '{', func(dst []byte, i int) []byte { return value(append(key(dst, i), ':'), i) })
}

func listFormat(a array.ListLike, opening byte, item format) format {
	return func(dst []byte, i int) []byte {
		dst = append(dst, opening)
		for from, to := a.ValueOffsets(i); from < to; from++ {
			dst = append(item(dst, int(from)), ',')
		}
		return closeWith(dst, opening+2)
	}
}

// closeWith ends an object or an array, each of whose items is followed by a comma.
func closeWith(dst []byte, closing byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, closing)
}

func (p *printer) variant(a *array.Struct, name string) format {
	part := func(name string) (values *array.Binary) {
		if i, ok := a.DataType().(*arrow.StructType).FieldIdx(name); ok {
			values, _ = a.Field(i).(*array.Binary)
		}
		return values
	}
	values, metadata := part("value"), part("metadata")
	if values == nil || metadata == nil || a.NumField() != 2 {
		const reason = "the variants are shredded: use a struct of the binary fields value and metadata"
		p.fault = rowbuild.Faultf(reason).In(name)
	}
	return func(dst []byte, i int) []byte {
		v, err := parseVariant(metadata.Value(i), values.Value(i))
		if err != nil {
			p.fault = rowbuild.Faultf("the value is not a valid variant: %v", err).In(name)
			return append(dst, "null"...)
		}
		return p.appendVariant(dst, v, name)
	}
}
