package predicate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrAmbiguousQuotes matches the errors of [CheckQuotes].
var ErrAmbiguousQuotes = errors.New("ambiguous double quotes")

// CheckQuotes returns an error if a parsed expression has the name of a column in double quotes. Spark reads "day" as
// text, but standard SQL reads it as the column. So "day" >= '2026-01-03' is TRUE for every row, which is hardly
// meant. It accepts a unit, as in date_trunc("day", ts), unless the column of that name is a string. An expression
// that changes rows needs [CheckTexts].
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
		err = fmt.Errorf("%w: %s is text in Spark SQL, but a column in other dialects: "+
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

// unitPositions has the argument by which a function takes a unit of time, a weekday or a pattern of a date.
var unitPositions = map[string]int{
	"date_trunc": 0, "date_part": 0, "datepart": 0, "extract": 0, "trunc": 1, "next_day": 1, "date_format": 1,
}

// markUnit marks the literal that a call takes as its unit. In every dialect, that argument is text.
func markUnit(c *Call) {
	position, ok := unitPositions[c.Name]
	if !ok || len(c.Args) != 2 {
		return
	}
	l, ok := c.Args[position].(*Literal)
	if !ok {
		return
	}
	// Other dialects also have trunc(number, digits).
	l.isUnit = c.Name != "trunc" || civil.UnitNamed(l.Value.S) != civil.NoUnit
}

// quotedColumn returns the column that e may stand for, because it has its name in double quotes, or nil.
func quotedColumn(e Expr, t *schema.Table) *Column {
	l, ok := e.(*Literal)
	if !ok || !l.inDoubleQuotes() {
		return nil
	}
	column := l.namedColumn(t)
	if column != nil && l.isUnit {
		if c, err := t.Lookup(column.Name...); err == nil && c.Type.Kind != schema.String {
			return nil
		}
	}
	return column
}

// namedColumn returns the column whose name is between the literal's quotes, or nil.
func (e *Literal) namedColumn(t *schema.Table) *Column {
	if strings.Contains(e.text, `\`) { // a name has no escapes
		name := strings.ReplaceAll(e.text[1:len(e.text)-1], `""`, `"`)
		if column := columnNamed(name, t); column != nil {
			return column
		}
	}
	return columnNamed(e.Value.S, t)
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
