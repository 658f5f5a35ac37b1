package definition

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// AddColumns adds columns like the function [AddColumns]. A column that the table has must have the given type.
func (d *Draft) AddColumns(columns ...arrow.Field) error {
	if err := d.checkNoIceberg(); err != nil {
		return err
	}
	if slices.ContainsFunc(columns, func(f arrow.Field) bool { return f.Type == nil || f.Name == "" }) {
		return invalid("a column has no name, or no type")
	}
	s := arrow.NewSchema(columns, nil)
	given, err := schema.FromArrow(s)
	if err != nil {
		return invalid("%w", err)
	}
	actions, err := AddColumns(d.txn.Protocol, d.metadata, s)
	if err != nil {
		return err
	}
	if len(actions) > 0 {
		d.metadata = actions[len(actions)-1].(*action.Metadata)
	}
	after, err := parse(d.metadata)
	if err != nil {
		return err
	}
	added := []any{}
	err = eachField(given, nil, func(path []string, f *schema.Field) error {
		_, err := locate(d.table.Fields, path)
		now, lost := locate(after.Fields, path)
		switch isNew := err != nil; {
		case !utf8.ValidString(f.Name):
			return invalid("the name of column %q isn't UTF-8", sqlName(path))
		case lost != nil:
			return lost
		case !sameKind(now.field().Type, f.Type),
			!slices.EqualFunc(leaves(now.field().Type), leaves(f.Type), sameKind):
			return invalid("column %s already exists, with the type %s", sqlName(path), now.field().Type)
		case isNew && (f.Metadata[generationKey] != nil || f.Metadata[defaultKey] != nil):
			return invalid("column %s: existing rows would lack its generated or default value", sqlName(path))
		case isNew && isOutermost(d.table, path):
			added = append(added, map[string]any{"column": describeField(now.path, now.field())})
			d.added = append(d.added, now.path)
		}
		return nil
	})
	d.describe("ADD COLUMNS", map[string]string{"columns": text(added)})
	return err
}

// Added returns the paths of the columns and fields that [Draft.AddColumns] has added, without those inside them.
func (d *Draft) Added() [][]string { return d.added }

// isOutermost reports whether the table has the struct that a new field belongs to.
func isOutermost(t *schema.Table, path []string) bool {
	_, err := structAt(&t.Fields, path[:len(path)-1], nil)
	return err == nil
}

// leaves returns the types in the arrays and maps of a type.
func leaves(t schema.Type) []schema.Type {
	switch t.Kind {
	case schema.Array:
		return leaves(t.Nested.Elem)
	case schema.Map:
		return append(leaves(t.Nested.Key), leaves(t.Nested.Elem)...)
	}
	return []schema.Type{t}
}

// typeName returns the name of a type in a schema string.
func typeName(t schema.Type) string {
	name := map[schema.Kind]string{
		schema.Byte: "byte", schema.Short: "short", schema.Integer: "integer", schema.Long: "long",
		schema.Struct: "struct", schema.Array: "array", schema.Map: "map",
	}[t.Kind]
	return cmp.Or(name, t.String())
}

// describeField returns what Spark logs about a new or changed column.
func describeField(path []string, f *schema.Field) map[string]any {
	metadata := map[string]any{}
	maps.Copy(metadata, f.Metadata)
	maps.DeleteFunc(metadata, func(key string, _ any) bool { return isHistory(key) })
	return map[string]any{
		"name": loggedName(path), "type": typeName(f.Type), "nullable": f.Nullable, "metadata": metadata,
	}
}

// RenameColumn gives a column, or a field inside one, another name. The table needs column mapping.
func (d *Draft) RenameColumn(column, name string) error {
	return d.changeFields(func(fields []*schema.Field) ([]*schema.Field, error) {
		at, err := d.find(&fields, column)
		if err != nil {
			return nil, err
		}
		renamed := append(slices.Clone(at.path[:len(at.path)-1]), name)
		d.describe("RENAME COLUMN",
			map[string]string{"oldColumnPath": loggedName(at.path), "newColumnPath": loggedName(renamed)})
		switch i := indexOf(*at.fields, name); {
		case name == "" || !utf8.ValidString(name):
			return nil, invalid("column %s: the new name is empty, or isn't UTF-8", column)
		case i >= 0 && i != at.index:
			return nil, invalid("column %s already exists", sqlName(renamed))
		}
		if err := d.checkUnused(at.path, fields); err != nil {
			return nil, err
		}
		if i := d.partitionIndex(at.path); i >= 0 {
			d.metadata.PartitionColumns[i] = name
		}
		d.moveStatistics(at.path, renamed)
		d.renameKey(at.path, name)
		renameField(at.field(), name)
		return fields, nil
	})
}

// renameField also renames the paths under which a field's metadata lists its collations, such as "tags.element".
func renameField(f *schema.Field, name string) {
	const collationsKey = "__COLLATIONS"
	if collations, ok := f.Metadata[collationsKey].(map[string]any); ok {
		renamed := map[string]any{}
		for path, collation := range collations {
			if strings.HasPrefix(path+".", f.Name+".") {
				path = name + path[len(f.Name):]
			}
			renamed[path] = collation
		}
		f.Metadata = maps.Clone(f.Metadata)
		f.Metadata[collationsKey] = renamed
	}
	f.Name = name
}

// DropColumns removes columns, or fields inside them. The table needs column mapping. Files keep the values.
func (d *Draft) DropColumns(columns ...string) error {
	return d.changeFields(func(fields []*schema.Field) ([]*schema.Field, error) {
		var paths [][]string
		names := []string{}
		for _, column := range columns {
			at, err := d.find(&fields, column)
			if err == nil {
				err = d.checkDroppable(at)
			}
			if err != nil {
				return nil, err
			}
			*at.fields = slices.Delete(*at.fields, at.index, at.index+1)
			d.moveStatistics(at.path, nil)
			paths, names = append(paths, at.path), append(names, loggedName(at.path))
		}
		for _, path := range paths { // only now, because a generated column may go together with its source
			if err := d.checkUnused(path, fields); err != nil {
				return nil, err
			}
		}
		d.describe("DROP COLUMNS", map[string]string{"columns": text(names)})
		return fields, nil
	})
}

func (d *Draft) checkDroppable(at place) error {
	column := sqlName(at.path)
	cluster := sqltext.SplitNames(strings.Join(logicalNames(d.table, d.cluster), ","))
	switch {
	case d.partitionIndex(at.path) >= 0:
		return invalid("column %s: the table is partitioned by it", column)
	case slices.ContainsFunc(cluster, func(c []string) bool { return hasPrefix(c, at.path) }):
		return invalid("column %s: the table is clustered by it: call ClusterBy first", column)
	case d.keyIndex(at.path) >= 0:
		return invalid("column %s is part of the table's key: first change or unset property %s",
			column, declared.Property)
	case at.inKey:
		return invalid("column %s is part of the keys of a map, which might become equal without it", column)
	case len(at.path) > 1 && len(*at.fields) == 1:
		return invalid("column %s is the last field of its struct: drop the whole struct", column)
	case len(at.path) == 1 && len(*at.fields) == len(d.metadata.PartitionColumns)+1:
		return invalid("column %s is the last one that data files have", column)
	}
	return nil
}

func (d *Draft) partitionIndex(path []string) int {
	return slices.IndexFunc(d.metadata.PartitionColumns, func(name string) bool {
		return len(path) == 1 && strings.EqualFold(name, path[0])
	})
}

// keyIndex returns the position of a column in the table's declared key, or -1.
func (d *Draft) keyIndex(path []string) int {
	return slices.IndexFunc(declared.Keys(d.table), func(c *schema.Column) bool { return slices.Equal(c.Path, path) })
}

// renameKey renames a column in the table's declared key, if the key has it.
func (d *Draft) renameKey(path []string, name string) {
	i := d.keyIndex(path)
	if i < 0 {
		return
	}
	var names []string
	for _, c := range declared.Keys(d.table) {
		names = append(names, c.Field.Name)
	}
	names[i] = name
	d.metadata.Configuration[declared.Property] = declared.Format(names...)
}

// changeFields replaces the schema. change gets a copy of the fields.
func (d *Draft) changeFields(change func([]*schema.Field) ([]*schema.Field, error)) error {
	own, err := parse(d.txn.Metadata)
	if err != nil {
		return err
	}
	fields, err := change(own.Fields)
	if err != nil {
		return err
	}
	if d.metadata.SchemaString, err = schema.Format(fields); err != nil {
		return err
	}
	return nil
}

// find finds a field that is about to be renamed or dropped.
func (d *Draft) find(fields *[]*schema.Field, column string) (place, error) {
	if d.table.MappingMode() == "none" {
		return place{}, invalid("column %s: to rename or drop columns, first set property %s to name",
			column, mappingMode)
	}
	paths := sqltext.SplitNames(column)
	if len(paths) != 1 || len(paths[0]) == 0 {
		return place{}, invalid("%q is not the name of one column: put names with commas in back quotes", column)
	}
	at, err := placeOf(fields, paths[0], func(outer *schema.Field) {
		delete(outer.Metadata, spelledType) // has the old fields, so Format spells the type again
	})
	if err != nil {
		return place{}, err
	}
	if id := at.field().ID; id > greatestID(d.metadata) { // the property is wrong
		d.metadata.Configuration[maxColumnID] = strconv.Itoa(id)
	}
	return at, nil
}

// greatestID returns the greatest id that a column has had, according to the table's properties.
func greatestID(m *action.Metadata) int {
	id, _ := strconv.Atoi(m.Configuration[maxColumnID])
	return id
}

// moveStatistics renames a column in the list of statistics columns. If to is nil, it removes the column.
func (d *Draft) moveStatistics(from, to []string) {
	var names []string
	moved := false
	for _, path := range sqltext.SplitNames(d.metadata.Configuration[property.StatsColumns]) {
		if !hasPrefix(path, from) {
			names = append(names, sqlName(path))
			continue
		}
		moved = true
		if to != nil {
			names = append(names, sqlName(slices.Concat(to, path[len(from):])))
		}
	}
	if moved {
		d.metadata.Configuration[property.StatsColumns] = strings.Join(names, ",")
	}
}

func hasPrefix(path, prefix []string) bool {
	return len(path) >= len(prefix) && slices.EqualFunc(path[:len(prefix)], prefix, strings.EqualFold)
}

// checkUnused returns an error if a constraint, or an expression in the metadata of some fields, uses a column.
func (d *Draft) checkUnused(column []string, fields []*schema.Field) error {
	m := d.metadata
	for _, key := range slices.Sorted(maps.Keys(m.Configuration)) {
		if sql := m.Configuration[key]; property.IsConstraint(key) && mayUse(sql, column, d.table) {
			return invalid("column %s is used by constraint %s, which is %s: drop the constraint first",
				sqlName(column), key[len(property.ConstraintPrefix):], sql)
		}
	}
	return eachField(fields, nil, func(path []string, f *schema.Field) error {
		if sql, ok := f.Metadata[generationKey].(string); ok && mayUse(sql, column, d.table) {
			return invalid("column %s is used by the generated column %s, which is %s",
				sqlName(column), sqlName(path), sql)
		}
		if sql, ok := invariantOf(f); !ok || mayUse(sql, column, d.table) {
			return invalid("column %s is used by the invariant of column %s", sqlName(column), sqlName(path))
		}
		return nil
	})
}

// mayUse reports whether an expression may use a column, a field inside it, or a struct around it. Where the expression
// isn't understood, any mention of the outermost name counts.
func mayUse(sql string, column []string, t *schema.Table) bool {
	mentions := func(sql string) bool {
		return strings.Contains(strings.ToLower(strings.ReplaceAll(sql, "``", "`")), strings.ToLower(column[0]))
	}
	var uses func(predicate.Expr) bool
	uses = func(e predicate.Expr) bool {
		switch e := e.(type) {
		case *predicate.Column: // through arrays, paths lack the word "element"
			inner := slices.IndexFunc(column[1:], isStep)
			return hasPrefix(e.Name, column) || hasPrefix(column, e.Name) ||
				inner >= 0 && hasPrefix(e.Name, column[:inner+1])
		case *predicate.Opaque:
			return mentions(e.SQL)
		}
		return slices.ContainsFunc(e.Children(), uses)
	}
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		return mentions(sql)
	}
	return slices.ContainsFunc(predicate.RuleMeanings(e, t), uses)
}
