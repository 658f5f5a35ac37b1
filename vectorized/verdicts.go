package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
)

// This file plans the verdict All. A batch proves it only if one of its rows covers a file, but takes one search for
// that. Steps over one column merge, so they also prove it if several adjacent ranges cover the file. Alternatives over
// several columns seldom merge, and each would be tested against each survivor. So many of them stay a batch.

// planPartial plans whether the OR of the reads may be FALSE or NULL.
func (c *compiler) planPartial(of scope) int32 {
	var alternatives []*node
	for _, r := range c.reads {
		whole := c.whole(r.halves(of))
		if r.Rows == nil || c.staysBatch(r.Group, whole) {
			alternatives = append(alternatives, c.withBatches(whole))
		} else {
			alternatives = c.appendMembers(alternatives, r.Group, of)
		}
	}
	n := c.join(&predicate.Or{}, alternatives)
	return c.any(c.plan(n, canFalse, nil), c.plan(n, canNull, nil))
}

// staysBatch reports whether a gathered group has many alternatives over several columns. whole is its expression.
func (c *compiler) staysBatch(g predicate.Group, whole *node) bool {
	alternatives := len(membersOf(g))
	if alternatives == 1 && len(c.varyingColumns(g)) > 1 { // the rows come from an OR, and not from one list
		alternatives = len(g.Reads)
	}
	return alternatives >= manyAlternatives && len(whole.columns) > 1
}

// varyingColumns returns the columns in which the rows of a group differ.
func (c *compiler) varyingColumns(g predicate.Group) (columns []int) {
	terms := g.Rows.Index().Terms
	for i, operand := range c.rowsOf(g, wholeReads).args {
		if terms[i].Values.Len() > 1 {
			columns = union(columns, operand.columns)
		}
	}
	return columns
}

// membersOf returns the reads of a gathered group, each once.
func membersOf(g predicate.Group) []int32 { return slices.Compact(slices.Clone(g.Reads)) }

// withBatches returns an expression that is TRUE for the same rows as n, with batches in the place of long ORs.
func (c *compiler) withBatches(n *node) *node {
	if len(n.columns) < 2 {
		return n
	}
	var args []*node
	switch n.expr.(type) {
	case *predicate.And:
		args = slices.Clone(n.args)
	case *predicate.Or:
		args = c.batchAlternatives(n.flatten(nil))
	default:
		return n
	}
	for i, a := range args {
		args[i] = c.withBatches(a)
	}
	return c.join(n.expr, args)
}

// batchAlternatives replaces many alternatives of one shape by their batch.
func (c *compiler) batchAlternatives(alternatives []*node) (fewer []*node) {
	groups := c.gather(alternatives)
	if groups == nil {
		return alternatives
	}
	for _, g := range groups {
		whole := c.nodeOfGroup(g, alternatives)
		if g.Rows == nil || c.staysBatch(g, whole) {
			fewer = append(fewer, whole)
			continue
		}
		for _, i := range membersOf(g) {
			fewer = append(fewer, alternatives[i])
		}
	}
	return fewer
}

// appendMembers appends each read of a gathered group as an expression of its own.
func (c *compiler) appendMembers(dst []*node, g predicate.Group, of scope) []*node {
	for _, i := range membersOf(g) {
		p := c.given.Read(int(i)).Whole
		if p == nil { // too large to be bound by itself. Leaving it out only proves less
			dst = append(dst, c.literal(false))
			continue
		}
		halves := make([]half, 2)
		partition, data := p.Split()
		if partition != nil {
			halves[0].expr = c.node(partition.Root, &p.Env)
		}
		if data != nil && of == wholeReads {
			halves[1].expr = c.node(data.Root, &p.Env)
		}
		dst = append(dst, c.whole(halves))
	}
	return dst
}

// whole combines the halves of a read to a single expression.
func (c *compiler) whole(halves []half) *node {
	var args []*node
	for _, h := range halves {
		if h.expr != nil {
			args = append(args, h.expr)
		}
	}
	if len(args) == 0 {
		return c.literal(true)
	}
	return c.join(&predicate.And{}, args)
}
