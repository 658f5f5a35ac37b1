package assign

import (
	"errors"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Rows are what expressions read.
type Rows interface {
	Len() int
	// Values returns a column or a field as a plain array in the stored form. The caller releases it.
	Values(path []string) (arrow.Array, error)
}

// Read returns some columns of rows. Unless it fails, the caller releases the arrays.
func Read(rows Rows, columns []*schema.Column) (_ cell.Row, err error) {
	arrays := make([]arrow.Array, len(columns))
	for i, c := range columns {
		if arrays[i], err = rows.Values(c.Path); err != nil {
			datacolumn.Release(arrays)
			return cell.Row{}, err
		}
	}
	return cell.Row{Columns: columns, Arrays: arrays}, nil
}

// An Expression computes a column. It is safe for concurrent use. The zero value is NULL, which also fits the types
// that no expression can have.
type Expression struct {
	columns  []*schema.Column  // that it reads
	compiled *lanes.Expression // nil if the expression is its only column, or NULL
	built    arrow.DataType
}

// Compile prepares a result of [BindExactly].
func Compile(bound predicate.Expr, env predicate.Env) (*Expression, error) {
	x := &Expression{columns: predicate.ColumnsOf(bound)}
	if _, isColumn := bound.(*predicate.Column); isColumn {
		return x, nil
	}
	field, err := datacolumn.ArrowField(datacolumn.StorageField(&schema.Field{Name: "value", Type: bound.Type()}))
	x.compiled = lanes.Compile(bound, &env)
	x.built = field.Type
	return x, err
}

var errTooLong = errors.New("the values of one batch have more than 2 GiB: change fewer rows at a time")

// Values computes the expression. An error is about the row at failed, which is -1 for all rows. The caller releases
// the values.
func (x *Expression) Values(rows Rows, mem memory.Allocator) (_ arrow.Array, failed int, _ error) {
	if x.compiled == nil && len(x.columns) == 0 {
		return array.NewNull(rows.Len()), -1, nil
	}
	read, err := Read(rows, x.columns)
	if err != nil {
		return nil, -1, err
	}
	if x.compiled == nil {
		return read.Arrays[0], -1, nil
	}
	defer datacolumn.Release(read.Arrays)
	b := array.NewBuilder(mem, x.built)
	defer b.Release()
	b.Reserve(rows.Len())
	if done, err := x.compiled.Append(b, &read, rows.Len()); err != nil {
		return nil, done, err
	}
	if texts, ok := b.(interface{ DataLen() int }); ok && int64(texts.DataLen()) > math.MaxInt32 {
		return nil, -1, errTooLong // the offsets have overflowed
	}
	return b.NewArray(), -1, nil
}
