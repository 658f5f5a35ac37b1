package rowtext

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// PlainRows returns the rows of a batch as plain structs, which have no dictionaries, views or runs. Their type has the
// fields of the batch's schema. The caller releases the result.
func PlainRows(batch arrow.RecordBatch) (rows *array.Struct, err error) {
	err = leaf.Guard(func() error { // the batch may be nil or released, or have buffers that are too short
		var columns []arrow.ArrayData
		fields := batch.Schema().Fields()
		for i, a := range batch.Columns() {
			plain, err := datacolumn.Plain(a, memory.DefaultAllocator)
			if err != nil {
				return err
			}
			defer plain.Release()
			if IsVariant(fields[i]) {
				fields[i].Metadata = arrow.NewMetadata([]string{"ARROW:extension:name"}, []string{"parquet.variant"})
			}
			columns = append(columns, plain.Data())
			fields[i].Type = plain.DataType()
		}
		data := array.NewData(arrow.StructOf(fields...), int(batch.NumRows()), []*memory.Buffer{nil}, columns, 0, 0)
		defer data.Release()
		rows = array.NewStructData(data)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("the record batch can't be read: %w", err)
	}
	return rows, nil
}

// IsVariant reports whether a field has variants.
func IsVariant(f arrow.Field) bool {
	if id := f.Type.ID(); id != arrow.STRUCT && id != arrow.EXTENSION {
		return false
	}
	fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{f}, nil))
	return err == nil && fields[0].Type.Kind == schema.Variant
}

// signable has the integers whose values all fit an int64.
type signable interface {
	int8 | int16 | int32 | int64 | uint8 | uint16 | uint32
}

func widened[T signable](values []T) func(int) int64 {
	return func(i int) int64 { return int64(values[i]) }
}

// Integers returns the values of an array whose type fits int64, or nil.
func Integers(a arrow.Array) func(int) int64 {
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

// Floats returns the values of an array of floats and their size, or nil.
func Floats(a arrow.Array) (_ func(int) float64, bits int) {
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

// Decimals returns the unscaled values of an array of decimals, or nil.
func Decimals(a arrow.Array) func(int) decimal128.Num {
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
