package rows

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// CSV and JSON have no types, and a type that is guessed from the values can change them: as a double, the code 1.10
// is 1.1. So the statement decides the types of its source where it can. merge_guesses.go checks the other columns.

// A joinedStatement is a MERGE whose names are those of one table: see [predicate.Merge.Resolve].
type joinedStatement struct {
	*predicate.Merge
	table *schema.Table
	env   predicate.Env
}

// join resolves the statement for a source. The columns that it sets and the table lacks are void. join returns nil if
// the statement has wrong names, which the library reports.
func (m *merging) join(source []*schema.Field) *joinedStatement {
	grown := slices.Clone(m.target.Fields)
	for _, clause := range m.statement.Clauses {
		for _, a := range clause.Set {
			name := m.statement.Assigned(a, m.target)[0]
			if !slices.ContainsFunc(grown, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) }) {
				grown = append(grown, voidField(name))
			}
		}
	}
	resolved, table, err := m.statement.Resolve(m.target, &schema.Table{Fields: grown}, &schema.Table{Fields: source})
	if err != nil {
		return nil
	}
	return &joinedStatement{resolved, table, m.env}
}

func voidField(name string) *schema.Field {
	return &schema.Field{Name: name, Type: schema.Type{Kind: schema.Void}, Nullable: true}
}

// sourcePath returns the path of a column within the source, or nil if it belongs to the target.
func (j *joinedStatement) sourcePath(path []string) []string {
	if path[0] != j.table.Fields[len(j.table.Fields)-1].Name {
		return nil
	}
	return path[1:]
}

// parts returns the conditions and the assignments of all clauses.
func (j *joinedStatement) parts() (conditions []predicate.Expr, assignments []predicate.Assignment) {
	conditions = append(conditions, j.On)
	for _, clause := range j.Clauses {
		if clause.If != nil {
			conditions = append(conditions, clause.If)
		}
		assignments = append(assignments, clause.Set...)
	}
	return conditions, assignments
}

// sourceTypes returns the types by which text is read. They come from --schema, or else from the statement, or else
// from the table's column with the same name. The table's columns come first, for CSV without a header.
func (m *merging) sourceTypes(implied []arrow.Field) *arrow.Schema {
	chosen := merged(m.declared, implied).Fields()
	fields := merged(m.tableColumns(), chosen).Fields()
	for i, f := range fields {
		if other, ok := fieldAt(chosen, []string{f.Name}); ok && !arrow.TypeEqual(other.Type, f.Type) {
			other.Name = f.Name
			fields[i] = other
		}
	}
	return arrow.NewSchema(fields, nil)
}

// impliedTypes returns the columns of the source whose types follow from their uses.
func (m *merging) impliedTypes() (implied []arrow.Field) {
	if m.CSV.NoHeader { // each further name would be a further field of the rows
		return nil
	}
	names := m.statement.SourceNames(m.target)
	var source []*schema.Field
	for _, name := range names {
		source = append(source, voidField(name))
	}
	j := m.join(source)
	if j == nil {
		return nil
	}
	f := &useFinder{joinedStatement: j, target: m.tableColumns(), uses: map[string]*uses{}}
	for _, name := range names {
		f.uses[strings.ToLower(name)] = &uses{}
	}
	f.findAll()
	hasStar := slices.ContainsFunc(j.Clauses, func(c predicate.MergeClause) bool { return c.Star })
	for _, name := range names {
		u := f.uses[strings.ToLower(name)]
		// A mere namesake must not round the values that are meant for another column.
		own, ok := fieldAt(f.target, []string{name})
		if ok && (hasStar || len(u.partners) == 0 || !arrow.IsFloating(own.Type.ID())) {
			u.partners = append(u.partners, own)
		}
		if like, ok := u.decide(); ok {
			implied = append(implied, withTypeOf(name, like))
		}
	}
	return implied
}

// withTypeOf returns a column with the type of another, and without its rules.
func withTypeOf(name string, like arrow.Field) arrow.Field {
	metadata := map[string]string{}
	for key, value := range like.Metadata.ToMap() {
		if strings.HasPrefix(key, "ARROW:extension:") { // it marks a variant
			metadata[key] = value
		}
	}
	return arrow.Field{Name: name, Type: like.Type, Nullable: true, Metadata: arrow.MetadataFrom(metadata)}
}

// fieldAt returns the column or the field of a struct at a path.
func fieldAt(fields []arrow.Field, path []string) (arrow.Field, bool) {
	i := slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, path[0]) })
	if i < 0 {
		return arrow.Field{}, false
	}
	if len(path) == 1 {
		return fields[i], true
	}
	if parent, ok := fields[i].Type.(*arrow.StructType); ok {
		return fieldAt(parent.Fields(), path[1:])
	}
	return arrow.Field{}, false
}

// uses are what a statement does with one column of its source.
type uses struct {
	partners []arrow.Field // the table's columns that it is assigned to or equated with; a boolean for a condition
	// addends are the table's decimal columns that it is added to or subtracted from. A double would round them.
	addends []arrow.Field
	// SQL converts a string that meets a number, so with a guessed type '007' would equal 7.
	meetsStringColumn bool
	meetsString       bool // such as a constant
}

// decide returns a column with the type that the uses imply. It reports false if they imply none, or several.
func (u *uses) decide() (arrow.Field, bool) {
	switch {
	case u.meetsStringColumn, u.meetsString && len(u.partners) == 0:
		return arrow.Field{Type: arrow.BinaryTypes.String}, true
	case len(u.partners) > 0:
		return alike(u.partners)
	case len(u.addends) > 0:
		return alike(u.addends)
	}
	return arrow.Field{}, false
}

// alike returns the first of some columns, and whether all have its type.
func alike(columns []arrow.Field) (arrow.Field, bool) {
	differs := func(f arrow.Field) bool { return !arrow.TypeEqual(f.Type, columns[0].Type) }
	return columns[0], !slices.ContainsFunc(columns, differs)
}

// A useFinder collects the uses from the expressions as they were parsed. All columns of the source are void.
type useFinder struct {
	*joinedStatement
	target []arrow.Field
	uses   map[string]*uses // by name in lower case
}

func (f *useFinder) findAll() {
	conditions, assignments := f.parts()
	f.areConditions(conditions...)
	for _, e := range conditions {
		f.find(e)
	}
	for _, a := range assignments {
		if column, ok := fieldAt(f.target, a.Column.Name); ok {
			f.addPartner(column, a.Value)
		}
		f.find(a.Value)
	}
}

func (f *useFinder) find(e predicate.Expr) {
	switch e := e.(type) {
	case *predicate.And, *predicate.Or, *predicate.Not:
		f.areConditions(e.Children()...)
	case *predicate.Case:
		for _, when := range e.Whens {
			f.areConditions(when.If)
		}
	case *predicate.In:
		f.meet(true, e.Children()...)
	case *predicate.Compare:
		f.meet(e.Op == predicate.EQ || e.Op == predicate.NE || e.Op == predicate.NullSafe, e.L, e.R)
	case *predicate.Arith:
		f.areSummed(terms(e))
	}
	if values := alternatives(e); len(values) > 1 {
		f.meet(true, values...)
	}
	for _, child := range e.Children() {
		f.find(child)
	}
}

func (f *useFinder) areConditions(list ...predicate.Expr) {
	f.addPartner(arrow.Field{Type: arrow.FixedWidthTypes.Boolean}, list...)
}

func (f *useFinder) addPartner(column arrow.Field, list ...predicate.Expr) {
	for _, u := range f.usesOf(list) {
		u.partners = append(u.partners, column)
	}
}

// areSummed notes the table's decimal columns among the terms of a sum.
func (f *useFinder) areSummed(list []predicate.Expr) {
	for _, e := range list {
		c, ok := e.(*predicate.Column)
		if !ok {
			continue
		}
		if column, ok := fieldAt(f.target, c.Name); ok && arrow.IsDecimal(column.Type.ID()) {
			for _, u := range f.usesOf(list) {
				u.addends = append(u.addends, column)
			}
		}
	}
}

// terms returns the alternatives of some expressions, with the operands in place of each sum and difference.
func terms(list ...predicate.Expr) (values []predicate.Expr) {
	for _, e := range alternatives(list...) {
		if a, ok := e.(*predicate.Arith); ok && (a.Op == predicate.Add || a.Op == predicate.Sub) {
			values = append(values, terms(a.Children()...)...)
		} else {
			values = append(values, e)
		}
	}
	return values
}

// meet notes that some expressions get a common type. asEquals is false if they are only ordered: 2.5 may be compared
// with an integer, and a date with the constant '2026-01-31'.
func (f *useFinder) meet(asEquals bool, list ...predicate.Expr) {
	found := f.usesOf(list)
	if len(found) == 0 {
		return
	}
	var meetsString, meetsStringColumn bool
	for _, e := range alternatives(list...) {
		bound, err := predicate.BindValue(e, f.table, f.env)
		isString := err == nil && bound.Type().Kind == schema.String
		_, isConstant := bound.(*predicate.Literal)
		meetsString = meetsString || isString && (asEquals || !isConstant)
		if c, ok := e.(*predicate.Column); ok {
			meetsStringColumn = meetsStringColumn || isString
			if column, ok := fieldAt(f.target, c.Name); ok && asEquals {
				f.addPartner(column, list...)
			}
		}
	}
	for _, u := range found {
		u.meetsString = u.meetsString || meetsString
		u.meetsStringColumn = u.meetsStringColumn || meetsStringColumn
	}
}

// usesOf returns the uses of the source's columns among the alternatives of some expressions.
func (f *useFinder) usesOf(list []predicate.Expr) (found []*uses) {
	for _, e := range alternatives(list...) {
		c, ok := e.(*predicate.Column)
		if !ok {
			continue
		}
		if path := f.sourcePath(c.Name); len(path) == 1 && f.uses[strings.ToLower(path[0])] != nil {
			found = append(found, f.uses[strings.ToLower(path[0])])
		}
	}
	return found
}

// firstAlternative has the functions that return one of their arguments, with the position of the first such argument.
var firstAlternative = map[string]int{"coalesce": 0, "nvl": 0, "ifnull": 0, "nullif": 0, "if": 1, "nvl2": 1}

// alternatives returns the expressions, with the branches in place of each CASE and each function that stands for one.
func alternatives(list ...predicate.Expr) (values []predicate.Expr) {
	for _, e := range list {
		var branches []predicate.Expr
		switch e := e.(type) {
		case *predicate.Case:
			for _, when := range e.Whens {
				branches = append(branches, when.Then)
			}
			if e.Else != nil {
				branches = append(branches, e.Else)
			}
		case *predicate.Call:
			if first, ok := firstAlternative[e.Name]; ok && first < len(e.Args) {
				branches = e.Args[first:]
			}
		}
		if branches == nil {
			values = append(values, e)
		} else {
			values = append(values, alternatives(branches...)...)
		}
	}
	return values
}
