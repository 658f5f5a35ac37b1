package rows

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file finds values of --set and --set-expr that probably don't mean what the user thinks.

var (
	likeSQL = lazy.Regexp(`(?is)^(?:'.*'|".*"|\w+\(.*\)|.*\|\|.*|` +
		`current_(?:date|timestamp)|(?:date|timestamp) '.*'|case\b.*\swhen\s.*\sthen\s.*\send)$`)
	// separator matches what people put between assignments. Spaces and & are left out: logs and URLs have them.
	separator = lazy.Regexp(`(?i)[,;]|\sAND\s`)
)

// errSetsZeros ends the error for a value of --set such as 007, in a column of numbers.
var errSetsZeros = errors.New("codes need a string column; if it is a number, write it without them")

// checkText refuses a text for a string column if the user may mean something else: --where takes SQL, but --set
// doesn't.
func checkText(f arrow.Field, text string, table *schema.Table) error {
	var doubt string
	switch trimmed := strings.TrimSpace(text); {
	case f.Type.ID() != arrow.STRING:
		return nil
	case strings.EqualFold(trimmed, "NULL"):
		doubt = "is a text: for no value, use --set-null"
	case setsAnother(text, table):
		doubt = "is one text: to set several columns, repeat --set"
	case isColumn(text, table):
		doubt = "is a text, and not the value of that column: for that value, use --set-expr"
	case likeSQL().MatchString(trimmed):
		doubt = "looks like SQL, but --set takes a plain value without quotes: for SQL, use --set-expr"
	default:
		return nil
	}
	return base.Usagef("the new value of %s: %q %s; to store it as it is written, add --verbatim",
		schema.QuoteName(f.Name), text, doubt)
}

// valueAdvice returns the end of the error for a value of --set that doesn't fit its column. It may be empty.
func valueAdvice(text string, table *schema.Table) string {
	text = strings.TrimSpace(text)
	operand := text
	if i := strings.IndexAny(text, "+-*/"); i >= 0 {
		operand = text[:i]
	}
	switch {
	case text == "" || strings.EqualFold(text, "NULL"):
		return ": for no value, use --set-null"
	case setsAnother(text, table):
		return ": repeat --set for each column"
	case likeSQL().MatchString(text) || isColumn(operand, table):
		return ": --set takes a plain value without quotes, not SQL: for SQL, use --set-expr"
	}
	return ""
}

// setsAnother reports whether a value goes on with a second assignment, as in --set name=Ann,age=7.
func setsAnother(text string, table *schema.Table) bool {
	return slices.ContainsFunc(separator().Split(text, -1)[1:], func(pair string) bool {
		name, _, found := strings.Cut(pair, "=")
		return found && isColumn(name, table)
	})
}

func isColumn(text string, table *schema.Table) bool { return base.ColumnNamed(text, table) != nil }

// checkAssignment refuses an assignment of --set-expr that is valid SQL by accident: it has the wrong quotes, has lost
// them in a shell, or has AND instead of a comma.
func checkAssignment(a predicate.Assignment, table *schema.Table) error {
	c, err := table.Lookup(a.Column.Name...)
	if err != nil {
		return nil // binding reports this, with suggestions
	}
	// 2026-01-31 would become '1994', or 1994 seconds after 1970 began.
	if (c.Type.Kind == schema.String || c.Type.Kind == schema.Timestamp) && hasOnlyNumbers(a.Value) {
		return base.Usagef("the new value of %s is a number, and the column is a %s: put the text in single "+
			"quotes, and the whole of --set-expr in double quotes; to store the number, add --verbatim", c, c.Type)
	}
	if hidesAssignment(a.Value) {
		return base.Usagef("the new value of %s is one condition with AND: to set several columns, put commas "+
			"between them; for the condition, add --verbatim", c)
	}
	if l := base.QuotedName(a.Value, table); l != nil {
		return base.Usagef("the new value of %s: %s is a text: for the column, write %s; for the text, add "+
			"--verbatim", c, l.Value.SQL(), base.ColumnNamed(l.Value.S, table))
	}
	return nil
}

// hasOnlyNumbers reports whether an expression is a number, or arithmetic on numbers.
func hasOnlyNumbers(e predicate.Expr) bool {
	switch e := e.(type) {
	case *predicate.Literal:
		return e.Type().Kind >= schema.Byte && e.Type().Kind <= schema.Decimal
	case *predicate.Arith:
		return hasOnlyNumbers(e.L) && hasOnlyNumbers(e.R)
	case *predicate.Call: // a sign, as in the telephone number +49-30-1234
		return (e.Name == "positive" || e.Name == "negative") && len(e.Args) == 1 && hasOnlyNumbers(e.Args[0])
	}
	return false
}

// hidesAssignment reports whether a value has the form of "true AND n = 2": a constant, AND, and an assignment.
func hidesAssignment(e predicate.Expr) bool {
	and, ok := e.(*predicate.And)
	if !ok {
		return false
	}
	_, isConstant := and.Args[0].(*predicate.Literal)
	next, isComparison := and.Args[1].(*predicate.Compare)
	if !isConstant || !isComparison || next.Op != predicate.EQ {
		return false
	}
	_, isColumn := next.L.(*predicate.Column)
	return isColumn
}
