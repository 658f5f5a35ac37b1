package predicate

import (
	"cmp"
	"fmt"

	"github.com/deltaskip/deltaskip/schema"
)

// An Assignment is one item in the SET clause of an UPDATE. Neither side is bound.
type Assignment struct {
	Column *Column // a column, or a field of a struct
	Value  Expr
}

// String returns SQL text that parses to the same assignment.
func (a Assignment) String() string { return a.Column.String() + " = " + a.Value.String() }

// ParseAssignments parses the SET clause of an UPDATE, such as "n = n + ?, status = upper(status)". The word SET is
// optional. args and table are as in [ParseWith]. A parameter that is a whole value is converted as if it were compared
// with its column.
func ParseAssignments(sql string, args []any, table *schema.Table) ([]Assignment, error) {
	params, err := findParameters(sql, args)
	if err != nil {
		return nil, err
	}
	p, err := newParser(sql, ParseOptions{}, params, nil)
	if err != nil {
		return nil, err
	}
	list, err := p.assignments()
	if err = cmp.Or(p.lexical, err); err != nil {
		return nil, err
	}
	for i, a := range list {
		if list[i].Value, err = params.assigned(a, table); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// assignments parses the complete text.
func (p *parser) assignments() (list []Assignment, err error) {
	if p.tok.is("SET") && isName(p.peek()) { // otherwise it is the name of a column
		p.advance()
	}
	for more := true; more; more = p.accept(",") {
		a, err := p.assignment()
		if err != nil {
			return nil, err
		}
		list = append(list, a)
	}
	if p.tok.kind != tokenEOF {
		return nil, p.unexpected("a comma or the end of the assignments")
	}
	return list, nil
}

func (p *parser) assignment() (Assignment, error) {
	name, err := p.qualifiedName()
	if err != nil {
		return Assignment{}, err
	}
	if !p.accept("=") && !p.accept("==") { // Spark has one token for both
		return Assignment{}, p.unexpected(`"="`)
	}
	value, err := p.expression()
	return Assignment{Column: &Column{Name: name}, Value: value}, err
}

// assigned returns the value of a new assignment, after adapting its parameters to a table, which may be nil.
func (p *parameters) assigned(a Assignment, table *schema.Table) (Expr, error) {
	if table == nil || !p.isGiven(a.Value) {
		return p.adapted(a.Value, table)
	}
	sides := []Expr{a.Column, a.Value}
	if err := p.adaptOperands(sides, table, true); err != nil {
		return nil, fmt.Errorf("the parameter for %s: %w", a.Column, err)
	}
	return sides[1], nil
}
