package assign

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// castType returns the type to which a value is cast for a column, or an error if the value doesn't fit.
//
// An update pairs the fields of structs by name, but a cast pairs them by position. So the result is the column's type,
// with the fields in the value's order. The gate puts them in the column's order. The result has no NOT NULL, because
// the gate checks that, too.
func castType(from, to schema.Type) (schema.Type, error) {
	switch {
	case to.Kind == schema.Variant || to.Kind == schema.Unknown || to.Kind == schema.Void:
		return to, fmt.Errorf("this engine can't compute values of type %s: compute the value in a program", to)
	case from.Kind != to.Kind || !to.Kind.Container():
		null := predicate.Lit(predicate.NullOf(from))
		_, err := predicate.BindValue(&predicate.Cast{X: null, To: to}, &schema.Table{}, predicate.Env{})
		return to, err
	case to.Kind == schema.Struct:
		return structType(from, to)
	}
	if key := from.Nested.Key; to.Kind == schema.Map && key.Kind != schema.Void && !key.Equal(to.Nested.Key) {
		return to, fmt.Errorf("the keys of a map are not converted, because two may become equal: "+
			"cast each key from %s to %s", key, to.Nested.Key)
	}
	element, err := castType(from.Nested.Elem, to.Nested.Elem)
	return schema.Type{Kind: to.Kind, Nested: &schema.Nested{Key: to.Nested.Key, Elem: element}}, err
}

func structType(from, to schema.Type) (schema.Type, error) {
	mismatch := refusal("DELTA_UPDATE_SCHEMA_MISMATCH_EXPRESSION",
		"%s doesn't have the same fields as %s: name them all, as in named_struct('a', 1, 'b', 2), "+
			"or set single fields, as in s.a = 1", from, to)
	unpaired := slices.Clone(to.Nested.Fields)
	var fields []*schema.Field
	for _, given := range from.Nested.Fields {
		i := slices.IndexFunc(unpaired, func(f *schema.Field) bool { return strings.EqualFold(f.Name, given.Name) })
		if i < 0 {
			return to, mismatch
		}
		t, err := castType(given.Type, unpaired[i].Type)
		if err != nil {
			return to, err
		}
		fields = append(fields, &schema.Field{Name: unpaired[i].Name, Type: t, Nullable: true})
		unpaired = slices.Delete(unpaired, i, i+1)
	}
	if len(unpaired) > 0 {
		return to, mismatch
	}
	return schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}, nil
}
