package vectorized

import (
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/predicate"
)

// A [predicate.Batch] is one node, however many rows it has. Its arguments are the left sides of its comparisons. The
// bounds of a file select a range of values for each comparison, and the batch may be TRUE if one row is within all
// ranges. Package boxes has the search.

// batchCost puts a search after all steps, and before the scalar evaluator.
const batchCost = 100

// planBatch plans whether a batch may be bit.
func (c *compiler) planBatch(n *node, bit tri) int32 {
	isData := func(column int) bool { return !c.columns[column].Partition }
	shared := !slices.ContainsFunc(n.columns, isData) // files share the results for their partition values
	computed := slices.ContainsFunc(n.args, isComputed)
	if slices.ContainsFunc(n.args, hasNoKernel) || computed && (shared || bit == canNull) {
		return c.planExpression(n, bit)
	}
	if bit == canNull {
		var nulls []int32
		for i, a := range n.args {
			if !n.expr.(*predicate.Batch).NullSafe(i) {
				nulls = append(nulls, c.plan(c.node(predicate.Null(a.expr), n.env), canTrue, nil))
			}
		}
		return c.any(nulls...)
	}
	return c.place(fmt.Sprintf("batch %p %d", n, bit), func() planNode {
		return planNode{kind: planBatch, expr: n, bit: bit, cost: batchCost * len(n.args)}
	})
}

// eachBoxOf is eachBox for a file. An operand that fails may have any value. That is no error yet, because the reads
// may never evaluate the operand for this file.
func (r *execution) eachBoxOf(batch *node, file int, f func([]boxes.Range)) {
	r.load(batch, file)
	failed := r.ev.failed
	sets := r.ev.operands(make([]valueSet, 0, 4), batch)
	r.ev.failed = failed
	r.word.ranges = slices.Grow(r.word.ranges[:0], len(sets))
	eachBox(batch, sets, r.word.ranges, 0, f)
}

// admitsNaN reports whether each comparison of a float operand has a value that NaN passes.
func admitsNaN(batch, operand *node) bool {
	terms := batch.expr.(*predicate.Batch).Index().Terms
	nan := boxes.FloatKey(math.NaN())
	for i, a := range batch.args {
		if a == operand && terms[i].Numbers(nan, nan).Empty() {
			return false
		}
	}
	return true
}

// batch evaluates a batch for one file. It is the scalar equivalent of search.
func (ev *evaluator) batch(n *node, e *predicate.Batch) tri {
	sets := ev.operands(make([]valueSet, 0, 4), n)
	var r tri
	ranges := make([]boxes.Range, 0, 8) // the values that pass for every row of the file
	for i := range sets {
		s := &sets[i]
		r |= triIf(s.null && !e.NullSafe(i), canNull)
		if s.hasLo && s.hasHi && !s.null && !s.empty && !s.nan {
			ranges = append(ranges, e.Range(i, s.hi, s.lo))
		}
	}
	covered := len(ranges) == len(sets) && e.Index().Any(ranges)
	found := false
	eachBox(n, sets, ranges[:0], 0, func(ranges []boxes.Range) { found = found || e.Index().Any(ranges) })
	return r | triIf(found, canTrue) | triIf(!found || !covered, canFalse)
}

func (ev *evaluator) operands(dst []valueSet, n *node) []valueSet {
	for _, a := range n.args {
		dst = append(dst, ev.valueSet(a))
	}
	return dst
}

// maxNaNs is for how many operands NaN is tried apart from the bounds, which doubles the searches each time. For
// others, the upper bound is raised to NaN.
const maxNaNs = 4

// eachBox calls f with ranges that together have all values which pass the comparisons of a batch for some row of a
// file. ranges has those for the first operands, of which nans were split.
func eachBox(n *node, sets []valueSet, ranges []boxes.Range, nans int, f func([]boxes.Range)) {
	i := len(ranges)
	if i == len(sets) {
		f(ranges)
		return
	}
	s := sets[i]
	if s.empty {
		return
	}
	if s.nan && admitsNaN(n, n.args[i]) {
		nan := pointSet(predicate.Value{Type: n.args[i].typ(), F: math.NaN()})
		if nans < maxNaNs {
			s.nan = false
			eachBox(n, withSet(n, sets, i, s), ranges, nans+1, f)
			eachBox(n, withSet(n, sets, i, nan), ranges, nans+1, f)
			return
		}
		s.hi, s.hasHi = nan.hi, true
	}
	if r := rangeOf(n.expr.(*predicate.Batch), i, &s); !r.Empty() {
		eachBox(n, sets, append(ranges, r), nans, f)
	}
}

// withSet returns a copy of sets with s for operand i, wherever the batch has that operand.
func withSet(n *node, sets []valueSet, i int, s valueSet) []valueSet {
	sets = slices.Clone(sets)
	for j, a := range n.args {
		if a == n.args[i] {
			sets[j] = s
		}
	}
	return sets
}

// rangeOf returns the values that pass comparison i for some value between the bounds of a value set.
func rangeOf(e *predicate.Batch, i int, s *valueSet) boxes.Range {
	if s.hasLo && s.hasHi {
		return e.Range(i, s.lo, s.hi)
	}
	return e.Index().Terms[i].All()
}

// isSingle reports whether r has only one read. That read may still have many rows, from a list.
func (r *read) isSingle() bool {
	return r.members == nil || int(r.members[len(r.members)-1]) == r.first
}

// eachMember calls f with each read of a group that may match a file, at least once and in no particular order. The
// group as a whole must have kept the file.
func (r *execution) eachMember(group *read, file int, f func(read int)) {
	if group.isSingle() {
		f(group.first)
		return
	}
	if group.rows == nil {
		for _, member := range group.members {
			f(int(member))
		}
		return
	}
	index := group.rows.expr.(*predicate.Batch).Index()
	r.eachBoxOf(group.rows, file, func(ranges []boxes.Range) {
		index.Each(ranges, func(row int32) { f(int(group.members[row])) })
	})
}

// distribute passes the files of the current chunk from the bitmap of a group's first read to those of the reads that
// may match them.
func (r *execution) distribute(dst [][]uint64, group *read) {
	if group.isSingle() {
		return
	}
	kept := window(dst[group.first], r.lo, r.hi)
	for w, files := range kept {
		kept[w] = 0
		for ; files != 0; files &= files - 1 {
			file := r.lo + w*64 + bits.TrailingZeros64(files)
			r.eachMember(group, file, func(read int) { dst[read][file/64] |= 1 << (file % 64) })
		}
	}
}
