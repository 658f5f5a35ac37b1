package vectorized

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/kernel/codeset"
	"github.com/deltaskip/deltaskip/predicate"
)

// A search evaluates a batch of values for one batch of files.
type search struct {
	batch *node
	index *boxes.Index
	terms []searchTerm // empty if an operand has no kernel
	join  join
}

// A searchTerm is a comparison of a search, prepared for the files.
type searchTerm struct {
	*boxes.Term
	column       *column
	lower, upper *bound // nil without bounds
	nan          bool   // NaN passes each comparison of the column

	// valueKeys has the keys of strings or decimals, by their codes in the term. It is empty unless there are enough
	// files to pay for it.
	valueKeys []int64

	// The other fields are by entry, and only for a column with codes.
	lowers, uppers []int64       // keys
	ranges         []boxes.Range // the values that pass; empty unless many files share an entry
	passing        codeset.Set   // the entries whose range has a row
}

// wordSearch is the temporary memory of a search for 64 files.
type wordSearch struct {
	ranges         []boxes.Range // by file, and then by term
	lowers, uppers [64]int64
	pairs          []joinPair
}

// reset prepares the search of a planBatch for the files of a run. For canFalse, it finds the values that pass for all
// rows of a file.
func (s *search) reset(r *execution, n *planNode, chosen strategy) {
	s.batch = n.expr
	s.index = s.batch.expr.(*predicate.Batch).Index()
	s.join.codes = nil
	if slices.ContainsFunc(s.batch.args, hasNoKernel) {
		s.terms = s.terms[:0]
		return
	}
	s.terms = grow(s.terms, len(s.batch.args))
	for i, a := range s.batch.args {
		t := &s.terms[i]
		t.reset(r, &s.index.Terms[i], r.operand(a), n.bit)
		t.nan = r.passesByNaN(s.batch, a)
		if chosen.has(byCodes) && r.sharesRanges(s.batch, a) {
			t.rangeEntries(s.index, i)
		}
	}
	if chosen.has(byJoin) {
		s.join.reset(s)
	}
}

// passesByNaN reports whether some file may have a NaN in an operand, and NaN passes each comparison of that operand.
func (r *execution) passesByNaN(batch, operand *node) bool {
	return isFloat(operand.typ()) && r.operand(operand).Entries.MayNaN != nil && admitsNaN(batch, operand)
}

func (t *searchTerm) reset(r *execution, term *boxes.Term, c *column, bit tri) {
	t.Term = term
	t.column = c
	t.lower, t.upper = nil, nil
	t.valueKeys = t.valueKeys[:0]
	t.ranges = t.ranges[:0]
	if boundedOf(&c.Entries) == nil {
		return
	}
	t.lower, t.upper = c.bounds()
	if bit == canFalse {
		t.lower, t.upper = t.upper, t.lower // see [boxes.Term.Numbers]
	}
	if c.Codes != nil {
		t.lowers, t.uppers = grow(t.lowers, c.Len), grow(t.uppers, c.Len)
		copy(t.lowers, t.lower.keysOf(t.lowers, 0, c.Len))
		copy(t.uppers, t.upper.keysOf(t.uppers, 0, c.Len))
	}
	if t.lower.scale != nil && r.paysFor(t.Values.Len()) {
		for code := range int32(t.Values.Len()) {
			t.valueKeys = append(t.valueKeys, t.keyOf(code))
		}
	}
}

// keyOf returns the key of one of the term's values.
func (t *searchTerm) keyOf(code int32) int64 {
	switch {
	case t.lower.scale == nil:
		return t.Values.Number(code)
	case int(code) < len(t.valueKeys):
		return t.valueKeys[code]
	case t.lower.offsets == nil:
		return t.lower.scale.OfDecimal(decimal128.New(boxes.WideOf(t.Values.Text(code))))
	}
	return t.lower.scale.OfText(t.Values.Text(code))
}

// rangeEntries sets ranges and passing for term i of an index.
func (t *searchTerm) rangeEntries(index *boxes.Index, i int) {
	f := &t.column.Entries
	t.passing.Reset(t.column.Len)
	t.ranges = grow(t.ranges, t.column.Len)
	clear(t.ranges)
	for first := 0; first < len(t.ranges); first += 64 {
		entries := bitset.Low(len(t.ranges)-first) &^ bitset.Word(f.AllNull, first/64)
		bounded := entries & bitset.Word(boundedOf(f), first/64)
		dst := t.ranges[first:]
		left := entries &^ bounded
		for k := range bitset.EachBit(left) {
			dst[k] = t.All()
		}
		if bounded != 0 {
			left |= t.each(dst, 1, bounded, t.lowers[first:], t.uppers[first:], func(k int) int { return first + k })
		}
		for k := range bitset.EachBit(left) {
			if !index.Positions(i, dst[k]).Empty() {
				t.passing.Add(first + k)
			}
		}
	}
}

// wideRange returns the values that pass for the bounds of an entry, which are strings or decimals.
func (t *searchTerm) wideRange(entry int) boxes.Range {
	if t.lower.offsets != nil {
		return t.Texts(t.lower.text(entry), t.upper.text(entry))
	}
	lower, upper := t.lower.decimal(entry), t.upper.decimal(entry)
	lo := boxes.WideKey(lower.HighBits(), lower.LowBits())
	hi := boxes.WideKey(upper.HighBits(), upper.LowBits())
	return t.Texts(string(lo[:]), string(hi[:]))
}

// search evaluates a planBatch for those of the files lo … hi-1 that are in todo.
func (r *execution) search(n *planNode, s *search, dst, todo []uint64, lo, hi int) {
	if n.bit == canFalse {
		for w, files := range todo {
			first := lo + 64*w
			doubt := s.doubtful(first, files)
			dst[w] = (dst[w]|files)&^(r.covered(s, first, files)|doubt) | r.askEach(n, first, doubt)
		}
		return
	}
	var passing [chunkWords]uint64
	copy(passing[:], todo)
	for i := range s.terms {
		if t := &s.terms[i]; len(t.ranges) > 0 {
			codeset.Match(&t.passing, r.spare[:len(todo)], t.column.Codes[lo:hi])
			for w := range todo {
				passing[w] &= r.spare[w]
			}
		}
	}
	decided := len(s.terms) == 1 && len(s.terms[0].ranges) > 0
	for w, files := range todo {
		yes := passing[w]
		if yes != 0 && !decided {
			yes = r.matching(n, s, lo+64*w, yes)
		}
		dst[w] = dst[w]&^files | yes
	}
}

// matching returns those of some of the 64 files from first on for which a row of the batch may be TRUE.
func (r *execution) matching(n *planNode, s *search, first int, files uint64) uint64 {
	yes, open := r.join(s, first, files)
	if open == 0 {
		return yes
	}
	left, others := r.narrowAll(s, first, open)
	return yes | r.withinRanges(s, left) | r.askEach(n, first, others)
}

// askEach asks the scalar evaluator about some of the 64 files from first on.
func (r *execution) askEach(n *planNode, first int, files uint64) (yes uint64) {
	for i := range bitset.EachBit(files) {
		yes |= b2u(r.ask(n, first+i)) << i
	}
	return yes
}

// rangesOf returns the ranges that narrow has found for file i of its word.
func (r *execution) rangesOf(s *search, i int) []boxes.Range {
	return r.word.ranges[i*len(s.terms):][:len(s.terms)]
}

// withinRanges returns those of some narrowed files whose ranges have a row.
func (r *execution) withinRanges(s *search, files uint64) (yes uint64) {
	for i := range bitset.EachBit(files) {
		yes |= b2u(s.index.Any(r.rangesOf(s, i))) << i
	}
	return yes
}

// covered returns those of some files in which one row of a batch is TRUE for all values.
func (r *execution) covered(s *search, first int, files uint64) uint64 {
	for i := range s.terms {
		c := s.terms[i].column
		f := &c.Entries
		files = c.marked(boundedOf(f), first, files) & c.marked(f.NoNull, first, files)
		files &^= c.marked(f.MayNaN, first, files)
		files = r.narrow(s, i, first, files)
	}
	return r.withinRanges(s, files)
}

// narrowAll calls narrow for each term. It returns the files that have values in all, and apart from them the files
// whose values aren't one range because of NaN, or are doubtful.
func (r *execution) narrowAll(s *search, first int, files uint64) (left, others uint64) {
	left, others = files, s.doubtful(first, files)
	for i := range s.terms {
		if t := &s.terms[i]; t.nan {
			others |= t.column.marked(t.column.Entries.MayNaN, first, files)
		}
		left = r.narrow(s, i, first, left)
	}
	return left &^ others, others
}

// narrow finds the values that pass a term, for some of the 64 files from first on: see rangesOf. It returns the files
// that have such values.
func (r *execution) narrow(s *search, term, first int, files uint64) (left uint64) {
	stride := len(s.terms)
	r.word.ranges = grow(r.word.ranges, 64*stride)
	dst := r.word.ranges[term:]
	t := &s.terms[term]
	c := t.column
	if len(t.ranges) > 0 {
		for i := range bitset.EachBit(files) {
			dst[i*stride] = t.ranges[c.Codes[first+i]]
			left |= b2u(!dst[i*stride].Empty()) << i
		}
		return left
	}
	files &^= c.marked(c.Entries.AllNull, first, files)
	bounded := c.marked(boundedOf(&c.Entries), first, files)
	left = files &^ bounded // without bounds, any value may pass
	for i := range bitset.EachBit(left) {
		dst[i*stride] = t.All()
	}
	if bounded == 0 {
		return left
	}
	lowers, uppers := r.keysOf(t, first, bounded)
	return left | t.each(dst, stride, bounded, lowers, uppers, func(i int) int { return c.entry(first + i) })
}

// keysOf returns the keys of a term's bounds in the 64 files from first on. They are only valid for the given files.
func (r *execution) keysOf(t *searchTerm, first int, files uint64) (lowers, uppers []int64) {
	lowers, uppers = r.word.lowers[:], r.word.uppers[:]
	if t.column.Codes == nil {
		end := min(first+64, r.n)
		return t.lower.keysOf(lowers, first, end), t.upper.keysOf(uppers, first, end)
	}
	for i := range bitset.EachBit(files) {
		entry := t.column.Codes[first+i]
		lowers[i], uppers[i] = t.lowers[entry], t.uppers[entry]
	}
	return lowers, uppers
}

// each is [boxes.Term.EachNumbers] for keys of any type. An inexact key that no value has shows how many values are
// less than its bound, and that none is equal. Otherwise it takes the bounds of the file's entry. An empty range may
// not be stored.
func (t *searchTerm) each(
	dst []boxes.Range, stride int, files uint64, lowers, uppers []int64, entry func(i int) int,
) (left uint64) {
	if t.lower.scale == nil {
		return t.EachNumbers(dst, stride, files, lowers, uppers)
	}
	var firsts, ends [64]int32
	var ties uint64
	if len(t.valueKeys) == 0 {
		ties = files
	}
	if t.Upper {
		ties |= rankSome(&firsts, lowers, files&^ties, t.valueKeys)
	}
	if t.Upper && t.Lower { // most files have no value: save the second search
		last := int32(len(t.valueKeys) - 1)
		for i := range bitset.EachBit(files &^ ties) {
			files &^= (b2u(firsts[i] > last) | b2u(t.valueKeys[min(firsts[i], last)] > uppers[i])) << i
		}
	}
	if t.Lower {
		ties |= rankSome(&ends, uppers, files&^ties, t.valueKeys)
	}
	for i := range bitset.EachBit(files) {
		values := boxes.Range{First: firsts[i], End: ends[i]}
		switch {
		case ties>>i&1 != 0:
			values = t.wideRange(entry(i))
		case !t.Lower:
			values.End = t.All().End
		}
		dst[i*stride] = values
		left |= b2u(!values.Empty()) << i
	}
	return left
}

// findRows calls accept with the rows of a batch that may be TRUE for file first+i, until it returns true. It does so
// for each bit i of files.
func (r *execution) findRows(s *search, first int, files uint64, accept func(i int, row int32) bool) {
	narrowed, others := uint64(0), files
	if len(s.terms) > 0 {
		yes, open := r.join(s, first, files)
		narrowed, others = r.narrowAll(s, first, yes|open)
	}
	for i := range bitset.EachBit(narrowed) {
		s.index.Find(r.rangesOf(s, i), func(row int32) bool { return accept(i, row) })
	}
	for i := range bitset.EachBit(others) {
		found := false
		r.eachBoxOf(s.batch, first+i, func(ranges []boxes.Range) {
			found = found || s.index.Find(ranges, func(row int32) bool { return accept(i, row) })
		})
	}
}
