package vectorized

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An operand of a search may be an expression, as in many reads of the form lower(name) = ?. Package lanes then
// computes its bounds for the whole batch of files, and the search takes them for those of a column.

// isComputed reports whether the operand of a batch isn't a column.
func isComputed(operand *node) bool {
	_, column := operand.expr.(*predicate.Column)
	return !column
}

// hasNoKernel reports whether the bounds of a batch's operand need the scalar evaluator.
func hasNoKernel(operand *node) bool {
	t := operand.typ()
	return t.Kind == schema.Boolean || isComputed(operand) && (operand.lanes == nil || domainOf(t).unordered)
}

// operand returns the facts about an operand that has a kernel.
func (r *execution) operand(x *node) *column {
	if !isComputed(x) {
		return &r.columns[x.column]
	}
	if r.computed[x] == nil {
		if r.computed == nil {
			r.computed = map[*node]*column{}
		}
		r.computed[x] = r.compute(x)
	}
	return r.computed[x]
}

// compute returns the facts about an expression. The garbage collector frees them.
func (r *execution) compute(x *node) *column {
	typ, _ := colstats.ArrowType(x.typ())
	lower, upper := array.NewBuilder(memory.DefaultAllocator, typ), array.NewBuilder(memory.DefaultAllocator, typ)
	lower.Reserve(r.n)
	upper.Reserve(r.n)
	facts := colstats.Facts{Column: &schema.Column{Path: []string{"operand"}, Type: x.typ()}}
	var doubt []uint64
	for first := 0; first < r.n; first += 64 {
		n := min(64, r.n-first)
		flags := r.lanes.AppendBounds(lower, upper, x.lanes.root, r.encoded, first, n)
		facts.NoNull = append(facts.NoNull, bitset.Low(n)&^flags.Null)
		facts.AllNull = append(facts.AllNull, flags.Empty)
		facts.Bounded = append(facts.Bounded, flags.Bounded)
		facts.MayNaN = append(facts.MayNaN, flags.NaN)
		doubt = append(doubt, flags.Doubt)
	}
	facts.Lower, facts.Upper = lower.NewArray(), upper.NewArray()
	layout := &colstats.Layout{Demands: []colstats.Demand{{Column: facts.Column, Bounds: true, Nulls: true}}}
	batch, err := colstats.BatchFromValues(layout, r.n, []arrow.Array{facts.Lower})
	if err != nil {
		panic(err) // the array has the type and the length that it wants
	}
	encoded := batch.Encoded(0) // only a batch has one that can make keys
	encoded.Entries = facts
	return &column{Encoded: encoded, doubt: doubt}
}

// doubtful returns those of some of the 64 files from first on for which the scalar evaluator must do a search.
func (s *search) doubtful(first int, files uint64) (doubt uint64) {
	for i := range s.terms {
		doubt |= bitset.Word(s.terms[i].column.doubt, first/64)
	}
	return doubt & files
}
