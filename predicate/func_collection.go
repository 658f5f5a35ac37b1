package predicate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// This file has the functions that look inside arrays and maps. Statistics say nothing about their results: see
// [Call.AsOpaque].

var collectionAliases = map[string]string{"cardinality": "size"}

var collectionFunctions = []Function{
	// size is not NullIn, so that null counts never skip a file: without ANSI mode, the size of NULL is -1.
	{Name: "size", resolve: ofCollection(toInteger, schema.Array, schema.Map), Eval: pure(size)},
	{Name: "array_size", NullIn: true, resolve: ofCollection(toInteger, schema.Array), Eval: pure(size)},

	{Name: "element_at", NullIn: true, resolve: resolveElement, Eval: elementAt},
	{Name: "try_element_at", NullIn: true, resolve: resolveElement, Eval: nullBeyondEnds(elementAt)},
	{Name: "get", NullIn: true, resolve: checked(resolveElement, firstIsArray), Eval: nullBeyondEnds(subscript)},

	{Name: "array_contains", NullIn: true, resolve: withElement(toBoolean), Eval: arrayContains},
	{Name: "array_position", NullIn: true, resolve: withElement(toLong), Eval: arrayPosition},
	{Name: "array_remove", NullIn: true, resolve: withElement(asFirst), Eval: arrayRemove},
	{Name: "array_min", NullIn: true, resolve: ofCollection(toElement, schema.Array), Eval: extremeElement(-1)},
	{Name: "array_max", NullIn: true, resolve: ofCollection(toElement, schema.Array), Eval: extremeElement(1)},
	{Name: "array_compact", NullIn: true, resolve: ofCollection(asFirst, schema.Array), Eval: pure(arrayCompact)},
	{Name: "sort_array", NullIn: true, resolve: ofCollection(asFirst, schema.Array), Eval: sortArray},
	{Name: "array_join", NullIn: true, resolve: resolveJoin, Eval: arrayJoin},

	{Name: "array_distinct", NullIn: true, resolve: ofSets(asFirst, 1), Eval: pure(arrayUnion)},
	{Name: "array_union", NullIn: true, resolve: ofSets(asFirst, 2), Eval: pure(arrayUnion)},
	{Name: "array_intersect", NullIn: true, resolve: ofSets(asFirst, 2), Eval: pure(arrayIntersect)},
	{Name: "array_except", NullIn: true, resolve: ofSets(asFirst, 2), Eval: pure(arrayExcept)},
	{Name: "arrays_overlap", NullIn: true, resolve: ofSets(toBoolean, 2), Eval: pure(arraysOverlap)},

	{Name: "map_keys", NullIn: true, resolve: ofCollection(toKeys, schema.Map), Eval: mapKeys},
	{Name: "map_values", NullIn: true, resolve: ofCollection(toValues, schema.Map), Eval: mapValues},
	{Name: "map_contains_key", Rewrite: counted(2, 2, func(a []Expr) (Expr, error) {
		return &Call{Name: "array_contains", Args: []Expr{&Call{Name: "map_keys", Args: a[:1]}, a[1]}}, nil
	})},

	{Name: "split", NullIn: true, resolve: signature(toStrings, 1, aString, aString, anInteger),
		Eval: withPattern(usesMatchedText, splitByPattern)},
}

// These functions are x[i] and x.f. SQL has no names for them.
var (
	indexFunction = &Function{Name: indexName, NullIn: true, Eval: bounded(subscript)}
	fieldFunction = &Function{Name: fieldName, NullIn: true, Eval: bounded(fieldByName)}
)

// AsOpaque returns the call as statistics must see it, if it takes or returns an array, a map or a struct. Statistics
// have no bounds for their contents. For other calls, it returns nil.
func (e *Call) AsOpaque() *Opaque {
	container := func(x Expr) bool { return x.Type().Kind.Container() }
	if !container(e) && !slices.ContainsFunc(e.Args, container) {
		return nil
	}
	o := opaque(e, "what is inside arrays and maps has no statistics", e.Typ)
	o.Strict = strict(nil, e)
	return o
}

func toElement(params []schema.Type) schema.Type { return params[0].Nested.Elem }
func toKeys(params []schema.Type) schema.Type    { return arrayType(params[0].Nested.Key) }
func toValues(params []schema.Type) schema.Type  { return arrayType(params[0].Nested.Elem) }
func toStrings([]schema.Type) schema.Type        { return arrayType(stringType) }

// errOtherArguments is for calls that Spark may accept, by rules that this engine doesn't have.
var errOtherArguments = &UnsupportedError{Reason: "the function is not evaluated for arguments of these types"}

// collectionArgument returns an error unless there are n arguments, and the first has one of the kinds.
func collectionArgument(args []Expr, n int, kinds ...schema.Kind) error {
	if len(args) < n {
		return wrongCount(len(args), n, n)
	}
	switch t := args[0].Type(); {
	case len(args) > n, t.Kind == schema.Void, slices.ContainsFunc(args, untyped):
		return errOtherArguments
	case !slices.Contains(kinds, t.Kind):
		return bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE", "%s, a %s, cannot be argument 1", args[0], t)
	}
	return nil
}

func untyped(e Expr) bool { return e.Type().Kind == schema.Invalid || e.Type().Kind == schema.Unknown }

// ofCollection returns the resolver of a function of one array or map.
func ofCollection(out result, kinds ...schema.Kind) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if err := collectionArgument(args, 1, kinds...); err != nil {
			return nil, schema.Type{}, err
		}
		params := []schema.Type{args[0].Type()}
		return params, out(params), nil
	}
}

// commonElement returns the type in which elements are compared. Unlike operators, functions don't convert strings.
func commonElement(a, b schema.Type) (schema.Type, bool) {
	if a.Kind == schema.Float && integral(b.Kind) || b.Kind == schema.Float && integral(a.Kind) {
		return schema.Type{Kind: schema.Float}, true // operators would compare doubles
	}
	t, ok := widerType(a, b)
	return t, ok && (a.Kind == schema.Void || b.Kind == schema.Void || a.Equal(b) ||
		numeric(a.Kind) && numeric(b.Kind) || datetime(a.Kind) && datetime(b.Kind))
}

// withElement returns the resolver of a function of an array and a value to look for.
func withElement(out result) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if err := collectionArgument(args, 2, schema.Array); err != nil {
			return nil, schema.Type{}, err
		}
		t, ok := commonElement(args[0].Type().Nested.Elem, args[1].Type())
		if !ok || args[1].Type().Kind == schema.Void {
			return nil, schema.Type{}, errOtherArguments
		}
		params := []schema.Type{arrayType(t), t}
		return params, out(params), nil
	}
}

// ofSets returns the resolver of a function that treats n arrays as sets. The elements must be equal only if they are
// identical, which excludes floats: versions of Spark disagree on whether 0.0 and -0.0 are one element.
func ofSets(out result, n int) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		if err := collectionArgument(args, n, schema.Array); err != nil {
			return nil, schema.Type{}, err
		}
		last := args[n-1].Type()
		if last.Kind != schema.Array {
			return nil, schema.Type{}, errOtherArguments
		}
		t, ok := commonElement(args[0].Type().Nested.Elem, last.Nested.Elem)
		if !ok || !Comparable(t) || t.Kind == schema.Float || t.Kind == schema.Double {
			return nil, schema.Type{}, errOtherArguments
		}
		params := slices.Repeat([]schema.Type{arrayType(t)}, n)
		return params, out(params), nil
	}
}

// resolveElement is the resolver of a function of an array and a position, or of a map and a key.
func resolveElement(args []Expr) ([]schema.Type, schema.Type, error) {
	if err := collectionArgument(args, 2, schema.Array, schema.Map); err != nil {
		return nil, schema.Type{}, err
	}
	t, key := args[0].Type(), schema.Type{Kind: schema.Integer}
	if t.Kind == schema.Map {
		key = t.Nested.Key
	}
	if wider, ok := commonElement(key, args[1].Type()); !ok || !wider.Equal(key) || key.Kind == schema.Float {
		return nil, t.Nested.Elem, errOtherArguments
	}
	return []schema.Type{t, key}, t.Nested.Elem, nil
}

func firstIsArray(args []Expr) error { return collectionArgument(args, len(args), schema.Array) }

func resolveJoin(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) < 2 || len(args) > 3 {
		return nil, schema.Type{}, wrongCount(len(args), 2, 3)
	}
	if err := firstIsArray(args); err != nil {
		return nil, stringType, err
	}
	if args[0].Type().Nested.Elem != stringType {
		return nil, stringType, errOtherArguments
	}
	params, err := resolveParams(args[1:], 1, []param{aString, aString})
	return append([]schema.Type{args[0].Type()}, params...), stringType, err
}

func size(a []Value) Value {
	if a[0].Null {
		return NullOf(schema.Type{Kind: schema.Integer})
	}
	return integer(a[0].Len())
}

// find returns the first position at which at has a value equal to v, or -1.
func find(n int, at func(int) Value, v Value) (int, error) {
	for i := range n {
		if c, err := order(at(i), v); c == 0 || err != nil {
			return i, err
		}
	}
	return -1, nil
}

// valueOf returns the value of a key, or NULL if the map lacks the key.
func valueOf(m, key Value, result schema.Type) (Value, error) {
	i, err := find(m.Len(), m.Key, key)
	if i < 0 || err != nil {
		return NullOf(result), err
	}
	return m.At(i), nil
}

// beyondEnds is how the classes of errors about a position outside an array begin.
const beyondEnds = "INVALID_ARRAY_INDEX"

func noSuchElement(class string, array, position Value) error {
	message := fmt.Sprintf("an array of %d elements has no position %d", array.Len(), position.I)
	return &EvalError{Class: class, Message: message}
}

// subscript is x[i]. Positions count from 0.
func subscript(_ *Env, a []Value, result schema.Type) (Value, error) {
	switch i := a[1].I; {
	case a[0].Type.Kind == schema.Map:
		return valueOf(a[0], a[1], result)
	case !fitsBits(i, 32):
		return Value{}, &UnsupportedError{Reason: "a position beyond 32 bits, which wraps around"}
	case i < 0 || i >= int64(a[0].Len()):
		return Value{}, noSuchElement(beyondEnds, a[0], a[1])
	default:
		return a[0].At(int(i)), nil
	}
}

// elementAt counts positions from 1, and negative ones from the end.
func elementAt(_ *Env, a []Value, result schema.Type) (Value, error) {
	switch i, n := a[1].I, int64(a[0].Len()); {
	case a[0].Type.Kind == schema.Map:
		return valueOf(a[0], a[1], result)
	case i == 0:
		return Value{}, &EvalError{Class: "INVALID_INDEX_OF_ZERO", Message: "the first element has position 1, not 0"}
	case i > n || -i > n:
		return Value{}, noSuchElement(beyondEnds+"_IN_ELEMENT_AT", a[0], a[1])
	case i < 0:
		return a[0].At(int(n + i)), nil
	default:
		return a[0].At(int(i - 1)), nil
	}
}

// nullBeyondEnds makes the result NULL for positions outside the array.
func nullBeyondEnds(eval evalFunc) evalFunc {
	return func(env *Env, a []Value, result schema.Type) (Value, error) {
		v, err := eval(env, a, result)
		if strings.HasPrefix(ErrorClass(err), beyondEnds) {
			return NullOf(result), nil
		}
		return v, err
	}
}

// fieldByName returns a field of a struct, the value of a key in a map, or a field of each struct in an array.
func fieldByName(env *Env, a []Value, result schema.Type) (Value, error) {
	switch x := a[0]; {
	case x.Null:
		return NullOf(result), nil
	case x.sealed():
		return Value{}, errSealed
	case x.Type.Kind == schema.Map:
		return valueOf(x, a[1], result)
	case x.Type.Kind == schema.Struct:
		return x.At(fieldIndex(x.Type, a[1].S)), nil
	}
	parts := a[0].parts()
	for i, part := range parts {
		var err error
		if parts[i], err = fieldByName(env, []Value{part, a[1]}, result.Nested.Elem); err != nil {
			return Value{}, err
		}
	}
	return listOf(result, parts), nil
}

// fieldIndex returns the position of a field in a struct, or -1.
func fieldIndex(t schema.Type, name string) int {
	return slices.IndexFunc(t.Nested.Fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}

func isNullValue(v Value) bool { return v.Null }

// arrayContains is NULL if the array lacks the value, but has a NULL.
func arrayContains(_ *Env, a []Value, _ schema.Type) (Value, error) {
	i, err := find(a[0].Len(), a[0].At, a[1])
	if i < 0 && slices.ContainsFunc(a[0].parts(), isNullValue) {
		return NullOf(booleanType), nil
	}
	return BoolOf(i >= 0), err
}

func arrayPosition(_ *Env, a []Value, _ schema.Type) (Value, error) {
	i, err := find(a[0].Len(), a[0].At, a[1])
	return IntOf(schema.Long, int64(i)+1), err
}

func arrayRemove(_ *Env, a []Value, result schema.Type) (Value, error) {
	var failed error
	kept := slices.DeleteFunc(a[0].parts(), func(v Value) bool {
		c, err := order(v, a[1])
		failed = cmp.Or(failed, err)
		return c == 0
	})
	return listOf(result, kept), failed
}

func arrayCompact(a []Value) Value {
	return listOf(a[0].Type, slices.DeleteFunc(a[0].parts(), isNullValue))
}

// extremeElement returns the Eval of array_max if sign is 1, and of array_min if it is -1. Both ignore NULL.
func extremeElement(sign int) evalFunc {
	return func(_ *Env, a []Value, result schema.Type) (Value, error) {
		best := NullOf(result)
		for _, v := range a[0].parts() {
			c, err := order(v, best)
			if err != nil {
				return Value{}, err
			}
			if !v.Null && (best.Null || c*sign > 0) {
				best = v
			}
		}
		return best, nil
	}
}

func sortArray(_ *Env, a []Value, result schema.Type) (Value, error) {
	if k := result.Nested.Elem.Kind; k == schema.Float || k == schema.Double {
		return Value{}, errOtherArguments // the order of 0.0 and -0.0 depends on the code that Spark generates
	}
	var failed error
	parts := a[0].parts()
	slices.SortStableFunc(parts, func(x, y Value) int {
		c, err := order(x, y)
		failed = cmp.Or(failed, err)
		return c
	})
	return listOf(result, parts), failed
}

// arrayJoin skips NULL, unless the third argument replaces it.
func arrayJoin(_ *Env, a []Value, _ schema.Type) (Value, error) {
	var texts []string
	length := 0
	for _, v := range a[0].parts() {
		if v.Null && len(a) > 2 {
			v = a[2]
		}
		if v.Null {
			continue
		}
		if length += len(v.S) + len(a[1].S); length > maxText {
			return Value{}, errTooLong
		}
		texts = append(texts, v.S)
	}
	return StringOf(strings.Join(texts, a[1].S)), nil
}

// resolveConcatWS resolves concat_ws, which takes strings and arrays of strings after the separator.
func resolveConcatWS(args []Expr) ([]schema.Type, schema.Type, error) {
	isArray := func(i int) bool { return i > 0 && args[i].Type().Kind == schema.Array }
	elements := slices.Clone(args)
	for i, a := range args {
		if isArray(i) {
			elements[i] = &Opaque{SQL: "an element of " + a.String(), Typ: a.Type().Nested.Elem}
		}
	}
	params, t, err := variadic(toString, aString, aString)(elements)
	for i := range params {
		if isArray(i) {
			params[i] = arrayType(stringType)
		}
	}
	return params, t, err
}

// concatWS skips NULL, also in arrays.
func concatWS(env *Env, a []Value, t schema.Type) (Value, error) {
	if a[0].Null {
		return NullOf(t), nil
	}
	var texts []Value
	for _, v := range a[1:] {
		if v.Type.Kind == schema.Array {
			texts = append(texts, v.parts()...)
		} else {
			texts = append(texts, v)
		}
	}
	return arrayJoin(env, []Value{listOf(arrayType(stringType), texts), a[0]}, t)
}

// A valueSet has values of one of the types that ofSets accepts.
type valueSet map[Value]bool

func setKey(v Value) Value {
	if v.Null {
		return Value{Null: true}
	}
	return Value{I: v.I, D: v.D, S: v.S}
}

func setOf(array Value) valueSet {
	set := make(valueSet, array.Len())
	for i := range array.Len() {
		set[setKey(array.At(i))] = true
	}
	return set
}

// addNew adds the values to the set, and returns those that it lacked, in order.
func (s valueSet) addNew(values []Value) []Value {
	return slices.DeleteFunc(values, func(v Value) bool {
		had := s[setKey(v)]
		s[setKey(v)] = true
		return had
	})
}

func arrayUnion(a []Value) Value {
	var all []Value
	for _, array := range a {
		all = append(all, array.parts()...)
	}
	return listOf(a[0].Type, valueSet{}.addNew(all))
}

func arrayExcept(a []Value) Value { return listOf(a[0].Type, setOf(a[1]).addNew(a[0].parts())) }

func arrayIntersect(a []Value) Value {
	other := setOf(a[1])
	common := slices.DeleteFunc(a[0].parts(), func(v Value) bool { return !other[setKey(v)] })
	return listOf(a[0].Type, valueSet{}.addNew(common))
}

// arraysOverlap is NULL if only a NULL might be common to both arrays.
func arraysOverlap(a []Value) Value {
	first := setOf(a[0])
	second := setOf(a[1])
	null := Value{Null: true}
	for v := range first {
		if !v.Null && second[v] {
			return BoolOf(true)
		}
	}
	if len(first) > 0 && len(second) > 0 && (first[null] || second[null]) {
		return NullOf(booleanType)
	}
	return BoolOf(false)
}

func mapKeys(_ *Env, a []Value, result schema.Type) (Value, error) {
	return ArrayOf(result, a[0].Len(), a[0].Key), nil
}

func mapValues(_ *Env, a []Value, result schema.Type) (Value, error) {
	return ArrayOf(result, a[0].Len(), a[0].At), nil
}

// splitByPattern keeps empty parts, also at the end. A positive third argument limits the number of parts.
func splitByPattern(p *pattern, a []Value) (Value, error) {
	if p.mayBeEmpty {
		return Value{}, errEmptyMatch
	}
	limit := -1
	if len(a) > 2 && a[2].I > 0 {
		limit = int(a[2].I)
	}
	parts := p.re.Split(a[0].S, limit)
	return ArrayOf(arrayType(stringType), len(parts), func(i int) Value { return StringOf(parts[i]) }), nil
}
