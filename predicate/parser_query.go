package predicate

// This file finds subqueries. They are skipped, and become [Opaque].

const subqueryReason = "a subquery is evaluated by the engine that runs it"

// atQuery reports whether a query in parentheses is next.
func (p *parser) atQuery() bool {
	if !p.tok.is("(") {
		return false
	}
	switch first := p.peek(); {
	case first.isAny("SELECT", "WITH"):
		return true
	case !first.isAny("FROM", "TABLE", "VALUES"):
		return false
	}
	ahead := *p
	ahead.advance()
	return !followsOperand(ahead.peek()) // otherwise the word is a column
}

// followsOperand reports whether a token can follow an operand, and is unlikely to begin one.
func followsOperand(t token) bool {
	return t.kind == tokenEOF || t.kind == tokenSymbol && !t.is("(") || t.isAny(
		"AND", "OR", "IS", "IN", "NOT", "BETWEEN", "LIKE", "ILIKE", "RLIKE", "REGEXP", "DIV", "COLLATE", "AS", "WHEN",
		"THEN", "ELSE", "END")
}

// continuesQuery reports whether e is the first part of a longer query, as in ((SELECT 1) UNION (SELECT 2)).
func (p *parser) continuesQuery(e Expr) bool {
	o, ok := e.(*Opaque)
	return ok && o.Reason == subqueryReason &&
		p.tok.isAny("UNION", "EXCEPT", "INTERSECT", "MINUS", "ORDER", "SORT", "LIMIT", "OFFSET")
}

// restOfQuery skips to the end of the parentheses that open at an offset, and returns them as a subquery.
func (p *parser) restOfQuery(start int) (*Opaque, error) {
	if err := p.skipToClosing(start); err != nil {
		return nil, err
	}
	return &Opaque{SQL: p.source(start), Reason: subqueryReason}, nil
}

// subquery skips a query in parentheses.
func (p *parser) subquery() (*Opaque, error) {
	start := p.tok.start
	p.advance()
	return p.restOfQuery(start)
}
