package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
)

// An OR tries its arguments one by one, so its time is linear in their number. This file shortens long ORs.
//
//   - Alternatives of one shape, such as `p = 7 AND id < 100`, become a batch (batch.go).
//   - Other alternatives that test one column, such as `s LIKE 'a%' OR s > 'x'`, become a single step.
//   - The rest, such as `p = 7 AND s LIKE 'x%'`, are found by the boxes around them (index.go).

// planGathered plans whether a long OR may be TRUE, with its arguments gathered like reads. It returns false if they
// have no shape in common.
func (c *compiler) planGathered(or *node, given *premise) (id int32, ok bool) {
	args := or.flatten(nil)
	groups := c.gather(args)
	if groups == nil {
		return never, false
	}
	ids := make([]int32, len(groups))
	for i, g := range groups {
		ids[i] = c.plan(c.nodeOfGroup(g, args), canTrue, given)
	}
	return c.any(ids...), true
}

// gather sorts the arguments of an OR by shape, as if each were a read. It returns nil if they are few, or have no
// shape in common.
func (c *compiler) gather(args []*node) []predicate.Group {
	// A node that the compiler has joined has no environment, which a read needs.
	if len(args) < manyAlternatives || slices.ContainsFunc(args, func(a *node) bool { return a.env == nil }) {
		return nil
	}
	reads := make([]*predicate.Predicate, len(args))
	for i, a := range args {
		reads[i] = &predicate.Predicate{Root: a.expr, Table: c.table, Env: *a.env}
	}
	groups := predicate.Gather(reads).Groups
	if len(groups) == len(args) {
		return nil
	}
	return groups
}

// nodeOfGroup returns the expression of a group that gather has made of args.
func (c *compiler) nodeOfGroup(g predicate.Group, args []*node) *node {
	first := args[g.First]
	if g.Rows == nil {
		return first
	}
	return c.node(g.Predicate.Root, first.env)
}

// mergeAlternatives replaces many steps over one column by one step, which is TRUE where any of them gives its answer.
func (c *compiler) mergeAlternatives(args []int32) (merged []int32) {
	if len(args) < manyAlternatives {
		return args
	}
	byColumn := make([][]int32, len(c.columns))
	for _, id := range args {
		if n := &c.nodes[id]; n.kind == planStep {
			byColumn[n.column] = append(byColumn[n.column], id)
		} else {
			merged = append(merged, id)
		}
	}
	for _, ids := range byColumn {
		if len(ids) < manyAlternatives {
			merged = append(merged, ids...)
			continue
		}
		slices.Sort(ids)
		var steps []*step
		for _, id := range slices.Compact(ids) {
			steps = append(steps, c.asBoolean(c.nodes[id].ask))
		}
		merged = append(merged, c.askStep(c.mergePairs(steps, tri.or), canTrue, nil))
	}
	return merged
}

// asBoolean returns a step that is TRUE where the step of q may give its answer, and FALSE elsewhere.
func (c *compiler) asBoolean(q ask) *step {
	return c.merge(q.step, q.step, func(a, _ tri) tri {
		if a&q.bit != 0 {
			return canTrue
		}
		return canFalse
	})
}
