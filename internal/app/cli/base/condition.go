package base

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/history"
	"github.com/deltaskip/deltaskip/internal/delta/catalyst"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Condition is a predicate in SQL, with what a pasted statement says about it.
type Condition struct {
	Text      string // of the predicate alone, as it was given
	Expr      predicate.Expr
	Operation string         // DELETE, UPDATE, MERGE or OPTIMIZE; empty if only a predicate was given
	Target    string         // of a DELETE, as in [statement]
	Alias     string         // by which the predicate refers to the table
	Whole     bool           // the statement reads the whole table
	Widened   bool           // Expr may match more rows than were read: see [ParseRead]
	Doubtful  bool           // Spark has printed it, and a part has several meanings or can't be read
	Filter    predicate.Expr // as in [statement]; nil if there is none
	// Assumption says how [ParseRead] took a text that has several meanings. It is empty for all others.
	Assumption string
}

// Env returns the environment in which to bind the predicate.
func (c *Condition) Env(env predicate.Env) predicate.Env {
	if env.Alias == "" {
		env.Alias = c.Alias
	}
	env.Joined = env.Joined || c.Operation == "MERGE"
	return env
}

// maxPastedBytes is the longest text that is tried in other forms than SQL, and that gets advice on its dates and
// quotes. Those take regular expressions, which need seconds for megabytes.
const maxPastedBytes = 1 << 20

// ParseCondition reads a predicate in the forms that people have: in SQL, with or without the statement around it, as
// Spark prints it (site#438 = a), or as the partition that an error names (site=berlin). It refuses a printed text that
// has several meanings. env.Zone is nil unless the user has named a zone.
func ParseCondition(text string, table *schema.Table, env predicate.Env) (*Condition, error) {
	return conditionParser{table: table, env: env, printed: exactPrinted}.parse(text)
}

type conditionParser struct {
	table *schema.Table
	env   predicate.Env
	// printed reads the conjuncts that Spark has printed.
	printed     func([]string, *schema.Table, predicate.Env) (*Condition, error)
	inStatement bool // the text is a part of a statement, so it can't be another one
}

func exactPrinted(conjuncts []string, table *schema.Table, env predicate.Env) (*Condition, error) {
	e, err := catalyst.Exact(conjuncts, table, env)
	switch {
	case errors.Is(err, catalyst.ErrNeedsZone):
		return nil, fmt.Errorf("%w, with --zone NAME", err)
	case err != nil:
		return nil, err
	}
	return &Condition{Text: e.String(), Expr: e}, nil
}

// printedConjuncts takes apart a printed text. Spark prints nothing behind a pattern or a set, so what follows them in
// the given text belongs to their last string.
func printedConjuncts(trimmed, given string) []string {
	isList := strings.HasPrefix(trimmed, "[")
	if !isList && (strings.Contains(trimmed, " LIKE ") || strings.Contains(trimmed, " INSET ")) {
		return []string{strings.TrimRight(strings.TrimLeft(given, " \t\r\n"), "\r\n")}
	}
	return history.ConjunctsOf(trimmed)
}

func (p conditionParser) parse(given string) (*Condition, error) {
	text := strings.TrimRight(strings.TrimSpace(given), "; \t\r\n")
	session := p.env
	session.Zone = cmp.Or(session.Zone, time.UTC)
	if e := ParsePartition(text, p.table, session); e != nil {
		return &Condition{Text: e.String(), Expr: e}, nil
	}
	e, err := predicate.Parse(text, predicate.ParseOptions{})
	if err == nil {
		return &Condition{Text: text, Expr: e}, nil
	}
	if len(text) > predicate.DefaultMaxLength {
		return nil, err
	}
	switch s, bad := parseStatement(text); {
	case bad != nil:
		return nil, bad
	case s != nil && !p.inStatement:
		return p.statement(s)
	case s != nil && s.operation != "":
		return nil, fmt.Errorf("there is a %s after WHERE: give one statement, or only its condition", s.operation)
	case len(text) > maxPastedBytes:
		return nil, err
	}
	if catalyst.Printed(text) {
		return p.printed(printedConjuncts(text, given), p.table, p.env)
	}
	if straight := straightQuotes.Replace(text); straight != text {
		if _, bad := predicate.Parse(straight, predicate.ParseOptions{}); bad == nil {
			return nil, fmt.Errorf("%w: the quotes are curly, as word processors make them: write %s", err, straight)
		}
	}
	return nil, withDates(err, text)
}

// straightQuotes replaces the quotes that word processors and chats make of straight ones.
var straightQuotes = strings.NewReplacer(
	"‘", "'",
	"’", "'",
	"‚", "'",
	"‛", "'",
	"“", "'",
	"”", "'",
	"„", "'",
	"´", "'",
	"′", "'",
	"«", "'",
	"»", "'",
)

// statement returns the condition of a statement.
func (p conditionParser) statement(s *statement) (c *Condition, err error) {
	p.inStatement = true
	c = &Condition{Text: "true", Expr: predicate.Lit(true), Whole: true}
	if s.condition != "" {
		if c, err = p.parse(s.condition); err != nil {
			return nil, err
		}
	}
	if filter, err := predicate.Parse(s.filter, predicate.ParseOptions{}); err == nil { // only remedies use it
		c.Filter = filter
	}
	c.Operation = s.operation
	c.Target = s.target
	c.Alias = s.alias
	return c, nil
}

// Bind binds the predicate to the table. Its errors say what to write instead, as far as that is clear.
func (c *Condition) Bind(table *schema.Table, env predicate.Env) (*predicate.Predicate, error) {
	bound, err := predicate.Bind(c.Expr, table, c.Env(env))
	if err == nil {
		return bound, nil
	}
	if name := Qualified(c.Expr, table); name != nil &&
		strings.HasPrefix(predicate.ErrorClass(err), "UNRESOLVED_COLUMN") {
		return nil, &UnknownQualifier{name, err}
	}
	if text := unquoted(c.Expr, table); text != nil &&
		strings.HasPrefix(predicate.ErrorClass(err), "UNRESOLVED_COLUMN") {
		return nil, fmt.Errorf("if %s is a text, write '%[1]s': %w", text.Name[0], err)
	}
	return nil, withDates(err, c.Text)
}

// unquoted returns the name that a condition compares with a column if the table has no such column: it may be a text
// without quotes, as in site = berlin.
func unquoted(e predicate.Expr, table *schema.Table) *predicate.Column {
	if c, ok := e.(*predicate.Compare); ok {
		own, isColumn := c.L.(*predicate.Column)
		value, isName := c.R.(*predicate.Column)
		if isColumn && isName && len(value.Name) == 1 && has(table, own) && !has(table, value) {
			return value
		}
	}
	for _, child := range e.Children() {
		if found := unquoted(child, table); found != nil {
			return found
		}
	}
	return nil
}

func has(table *schema.Table, c *predicate.Column) bool {
	_, err := table.Lookup(c.Name...)
	return err == nil
}

// An UnknownQualifier is the error about a name such as t.site if it isn't known which table t is.
type UnknownQualifier struct {
	Name *predicate.Column
	err  error
}

func (e *UnknownQualifier) Error() string {
	return fmt.Sprintf("%s: which table is %s? If it is this one, write %s",
		predicate.Text(e.Name), e.Name.Name[0], predicate.Text(&predicate.Column{Name: e.Name.Name[1:]}))
}

func (e *UnknownQualifier) Unwrap() error { return e.err }

// Qualified returns the first column whose first name is no column of the table, but may be the name of a table.
func Qualified(e predicate.Expr, table *schema.Table) *predicate.Column {
	names := qualifiers(nil, e, table)
	if len(names) == 0 {
		return nil
	}
	return names[0]
}

// qualifiers appends all such columns.
func qualifiers(list []*predicate.Column, e predicate.Expr, table *schema.Table) []*predicate.Column {
	c, ok := e.(*predicate.Column)
	if !ok {
		for _, child := range e.Children() {
			list = qualifiers(list, child, table)
		}
		return list
	}
	var unknown *schema.LookupError
	if _, err := table.Lookup(c.Name[0]); len(c.Name) > 1 && errors.As(err, &unknown) && len(unknown.Matches) == 0 {
		list = append(list, c)
	}
	return list
}

// Joined reports whether all qualified names are clearly those of other tables, because the condition compares them
// with names that have no qualifier, as in id = s.id.
func Joined(e predicate.Expr, table *schema.Table) bool {
	others := map[string]bool{}
	var visit func(predicate.Expr)
	visit = func(e predicate.Expr) {
		if c, ok := e.(*predicate.Compare); ok {
			for _, side := range [2][2]predicate.Expr{{c.L, c.R}, {c.R, c.L}} {
				own, ok := side[0].(*predicate.Column)
				if other := Qualified(side[1], table); ok && other != nil && Qualified(own, table) == nil {
					others[strings.ToLower(other.Name[0])] = true
				}
			}
		}
		for _, child := range e.Children() {
			visit(child)
		}
	}
	visit(e)
	names := qualifiers(nil, e, table)
	return len(names) > 0 &&
		!slices.ContainsFunc(names, func(c *predicate.Column) bool { return !others[strings.ToLower(c.Name[0])] })
}

// partitionPart is a part of a partition as errors and folders name it, such as site=berlin.
var partitionPart = lazy.Regexp("^\\s*`?([^=<>!`]+?)`?\\s*=\\s*([^=<>!'\"`()]*?)\\s*$")

// ParsePartition reads a partition as errors name it, [site=berlin, day=2026-01-31], or as folders do,
// site=berlin/day=2026-01-31. It returns nil for everything else, and for text that means the same, or something else,
// in SQL.
func ParsePartition(text string, table *schema.Table, env predicate.Env) predicate.Expr {
	if len(table.PartitionColumns) == 0 || len(text) > maxPastedBytes || !strings.Contains(text, "=") {
		return nil
	}
	inner, bracketed := strings.CutPrefix(text, "[")
	inner, separator := strings.TrimSuffix(inner, "]"), ","
	if !bracketed {
		if e, err := predicate.Parse(text, predicate.ParseOptions{}); err == nil && !misread(e, table, env) {
			return nil
		}
		separator = "/"
	}
	var list []predicate.Expr
	for part := range strings.SplitSeq(strings.Trim(inner, "/"), separator) {
		m := partitionPart().FindStringSubmatch(part)
		if m == nil {
			return nil
		}
		column, err := table.Lookup(m[1])
		if err != nil || !column.Partition {
			return nil
		}
		value := m[2]
		if !bracketed {
			// Folders escape white space.
			if value == "" || strings.ContainsAny(value, " \t\r\n") || straightQuotes.Replace(value) != value {
				return nil
			}
			if value, err = url.PathUnescape(value); err != nil {
				return nil
			}
		}
		if value == "null" || value == "__HIVE_DEFAULT_PARTITION__" {
			list = append(list, predicate.Null(predicate.Col(m[1])))
			continue
		}
		if _, err := predicate.CastValue(predicate.StringOf(value), column.Type, &env); err != nil {
			return nil
		}
		list = append(list, predicate.Eq(predicate.Col(m[1]), predicate.Lit(value)))
	}
	return predicate.AllOf(list...)
}

// misread reports whether SQL can't be what was meant: it has an error, as in site=berlin, or computes with the parts
// of a date, as in month=2026-01.
func misread(e predicate.Expr, table *schema.Table, env predicate.Env) bool {
	c, ok := e.(*predicate.Compare)
	if !ok {
		return false
	}
	if _, literal := c.R.(*predicate.Literal); literal {
		return false // an error about it is the right answer
	}
	if _, err := predicate.Bind(e, table, env); err != nil {
		return true
	}
	difference, ok := c.R.(*predicate.Arith)
	return ok && difference.Op == predicate.Sub && Constant(difference)
}

// Constant reports whether an expression computes with literals alone.
func Constant(e predicate.Expr) bool {
	switch e := e.(type) {
	case *predicate.Literal:
		return true
	case *predicate.Arith, *predicate.Cast:
		return !slices.ContainsFunc(e.Children(), func(c predicate.Expr) bool { return !Constant(c) })
	case *predicate.Call:
		return len(e.Args) > 0 && !slices.ContainsFunc(e.Args, func(c predicate.Expr) bool { return !Constant(c) })
	}
	return false
}
