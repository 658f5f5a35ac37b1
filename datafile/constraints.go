package datafile

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
	"github.com/deltaskip/deltaskip/vectorized"
)

// rules are the expressions of a table that apply to new rows, bound to its columns.
type rules struct {
	table       *Table
	env         predicate.Env
	readsClock  bool // some expression has the time of binding in it
	constraints []*constraint
	expressions map[int]*expression // of generated columns and defaults, by position in Table.columns
}

// A constraint is a condition that must be TRUE for every row: a CHECK constraint, the invariant of a column, or the
// expression of a generated column, which the column must equal.
type constraint struct {
	column    string // empty for a CHECK constraint
	text      string // for people
	violation *predicate.Predicate
	filter    *filter.Filter // of the violation
	generates *expression    // of the generated column that it checks; otherwise nil
}

// An expression gives the value of a column to rows that lack it.
type expression struct {
	position   int // of its column in Table.columns
	sql        string
	columns    []*schema.Column
	compiled   *lanes.Expression
	exact      bool // see isExact
	readsClock bool
	readsChar  bool  // a source is char(n): see withoutPadding
	err        error // why it can't be evaluated. That only matters to rows that lack the column
}

// newRules binds the rules of a table. It fails if a constraint can't be evaluated.
func newRules(t *Table, zone *time.Location) (*rules, error) {
	r := &rules{table: t, env: predicate.Env{Zone: zone, Now: time.Now()}, expressions: map[int]*expression{}}
	for _, name := range slices.Sorted(maps.Keys(t.schema.Configuration)) {
		if property.IsConstraint(name) {
			label := name[len("delta.constraints."):]
			c := constraint{text: "the CHECK constraint " + label + ":"}
			if err := r.addStored(c, t.schema.Configuration[name], nil); err != nil {
				return nil, err
			}
		}
	}
	for _, c := range t.required {
		if err := r.add(&constraint{text: c.text}, c.holds, nil); err != nil {
			return nil, err
		}
	}
	for i, f := range t.columns {
		if hasExpression(f) {
			r.expressions[i] = r.newExpression(f)
			r.expressions[i].position = i
		}
	}
	return r, r.addConstraintsOf(t.schema.Fields, "")
}

// current returns the rules for rows that are written now. It returns nil for nil.
func (r *rules) current() (*rules, error) {
	if r == nil || !r.readsClock {
		return r, nil
	}
	return newRules(r.table, r.env.Zone)
}

func (r *rules) parse(sql string) (predicate.Expr, error) {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	r.readsClock = r.readsClock || err == nil && predicate.ReadsClock(e)
	return e, err
}

// meanings returns the [predicate.RuleMeanings] of a stored rule, in Spark SQL.
func (r *rules) meanings(sql string) (list []string) {
	parsed, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil || predicate.CheckQuotes(parsed, r.table.schema) == nil {
		return []string{sql} // binding the rule reports a syntax error
	}
	for _, meaning := range predicate.RuleMeanings(parsed, r.table.schema) {
		list = append(list, meaning.String())
	}
	return list
}

func (r *rules) newExpression(f *schema.Field) *expression {
	e := &expression{sql: fmt.Sprint(f.Metadata[defaultKey])}
	isClear := true
	if isGenerated(f) {
		meanings := r.meanings(fmt.Sprint(f.Metadata[generationKey]))
		e.sql = meanings[0]
		isClear = len(meanings) == 1
	}
	e.err = r.compile(e, r.table.schema.Fields[indexOf(r.table.schema.Fields, f.Name)])
	e.exact = e.exact && isClear // otherwise the constraints refuse the rows in which the meanings differ
	return e
}

// compile prepares an expression for a column, given the column's field in the schema.
func (r *rules) compile(e *expression, declared *schema.Field) error {
	parsed, err := r.parse(e.sql)
	if err != nil {
		return err
	}
	e.readsClock = predicate.ReadsClock(parsed)
	value := &predicate.Cast{X: parsed, To: declared.Type}
	bound, err := predicate.BindValue(value, r.table.schema, r.env)
	if err != nil {
		return err
	}
	if err := checkEvaluable(bound); err != nil {
		return err
	}
	isChar := func(c *schema.Column) bool { return c.Field.Char > 0 }
	e.readsChar = slices.ContainsFunc(predicate.ColumnsOf(bound), isChar)
	if e.readsChar {
		unpadded := &schema.Table{Fields: withoutPadding(r.table.schema.Fields)}
		if bound, err = predicate.BindValue(value, unpadded, r.env); err != nil {
			return err
		}
	}
	e.columns = predicate.ColumnsOf(bound)
	e.compiled = lanes.Compile(bound, &r.env)
	e.exact = r.isExact(parsed, declared)
	return nil
}

// isExact reports whether a column that was computed from an expression certainly equals it. A cast to another type may
// lose something, a value of char(n) is padded when it is read, and another generated column may be computed later.
func (r *rules) isExact(parsed predicate.Expr, declared *schema.Field) bool {
	bound, err := predicate.BindValue(parsed, r.table.schema, r.env)
	if err != nil || bound.Type() != declared.Type || !predicate.Comparable(declared.Type) || declared.Char > 0 {
		return false
	}
	fields := r.table.schema.Fields
	return !slices.ContainsFunc(predicate.ColumnsOf(bound), func(c *schema.Column) bool {
		return isGenerated(fields[indexOf(fields, c.Path[0])])
	})
}

// addConstraintsOf adds the constraints in the metadata of fields, and of those below them.
func (r *rules) addConstraintsOf(fields []*schema.Field, path string) error {
	for _, f := range fields {
		name := path + schema.QuoteName(f.Name)
		if rule, ok := f.Metadata["delta.invariants"].(string); ok {
			var persisted struct{ Expression struct{ Expression string } }
			if err := json.Unmarshal([]byte(rule), &persisted); err != nil || persisted.Expression.Expression == "" {
				return fmt.Errorf("column %s has an invariant of an unknown form: %s", name, rule)
			}
			c := constraint{column: name, text: "the column's invariant:"}
			if err := r.addStored(c, persisted.Expression.Expression, nil); err != nil {
				return err
			}
		}
		if sql, ok := f.Metadata[generationKey].(string); ok {
			condition := func(sql string) string {
				holds := name + " <=> (" + sql + ")"
				if path == "" && r.storesEmptyAsNull(f) {
					holds += " OR " + name + " IS NULL AND length(" + sql + ") = 0"
				}
				return holds
			}
			c := constraint{column: name, text: "the generated column's expression:"}
			if path == "" {
				c.generates = r.expressions[indexOf(r.table.columns, f.Name)]
			}
			if err := r.addStored(c, sql, condition); err != nil {
				return err
			}
		}
		if f.Type.Kind == schema.Struct {
			if err := r.addConstraintsOf(f.Type.Nested.Fields, name+"."); err != nil {
				return err
			}
		}
	}
	return nil
}

// storesEmptyAsNull reports whether a top-level field is a partition column of strings or bytes: see emptyToNull.
func (r *rules) storesEmptyAsNull(f *schema.Field) bool {
	c, err := r.table.schema.Lookup(f.Name)
	return err == nil && c.Partition && (f.Type.Kind == schema.String || f.Type.Kind == schema.Binary)
}

// addStored adds a copy of c for each meaning of a stored rule, and appends the rule to its text. condition returns
// what must hold for a meaning; nil means the rule itself.
func (r *rules) addStored(c constraint, stored string, condition func(sql string) string) error {
	meanings := r.meanings(stored)
	for _, sql := range meanings {
		if condition != nil {
			sql = condition(sql)
		}
		own := c
		own.text += " " + sql
		if len(meanings) > 1 {
			own.text += " (the table has " + stored + ", where double quotes may mean a column or a text, " +
				"so rows must meet both: define the rule again, with back quotes or single quotes)"
		}
		holds, err := r.parse(sql)
		if err := r.add(&own, holds, err); err != nil {
			return err
		}
	}
	return nil
}

// add compiles a constraint. err is the error of parsing it.
func (r *rules) add(c *constraint, holds predicate.Expr, err error) error {
	if err == nil { // NULL violates a constraint, too, as in Spark
		c.violation, err = predicate.Bind(predicate.AnyOf(predicate.Negate(holds), predicate.Null(holds)),
			r.table.schema, r.env)
	}
	if err == nil {
		err = checkEvaluable(c.violation.Root)
	}
	var program *vectorized.Program
	if err == nil {
		program, err = vectorized.Compile([]*predicate.Predicate{c.violation}, vectorized.Options{Workers: 1})
	}
	if err != nil {
		return fmt.Errorf("%s, which can't be checked here: %w", c.text, err)
	}
	c.filter = filter.New(c.violation, program)
	r.constraints = append(r.constraints, c)
	return nil
}

// checkEvaluable returns an error about a part of an expression that can't be evaluated.
func checkEvaluable(e predicate.Expr) error {
	if o, ok := e.(*predicate.Opaque); ok {
		return fmt.Errorf("%s: %s", o.SQL, o.Reason)
	}
	if call, ok := e.(*predicate.Call); ok && call.Fn != nil && call.Fn.Random {
		return fmt.Errorf("%s: its value may differ from row to row and from run to run", call)
	}
	for _, child := range e.Children() {
		if err := checkEvaluable(child); err != nil {
			return err
		}
	}
	return nil
}

// uses reports whether a constraint uses a column of the table, or a field below it.
func (r *rules) uses(f *schema.Field) bool {
	return r != nil && slices.ContainsFunc(r.constraints, func(c *constraint) bool {
		return slices.ContainsFunc(c.violation.Columns(), func(used *schema.Column) bool {
			return used.Path[0] == f.Name
		})
	})
}
