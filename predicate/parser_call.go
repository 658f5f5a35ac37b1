package predicate

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

func (p *parser) cast(try bool) (Expr, error) {
	p.advance()
	if err := p.expect("("); err != nil {
		return nil, err
	}
	x, err := p.expression()
	if err != nil {
		return nil, err
	}
	if err := p.expect("AS"); err != nil {
		return nil, err
	}
	to, err := p.dataType()
	if err != nil {
		return nil, err
	}
	return &Cast{X: x, To: to, Try: try}, p.expect(")")
}

// castFunctions are the types that can be called as a function to cast a value.
var castFunctions = map[string]bool{
	"boolean": true, "tinyint": true, "smallint": true, "int": true, "bigint": true, "float": true, "double": true,
	"decimal": true,
	"date":    true, "timestamp": true, "binary": true, "string": true,
}

func (p *parser) functionCall(start int, qualified []string) (Expr, error) {
	name := strings.ToLower(qualified[len(qualified)-1])
	c := &Call{Name: name}
	if len(qualified) > 1 {
		if err := p.skipParentheses(); err != nil {
			return nil, err
		}
		return &Opaque{
			SQL: p.source(start), Reason: "the function " + strings.Join(qualified, ".") + " is not known here",
		}, nil
	}
	if err := p.expect("("); err != nil {
		return nil, err
	}
	unread, err := p.arguments(c)
	if err != nil {
		return nil, err
	}
	if name == "identifier" && p.tok.is("(") { // it names the function
		p.advance()
		c.Args = nil
		if _, err = p.arguments(c); err != nil {
			return nil, err
		}
		unread = "a computed name"
	}
	p.acceptAll("RESPECT", "NULLS")
	fn, known := Lookup(name)
	switch {
	case p.tok.is("OVER") && (p.peek().is("(") || isName(p.peek())):
		return nil, p.fail("_LEGACY_ERROR_TEMP_1034", start, "a WHERE clause cannot hold the window function %s", name)
	case known && fn.Rejected != "": // binding says why
	case unread != "":
		return &Opaque{
			SQL: p.source(start), Reason: "this call with " + unread + " is not evaluated",
			Typ: schema.Type{Kind: opaqueResults[name]}, args: c.Args, lambda: lambdaOf(c),
		}, nil
	case castFunctions[name] && len(c.Args) == 1:
		to, err := schema.ParseType(name)
		return &Cast{X: c.Args[0], To: to}, err
	}
	markUnit(c)
	return c, p.unitArgument(c, start)
}

// argument parses an argument of a function. If the argument is no plain expression, unread says what it is. For a
// lambda, it keeps the text and the columns that the lambda uses.
func (p *parser) argument() (arg Expr, unread string, err error) {
	start := p.tok.start
	if p.acceptStar() {
		if p.tok.is("EXCEPT") && p.peek().is("(") {
			p.advance()
			err = p.skipParentheses()
		}
		return &Opaque{SQL: p.source(start), Reason: "all columns"}, "a star", err
	}
	if p.acceptArgumentName() {
		arg, err = p.expression()
		return arg, "a named argument", err
	}
	ahead := *p
	if tokens, ok := ahead.lambdaParameters(); ok {
		*p = ahead
		var parameters []string
		for _, t := range tokens {
			parameters = append(parameters, t.text)
			p.names.add(writtenName{start: t.start, end: t.end, parts: []string{t.text}})
		}
		body, err := p.expression()
		if err != nil {
			return nil, "", err
		}
		p.names.endLambda(start, parameters)
		o := &Opaque{SQL: p.source(start), Reason: "a lambda", args: freeColumns(body, parameters)}
		if len(parameters) == 1 {
			o.lambda = &lambda{parameter: parameters[0], body: body}
		}
		return o, "a lambda", nil
	}
	arg, err = p.expression()
	return arg, "", err
}

// acceptStar consumes "*" or "a.b.*".
func (p *parser) acceptStar() bool {
	ahead := *p
	for isName(ahead.tok) && ahead.peek().is(".") {
		ahead.advance()
		ahead.advance()
	}
	if !ahead.accept("*") {
		return false
	}
	*p = ahead
	return true
}

// acceptArgumentName consumes "name =>".
func (p *parser) acceptArgumentName() bool {
	if !isName(p.tok) {
		return false
	}
	arrow := p.peek()
	if !strings.HasPrefix(p.lexer.sql[arrow.start:], "=>") || !arrow.is("=") {
		return false
	}
	p.advance()
	return p.acceptAll("=", ">")
}

// lambdaParameters consumes "x ->" or "(x, y) ->". It returns false if neither is next.
func (p *parser) lambdaParameters() (names []token, ok bool) {
	parenthesis := p.accept("(")
	for isName(p.tok) {
		names = append(names, p.tok)
		p.advance()
		if !parenthesis || !p.accept(",") {
			break
		}
	}
	if parenthesis && !p.accept(")") {
		return nil, false
	}
	return names, len(names) > 0 && p.accept("->")
}

// freeColumns returns the column names in an expression that are not parameters of a lambda.
func freeColumns(e Expr, parameters []string) []Expr {
	if c, ok := e.(*Column); ok {
		if hasName(parameters, c.Name[0]) {
			return nil
		}
		return []Expr{c}
	}
	var free []Expr
	for _, child := range e.Children() {
		free = append(free, freeColumns(child, parameters)...)
	}
	return free
}

// datetimeUnits are the units that can be the first argument of timestampadd and similar functions.
var datetimeUnits = map[string]bool{
	"YEAR": true, "QUARTER": true, "MONTH": true, "WEEK": true, "DAY": true, "DAYOFYEAR": true, "HOUR": true,
	"MINUTE": true, "SECOND": true, "MILLISECOND": true, "MICROSECOND": true,
}

// unitArgument converts the unit in a call with three arguments to a string, as in DATEADD(DAY, 1, ts) or DATEDIFF(DAY,
// a, b).
func (p *parser) unitArgument(c *Call, start int) error {
	var name string
	switch c.Name {
	case "timestampadd", "dateadd", "date_add":
		name = "timestampadd"
	case "timestampdiff", "datediff", "date_diff", "timediff":
		name = "timestampdiff"
	}
	if name == "" || len(c.Args) != 3 {
		return nil
	}
	if text, ok := literalAt(c.Args, 0); ok && text.Type.Kind == schema.String {
		return p.fail("INVALID_PARAMETER_VALUE.DATETIME_UNIT",
			start, "%s takes a unit such as DAY, but not as a string", c.Name)
	}
	column, ok := c.Args[0].(*Column)
	if ok && len(column.Name) == 1 && datetimeUnits[strings.ToUpper(column.Name[0])] {
		c.Name, c.Args[0] = name, &Literal{Value: StringOf(strings.ToUpper(column.Name[0]))}
		p.names.dropFirstFrom(start)
	}
	return nil
}

// arguments parses the arguments of a call and the closing parenthesis. unread is that of an argument.
func (p *parser) arguments(c *Call) (unread string, err error) {
	if p.accept(")") {
		return "", nil
	}
	switch c.Name {
	case "extract":
		if isName(p.tok) && p.peek().is("FROM") {
			return "", p.extractArguments(c)
		}
	case "trim":
		if ok, err := p.trimOption(c); err != nil || ok {
			return "", err
		}
	}
	if p.tok.is("DISTINCT") && p.peek().kind != tokenSymbol {
		if fn, ok := Lookup(c.Name); ok && fn.Rejected == "" {
			return "", p.fail("INVALID_SQL_SYNTAX.FUNCTION_WITH_UNSUPPORTED_SYNTAX",
				p.tok.start, "%s does not take DISTINCT", c.Name)
		}
		p.advance()
	}
	if next := p.peek(); p.tok.is("ALL") && next.kind != tokenSymbol && !followsOperand(next) {
		p.advance()
	}
	// Some functions accept keywords in place of commas, including IN. So parse the first argument only up to such a
	// keyword.
	keywords := argumentKeywords[c.Name]
	if len(keywords) > 0 && !p.tok.is("NOT") && !p.tok.is("!") {
		first, err := p.value(0)
		if err != nil {
			return "", err
		}
		if p.tok.is(keywords[0]) {
			c.Args = []Expr{first}
			if c.Name == "trim" {
				return "", p.trimSource(c, "btrim")
			}
			return "", p.keywordArguments(c, keywords)
		}
		if first, err = p.predicate(first); err != nil {
			return "", err
		}
		if first, err = p.restOfExpression(first); err != nil {
			return "", err
		}
		c.Args = append(c.Args, first)
	}
	list := fieldList{values: c.Args}
	for len(list.values) == 0 || p.accept(",") || isSubstring(c) && p.accept("FOR") {
		arg, kind, err := p.argument()
		if err != nil {
			return "", err
		}
		unread = cmp.Or(unread, kind)
		list.values = append(list.values, arg)
		if c.Name == "struct" {
			p.alias(&list, ",", ")")
		}
	}
	c.Args = list.values
	if c.Name == "struct" {
		*c = *list.call()
	}
	return unread, p.expect(")")
}

// isSubstring reports whether a call takes a comma in the place of each keyword.
func isSubstring(c *Call) bool { return c.Name == "substring" || c.Name == "substr" }

// argumentKeywords are the keywords between the arguments of functions with a special syntax. The last keyword is
// optional.
var argumentKeywords = map[string][]string{
	"substr": {"FROM", "FOR"}, "substring": {"FROM", "FOR"}, "position": {"IN"}, "overlay": {"PLACING", "FROM", "FOR"},
	"trim": {"FROM"},
}

// extractArguments parses "YEAR FROM x)".
func (p *parser) extractArguments(c *Call) error {
	field := &Literal{Value: StringOf(strings.ToUpper(p.tok.text))}
	for range 2 {
		p.advance()
	}
	source, err := p.value(0)
	if err != nil {
		return err
	}
	c.Name, c.Args = "date_part", []Expr{field, source}
	return p.expect(")")
}

// keywordArguments parses "KEYWORD b KEYWORD c)" after the first argument.
func (p *parser) keywordArguments(c *Call, keywords []string) error {
	for _, keyword := range keywords {
		if !p.accept(keyword) && !(isSubstring(c) && p.accept(",")) {
			break
		}
		arg, err := p.value(0)
		if err != nil {
			return err
		}
		c.Args = append(c.Args, arg)
	}
	return p.expect(")")
}

// trimOption parses "BOTH 'x' FROM s)" and its variants, or "FROM s)". It returns false if neither is next.
func (p *parser) trimOption(c *Call) (bool, error) {
	function, ok := map[string]string{
		"BOTH": "btrim", "LEADING": "ltrim", "TRAILING": "rtrim",
	}[strings.ToUpper(p.tok.text)]
	next := p.peek()
	switch {
	case p.tok.is("FROM"):
		return true, p.trimSource(c, "btrim")
	case !ok || p.tok.kind != tokenWord || next.kind == tokenSymbol && !next.is("(") && !next.is("-") ||
		next.kind == tokenEOF:
		return false, nil // a column with this name
	}
	p.advance()
	if !p.tok.is("FROM") {
		characters, err := p.value(0)
		if err != nil {
			return true, err
		}
		c.Args = []Expr{characters}
	}
	return true, p.trimSource(c, function)
}

// trimSource parses "FROM s)". The characters to trim, if any, are already in the arguments of c.
func (p *parser) trimSource(c *Call, function string) error {
	if err := p.expect("FROM"); err != nil {
		return err
	}
	source, err := p.value(0)
	if err != nil {
		return err
	}
	c.Args = append(c.Args, source) // ltrim and rtrim take the characters to trim first
	c.Name = function
	if function == "btrim" {
		slices.Reverse(c.Args)
	}
	return p.expect(")")
}
