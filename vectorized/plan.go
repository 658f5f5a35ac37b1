package vectorized

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
)

// A planNode computes one bit per file. Its arguments are earlier nodes.
type planNode struct {
	kind planKind
	args []int32 // of planAnd and planOr, cheapest first
	// indexes find the arguments of a long planOr that may hold for a file; nil for most nodes.
	indexes []boxIndex

	column int // of planStep
	ask    ask
	test   test

	expr  *node // of planExpr and planBatch
	bit   tri
	lanes *laneExpr // of planExpr; nil if only the scalar evaluator supports the expression

	cost   int
	shared bool // used more than once
}

type planKind uint8

const (
	planNever  planKind = iota // TRUE for no file
	planAlways                 // TRUE for every file
	planAnd
	planOr
	planStep  // an ask, evaluated by kernels
	planBatch // a search in a batch of values, by kernels
	planExpr  // any other expression, evaluated on columns
)

// The first two nodes are always the constants.
const never, always = int32(0), int32(1)

var constants = [...]*planNode{never: {kind: planNever}, always: {kind: planAlways}}

// place returns the plan node with the given key, and creates it if necessary.
func (c *compiler) place(key string, make func() planNode) int32 {
	if id, ok := c.byKey[key]; ok {
		return id
	}
	n := make()
	id := int32(len(c.nodes))
	c.nodes = append(c.nodes, n)
	c.byKey[key] = id
	return id
}

// all returns the AND of plan nodes, and any returns their OR.
func (c *compiler) all(args ...int32) int32 { return c.connect(planAnd, always, never, args) }
func (c *compiler) any(args ...int32) int32 {
	return c.connect(planOr, never, always, c.indexAlternatives(c.mergeAlternatives(args)))
}

func (c *compiler) connect(kind planKind, neutral, decisive int32, args []int32) int32 {
	args = slices.DeleteFunc(c.cheapestFirst(args), func(a int32) bool { return a == neutral })
	if slices.Contains(args, decisive) {
		return decisive
	}
	switch len(args) {
	case 0:
		return neutral
	case 1:
		return args[0]
	}
	key := binary.LittleEndian.AppendUint32(nil, uint32(kind))
	cost := 0
	for _, a := range args {
		key = binary.LittleEndian.AppendUint32(key, uint32(a))
		cost += c.nodes[a].cost
	}
	return c.place(string(key), func() planNode { return planNode{kind: kind, args: args, cost: cost} })
}

// cheapestFirst returns a sorted copy of some plan nodes, without duplicates.
func (c *compiler) cheapestFirst(args []int32) []int32 {
	args = slices.Clone(args)
	slices.SortFunc(args, func(a, b int32) int {
		return cmp.Or(cmp.Compare(c.nodes[a].cost, c.nodes[b].cost), cmp.Compare(a, b))
	})
	return slices.Compact(args)
}

// plan returns the plan node that computes whether the boolean node n may be bit for some row that given allows.
func (c *compiler) plan(n *node, bit tri, given *premise) int32 {
	given = given.only(n.columns)
	key := planKey{n, bit, given.key()}
	id, ok := c.plans[key]
	if !ok {
		id = c.planAnew(n, bit, given)
		c.plans[key] = id
	}
	return id
}

// A planKey identifies the result of a call of plan.
type planKey struct {
	n     *node
	bit   tri
	given string
}

func (c *compiler) planAnew(n *node, bit tri, given *premise) int32 {
	if len(n.columns) == 0 {
		return constant(c.ev.tri(n)&bit != 0)
	}
	var s *step
	if len(n.columns) == 1 {
		if s = c.stepOf(n); s != nil && s.settled() {
			return c.askStep(s, bit, given)
		}
	}
	if w, ok := wrapperOf(n); ok {
		return c.planWrapper(w, bit, given)
	}
	switch n.expr.(type) {
	case *predicate.Not:
		return c.plan(n.args[0], bit.not(), given)
	case *predicate.And:
		return c.conjunction(n, bit, canTrue, canFalse, given)
	case *predicate.Or:
		if bit == canTrue {
			if id, ok := c.planGathered(n, given); ok {
				return id
			}
		}
		return c.conjunction(n, bit, canFalse, canTrue, given)
	case *predicate.Batch:
		return c.planBatch(n, bit)
	}
	id := always
	if !n.hopeless() && !(s != nil && n.againstRange()) {
		id = c.planExpression(n, bit)
	}
	if s != nil { // the step uses the range, while the scalar evaluator can prove more about files with a single value
		id = c.all(c.askStep(s, bit, given), id)
	}
	return id
}

// hopeless reports whether the bounds of a file prove nothing beyond what a step proves.
func (n *node) hopeless() bool {
	if _, ok := n.expr.(*predicate.Opaque); ok && n.opaque {
		return len(n.columns) < 2
	}
	return n.opaque && len(n.columns) < 2 && slices.ContainsFunc(n.args, (*node).hopeless)
}

// againstRange reports whether n compares a column with a constant whose exact value is unknown. A step proves all that
// is possible for it.
func (n *node) againstRange() bool {
	if _, ok := n.expr.(*predicate.Compare); !ok {
		return false
	}
	for i, side := range n.args {
		_, column := side.expr.(*predicate.Column)
		if column && len(n.args[1-i].columns) == 0 && !n.args[1-i].opaque {
			return true
		}
	}
	return false
}

func constant(b bool) int32 {
	if b {
		return always
	}
	return never
}

// These are the costs for each node of an expression. A comparison with a constant costs about 2.
const (
	laneCost   = 10
	scalarCost = 1000
)

func (c *compiler) planExpression(n *node, bit tri) int32 {
	return c.place(fmt.Sprintf("expression %p %d", n, bit), func() planNode {
		if x := n.comparedOperand(); x != nil {
			x.comparisons++
		}
		planned := planNode{kind: planExpr, expr: n, bit: bit, lanes: c.lanesOf(n), cost: scalarCost * n.size}
		if planned.lanes != nil {
			planned.cost = laneCost * n.size
		}
		return planned
	})
}
