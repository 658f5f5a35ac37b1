package predicate

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/base/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrBatchType matches the error of [Statement.WithBatch] about a column whose values can't be compared, such as lists.
var ErrBatchType = errors.New("the type has no SQL counterpart with an order")

// A source reads the values of an Arrow array. Strings are valid only as long as the array.
type source struct {
	typ schema.Type
	// read sets v to the value of a row; v already has the type. If the row lies between two values of the type, it
	// sets the lower one and returns true.
	read func(v *Value, row int) (between bool)
}

// sourceOf returns an error if the values of an array have no SQL type with an order.
func sourceOf(a arrow.Array) (source, error) {
	s, ok := plainSource(a)
	if d, isDictionary := a.(*array.Dictionary); isDictionary {
		values, err := sourceOf(d.Dictionary())
		if err != nil {
			return source{}, err
		}
		read := func(v *Value, row int) bool { return values.read(v, d.GetValueIndex(row)) }
		s, ok = source{values.typ, read}, true
	}
	if !ok {
		return source{}, fmt.Errorf("%w: %s", ErrBatchType, a.DataType())
	}
	nullable := a.NullN() > 0
	return source{s.typ, func(v *Value, row int) bool {
		v.Null = s.typ.Kind == schema.Void || nullable && a.IsNull(row)
		return !v.Null && s.read(v, row)
	}}, nil
}

// plainSource returns a source that doesn't look at NULLs.
func plainSource(a arrow.Array) (s source, ok bool) {
	of := func(t schema.Type, read func(v *Value, row int)) (source, bool) {
		return source{t, func(v *Value, row int) bool {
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
	case *array.Float32:
		return of(schema.Type{Kind: schema.Float}, func(v *Value, row int) { v.F = float64(a.Value(row)) })
	case *array.Float64:
		return of(doubleType, func(v *Value, row int) { v.F = a.Value(row) })
	case *array.Decimal128:
		t := a.DataType().(*arrow.Decimal128Type)
		if t.Precision < 1 || t.Precision > maxPrecision || t.Scale < 0 || t.Scale > t.Precision {
			return s, false
		}
		typ := schema.Type{Kind: schema.Decimal, Precision: uint8(t.Precision), Scale: uint8(t.Scale)}
		return of(typ, func(v *Value, row int) { v.D = a.Value(row) })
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
	return source{schema.Type{Kind: k}, func(v *Value, row int) bool {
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
	return source{typ, func(v *Value, row int) bool {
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
		for c := range sources {
			if sources[c], err = sourceOf(batch.Column(c)); err != nil {
				return nil, fmt.Errorf("column %q of batch %d: %w", batch.ColumnName(c), i, err)
			}
			types[c] = sources[c].typ
		}
		at := slices.IndexFunc(tables, func(t *valueTable) bool { return slices.Equal(t.types, types) })
		if at < 0 {
			at = len(tables)
			tables = append(tables, &valueTable{types: types, hasNull: make([]bool, columns)})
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
