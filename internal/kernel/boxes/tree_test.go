package boxes

import (
	"math"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/run/effort"
)

// gridIndex returns an index with a box for each cell of a grid, and one more box that is long in the first axis.
func gridIndex(axes, side int) (x *Index, corners [][]int64) {
	cells := int(math.Pow(float64(side), float64(axes)))
	corners = make([][]int64, cells)
	var terms []Term
	for axis, stride := 0, 1; axis < axes; axis, stride = axis+1, stride*side {
		var lower, upper Builder
		for cell := range cells {
			at := int64(cell / stride % side * 10)
			corners[cell] = append(corners[cell], at)
			lower.AddNumber(at)
			upper.AddNumber(at + 5)
		}
		lower.AddNumber(-1)
		upper.AddNumber(int64(oneIf(axis == 0))*math.MaxInt32 - 1)
		terms = append(terms, Term{Values: lower.Column(), Axis: axis, Lower: true})
		terms = append(terms, Term{Values: upper.Column(), Axis: axis, Upper: true})
	}
	return NewIndex(terms), corners
}

func TestSearchInAGridTestsFewRows(t *testing.T) {
	for axes, side := range map[int]int{2: 200, 3: 30, 4: 12} {
		x, corners := gridIndex(axes, side)
		ranges := make([]Range, len(x.Terms))
		tests := effort.Tests.Measure(func() {
			for cell, corner := range corners {
				for i, term := range x.Terms {
					ranges[i] = term.Numbers(corner[term.Axis], corner[term.Axis]+9)
				}
				var rows []int32
				x.Each(ranges, func(row int32) { rows = append(rows, row) })
				if !slices.Equal(rows, []int32{int32(cell)}) {
					t.Fatalf("%d axes: cell %d meets %v", axes, cell, rows)
				}
			}
		})
		if each := tests / int64(len(corners)); each > 80 {
			t.Errorf("%d axes: %d tests for each cell", axes, each)
		}
	}
}

// A slab of the grid costs the tree more tests than its list has rows. The tree gives up, and the list must take over.
func TestNoRowIsLostWhenTheTreeGivesUp(t *testing.T) {
	const axes, side, at = 3, 16, 70
	x, corners := gridIndex(axes, side)
	x.scanned.Store(math.MaxInt32) // enough to pay for the tree
	for thin := range axes {
		var ranges []Range
		for _, term := range x.Terms {
			if term.Axis == thin {
				ranges = append(ranges, term.Numbers(at, at))
			} else {
				ranges = append(ranges, term.Numbers(0, math.MaxInt32))
			}
		}
		found := make([]bool, len(corners))
		x.Each(ranges, func(row int32) { found[row] = true })
		for cell, corner := range corners {
			if found[cell] != (corner[thin] == at) {
				t.Fatalf("axis %d, cell %v: found is %t", thin, corner, found[cell])
			}
			// The search may end at any row, even in the leaf at which the tree gives up.
			if found[cell] && !x.Find(ranges, func(row int32) bool { return int(row) == cell }) {
				t.Fatalf("axis %d: a search for cell %v alone misses it", thin, corner)
			}
		}
	}
}

func TestTheTreeReportsWhatItFinds(t *testing.T) {
	x, corners := gridIndex(3, 10)
	x.scanned.Store(math.MaxInt32)
	for _, corner := range corners {
		var ranges []Range
		for _, term := range x.Terms {
			ranges = append(ranges, term.Numbers(corner[term.Axis], corner[term.Axis]))
		}
		if !x.Any(ranges) {
			t.Fatalf("no box has the corner %v", corner)
		}
	}
}

func TestEqualRowsShareALeaf(t *testing.T) {
	const rows = 3 * leafRows
	x := NewIndex([]Term{{Values: builderOf(false, make([]int, rows)...).Column(), Lower: true}})
	if got := rowsByTree(x, []Range{{0, 1}}); len(got) != rows {
		t.Errorf("found %d of %d rows", len(got), rows)
	}
}

// rowsByTree returns the rows within some ranges in ascending order, as the tree of an index finds them.
func rowsByTree(x *Index, ranges []Range) (rows []int32) {
	if x.Empty() || slices.ContainsFunc(ranges, Range.Empty) {
		return nil
	}
	x.tree().find(ranges, math.MaxInt, func(row int32) bool {
		rows = append(rows, row)
		return false
	})
	slices.Sort(rows)
	return rows
}
