package predicate

import (
	"cmp"
	"slices"
)

// A Merge is a parsed MERGE statement (SqlBaseParser.g4, "mergeIntoTable"). Its expressions have the names as they are
// written, until [Merge.Resolve] has made them those of one table.
type Merge struct {
	AddsColumns bool // WITH SCHEMA EVOLUTION
	On          Expr
	OnText      string        // as written, with the values of parameters
	Clauses     []MergeClause // in the written order

	sql            string
	args           []any
	target, source []string // the names that may qualify a column: an alias, or the parts of a table's name
	names          writtenNames
	scopes         []mergeScope
}

// A MergeClause is one WHEN of a MERGE.
type MergeClause struct {
	Rows    MergeRows
	If      Expr   // nil if the clause has no condition
	IfText  string // like OnText
	Deletes bool   // otherwise it inserts rows that are NotMatched, and updates the others
	Star    bool   // it sets all columns to those of the source
	// Set has the assignments of an UPDATE, or the columns of an INSERT with their values.
	Set []Assignment
}

// MergeRows are the rows to which a clause of a MERGE applies.
type MergeRows uint8

// These are in the order in which a statement has its clauses.
const (
	Matched            MergeRows = iota // pairs of a source row and a target row
	NotMatched                          // source rows without a target row
	NotMatchedBySource                  // target rows without a source row
)

// String returns the words that begin a clause.
func (r MergeRows) String() string {
	return [...]string{"WHEN MATCHED", "WHEN NOT MATCHED", "WHEN NOT MATCHED BY SOURCE"}[r]
}

// A mergeScope says which tables the names may refer to, from an offset of the text to the next scope.
type mergeScope struct {
	start int
	rows  MergeRows
}

// ParseMerge parses a MERGE statement. Each ? stands for the next of args, as in [ParseWith]. The names after INTO and
// USING only qualify columns. An error about the text is a [*SyntaxError].
func ParseMerge(sql string, args []any) (*Merge, error) {
	m, _, err := parseMerge(sql, args)
	return m, err
}

func parseMerge(sql string, args []any) (*Merge, *parameters, error) {
	params, err := findParameters(sql, args)
	if err != nil {
		return nil, nil, err
	}
	m := &Merge{sql: sql, args: args}
	p, err := newParser(sql, ParseOptions{}, params, &m.names)
	if err != nil {
		return nil, nil, err
	}
	err = p.merge(m)
	if err = cmp.Or(p.lexical, err); err != nil {
		return nil, nil, err
	}
	return m, p.params, nil
}

// merge parses the complete text.
func (p *parser) merge(m *Merge) (err error) {
	if err := p.mergeTables(m); err != nil {
		return err
	}
	if err := p.expect("ON"); err != nil {
		return err
	}
	m.scopes = []mergeScope{{p.tok.start, Matched}}
	if m.On, m.OnText, err = p.expressionWithText(); err != nil {
		return err
	}
	if !p.tok.is("WHEN") {
		return p.unexpected("a clause such as WHEN MATCHED THEN UPDATE SET *")
	}
	for p.tok.is("WHEN") {
		if err := p.mergeClause(m); err != nil {
			return err
		}
	}
	if ended := p.accept(";"); p.tok.is("MERGE") || ended && p.tok.kind != tokenEOF {
		return p.fail("PARSE_SYNTAX_ERROR", p.tok.start, "only one statement is taken: run each by itself")
	}
	if p.tok.kind != tokenEOF {
		return p.unexpected("WHEN or the end of the statement")
	}
	return nil
}

func (p *parser) expressionWithText() (Expr, string, error) {
	start := p.tok.start
	e, err := p.expression()
	if err != nil {
		return nil, "", err
	}
	return e, p.source(start), nil
}

// expectAll consumes some keywords.
func (p *parser) expectAll(words ...string) error {
	for _, word := range words {
		if err := p.expect(word); err != nil {
			return err
		}
	}
	return nil
}

// mergeTables parses the text before ON.
func (p *parser) mergeTables(m *Merge) (err error) {
	if p.tok.is("WITH") {
		return p.refuseQuery()
	}
	if err := p.expect("MERGE"); err != nil {
		return err
	}
	if m.AddsColumns = p.accept("WITH"); m.AddsColumns {
		if err := p.expectAll("SCHEMA", "EVOLUTION"); err != nil {
			return err
		}
	}
	if err := p.expect("INTO"); err != nil {
		return err
	}
	if m.target, err = p.mergeTable("USING"); err != nil {
		return err
	}
	if err := p.expect("USING"); err != nil {
		return err
	}
	m.source, err = p.mergeTable("ON")
	return err
}

// mergeTable parses a table with its alias, and returns the name that qualifies its columns. next is the keyword that
// follows.
func (p *parser) mergeTable(next string) ([]string, error) {
	if p.tok.is("(") {
		return nil, p.refuseQuery()
	}
	name, err := p.qualifiedName()
	if err != nil {
		return nil, err
	}
	if p.accept("AS") && !isName(p.tok) {
		return nil, p.unexpected("an alias")
	}
	if isName(p.tok) && !p.tok.is(next) {
		name = []string{p.tok.text}
		p.advance()
	}
	return name, nil
}

func (p *parser) refuseQuery() error {
	return p.fail("UNSUPPORTED_FEATURE", p.tok.start, "a MERGE can't have a subquery here: run the query first, "+
		"pass its rows as the source, and write only a name after USING, as in USING s")
}

// mergeClause parses one WHEN, and adds it to the statement.
func (p *parser) mergeClause(m *Merge) (err error) {
	start := p.tok.start
	var c MergeClause
	if c.Rows, err = p.mergeRows(); err != nil {
		return err
	}
	if err := p.checkClauseOrder(m.Clauses, c.Rows, start); err != nil {
		return err
	}
	m.scopes = append(m.scopes, mergeScope{start, c.Rows})
	if p.accept("AND") {
		if c.If, c.IfText, err = p.expressionWithText(); err != nil {
			return err
		}
	}
	if err := p.expect("THEN"); err != nil {
		return err
	}
	switch {
	case c.Rows == NotMatched:
		err = p.mergeInsert(&c)
	case p.accept("DELETE"):
		c.Deletes = true
	default:
		err = p.mergeUpdate(&c)
	}
	m.Clauses = append(m.Clauses, c)
	return err
}

// mergeRows parses the words that begin a clause.
func (p *parser) mergeRows() (MergeRows, error) {
	p.advance() // WHEN
	negated := p.accept("NOT")
	if err := p.expect("MATCHED"); err != nil || !negated {
		return Matched, err
	}
	switch {
	case !p.accept("BY"), p.accept("TARGET"):
		return NotMatched, nil
	case p.accept("SOURCE"):
		return NotMatchedBySource, nil
	}
	return NotMatched, p.unexpected("TARGET or SOURCE")
}

// checkClauseOrder refuses a clause that Spark doesn't allow after the earlier ones.
func (p *parser) checkClauseOrder(earlier []MergeClause, rows MergeRows, start int) error {
	if len(earlier) == 0 {
		return nil
	}
	switch last := earlier[len(earlier)-1]; {
	case last.Rows > rows:
		return p.fail("PARSE_SYNTAX_ERROR", start, "%s must come before %s", rows, last.Rows)
	case last.Rows == rows && last.If == nil:
		class := [...]string{"MATCHED", "NOT_MATCHED_BY_TARGET", "NOT_MATCHED_BY_SOURCE"}[rows]
		return p.fail("NON_LAST_"+class+"_CLAUSE_OMIT_CONDITION", start,
			"no row gets here, because the %s before this one has no condition: add one with AND", rows)
	}
	return nil
}

func (p *parser) mergeUpdate(c *MergeClause) error {
	if !p.accept("UPDATE") {
		return p.unexpected("UPDATE or DELETE")
	}
	if err := p.expect("SET"); err != nil {
		return err
	}
	if c.Rows == Matched && p.accept("*") {
		c.Star = true
		return nil
	}
	for more := true; more; more = p.accept(",") {
		a, err := p.assignment()
		if err != nil {
			return err
		}
		c.Set = append(c.Set, a)
	}
	return nil
}

func (p *parser) mergeInsert(c *MergeClause) error {
	if err := p.expect("INSERT"); err != nil {
		return err
	}
	if c.Star = p.accept("*"); c.Star {
		return nil
	}
	if !p.accept("(") {
		return p.unexpected("* or a list of columns in parentheses")
	}
	for more := true; more; more = p.accept(",") {
		name, err := p.qualifiedName()
		if err != nil {
			return err
		}
		c.Set = append(c.Set, Assignment{Column: &Column{Name: name}})
	}
	start := p.tok.start
	if err := p.expectAll(")", "VALUES", "("); err != nil {
		return err
	}
	var values []Expr
	for more := true; more; more = p.accept(",") {
		value, err := p.expression()
		if err != nil {
			return err
		}
		values = append(values, value)
	}
	if len(values) != len(c.Set) {
		return p.fail("MERGE_INSERT_VALUE_COUNT_MISMATCH", start,
			"the INSERT has %d columns and %d values", len(c.Set), len(values))
	}
	for i, value := range values {
		c.Set[i].Value = value
	}
	return p.expect(")")
}

// Has reports whether the statement has a clause for some rows.
func (m *Merge) Has(rows MergeRows) bool {
	return slices.ContainsFunc(m.Clauses, func(c MergeClause) bool { return c.Rows == rows })
}
