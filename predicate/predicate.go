package predicate

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// A Predicate is a boolean expression bound to a table: columns are resolved, operand types match, and constants are
// folded. It is immutable and can be shared.
type Predicate struct {
	Root  Expr
	Table *schema.Table
	Env   Env
	SQL   string // the original text; for a part returned by Split, the text after binding

	filter *Filter // nil for a part
}

// Asked returns the top-level conjuncts of the original expression, for messages to users. Each is bound separately,
// and its SQL is that of [Text]. The conjuncts of Root may differ from the original ones, because binding can join,
// split or drop them.
func (p *Predicate) Asked() []*Predicate {
	if p.filter != nil {
		conjuncts := p.filter.Conjuncts()
		list := make([]*Predicate, 0, len(conjuncts))
		for _, c := range conjuncts {
			if c.Err == nil {
				list = append(list, c.Bound)
			}
		}
		if len(list) == len(conjuncts) { // otherwise, some conjunct can only be bound together with the others
			return list
		}
	}
	var list []*Predicate
	for _, e := range Conjuncts(p.Root) {
		list = append(list, &Predicate{Root: e, Table: p.Table, Env: p.Env, SQL: Text(e)})
	}
	return list
}

// Columns returns the columns that the predicate uses, without duplicates, in order of appearance.
func (p *Predicate) Columns() []*schema.Column { return mentioned(p.Root) }

// ColumnsOf is like [Predicate.Columns] for any bound expression.
func ColumnsOf(e Expr) []*schema.Column { return mentioned(e) }

// LooksInside reports whether c is an array, a map or a struct, and the predicate needs more than whether it is NULL.
func (p *Predicate) LooksInside(c *schema.Column) bool {
	return c.Type.Kind.Container() && usesValue(p.Root, c)
}

func usesValue(e Expr, c *schema.Column) bool {
	switch e := e.(type) {
	case *Column:
		return e.Col == c
	case *IsNull:
		if _, ok := e.X.(*Column); ok {
			return false
		}
	}
	return slices.ContainsFunc(e.Children(), func(child Expr) bool { return usesValue(child, c) })
}

// ReadsClock reports whether a parsed expression may depend on [Env.Now]. Binding replaces the time by a constant, so
// such an expression must be bound again for each statement.
func ReadsClock(e Expr) bool {
	switch e := e.(type) {
	case *Column:
		return len(e.Name) == 1 && namelessCalls[strings.ToLower(e.Name[0])]
	case *Literal:
		return e.Value.Type.Kind == schema.String && isSpecialDatetime(e.Value.S)
	case *Call:
		if fn, ok := Lookup(e.Name); ok && fn.clock && len(e.Args) == 0 {
			return true
		}
	}
	return slices.ContainsFunc(written(e), ReadsClock)
}

// Deterministic reports whether the predicate is known to have the same result each time it is evaluated on the same
// row.
func (p *Predicate) Deterministic() bool { return deterministic(p.Root) }

func deterministic(e Expr) bool {
	if opaque, ok := e.(*Opaque); ok {
		return opaque.lo != nil // constant, although the exact value is unknown
	}
	return !isRandomCall(e) && !anyChild(e, func(c Expr) bool { return !deterministic(c) })
}

// MayRaise reports whether evaluating an expression may cause an ANSI error on some row. Comparisons and IS NULL don't
// cause errors themselves.
func MayRaise(e Expr) bool {
	switch e := e.(type) {
	case *Arith:
		if !e.Try {
			return true
		}
	case *Cast:
		if !e.Try {
			return true
		}
	case *Call, *Like: // a LIKE pattern may end in its escape character
		return true
	}
	return anyChild(e, MayRaise)
}

// Split divides the top-level conjuncts. The first part has those that use only partition columns, so they have the
// same result for all rows of a file. It includes constants. The second part has all others, including opaque
// conjuncts, because they may differ from row to row. A part without conjuncts is nil.
func (p *Predicate) Split() (partition, data *Predicate) {
	var conjuncts [2][]Expr
	for _, e := range Conjuncts(p.Root) {
		i := 0
		if !ofPartition(e) {
			i = 1
		}
		conjuncts[i] = append(conjuncts[i], e)
	}
	if len(conjuncts[0]) == 0 {
		return nil, p
	}
	if len(conjuncts[1]) == 0 {
		return p, nil
	}
	part := func(list []Expr) *Predicate {
		root := AllOf(list...)
		return &Predicate{Root: root, Table: p.Table, Env: p.Env, SQL: Summary(root)}
	}
	return part(conjuncts[0]), part(conjuncts[1])
}

// OfPartition returns the strongest filter over partition columns that p implies. For example, (d = 1 AND x > 5) OR d =
// 2 implies d = 1 OR d = 2. It returns nil if there is none.
func (p *Predicate) OfPartition() *Predicate {
	root := followsOfPartition(p.Root)
	if root == nil {
		return nil
	}
	return &Predicate{Root: root, Table: p.Table, Env: p.Env, SQL: Summary(root)}
}

func followsOfPartition(e Expr) Expr {
	if ofPartition(e) {
		return e
	}
	var parts []Expr
	switch e := e.(type) {
	case *And:
		for _, a := range e.Args {
			if part := followsOfPartition(a); part != nil {
				parts = append(parts, part)
			}
		}
		if len(parts) > 0 {
			return AllOf(parts...)
		}
	case *Or:
		for _, a := range e.Args {
			part := followsOfPartition(a)
			if part == nil {
				return nil
			}
			parts = append(parts, part)
		}
		return AnyOf(parts...)
	}
	return nil
}

// ofPartition reports whether an expression has the same value for all rows of a file, and the partition determines it.
func ofPartition(e Expr) bool {
	return !usesDataColumn(e) && deterministic(e)
}

// usesDataColumn reports whether a bound expression uses a column other than the partition columns.
func usesDataColumn(e Expr) bool {
	switch e := e.(type) {
	case *Column:
		return !e.Col.Partition
	case *Opaque:
		return slices.ContainsFunc(e.Columns, func(c *schema.Column) bool { return !c.Partition })
	}
	return anyChild(e, usesDataColumn)
}

// Conjuncts returns the top-level conjuncts of an expression. If the expression is not an AND, it is the only conjunct.
func Conjuncts(e Expr) []Expr { return appendConjuncts(nil, e) }

func appendConjuncts(list []Expr, e Expr) []Expr {
	and, ok := e.(*And)
	if !ok {
		return append(list, e)
	}
	list = slices.Grow(list, len(and.Args))
	for _, a := range and.Args {
		list = appendConjuncts(list, a)
	}
	return list
}
