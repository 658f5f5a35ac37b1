package predicate

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrBatchType matches the error of [Statement.WithBatch] about a column whose values can't be compared, such as lists.
var ErrBatchType = errors.New("the type has no SQL counterpart with an order")

// A source reads the values of an Arrow array. Strings are valid only as long as the array.
type source struct {
	typ    schema.Type
	origin origin
	// read sets v to the value of a row; v already has the type. If the row lies between two values of the type, it
	// sets the lower one and returns true.
	read func(v *Value, row int) (between bool)
}

// sourceOf returns an error if the values of an array have no SQL type with an order.
func sourceOf(a arrow.Array) (source, error) {
	var s source
	var err error
	switch a := a.(type) {
	case array.ExtensionArray:
		return extensionSource(a)
	case *array.RunEndEncoded: // its NULLs are among its values
		return indexedSource(a.Values(), a.GetPhysicalIndex)
	case *array.Dictionary:
		s, err = indexedSource(a.Dictionary(), a.GetValueIndex)
	default:
		var ok bool
		if s, ok = plainSource(a); !ok {
			err = fmt.Errorf("%w: %s", ErrBatchType, a.DataType())
		}
	}
	nullable := a.NullN() > 0
	return s.reading(func(v *Value, row int) bool {
		v.Null = v.Type.Kind == schema.Void || nullable && a.IsNull(row)
		return !v.Null && s.read(v, row)
	}), err
}

// reading returns a copy of s that reads by another function.
func (s source) reading(read func(v *Value, row int) bool) source {
	s.read = read
	return s
}

// indexedSource reads an encoded array, whose rows refer to the given values.
func indexedSource(values arrow.Array, index func(row int) int) (source, error) {
	s, err := sourceOf(values)
	return s.reading(func(v *Value, row int) bool { return s.read(v, index(row)) }), err
}

// extensionSource reads an extension type as data files store it.
func extensionSource(a array.ExtensionArray) (source, error) {
	s, err := sourceOf(a.Storage())
	switch a.ExtensionType().ExtensionName() {
	case "arrow.uuid":
		s.origin.uuid = true
	case "arrow.bool8":
		s.typ = booleanType
		return s.reading(func(v *Value, row int) bool {
			s.read(v, row)
			v.I = BoolOf(v.I != 0).I
			return false
		}), err
	}
	return s, err
}

// plainSource returns a source that doesn't look at NULLs.
func plainSource(a arrow.Array) (s source, ok bool) {
	of := func(t schema.Type, read func(v *Value, row int)) (source, bool) {
		return source{typ: t, read: func(v *Value, row int) bool {
			read(v, row)
			return false
		}}, true
	}
	switch a := a.(type) {
	case *array.Null:
		return source{typ: schema.Type{Kind: schema.Void}}, true
	case *array.Boolean:
		return of(booleanType, func(v *Value, row int) { v.I = BoolOf(a.Value(row)).I })
	case *array.Int8:
		return integerSource(schema.Byte, a.Values()), true
	case *array.Int16:
		return integerSource(schema.Short, a.Values()), true
	case *array.Int32:
		return integerSource(schema.Integer, a.Values()), true
	case *array.Int64:
		return integerSource(schema.Long, a.Values()), true
	case *array.Uint8:
		return integerSource(schema.Short, a.Values()), true
	case *array.Uint16:
		return integerSource(schema.Integer, a.Values()), true
	case *array.Uint32:
		return integerSource(schema.Long, a.Values()), true
	case *array.Uint64:
		typ := schema.Type{Kind: schema.Decimal, Precision: 20}
		return of(typ, func(v *Value, row int) { v.D = decimal128.FromU64(a.Value(row)) })
	case *array.Float16:
		return of(schema.Type{Kind: schema.Float}, func(v *Value, row int) {
			v.F = float64(govalue.HalfFloat(a.Value(row).Uint16()))
		})
	case *array.Float32:
		return of(schema.Type{Kind: schema.Float}, func(v *Value, row int) { v.F = float64(a.Value(row)) })
	case *array.Float64:
		return of(doubleType, func(v *Value, row int) { v.F = a.Value(row) })
	case *array.Decimal32, *array.Decimal64, *array.Decimal128, *array.Decimal256:
		return decimalSource(a)
	case interface{ Value(int) string }: // String, LargeString and StringView
		return of(stringType, func(v *Value, row int) { v.S = a.Value(row) })
	case interface{ Value(int) []byte }:
		return of(schema.Type{Kind: schema.Binary}, func(v *Value, row int) { v.S = string(a.Value(row)) })
	case *array.Date32:
		return integerSource(schema.Date, a.Values()), true
	case *array.Date64:
		return of(schema.Type{Kind: schema.Date}, func(v *Value, row int) {
			days := civil.FloorDiv(int64(a.Value(row)), secondsInDay*1000)
			v.I = min(max(days, math.MinInt32), math.MaxInt32)
		})
	case *array.Timestamp:
		return timestampSource(a), true
	}
	return s, false
}

func integerSource[T ~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32](k schema.Kind, values []T) source {
	return source{typ: schema.Type{Kind: k}, read: func(v *Value, row int) bool {
		v.I = int64(values[row])
		return false
	}}
}

// timestampSource reads timestamps as microseconds. Those beyond the range of microseconds become its ends.
func timestampSource(a *array.Timestamp) source {
	t := a.DataType().(*arrow.TimestampType)
	typ := schema.Type{Kind: schema.TimestampNTZ}
	if t.TimeZone != "" {
		typ.Kind = schema.Timestamp
	}
	micros := int64(t.Unit.Multiplier()) / 1000 // in a unit
	var from origin
	if zone, err := t.GetZone(); err == nil && zone != time.UTC { // a caller can't have used an unknown zone either
		from.zone = zone
	}
	return source{typ: typ, origin: from, read: func(v *Value, row int) bool {
		switch given := int64(a.Value(row)); {
		case t.Unit == arrow.Nanosecond:
			v.I = civil.FloorDiv(given, 1000)
			return given%1000 != 0
		case given > math.MaxInt64/micros:
			v.I = math.MaxInt64
		case given < math.MinInt64/micros:
			v.I = math.MinInt64
		default:
			v.I = given * micros
		}
		return false
	}}
}

// A valueTable has the rows of record batches whose columns have the same types.
type valueTable struct {
	types   []schema.Type
	origins []origin
	batches []arrow.RecordBatch
	sources [][]source // by batch
	rows    int
	hasNull []bool // by column; set by each
}

// maxBatchRows leaves room for the rows that timestamps in nanoseconds add. Rows are numbered by an int32.
const maxBatchRows = 1 << 28

// valueTables groups batches by their types. Each batch must have the given number of columns.
func valueTables(batches []arrow.RecordBatch, columns int) (tables []*valueTable, err error) {
	var rows int64
	for i, batch := range batches {
		if batch == nil {
			return nil, fmt.Errorf("batch %d is nil", i)
		}
		if int(batch.NumCols()) != columns {
			return nil, fmt.Errorf("batch %d has %d columns, but needs %d", i, batch.NumCols(), columns)
		}
		if rows += batch.NumRows(); rows > maxBatchRows {
			return nil, fmt.Errorf("the batches have more than %d rows", maxBatchRows)
		}
		sources := make([]source, columns)
		types := make([]schema.Type, columns)
		origins := make([]origin, columns)
		for c := range sources {
			if sources[c], err = sourceOf(batch.Column(c)); err != nil {
				return nil, fmt.Errorf("column %q of batch %d: %w", batch.ColumnName(c), i, err)
			}
			types[c] = sources[c].typ
			origins[c] = sources[c].origin
		}
		at := slices.IndexFunc(tables, func(t *valueTable) bool {
			return slices.Equal(t.types, types) && slices.EqualFunc(t.origins, origins, origin.equal)
		})
		if at < 0 {
			at = len(tables)
			tables = append(tables, &valueTable{types: types, origins: origins, hasNull: make([]bool, columns)})
		}
		t := tables[at]
		t.batches = append(t.batches, batch)
		t.sources = append(t.sources, sources)
		t.rows += int(batch.NumRows())
	}
	return tables, nil
}

// each calls f for each row. f must not keep the slice. An engine that compares a timestamp in nanoseconds may have
// truncated or rounded it, so f gets such a row with the microsecond on either side.
func (t *valueTable) each(f func(row []Value)) {
	row := make([]Value, len(t.types))
	for c := range row {
		row[c].Type = t.types[c]
	}
	var between []int
	for i, sources := range t.sources {
		for r := range int(t.batches[i].NumRows()) {
			between = between[:0]
			for c, s := range sources {
				if s.read(&row[c], r) {
					between = append(between, c)
				}
				t.hasNull[c] = t.hasNull[c] || row[c].Null
			}
			eachRounding(row, between, f)
		}
	}
}

// eachRounding calls f for the row with each of the given columns as it is, and one higher.
func eachRounding(row []Value, columns []int, f func(row []Value)) {
	if len(columns) == 0 {
		f(row)
		return
	}
	eachRounding(row, columns[1:], f)
	row[columns[0]].I++
	eachRounding(row, columns[1:], f)
	row[columns[0]].I--
}
