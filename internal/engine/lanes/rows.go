// Package lanes evaluates expressions on columns.
package lanes

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/predicate"
)

// An Expression computes what [predicate.Eval] does, for many rows at once. It is immutable and safe for concurrent
// use.
//
// Its methods take the rows as arrays in the stored form, which must include all columns of the expression. They change
// the Index of the rows.
type Expression struct {
	source predicate.Expr
	env    *predicate.Env
}

// Compile prepares a bound expression. It can't fail: what has no kernel is evaluated row by row.
func Compile(e predicate.Expr, env *predicate.Env) *Expression {
	return &Expression{source: e, env: env}
}

// Match evaluates a condition for the rows in the bitmap wanted. It overwrites yes with those for which the condition is
// TRUE, and doubt with those that the caller must decide by [predicate.Eval]. That includes all rows for which Eval
// fails. The three bitmaps have the same length.
func (x *Expression) Match(yes, doubt, wanted []uint64, rows *cell.Row) {
	clear(yes)
	copy(doubt, wanted)
}

// Append appends the values for the first n rows to a builder of their stored form. It returns how many it has
// appended. An error is about the next row, and is that of [predicate.Eval].
func (x *Expression) Append(dst array.Builder, rows *cell.Row, n int) (done int, err error) {
	return x.AppendOr(dst, rows, n, func() (predicate.Value, error) { return predicate.Eval(x.source, x.env, rows) })
}

// AppendOr is like Append, but calls decide instead of [predicate.Eval] for each doubtful row, with the Index of the
// rows set to it. A row that reaches a [predicate.Opaque] is doubtful.
func (x *Expression) AppendOr(
	dst array.Builder, rows *cell.Row, n int, decide func() (predicate.Value, error),
) (done int, err error) {
	for rows.Index = 0; rows.Index < n; rows.Index++ {
		v, err := decide()
		if err != nil {
			return rows.Index, err
		}
		if !cell.Append(dst, v) {
			return rows.Index, fmt.Errorf("values of type %s can't be built", v.Type)
		}
	}
	return n, nil
}
