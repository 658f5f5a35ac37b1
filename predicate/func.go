package predicate

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/schema"
)

// Lookup finds a function by its name or an alias, in any letter case. It always returns the same pointer for the same
// function.
func Lookup(name string) (*Function, bool) {
	f, ok := registry()[strings.ToLower(name)]
	return f, ok
}

// registry returns the functions by their names and aliases. It builds the map on its first call, because many
// predicates call no function.
var registry func() map[string]*Function

// Functions refer to the registry, so assigning it in its declaration would be an initialization cycle.
func init() { registry = sync.OnceValue(newRegistry) }

func newRegistry() map[string]*Function {
	all := map[string]*Function{}
	register(all, stringFunctions, stringAliases)
	register(all, regexpFunctions, regexpAliases)
	register(all, mathFunctions, mathAliases)
	register(all, datetimeFunctions, datetimeAliases)
	register(all, hashFunctions, nil)
	register(all, jsonFunctions, nil)
	register(all, rewrittenFunctions(), rewrittenAliases)
	register(all, nestedFunctions, nil)
	register(all, collectionFunctions, collectionAliases)
	register(all, opaqueFunctions(), nil)
	return all
}

// register adds functions to all. aliases maps each alias to the name of its function.
func register(all map[string]*Function, functions []Function, aliases map[string]string) {
	for i := range functions {
		f := &functions[i]
		if f.Eval != nil {
			f.Eval = bounded(f.Eval)
		}
		if f.named {
			f.Eval = f.inNamedZones(f.Eval)
		}
		all[f.Name] = f
	}
	for alias, name := range aliases {
		all[alias] = all[name]
	}
}

type evalFunc = func(env *Env, args []Value, result schema.Type) (Value, error)

// maxText is the maximum length of string arguments in bytes, in total per call. Functions whose result can be much
// longer than their arguments must check the result themselves. For all other functions, the limit on arguments also
// limits what nested calls can build.
const maxText = 1 << 20

var errTooLong = &UnsupportedError{Reason: "a string of more than 1 MiB"}

// bounded returns an Eval that refuses arguments that are too long, or whose contents were not read.
func bounded(eval evalFunc) evalFunc {
	return func(env *Env, args []Value, result schema.Type) (Value, error) {
		total := 0
		for i := range args {
			a := &args[i] // a Value is large, and this runs for each row
			if a.Type.Kind.Container() && a.sealed() {
				return Value{}, errSealed
			}
			total += len(a.S)
		}
		if total > maxText {
			return Value{}, errTooLong
		}
		return eval(env, args, result)
	}
}

// A param returns the type to which an argument of type t is cast. It returns false if the parameter doesn't accept t.
type param func(t schema.Type) (schema.Type, bool)

// A result returns the result type of a function, given the types of its parameters.
type result func(params []schema.Type) schema.Type

type resolveFunc = func(args []Expr) ([]schema.Type, schema.Type, error)

// signature returns the resolver of a function with a fixed list of parameters. The last ones are optional; optional is
// their number.
func signature(out result, optional int, params ...param) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		types, err := resolveParams(args, len(params)-optional, params)
		if err != nil {
			return nil, schema.Type{}, err
		}
		return types, out(types), nil
	}
}

// variadic returns the resolver of a function whose last parameter can be repeated or omitted.
func variadic(out result, params ...param) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		least := len(params) - 1
		all := params
		for len(all) < len(args) {
			all = append(all[:len(all):len(all)], params[least])
		}
		types, err := resolveParams(args, least, all)
		if err != nil {
			return nil, schema.Type{}, err
		}
		return types, out(types), nil
	}
}

func resolveParams(args []Expr, least int, params []param) ([]schema.Type, error) {
	if len(args) > len(params) || len(args) < least {
		return nil, wrongCount(len(args), least, len(params))
	}
	types := make([]schema.Type, len(args))
	for i, a := range args {
		switch a.Type().Kind {
		case schema.Invalid, schema.Unknown:
			return nil, &UnsupportedError{Reason: fmt.Sprintf("%s is of a type that is not known", a)}
		case schema.Interval, schema.Variant:
			return nil, &UnsupportedError{Reason: "functions of " + a.Type().String() + " are not evaluated"}
		}
		t, ok := params[i](a.Type())
		switch {
		case !ok:
			return nil, &BindError{
				Class:   "DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				Message: fmt.Sprintf("%s, a %s, cannot be argument %d", a, a.Type(), i+1),
			}
		case t.Kind > schema.TimestampNTZ && t.Kind != schema.Void:
			return nil, &UnsupportedError{Reason: "functions of " + t.String() + " are not evaluated"}
		case t.Collation != "":
			return nil, &UnsupportedError{Reason: "functions of collated strings are not evaluated"}
		}
		types[i] = t
	}
	return types, nil
}

func wrongCount(got, least, most int) error {
	return &BindError{
		Class:   "WRONG_NUM_ARGS.WITHOUT_SUGGESTION",
		Message: fmt.Sprintf("%d arguments instead of %d to %d", got, least, most),
	}
}

// exactly accepts all types that Spark casts implicitly to a type without parameters: the type itself, NULL, strings,
// and all types that can be stored in a column of the type.
func exactly(k schema.Kind) param {
	return func(t schema.Type) (schema.Type, bool) {
		switch {
		case t.Kind == k:
			return t, true
		case t.Kind == schema.Void, t.Kind == schema.String, storable(t.Kind, k):
			return schema.Type{Kind: k}, true
		}
		return schema.Type{}, false
	}
}

// oneOf accepts each of the kinds unchanged. It casts any other type to the first kind that supports the cast.
func oneOf(kinds ...schema.Kind) param {
	return func(t schema.Type) (schema.Type, bool) {
		if slices.Contains(kinds, t.Kind) {
			return t, true
		}
		for _, k := range kinds {
			if c, ok := exactly(k)(t); ok {
				return c, true
			}
		}
		return schema.Type{}, false
	}
}

// only accepts the given kinds unchanged, and casts NULL to the first one. It is for functions whose arguments Spark
// does not cast.
func only(kinds ...schema.Kind) param {
	return func(t schema.Type) (schema.Type, bool) {
		if t.Kind == schema.Void {
			return schema.Type{Kind: kinds[0]}, true
		}
		return t, slices.Contains(kinds, t.Kind)
	}
}

// storable reports whether Spark's store assignment rules allow a value of kind from in a column of kind to.
func storable(from, to schema.Kind) bool {
	switch {
	case to == schema.String:
		return from >= schema.Boolean && from <= schema.TimestampNTZ
	case numeric(from):
		return numeric(to)
	case datetime(from):
		return datetime(to)
	}
	return false
}

// These are common parameters and results.
var (
	aString         = exactly(schema.String)
	aBinary         = exactly(schema.Binary)
	anInteger       = exactly(schema.Integer)
	aLong           = exactly(schema.Long)
	aStringOrBinary = oneOf(schema.String, schema.Binary)

	toString  = always(schema.String)
	toBoolean = always(schema.Boolean)
	toInteger = always(schema.Integer)
	toLong    = always(schema.Long)
	toBinary  = always(schema.Binary)
)

func always(k schema.Kind) result {
	return func([]schema.Type) schema.Type { return schema.Type{Kind: k} }
}
func asFirst(params []schema.Type) schema.Type { return params[0] }

func integral(k schema.Kind) bool { return k >= schema.Byte && k <= schema.Long }
func numeric(k schema.Kind) bool  { return k >= schema.Byte && k <= schema.Decimal }
func datetime(k schema.Kind) bool { return k >= schema.Date && k <= schema.TimestampNTZ }

// checked returns a resolver that also checks constant arguments.
func checked(resolve resolveFunc, check func(args []Expr) error) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		params, t, err := resolve(args)
		if err == nil {
			err = check(args)
		}
		return params, t, err
	}
}

func isLiteral(e Expr) bool {
	_, ok := e.(*Literal)
	return ok
}

// moves returns the Monotonic of a function. directions[i] is the direction of the result if argument i varies and all
// others are constant.
func moves(directions ...monotone.Direction) func([]Expr) monotone.Direction {
	return func(args []Expr) monotone.Direction {
		varying := -1
		for i, a := range args {
			if isLiteral(a) {
				continue
			}
			if varying >= 0 {
				return monotone.Unordered
			}
			varying = i
		}
		if varying < 0 || varying >= len(directions) {
			return monotone.Unordered
		}
		return directions[varying]
	}
}

// integerAt returns argument i if it is an integer constant other than NULL.
func integerAt(args []Expr, i int) (int64, bool) {
	v, ok := literalAt(args, i)
	return v.I, ok && integral(v.Type.Kind)
}

// literalAt returns argument i if it is a constant other than NULL.
func literalAt(args []Expr, i int) (Value, bool) {
	if i >= len(args) {
		return Value{}, false
	}
	l, ok := args[i].(*Literal)
	if !ok || l.Value.Null {
		return Value{}, false
	}
	return l.Value, true
}
