package vectorized

import (
	"math"
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/run/effort"
)

// A join tests each file against only the rows of its partition. It lists the pairs of a file and such a row, and each
// other term then removes the pairs that fail it. That takes no search, and hardly a branch.
//
//	day = ? AND id = ?     rows by day:  Mon 7 │ Mon 90 │ Tue 12
//	file a: Mon, id 0 … 50               a       a                  pairs
//	                                     a                          after id
type join struct {
	codes   []uint16      // of the partition column; nil if there is no join
	lists   []boxes.Range // by entry: the positions of its rows
	filters []joinFilter
	exact   bool // the filters leave no pair that fails a term
}

// A joinFilter is one of the other terms.
type joinFilter struct {
	term   *searchTerm
	values []int64 // by position: codes if the term has ranges, and otherwise keys
}

// A joinPair is 64 times the position of a row, plus a file of the current word.
type joinPair uint32

// reset prepares the join of a search. Some term must have ranges.
func (j *join) reset(s *search) {
	driver := s.mostSelective()
	j.codes = s.terms[driver].column.Codes
	j.lists = j.lists[:0]
	for _, values := range s.terms[driver].ranges {
		j.lists = append(j.lists, s.index.Positions(driver, values))
	}
	j.exact = true
	j.filters = grow(j.filters, len(s.terms))[:0]
	for i := range s.terms {
		t := &s.terms[i]
		j.exact = j.exact && len(t.ranges) > 0
		passesAll := len(t.ranges) == 1 && t.ranges[0] == t.All() || len(t.ranges) == 0 && t.lower == nil
		if i != driver && !passesAll {
			j.filters = j.filters[:len(j.filters)+1]
			j.filters[len(j.filters)-1].reset(t, s.index.Sorted(driver))
		}
	}
}

// mostSelective returns the term with ranges whose entries have the fewest rows.
func (s *search) mostSelective() int {
	best, fewest := -1, math.Inf(1)
	for i := range s.terms {
		ranges := s.terms[i].ranges
		rows := 0
		for _, values := range ranges {
			rows += min(s.index.Positions(i, values).Len(), maxJoined)
		}
		if len(ranges) > 0 && float64(rows) < fewest*float64(len(ranges)) {
			best, fewest = i, float64(rows)/float64(len(ranges))
		}
	}
	return best
}

func (f *joinFilter) reset(t *searchTerm, rows []int32) {
	f.term = t
	f.values = grow(f.values, len(rows))
	for i, row := range rows {
		code := t.Values.Code(row)
		if len(t.ranges) > 0 {
			f.values[i] = int64(code)
		} else {
			f.values[i] = t.keyOf(code)
		}
	}
}

// join tests some of the 64 files from first on. It returns the files that meet a row, and the files that need a
// search.
func (r *execution) join(s *search, first int, files uint64) (yes, open uint64) {
	j := &s.join
	if j.codes == nil {
		return 0, files
	}
	for _, f := range j.filters {
		if t, c := f.term, f.term.column; len(t.ranges) == 0 { // keys only cover the values within bounds
			open |= files &^ c.marked(c.Entries.Bounded, first, files)
			if t.nan {
				open |= c.marked(c.Entries.MayNaN, first, files)
			}
		}
	}
	r.word.pairs = grow(r.word.pairs, 64*maxJoined)
	pairs, long := j.pairs(r.word.pairs, first, files&^open)
	open |= long
	effort.Tests.Add(len(pairs))
	for _, f := range j.filters {
		if t := f.term; len(t.ranges) > 0 {
			pairs = f.byRanges(pairs, t.column.Codes[first:], t.ranges)
		} else if len(pairs) > 0 {
			lowers, uppers := r.keysOf(t, first, files)
			pairs = f.byKeys(pairs, lowers, uppers)
		}
	}
	for _, p := range pairs {
		yes |= 1 << (p % 64)
	}
	if j.exact {
		return yes, open
	}
	return 0, yes | open
}

// pairs lists the pairs of some files in dst. It leaves out and returns the files that have too many rows.
func (j *join) pairs(dst []joinPair, first int, files uint64) (_ []joinPair, long uint64) {
	codes, lists := j.codes[first:], j.lists
	n := 0
	for ; files != 0; files &= files - 1 {
		i := bits.TrailingZeros64(files) & 63
		list := lists[codes[i]]
		rows := list.Len()
		// Most lists are short, so the branch is predictable if each file writes four pairs. The next file overwrites
		// the excess.
		p := joinPair(64*int(list.First) + i)
		four := dst[n : n+4 : n+4]
		four[0], four[1], four[2], four[3] = p, p+64, p+2*64, p+3*64
		if rows > 4 {
			if rows >= maxJoined {
				long |= 1 << i
				continue
			}
			for k := 4; k < rows; k++ {
				dst[n+k] = p + joinPair(64*k)
			}
		}
		n += rows
	}
	return dst[:n], long
}

// byRanges keeps the pairs whose row has a value that passes for the file's entry.
func (f joinFilter) byRanges(pairs []joinPair, codes []uint16, ranges []boxes.Range) []joinPair {
	kept := uint64(0)
	for _, p := range pairs {
		passing, code := ranges[codes[p%64]], int32(f.values[p/64])
		pairs[kept] = p
		kept += b2u(passing.First <= code) & b2u(code < passing.End)
	}
	return pairs[:kept]
}

// byKeys keeps the pairs whose row has a value that may pass for the file's bounds.
func (f joinFilter) byKeys(pairs []joinPair, lowers, uppers []int64) []joinPair {
	if f.term.Upper {
		kept := uint64(0)
		for _, p := range pairs {
			pairs[kept] = p
			kept += b2u(lowers[p%64] <= f.values[p/64])
		}
		pairs = pairs[:kept]
	}
	if f.term.Lower {
		kept := uint64(0)
		for _, p := range pairs {
			pairs[kept] = p
			kept += b2u(uppers[p%64] >= f.values[p/64])
		}
		pairs = pairs[:kept]
	}
	return pairs
}
