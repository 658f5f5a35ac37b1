package catalyst

import (
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/schema"
)

// expressionID follows the name of each column.
var expressionID = lazy.Regexp(`#\d+L?`)

// sqlString matches a string of SQL. An apostrophe in a word begins none.
var sqlString = lazy.Regexp(`(?s)\B'(?:[^'\\]|\\.)*'`)

// Printed reports whether a text has the id that Spark prints behind a column, as in site#438. An id in quotes, as in
// note = 'bug #12', doesn't count.
func Printed(text string) bool {
	return strings.Contains(text, "#") && expressionID().MatchString(sqlString().ReplaceAllString(text, "''"))
}

type form uint8

const (
	opaque    form = iota // not understood, or there are several ways to take it apart
	bare                  // any text without a column, such as a constant or several of them
	reference             // a column
	infix                 // two operands
	prefix                // NOT or minus
	call                  // adjacent arguments without columns are one bare node
	cast
)

// A node is a part of a printed text.
type node struct {
	form form
	text string
	end  int    // in the whole text
	name string // of the operator, the function or the target type, or a column's name in lower case
	args []*node

	id     string         // of a reference
	column *schema.Column // of a reference; nil if the table has no such column
}

func (n *node) is(f form, name string) bool { return n.form == f && n.name == name }

// operands appends the operands of a chain of one operator.
func (n *node) operands(list []*node, operator string) []*node {
	if !n.is(infix, operator) {
		return append(list, n)
	}
	return n.args[1].operands(n.args[0].operands(list, operator), operator)
}

// references appends the columns in a node.
func (n *node) references(list []*node) []*node {
	if n.form == reference {
		return append(list, n)
	}
	for _, arg := range n.args {
		list = arg.references(list)
	}
	return list
}

var (
	// operators stand between two operands, inside parentheses.
	operators = []string{"AND", "OR", "=", "<=>", "<", "<=", ">", ">=", "+", "-", "*", "/", "%", "div", "&", "|", "^"}
	// follower matches the beginning of whatever can follow an operand.
	follower = lazy.Regexp(`^([)\]]|, | (AND|OR|WHEN|THEN|ELSE|END|IN|else|as|div|[-+*/%&|^<=>]))`)

	foreignName  = lazy.Regexp(`^[-\pL\pN_ ]*$`)
	functionName = lazy.Regexp(`^\w+\(`)
	targetType   = lazy.Regexp(`^ as (\w+(?:\(\d+,\d+\))?)\)`)
)

const (
	maxDepth     = 240 // the result must stay within the depth that the parser of SQL accepts
	maxNameBytes = 256 // of a column or a function

	// The parser gives up on a text that has far more partial trees than an ordinary one.
	baseSteps    = 1 << 15
	stepsPerByte = 8
)

// A parser finds all ways to take a text apart. A string has no quotes, so it may end wherever an operand can. Each
// method therefore returns a node for each place at which it can end.
type parser struct {
	text  string
	table *schema.Table
	ids   [][]int // the places of the ids
	stops []int   // the places at which a bare text may end
	depth int
	steps int // that are left; negative if the parser has given up
}

// parse returns the tree of a text. It is opaque if the text has no tree, or several.
func parse(text string, table *schema.Table) *node {
	if !utf8.ValidString(text) { // SQL couldn't spell its strings
		return &node{text: text}
	}
	p := &parser{text: text, table: table, steps: baseSteps + stepsPerByte*len(text)}
	p.ids = expressionID().FindAllStringIndex(text, -1)
	for i := range len(text) {
		if strings.IndexByte(" ,)]", text[i]) >= 0 && follower().MatchString(p.ahead(i)) {
			p.stops = append(p.stops, i)
		}
	}
	p.stops = append(p.stops, len(text))
	for _, n := range p.expression(0) {
		if n.end == len(text) && p.steps >= 0 {
			return n
		}
	}
	return &node{text: text}
}

// spend counts a step. It returns false if the parser has given up.
func (p *parser) spend() bool {
	p.steps--
	return p.steps >= 0
}

// has reports whether a word stands at a place.
func (p *parser) has(at int, word string) bool {
	return p.spend() && strings.HasPrefix(p.text[at:], word)
}

// ahead returns enough text from a place on for a name or an operator.
func (p *parser) ahead(at int) string { return p.text[at:min(at+maxNameBytes, len(p.text))] }

// nextID returns the first id from a place on. If there is none, it returns the end of the text.
func (p *parser) nextID(at int) (start, end int) {
	i := sort.Search(len(p.ids), func(i int) bool { return p.ids[i][0] >= at })
	if i == len(p.ids) {
		return len(p.text), len(p.text)
	}
	return p.ids[i][0], p.ids[i][1]
}

func (p *parser) node(f form, name string, start, end int, args ...*node) *node {
	p.spend()
	return &node{form: f, name: name, text: p.text[start:end], end: end, args: args}
}

// expression parses any operand.
func (p *parser) expression(at int) []*node { return append(p.bare(at), p.compound(at)...) }

// bare parses a text without a column.
func (p *parser) bare(at int) (list []*node) {
	limit, _ := p.nextID(at)
	for _, end := range p.stops[sort.SearchInts(p.stops, at):] {
		if end > limit || p.steps < 0 {
			break
		}
		list = append(list, p.node(bare, "", at, end))
	}
	return list
}

// compound parses an operand that has a column.
func (p *parser) compound(at int) []*node {
	id, _ := p.nextID(at)
	if p.depth == maxDepth {
		p.steps = -1
	}
	if id == len(p.text) || !p.spend() {
		return nil
	}
	p.depth++
	defer func() { p.depth-- }()
	list := slices.DeleteFunc(p.primary(at), func(n *node) bool { return n.end <= id }) // these are bare texts
	for i := 0; i < len(list); i++ {                                                    // a suffix may follow a suffix
		list = append(list, p.suffixed(at, list[i])...)
	}
	// (NOT a) IN (true) looks like NOT (a IN (true)). One tree is enough, because lists of booleans are never read.
	if p.has(at, "NOT ") {
		for _, x := range p.compound(at + len("NOT ")) {
			list = append(list, p.node(prefix, "NOT", at, x.end, x))
		}
	}
	if p.steps < 0 {
		return nil
	}
	return packed(list)
}

// packed leaves one node for each end. Where there were several, it is opaque.
func packed(list []*node) []*node {
	slices.SortStableFunc(list, func(a, b *node) int { return a.end - b.end })
	for i := 1; i < len(list); i++ {
		if n := list[i-1]; n.end == list[i].end {
			list[i-1] = nil
			list[i] = &node{text: n.text, end: n.end, args: []*node{n}}
		}
	}
	return slices.DeleteFunc(list, func(n *node) bool { return n == nil })
}

// primary parses an operand without NOT and without a suffix.
func (p *parser) primary(at int) []*node {
	list := p.reference(at)
	function := functionName().FindString(p.ahead(at))
	switch {
	case p.has(at, "("):
		return append(list, p.infix(at)...)
	case p.has(at, "-") && !p.has(at, "--"):
		for _, x := range p.primary(at + 1) {
			list = append(list, p.node(prefix, "-", at, x.end, x))
		}
	case p.has(at, "CASE WHEN "):
		return append(list, p.sequence(&node{end: at + len("CASE WHEN ")}, at, " END", " THEN ", " WHEN ", " ELSE ")...)
	case p.has(at, "if ("):
		return append(list, p.sequence(&node{end: at + len("if (")}, at, "", ") ", " else ")...)
	case function == "cast(", function == "try_cast(":
		return append(list, p.cast(at, function)...)
	case function != "":
		head := p.node(call, strings.ToLower(strings.TrimSuffix(function, "(")), at, at+len(function))
		return append(list, p.sequence(head, at, ")", ", ")...)
	}
	return list
}

// reference parses a column, of the table or of another one.
func (p *parser) reference(at int) []*node {
	id, end := p.nextID(at)
	if id-at > maxNameBytes || id == end {
		return nil
	}
	name := p.text[at:id]
	n := p.node(reference, strings.ToLower(name), at, end)
	n.id = p.text[id:end]
	switch {
	case slices.ContainsFunc(p.table.Fields, func(f *schema.Field) bool { return strings.EqualFold(f.Name, name) }):
		n.column, _ = p.table.Lookup(name) // if two columns have the name, it counts as foreign
	case !foreignName().MatchString(name), operatorInName().MatchString(name):
		return nil
	}
	return p.withFields(nil, at, n)
}

// operatorInName matches what is far more likely an operator than a part of a name that the table lacks.
var operatorInName = lazy.Regexp(`^(NOT |CASE WHEN |-)| (AND|OR) `)

// foreignFields matches the fields behind a struct of another table.
var foreignFields = lazy.Regexp(`^(\.\w+)*`)

// withFields appends a column, and those of its fields whose names follow it.
func (p *parser) withFields(list []*node, at int, n *node) []*node {
	if n.column == nil {
		n.end += len(foreignFields().FindString(p.ahead(n.end)))
		n.text = p.text[at:n.end]
	}
	list = append(list, n)
	if n.column == nil || n.column.Type.Kind != schema.Struct || !p.has(n.end, ".") {
		return list
	}
	for _, f := range n.column.Type.Nested.Fields {
		end := min(n.end+len(".")+len(f.Name), len(p.text))
		if !strings.EqualFold(p.text[n.end+len("."):end], f.Name) {
			continue
		}
		field := p.node(reference, n.name, at, end)
		field.id = n.id
		field.column, _ = p.table.Lookup(append(slices.Clone(n.column.Path), f.Name)...)
		list = p.withFields(list, at, field)
	}
	return list
}

// infix parses "(a + b)".
func (p *parser) infix(at int) (list []*node) {
	for _, left := range p.expression(at + len("(")) {
		operator := p.operator(left.end)
		if operator == "" {
			continue
		}
		for _, right := range p.expression(left.end + len(" "+operator+" ")) {
			if p.has(right.end, ")") {
				list = append(list, p.node(infix, operator, at, right.end+len(")"), left, right))
			}
		}
	}
	return list
}

// operator returns the operator that stands at a place between spaces, or "".
func (p *parser) operator(at int) string {
	rest, spaced := strings.CutPrefix(p.ahead(at), " ")
	word, _, found := strings.Cut(rest, " ")
	if !spaced || !found || !slices.Contains(operators, word) {
		return ""
	}
	return word
}

// cast parses "cast(a as int)".
func (p *parser) cast(at int, function string) (list []*node) {
	for _, x := range p.compound(at + len(function)) {
		if m := targetType().FindStringSubmatch(p.ahead(x.end)); m != nil {
			list = append(list, p.node(cast, m[1], at, x.end+len(m[0]), x))
		}
	}
	return list
}

// suffixed parses a list, a pattern or an index behind an operand.
func (p *parser) suffixed(at int, x *node) (list []*node) {
	switch {
	case p.has(x.end, " IN ("):
		for _, members := range p.sequence(&node{end: x.end + len(" IN (")}, x.end+len(" IN "), ")", ",") {
			list = append(list, p.node(infix, "IN", at, members.end, x, members.single()))
		}
	case p.has(x.end, " INSET "):
		for _, members := range p.bare(x.end + len(" INSET ")) {
			list = append(list, p.node(infix, "INSET", at, members.end, x, members))
		}
	case p.has(x.end, " LIKE "):
		for _, pattern := range p.expression(x.end + len(" LIKE ")) {
			list = append(list, p.node(infix, "LIKE", at, pattern.end, x, pattern))
		}
	case p.has(x.end, "["):
		return p.sequence(&node{end: x.end + len("["), args: []*node{x}}, at, "]")
	case p.has(x.end, " ["): // the outer columns of a subquery
		return p.sequence(&node{end: x.end + len(" ["), args: []*node{x}}, at, "]", " && ")
	}
	return list
}

// single returns the only operand of a sequence, or else the sequence.
func (n *node) single() *node {
	if len(n.args) == 1 {
		return n.args[0]
	}
	return n
}

// maxOperands limits the operands of a sequence, each of which copies those before it. A list of constants is one.
const maxOperands = 64

// sequence parses operands between separators, up to a closer. head has the form and the operands so far, and ends
// where the next one begins.
func (p *parser) sequence(head *node, at int, closer string, separators ...string) (list []*node) {
	if len(head.args) == maxOperands {
		p.steps = -1
	}
	operands := p.compound(head.end)
	if len(head.args) == 0 || head.args[len(head.args)-1].form != bare {
		operands = append(operands, p.bare(head.end)...)
	}
	for _, x := range operands {
		through := func(word string) *node {
			return p.node(head.form, head.name, at, x.end+len(word), append(slices.Clone(head.args), x)...)
		}
		if p.has(x.end, closer) {
			list = append(list, through(closer))
		}
		for _, separator := range separators {
			if p.has(x.end, separator) {
				list = append(list, p.sequence(through(separator), at, closer, separators...)...)
			}
		}
	}
	return list
}
