package vectorized

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Alternatives such as `p = 7 AND s LIKE 'x%' AND id <> 3` have no exact form as a row of values. But each lies within
// a few boxes, here `p >= 7 AND p < 8 AND s >= 'x' AND s < 'y'`. These boxes become batches, and a file is tested only
// against the alternatives whose boxes meet its bounds. That changes no result.

// A boxIndex has boxes of one shape, which belong to the alternatives of an OR.
type boxIndex struct {
	batch *node
	// owners has the position of each row's alternative among the arguments of the OR, or -1 if the OR doesn't have it.
	owners []int32
}

// indexAlternatives replaces the alternatives that lie within boxes of common shapes by one OR with an index.
func (c *compiler) indexAlternatives(args []int32) (rest []int32) {
	if len(args) < manyAlternatives {
		return args
	}
	args = c.cheapestFirst(args)
	if len(args) < manyAlternatives {
		return args
	}
	groups, owners := c.gatherBoxes(args)
	indexed := make([]bool, len(args))
	for _, owner := range owners {
		indexed[owner] = true
	}
	for _, g := range groups {
		if g.Rows == nil { // a search would miss this box
			indexed[owners[g.First]] = false
		}
	}
	or := planNode{kind: planOr}
	positions := slices.Repeat([]int32{-1}, len(args))
	for i, id := range args {
		if !indexed[i] {
			rest = append(rest, id)
			continue
		}
		positions[i] = int32(len(or.args))
		or.args = append(or.args, id)
		or.cost += c.nodes[id].cost
	}
	if len(or.args) < manyAlternatives {
		return args
	}
	for _, g := range groups {
		var index boxIndex
		for _, b := range g.Reads {
			index.owners = append(index.owners, positions[owners[b]])
		}
		if g.Rows != nil && slices.Max(index.owners) >= 0 {
			index.batch = c.node(g.Rows, &g.Predicate.Env)
			or.indexes = append(or.indexes, index)
		}
	}
	return append(rest, c.place(fmt.Sprint("indexed ", or.args), func() planNode { return or }))
}

// gatherBoxes sorts the boxes of alternatives by shape, as if each box were a read. owners has the position of each
// box's alternative.
func (c *compiler) gatherBoxes(alternatives []int32) (groups []predicate.Group, owners []int) {
	var all []predicate.Expr
	for i, id := range alternatives {
		if c.nodes[id].kind == planStep { // mergeAlternatives has left only a few for each column
			continue
		}
		for _, b := range c.boxesAround(id) {
			all = append(all, predicate.AllOf(b...))
			owners = append(owners, i)
		}
	}
	return predicate.GatherBoxes(all, c.table, *c.envs[0]), owners
}

// boxesAround returns boxes of which one may be TRUE for each file that a plan node keeps. It returns nil if it knows
// none: then the node may keep any file.
func (c *compiler) boxesAround(id int32) (around []box) {
	switch n := &c.nodes[id]; n.kind {
	case planAnd:
		for _, a := range n.args {
			around = intersect(around, c.boxesAround(a))
		}
	case planOr:
		for _, a := range n.args {
			more := c.boxesAround(a)
			if more == nil || len(around)+len(more) > maxBoxes {
				return nil
			}
			around = append(around, more...)
		}
	case planStep:
		return c.boxesOfStep(n)
	case planBatch:
		// All boxes get the first environment, in which a computed operand may have other values.
		if n.bit != canTrue || len(c.envs) > 1 && slices.ContainsFunc(n.expr.args, isComputed) {
			return nil
		}
		batch := n.expr.expr.(*predicate.Batch)
		for _, row := range batch.Comparisons(maxBoxes) {
			around = append(around, row)
		}
		if around == nil {
			return []box{{batch}}
		}
	case planExpr:
		return c.boxesOfScalar(n)
	}
	return around
}

// boxesOfStep returns a box for each interval in which a step gives its answer, and one for NULL.
func (c *compiler) boxesOfStep(n *planNode) (around []box) {
	column := c.columns[n.column]
	fromLeast, edges := n.ask.edges()
	toGreatest := fromLeast == (len(edges)%2 == 0)
	switch {
	case n.test.nan && !toGreatest: // only a box without an upper limit has NaN
		return nil
	case fromLeast && toGreatest, column.Type.Kind == schema.Boolean: // like id <> 3, it excludes too little
		return nil
	case len(edges) > 2*maxBoxes:
		return nil
	}
	x := &predicate.Column{Name: column.Path, Col: column}
	if n.test.null {
		isNull := c.node(predicate.Null(x), c.envs[0]).expr // the same pointer in all boxes
		around = append(around, box{predicate.Eq(isNull, predicate.Lit(true))})
	}
	for end := int(b2u(!fromLeast)); end <= len(edges); end += 2 {
		b := make(box, 0, 2)
		if end > 0 {
			b = append(b, predicate.Ge(x, &predicate.Literal{Value: edges[end-1]}))
		}
		if end < len(edges) {
			b = append(b, predicate.Lt(x, &predicate.Literal{Value: edges[end]}))
		}
		around = append(around, b)
	}
	return around
}

// boxesOfScalar returns the boxes of a comparison such as lower(s) = 'a', if many nodes compare the same expression. A
// search then evaluates that expression once for all of them.
func (c *compiler) boxesOfScalar(n *planNode) (around []box) {
	x := n.expr.comparedOperand()
	if x == nil || n.bit != canTrue || x.comparisons < manyAlternatives || len(c.envs) > 1 {
		return nil
	}
	if e, ok := n.expr.expr.(*predicate.Compare); ok {
		switch e.Op {
		case predicate.GE, predicate.GT:
			return []box{{predicate.Ge(x.expr, e.R)}}
		case predicate.LE, predicate.LT:
			return []box{{predicate.Le(x.expr, e.R)}}
		}
		return []box{{predicate.Eq(x.expr, e.R)}}
	}
	for _, v := range n.expr.list {
		around = append(around, box{predicate.Eq(x.expr, predicate.Lit(v))})
	}
	return around
}

// comparedOperand returns x if n limits x to a range or a short list of constants, and otherwise nil.
func (n *node) comparedOperand() *node {
	limits := false
	switch e := n.expr.(type) {
	case *predicate.Compare:
		limits = e.Op != predicate.NE && n.args[1].constant()
	case *predicate.In:
		limits = len(n.args) == 1 && len(n.list) <= maxBoxes
	}
	if !limits || n.opaque {
		return nil
	}
	if x := n.args[0]; x.typ().Kind != schema.Boolean && !domainOf(x.typ()).unordered {
		return x
	}
	return nil
}

// lookUp evaluates an OR with an index for the files in todo. It sets their bits in dst, and removes them from todo. A
// file that meets many boxes in vain stays in todo, because the kernels are faster for it.
func (r *execution) lookUp(n *planNode, searches []search, dst, todo []uint64) {
	most := 1 + len(n.args)/kernelsPerCandidate
	for w, files := range todo {
		first := r.lo + w*64
		var tries [64]int
		var kept, undecided uint64
		for k, index := range n.indexes {
			open := r.withNulls(index.batch, first, files&^(kept|undecided))
			r.findRows(&searches[k], first, open, func(i int, row int32) (done bool) {
				switch owner := index.owners[row]; {
				case tries[i] > most:
					undecided |= 1 << i
				case owner >= 0 && r.holds(n.args[owner], first+i):
					kept |= 1 << i
				default:
					tries[i]++
					return false
				}
				return true
			})
		}
		dst[w] = dst[w]&^files | kept
		todo[w] = undecided
	}
}

// withNulls returns those of some files that may have the NULLs which boxes ask for. It saves the others a slow search.
func (r *execution) withNulls(batch *node, first int, files uint64) uint64 {
	for _, operand := range batch.args {
		if _, ok := operand.expr.(*predicate.IsNull); ok {
			c := &r.columns[operand.columns[0]]
			files &^= c.marked(c.Entries.NoNull, first, files)
		}
	}
	return files
}

// holds is like reference, but faster for steps that only depend on the bounds of the file.
func (r *execution) holds(id int32, file int) bool {
	n := r.p.nodes[id]
	if n.kind == planAnd {
		return !slices.ContainsFunc(n.args, func(a int32) bool { return !r.holds(a, file) })
	}
	if n.kind != planStep || !n.test.byBoundsAlone() {
		return r.reference(id, file)
	}
	return r.passes(&n.test, &r.columns[n.column], file)
}

// byBoundsAlone reports whether neither NULL nor NaN needs a look.
func (q *test) byBoundsAlone() bool {
	_, boolean := q.edges.(boolEdges)
	return !boolean && q.bounds && !q.null && !q.nan && !q.numbersOnly
}

// passes evaluates a test that goes by bounds alone for one file.
func (r *execution) passes(q *test, c *column, file int) bool {
	entry := c.entry(file)
	switch {
	case colstats.IsSet(c.Entries.AllNull, entry):
		return false
	case !colstats.IsSet(boundedOf(&c.Entries), entry):
		return q.anywhere
	}
	lower, upper := c.bounds()
	return q.edges.crosses(lower, upper, entry, q.start)
}
