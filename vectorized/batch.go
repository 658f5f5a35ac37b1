package vectorized

import (
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/boxes"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A [predicate.Batch] is one node, however many rows it has. Its arguments are the left sides of its comparisons. The
// bounds of a file select a range of values for each comparison, and the batch may be TRUE if one row is within all
// ranges. Package boxes has the search.

// batchCost puts a search after all steps, and before the scalar evaluator.
const batchCost = 100

// planBatch plans whether a batch may be bit.
func (c *compiler) planBatch(n *node, bit tri) int32 {
	if slices.ContainsFunc(n.args, hasNoKernel) {
		return c.planScalar(n, bit)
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

// hasNoKernel reports whether the bounds of a batch's operand need the scalar evaluator.
func hasNoKernel(operand *node) bool {
	_, column := operand.expr.(*predicate.Column)
	return !column || operand.typ().Kind == schema.Boolean
}

// search evaluates a planBatch for the files in todo. lo is the file of the first bit.
func (r *run) search(n *planNode, dst, todo []uint64, lo int) {
	index := n.expr.expr.(*predicate.Batch).Index()
	for w, files := range todo {
		first := lo + w*64
		if n.bit == canFalse {
			dst[w] = (dst[w] | files) &^ r.covered(n.expr, first, files)
			continue
		}
		left, nan := r.narrowAll(n.expr, first, files)
		yes := r.withinRanges(index, left)
		for ; nan != 0; nan &= nan - 1 {
			i := bits.TrailingZeros64(nan)
			yes |= b2u(r.ask(n, first+i)) << i
		}
		dst[w] = dst[w]&^files | yes
	}
}

// withinRanges returns those of some files whose ranges in r.ranges have a row of an index.
func (r *run) withinRanges(index *boxes.Index, files uint64) (yes uint64) {
	terms := len(index.Terms)
	for ; files != 0; files &= files - 1 {
		i := bits.TrailingZeros64(files)
		yes |= b2u(index.Any(r.ranges[i*terms:][:terms])) << i
	}
	return yes
}

// covered returns those of some files in which one row of a batch is TRUE for all values.
func (r *run) covered(batch *node, first int, files uint64) uint64 {
	index := batch.expr.(*predicate.Batch).Index()
	r.makeRanges(len(index.Terms))
	for i, a := range batch.args {
		f := *r.columns[a.column]
		files &= wordOf(boundedOf(&f), first) & wordOf(f.NoNull, first)
		files &^= wordOf(f.AllNull, first) | wordOf(f.MayNaN, first)
		f.Lower, f.Upper = f.Upper, f.Lower // see [boxes.Term.Numbers]
		files = r.narrow(r.ranges[i:], len(index.Terms), &index.Terms[i], &f, first, files)
	}
	return r.withinRanges(index, files)
}

// makeRanges makes room for the ranges of one word of files.
func (r *run) makeRanges(terms int) { r.ranges = slices.Grow(r.ranges[:0], 64*terms)[:64*terms] }

// narrowAll sets r.ranges to the values that pass each term of a batch, for some of the 64 files from first on. It
// returns the files that have such values, and apart from them the files whose values aren't one range because of NaN.
func (r *run) narrowAll(batch *node, first int, files uint64) (left, nan uint64) {
	index := batch.expr.(*predicate.Batch).Index()
	terms := len(index.Terms)
	r.makeRanges(terms)
	left = files
	for i, a := range batch.args {
		f := r.columns[a.column]
		left &^= wordOf(f.AllNull, first)
		if mayNaN := wordOf(f.MayNaN, first); mayNaN != 0 && admitsNaN(batch, a) {
			nan |= mayNaN & files
		}
		left = r.narrow(r.ranges[i:], terms, &index.Terms[i], f, first, left)
	}
	return left &^ nan, nan
}

// findRows calls accept with the rows of a batch that may be TRUE for file first+i, until it returns true. It does so
// for each bit i of files.
func (r *run) findRows(batch *node, first int, files uint64, accept func(i int, row int32) bool) {
	index := batch.expr.(*predicate.Batch).Index()
	terms := len(index.Terms)
	narrowed, others := uint64(0), files
	if !slices.ContainsFunc(batch.args, hasNoKernel) {
		narrowed, others = r.narrowAll(batch, first, files)
	}
	for ; narrowed != 0; narrowed &= narrowed - 1 {
		i := bits.TrailingZeros64(narrowed)
		index.Find(r.ranges[i*terms:][:terms], func(row int32) bool { return accept(i, row) })
	}
	for ; others != 0; others &= others - 1 {
		i := bits.TrailingZeros64(others)
		found := false
		r.eachBoxOf(batch, first+i, func(ranges []boxes.Range) {
			found = found || index.Find(ranges, func(row int32) bool { return accept(i, row) })
		})
	}
}

// eachBoxOf is eachBox for a file. An operand that fails may have any value. That is no error yet, because the reads
// may never evaluate the operand for this file.
func (r *run) eachBoxOf(batch *node, file int, f func([]boxes.Range)) {
	r.load(batch, file)
	failed := r.ev.failed
	spans := r.ev.operands(make([]span, 0, 4), batch)
	r.ev.failed = failed
	r.ranges = slices.Grow(r.ranges[:0], len(spans))
	eachBox(batch, spans, r.ranges, 0, f)
}

// wordOf returns the word of a bitmap that has a file. For a nil bitmap, no bits are set.
func wordOf(bitmap []uint64, file int) uint64 {
	if bitmap == nil {
		return 0
	}
	return bitmap[file/64]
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

// narrow finds the values that pass a term, for some of the 64 files from first on. It stores the range of file first+i
// in dst[i*stride], and returns the files that have such values.
func (r *run) narrow(dst []boxes.Range, stride int, t *boxes.Term, f *colstats.Facts, first int, files uint64) uint64 {
	bounded := files & wordOf(boundedOf(f), first)
	left := files &^ bounded // without bounds, any value may pass
	for rest := left; rest != 0; rest &= rest - 1 {
		dst[bits.TrailingZeros64(rest)*stride] = t.All()
	}
	if bounded == 0 {
		return left
	}
	end := min(first+64, r.n)
	switch f.Column.Type.Kind {
	case schema.String, schema.Binary, schema.Decimal:
		for ; bounded != 0; bounded &= bounded - 1 {
			i := bits.TrailingZeros64(bounded)
			dst[i*stride] = textRange(t, f, first+i)
			left |= b2u(!dst[i*stride].Empty()) << i
		}
		return left
	}
	lowers := numberKeys(r.lowers[:], lowerOf(f), first, end)
	uppers := numberKeys(r.uppers[:], upperOf(f), first, end)
	return left | t.EachNumbers(dst, stride, bounded, lowers, uppers)
}

// textRange returns the values that pass a term for the bounds of a file, which are strings or decimals.
func textRange(t *boxes.Term, f *colstats.Facts, file int) boxes.Range {
	if f.Column.Type.Kind == schema.Decimal {
		lower := values[decimal128.Num](lowerOf(f), file, file+1)[0]
		upper := values[decimal128.Num](upperOf(f), file, file+1)[0]
		lo := boxes.WideKey(lower.HighBits(), lower.LowBits())
		hi := boxes.WideKey(upper.HighBits(), upper.LowBits())
		return t.Texts(string(lo[:]), string(hi[:]))
	}
	return t.Texts(textAt(f.Lower, file), textAt(f.Upper, file))
}

// textAt returns a value of a string or binary array, without copying it.
func textAt(a arrow.Array, i int) string {
	if binary, ok := a.(*array.Binary); ok {
		return binary.ValueString(i)
	}
	return a.(*array.String).Value(i)
}

// numberKeys returns the bounds of the files lo … hi-1 as package boxes compares them. It may use spare.
func numberKeys(spare []int64, b bound, lo, hi int) []int64 {
	switch b.DataType().ID() {
	case arrow.INT8:
		return integerKeys(spare, values[int8](b, lo, hi))
	case arrow.INT16:
		return integerKeys(spare, values[int16](b, lo, hi))
	case arrow.INT32, arrow.DATE32:
		return integerKeys(spare, values[int32](b, lo, hi))
	case arrow.FLOAT32:
		return floatKeys(spare, values[float32](b, lo, hi))
	case arrow.FLOAT64:
		return floatKeys(spare, values[float64](b, lo, hi))
	}
	return values[int64](b, lo, hi)
}

func integerKeys[T int8 | int16 | int32](dst []int64, values []T) []int64 {
	for i, v := range values {
		dst[i] = int64(v)
	}
	return dst
}

func floatKeys[T float32 | float64](dst []int64, values []T) []int64 {
	for i, v := range values {
		dst[i] = boxes.FloatKey(float64(v))
	}
	return dst
}

// batch evaluates a batch for one file. It is the scalar equivalent of search.
func (ev *evaluator) batch(n *node, e *predicate.Batch) tri {
	spans := ev.operands(make([]span, 0, 4), n)
	var r tri
	ranges := make([]boxes.Range, 0, 8) // the values that pass for every row of the file
	for i := range spans {
		s := &spans[i]
		r |= triIf(s.null && !e.NullSafe(i), canNull)
		if s.hasLo && s.hasHi && !s.null && !s.empty && !s.nan {
			ranges = append(ranges, e.Range(i, s.hi, s.lo))
		}
	}
	covered := len(ranges) == len(spans) && e.Index().Any(ranges)
	found := false
	eachBox(n, spans, ranges[:0], 0, func(ranges []boxes.Range) { found = found || e.Index().Any(ranges) })
	return r | triIf(found, canTrue) | triIf(!found || !covered, canFalse)
}

func (ev *evaluator) operands(dst []span, n *node) []span {
	for _, a := range n.args {
		dst = append(dst, ev.span(a))
	}
	return dst
}

// maxNaNs is for how many operands NaN is tried apart from the bounds, which doubles the searches each time. For
// others, the upper bound is raised to NaN.
const maxNaNs = 4

// eachBox calls f with ranges that together have all values which pass the comparisons of a batch for some row of a
// file. ranges has those for the first operands, of which nans were split.
func eachBox(n *node, spans []span, ranges []boxes.Range, nans int, f func([]boxes.Range)) {
	i := len(ranges)
	if i == len(spans) {
		f(ranges)
		return
	}
	s := spans[i]
	if s.empty {
		return
	}
	if s.nan && admitsNaN(n, n.args[i]) {
		nan := pointSpan(predicate.Value{Type: n.args[i].typ(), F: math.NaN()})
		if nans < maxNaNs {
			s.nan = false
			eachBox(n, withSpan(n, spans, i, s), ranges, nans+1, f)
			eachBox(n, withSpan(n, spans, i, nan), ranges, nans+1, f)
			return
		}
		s.hi, s.hasHi = nan.hi, true
	}
	if r := rangeOf(n.expr.(*predicate.Batch), i, &s); !r.Empty() {
		eachBox(n, spans, append(ranges, r), nans, f)
	}
}

// withSpan returns a copy of spans with s for operand i, wherever the batch has that operand.
func withSpan(n *node, spans []span, i int, s span) []span {
	spans = slices.Clone(spans)
	for j, a := range n.args {
		if a == n.args[i] {
			spans[j] = s
		}
	}
	return spans
}

// rangeOf returns the values that pass comparison i for some value between the bounds of a span.
func rangeOf(e *predicate.Batch, i int, s *span) boxes.Range {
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
func (r *run) eachMember(group *read, file int, f func(read int)) {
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
func (r *run) distribute(dst [][]uint64, group *read) {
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
