package predicate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// widerType returns the type to which values of two types are cast when they are compared or combined
// (AnsiTypeCoercion.findWiderTypeForTwo). It returns false if there is none.
func widerType(a, b schema.Type) (schema.Type, bool) {
	switch {
	case a == b || a.Equal(b):
		return a, true
	case a.Kind == schema.Void:
		return b, true
	case b.Kind == schema.Void:
		return a, true
	case a.Kind == schema.Unknown || b.Kind == schema.Unknown:
		return schema.Type{Kind: schema.Unknown, Nested: &schema.Nested{}}, true // can't be decided for an unknown type
	case numeric(a.Kind) && numeric(b.Kind):
		return widerNumeric(a, b), true
	case datetime(a.Kind) && datetime(b.Kind):
		// The order of widening is date, timestamp_ntz, timestamp.
		if a.Kind == schema.Timestamp || b.Kind == schema.Timestamp {
			return schema.Type{Kind: schema.Timestamp}, true
		}
		return schema.Type{Kind: schema.TimestampNTZ}, true
	case a.Kind == schema.String && b.Kind == schema.String:
		return schema.Type{}, false // the collations differ
	case a.Kind == schema.String:
		return widerThanString(b)
	case b.Kind == schema.String:
		return widerThanString(a)
	case a.Kind == schema.Interval && b.Kind == schema.Interval:
		return widerInterval(a, b)
	case a.Kind == b.Kind && a.Kind == schema.Array:
		elem, ok := widerType(a.Nested.Elem, b.Nested.Elem)
		return schema.Type{Kind: schema.Array, Nested: &schema.Nested{Elem: elem}}, ok
	case a.Kind == b.Kind && a.Kind == schema.Map:
		key, okKey := widerType(a.Nested.Key, b.Nested.Key)
		elem, okElem := widerType(a.Nested.Elem, b.Nested.Elem)
		return schema.Type{Kind: schema.Map, Nested: &schema.Nested{Key: key, Elem: elem}}, okKey && okElem
	case a.Kind == b.Kind && a.Kind == schema.Struct:
		return widerStruct(a, b)
	}
	return schema.Type{}, false
}

// widerStruct finds a common type for each field. The field names must match in any letter case
// (TypeCoercion.findTypeForComplex). Structs whose field types are equal can be compared regardless of the names.
func widerStruct(a, b schema.Type) (schema.Type, bool) {
	if len(a.Nested.Fields) != len(b.Nested.Fields) {
		return schema.Type{}, false
	}
	fields := make([]*schema.Field, len(a.Nested.Fields))
	renamed, cast := false, false
	for i, f := range a.Nested.Fields {
		g := b.Nested.Fields[i]
		t, ok := widerType(f.Type, g.Type)
		if !ok {
			return schema.Type{}, false
		}
		renamed = renamed || !strings.EqualFold(f.Name, g.Name)
		cast = cast || !t.Equal(f.Type) || !t.Equal(g.Type)
		fields[i] = &schema.Field{Name: f.Name, PhysicalName: f.PhysicalName, Type: t, Nullable: true}
	}
	return schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}, !renamed || !cast
}

// widerThanString returns the type to which a string next to a value of type t is cast
// (AnsiTypeCoercion.findWiderTypeForString).
func widerThanString(t schema.Type) (schema.Type, bool) {
	switch {
	case integral(t.Kind):
		return longType, true
	case numeric(t.Kind):
		return doubleType, true
	case t.Kind == schema.Boolean || t.Kind == schema.Binary || datetime(t.Kind):
		return t, true
	}
	return schema.Type{}, false
}

func widerNumeric(a, b schema.Type) schema.Type {
	switch {
	case a.Kind == schema.Decimal && b.Kind == schema.Decimal:
		return widerDecimal(a, b)
	case a.Kind == schema.Decimal && integral(b.Kind):
		return widerDecimal(a, decimalOfKind(b.Kind))
	case b.Kind == schema.Decimal && integral(a.Kind):
		return widerDecimal(decimalOfKind(a.Kind), b)
	case integral(a.Kind) && integral(b.Kind), a.Kind == b.Kind:
		return schema.Type{Kind: max(a.Kind, b.Kind)}
	}
	// A float next to another type becomes a double, because a float would lose digits of an integer or a decimal.
	return doubleType
}

// widerTypeOf returns the type to which values of several types are cast (AnsiTypeCoercion.findWiderCommonType). The
// order of the types matters if they include strings.
func widerTypeOf(types []schema.Type) (schema.Type, bool) {
	out := schema.Type{Kind: schema.Void}
	for _, t := range types {
		var ok bool
		if out, ok = widerType(out, t); !ok {
			return schema.Type{}, false
		}
	}
	return out, true
}

// renamesFields reports whether a cast of some values to their common type would give a field of a struct another name.
// Such values can be compared. They can't be mixed in one result, in which each field would get the values of another
// (TypeCoercion.haveSameType).
func renamesFields(values []Expr, common schema.Type) bool {
	return slices.ContainsFunc(values, func(e Expr) bool { return namesDiffer(e.Type(), common) })
}

func namesDiffer(a, b schema.Type) bool {
	if a.Kind != b.Kind || !a.Kind.Container() {
		return false
	}
	for i, f := range a.Nested.Fields {
		g := b.Nested.Fields[i]
		if !strings.EqualFold(f.Name, g.Name) || namesDiffer(f.Type, g.Type) {
			return true
		}
	}
	return namesDiffer(a.Nested.Key, b.Nested.Key) || namesDiffer(a.Nested.Elem, b.Nested.Elem)
}

// Collations.

// binaryCollation stands for the default collation if strings are present, as opposed to "".
const binaryCollation = "UTF8_BINARY"

// These are the precedence levels of collations, from low to high (CollationTypeCoercion).
const (
	collationDefault  = iota // literals, and expressions of them
	collationImplicit        // columns, and expressions of them
	collationExplicit        // set by COLLATE
)

func collationStrength(e Expr) int {
	switch e := e.(type) {
	case *Literal, *Opaque:
		return collationDefault
	case *Column:
		return collationImplicit
	case *Call:
		if e.Name == "collate" {
			return collationExplicit
		}
	case *Cast:
		return collationImplicit
	}
	strength := collationDefault
	for _, c := range e.Children() {
		if c.Type().Kind == schema.String {
			strength = max(strength, min(collationStrength(c), collationImplicit))
		}
	}
	return strength
}

// collations returns the common collation of the strings in the list. It is binaryCollation for the default collation,
// and "" if the list has no strings.
func collations(list ...Expr) (string, error) {
	strongest, name := -1, ""
	for _, e := range list {
		if e.Type().Kind != schema.String {
			continue
		}
		own := cmp.Or(e.Type().Collation, binaryCollation)
		switch strength := collationStrength(e); {
		case strength > strongest:
			strongest, name = strength, own
		case strength < strongest || own == name:
		case strength == collationExplicit:
			return "", bindError("COLLATION_MISMATCH.EXPLICIT", "the collations %s and %s meet", name, own)
		case strength == collationImplicit:
			return "", bindError("INDETERMINATE_COLLATION_IN_EXPRESSION",
				"the collations %s and %s meet, and neither is stated by COLLATE", name, own)
		default:
			name = max(name, own)
		}
	}
	return name, nil
}

// uniformCollation rejects strings of different collations, including constants, unless COLLATE sets one. It checks the
// arguments of BETWEEN and nullif, which Spark expands before it resolves collations.
func uniformCollation(list []Expr) error {
	names := map[string]bool{}
	for _, e := range list {
		if e.Type().Kind != schema.String {
			continue
		}
		if collationStrength(e) == collationExplicit {
			return nil
		}
		names[e.Type().Collation] = true
	}
	if len(names) > 1 {
		return bindError("INDETERMINATE_COLLATION_IN_EXPRESSION",
			"strings of different collations meet, and none is stated by COLLATE")
	}
	return nil
}

// collate binds x COLLATE name.
func (b *binder) collate(e *Call) (Expr, error) {
	x, err := b.bind(e.Args[0])
	if err != nil {
		return nil, err
	}
	name, ok := e.Args[1].(*Literal)
	if !ok || name.Value.Type.Kind != schema.String {
		return nil, bindError("DATATYPE_MISMATCH.NON_FOLDABLE_INPUT", "a collation is named by a constant")
	}
	collation := strings.ToUpper(name.Value.S)
	if !knownCollation(collation) {
		return nil, bindError("COLLATION_INVALID_NAME", "there is no collation %s", quoteName(name.Value.S))
	}
	switch x.Type().Kind {
	case schema.String:
	case schema.Void:
		x = b.cast(x, stringType)
	case schema.Invalid:
		return x, nil
	default:
		return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
			"COLLATE takes a string, but %s is %s", x, x.Type())
	}
	if collation == binaryCollation {
		collation = ""
	}
	return &Call{
		Name: "collate", Args: []Expr{x, name}, Fn: collateFunction,
		Typ: schema.Type{Kind: schema.String, Collation: collation},
	}, nil
}

var collateFunction = &Function{
	Name: "collate", NullIn: true,
	Eval: func(_ *Env, args []Value, result schema.Type) (Value, error) {
		return Value{Type: result, S: args[0].S}, nil
	},
}

// knownCollation reports whether a name has the form of a Spark collation: UTF8_BINARY, UTF8_LCASE, UNICODE or a
// locale, with optional modifiers.
func knownCollation(name string) bool {
	name = strings.TrimSuffix(name, "_RTRIM")
	switch name {
	case "UTF8_BINARY", "UTF8_LCASE":
		return true
	}
	for {
		trimmed := name
		for _, modifier := range []string{"_CI", "_CS", "_AI", "_AS"} {
			trimmed = strings.TrimSuffix(trimmed, modifier)
		}
		if trimmed == name {
			break
		}
		name = trimmed
	}
	if name == "UNICODE" {
		return true
	}
	// A locale consists of a language (2 or 3 letters), a script (4) and a country (2 or 3).
	for i, part := range strings.Split(name, "_") {
		if n := len(part); i == 0 && n != 2 && n != 3 || i > 0 && (n < 2 || n > 4) || i > 2 {
			return false
		}
	}
	return true
}
