package vectorized

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file decides how each node of a plan is evaluated, and has the thresholds for that. A strategy never changes a
// result (invariant 3). It must gain at least a tenth on some read, or it isn't worth its code.

// A strategy is a set of the ways to evaluate a plan node.
type strategy uint16

const (
	// Each leaf has one of these.
	byIntervals    strategy = 1 << iota // a step: one pass of a kernel for each interval (edges.go)
	bySieve                             // a step: one lookup for each file (sieve.go)
	byBinarySearch                      // a step: a search among the edges for each file (edges.go)
	bySearch                            // a batch of values: a search among its rows for each file (search.go)
	byColumns                           // any other expression: package lanes (expression.go)
	byScalar                            // an expression that lanes can't hold: the scalar evaluator (scalar.go)

	// These save a leaf some of its work.
	byCodes  // files that share an entry share its result (codes.go)
	bySparse // a step tests the files of a chunk one by one, if earlier nodes have left very few (exec.go)
	byJoin   // a search only tests the rows of a file's partition (join.go)
	byCache  // the scalar evaluator remembers its results for partition values (scalar.go)

	byBoxes // a long OR only tests the alternatives whose boxes meet a file (index.go)
)

// strategyNames are in the order of the constants.
var strategyNames = [...]string{
	"intervals", "sieve", "binary search", "search", "columns", "scalar", "codes", "sparse", "join", "cache", "boxes",
}

func (s strategy) has(way strategy) bool { return s&way != 0 }

func (s strategy) String() string {
	var names []string
	for i, name := range strategyNames {
		if s.has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// These thresholds apply to each batch.
const (
	// fewEdges is the most edges for which a pass for each interval is faster than a sieve. It is for values of 64
	// bits. A vector holds twice as many narrow values, so these get twice as many edges.
	fewEdges = 12
	// sieveEntries is the number of entries from which on a sieve saves more time than making it takes.
	sieveEntries = 256
	// sparseWords is how many words a kernel tests in the time that it takes to test one file alone.
	sparseWords = 2
	// gapWords is the most unneeded words between needed ones that a kernel processes. That is faster than starting the
	// kernel again after the gap.
	gapWords = 3
	// maxJoined is the number of rows in a file's partition from which on a search is faster than testing each.
	maxJoined = 32
	// maxCached is the most results that the scalar evaluator remembers.
	maxCached = 1 << 12
	// kernelsPerCandidate is about how many alternatives the kernels test for a file in the time that it takes to test
	// one alternative for this file alone. It limits the boxes that a file may meet in vain.
	kernelsPerCandidate = 128
)

// These thresholds apply when the plan is made, because its nodes depend on them.
const (
	// manyAlternatives is the number of alternatives from which on a search for each file is faster than their kernels.
	manyAlternatives = 64
	// maxBoxes limits the boxes of one alternative, because an AND of lists multiplies them.
	maxBoxes = 256
)

// choose returns the strategy for a plan node in the current batch. It is empty for a plain AND or OR, and for a leaf
// that keeps all files because execution.cheapOnly is set.
func (r *execution) choose(n *planNode) (s strategy) {
	switch n.kind {
	case planStep:
		c, edges := &r.columns[n.column], n.test.edges.len()
		few := fewEdges
		if isNarrow(c.Entries.Column.Type) {
			few *= 2
		}
		switch {
		case edges <= 1, r.takes(byIntervals, edges <= few):
			s = byIntervals
		case r.takes(bySieve, c.Len >= max(sieveEntries, edges)):
			s = bySieve
		default:
			s = byBinarySearch
		}
		if c.Codes != nil {
			s |= byCodes
		} else if n.test.byBoundsAlone() && r.takes(bySparse, !hasTexts(c.Entries.Column.Type)) {
			s |= bySparse // a single string takes longer to load than the keys of its word
		}
	case planBatch:
		s = bySearch
		operands := n.expr.args
		isNoColumn := func(operand *node) bool { return isComputed(operand) || hasNoKernel(operand) }
		shared := func(operand *node) bool { return r.sharesRanges(n.expr, operand) }
		if n.bit != canTrue || slices.ContainsFunc(operands, isNoColumn) || !slices.ContainsFunc(operands, shared) {
			break
		}
		s |= byCodes
		if len(operands) > 1 && r.takes(byJoin, r.paysForJoin(n.expr)) {
			s |= byJoin
		}
	case planExpr:
		s = byScalar
		if n.lanes != nil && r.takes(byColumns, true) {
			s = byColumns
		}
		isPending := func(column int) bool { return r.columns[column].Pending }
		switch {
		case r.takes(byCodes, true) && r.combinations(n.expr) > 0:
			s |= byCodes
		case r.cheapOnly && (s == byScalar || slices.ContainsFunc(n.expr.columns, isPending)):
			return 0
		}
		isData := func(column int) bool { return !r.columns[column].Entries.Column.Partition }
		if r.takes(byCache, true) && !slices.ContainsFunc(n.expr.columns, isData) {
			s |= byCache
		}
	case planOr:
		if n.indexes != nil {
			s = byBoxes
		}
	}
	return s
}

// takes reports whether to use a way that is possible, given whether it pays. Tests overrule that.
func (r *execution) takes(way strategy, pays bool) bool {
	if r.forced != 0 {
		return r.forced.has(way)
	}
	return pays
}

// isSparse reports whether so few files are marked that reading their bounds is faster than reading whole words.
func (r *execution) isSparse(files []uint64) bool {
	room := len(files) / sparseWords
	for w := 0; w < len(files) && room >= 0; w++ {
		room -= bits.OnesCount64(files[w])
	}
	return r.takes(bySparse, room >= 0)
}

// paysFor reports whether the batch has enough files to pay for preparing so many values of a search.
func (r *execution) paysFor(values int) bool { return values <= r.n }

// paysForJoin reports whether the rows of a search are few enough in all, and for an average value of some partition
// column.
func (r *execution) paysForJoin(batch *node) bool {
	index := batch.expr.(*predicate.Batch).Index()
	rows := len(index.Sorted(0))
	for i, operand := range batch.args {
		partition := r.columns[operand.column].Entries.Column.Partition
		if partition && r.sharesRanges(batch, operand) && rows/maxJoined < index.Terms[i].Values.Len() {
			return r.paysFor(rows)
		}
	}
	return false
}

// sharesRanges reports whether a search finds the values that pass for each entry of an operand, and not for each file.
func (r *execution) sharesRanges(batch, operand *node) bool {
	c := &r.columns[operand.column]
	return c.Codes != nil && (c.Entries.Column.Partition || c.Len == 1) && !r.passesByNaN(batch, operand)
}

// combinations returns the number of combinations of entries in the columns of an expression. It returns 0 if a column
// has no codes, or if there are more combinations than files.
func (r *execution) combinations(n *node) int {
	product := 1
	for _, i := range n.columns {
		c := &r.columns[i]
		if c.Codes == nil || c.Len > r.n/product {
			return 0
		}
		product *= c.Len
	}
	return product
}

func hasTexts(t schema.Type) bool { return t.Kind == schema.String || t.Kind == schema.Binary }

// isNarrow reports whether the bounds of a type have at most 32 bits.
func isNarrow(t schema.Type) bool {
	switch t.Kind {
	case schema.Byte, schema.Short, schema.Integer, schema.Date, schema.Float:
		return true
	}
	return false
}
