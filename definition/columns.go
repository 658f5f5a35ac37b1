package definition

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/schema"
)

// AddColumns returns the actions that add the columns of an Arrow schema that a table lacks, including fields of
// structs. There are none if the table has them all. p and m are the table's current protocol and metadata, which don't
// change.
//
// Commit the actions in the transaction that adds the first files with the new columns. If another writer changes the
// table's metadata at the same time, one of the two gets a conflict: read the table again, and call AddColumns again.
//
// New columns and all their parts are nullable, because existing files lack them. They keep their comments, but not the
// defaults, expressions, type changes or ids that another table has put in their metadata. It is an error if the table
// has a column whose type can't hold the schema's values, such as a number for a string.
func AddColumns(p *action.Protocol, m *action.Metadata, s *arrow.Schema) ([]action.Action, error) {
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil, err
	}
	fields, added, err := merge(table.Fields, s.Fields(), nil)
	if err != nil || len(added) == 0 {
		return nil, err
	}
	relax(added)
	dropMetadata(added, isRuleOrHistory)
	changed := *m
	changed.Configuration = maps.Clone(m.Configuration)
	greatest, _ := strconv.Atoi(m.Configuration[maxColumnID])
	walk(table.Fields, func(f *schema.Field) { greatest = max(greatest, f.ID) })
	if err := mapColumns(added, changed.Configuration, greatest); err != nil {
		return nil, err
	}
	if changed.SchemaString, err = schema.Format(fields); err != nil {
		return nil, err
	}
	if err := conflict.CheckMetadata(&changed, m); err != nil {
		return nil, invalid("%w", err)
	}
	protocol, err := feature.ProtocolFor(&changed, p)
	if err != nil {
		return nil, err
	}
	if protocol == p {
		return []action.Action{&changed}, nil
	}
	return []action.Action{protocol, &changed}, nil
}

// CheckColumns returns an error if a table with these properties can't have such columns, because of their names or
// types. It needs no table, so a source can refuse a single message before its columns spoil a batch.
//
// It is stricter than [New] and [AddColumns]: without column mapping, it rejects names with a space, a tab, a line feed
// or one of ,;{}()=. Other engines read and write a table with such names, but Spark doesn't alter it.
func CheckColumns(properties map[string]string, columns ...arrow.Field) error {
	mapping := map[string]string{mappingMode: cmp.Or(properties[mappingMode], "none")}
	s := arrow.NewSchema(columns, nil)
	if _, err := New(s, Options{Properties: mapping}); err != nil {
		return err
	}
	fields, err := schema.FromArrow(s)
	if err != nil || !strings.EqualFold(mapping[mappingMode], "none") {
		return err
	}
	return checkNames(fields)
}

// spelledType is Spark's metadata key for the SQL text of a type that contains char or varchar. Fields inside the type
// may have the key, as well.
const spelledType = "__CHAR_VARCHAR_TYPE_STRING"

// merge returns fields with those of incoming that they lack, and the latter alone.
func merge(fields []*schema.Field, incoming []arrow.Field, path []string) (merged, added []*schema.Field, err error) {
	merged = slices.Clone(fields)
	var missing []arrow.Field
	for _, f := range incoming {
		i := indexOf(fields, f.Name)
		if i < 0 {
			f.Nullable = true
			missing = append(missing, f)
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
			delete(changed.Metadata, spelledType) // lacks the new fields, so Format spells the type again
			merged[i], added = &changed, append(added, below...)
		}
	}
	own, err := schema.FromArrow(arrow.NewSchema(missing, nil))
	if err != nil {
		if e, ok := errors.AsType[*schema.ArrowError](err); ok {
			e.Column = strings.Join(append(slices.Clone(path), e.Column), ".")
		}
		return nil, nil, err
	}
	return append(merged, own...), append(added, own...), nil
}

// mergeType returns type t with the fields of u that its structs lack, and these fields alone.
func mergeType(t schema.Type, u arrow.DataType, path []string) (merged schema.Type, added []*schema.Field, err error) {
	var nested schema.Nested
	if t.Kind.Container() {
		nested = *t.Nested
	}
	u = unwrapped(u)
	entries, isMap := u.(*arrow.MapType)
	list, isList := u.(arrow.ListLikeType)
	switch fields, isStruct := u.(*arrow.StructType); {
	case t.Kind == schema.Struct && isStruct:
		nested.Fields, added, err = merge(nested.Fields, fields.Fields(), path)
	case t.Kind == schema.Map && isMap:
		var keys []*schema.Field
		if nested.Key, keys, err = mergeType(nested.Key, entries.KeyType(), append(path, "key")); err != nil {
			return t, nil, err
		}
		nested.Elem, added, err = mergeType(nested.Elem, entries.ItemType(), append(path, "value"))
		added = append(keys, added...)
	case t.Kind == schema.Array && isList && !isMap:
		nested.Elem, added, err = mergeType(nested.Elem, list.Elem(), append(path, "element"))
	default:
		return t, nil, checkFamily(t, u, path)
	}
	t.Nested = &nested
	return t, added, err
}

// unwrapped returns the type of the values in a dictionary, in runs, or in an extension type.
func unwrapped(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.DictionaryType:
		return unwrapped(t.ValueType)
	case *arrow.RunEndEncodedType:
		return unwrapped(t.Encoded())
	case arrow.ExtensionType:
		return unwrapped(t.StorageType())
	}
	return t
}

// checkFamily returns an error if no value of type u can be stored in a column of type t. Whether the values of a
// related type fit is checked when they are written.
func checkFamily(t schema.Type, u arrow.DataType, path []string) error {
	given, err := schema.TypeFromArrow(u)
	if err != nil || withoutArrowType(t) || family(t.Kind) == family(given.Kind) {
		return nil
	}
	return invalid("column %s: the table has %s, and the rows have %s", strings.Join(path, "."), t, given)
}

// family returns the same kind for all kinds of numbers.
func family(k schema.Kind) schema.Kind {
	if k >= schema.Byte && k <= schema.Decimal {
		return schema.Decimal
	}
	return k
}

// withoutArrowType reports whether Arrow schemas have another type in place of t, such as a struct for a variant.
func withoutArrowType(t schema.Type) bool {
	return slices.Contains([]schema.Kind{schema.Variant, schema.Void, schema.Interval, schema.Unknown}, t.Kind)
}

// sameKind reports whether two types are equal, apart from the types nested in them.
func sameKind(t, u schema.Type) bool {
	return t.Kind == u.Kind && t.Precision == u.Precision && t.Scale == u.Scale
}

// indexOf returns the position of the field with the given name, in any letter case, or -1.
func indexOf(fields []*schema.Field, name string) int {
	return slices.IndexFunc(fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}
