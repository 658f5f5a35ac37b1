package predicate

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// These limit the text that stands for a batch, because another process has to parse it.
const (
	maxExactRows    = 1000
	maxListedValues = 50_000
	maxListedBytes  = 2 << 20
	maxRanges       = 256
)

// Covering returns a filter that is TRUE wherever e is, and whose text has the values that the text of a [Batch] leaves
// out. A small batch is written out exactly. A large one is covered column by column, by lists or ranges, so the result
// may be TRUE for more rows. A batch below anything but AND and OR stays. e must not be bound.
func Covering(e Expr, t *schema.Table, env Env) Expr {
	switch e := e.(type) {
	case *Batch:
		if e.rows() <= maxExactRows {
			return e.writtenOut()
		}
		b := &binder{table: t, env: &env}
		if cover, err := b.cover(e); err == nil { // otherwise binding e reports the error
			return cover
		}
	case *And, *Or:
		args := slices.Clone(e.Children())
		for i, a := range args {
			args[i] = Covering(a, t, env)
		}
		return WithChildren(e, args)
	}
	return e
}

// cover returns the AND of what each comparison of a batch says about its operand.
func (b *binder) cover(e *Batch) (Expr, error) {
	var conjuncts []Expr
	for i, t := range e.terms {
		x := e.operands[i]
		if t.isListable() {
			conjuncts = append(conjuncts, t.list(x))
			continue
		}
		// Ranges need the values in the order of the operand: 1200 is between '1' and '999', but not between 1 and 999.
		operand, err := b.bind(x)
		if err != nil {
			return nil, err
		}
		var bound Batch
		if _, err := b.addTerm(&bound, operand, t); err != nil {
			return nil, err
		}
		for j, converted := range bound.terms {
			if bound.operands[j] == operand && charLength(operand) == 0 { // x needs no cast and no padding
				conjuncts = append(conjuncts, converted.ranges(x))
			}
		}
	}
	return AllOf(conjuncts...), nil
}

// isListable reports whether a term is an equality whose values fit an IN list.
func (t term) isListable() bool {
	if t.op != EQ && t.op != NullSafe || t.values.Len() > maxListedValues {
		return false
	}
	if !hasTextKey(t.typ) {
		return true
	}
	size := 0
	for code := range int32(t.values.Len()) {
		size += len(t.values.Text(code))
	}
	return size <= maxListedBytes
}

func (t term) literal(code int32) Expr { return &Literal{Value: t.value(code), origin: t.origin} }

// list returns x IN (the values of t).
func (t term) list(x Expr) Expr {
	if t.values.Len() == 0 {
		return Lit(false)
	}
	list := make([]Expr, t.values.Len())
	for code := range list {
		list[code] = t.literal(int32(code))
	}
	return &In{X: x, List: list}
}

// ranges returns a filter that is TRUE if the comparison of x with some value of t is. Numbers are split at wide gaps.
func (t term) ranges(x Expr) Expr {
	last := int32(t.values.Len() - 1)
	switch {
	case last < 0:
		return Lit(false)
	case t.op == GT || t.op == GE:
		return &Compare{Op: t.op, L: x, R: t.literal(0)}
	case t.op == LT || t.op == LE:
		return &Compare{Op: t.op, L: x, R: t.literal(last)}
	}
	distance := func(from, to int32) uint64 {
		if hasTextKey(t.typ) {
			return 0
		}
		return uint64(t.values.Number(to)) - uint64(t.values.Number(from))
	}
	narrowGap := max(1, distance(0, last)/maxRanges)
	var ranges []Expr
	first := int32(0)
	for code := range last + 1 {
		if code == last || distance(code, code+1) > narrowGap {
			ranges = append(ranges, AllOf(Ge(x, t.literal(first)), Le(x, t.literal(code))))
			first = code + 1
		}
	}
	return AnyOf(ranges...)
}

// writtenOut returns the OR of the rows without a NULL.
func (e *Batch) writtenOut() Expr {
	if len(e.terms) == 1 && e.terms[0].op == EQ {
		return e.terms[0].list(e.operands[0])
	}
	var rows []Expr
	for _, comparisons := range e.Comparisons(e.rows()) {
		rows = append(rows, AllOf(comparisons...))
	}
	return AnyOf(rows...)
}

// Comparisons returns the comparisons of each row without a NULL, or nil if the batch has more than maxRows rows.
func (e *Batch) Comparisons(maxRows int) (rows [][]Expr) {
	if e.rows() > maxRows {
		return nil
	}
	for row := range int32(e.rows()) {
		if slices.ContainsFunc(e.terms, func(t term) bool { return t.values.Code(row) == boxes.Null }) {
			continue
		}
		comparisons := make([]Expr, len(e.terms))
		for i, t := range e.terms {
			comparisons[i] = &Compare{Op: t.op, L: e.operands[i], R: t.literal(t.values.Code(row))}
		}
		rows = append(rows, comparisons)
	}
	return rows
}
