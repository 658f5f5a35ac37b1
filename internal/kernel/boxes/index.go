package boxes

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/effort"
)

// An Index finds the rows whose codes are within a range for each term. It leaves out the rows that can match nothing:
// those with a NULL, and those whose limits contradict each other.
//
// It has the rows in the order of each term, and a search goes through the shortest of the lists that the ranges
// select. So the bounds of a file may be wide in all columns but one, whichever that is.
//
// All lists are long if only several columns together tell the rows apart, as in a grid. Once searches have spent as
// much time on long lists as it takes to build a tree, the index builds one. So a few files never pay for it.
type Index struct {
	Terms  []Term
	orders []order // by term; nil if the only term has a row for each code
	live   int

	scanned atomic.Int64 // rows of long lists that were tested without the tree
	tree    func() *tree // built by the first call
}

const (
	shortList    = 64 // this many rows are tested in the time of a search in the tree
	scansPerTree = 16 // all rows are tested this often in the time that it takes to build the tree
)

// An order has the rows of an index by their codes in one term.
type order struct {
	rows   []int32
	starts []int32 // the rows with code c are rows[starts[c]:starts[c+1]]

	// A lower limit alone passes all rows up to the file. Most of these end below the file, which partner finds out: it
	// is the term with the upper limit of the same axis, or -1. reached[c] is the position of the first row whose code
	// in partner is at least c.
	partner int
	reached []int32
}

// NewIndex returns the index of terms, whose columns must have the same number of rows. It keeps the slice.
func NewIndex(terms []Term) *Index {
	if len(terms) == 1 && terms[0].Values.codes == nil {
		return &Index{Terms: terms, live: terms[0].Values.Len()}
	}
	return newIndex(terms, liveRows(terms))
}

// liveRows returns the rows that may match something.
func liveRows(terms []Term) []int32 {
	rows := firstRows(terms[0].Values.Rows())
	for _, t := range terms {
		if slices.Contains(t.Values.codes, Null) {
			rows = slices.DeleteFunc(rows, func(row int32) bool { return t.Values.Code(row) == Null })
		}
	}
	for i := range terms {
		for j := range terms {
			if t, u := &terms[i], &terms[j]; i != j && t.Axis == u.Axis && t.Lower && u.Upper {
				rows = slices.DeleteFunc(rows, func(row int32) bool { return t.excludes(u, row) })
			}
		}
	}
	return rows
}

func newIndex(terms []Term, rows []int32) *Index {
	x := &Index{Terms: terms, orders: make([]order, len(terms)), live: len(rows)}
	for i, t := range terms {
		o := &x.orders[i]
		o.sort(t.Values, rows)
		o.partner = -1
		if !t.Upper {
			o.partner = slices.IndexFunc(terms, func(u Term) bool { return u.Axis == t.Axis && u.Upper })
		}
		if o.partner >= 0 {
			o.reach(terms[o.partner].Values)
		}
	}
	x.tree = sync.OnceValue(func() *tree { return newTree(terms, x.orders[0].rows) })
	return x
}

// sort sorts rows by counting their codes.
func (o *order) sort(c *Column, rows []int32) {
	o.starts = make([]int32, c.Len()+1)
	for _, row := range rows {
		o.starts[c.Code(row)]++
	}
	for code := 1; code < len(o.starts); code++ {
		o.starts[code] += o.starts[code-1]
	}
	o.rows = make([]int32, len(rows))
	for _, row := range slices.Backward(rows) { // fills each list from its end, which leaves starts at its beginning
		code := c.Code(row)
		o.starts[code]--
		o.rows[o.starts[code]] = row
	}
}

// reach sets o.reached for the values of the partner.
func (o *order) reach(partner *Column) {
	o.reached = make([]int32, 0, partner.Len())
	for position, row := range o.rows {
		for int32(len(o.reached)) <= partner.Code(row) {
			o.reached = append(o.reached, int32(position))
		}
	}
	for len(o.reached) < partner.Len() {
		o.reached = append(o.reached, int32(len(o.rows)))
	}
}

// Only returns an index of the same rows for some of the terms. x must have several terms.
func (x *Index) Only(terms []int) *Index {
	var kept []Term
	for _, i := range terms {
		kept = append(kept, x.Terms[i])
	}
	return newIndex(kept, x.orders[0].rows)
}

// Empty reports whether no row can match anything.
func (x *Index) Empty() bool { return x.live == 0 }

// Sorted returns the rows in the order of their codes in a term. x must have several terms.
func (x *Index) Sorted(term int) []int32 { return x.orders[term].rows }

// Positions returns where the rows with some codes of a term are in the order of that term.
func (x *Index) Positions(term int, codes Range) Range {
	switch {
	case codes.Empty():
		return Range{}
	case x.orders == nil:
		return codes
	}
	starts := x.orders[term].starts
	return Range{starts[codes.First], starts[codes.End]}
}

// Any reports whether some row is within the ranges, of which there is one for each term.
func (x *Index) Any(ranges []Range) bool {
	if x.orders == nil {
		return !ranges[0].Empty()
	}
	return x.Find(ranges, func(int32) bool { return true })
}

// Find calls accept for the rows within the ranges until it returns true, and reports whether it did. The rows come in
// no particular order, and may come twice.
func (x *Index) Find(ranges []Range, accept func(row int32) bool) bool {
	if slices.ContainsFunc(ranges, Range.Empty) {
		return false
	}
	if x.orders == nil {
		for row := ranges[0].First; row < ranges[0].End; row++ {
			if accept(row) {
				return true
			}
		}
		return false
	}
	list := x.Candidates(ranges)
	if len(list) > shortList && x.scanned.Load() > scansPerTree*int64(x.live) {
		// For a file that is wide in most columns, the list may still be faster.
		found, tested := x.tree().find(ranges, len(list), accept)
		effort.Tests.Add(tested)
		if found || tested < len(list) {
			return found
		}
	}
	found, tested := x.scan(list, ranges, accept)
	effort.Tests.Add(tested)
	if tested > shortList {
		x.scanned.Add(int64(tested))
	}
	return found
}

// Each calls f for each row that Find would offer.
func (x *Index) Each(ranges []Range, f func(row int32)) {
	x.Find(ranges, func(row int32) bool {
		f(row)
		return false
	})
}

// scan is Find among the rows of a list. It also returns how many it has tested.
func (x *Index) scan(list []int32, ranges []Range, accept func(row int32) bool) (found bool, tested int) {
	for i, row := range list {
		if x.within(ranges, row) && accept(row) {
			return true, i + 1
		}
	}
	return false, len(list)
}

// Candidates returns the shortest list that has all rows within the ranges. No range may be empty, and x must have
// several terms or a column with codes.
func (x *Index) Candidates(ranges []Range) []int32 {
	shortest := x.orders[0].rows
	for i, r := range ranges {
		o := &x.orders[i]
		from, to := o.starts[r.First], o.starts[r.End]
		if o.partner >= 0 {
			from = max(from, o.reached[ranges[o.partner].First])
		}
		if from >= to {
			return nil
		}
		if int(to-from) < len(shortest) {
			shortest = o.rows[from:to]
		}
	}
	return shortest
}

func (x *Index) within(ranges []Range, row int32) bool {
	for i, r := range ranges {
		if !r.has(x.Terms[i].Values.Code(row)) {
			return false
		}
	}
	return true
}
