package rewrite

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// exactly returns a value as one of another type, or an error if that would lose anything. As in an append, the
// fields of structs correspond by name, and those that the value lacks are NULL.
func exactly(v predicate.Value, to schema.Type, env *predicate.Env) (predicate.Value, error) {
	switch {
	case v.Null:
		return predicate.NullOf(to), nil
	case v.Type.Kind.Container() || to.Kind.Container():
		if err := checkShape(v, to); err != nil {
			return v, err
		}
		return rebuild(v, to, func(_ string, part predicate.Value, to schema.Type) (predicate.Value, error) {
			return exactly(part, to, env)
		})
	case v.Type == to:
		return v, nil
	}
	if err := checkUnit(v.Type, to); err != nil {
		return v, err
	}
	converted, err := predicate.CastValue(v, to, env)
	if err != nil {
		return v, err
	}
	back, err := predicate.CastValue(converted, v.Type, env)
	if err != nil || back.Compare(v) != 0 || saturated(v, converted) {
		return v, fmt.Errorf("%s would become %s, which is not the same: choose another type, or give an "+
			"expression for the new value", v.SQL(), converted.SQL())
	}
	return converted, nil
}

// exactCast returns [exactly] as a bound expression. It is opaque for each value that exactly might refuse. It is built
// by hand, so that no rewrite of the binder can drop the check.
func exactCast(x predicate.Expr, to schema.Type) predicate.Expr {
	from := x.Type()
	switch {
	case !predicate.Comparable(from) || !predicate.Comparable(to) || checkUnit(from, to) != nil:
		return undecided(to)
	case from == to:
		return x
	}
	converted := &predicate.Cast{X: x, To: to}
	back := &predicate.Cast{X: converted, To: from}
	var same predicate.Expr = &predicate.Compare{Op: predicate.NullSafe, L: back, R: x}
	if greatest, ok := saturating[from.Kind]; ok && isFloat(to) {
		limit := &predicate.Literal{Value: predicate.IntOf(from.Kind, greatest)}
		atLimit := &predicate.Compare{Op: predicate.NullSafe, L: x, R: limit}
		same = &predicate.And{Args: []predicate.Expr{same, &predicate.Not{X: atLimit}}}
	}
	return &predicate.Case{Whens: []predicate.When{{If: same, Then: converted}}, Else: undecided(to), Typ: to}
}

// saturating has the only integers for which [saturated] can be true after a cast there and back has succeeded.
var saturating = map[schema.Kind]int64{schema.Integer: math.MaxInt32, schema.Long: math.MaxInt64}

// undecided returns an expression that leaves every row to the scalar code.
func undecided(t schema.Type) predicate.Expr {
	return &predicate.Opaque{Reason: "the value is converted by itself", Typ: t}
}

// checkShape returns an error unless each part of a nested value has a place of its own in a type.
func checkShape(v predicate.Value, to schema.Type) error {
	if v.Type.Kind != to.Kind {
		return fmt.Errorf("%s can't become %s", v.Type, to)
	}
	if to.Kind != schema.Struct {
		return nil
	}
	for i, f := range v.Type.Nested.Fields {
		switch name := schema.QuoteName(f.Name); {
		case indexOf(v.Type.Nested.Fields, f.Name) != i:
			return fmt.Errorf("%s has the field %s twice", v.Type, name)
		case indexOf(to.Nested.Fields, f.Name) < 0 && f.Type.Kind != schema.Void:
			return fmt.Errorf("%s has no field %s: name the fields, as in named_struct('a', 1, 'b', 2)", to, name)
		}
	}
	return nil
}

func isInteger(t schema.Type) bool { return t.Kind >= schema.Byte && t.Kind <= schema.Long }
func isFloat(t schema.Type) bool   { return t.Kind == schema.Float || t.Kind == schema.Double }
func isNumber(t schema.Type) bool  { return t.Kind >= schema.Boolean && t.Kind <= schema.Decimal }
func isTime(t schema.Type) bool    { return t.Kind >= schema.Date && t.Kind <= schema.TimestampNTZ }

// checkUnit refuses conversions between numbers and times. A cast would take the number for seconds, unasked.
func checkUnit(from, to schema.Type) error {
	if isNumber(from) && isTime(to) || isTime(from) && isNumber(to) {
		return fmt.Errorf("%s can't become %s without a unit: give an expression for the new value, such as "+
			"timestamp_millis(x) or unix_millis(x)", from, to)
	}
	return nil
}

// saturated reports whether an integer was rounded to a float. The way back doesn't always show that: the greatest
// bigint becomes 2^63, and a cast turns 2^63 into the greatest bigint.
func saturated(v, converted predicate.Value) bool {
	if !isInteger(v.Type) || !isFloat(converted.Type) {
		return false
	}
	return big.NewFloat(converted.F).Cmp(new(big.Float).SetInt64(v.I)) != 0
}

// withPart returns v as a value of type to, in which the part at a path is replaced. A part of NULL stays absent.
func withPart(v predicate.Value, to schema.Type, path []string, part predicate.Value) predicate.Value {
	switch {
	case len(path) == 0:
		return part
	case v.Null:
		return predicate.NullOf(to)
	}
	replace := func(name string, old predicate.Value, to schema.Type) (predicate.Value, error) {
		if name != path[0] {
			return old, nil
		}
		return withPart(old, to, path[1:], part), nil
	}
	rebuilt, _ := rebuild(v, to, replace) // replace doesn't fail
	return rebuilt
}

// rebuild returns a struct, an array or a map of type to, whose parts change makes of those of v. Fields correspond by
// name, and those that v lacks are NULL.
func rebuild(
	v predicate.Value, to schema.Type,
	change func(name string, part predicate.Value, to schema.Type) (predicate.Value, error),
) (_ predicate.Value, err error) {
	if to.Kind == schema.Struct {
		fields := make([]predicate.Value, len(to.Nested.Fields))
		for i, f := range to.Nested.Fields {
			old := predicate.NullOf(f.Type)
			if at := indexOf(v.Type.Nested.Fields, f.Name); at >= 0 {
				old = v.At(at)
			}
			if fields[i], err = change(f.Name, old, f.Type); err != nil {
				return v, err
			}
		}
		return predicate.StructOf(to, indexInto(fields)), nil
	}
	all := func(name string, at func(int) predicate.Value, to schema.Type) (func(int) predicate.Value, error) {
		parts := make([]predicate.Value, v.Len())
		for i := range parts {
			if parts[i], err = change(name, at(i), to); err != nil {
				return nil, err
			}
		}
		return indexInto(parts), nil
	}
	if to.Kind == schema.Array {
		elements, err := all("element", v.At, to.Nested.Elem)
		return predicate.ArrayOf(to, v.Len(), elements), err
	}
	keys, err := all("key", v.Key, to.Nested.Key)
	if err != nil {
		return v, err
	}
	values, err := all("value", v.At, to.Nested.Elem)
	return predicate.MapOf(to, v.Len(), keys, values), err
}

func indexInto(list []predicate.Value) func(int) predicate.Value {
	return func(i int) predicate.Value { return list[i] }
}

func indexOf(fields []*schema.Field, name string) int {
	return slices.IndexFunc(fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}

// typeAt returns the type at a path that exists.
func typeAt(t schema.Type, path []string) schema.Type {
	for _, name := range path {
		switch {
		case t.Kind == schema.Struct:
			t = t.Nested.Fields[indexOf(t.Nested.Fields, name)].Type
		case name == "key":
			t = t.Nested.Key
		default:
			t = t.Nested.Elem
		}
	}
	return t
}
