package predicate

import (
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/schema"
)

// CheckTexts returns an error if a parsed expression has a text that may be meant as a column. Call it before an
// expression changes rows, or becomes a rule of a table.
//
// Besides the errors of [CheckQuotes], it refuses a condition on literal texts alone, such as "stauts" <> 'new' or
// lower('Name') IS NULL. Such a condition holds for all rows or for none. Parameters are no literals, so ? = 'all'
// passes.
func CheckTexts(e Expr, t *schema.Table) error {
	if err := CheckQuotes(e, t); err != nil {
		return err
	}
	var condition Expr
	var text *Literal
	found := anyNode(e, func(e Expr) bool {
		condition = e
		text = testedText(e, t)
		return text != nil
	})
	if !found {
		return nil
	}
	advice := "put the name of a column in back quotes"
	if column := text.namedColumn(t); column != nil {
		advice = "for the column, write " + column.String()
	}
	return fmt.Errorf("%.100s is a text, so the test in %.200s has the same result for all rows: %s; "+
		"if you mean the text, write true or false for the test", Text(text), Text(condition), advice)
}

// testedText returns the text that a node tests in place of a column, or nil.
func testedText(e Expr, t *schema.Table) *Literal {
	switch e := e.(type) {
	case *Compare:
		return textInPair(t, e.L, e.R)
	case *Like:
		return textAmong(t, e.X, e.Pattern)
	case *IsNull:
		return textAmong(t, e.X)
	case *In:
		return textAmongPairs(t, e.X, e.List)
	case *Batch: // IN (?) with a long slice
		return textAmong(t, slices.Concat(e.operands, []Expr{Lit(nil)})...)
	case *Call:
		switch {
		case len(e.Args) == 0:
		case e.Name == "between", e.Name == "nullif":
			return textAmongPairs(t, e.Args[0], e.Args[1:])
		case e.Name == "nvl2": // like IS NULL
			return textAmong(t, e.Args[0])
		case e.Name == "decode" && len(e.Args) > 2: // like CASE; with two arguments, it decodes bytes
			return textAmong(t, e.Args[0], e.Args[1])
		default:
			if text := textAmong(t, e.Args...); text != nil && typeIn(e, t).Kind == schema.Boolean {
				return text
			}
		}
	}
	return nil
}

// textAmongPairs is like textInPair for a subject that is compared with each of several values.
func textAmongPairs(t *schema.Table, subject Expr, values []Expr) *Literal {
	if _, ok := subject.(*Column); ok { // it saves a pass over long lists
		return nil
	}
	for _, value := range values {
		if text := textInPair(t, subject, value); text != nil {
			return text
		}
	}
	return nil
}

// textInPair is like textAmong for a comparison. Tuples such as (a, b) are compared field by field.
func textInPair(t *schema.Table, subject, value Expr) *Literal {
	left, right := tupleFields(subject), tupleFields(value)
	if left == nil || len(left) != len(right) {
		return textAmong(t, subject, value)
	}
	for i := range left {
		if text := textInPair(t, left[i], right[i]); text != nil {
			return text
		}
	}
	return nil
}

// tupleFields returns nil unless e is a tuple.
func tupleFields(e Expr) []Expr {
	if c, ok := e.(*Call); ok && c.Name == "struct" {
		return c.Args
	}
	return nil
}

// textAmong returns the text that may stand for a column among the operands of a test, or nil. The first operand is the
// subject of the test.
func textAmong(t *schema.Table, operands ...Expr) *Literal {
	has := func(f func(Expr) bool) func(Expr) bool { return func(e Expr) bool { return anyNode(e, f) } }
	looksLikeName := func(l *Literal) bool { return l.inDoubleQuotes() || l.namedColumn(t) != nil }
	subject := operands[0]
	// The name of a collation must not count as a given value.
	if c, ok := subject.(*Call); ok && c.Name == "collate" && len(c.Args) == 2 {
		return textAmong(t, slices.Concat(c.Args[:1], operands[1:])...)
	}
	switch {
	case slices.ContainsFunc(operands, has(readsRow)), anyNode(subject, isGivenValue):
		return nil
	case slices.ContainsFunc(operands, has(isGivenValue)): // 'all' = ? is a template, but "stauts" <> ? is not
		return findText(operands[:1], looksLikeName)
	}
	if text := findText(operands, looksLikeName); text != nil {
		return text
	}
	if len(operands) == 2 && writtenText(subject) != nil && writtenText(operands[1]) != nil {
		return writtenText(subject)
	}
	// Dates and numbers are no names, as in to_date('2026-01-31') < DATE '2026-02-01'.
	return findText(operands, func(l *Literal) bool { return !numberOrTime().MatchString(l.Value.S) })
}

// numberOrTime matches texts that begin with a digit, unless letters make them a name such as 2024_total.
var numberOrTime = lazy.Regexp(`^\d[-+:.,/ \dTZ]*$`)

// readsRow reports whether a node may have another value in each row, whatever its children are.
func readsRow(e Expr) bool {
	switch e.(type) {
	case *Column, *Opaque:
		return true
	}
	return false
}

// isGivenValue reports whether a node has a value that the SQL doesn't show, such as a parameter or the current date.
func isGivenValue(e Expr) bool {
	switch e := e.(type) {
	case *Literal:
		return e.text == ""
	case *Call:
		return len(e.Args) == 0
	}
	return false
}

// writtenText returns e if it is a text in quotes, or nil.
func writtenText(e Expr) *Literal {
	if l, ok := e.(*Literal); ok && l.text != "" && l.Value.Type.Kind == schema.String && !l.isUnit {
		return l
	}
	return nil
}

// findText returns the first chosen text in quotes that some expressions have, or nil.
func findText(list []Expr, chosen func(*Literal) bool) (found *Literal) {
	for _, e := range list {
		anyNode(e, func(e Expr) bool {
			if l := writtenText(e); l != nil && chosen(l) {
				found = l
			}
			return found != nil
		})
		if found != nil {
			break
		}
	}
	return found
}

// RuleMeanings returns what a stored constraint, invariant or expression of a generated column may mean. e must not be
// bound.
//
// The log doesn't record the dialect of a rule. delta-rs puts names in double quotes, and Spark reads them as texts. If
// a rule makes sense in only one dialect, that is its only meaning. Otherwise there are two, and a row must meet both.
func RuleMeanings(e Expr, t *schema.Table) []Expr {
	if !quotesColumn(e, t) {
		return []Expr{e}
	}
	binds := func(e Expr) bool {
		_, err := BindValue(e, t, Env{Zone: time.UTC})
		return err == nil
	}
	standard := withQuotedColumns(e, t)
	switch {
	case quotesColumn(standard, t), !binds(standard) && binds(e): // only Spark has lambdas
		return []Expr{e}
	case !binds(e), testsQuotedName(e, t), !isLiteral(e) && !anyNode(e, readsRow):
		return []Expr{standard} // "Name" IS NULL and upper("Name") would be constants
	}
	return []Expr{standard, e}
}

// testsQuotedName reports whether a condition that uses no column has the name of one in double quotes.
func testsQuotedName(e Expr, t *schema.Table) bool {
	return anyNode(e, func(e Expr) bool {
		return testedText(e, t) != nil && !anyNode(e, readsRow) && quotesColumn(e, t)
	})
}
