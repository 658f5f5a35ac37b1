package rows

import (
	"fmt"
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
	likeSQL      = regexp.MustCompile(`(?s)^(?:'.*'|".*"|\w+\(.*\)|.*\|\|.*)$`)
	leadingZeros = regexp.MustCompile(`^0\d`)
)

// warnOfValue says how a value is stored, if the user may expect something else: --where takes SQL, but --set doesn't.
func (u *updating) warnOfValue(f arrow.Field, text string, table *schema.Table) {
	name := schema.QuoteName(f.Name)
	id := f.Type.ID()
	switch trimmed := strings.TrimSpace(text); {
	case id == arrow.STRING && strings.EqualFold(trimmed, "NULL"):
		u.Note(fmt.Sprintf("Warning: %s gets the text %q. For no value, use --set-null instead.", name, text))
	case id == arrow.STRING && setsAnother(text, table):
		u.Note(fmt.Sprintf("Warning: %s gets the whole text %q. To set several columns, repeat --set.", name, text))
	case id == arrow.STRING && isColumn(text, table):
		u.Note(fmt.Sprintf("Warning: %s gets the text %q, not the value of that column.", name, text))
	case id == arrow.STRING && likeSQL.MatchString(trimmed):
		u.Note(fmt.Sprintf("Warning: %s gets the text %s exactly as it is written, including any quotes. "+
			"--set takes a plain value, not SQL.", name, text))
	case (arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id)) && leadingZeros.MatchString(trimmed):
		u.Note(fmt.Sprintf("Warning: %s stores numbers, so %s loses its leading zeros.", name, text))
	}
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
	return slices.ContainsFunc(strings.Split(text, ",")[1:], func(pair string) bool {
		name, _, found := strings.Cut(pair, "=")
		return found && isColumn(name, table)
	})
}

func isColumn(text string, table *schema.Table) bool {
	name := base.PlainName(strings.TrimSpace(text))
	return slices.ContainsFunc(table.Fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) })
}

// warnOfQuotedNames warns of conditions such as 'Order ID' <> '1'. They use no column, so they match all rows or none.
func (a *app) warnOfQuotedNames(e predicate.Expr, table *schema.Table) {
	switch e.(type) {
	case *predicate.And, *predicate.Or, *predicate.Not:
	default:
		if usesColumn(e) {
			return
		}
	}
	if l, ok := e.(*predicate.Literal); ok && isColumn(l.Value.S, table) {
		a.Note(fmt.Sprintf("Warning: %s in --where is a text, so its condition matches all rows or none. "+
			"For the column, write %s.", l.Value.SQL(), schema.QuoteName(l.Value.S)))
	}
	for _, child := range e.Children() {
		a.warnOfQuotedNames(child, table)
	}
}

func usesColumn(e predicate.Expr) bool {
	_, ok := e.(*predicate.Column)
	return ok || slices.ContainsFunc(e.Children(), usesColumn)
}
