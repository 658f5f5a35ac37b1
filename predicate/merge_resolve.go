package predicate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// The binder knows one table. So the names in a MERGE are rewritten for a joined table: it has the columns of the
// target, and then one struct with the columns of the source.
//
//	t.id = s.id AND op <> 'D'   ──►   id = s.id AND s.op <> 'D'
//
// An expression that uses only the target is then valid for the target itself, and can become a read.

// Resolve returns the statement with the names of a joined table, and that table. Its last column is the source. A name
// that no table has, or both, is a [*BindError]. target has the columns that the statement adds, and existing doesn't:
// such a column can be set, but not read.
func (m *Merge) Resolve(existing, target, source *schema.Table) (*Merge, *schema.Table, error) {
	sourceName := m.source[len(m.source)-1]
	for namesColumn(sourceName, target) || m.hasOtherUseFor(sourceName) {
		sourceName += "_"
	}
	columns := schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: source.Fields}}
	joined := &schema.Table{
		Fields: append(slices.Clip(target.Fields), &schema.Field{Name: sourceName, Type: columns}),
	}
	sides := []mergeSide{
		{name: m.target, table: existing, hiddenFrom: NotMatched},
		{name: m.source, table: source, hiddenFrom: NotMatchedBySource, prefix: []string{sourceName}},
	}
	sql, err := m.names.rewrite(m.sql, joined, func(n writtenName) ([]string, error) { return m.resolve(n, sides) })
	if err != nil {
		return nil, nil, err
	}
	resolved, params, err := parseMerge(sql, m.args)
	if err != nil {
		return nil, nil, err
	}
	resolved.OnText = m.OnText
	if resolved.On, err = params.adapted(resolved.On, joined); err != nil {
		return nil, nil, err
	}
	for i := range resolved.Clauses {
		c := &resolved.Clauses[i]
		c.IfText = m.Clauses[i].IfText
		if err := m.resolveClause(c, params, target, joined); err != nil {
			return nil, nil, err
		}
	}
	return resolved, joined, nil
}

// hasOtherUseFor reports whether the statement may have a name as a word of SQL, or as a text that [CheckQuotes] would
// take for a column.
func (m *Merge) hasOtherUseFor(name string) bool {
	name = strings.ToLower(name)
	return isWordOfValues(name) || strings.Contains(strings.ToLower(m.sql), `"`+name+`"`)
}

// isWordOfValues reports whether a word in lower case is a value by itself.
func isWordOfValues(word string) bool { return word == "default" || namelessCalls[word] }

// resolveClause resolves the columns that a clause sets, and adapts its parameters.
func (m *Merge) resolveClause(c *MergeClause, params *parameters, target, joined *schema.Table) (err error) {
	if c.If != nil {
		if c.If, err = params.adapted(c.If, joined); err != nil {
			return err
		}
	}
	for i := range c.Set {
		a := &c.Set[i]
		a.Column = &Column{Name: m.Assigned(*a, target)}
		if _, err := target.Lookup(a.Column.Name[0]); err != nil {
			return bindError("DELTA_MERGE_UNRESOLVED_EXPRESSION",
				"%s can only set columns of the target: %v", c.Rows, err)
		}
		if a.Value, err = params.assigned(*a, joined); err != nil {
			return err
		}
	}
	return nil
}

// Assigned returns the path of the column that an assignment sets, without the target's name. The target may lack it.
func (m *Merge) Assigned(a Assignment, target *schema.Table) []string {
	name := a.Column.Name
	rest, qualified := mergeSide{name: m.target}.unqualified(name)
	if qualified && (namesColumn(rest[0], target) || !namesColumn(name[0], target)) {
		return rest
	}
	return name
}

// A mergeSide is the target or the source.
type mergeSide struct {
	name       []string
	table      *schema.Table
	hiddenFrom MergeRows // the clauses that have no row of it
	prefix     []string  // of its columns in the joined table
}

// unqualified returns a name without the side's own, of which it may have only the last parts.
func (s mergeSide) unqualified(name []string) (rest []string, qualified bool) {
	for n := min(len(s.name), len(name)-1); n > 0; n-- {
		if slices.EqualFunc(name[:n], s.name[len(s.name)-n:], strings.EqualFold) {
			return name[n:], true
		}
	}
	return name, false
}

// rowsAt returns the rows that the expression at an offset of the text sees.
func (m *Merge) rowsAt(offset int) MergeRows {
	after, _ := slices.BinarySearchFunc(m.scopes, offset+1, func(s mergeScope, offset int) int {
		return cmp.Compare(s.start, offset)
	})
	return m.scopes[after-1].rows
}

// resolve returns a written name as the joined table has it.
func (m *Merge) resolve(n writtenName, sides []mergeSide) ([]string, error) {
	rows := m.rowsAt(n.start)
	var qualified, bare [][]string
	for _, side := range sides {
		if side.hiddenFrom == rows {
			continue
		}
		if rest, ok := side.unqualified(n.parts); ok && namesColumn(rest[0], side.table) {
			qualified = append(qualified, slices.Concat(side.prefix, rest))
		} else if namesColumn(n.parts[0], side.table) {
			bare = append(bare, slices.Concat(side.prefix, n.parts))
		}
	}
	found := qualified // as in Spark, the name of a table hides a struct column
	if len(found) == 0 {
		found = bare
	}
	switch len(found) {
	case 0:
		return n.parts, unresolved(n.parts, rows, sides)
	case 1:
		return found[0], nil
	}
	name := &Column{Name: n.parts}
	return nil, bindError("AMBIGUOUS_REFERENCE", "both the target and the source have a column %s: write %s or %s",
		name, &Column{Name: slices.Concat(m.target, n.parts)}, &Column{Name: slices.Concat(m.source, n.parts)})
}

// unresolved returns the error about a name that is no visible column. It returns nil for a word that SQL knows.
func unresolved(name []string, rows MergeRows, sides []mergeSide) error {
	const class = "DELTA_MERGE_UNRESOLVED_EXPRESSION"
	var reasons []string
	for i, side := range sides {
		which := [...]string{"target", "source"}[i]
		rest, qualified := side.unqualified(name)
		_, lacks := side.table.Lookup(rest[0])
		switch {
		case side.hiddenFrom == rows && (qualified || lacks == nil):
			return bindError(class, "%s has no row of the %s, so it can't use %s", rows, which, &Column{Name: name})
		case qualified:
			return bindError(class, "in the %s: %v", which, lacks)
		case side.hiddenFrom != rows:
			reasons = append(reasons, fmt.Sprintf("in the %s: %v", which, lacks))
		}
	}
	if len(name) == 1 && isWordOfValues(strings.ToLower(name[0])) {
		return nil
	}
	if len(name) > 1 {
		return bindError(class, "%s begins with neither a column nor a table: the target is %s, and the source is %s",
			&Column{Name: name}, &Column{Name: sides[0].name}, &Column{Name: sides[1].name})
	}
	return bindError(class, "%s", strings.Join(reasons, "; "))
}
