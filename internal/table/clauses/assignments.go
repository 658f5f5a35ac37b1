package clauses

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/value/edits"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// assignments returns what an UPDATE or an INSERT sets. The gate fills in the columns that an INSERT leaves out, and
// those that the table computes.
func (c *compiler) assignments(written predicate.MergeClause) ([]predicate.Assignment, error) {
	inserts := written.Rows == predicate.NotMatched
	if written.Star {
		return c.star(inserts)
	}
	var list []predicate.Assignment
	for _, a := range written.Set {
		if inserts && len(a.Column.Name) > 1 {
			return nil, fmt.Errorf("an INSERT sets whole columns, and %s is a field: "+
				"give the column a value such as named_struct('a', 1, 'b', 2)", a.Column)
		}
		column, err := c.target.Lookup(a.Column.Name...)
		if err != nil { // package assign explains it
			list = append(list, a)
			continue
		}
		if assign.IsDefault(a.Value, c.joined) && (inserts || assign.IsComputed(column.Field)) {
			continue
		}
		if name, ok := a.Value.(*predicate.Column); ok && c.statement.AddsColumns {
			if given, err := c.joined.Lookup(name.Name...); err == nil {
				a.Value = completed(given.Path, given.Type, column.Type, false)
			}
		}
		list = append(list, a)
	}
	return list, nil
}

// star returns the assignments for which * stands. The source may lack columns only if the table computes them, or if
// the statement has WITH SCHEMA EVOLUTION.
func (c *compiler) star(inserts bool) (list []predicate.Assignment, _ error) {
	for _, f := range c.target.Fields {
		given, err := c.sourceTable.Lookup(f.Name)
		switch {
		case err == nil:
			value := predicate.Col(c.sourceName, given.Field.Name)
			if c.statement.AddsColumns {
				value = completed([]string{c.sourceName, f.Name}, given.Type, f.Type, !inserts)
			}
			list = append(list, predicate.Assignment{Column: &predicate.Column{Name: []string{f.Name}}, Value: value})
		case fieldNamed(c.sourceTable.Fields, f.Name) != nil: // there are several
			return nil, err
		case !c.statement.AddsColumns && !assign.IsComputed(f):
			return nil, fmt.Errorf("* stands for all columns of the table, and the source lacks %s: %s",
				schema.QuoteName(f.Name), c.lackAdvice(f.Name))
		}
	}
	return list, nil
}

// lackAdvice returns the remedy for a column that * needs. SCHEMA EVOLUTION would add a misspelled one to the table.
func (c *compiler) lackAdvice(name string) string {
	wanted := []rune(strings.ToLower(name))
	for _, f := range c.sourceTable.Fields {
		isNear := edits.Distance(wanted, []rune(strings.ToLower(f.Name))) <= (len(wanted)+1)/3
		if isNear && fieldNamed(c.target.Fields, f.Name) == nil {
			return "if " + schema.QuoteName(f.Name) + " is meant, rename it; otherwise add it, or name the columns"
		}
	}
	return "add it, name the columns instead of *, or write MERGE WITH SCHEMA EVOLUTION"
}

func fieldNamed(fields []*schema.Field, name string) *schema.Field {
	i := slices.IndexFunc(fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
	if i < 0 {
		return nil
	}
	return fields[i]
}

// completed returns the value at a path of the source, with the fields that its struct lacks. These are NULL, unless
// they keep the values that the target has at the same path.
func completed(path []string, from, to schema.Type, keeps bool) predicate.Expr {
	given := predicate.Col(path...)
	if !lacksFields(from, to) {
		return given
	}
	fields := &predicate.Call{Name: "named_struct"}
	for _, f := range to.Nested.Fields {
		inner := append(slices.Clip(path), f.Name)
		value := predicate.Lit(nil)
		if own := fieldNamed(from.Nested.Fields, f.Name); own != nil {
			value = completed(inner, own.Type, f.Type, keeps)
		} else if keeps {
			value = predicate.Col(inner[1:]...)
		}
		fields.Args = append(fields.Args, predicate.Lit(f.Name), value)
	}
	isNull := predicate.Null(given)
	if keeps {
		isNull = predicate.AllOf(isNull, predicate.Null(predicate.Col(path[1:]...)))
	}
	return &predicate.Case{Whens: []predicate.When{{If: predicate.Negate(isNull), Then: fields}}}
}

// lacksFields reports whether a struct, or one within it, lacks a field of another.
func lacksFields(from, to schema.Type) bool {
	if from.Kind != schema.Struct || to.Kind != schema.Struct {
		return false
	}
	return slices.ContainsFunc(to.Nested.Fields, func(f *schema.Field) bool {
		own := fieldNamed(from.Nested.Fields, f.Name)
		return own == nil || lacksFields(own.Type, f.Type)
	})
}

// NewColumns returns the columns and fields that a statement adds to a table: those of the source that it sets, and
// that the table lacks. As in Spark, they get the source's types, whatever their values are.
func NewColumns(statement *predicate.Merge, target *schema.Table, source *arrow.Schema) *arrow.Schema {
	var set [][]string
	for _, clause := range statement.Clauses {
		if !statement.AddsColumns || clause.Rows == predicate.NotMatchedBySource {
			continue
		}
		if clause.Star {
			set = append(set, nil)
		}
		for _, a := range clause.Set {
			set = append(set, statement.Assigned(a, target))
		}
	}
	return arrow.NewSchema(newFields(source.Fields(), target.Fields, set), nil)
}

// newFields is NewColumns for one struct. set has the paths below it that get values. An empty path stands for all.
func newFields(given []arrow.Field, existing []*schema.Field, set [][]string) (added []arrow.Field) {
	for _, f := range given {
		var below [][]string
		for _, path := range set {
			if len(path) == 0 {
				below = append(below, nil)
			} else if strings.EqualFold(path[0], f.Name) {
				below = append(below, path[1:])
			}
		}
		var own *schema.Type
		if found := fieldNamed(existing, f.Name); found != nil {
			own = &found.Type
		}
		if f.Type = newPart(f.Type, own, below); f.Type != nil {
			added = append(added, f)
		}
	}
	return added
}

// newPart returns the part of a type that is new, or nil. existing is nil if the table lacks the whole value.
func newPart(given arrow.DataType, existing *schema.Type, set [][]string) arrow.DataType {
	setsAll := slices.ContainsFunc(set, func(path []string) bool { return len(path) == 0 })
	if existing == nil && setsAll {
		return given
	}
	switch given := given.(type) {
	case *arrow.StructType:
		if existing != nil && existing.Kind != schema.Struct {
			return nil
		}
		var own []*schema.Field
		if existing != nil {
			own = existing.Nested.Fields
		}
		if fields := newFields(given.Fields(), own, set); len(fields) > 0 {
			return arrow.StructOf(fields...)
		}
	case *arrow.MapType:
		if setsAll && existing.Kind == schema.Map {
			if value := newPart(given.ItemType(), &existing.Nested.Elem, set); value != nil {
				return arrow.MapOf(given.KeyType(), value)
			}
		}
	case arrow.ListLikeType:
		if setsAll && existing.Kind == schema.Array {
			if element := newPart(given.Elem(), &existing.Nested.Elem, set); element != nil {
				return arrow.ListOf(element)
			}
		}
	}
	return nil
}
