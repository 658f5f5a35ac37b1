package predicate

import (
	"slices"
	"strings"
)

// Spark takes sums and products with the same operands for equal, in any order, and then simplifies the filter
// (SimplifyBinaryComparison, BooleanSimplification). But floats round differently in each order: (x + y) + -x is not
// (x + -x) + y. The result depends on the whole filter, so such a sum may have any value.

// reordersSums reports whether a parsed filter may have one sum or product in two orders.
func reordersSums(e Expr) bool {
	var texts map[string]string // by operands
	var differs func(Expr) bool
	differs = func(e Expr) bool {
		if !isLongSum(e) {
			return anyChild(e, differs)
		}
		if texts == nil {
			texts = map[string]string{}
		}
		operands, text := sortedLeaves(e), e.String()
		if other, seen := texts[operands]; seen && other != text {
			return true
		}
		texts[operands] = text
		return anyTerm(e.(*Arith), differs)
	}
	return differs(e)
}

// isLongSum reports whether e is a sum or a product of more than two operands. Two give the same result in any order.
func isLongSum(e Expr) bool {
	a, ok := e.(*Arith)
	return ok && (a.Op == Add || a.Op == Mul) && (continues(a.L, a.Op) || continues(a.R, a.Op))
}

func continues(e Expr, op ArithOp) bool {
	a, ok := e.(*Arith)
	return ok && a.Op == op
}

// anyTerm reports whether f is true for an operand of a sum or a product.
func anyTerm(sum *Arith, f func(Expr) bool) bool {
	return anyChild(sum, func(e Expr) bool {
		if continues(e, sum.Op) {
			return anyTerm(e.(*Arith), f)
		}
		return f(e)
	})
}

// sortedLeaves returns a text that is equal for expressions with the same columns, constants and operators.
func sortedLeaves(e Expr) string {
	var leaves []string
	anyNode(e, func(e Expr) bool {
		switch e := e.(type) {
		case *Column: // without an alias
			leaves = append(leaves, strings.ToLower(strings.Join(e.Name[max(len(e.Name)-1, 0):], "")))
		case *Literal:
			leaves = append(leaves, e.String())
		case *Arith:
			leaves = append(leaves, e.Op.String())
		}
		return false
	})
	slices.Sort(leaves)
	return strings.Join(leaves, " ")
}
