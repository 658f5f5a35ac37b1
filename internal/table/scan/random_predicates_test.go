package scan_test

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file draws predicates for random tables, and evaluates them row by row.

// idConditions select from no row to all, scattered or in ranges.
var idConditions = []string{
	"id {op} {k}", "id % 2 = 0", "id % 50 <> 3", "id % 1000 = 7", "id % 5000 > 4000", "id % 3 = 5", "id % 3 < 5",
	"id BETWEEN {k} AND {k} + 2000", "id IN ({k}, {k}, {k})", "p {op} 1", "id % 4 {op} p",
}

// A risk is a conjunct that fails or is opaque for some rows, with a guard that excludes them. Both have the same {k}.
type risk struct{ conjunct, guard string }

// Conjuncts with the same columns form one condition, so some guards have other columns than their conjuncts.
var risks = []risk{
	{conjunct: "100 / (i - {k}) > 0", guard: "i <> {k}"},
	{conjunct: "100 / (i - {k}) > 0", guard: "i - {k} <> id * 0"},
	{conjunct: "100 / (i - {k}) < coalesce(p, 1)", guard: "i <> {k}"},
	{conjunct: "id % (id % 1000 - 999) < 500", guard: "id % 1000 < 999 + coalesce(p, 0) * 0"},
	{conjunct: "CAST(left(s, 9) AS int) >= {k}", guard: "length(s) = 5"},
	{conjunct: "CAST(left(s, 9) AS int) % 2 = 0", guard: "length(s) + i * 0 = 5"},
	{conjunct: "CAST(i + 120 AS tinyint) % 2 = 0", guard: "i + id * 0 < 8"},
	{conjunct: "(i <> {k} OR rand() < 0.5)", guard: "i - {k} <> id * 0"},
	{conjunct: "(id % 500 > 0 OR rand() < 0.5)", guard: "id % 500 > 0"},
	{conjunct: "rand() < 0.5", guard: "id % 3 = 5"},
}

// A conjunct is a part of a predicate, with the results of the scalar evaluator.
type conjunct struct {
	sql      string
	outcomes [][]outcome // by file and row
}

// An outcome says whether a row matches, or why that is undecided.
type outcome struct {
	match   bool
	failure error
}

func (o outcome) opaque() bool {
	_, opaque := errors.AsType[*predicate.UnsupportedError](o.failure)
	return opaque
}

// A conjunction is a predicate in one written order.
type conjunction []*conjunct

// drawConjunction returns one to three conjuncts, and rarely four.
func (table *randomTable) drawConjunction(t *testing.T) conjunction {
	random := table.random
	var texts []string
	for range pick(random, 0, 0, 0, 0, 1, 1, 1, 2) {
		r := pick(random, risks...)
		key := table.drawKey("i")
		texts = append(texts, strings.ReplaceAll(r.conjunct, "{k}", key))
		if len(texts) < 3 && !oneIn(random, 3) {
			texts = append(texts, strings.ReplaceAll(r.guard, "{k}", key))
		}
	}
	for wanted := pick(random, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 3, 4); len(texts) < wanted; {
		text := table.drawCondition()
		if oneIn(random, 3) {
			text = fmt.Sprintf("(%s OR %s)", text, table.drawCondition())
		}
		texts = append(texts, text)
	}
	var c conjunction
	for _, text := range texts {
		c = append(c, table.evaluate(t, text))
	}
	return c
}

// drawLongConjunction returns a conjunct for each of 40 sets of columns. Each excludes a few rows that no other does.
func (table *randomTable) drawLongConjunction(t *testing.T) conjunction {
	const conjuncts = 40
	var c conjunction
	for number, set := range table.random.Perm(1 << len(table.kinds))[:conjuncts] {
		arms := []string{fmt.Sprintf("id %% 64 <> %d", number)}
		for i, kind := range table.kinds {
			if set>>i&1 == 1 {
				arms = append(arms, fmt.Sprintf("id %% 3 = 0 AND %s IS NULL", kind.name))
			}
		}
		c = append(c, table.evaluate(t, "("+strings.Join(arms, " OR ")+")"))
	}
	return c
}

var placeholder = regexp.MustCompile(`\{(k|op)\}`)

// drawCondition returns a condition that can't fail.
func (table *randomTable) drawCondition() string {
	random := table.random
	kind := pick(random, table.kinds...)
	if oneIn(random, 4) {
		kind = columnKind{name: "id", conditions: idConditions}
	}
	if oneIn(random, 8) {
		return kind.name + pick(random, " IS NULL", " IS NOT NULL", " IS NOT NULL")
	}
	return placeholder.ReplaceAllStringFunc(pick(random, kind.conditions...), func(name string) string {
		if name == "{k}" {
			return table.drawKey(kind.name)
		}
		return pick(random, "=", "<", "<=", "<=", ">", ">=", ">=", "<>", "<>", "<=>")
	})
}

// drawKey returns a key that a column usually has.
func (table *randomTable) drawKey(column string) string {
	return fmt.Sprint(max(0, pick(table.random, table.files[0].keys[column]...)))
}

func (table *randomTable) evaluate(t *testing.T, sql string) *conjunct {
	bound := bind(t, table.schema, sql)
	c := &conjunct{sql: sql}
	for _, f := range table.files {
		outcomes := make([]outcome, f.rows)
		row := &writtenRow{arrays: f.arrays}
		for row.index = range outcomes {
			v, err := bound.Eval(row)
			outcomes[row.index] = outcome{match: err == nil && !v.Null && v.I != 0, failure: err}
		}
		c.outcomes = append(c.outcomes, outcomes)
	}
	return c
}

func bind(t *testing.T, table *schema.Table, sql string) *predicate.Predicate {
	t.Helper()
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	must(t, err)
	bound, err := predicate.Bind(e, table, predicate.Env{Zone: time.UTC})
	must(t, err)
	return bound
}

// A writtenRow is a row for the scalar evaluator.
type writtenRow struct {
	arrays map[string]arrow.Array // by the name of a column
	index  int
}

func (r *writtenRow) Value(c *schema.Column) predicate.Value {
	a := r.arrays[c.Path[0]]
	for depth := 1; depth < len(c.Path) && a.IsValid(r.index); depth++ {
		a = cell.Below(a, c.Path[depth:depth+1])
	}
	return cell.OrNull(a, c.Type, r.index)
}

func (c conjunction) String() string {
	var texts []string
	for _, part := range c {
		texts = append(texts, part.sql)
	}
	return strings.Join(texts, " AND ")
}

// outcome applies invariants 1 to 3 of package filter to a row.
func (c conjunction) outcome(file, row int) outcome {
	var first error
	for _, part := range c {
		o := part.outcomes[file][row]
		if !o.match && o.failure == nil {
			return outcome{}
		}
		first = cmp.Or(first, o.failure)
	}
	return outcome{match: first == nil, failure: first}
}

// permutations iterates over all orders of the conjuncts.
func (c conjunction) permutations() iter.Seq[conjunction] {
	return func(yield func(conjunction) bool) {
		if len(c) == 1 {
			yield(c)
			return
		}
		for i, last := range c {
			for others := range slices.Concat(c[:i], c[i+1:]).permutations() {
				if !yield(append(slices.Clone(others), last)) {
					return
				}
			}
		}
	}
}
