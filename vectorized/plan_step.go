package vectorized

import (
	"cmp"
	"encoding/binary"

	"github.com/deltaskip/deltaskip/predicate"
)

// This file plans expressions over one column, as steps.

// stepOf returns the step of an expression over one column. It returns nil if computing the step is too expensive.
func (c *compiler) stepOf(n *node) *step {
	if n.triedStep {
		return n.step
	}
	var s *step
	switch n.expr.(type) {
	case *predicate.Not:
		if s = c.stepOf(n.args[0]); s != nil {
			s = c.merge(s, s, func(a, _ tri) tri { return a.not() })
		}
	case *predicate.And:
		s = c.mergeAll(n.args, canTrue, tri.and)
	case *predicate.Or:
		s = c.mergeAll(n.args, canFalse, tri.or)
	case *predicate.Batch: // its values are searched where they are
	default:
		s = cmp.Or(c.listStep(n), c.comparisonStep(n))
		if s == nil {
			s = c.makeStep(n)
		}
		if s != nil {
			s = c.intern(s)
		}
	}
	n.step = s
	n.triedStep = true
	return s
}

// mergeAll merges the steps of several expressions. All of them must be over the same column, or constant.
func (c *compiler) mergeAll(args []*node, neutral tri, f func(a, b tri) tri) *step {
	var steps []*step
	constants := neutral
	for _, a := range args {
		if len(a.columns) == 0 {
			constants = f(constants, c.ev.tri(a))
			continue
		}
		s := c.stepOf(a)
		if s == nil {
			return nil
		}
		steps = append(steps, s)
	}
	all := c.mergePairs(steps, f)
	if constants == neutral {
		return all
	}
	return c.merge(all, all, func(a, _ tri) tri { return f(a, constants) })
}

// mergePairs merges steps in pairs, to avoid quadratic time for long lists. It overwrites steps.
func (c *compiler) mergePairs(steps []*step, f func(a, b tri) tri) *step {
	for len(steps) > 1 {
		for i := range len(steps) / 2 {
			steps[i] = c.merge(steps[2*i], steps[2*i+1], f)
		}
		if n := len(steps); n%2 == 1 {
			steps[n/2] = steps[n-1]
		}
		steps = steps[:(len(steps)+1)/2]
	}
	return steps[0]
}

// askStep plans whether the answer of a step may be bit.
func (c *compiler) askStep(s *step, bit tri, given *premise) int32 {
	if allows := given.of(s.column); allows != nil {
		s = c.merge(s, allows, func(a, allowed tri) tri {
			if allowed&canTrue == 0 {
				return 0
			}
			return a
		})
	}
	q := ask{s, bit}
	col := c.columns[s.column]
	t := q.test(col.Type)
	switch {
	case t.null && t.start && !t.bounds:
		return always // also for files without rows, which is harmless
	case !t.null && !t.anywhere:
		return never
	}
	key := binary.AppendUvarint(append(c.key[:0], "step "...), uint64(s.column))
	key = append(key, byte(b2u(t.start)), byte(b2u(t.nan)), byte(b2u(t.null)))
	_, edges := q.edges()
	c.key = appendValues(key, edges)
	return c.place(string(c.key), func() planNode { return stepNode(q, t) })
}

// stepNode returns the plan node that evaluates an ask by its test.
func stepNode(q ask, t test) planNode {
	return planNode{kind: planStep, column: q.step.column, ask: q, test: t, cost: 1 + t.cost()}
}
