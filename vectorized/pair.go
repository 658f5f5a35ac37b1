package vectorized

import (
	"github.com/deltaskip/deltaskip/internal/base/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A pairTest compares two columns of the same type by their bounds. It finds the files for which a op b may be TRUE, or
// FALSE.
//
//	may a < b:   lower(a) < upper(b)          may a >= b:  not upper(a) < lower(b)
//	may a = b:   may a >= b and may b >= a    may a <> b:  may a < b or may b < a
type pairTest struct {
	edges edges // has no edges, but provides the kernels for the type
	op    predicate.CompareOp
}

// An operand has the bounds of one of the two columns, by file.
type operand struct{ lower, upper bound }

// makePair returns the test for "a op b may be TRUE". If bit is canFalse, the test is for "a op b may be FALSE".
func makePair(t schema.Type, op predicate.CompareOp, bit tri) pairTest {
	if bit == canFalse {
		op = [...]predicate.CompareOp{
			predicate.EQ: predicate.NE, predicate.NE: predicate.EQ, predicate.LT: predicate.GE,
			predicate.GE: predicate.LT, predicate.LE: predicate.GT, predicate.GT: predicate.LE,
		}[op]
	}
	return pairTest{edges: edgesOf(t, nil), op: op}
}

// setBits sets the bits of the files lo … hi-1. Both columns must have bounds. The result is not valid for files
// without bounds. spare must hold as many words as dst.
func (p *pairTest) setBits(dst, spare []uint64, a, b *operand, lo, hi int) {
	if p.op == predicate.GT || p.op == predicate.LE {
		a, b = b, a
	}
	switch p.op {
	case predicate.LT, predicate.GT:
		p.edges.lessOther(dst, &a.lower, &b.upper, lo, hi)
		return
	case predicate.GE, predicate.LE:
		p.edges.lessOther(dst, &a.upper, &b.lower, lo, hi)
		for i := range dst {
			dst[i] = ^dst[i]
		}
		return
	}
	more := spare[:len(dst)]
	if p.op == predicate.EQ {
		p.edges.lessOther(dst, &a.upper, &b.lower, lo, hi)
		p.edges.lessOther(more, &b.upper, &a.lower, lo, hi)
		for i := range dst {
			dst[i] = ^(dst[i] | more[i])
		}
		return
	}
	p.edges.lessOther(dst, &a.lower, &b.upper, lo, hi)
	p.edges.lessOther(more, &b.lower, &a.upper, lo, hi)
	for i := range dst {
		dst[i] |= more[i]
	}
}

// pair evaluates a comparison of two columns. It uses the bounds if both columns have them, and the scalar evaluator if
// there may be a NaN outside the bounds. It processes whole words, but the result is only valid for the files in need.
func (r *execution) pair(n *planNode, dst, need []uint64, lo, hi int) {
	a, b := r.columns[n.expr.args[0].column].Facts(), r.columns[n.expr.args[1].column].Facts()
	aBounded, bBounded := boundedOf(a), boundedOf(b)
	bounded := aBounded != nil && bBounded != nil
	if bounded {
		r.paired = [2]operand{{boundOf(a.Lower), boundOf(a.Upper)}, {boundOf(b.Lower), boundOf(b.Upper)}}
		n.pair.setBits(dst, r.spare[:], &r.paired[0], &r.paired[1], lo, hi)
	}
	word := func(bitmap []uint64, w int) uint64 { return bitset.Word(bitmap, lo/64+w) }
	for w := range dst {
		both := word(aBounded, w) & word(bBounded, w)
		if !bounded {
			dst[w] = 0
		}
		dst[w] |= ^both
		dst[w] &^= word(a.AllNull, w) | word(b.AllNull, w)
		if doubt := need[w] & both & (word(a.MayNaN, w) | word(b.MayNaN, w)); doubt != 0 {
			r.spare[0] = doubt
			r.scalar(n, byScalar, dst[w:w+1], r.spare[:1], lo+w*64)
		}
	}
}
