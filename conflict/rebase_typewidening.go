package conflict

import (
	"strconv"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
)

// rebaseTypeWidening updates the type changes in the loser's own metadata that have the winner's version. It adds one,
// because they will take effect in the version after the winner. Source: Delta protocol, "Type Widening", and its
// preview, which wrote tableVersion.
func rebaseTypeWidening(t *candidate, w *winner) error {
	own := t.ownMetadata()
	if own == nil || !own.Enabled(propTypeWidening) {
		return nil
	}
	moved, changed := moveTypeChanges(own.SchemaString, w.Version, w.Version+1)
	if !changed {
		return nil
	}
	updated := *own
	updated.SchemaString = moved
	t.metadata = &updated
	t.rewrite(func(a action.Action) action.Action {
		if a == action.Action(own) {
			return &updated
		}
		return a
	})
	return nil
}

// moveTypeChanges replaces tableVersion was by now in the type changes of all fields of a schema.
func moveTypeChanges(schemaString string, was, now int64) (moved string, changed bool) {
	data := []byte(schemaString)
	var out []byte
	from := 0
	var walk func(at int, member string) // member is the name of the innermost member that the value is in
	walk = func(at int, member string) {
		switch data[at] {
		case '[':
			jsonscan.Array(data, at, func(start, _ int) error { walk(start, member); return nil })
		case '{':
			jsonscan.Object(data, at, func(key []byte, start, end int) error {
				if member == "delta.typeChanges" && string(key) == "tableVersion" &&
					string(data[start:end]) == strconv.FormatInt(was, 10) {
					out = strconv.AppendInt(append(out, data[from:start]...), now, 10)
					from = end
				} else {
					walk(start, string(key))
				}
				return nil
			})
		}
	}
	text, err := jsonscan.Text(data)
	if err != nil || len(text) == 0 {
		return schemaString, false // unreadable: nothing here is a type change
	}
	walk(jsonscan.Space(data, 0), "")
	if from == 0 {
		return schemaString, false
	}
	return string(append(out, data[from:]...)), true
}
