package filter

import (
	"slices"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// maxConditions limits the lists of rows that a sieve holds, and the programs that it compiles. The last condition gets
// all further conjuncts.
const maxConditions = 32

// Conditions are a predicate, split for a [Sieve]. They are safe for concurrent use, and learn from all sieves how
// selective each of them is.
type Conditions struct {
	whole *condition
	parts []*condition
}

// A condition is the AND of all conjuncts that use the same columns.
type condition struct {
	*Filter
	columns []*schema.Column
	effort  float64 // of evaluating it for a row, in the time that reading a byte takes

	seen, dropped atomic.Int64 // rows
}

// Split returns the conditions of a filter, whose predicate must not be nil.
func Split(whole *Filter) *Conditions {
	read := whole.read
	var columns [][]*schema.Column
	var conjuncts [][]predicate.Expr // parallel to columns
	for _, e := range predicate.Conjuncts(read.Root) {
		used := predicate.ColumnsOf(e)
		slices.SortFunc(used, func(a, b *schema.Column) int { return slices.Compare(a.Path, b.Path) })
		i := slices.IndexFunc(columns, func(other []*schema.Column) bool { return slices.Equal(other, used) })
		if i < 0 && len(columns) < maxConditions {
			columns, conjuncts = append(columns, used), append(conjuncts, nil)
		}
		if i < 0 {
			i = len(columns) - 1
		}
		conjuncts[i] = append(conjuncts[i], e)
	}
	c := &Conditions{whole: newCondition(whole)}
	if len(conjuncts) <= 1 {
		c.parts = []*condition{c.whole}
		return c
	}
	for _, some := range conjuncts {
		part := &predicate.Predicate{Root: predicate.AllOf(some...), Table: read.Table, Env: read.Env}
		c.parts = append(c.parts, newCondition(compile(part)))
	}
	return c
}

func newCondition(f *Filter) *condition {
	return &condition{Filter: f, columns: predicate.ColumnsOf(f.read.Root), effort: effortOf(f.read.Root)}
}

// effortOf estimates the time that an expression takes beside its comparisons. It only has to order conditions.
func effortOf(e predicate.Expr) (effort float64) {
	switch e := e.(type) {
	case *predicate.Arith:
		effort = 2
	case *predicate.Call, *predicate.Cast, *predicate.Like:
		effort = 8
	case *predicate.In: // its list may have a million constants
		return effortOf(e.X) + 2
	}
	for _, child := range e.Children() {
		effort += effortOf(child)
	}
	return effort
}

// count notes that a condition has kept some of the rows that it has seen.
func (c *condition) count(seen, kept int) {
	c.seen.Add(int64(seen))
	c.dropped.Add(int64(seen - kept))
}

// dropShare estimates the share of rows that a condition drops. It is a half at first, and never 0.
func (c *condition) dropShare() float64 {
	return float64(c.dropped.Load()+1) / float64(c.seen.Load()+2)
}
