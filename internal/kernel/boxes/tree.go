package boxes

import (
	"math"
	"slices"
)

// A tree is a k-d tree with a bounding box in each node. Each row is a point, whose coordinates are its codes. So the
// two limits of a range are two dimensions, and a long range ends up apart from the short ones that it overlaps.
type tree struct {
	terms  []Term
	rows   []int32    // in the order of the leaves
	codes  []int32    // by position in rows, and then by term
	nodes  []treeNode // in preorder
	bounds []Range    // by node, and then by term
}

type treeNode struct {
	from, to int32 // its positions in tree.rows
	next     int32 // the node after its descendants
}

// leafRows is the number of rows that a search tests faster than another level of nodes.
const leafRows = 8

// newTree returns the tree of some rows, of which there must be at least one.
func newTree(terms []Term, rows []int32) *tree {
	t := &tree{terms: terms, rows: slices.Clone(rows), codes: make([]int32, 0, len(rows)*len(terms))}
	for _, row := range rows {
		for i := range terms {
			t.codes = append(t.codes, terms[i].Values.Code(row))
		}
	}
	t.add(0, int32(len(rows)))
	return t
}

func (t *tree) point(position int32) []int32 {
	return t.codes[int(position)*len(t.terms):][:len(t.terms)]
}

func (t *tree) box(node int32) []Range { return t.bounds[int(node)*len(t.terms):][:len(t.terms)] }

// add adds the node for some positions, and its descendants. It halves the widest side of the node's box. Codes are
// ranks, so skewed values don't make the tree deep. Equal codes stay together, so siblings never overlap.
func (t *tree) add(from, to int32) {
	node := int32(len(t.nodes))
	t.nodes = append(t.nodes, treeNode{from: from, to: to})
	for range t.terms {
		t.bounds = append(t.bounds, Range{First: math.MaxInt32})
	}
	box := t.box(node)
	for position := from; position < to; position++ {
		for i, code := range t.point(position) {
			box[i] = Range{min(box[i].First, code), max(box[i].End, code+1)}
		}
	}
	if term := t.widest(box); term >= 0 && to-from > leafRows {
		side := box[term]
		middle := t.partition(from, to, term, side.First+(side.End-side.First)/2)
		t.add(from, middle)
		t.add(middle, to)
	}
	t.nodes[node].next = int32(len(t.nodes))
}

// widest returns the term in which a box has the largest share of the values, or -1 if the box is a point.
func (t *tree) widest(box []Range) int {
	widest, largest := -1, 0.0
	for i, side := range box {
		width := side.End - side.First
		share := float64(width) / float64(t.terms[i].Values.Len())
		if width > 1 && share > largest {
			widest, largest = i, share
		}
	}
	return widest
}

// partition moves the rows whose code in a term is below pivot to the front, and returns where the others begin.
func (t *tree) partition(from, to int32, term int, pivot int32) int32 {
	for from < to {
		switch a, b := t.point(from), t.point(to-1); {
		case a[term] < pivot:
			from++
		case b[term] >= pivot:
			to--
		default:
			for i := range a {
				a[i], b[i] = b[i], a[i]
			}
			t.rows[from], t.rows[to-1] = t.rows[to-1], t.rows[from]
		}
	}
	return from
}

// find is [Index.Find]. It also returns how many nodes and rows it has tested, and gives up once these reach limit.
func (t *tree) find(ranges []Range, limit int, accept func(row int32) bool) (found bool, tested int) {
	for node := int32(0); int(node) < len(t.nodes) && tested < limit; {
		n := t.nodes[node]
		tested++
		if !overlap(ranges, t.box(node)) {
			node = n.next
			continue
		}
		node++
		if node < n.next { // its first child
			continue
		}
		for position := n.from; position < n.to; position++ {
			tested++
			if contain(ranges, t.point(position)) && accept(t.rows[position]) {
				return true, tested
			}
		}
	}
	return false, tested
}

func overlap(a, b []Range) bool {
	for i, r := range a {
		if r.End <= b[i].First || b[i].End <= r.First {
			return false
		}
	}
	return true
}

func contain(ranges []Range, point []int32) bool {
	for i, r := range ranges {
		if !r.has(point[i]) {
			return false
		}
	}
	return true
}
