package predicate

import (
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// batch binds a batch. Each comparison gets the casts that Spark applies to two columns.
func (b *binder) batch(e *Batch) (Expr, error) {
	operands, err := b.bindAll(e.operands)
	if err != nil {
		return nil, err
	}
	bound := &Batch{digest: e.digest, given: e.given}
	exact := true
	for i, t := range e.terms {
		if err := b.repeat(operands[i]); err != nil { // the conjuncts below may each have it
			return nil, err
		}
		same, err := b.addTerm(bound, operands[i], t)
		if err != nil {
			return nil, err
		}
		exact = exact && same
	}
	var conjuncts []Expr
	if len(bound.terms) > 0 {
		if bound.makeIndex(); bound.index.Empty() {
			return Lit(false), nil
		}
		if partition := bound.ofPartition(); partition != nil && partition != bound {
			conjuncts = append(conjuncts, partition)
		}
		bound.isList = e.isList && exact
		conjuncts = append(conjuncts, bound)
	}
	if !exact { // the bound terms are necessary, but not sufficient
		reason := "its values depend on an unknown time zone, or have no known order beside the column"
		conjuncts = append(conjuncts, opaque(WithChildren(e, operands), reason, booleanType))
	}
	return AllOf(conjuncts...), nil
}

// addTerm adds the comparison of a bound operand with the values of t to a batch. It returns false if it has added a
// weaker condition, or none.
func (b *binder) addTerm(to *Batch, x Expr, t term) (exact bool, err error) {
	own := x.Type()
	if own.Kind == schema.Invalid || own.Collation != "" {
		return false, nil
	}
	common, ok := widerType(own, t.typ)
	switch {
	case !ok:
		return false, bindError("DATATYPE_MISMATCH.BINARY_OP_DIFF_TYPES",
			"%s, a %s, cannot be compared with values of type %s", x, own, t.typ)
	case !Comparable(common):
		return false, nil
	case integral(own.Kind) && integral(t.typ.Kind):
		to.add(x, t)
		return true, nil
	case charLength(x) > 0 && t.typ.Kind == schema.String:
		to.add(padTerm(x, t))
		return true, nil
	}
	lower, upper, err := b.castTerm(t, common)
	if failed, ok := errors.AsType[*EvalError](err); ok {
		return false, &BindError{Class: failed.Class, Message: failed.Message}
	}
	if err != nil {
		return false, nil
	}
	if lower.values != upper.values {
		to.addBetween(b.cast(x, common), lower, upper)
		return false, nil
	}
	if exact, handled := b.addUnwrappedTerm(to, x, lower); handled {
		return exact, nil
	}
	if narrow, ok := b.narrowTerm(lower, own); ok && !b.rewritesCast(x, common) {
		to.add(x, narrow)
	} else {
		to.add(b.cast(x, common), lower)
	}
	return true, nil
}

func (e *Batch) add(x Expr, t term) {
	e.operands = append(e.operands, x)
	e.terms = append(e.terms, t)
}

// addBetween adds what follows from a comparison whose values are only known to be between those of two terms.
func (e *Batch) addBetween(x Expr, lower, upper term) {
	switch lower.op {
	case GT, GE:
		e.add(x, lower)
	case LT, LE:
		e.add(x, upper)
	default:
		lower.op, upper.op = GE, LE
		e.add(x, lower)
		e.add(x, upper)
	}
}

// replaced returns t with other values. Row i of with replaces the value that has code i.
func (t term) replaced(typ schema.Type, with *boxes.Builder) term {
	return term{op: t.op, typ: typ, values: t.values.Replace(with.Column())}
}

// castTerm casts the values of a term. If the time zone is unknown, each result is between those of lower and upper.
// Otherwise both have the same column.
func (b *binder) castTerm(t term, to schema.Type) (lower, upper term, err error) {
	if t.typ == to {
		return t, t, nil
	}
	lows := boxes.Builder{Expected: t.values.Len()}
	highs := boxes.Builder{Expected: t.values.Len()}
	differ := false
	for code := range int32(t.values.Len()) {
		lo, hi, err := castBetween(t.value(code), to, b.env)
		if err != nil {
			return t, t, err
		}
		differ = differ || lo.Compare(hi) != 0
		addValue(&lows, &lo)
		addValue(&highs, &hi)
	}
	lower = t.replaced(to, &lows)
	if !differ {
		return lower, lower, nil
	}
	return lower, t.replaced(to, &highs), nil
}

// narrowTerm converts the values of an equality to the narrower type of the operand, which then needs no cast. A value
// that the type doesn't have equals nothing. It returns false if that is not possible.
func (b *binder) narrowTerm(t term, to schema.Type) (term, bool) {
	if t.op != EQ && t.op != NullSafe || t.typ == to {
		return t, false
	}
	values := boxes.Builder{Expected: t.values.Len()}
	for code := range int32(t.values.Len()) {
		floor, at, ok := b.floor(t.value(code), to)
		if !ok {
			return t, false
		}
		floor.Null = at != same
		addValue(&values, &floor)
	}
	return t.replaced(to, &values), true
}

// padTerm pads a char column and the values to the length of the longest, like padIn.
func padTerm(x Expr, t term) (Expr, term) {
	longest := charLength(x)
	for code := range int32(t.values.Len()) {
		longest = max(longest, utf8.RuneCountInString(t.values.Text(code)))
	}
	if longest > charLength(x) {
		x = padCall(x, longest)
	}
	values := boxes.Builder{Expected: t.values.Len()}
	for code := range int32(t.values.Len()) {
		values.AddText(padRight(t.values.Text(code), longest))
	}
	return x, t.replaced(t.typ, &values)
}

// makeIndex completes a batch whose operands are bound, and have the types of their values.
func (e *Batch) makeIndex() {
	terms := make([]boxes.Term, len(e.terms))
	for i, t := range e.terms {
		x := e.operands[i]
		isSame := func(y Expr) bool { return y == x || deterministic(x) && y.String() == x.String() }
		terms[i] = boxes.Term{
			Values: t.values,
			Axis:   slices.IndexFunc(e.operands, isSame),
			Lower:  t.op != LT && t.op != LE,
			Upper:  t.op != GT && t.op != GE,
			Strict: t.op == LT || t.op == GT,
		}
	}
	e.index = e.given
	if e.index == nil || !slices.Equal(terms, e.index.Terms) {
		e.index = boxes.NewIndex(terms)
	}
}

// ofPartition returns the rows of a bound batch with only the comparisons of partition columns, or nil if there are
// none. It follows from the batch. As a conjunct of its own, it becomes part of the partition predicate.
func (e *Batch) ofPartition() *Batch {
	part := &Batch{digest: e.digest}
	var kept []int
	for i, x := range e.operands {
		if ofPartition(x) {
			part.add(x, e.terms[i])
			kept = append(kept, i)
		}
	}
	switch len(kept) {
	case 0:
		return nil
	case len(e.terms):
		return e
	}
	part.index = e.index.Only(kept)
	return part
}
