package rows

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file finds values of --set and --where that probably don't mean what the user thinks.

var (
	likeSQL = regexp.MustCompile(`(?is)^(?:'.*'|".*"|\w+\(.*\)|.*\|\|.*|` +
		`current_(?:date|timestamp)|(?:date|timestamp) '.*'|case\b.*\swhen\s.*\sthen\s.*\send)$`)
	// separator matches what people put between assignments. Spaces and & are left out: logs and URLs have them.
	separator = regexp.MustCompile(`(?i)[,;]|\sAND\s`)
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
		doubt = "is a text, and not the value of that column"
	case likeSQL.MatchString(trimmed):
		doubt = "looks like SQL, but --set takes a plain value without quotes"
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
	case likeSQL.MatchString(text) || isColumn(operand, table):
		return ": --set takes a plain value without quotes, not SQL"
	}
	return ""
}

// setsAnother reports whether a value goes on with a second assignment, as in --set name=Ann,age=7.
func setsAnother(text string, table *schema.Table) bool {
	return slices.ContainsFunc(separator.Split(text, -1)[1:], func(pair string) bool {
		name, _, found := strings.Cut(pair, "=")
		return found && isColumn(name, table)
	})
}

func isColumn(text string, table *schema.Table) bool { return base.ColumnNamed(text, table) != nil }

// checkQuotedNames refuses conditions such as 'Order ID' <> '1'. They use no column, so they match all rows or none.
func checkQuotedNames(condition predicate.Expr, table *schema.Table) error {
	if l := base.QuotedName(condition, table); l != nil {
		return base.Usagef("%s in --where is a text, so its condition would match all rows or none: for the column, "+
			"write %s; otherwise write true or false for that condition",
			l.Value.SQL(), base.ColumnNamed(l.Value.S, table))
	}
	for _, inner := range conditionsIn(condition) {
		if err := checkQuotedNames(inner, table); err != nil {
			return err
		}
	}
	return nil
}

// conditionsIn returns the outermost conditions inside an expression, such as those of CASE. Before an expression is
// bound, calls have no type, so they count only as the operands of AND, OR and NOT.
func conditionsIn(e predicate.Expr) (found []predicate.Expr) {
	switch e.(type) {
	case *predicate.And, *predicate.Or, *predicate.Not:
		return e.Children()
	}
	for _, child := range e.Children() {
		if child.Type().Kind == schema.Boolean {
			found = append(found, child)
		} else {
			found = append(found, conditionsIn(child)...)
		}
	}
	return found
}
