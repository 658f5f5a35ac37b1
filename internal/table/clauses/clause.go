package clauses

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/assign"
)

// An Action is what a clause does to its rows.
type Action uint8

// The actions.
const (
	Keep Action = iota // nothing; later clauses don't get the rows either
	Update
	Delete
	Insert
)

// A Clause is one WHEN of a MERGE.
type Clause struct {
	When   Condition // nil means always
	Action Action
	Set    *assign.List // the values of an Update or an Insert, if SQL gives them
	Star   bool         // they are the columns of the source
}

// A Condition chooses pairs of rows. It must be safe for concurrent use.
type Condition interface {
	// Holds returns the pairs of a bitmap for which the condition is TRUE, in a new bitmap. Other pairs cause no error.
	Holds(p *Pairs, among []uint64) ([]uint64, error)
}

// A List has the clauses for one kind of rows, in their order.
type List []*Clause

// Decide gives each pair to the first clause that holds for it. It returns a bitmap of pairs for each clause.
func (l List) Decide(p *Pairs) (chosen [][]uint64, err error) {
	chosen = make([][]uint64, len(l))
	open := bitset.Range(0, p.Len())
	for i, c := range l {
		if c.When == nil || !bitset.Any(open) {
			chosen[i] = open
			break
		}
		if chosen[i], err = c.When.Holds(p, open); err != nil {
			return nil, err
		}
		for w := range open {
			open[w] &^= chosen[i][w]
		}
	}
	return chosen, nil
}

// Actions is like Decide, but returns the action for each pair, or Keep if no clause holds. It reuses dst.
func (l List) Actions(dst []Action, p *Pairs) ([]Action, error) {
	dst = slices.Grow(dst[:0], p.Len())[:p.Len()]
	clear(dst)
	if len(l) > 0 && l[0].When == nil { // the usual upsert gets here for each of its calls, so this allocates nothing
		for i := range dst {
			dst[i] = l[0].Action
		}
		return dst, nil
	}
	chosen, err := l.Decide(p)
	for c, pairs := range chosen {
		for i := range bitset.Each(pairs) {
			dst[i] = l[c].Action
		}
	}
	return dst, err
}
