package deletionvector

import (
	"fmt"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// overlapShown is the maximum length of [Overlap.Rows].
const overlapShown = 8

// An Overlap lists the rows that two transactions both deleted.
type Overlap struct {
	Count int64   // number of rows
	Rows  []int64 // the first few, ascending
}

// String returns text for messages, such as "3 rows: 7, 8, 9".
func (o Overlap) String() string {
	text := fmt.Appendf(nil, "%d rows", o.Count)
	if o.Count == 1 {
		text = []byte("1 row")
	}
	for i, row := range o.Rows {
		separator := ", "
		if i == 0 {
			separator = ": "
		}
		text = fmt.Append(text, separator, row)
	}
	if int64(len(o.Rows)) < o.Count {
		text = append(text, ", …"...)
	}
	return string(text)
}

// OverlapOf returns (a ∩ b) \ base: the rows that are in both a and b but not in base. If base is a subset of both, as
// for merging, and there is no overlap, it only counts.
func OverlapOf(a, b, base *Vector) Overlap {
	if base.Cardinality() > 0 {
		if base.SubsetOf(a) && base.SubsetOf(b) && a.common(b) == base.Cardinality() {
			return Overlap{}
		}
		a = a.AndNot(base)
	}
	o := Overlap{Count: a.common(b)}
	if o.Count == 0 {
		return o
	}
	for row := range newVector(roaring64.And(a.set(), b.set())).All() {
		if len(o.Rows) == overlapShown {
			break
		}
		o.Rows = append(o.Rows, row)
	}
	return o
}

// A ShrunkError reports that a vector lacks rows of its base, as after a RESTORE. A union would delete these rows
// again.
type ShrunkError struct {
	Winner bool // the winner's vector shrank, not the loser's
	Count  int64
}

func (e *ShrunkError) Error() string {
	side := "loser"
	if e.Winner {
		side = "winner"
	}
	return fmt.Sprintf("the %s's vector lacks %d rows of the vector that it replaces", side, e.Count)
}

// Merge combines the deletions of two transactions in one data file, both based on base. winner belongs to the
// transaction that committed first, current to the one that lost the race. If the overlap is empty, Merge returns the
// union; otherwise it returns no vector. It returns a [*ShrunkError] if winner or current lacks rows of base.
func Merge(winner, current, base *Vector) (*Vector, Overlap, error) {
	if n := base.Cardinality() - base.common(winner); n != 0 {
		return nil, Overlap{}, &ShrunkError{Winner: true, Count: n}
	}
	if n := base.Cardinality() - base.common(current); n != 0 {
		return nil, Overlap{}, &ShrunkError{Count: n}
	}
	if winner.common(current) != base.Cardinality() {
		return nil, OverlapOf(winner, current, base), nil
	}
	return winner.Union(current), Overlap{}, nil
}

// A Source is an input file of a compaction. The compaction writes the rows of all its sources into one new file, one
// source after the other, and keeps their order.
type Source struct {
	NumRecords int64   // physical rows, including deleted ones
	Deleted    *Vector // rows that the compaction dropped
}

// live returns the number of rows that the source contributed to the new file.
func (s Source) live() int64 { return s.NumRecords - s.Deleted.Cardinality() }

// Rebase translates marked, positions in the source with the given index, to positions in the file that the compaction
// wrote. If the compaction dropped some of these rows, both sides deleted them; Rebase then returns them as the
// overlap, and no vector.
func Rebase(sources []Source, index int, marked *Vector) (*Vector, Overlap, error) {
	var offset int64
	for _, s := range sources[:index] {
		offset += s.live()
	}
	source := sources[index]
	if last, ok := marked.Max(); ok && last >= source.NumRecords {
		return nil, Overlap{}, corrupt(0, "row %d of a data file with %d rows", last, source.NumRecords)
	}
	if o := OverlapOf(marked, source.Deleted, nil); o.Count != 0 {
		return nil, o, nil
	}
	// Each row moves down by the number of rows that the compaction dropped before it.
	moved := roaring64.New()
	deleted := source.Deleted.set().Iterator()
	skipped := int64(0)
	for row := range marked.All() {
		for ; deleted.HasNext() && int64(deleted.PeekNext()) < row; skipped++ {
			deleted.Next()
		}
		moved.Add(uint64(offset + row - skipped))
	}
	return newVector(moved), Overlap{}, nil
}
