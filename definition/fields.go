package definition

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An Arrow schema may come from rows of another table, and Go's Arrow fields are NOT NULL unless they say otherwise.
// This file removes what a table must not take over.

// These keys in the metadata of a field are rules for its values.
const (
	generationKey = "delta.generationExpression"
	defaultKey    = "CURRENT_DEFAULT"
	invariantKey  = "delta.invariants"
)

// isHistory reports whether a key in the metadata of a field describes the past or the files of another table.
func isHistory(key string) bool {
	return key == "delta.typeChanges" || key == "EXISTS_DEFAULT" || slices.ContainsFunc(
		[]string{"delta.columnMapping.", "parquet.field.", "ARROW:extension:"},
		func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// isRuleOrHistory also includes rules. A new table may declare them, but existing rows don't follow them.
func isRuleOrHistory(key string) bool {
	return isHistory(key) || key == defaultKey || strings.HasPrefix(key, "delta.")
}

// dropMetadata deletes keys from the metadata of fields, at any depth.
func dropMetadata(fields []*schema.Field, drop func(key string) bool) {
	walk(fields, func(f *schema.Field) {
		maps.DeleteFunc(f.Metadata, func(key string, _ any) bool { return drop(key) })
	})
}

// relax makes everything below a nullable struct, in an array or in a map nullable. Spark refuses NOT NULL in arrays
// and maps. It also takes a NULL struct for a violation by its fields, and then can't rewrite the file with that row.
func relax(fields []*schema.Field) {
	for _, f := range fields {
		if f.Type.Kind == schema.Struct && !f.Nullable {
			relax(f.Type.Nested.Fields)
		} else {
			relaxAll(f.Type)
		}
	}
}

func relaxAll(t schema.Type) {
	if !t.Kind.Container() {
		return
	}
	t.Nested.ElemNotNull = false
	relaxAll(t.Nested.Key)
	relaxAll(t.Nested.Elem)
	for _, f := range t.Nested.Fields {
		f.Nullable = true
		relaxAll(f.Type)
	}
}

// checkExpressions checks that the defaults and the expressions of generated columns fit a new table.
func checkExpressions(t *schema.Table) error {
	for _, f := range t.Fields {
		if err := checkExpressionsOf(f, t); err != nil {
			return err
		}
	}
	return nil
}

// invariantOf returns the SQL of a field's invariant, or "" if there is none. ok is false if its form is unknown.
func invariantOf(f *schema.Field) (sql string, ok bool) {
	rule, has := f.Metadata[invariantKey].(string)
	if !has {
		return "", true
	}
	var invariant struct{ Expression struct{ Expression string } }
	err := json.Unmarshal([]byte(rule), &invariant)
	return invariant.Expression.Expression, err == nil
}

// checkNewRules calls checkNewRule for all rules of a new table.
func checkNewRules(t *schema.Table) error {
	for _, key := range slices.Sorted(maps.Keys(t.Configuration)) {
		if !property.IsConstraint(key) {
			continue
		}
		if err := checkNewRule(t.Configuration[key], t); err != nil {
			return invalid("property %s: %w", key, err)
		}
	}
	return eachField(t.Fields, nil, func(path []string, f *schema.Field) error {
		generation, _ := f.Metadata[generationKey].(string)
		invariant, _ := invariantOf(f)
		if err := cmp.Or(checkNewRule(generation, t), checkNewRule(invariant, t)); err != nil {
			return invalid("the rule in the metadata of column %s: %w", sqlName(path), err)
		}
		return nil
	})
}

// checkNewRule refuses a constraint or the expression of a generated column if a text in it may be meant as a column.
func checkNewRule(sql string, t *schema.Table) error {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		return nil // there is no rule, or binding it reports the error
	}
	return predicate.CheckTexts(e, t)
}

func checkExpressionsOf(f *schema.Field, t *schema.Table) error {
	for _, key := range []string{generationKey, defaultKey} {
		sql, ok := f.Metadata[key].(string)
		if !ok {
			continue
		}
		e, err := predicate.Parse(sql, predicate.ParseOptions{})
		if err == nil {
			_, err = predicate.BindValue(&predicate.Cast{X: e, To: f.Type}, t, predicate.Env{})
		}
		if err != nil {
			return invalid("column %s: %s in its metadata is %q: %w", schema.QuoteName(f.Name), key, sql, err)
		}
	}
	return nil
}
