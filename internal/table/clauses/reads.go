package clauses

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Reads cover the rows of the target that a MERGE has to see. Their predicates are not bound, and don't depend on the
// time. A part that can't be put that way is left out, which only covers more rows.
type Reads struct {
	MayMatch     predicate.Expr // covers the rows that match a source row; nil if there are none
	MayBeChanged predicate.Expr // covers the rows that BY SOURCE may change; nil without such a clause

	// Keys is nil unless the equalities of ON compare columns of the target. Only rows with these keys can match then.
	// [Merge.Decide] takes their numbers in this set.
	Keys       *keys.Set
	KeyColumns []*schema.Column
	KeyValues  []arrow.Array // of the source rows that may match, as [keys.Convert] returns them
	OnlyKeys   bool          // the rows with the keys are all that the MERGE reads. MayMatch may then cover some more
}

// deriveReads makes the predicates. candidates are the rows of the source that may match; nil means all.
func (c *compiler) deriveReads(on onParts, candidates []int) {
	var conditions []predicate.Expr
	for _, clause := range c.statement.Clauses {
		switch {
		case clause.Rows != predicate.NotMatchedBySource:
		case clause.If == nil:
			conditions = append(conditions, predicate.Lit(true))
		default:
			conditions = append(conditions, predicate.AllOf(c.timeless(predicate.Conjuncts(clause.If))...))
		}
	}
	if len(conditions) > 0 {
		c.MayBeChanged = predicate.AnyOf(conditions...)
	}
	if len(c.first) == 0 {
		return
	}
	own := c.timeless(on.ofTarget)
	c.OnlyKeys = c.Keys != nil && len(own) == 0 && c.MayBeChanged == nil
	var fromSource predicate.Expr
	switch {
	case c.OnlyKeys:
		fromSource = c.Keys.Predicate()
	case c.Keys != nil:
		fromSource = c.Keys.ExactPredicate()
	default:
		fromSource = c.withSourceValues(on.ofBoth, candidates)
	}
	c.MayMatch = predicate.AllOf(append(own, fromSource)...)
}

// timeless returns the conjuncts of the target in which the time of the statement can take the place of the clock.
// Each attempt binds the reads with its own time, and they must keep their meaning.
func (c *compiler) timeless(conjuncts []predicate.Expr) (kept []predicate.Expr) {
	for _, e := range conjuncts {
		e = c.withoutClock(e)
		// Binding may have dropped a column of the source that the text still has, as in t.a = 1 OR (s.b AND false).
		if _, err := predicate.BindValue(e, c.target, c.env); err == nil && !predicate.ReadsClock(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

// withoutClock replaces the constant parts of an expression that read the clock by their values.
func (c *compiler) withoutClock(e predicate.Expr) predicate.Expr {
	if !predicate.ReadsClock(e) {
		return e
	}
	bound, _ := predicate.BindValue(e, c.target, c.env)
	if constant, ok := bound.(*predicate.Literal); ok {
		return constant
	}
	children := slices.Clone(e.Children())
	for i, child := range children {
		children[i] = c.withoutClock(child)
	}
	return predicate.WithChildren(e, children)
}

// withSourceValues returns a predicate that covers the target rows for which some conjuncts hold with a row of the
// source. For t.a % 9 = s.x AND t.b < s.y + 1, it is a % 9 = ? AND b < ? with the values of each row.
func (c *compiler) withSourceValues(conjuncts []predicate.Expr, candidates []int) predicate.Expr {
	allRows := predicate.Lit(true)
	t, ok := c.templateOf(&predicate.And{Args: conjuncts})
	if !ok {
		return allRows
	}
	rows := c.sourcePairs(candidates)
	defer rows.Release()
	values, err := c.valuesOf(t.values, rows)
	if err != nil { // the pairs may never get to that value
		return allRows
	}
	defer datacolumn.Release(values)
	fields := make([]arrow.Field, len(values))
	for i, a := range values {
		fields[i] = arrow.Field{Name: t.values[i].text, Type: a.DataType(), Nullable: true}
	}
	batch := array.NewRecordBatch(arrow.NewSchema(fields, nil), values, int64(rows.Len()))
	defer batch.Release()
	statement, err := predicate.Prepare(t.sql)
	if err != nil {
		return allRows
	}
	covering, err := statement.WithBatch(batch)
	if err != nil {
		return allRows
	}
	return covering
}

// A template is a condition on the target, with a ? for each of some values of the source.
type template struct {
	sql    string
	values []key
}

// templateOf returns a template that holds wherever a condition does. It reports false if it knows none but TRUE.
func (c *compiler) templateOf(e predicate.Expr) (_ template, ok bool) {
	switch e := e.(type) {
	case *predicate.And:
		known := c.templatesOf(e.Args)
		return joinTemplates(known, " AND "), len(known) > 0
	case *predicate.Or:
		known := c.templatesOf(e.Args)
		return joinTemplates(known, " OR "), len(known) == len(e.Args)
	case *predicate.Call:
		if e.Name == "between" && len(e.Args) == 3 {
			return c.templateOf(predicate.AllOf(predicate.Ge(e.Args[0], e.Args[1]), predicate.Le(e.Args[0], e.Args[2])))
		}
	}
	compare, ok := c.comparison(e)
	if !ok {
		return template{}, false
	}
	left := c.timeless([]predicate.Expr{compare.written})
	value, err := c.newKey(compare.source, compare.source.Type())
	if len(left) == 0 || err != nil {
		return template{}, false
	}
	parameter := &predicate.Opaque{SQL: "?"}
	return template{(&predicate.Compare{Op: compare.op, L: left[0], R: parameter}).String(), []key{value}}, true
}

// templatesOf returns the templates of those conditions that have one.
func (c *compiler) templatesOf(list []predicate.Expr) (known []template) {
	for _, e := range list {
		if t, ok := c.templateOf(e); ok {
			known = append(known, t)
		}
	}
	return known
}

func joinTemplates(list []template, operator string) (joined template) {
	texts := make([]string, len(list))
	for i, t := range list {
		texts[i] = "(" + t.sql + ")"
		joined.values = append(joined.values, t.values...)
	}
	joined.sql = strings.Join(texts, operator)
	return joined
}
