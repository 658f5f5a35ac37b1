package predicate

import (
	"reflect"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// A literal takes about a hundred bytes, and each step of binding and planning copies it. So a very long IN list
// becomes a batch with one term, which has the same value for every row, and the same text except for the order.

// newList returns x IN (values) as a batch. No value may be NULL.
func newList(x Expr, t schema.Type, values *boxes.Builder) *Batch {
	list := newBatch([]Expr{x}, []term{{op: EQ, typ: t, values: values.Set()}})
	list.isList = true
	return list
}

// Members returns the constants of the IN list that a bound batch stands for, in the type of its only child. It leaves
// out values that the type doesn't have, and returns nil for other batches.
func (e *Batch) Members() (members []Expr) {
	if !e.isList {
		return nil
	}
	t := e.terms[0]
	for code := range int32(t.values.Len()) {
		member := &Literal{Value: t.value(code)}
		if setExactly(&member.Value, member, e.operands[0].Type()) {
			members = append(members, member)
		}
	}
	return members
}

// packList binds x IN (members) as a batch. It returns nil unless x is a column, and the members are very many
// constants of its type. Shorter lists stay as they are, because they prove more together with other conjuncts.
func packList(x Expr, members []Expr) Expr {
	if _, ok := x.(*Column); !ok || len(members) <= maxListedValues || !Comparable(x.Type()) {
		return nil
	}
	values := boxes.Builder{Expected: len(members)}
	nulls := 0
	var v Value
	for _, member := range members {
		switch {
		case setExactly(&v, member, x.Type()):
			addValue(&values, &v)
		case isNullLiteral(member) && member.Type().Kind == schema.Void:
			nulls++
		default:
			return nil
		}
	}
	if nulls == len(members) {
		return nil
	}
	list := newList(x, x.Type(), &values)
	list.makeIndex()
	if nulls > 0 {
		return AnyOf(list, nullBoolean())
	}
	return list
}

// WithLists is like [Statement.With], but a long slice of integers or strings for `column IN (?)` becomes a [Batch].
// That takes a few bytes for each value.
func (s *Statement) WithLists(args []any, table *schema.Table) (Expr, error) {
	for i, arg := range args {
		slice := reflect.ValueOf(arg)
		if slice.Kind() != reflect.Slice || slice.Len() <= maxExactRows || table == nil {
			continue
		}
		if list := s.packSlice(i, slice, table); list != nil {
			args = slices.Clone(args)
			args[i] = packedSlice{list}
		}
	}
	return s.With(args, table)
}

// A packedSlice is an argument of [Statement.With] that replaces the whole IN around its parameter.
type packedSlice struct{ in *Batch }

// packSlice returns the IN whose only member is a parameter, with the values of a slice. It returns nil if there is no
// such IN, or if the values need a conversion.
func (s *Statement) packSlice(parameter int, slice reflect.Value, table *schema.Table) *Batch {
	x := s.listedBy(s.tree, parameter)
	if x == nil {
		return nil
	}
	column := boundColumn(x, table)
	if column == nil || comparesElsewhere(s.tree, x, column, table) {
		return nil
	}
	values := boxes.Builder{Expected: slice.Len()}
	for i := range slice.Len() {
		element := slice.Index(i)
		if element.Kind() == reflect.Interface {
			element = element.Elem()
		}
		switch {
		case !element.IsValid() || !slices.Contains(packedTypes, element.Type()):
			return nil
		case element.CanInt() && integral(column.Type.Kind):
			values.AddNumber(element.Int())
		case element.Kind() == reflect.String && column.Type == stringType:
			values.AddText(element.String())
		default:
			return nil
		}
	}
	if column.Type == stringType {
		return newList(x, stringType, &values)
	}
	return newList(x, longType, &values)
}

// packedTypes have no methods that could give their values another meaning.
var packedTypes = []reflect.Type{
	reflect.TypeFor[int64](), reflect.TypeFor[string](), reflect.TypeFor[int](), reflect.TypeFor[int32](),
}

// listedBy returns x if e has x IN (parameter) below nothing but AND and OR, and otherwise nil.
func (s *Statement) listedBy(e Expr, parameter int) Expr {
	switch e := e.(type) {
	case *In:
		if i, ok := s.holes[e.List[0]]; ok && i == parameter && len(e.List) == 1 {
			return e.X
		}
	case *And, *Or:
		for _, child := range e.Children() {
			if x := s.listedBy(child, parameter); x != nil {
				return x
			}
		}
	}
	return nil
}

// boundColumn returns the column that a parsed expression names. It returns nil for a char column, which is padded.
func boundColumn(e Expr, table *schema.Table) *schema.Column {
	if _, ok := e.(*Column); !ok {
		return nil
	}
	bound, _ := BindValue(e, table, Env{}) // binding the whole filter reports an error
	if c, ok := bound.(*Column); ok {
		return c.Col
	}
	return nil
}

// comparesElsewhere reports whether e uses the value of a column in another place than x. Both together may then prove
// more than a batch does.
func comparesElsewhere(e, x Expr, column *schema.Column, table *schema.Table) bool {
	if tested, _ := nullTest(e); e == x || tested != nil {
		return false
	}
	return boundColumn(e, table) == column ||
		anyChild(e, func(child Expr) bool { return comparesElsewhere(child, x, column, table) })
}
