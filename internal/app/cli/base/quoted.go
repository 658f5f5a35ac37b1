package base

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ColumnNamed returns the column or the nested field that a text names, or nil.
func ColumnNamed(text string, table *schema.Table) *schema.Column {
	name := PlainName(strings.TrimSpace(text))
	for _, path := range [][]string{{name}, strings.Split(name, ".")} {
		if column, err := table.Lookup(path...); err == nil {
			return column
		}
	}
	return nil
}

// QuotedName returns a text in a new value that was probably meant as a column, or nil. Such a text is the name of a
// column, and the value uses no column, so it is the same in all rows.
func QuotedName(e predicate.Expr, table *schema.Table) *predicate.Literal {
	if usesColumn(e) {
		return nil
	}
	if l, ok := e.(*predicate.Literal); ok && l.Type().Kind == schema.String && ColumnNamed(l.Value.S, table) != nil {
		return l
	}
	for _, child := range e.Children() {
		if l := QuotedName(child, table); l != nil {
			return l
		}
	}
	return nil
}

func usesColumn(e predicate.Expr) bool {
	_, ok := e.(*predicate.Column)
	return ok || slices.ContainsFunc(e.Children(), usesColumn)
}
