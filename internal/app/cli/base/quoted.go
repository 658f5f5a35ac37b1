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

// QuotedName returns a text in an expression that was probably meant as a column, or nil. Such a text is the name of a
// column, and the expression uses no column, so it has the same value in all rows.
func QuotedName(e predicate.Expr, table *schema.Table) *predicate.Literal {
	return findText(e, func(text string) bool { return ColumnNamed(text, table) != nil })
}

// OnlyText returns a text of an expression that uses no column, or nil. A whole condition of this kind may have a
// misspelled name in the wrong quotes.
func OnlyText(e predicate.Expr) *predicate.Literal {
	return findText(e, func(string) bool { return true })
}

// findText returns the first chosen text of an expression that uses no column.
func findText(e predicate.Expr, chosen func(string) bool) *predicate.Literal {
	if usesColumn(e) {
		return nil
	}
	return firstText(e, chosen)
}

func firstText(e predicate.Expr, chosen func(string) bool) *predicate.Literal {
	if l, ok := e.(*predicate.Literal); ok && l.Type().Kind == schema.String && chosen(l.Value.S) {
		return l
	}
	for _, child := range e.Children() {
		if l := firstText(child, chosen); l != nil {
			return l
		}
	}
	return nil
}

func usesColumn(e predicate.Expr) bool {
	_, ok := e.(*predicate.Column)
	return ok || slices.ContainsFunc(e.Children(), usesColumn)
}
