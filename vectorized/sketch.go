package vectorized

import (
	"sort"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
)

// If a batch has sketches (see [colstats.Sketch]), the kernels read these instead of the bounds. In the order of one of
// the bounds, an edge divides the files into two sides. The codes show the correct side for most files:
//
//	files by upper bound   0 1 2 3 │ 4 5 6 7 │ 8 …
//	not less than an edge          │     6 7 │ 8 …    the correct result
//	code 2 and above               │ 4 5 6 7 │ 8 …    so files 4 and 5 must be removed

// maxCuts is the maximum number of edges for which sketches are used. With more edges, it is faster to check the bounds
// of each file than to check all codes for every second edge.
const maxCuts = 64

// sketchable reports whether sketches can evaluate the test. They can't if the test must recognize NaN bounds.
func (q *test) sketchable() bool {
	n := q.edges.len()
	return n > 0 && n <= maxCuts && !q.numbersOnly
}

// cut returns for each edge how many files have a bound less than the edge. It uses the upper bounds for edges where
// the answer starts to hold, and the lower bounds for edges where it ends.
func (q *test) cut(dst []int32, c *column) []int32 {
	s := c.Entries.Sketch
	lower, upper := c.bounds()
	for edge := range q.edges.len() {
		if (edge%2 == 1) == q.start {
			dst = append(dst, int32(q.edges.place(s.Upper, s.UpperFences, upper, edge)))
		} else {
			dst = append(dst, int32(q.edges.place(s.Lower, s.LowerFences, lower, edge)))
		}
	}
	return dst
}

// place returns how many of the files have a value less than an edge. The files must be in ascending order of their
// values. fences are those of the sketch.
func place[T arrow.FixedWidthType](files []uint16, fences []byte, values []T, less func(v T) bool) int {
	before := arrow.GetData[T](fences)
	passed := sort.Search(len(before), func(i int) bool { return !less(before[i]) }) * colstats.FenceFiles
	rest := files[passed:min(passed+colstats.FenceFiles, len(files))]
	return passed + sort.Search(len(rest), func(i int) bool { return !less(values[rest[i]]) })
}

// listShare is the share of a batch's files, as a divisor, up to which going through a list is faster than reading all
// codes.
const listShare = 8

// listed evaluates a test on a whole batch of n files, if the sketch lists few files that may give the answer. It
// appends a bit for each file to dst, which must be empty, or it appends nothing. cuts must be the result of cut.
func (q *test) listed(dst []uint64, f *colstats.Facts, cuts []int32, n int) []uint64 {
	s := f.Sketch
	var files, ranks []uint16
	switch {
	case len(cuts) == 1 && q.start:
		files = s.Lower[:cuts[0]]
	case len(cuts) == 1:
		files = s.Upper[cuts[0]:]
	case len(cuts) == 2 && !q.start && len(s.Ranks) == len(s.Lower):
		below := sort.Search(len(s.Reach), func(i int) bool { return int32(s.Reach[i]) >= cuts[0] })
		first := min(below*colstats.FenceFiles, int(cuts[1]))
		files, ranks = s.Lower[first:cuts[1]], s.Ranks[first:cuts[1]]
	default:
		return dst
	}
	if len(files) > n/listShare || q.nan || q.null {
		return dst
	}
	dst = grow(dst, (n+63)/64)
	clear(dst)
	if len(s.Lower) < n { // files with unknown bounds may match
		for w := range dst {
			dst[w] = ^f.Bounded[w]
			if f.AllNull != nil {
				dst[w] &^= f.AllNull[w]
			}
		}
	}
	least := cuts[0]
	for i, file := range files {
		dst[file/64] |= b2u(i >= len(ranks) || int32(ranks[i]) >= least) << (file % 64)
	}
	return dst
}

// sketched is like within, but uses sketches. cuts must be the result of cut. It also sets the bits of files whose
// bounds are unknown, and clears the bits of files that have only NULLs.
func (q *test) sketched(dst, spare []uint64, s *colstats.Sketch, cuts []int32, lo, hi int) {
	into := dst
	for i := int(1 - b2u(q.start)); i <= len(cuts); i += 2 { // as in within
		least, most := 0, colstats.SketchMost-1
		var below, above []uint16 // files that the codes include, although their range does not intersect the interval
		if i > 0 {
			k := int(cuts[i-1])
			least = 1 + k/colstats.SketchGroup
			below = s.Upper[k-k%colstats.SketchGroup : k]
		}
		if i < len(cuts) {
			k := int(cuts[i])
			most = (k + colstats.SketchGroup - 1) / colstats.SketchGroup
			above = s.Lower[k:min(most*colstats.SketchGroup, len(s.Lower))]
		}
		meet(into, s.Codes[lo/64*colstats.SketchWords:], uint16(least), uint16(most))
		for _, wrong := range [...][]uint16{below, above} {
			for _, file := range wrong {
				if at := int(file) - lo; at >= 0 && at < hi-lo {
					into[at/64] &^= 1 << (at % 64)
				}
			}
		}
		if i < 2 {
			into = spare[:len(dst)]
			continue
		}
		for w, yes := range into {
			dst[w] |= yes
		}
	}
}

// meet sets the bits of the files whose lower bound has a code of at most `most` and whose upper bound has a code of at
// least `least`. codes are the codes of a sketch, starting with the files of the first word.
//
// The Go version compares four codes at once (Lamport, "Multiple byte processing with full-word instructions", 1975).
// After a subtraction, the bit above each code is set unless the first code is less than the second. The 64 files are
// distributed over 16 words, so these bits only have to be shifted to their positions.
func meet(dst, codes []uint64, least, most uint16) {
	const each = 1<<48 | 1<<32 | 1<<16 | 1
	lower, upper := uint64(colstats.SketchHigh|most)*each, uint64(least)*each
	for w := meetFast(dst, codes, least, most); w < len(dst); w++ {
		c := (*[colstats.SketchWords]uint64)(codes[w*colstats.SketchWords:])
		var word uint64
		for i := 0; i < 16; i += 4 {
			l, u := (*[4]uint64)(c[i:]), (*[4]uint64)(c[16+i:])
			word = word>>4 | (lower-l[0])&(u[0]-upper)&(colstats.SketchHigh*each)>>3 |
				(lower-l[1])&(u[1]-upper)&(colstats.SketchHigh*each)>>2 |
				(lower-l[2])&(u[2]-upper)&(colstats.SketchHigh*each)>>1 |
				(lower-l[3])&(u[3]-upper)&(colstats.SketchHigh*each)
		}
		dst[w] = word
	}
}
