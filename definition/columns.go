package definition

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/schema"
)

// AddColumns returns the actions that add the columns of an Arrow schema that a table lacks, including fields of structs. There
// are none if the table has them all. p and m are the table's current protocol and metadata, which don't change.
//
// Commit the actions in the transaction that adds the first files with the new columns. If another writer changes the table's
// metadata at the same time, one of the two gets a conflict: read the table again, and call AddColumns again.
//
// New columns are nullable, because existing files lack them. A column whose type differs from the table's is an error.
func AddColumns(p *action.Protocol, m *action.Metadata, s *arrow.Schema) ([]action.Action, error) {
	incoming, err := schema.FromArrow(s)
	if err != nil {
		return nil, fmt.Errorf("definition: %w", err)
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, fmt.Errorf("definition: %w", err)
	}
	fields, added, err := merge(table.Fields, incoming, nil)
	if err != nil || len(added) == 0 {
		return nil, err
	}
	changed := *m
	changed.Configuration = maps.Clone(m.Configuration)
	greatest, _ := strconv.Atoi(m.Configuration[maxColumnID])
	walk(table.Fields, func(f *schema.Field) { greatest = max(greatest, f.ID) })
	mapped, err := mapColumns(added, changed.Configuration, greatest)
	if err != nil {
		return nil, err
	}
	if !mapped {
		if err := checkNames(added); err != nil {
			return nil, err
		}
	}
	if changed.SchemaString, err = schema.Format(fields); err != nil {
		return nil, fmt.Errorf("definition: %w", err)
	}
	protocol, err := conflict.ProtocolFor(&changed, p)
	if err != nil {
		return nil, fmt.Errorf("definition: %w", err)
	}
	if protocol == p {
		return []action.Action{&changed}, nil
	}
	return []action.Action{protocol, &changed}, nil
}

// spelledType is Spark's metadata key for the SQL text of a type that contains char or varchar. Fields inside the type may have the
// key, as well.
const spelledType = "__CHAR_VARCHAR_TYPE_STRING"

// merge returns fields with those of incoming that they lack, and the latter alone.
func merge(fields, incoming []*schema.Field, path []string) (merged, added []*schema.Field, err error) {
	merged = slices.Clone(fields)
	for _, f := range incoming {
		i := indexOf(fields, f.Name)
		if i < 0 {
			f.Nullable = true
			merged, added = append(merged, f), append(added, f)
			continue
		}
		path := append(path[:len(path):len(path)], schema.QuoteName(f.Name))
		t, below, err := mergeType(fields[i].Type, f.Type, path)
		if err != nil {
			return nil, nil, err
		}
		if len(below) > 0 {
			changed := *fields[i]
			changed.Type, changed.Metadata = t, maps.Clone(changed.Metadata)
			delete(changed.Metadata, spelledType) // spells the struct without the new fields
			merged[i], added = &changed, append(added, below...)
		}
	}
	return merged, added, nil
}

// mergeType returns type t with the fields of u that its structs lack, and these fields alone.
func mergeType(t, u schema.Type, path []string) (merged schema.Type, added []*schema.Field, err error) {
	if !sameKind(t, u) {
		return t, nil, invalid("column %s: the table has %s, and the rows have %s", strings.Join(path, "."), t, u)
	}
	if t.Nested == nil {
		return t, nil, nil
	}
	nested := *t.Nested
	var keys []*schema.Field
	switch t.Kind {
	case schema.Struct:
		nested.Fields, added, err = merge(nested.Fields, u.Nested.Fields, path)
	case schema.Map:
		if nested.Key, keys, err = mergeType(nested.Key, u.Nested.Key, append(path, "key")); err != nil {
			return t, nil, err
		}
		nested.Elem, added, err = mergeType(nested.Elem, u.Nested.Elem, append(path, "value"))
	case schema.Array:
		nested.Elem, added, err = mergeType(nested.Elem, u.Nested.Elem, append(path, "element"))
	}
	t.Nested = &nested
	return t, append(keys, added...), err
}

// sameKind reports whether two types are equal, apart from the types nested in them.
func sameKind(t, u schema.Type) bool {
	return t.Kind == u.Kind && t.Precision == u.Precision && t.Scale == u.Scale
}

// indexOf returns the position of the field with the given name, in any letter case, or -1.
func indexOf(fields []*schema.Field, name string) int {
	return slices.IndexFunc(fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}
