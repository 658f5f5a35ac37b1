package clauses

import (
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// insertedAtOnce limits the source rows whose new values are in memory.
const insertedAtOnce = 1 << 16

// Unmatched calls insert with the source rows that have matched no target row, for the clause that takes them. matches
// are those of the decisions about all target rows.
func (m *Merge) Unmatched(matches iter.Seq[int64], insert func(c *Clause, sourceRows []int) error) error {
	if len(m.NotMatched) == 0 {
		return nil
	}
	left := m.rowsWithout(matches)
	for rows := range slices.Chunk(positionsOf(left), insertedAtOnce) {
		p := m.sourcePairs(rows)
		chosen, err := m.NotMatched.Decide(p)
		p.Release()
		if err != nil {
			return err
		}
		for c, pairs := range chosen {
			taken := positionsOf(pairs)
			if len(taken) == 0 {
				continue
			}
			for i, position := range taken {
				taken[i] = rows[position]
			}
			if err := insert(m.NotMatched[c], taken); err != nil {
				return err
			}
		}
	}
	return nil
}

// rowsWithout returns the source rows that none of some matches stands for, as a bitmap.
func (m *Merge) rowsWithout(matches iter.Seq[int64]) []uint64 {
	left := bitset.Range(0, len(m.next))
	for match := range matches {
		if m.pairFilter != nil {
			bitset.Clear(left, int(match))
			continue
		}
		for row := m.first[match]; row != keys.None && bitset.Has(left, int(row)); row = m.next[row] {
			bitset.Clear(left, int(row))
		}
	}
	return left
}
