package vectorized

import (
	"cmp"
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
)

// A box is an AND of comparisons with constants. It may begin with a large batch, and then stands for one box for each
// row of the batch.
type box []predicate.Expr

// batchWidth returns the number of comparisons in the widest batch of some boxes, or 0 if they have no batch.
func batchWidth(boxes []box) (width int) {
	for _, b := range boxes {
		if batch, ok := b[0].(*predicate.Batch); ok {
			width = max(width, len(batch.Children()))
		}
	}
	return width
}

// intersect returns boxes around what is both within a and within b.
func intersect(a, b []box) (both []box) {
	if cmp.Or(batchWidth(a)-batchWidth(b), len(a)-len(b)) < 0 {
		a, b = b, a
	}
	multipliesRows := batchWidth(b) > 0 || batchWidth(a) > 0 && len(b) > 1
	if b == nil || len(a)*len(b) > maxBoxes || multipliesRows {
		return a // without b, the boxes are only larger
	}
	for _, x := range a {
		for _, y := range b {
			both = append(both, x.narrowedBy(y))
		}
	}
	return both
}

// narrowedBy returns b with the comparisons of another box, but without a contradiction. A search would notice the
// contradiction and the kernels wouldn't, but both must give the same bits (invariant 3).
func (b box) narrowedBy(other box) box {
	both := slices.Concat(b, other)[:len(b)]
	for _, e := range other {
		y := e.(*predicate.Compare)
		limitsSame := func(x predicate.Expr) bool { return limits(x, y.L) }
		i := slices.IndexFunc(b, limitsSame)
		if i < 0 {
			both = append(both, y)
			continue
		}
		x, ok := both[i].(*predicate.Compare)
		if !ok || slices.ContainsFunc(both[i+1:], limitsSame) {
			continue
		}
		if lower, upper, ok := joinLimits(x, y); ok {
			both[i] = lower
			both = append(both, upper)
		}
	}
	return both
}

// joinLimits returns a range that a file meets if it passes two comparisons of one operand. It returns false unless
// they are a lower and an upper limit.
func joinLimits(x, y *predicate.Compare) (lower, upper predicate.Expr, ok bool) {
	if y.Op == predicate.GE {
		x, y = y, x
	}
	if x.Op != predicate.GE || y.Op != predicate.LE && y.Op != predicate.LT || isFloat(x.L.Type()) {
		return nil, nil, false
	}
	if x.R.(*predicate.Literal).Value.Compare(y.R.(*predicate.Literal).Value) < 0 {
		return x, y, true
	}
	// The file's maximum is at least the lower limit, and its minimum is at most that.
	return x, predicate.Le(x.L, x.R), true
}

// limits reports whether a member of a box compares an operand.
func limits(member, operand predicate.Expr) bool {
	if c, ok := member.(*predicate.Compare); ok {
		return sameOperand(c.L, operand)
	}
	return slices.ContainsFunc(member.Children(), func(x predicate.Expr) bool { return sameOperand(x, operand) })
}

func sameOperand(x, y predicate.Expr) bool {
	a, _ := x.(*predicate.Column)
	b, _ := y.(*predicate.Column)
	return x == y || a != nil && b != nil && a.Col == b.Col
}
