package vectorized

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/boxes"
	"github.com/deltaskip/deltaskip/predicate"
)

// Alternatives such as `p = 7 AND s LIKE 'x%'` have no shape in common, so they can't become a batch. But each has a
// guard: a condition that limits one column to short ranges. These ranges become a batch instead, and a file is tested
// only against the alternatives whose ranges may meet its bounds. That changes no result.

const (
	// kernelsPerCandidate is about how many alternatives the kernels test for a file in the time that it takes to test
	// one alternative for this file alone.
	kernelsPerCandidate = 128
	// maxGuardEdges limits the size of an index, because many alternatives may share one long list.
	maxGuardEdges = 64
)

// A guardIndex has the guards of an OR's alternatives.
type guardIndex struct {
	column int
	ranges *boxes.Index // a row `column >= start AND column < end` for each range of a guard
	owners []guardOwner // by row
}

// A guardOwner says to which alternative a range belongs. It has positions, because a program renumbers its nodes.
type guardOwner struct {
	alternative int // among the arguments of the OR
	guard       int // among the arguments of the alternative
}

// indexAlternatives replaces the alternatives that have a guard on the best column by one OR with an index, and then
// does the same for the others.
func (c *compiler) indexAlternatives(args []int32) (rest []int32) {
	column := c.indexColumn(args)
	if column < 0 {
		return args
	}
	var guarded []int32
	for _, id := range args {
		if _, at := c.guardOf(id, column); at >= 0 {
			guarded = append(guarded, id)
		} else {
			rest = append(rest, id)
		}
	}
	or := c.connect(planOr, never, always, guarded)
	c.nodes[or].guards = c.newGuardIndex(c.nodes[or].args, column)
	return append(c.indexAlternatives(rest), or)
}

// indexColumn returns the column whose guards tell the alternatives apart best, or -1 if none is worth an index. A
// partition column is preferred if it is good enough: a file has one value there, while other bounds may be wide.
func (c *compiler) indexColumn(args []int32) int {
	if len(args) < manyAlternatives {
		return -1
	}
	best, bestScore := -1, 0
	for column, col := range c.columns {
		guards := map[int32]bool{}
		for _, id := range args {
			if guard, at := c.guardOf(id, column); at >= 0 {
				guards[guard] = true
			}
		}
		score := len(guards)
		if col.Partition {
			score *= maxCandidates(len(args)) + 1
		}
		if len(guards) >= manyAlternatives && score > bestScore {
			best, bestScore = column, score
		}
	}
	return best
}

// maxCandidates returns against how many of n alternatives a file is tested by itself, rather than by kernels.
func maxCandidates(n int) int { return 1 + n/kernelsPerCandidate }

// guardOf finds a guard on the column that must hold for an alternative to hold. It returns the guard, and the position
// of the alternative's argument that is or contains the guard. The position is -1 if there is none.
func (c *compiler) guardOf(alternative int32, column int) (guard int32, position int) {
	if c.nodes[alternative].kind != planAnd {
		return never, -1
	}
	for i, id := range c.nodes[alternative].args {
		if c.nodes[id].column == column && c.isGuard(id) {
			return id, i
		}
		if nested, at := c.guardOf(id, column); at >= 0 {
			return nested, i
		}
	}
	return never, -1
}

// isGuard reports whether a node is a step that holds only in a few finite ranges of a column, and not for NULL. Floats
// have no guards, because NaN may lie outside a file's bounds.
func (c *compiler) isGuard(id int32) bool {
	n := &c.nodes[id]
	if n.kind != planStep || isFloat(c.columns[n.column].Type) {
		return false
	}
	edges := n.test.edges.len()
	return !n.test.start && !n.test.null && edges > 0 && edges%2 == 0 && edges <= maxGuardEdges
}

// newGuardIndex returns the index of alternatives, all of which have a guard on the column. It returns nil if their
// ranges can't be one batch.
func (c *compiler) newGuardIndex(alternatives []int32, column int) *guardIndex {
	x := &predicate.Column{Name: c.columns[column].Path, Col: c.columns[column]}
	var ranges []*predicate.Predicate
	var owners []guardOwner
	for i, id := range alternatives {
		guard, position := c.guardOf(id, column)
		_, edges := c.nodes[guard].ask.edges()
		for j := 0; j < len(edges); j += 2 {
			start, end := predicate.Lit(edges[j]), predicate.Lit(edges[j+1])
			within := predicate.AllOf(predicate.Ge(x, start), predicate.Lt(x, end))
			ranges = append(ranges, &predicate.Predicate{Root: within, Table: c.table})
			owners = append(owners, guardOwner{i, position})
		}
	}
	groups := predicate.Gather(ranges).Groups
	if len(groups) != 1 {
		return nil
	}
	return &guardIndex{column: column, ranges: groups[0].Rows.Index(), owners: owners}
}

// lookUp evaluates an OR with an index for those files in todo that have few candidates. It sets their bits in dst, and
// removes them from todo. The other files are left to the kernels: those without bounds, and those with wide ones.
func (r *run) lookUp(n *planNode, dst, todo []uint64) {
	index := n.guards.ranges
	f := r.columns[n.guards.column]
	most := maxCandidates(len(n.args))
	terms := len(index.Terms)
	r.makeRanges(terms)
	for w, files := range todo {
		first := r.lo + w*64
		left := files &^ wordOf(f.AllNull, first) // no guard holds for NULL
		for i := range terms {
			left = r.narrow(r.ranges[i:], terms, &index.Terms[i], f, first, left)
		}
		decided := files &^ left
		var yes uint64
		for ; left != 0; left &= left - 1 {
			i := bits.TrailingZeros64(left)
			if candidates := index.Candidates(r.ranges[i*terms:][:terms]); len(candidates) <= most {
				decided |= 1 << i
				yes |= b2u(r.anyHolds(n, candidates, first+i)) << i
			}
		}
		dst[w] = dst[w]&^decided | yes
		todo[w] &^= decided
	}
}

// anyHolds reports whether one of the alternatives of n that own some rows of its index holds for a file.
func (r *run) anyHolds(n *planNode, rows []int32, file int) bool {
	for _, row := range rows {
		owner := n.guards.owners[row]
		if r.allHold(r.p.nodes[n.args[owner.alternative]].args, owner.guard, file) {
			return true
		}
	}
	return false
}

// allHold reports whether all arguments of an alternative hold for a file. The guard is likely to, so it comes last.
func (r *run) allHold(args []int32, guard, file int) bool {
	for i, id := range args {
		if i != guard && !r.holds(id, file) {
			return false
		}
	}
	return r.holds(args[guard], file)
}

// holds is like reference, but faster for a step that only depends on the bounds of the file.
func (r *run) holds(id int32, file int) bool {
	n := &r.p.nodes[id]
	if n.kind != planStep {
		return r.reference(id, file)
	}
	q, f := &n.test, r.columns[n.column]
	if _, boolean := q.edges.(boolEdges); boolean || !q.bounds || q.null || q.nan || q.numbersOnly {
		return r.reference(id, file)
	}
	switch {
	case colstats.IsSet(f.AllNull, file):
		return false
	case !colstats.IsSet(boundedOf(f), file):
		return q.anywhere
	}
	q.edges.crosses(r.spare[:1], lowerOf(f), upperOf(f), file, file+1, q.start)
	return r.spare[0] != 0
}
