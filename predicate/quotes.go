package predicate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// ErrAmbiguousQuotes matches the errors of [CheckQuotes].
var ErrAmbiguousQuotes = errors.New("ambiguous double quotes")

// CheckQuotes returns an error if a parsed expression has the name of a column in double quotes. Spark reads "day" as
// text, but standard SQL reads it as the column. So "day" >= '2026-01-03' is TRUE for every row, which is hardly
// meant. Call CheckQuotes before an expression changes rows.
func CheckQuotes(e Expr, t *schema.Table) (err error) {
	anyNode(e, func(e Expr) bool {
		column := quotedColumn(e, t)
		if column == nil {
			return false
		}
		name := column.String()
		if len(column.Name) == 1 {
			name = "`" + strings.ReplaceAll(column.Name[0], "`", "``") + "`"
		}
		l := e.(*Literal)
		err = fmt.Errorf("predicate: %w: %s is text in Spark SQL, but a column in other dialects: "+
			"write %s for the column, or %s for the text", ErrAmbiguousQuotes, l.text, name, l.Value.SQL())
		return true
	})
	return err
}

// BothQuotings returns a filter that is TRUE wherever e is, and also where e would be if the names of columns in double
// quotes stood for these columns. Use it for a read whose dialect is unknown. If [CheckQuotes] accepts e, the result is
// e. e must not be bound.
func BothQuotings(e Expr, t *schema.Table, env Env) Expr {
	if !quotesColumn(e, t) {
		return e
	}
	conjuncts := Conjuncts(e)
	for i, conjunct := range conjuncts { // one by one, so that partition conjuncts stay conjuncts
		if !quotesColumn(conjunct, t) {
			continue
		}
		standard := withQuotedColumns(conjunct, t)
		// Another dialect may allow what Spark rejects, and then any row may match.
		if _, err := Bind(standard, t, env); err != nil || quotesColumn(standard, t) {
			standard = unknownFilter("a name in double quotes may be a column")
		}
		conjuncts[i] = AnyOf(conjunct, standard)
	}
	return AllOf(conjuncts...)
}

// unknownFilter returns a filter that may have any result. So does its text, when it is parsed again.
func unknownFilter(reason string) Expr {
	return &Opaque{SQL: "EXISTS (SELECT * FROM unknown)", Reason: reason, Typ: booleanType}
}

func quotesColumn(e Expr, t *schema.Table) bool {
	return anyNode(e, func(e Expr) bool { return quotedColumn(e, t) != nil })
}

// withQuotedColumns replaces the names of columns in double quotes by the columns, except inside an [Opaque].
func withQuotedColumns(e Expr, t *schema.Table) Expr {
	if column := quotedColumn(e, t); column != nil {
		return column
	}
	children := slices.Clone(e.Children())
	for i, child := range children {
		children[i] = withQuotedColumns(child, t)
	}
	return WithChildren(e, children)
}

// quotedColumn returns the column whose name e has in double quotes, or nil.
func quotedColumn(e Expr, t *schema.Table) *Column {
	l, ok := e.(*Literal)
	if !ok || !l.inDoubleQuotes() {
		return nil
	}
	if strings.Contains(l.text, `\`) { // a name has no escapes
		name := strings.ReplaceAll(l.text[1:len(l.text)-1], `""`, `"`)
		if column := columnNamed(name, t); column != nil {
			return column
		}
	}
	return columnNamed(l.Value.S, t)
}

func (e *Literal) inDoubleQuotes() bool { return strings.HasPrefix(e.text, `"`) }

// columnNamed returns the column that has a name, or a path with dots. It returns nil if there is none.
func columnNamed(name string, t *schema.Table) *Column {
	for _, f := range t.Fields { // not Lookup, which spends time on suggestions for each text of a long list
		if strings.EqualFold(f.Name, name) {
			return &Column{Name: []string{f.Name}}
		}
	}
	first, _, dotted := strings.Cut(name, ".")
	if !dotted || columnNamed(first, t) == nil {
		return nil
	}
	c, err := t.Lookup(strings.Split(name, ".")...)
	if err != nil {
		return nil
	}
	return &Column{Name: c.Path}
}
