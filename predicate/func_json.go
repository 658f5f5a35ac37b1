package predicate

import (
	"errors"

	"github.com/deltaskip/deltaskip/internal/value/jsonpath"
	"github.com/deltaskip/deltaskip/schema"
)

var jsonFunctions = []Function{
	{Name: "get_json_object", NullIn: true, Eval: getJSONObject,
		resolve: checked(signature(toString, 0, only(schema.String), only(schema.String)), checkJSONPath)},
}

var jsonPaths = cache[jsonpath.Path]{parse: jsonpath.Parse}

// checkJSONPath makes a call opaque if its constant path is not evaluated, so that a change fails before it starts.
func checkJSONPath(args []Expr) error {
	path, ok := literalAt(args, 1)
	if !ok || path.Type.Kind != schema.String {
		return nil
	}
	if _, err := jsonPaths.get(path.S); err != nil && !errors.Is(err, jsonpath.ErrInvalid) {
		return &UnsupportedError{Reason: err.Error()}
	}
	return nil
}

func getJSONObject(_ *Env, a []Value, t schema.Type) (Value, error) {
	var text []byte
	found := false
	path, err := jsonPaths.get(a[1].S)
	if err == nil {
		text, found, err = path.Get([]byte(a[0].S))
	}
	switch {
	case err != nil && !errors.Is(err, jsonpath.ErrInvalid):
		return Value{}, &UnsupportedError{Reason: err.Error()}
	case !found:
		return NullOf(t), nil
	}
	return StringOf(string(text)), nil
}
