package predicate

import (
	"cmp"
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// This file has the functions that construct arrays, maps and structs. Rows in parentheses are compared field by field,
// so that statistics can prove something about them: (a, b) = (1, 2), (a, b) IN ((1, 2), (3, 4)).

var nestedFunctions = []Function{
	{Name: "struct", present: true, Eval: makeList, resolve: constructs(func(args []Expr) (schema.Type, error) {
		return structOf(fieldNames(args), args), nil
	})},
	{Name: "named_struct", present: true, Eval: makeNamed, resolve: constructs(func(args []Expr) (schema.Type, error) {
		if len(args)%2 != 0 {
			return schema.Type{}, bindError("WRONG_NUM_ARGS.WITHOUT_SUGGESTION",
				"named_struct takes pairs of a name and a value, not %d arguments", len(args))
		}
		var names []string
		var values []Expr
		for i := 0; i < len(args); i += 2 {
			name, ok := literalAt(args, i)
			if !ok || name.Type.Kind != schema.String {
				return schema.Type{}, bindError("DATATYPE_MISMATCH.CREATE_NAMED_STRUCT_WITHOUT_FOLDABLE_STRING",
					"the field name %s is not a constant string", args[i])
			}
			names, values = append(names, name.S), append(values, args[i+1])
		}
		return structOf(names, values), nil
	})},
	{Name: "array", present: true, Eval: makeList, resolve: constructs(func(args []Expr) (schema.Type, error) {
		elem, err := elementOf("array", args)
		return arrayType(elem), err
	})},
	{Name: "map", present: true, Eval: makeMap, resolve: constructs(func(args []Expr) (schema.Type, error) {
		if len(args)%2 != 0 {
			return schema.Type{}, bindError("WRONG_NUM_ARGS.WITHOUT_SUGGESTION",
				"map takes pairs of a key and a value, not %d arguments", len(args))
		}
		var sides [2][]Expr
		for i, a := range args {
			sides[i%2] = append(sides[i%2], a)
		}
		key, err := elementOf("map", sides[0])
		if err != nil {
			return schema.Type{}, err
		}
		elem, err := elementOf("map", sides[1])
		return schema.Type{Kind: schema.Map, Nested: &schema.Nested{Key: key, Elem: elem}}, err
	})},
}

// constructs returns the resolver of a function that constructs a value of the type that result returns.
func constructs(result func(args []Expr) (schema.Type, error)) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if slices.ContainsFunc(args, untyped) {
			return nil, schema.Type{}, &UnsupportedError{Reason: "one of its values is not known"}
		}
		t, err := result(args)
		if err != nil {
			return nil, schema.Type{}, err
		}
		if t.Kind == schema.Struct {
			return nil, t, nil
		}
		params := slices.Repeat([]schema.Type{t.Nested.Elem}, len(args))
		for i := 0; t.Kind == schema.Map && i < len(args); i += 2 {
			params[i] = t.Nested.Key
		}
		return params, t, nil
	}
}

func makeList(_ *Env, a []Value, t schema.Type) (Value, error) { return listOf(t, a), nil }

func makeNamed(_ *Env, a []Value, t schema.Type) (Value, error) {
	return StructOf(t, func(i int) Value { return a[2*i+1] }), nil
}

func makeMap(_ *Env, a []Value, t schema.Type) (Value, error) {
	m := MapOf(t, len(a)/2, func(i int) Value { return a[2*i] }, func(i int) Value { return a[2*i+1] })
	for i := range m.Len() {
		if m.Key(i).Null {
			return Value{}, &EvalError{Class: "NULL_MAP_KEY", Message: "the key of a map is NULL"}
		}
		switch earlier, err := find(i, m.Key, m.Key(i)); {
		case err != nil:
			return Value{}, err
		case earlier >= 0:
			return Value{}, &EvalError{Class: "DUPLICATED_MAP_KEY", Message: "a map has a key twice"}
		}
	}
	return m, nil
}

func structOf(names []string, values []Expr) schema.Type {
	fields := make([]*schema.Field, len(values))
	for i, v := range values {
		fields[i] = &schema.Field{Name: names[i], PhysicalName: names[i], Type: v.Type(), Nullable: true}
	}
	return schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}
}

// elementOf returns the type to which the elements of an array, or the keys or values of a map, are cast.
func elementOf(function string, list []Expr) (schema.Type, error) {
	types := make([]schema.Type, len(list))
	for i, e := range list {
		types[i] = e.Type()
	}
	t, ok := widerTypeOf(types)
	if !ok && slices.ContainsFunc(types, func(t schema.Type) bool { return t.Collation != "" }) {
		return t, &UnsupportedError{Reason: "its strings have different collations"}
	}
	if !ok || renamesFields(list, t) {
		return t, bindError("DATATYPE_MISMATCH.DATA_DIFF_TYPES", "the values in %s are of different types", function)
	}
	return t, nil
}

// partsOf returns the values from which struct, named_struct or array constructs its result. For map, it returns keys
// and values alternately. For other expressions, it returns nil.
func partsOf(e Expr) []Expr {
	call, ok := e.(*Call)
	if !ok {
		return nil
	}
	switch args := call.Args; call.Name {
	case "struct", "array", "map":
		return args
	case "named_struct":
		var values []Expr
		for i := 1; i < len(args); i += 2 {
			values = append(values, args[i])
		}
		return values
	}
	return nil
}

// fieldsOf returns the fields of a struct that the expression constructs, cast to the field types of to. It returns
// false for other structs. A constructed struct is never NULL.
func (b *binder) fieldsOf(e Expr, to schema.Type) ([]Expr, bool) {
	parts := partsOf(e)
	if e.Type().Kind != schema.Struct || len(parts) == 0 {
		return nil, false
	}
	fields := make([]Expr, len(parts))
	for i, f := range parts {
		fields[i] = b.cast(f, to.Nested.Fields[i].Type)
	}
	return fields, true
}

// element returns an element of an array or a map that the expression constructs, like Spark's SimplifyExtractValueOps.
// t is the type of the element. It returns nil if that is not possible.
func (b *binder) element(x, i Expr, t schema.Type) (Expr, error) {
	parts := partsOf(x)
	switch index, isNumber := integerAt([]Expr{i}, 0); {
	case parts == nil:
		return nil, nil
	case x.Type().Kind == schema.Array:
		if !isNumber || index < 0 || index >= int64(len(parts)) {
			return nil, nil
		}
		return b.cast(parts[index], t), nil
	}
	c, key := &Case{Typ: t}, x.Type().Nested.Key
	i = b.cast(i, key)
	for at := 0; at < len(parts); at += 2 {
		if err := b.repeat(i); err != nil {
			return nil, err
		}
		same, err := b.compareTyped(EQ, b.cast(parts[at], key), i)
		if err != nil {
			return nil, err
		}
		c.Whens = append(c.Whens, When{If: b.fold(same), Then: b.cast(parts[at+1], t)})
	}
	return simplifyCase(c), nil
}

// compareFields compares structs field by field. In Spark's order of structs, NULL equals NULL and is less than any
// other value, so the result is never NULL. The fields must already have the same types.
func (b *binder) compareFields(op CompareOp, l, r []Expr) (Expr, error) {
	switch op {
	case GT, LE:
		l, r = r, l
	}
	same := make([]Expr, len(l))
	for i := range l {
		var err error
		if same[i], err = b.compareTyped(NullSafe, l[i], r[i]); err != nil {
			return nil, err
		}
	}
	switch op {
	case EQ, NullSafe:
		return AllOf(same...), nil
	case NE:
		return &Not{X: AllOf(same...)}, nil
	}
	less := make([]Expr, len(l))
	for i := range l {
		// Each alternative repeats the earlier fields, and tests its own for NULL twice.
		if err := cmp.Or(b.repeat(same[:i]...), b.repeat(l[i], l[i], r[i], r[i])); err != nil {
			return nil, err
		}
		below, err := b.compareTyped(LT, l[i], r[i])
		if err != nil {
			return nil, err
		}
		left, right := &IsNull{X: l[i]}, &IsNull{X: r[i]}
		below = &Or{Args: []Expr{
			&And{Args: []Expr{left, &Not{X: right}}},
			&And{Args: []Expr{&Not{X: left}, &Not{X: right}, below}},
		}}
		less[i] = AllOf(append(slices.Clone(same[:i]), below)...)
	}
	if op == LE || op == GE {
		return &Not{X: AnyOf(less...)}, nil
	}
	return AnyOf(less...), nil
}

// inRows binds x IN (list) for structs. It compares them as values of the common type. It returns false if x or a
// member of the list is not constructed in the expression itself.
func (b *binder) inRows(x Expr, list []Expr, common schema.Type) (Expr, bool, error) {
	fields, ok := b.fieldsOf(x, common)
	if !ok {
		return nil, false, nil
	}
	rows := make([][]Expr, len(list))
	for i, e := range list {
		if rows[i], ok = b.fieldsOf(e, common); !ok {
			return nil, false, nil
		}
	}
	b.copies.rows = max(b.copies.rows, len(rows))
	for range len(rows) + 1 {
		for _, f := range fields {
			if err := b.repeat(f); err != nil {
				return nil, false, err
			}
		}
	}
	// Also check each field against the values of its column in the list. That check is fast, and excludes most files.
	var all []Expr
	for i, f := range fields {
		column := make([]Expr, len(rows))
		for j, row := range rows {
			column[j] = row[i]
		}
		if !slices.ContainsFunc(column, func(e Expr) bool {
			return !isLiteral(e) || isNullLiteral(e) || !e.Type().Equal(f.Type())
		}) {
			all = append(all, &Not{X: &IsNull{X: f}}, b.simplifyIn(f, column))
		}
	}
	any := make([]Expr, len(rows))
	for i, row := range rows {
		var err error
		if any[i], err = b.compareFields(EQ, fields, row); err != nil {
			return nil, false, err
		}
	}
	found := b.anyOf(any)
	if sortedKeys(found) { // needs no other check, and stays one lookup below NOT
		return found, true, nil
	}
	return AllOf(append(all, found)...), true, nil
}
