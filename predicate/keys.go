package predicate

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
)

// Programs write long lists of keys in several ways: id IN (…), id = 1 OR id = 2 …, (a = 1 AND b = 2) OR …, and
// (a, b) IN (…). Binding sorts such keys, so that a row or a file needs a search, and not a pass over the list.

// shortList is the largest number of keys that are compared one by one.
const shortList = 100

// Keys are the sorted alternatives of an [Or] in which each alternative compares the same columns with constants.
type Keys struct {
	Columns []*Column
	// NullSafe is set if the comparisons are <=>, so that the Or is never NULL. Otherwise they are =.
	NullSafe bool
	batch    *Batch // no value is NULL
}

// Keys returns the alternatives in sorted form, or nil if binding has not sorted them.
func (e *Or) Keys() *Keys { return e.keys }

// Batch returns the keys as a bound batch, which has the same result as the Or for every row.
func (k *Keys) Batch() *Batch { return k.batch }

// In returns the condition that column i has a value that some key has for it. It is TRUE if the Or is TRUE.
func (k *Keys) In(i int) Expr { return k.batch.terms[i].list(k.Columns[i]) }

// Any reports whether some key is within a range in each column. place returns a negative number if v is below the
// range of the column, a positive number if it is above, and otherwise 0.
func (k *Keys) Any(place func(column int, v Value) int) bool {
	ranges := make([]boxes.Range, len(k.Columns))
	for i, t := range k.batch.terms {
		first := sort.Search(t.values.Len(), func(code int) bool { return place(i, t.value(int32(code))) >= 0 })
		end := sort.Search(t.values.Len(), func(code int) bool { return place(i, t.value(int32(code))) > 0 })
		ranges[i] = boxes.Range{First: int32(first), End: int32(end)}
	}
	return k.batch.index.Any(ranges)
}

// sortKeys returns keys that have the same columns and the same operator in sorted form.
func sortKeys(keys []key) *Keys {
	first := keys[0]
	var operands []Expr
	var terms []term
	for i, c := range first.columns {
		values := boxes.Builder{Expected: len(keys)}
		for _, k := range keys {
			addValue(&values, &k.values[i])
		}
		operands = append(operands, c)
		terms = append(terms, term{op: first.op, typ: c.Type(), values: values.Column()})
	}
	batch := newBatch(operands, terms)
	batch.makeIndex()
	return &Keys{Columns: first.columns, NullSafe: first.op == NullSafe, batch: batch}
}

// A key is an expression that compares different columns with constants, by one operator.
type key struct {
	expr    Expr
	op      CompareOp
	columns []*Column // sorted by path
	values  []Value
}

// keyOf returns false unless e is such a comparison, or an AND of them.
func keyOf(e Expr) (key, bool) {
	var parts []*Compare
	for _, conjunct := range Conjuncts(e) {
		c, ok := conjunct.(*Compare)
		if !ok {
			return key{}, false
		}
		column, isColumn := c.L.(*Column)
		v, isConstant := literalAt([]Expr{c.R}, 0)
		if !isColumn || !isConstant || !Comparable(v.Type) || v.Type != column.Type() {
			return key{}, false
		}
		parts = append(parts, c)
	}
	slices.SortFunc(parts, func(a, b *Compare) int {
		return slices.Compare(a.L.(*Column).Col.Path, b.L.(*Column).Col.Path)
	})
	k := key{expr: e, op: parts[0].Op}
	for i, c := range parts {
		if c.Op != k.op || i > 0 && c.L.(*Column).Col == k.columns[i-1].Col {
			return key{}, false
		}
		k.columns, k.values = append(k.columns, c.L.(*Column)), append(k.values, c.R.(*Literal).Value)
	}
	return k, true
}

// gather replaces each long list of keys with the same operator and columns by one expression. join returns that
// expression, or nil to keep the keys. The new expressions come first, which is harmless because they never fail.
func gather(args []Expr, join func(keys []key) Expr) []Expr {
	if len(args) <= shortList {
		return args
	}
	var lists [][]key
	byShape := map[string]int{}
	for _, a := range args {
		k, ok := keyOf(a)
		if !ok {
			continue
		}
		shape := []byte{byte(k.op)}
		for _, c := range k.columns {
			shape = fmt.Appendf(shape, "%p", c.Col)
		}
		i, ok := byShape[string(shape)]
		if !ok {
			i, byShape[string(shape)], lists = len(lists), len(lists), append(lists, nil)
		}
		lists[i] = append(lists[i], k)
	}
	var out []Expr
	replaced := map[Expr]bool{}
	for _, keys := range lists {
		if len(keys) <= shortList {
			continue
		}
		if joined := join(keys); joined != nil {
			out = append(out, joined)
			for _, k := range keys {
				replaced[k.expr] = true
			}
		}
	}
	for _, a := range args {
		if !replaced[a] {
			out = append(out, a)
		}
	}
	return out
}

// anyOf returns the OR of bound operands, with long lists of keys sorted. The result has the same value for every row.
func (b *binder) anyOf(args []Expr) Expr {
	return AnyOf(gather(args, func(keys []key) Expr {
		switch first := keys[0]; {
		case first.op == EQ && len(first.columns) == 1:
			return b.inKeys(keys)
		case first.op != EQ && first.op != NullSafe:
			return nil
		}
		or := &Or{keys: sortKeys(keys)}
		for _, k := range keys {
			or.Args = append(or.Args, k.expr)
		}
		return or
	})...)
}

// allOf returns the AND of bound operands, with id <> 1 AND id <> 2 … as NOT IN. The result has the same value for
// every row.
func (b *binder) allOf(args []Expr) Expr {
	return AllOf(gather(args, func(keys []key) Expr {
		if keys[0].op != NE || len(keys[0].columns) > 1 {
			return nil
		}
		return &Not{X: b.inKeys(keys)}
	})...)
}

// inKeys returns the IN for keys of one column.
func (b *binder) inKeys(keys []key) Expr {
	list := make([]Expr, len(keys))
	for i, k := range keys {
		list[i] = &Literal{Value: k.values[0]}
	}
	return b.simplifyIn(keys[0].columns[0], list)
}

// inConstants returns x IN (list) for literals of a comparable type. It sorts a copy of a long list.
func inConstants(x Expr, list []Expr) *In {
	in := &In{X: x, List: list}
	if len(list) <= shortList {
		return in
	}
	in.sorted = make([]*Literal, len(list))
	for i, e := range list {
		in.sorted[i] = e.(*Literal)
	}
	slices.SortFunc(in.sorted, func(a, b *Literal) int { return nullsFirst(a.Value, b.Value) })
	return in
}

func nullsFirst(a, b Value) int {
	if a.Null || b.Null {
		return cmp.Compare(BoolOf(b.Null).I, BoolOf(a.Null).I)
	}
	return a.Compare(b)
}

// search evaluates an IN with a sorted list for a value that is not NULL.
func (e *In) search(x Value) Value {
	_, found := slices.BinarySearchFunc(e.sorted, x, func(l *Literal, x Value) int { return nullsFirst(l.Value, x) })
	if !found && e.sorted[0].Value.Null {
		return NullOf(booleanType)
	}
	return BoolOf(found)
}

// sortedKeys reports whether e is an Or with Keys. Rewrites leave it whole, so that it keeps them.
func sortedKeys(e Expr) bool {
	or, ok := e.(*Or)
	return ok && or.keys != nil
}
