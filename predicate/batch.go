package predicate

import (
	"fmt"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/cespare/xxhash/v2"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// fewRows is the largest number of alternatives that stay expressions. Kernels test that many for a file in the time
// of one search.
const fewRows = 32

// A Batch is an OR of many conjunctions that differ only in their constants, such as p = ? AND id < ? for each row of
// a table of values. Lists, ranges and keys of any number of columns are all of this form. The values stay columns, so
// a row costs a few bytes, and evaluation is a search. [Statement.WithBatch] and [Gather] make batches.
//
// Binding drops the rows that are never TRUE. So a Batch may be FALSE where the OR is NULL. Its text is a summary,
// which parses to an [Opaque]. Only a batch that stands for a long IN list has the text of that list.
type Batch struct {
	operands []Expr // what each term compares with its value
	terms    []term
	digest   func() uint64 // of the values, because rewrites take expressions with equal texts for equal
	index    *boxes.Index  // set by binding
	given    *boxes.Index  // nil, or an index that binding may use if it changes no term
	isList   bool          // it stands for an IN list, and has its text
}

// A term is the comparison of an operand with a column of values. In a bound batch, the values have the type of the
// operand, or both are integers.
type term struct {
	op     CompareOp // not NE. A NULL among the values never matches, even for NullSafe
	typ    schema.Type
	values *boxes.Column
	origin *origin // only set for the values of an Arrow column
}

// newBatch returns a batch that is not bound.
func newBatch(operands []Expr, terms []term) *Batch {
	return &Batch{operands: operands, terms: terms, digest: sync.OnceValue(func() uint64 {
		d := xxhash.New()
		for _, t := range terms {
			_, _ = d.WriteString(t.typ.String()) // never fails
			t.values.Hash(d)
		}
		return d.Sum64()
	})}
}

// EqualToKeys returns a batch that is TRUE if top-level columns have the values of some row. The index has a term for
// each column, whose values have the column's type.
func EqualToKeys(columns []*schema.Column, keys *boxes.Index) Expr {
	var all Batch
	for i, c := range columns {
		all.add(Col(c.Field.Name), term{op: EQ, typ: c.Type, values: keys.Terms[i].Values})
	}
	e := newBatch(all.operands, all.terms)
	e.given = keys
	return e
}

func (e *Batch) Type() schema.Type { return booleanType }
func (e *Batch) String() string    { return exactPrinter.text(e) }

// Children returns the left side of each comparison.
func (e *Batch) Children() []Expr { return e.operands }

// Index returns the values of a bound batch, with a term for each child. It is for this module's evaluators.
func (e *Batch) Index() *boxes.Index { return e.index }

// NullSafe reports whether comparison i is FALSE, and not NULL, if its left side is NULL.
func (e *Batch) NullSafe(i int) bool { return e.terms[i].op == NullSafe }

// Range returns the values for which comparison i of a bound batch holds for some left side from lo to hi. With lo and
// hi exchanged, it returns those for which it holds for all. Neither may be NULL.
func (e *Batch) Range(i int, lo, hi Value) boxes.Range {
	t := &e.index.Terms[i]
	if !hasTextKey(lo.Type) {
		return t.Numbers(numberKey(lo), numberKey(hi))
	}
	return t.Texts(textKey(lo), textKey(hi))
}

func (e *Batch) rows() int { return e.terms[0].values.Rows() }

func (p printer) batch(e *Batch) string {
	if e.isList && p == exactPrinter {
		return p.text(e.writtenOut())
	}
	comparisons := make([]string, len(e.terms))
	for i, t := range e.terms {
		comparisons[i] = fmt.Sprintf("%s %s value_%d", p.operand(e.operands[i]), t.op, i+1)
	}
	return fmt.Sprintf("EXISTS (SELECT * FROM batch_%016x /* %d rows */ WHERE %s)",
		e.digest(), e.rows(), strings.Join(comparisons, " AND "))
}

// eval has the result of the OR of the rows that binding kept.
func (e *Batch) eval(env *Env, row Row) (Value, error) {
	if e.index == nil {
		return Value{}, &UnsupportedError{Reason: "a batch of values is evaluated only after binding"}
	}
	ranges := make([]boxes.Range, 0, 8)
	null := false
	for i, operand := range e.operands {
		x, err := Eval(operand, env, row)
		switch {
		case err != nil:
			return Value{}, err
		case x.Null && e.NullSafe(i):
			return BoolOf(false), nil
		case x.Null: // the comparison is NULL, so the others decide between NULL and FALSE
			null = true
			ranges = append(ranges, e.index.Terms[i].All())
		default:
			ranges = append(ranges, e.Range(i, x, x))
		}
	}
	found := e.index.Any(ranges)
	if found && null {
		return NullOf(booleanType), nil
	}
	return BoolOf(found), nil
}

// Package boxes knows numbers and texts. These functions map the values of all ordered types to them, and back.

func hasTextKey(t schema.Type) bool {
	return t.Kind == schema.String || t.Kind == schema.Binary || t.Kind == schema.Decimal
}

func hasFloatKey(t schema.Type) bool { return t.Kind == schema.Float || t.Kind == schema.Double }

func numberKey(v Value) int64 {
	if hasFloatKey(v.Type) {
		return boxes.FloatKey(v.F)
	}
	return v.I
}

func textKey(v Value) string {
	if v.Type.Kind == schema.Decimal {
		key := boxes.WideKey(v.D.HighBits(), v.D.LowBits())
		return string(key[:])
	}
	return v.S
}

// addValue adds a row to a column.
func addValue(b *boxes.Builder, v *Value) {
	switch {
	case v.Null:
		b.AddNull()
	case hasTextKey(v.Type):
		b.AddText(textKey(*v))
	case hasFloatKey(v.Type):
		b.AddNumber(boxes.FloatKey(v.F))
	default:
		b.AddNumber(v.I)
	}
}

// value returns the value that has a code.
func (t term) value(code int32) Value {
	v := Value{Type: t.typ}
	switch {
	case t.typ.Kind == schema.Decimal:
		v.D = decimal128.New(boxes.WideOf(t.values.Text(code)))
	case hasTextKey(t.typ):
		v.S = t.values.Text(code)
	case hasFloatKey(t.typ):
		v.F = boxes.FloatOf(t.values.Number(code))
	default:
		v.I = t.values.Number(code)
	}
	return v
}
