package datacolumn

import (
	"fmt"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// A Mask says exactly which rows of a file are wanted. [Runs] only say where to look for them. The zero value wants
// all rows.
type Mask struct {
	Among   *deletionvector.Vector // nil means all rows
	Deleted *deletionvector.Vector

	// Set replaces both vectors for one row group, which begins with row First of the file. It may be nil.
	Set   RowSet
	First int64
}

// Check returns an error if a vector doesn't belong to the file.
func (m Mask) Check(f *File) error {
	for _, v := range []*deletionvector.Vector{m.Deleted, m.Among} {
		if last, ok := v.Max(); ok && last >= f.Rows {
			return fmt.Errorf("a vector names row %d of a file with %d rows", last, f.Rows)
		}
	}
	return nil
}

// In returns the wanted rows of a run, counted from its start. It may use the memory of buffer.
func (m Mask) In(r Run, buffer RowSet) RowSet {
	n := r.Len()
	words := (n + 63) / 64
	buffer = append(buffer[:0], make(RowSet, words)...)
	switch {
	case m.Set != nil:
		m.Set.Copy(buffer, r.From-m.First, n)
	case m.Among == nil:
		m.Deleted.Bitmap(buffer, r.From)
		for i := range buffer {
			buffer[i] = ^buffer[i]
		}
	default:
		m.Among.Bitmap(buffer, r.From)
		if m.Deleted.Cardinality() > 0 {
			deleted := make(RowSet, words)
			m.Deleted.Bitmap(deleted, r.From)
			buffer.Remove(deleted)
		}
	}
	buffer.Clear(n, 64*words)
	return buffer
}

// appendNext removes rows from the front of some runs, and appends the wanted ones: from half a batch to a whole one,
// unless fewer are left. The runs and the result are counted in a row group that begins with row first of the file.
func (m Mask) appendNext(dst []int64, first int64, runs *Runs) []int64 {
	var buffer [BatchRows / 64]uint64
	for len(*runs) > 0 && len(dst) < BatchRows/2 {
		r := &(*runs)[0]
		at, ok := m.seek(first + r.From)
		if !ok {
			*runs = nil
			break
		}
		r.From = at - first
		if n := min(r.Len(), int64(BatchRows-len(dst))); n > 0 {
			dst = bitset.AppendPositions(dst, m.In(Run{at, at + n}, buffer[:]), r.From)
			r.From += n
		}
		if r.Len() <= 0 {
			*runs = (*runs)[1:]
		}
	}
	return dst
}

// wantsAny reports whether a row of a run is wanted.
func (m Mask) wantsAny(r Run) bool {
	var buffer [BatchRows / 64]uint64
	for at, ok := m.seek(r.From); ok && at < r.To; at, ok = m.seek(at + BatchRows) {
		if m.wantsAll() || m.In(Run{at, min(at+BatchRows, r.To)}, buffer[:]).Next(0) >= 0 {
			return true
		}
	}
	return false
}

// narrow returns the runs of a row group without the long stretches of rows that aren't wanted.
func (m Mask) narrow(g GroupRuns) (narrowed Runs) {
	if m.wantsAll() {
		return g.Runs
	}
	var buffer [BatchRows / 64]uint64
	for _, r := range g.Runs {
		end := g.First + r.To
		for at, ok := m.seek(g.First + r.From); ok && at < end; at, ok = m.seek(at + BatchRows) {
			block := Run{at, min(at+BatchRows, end)}
			narrowed.addSet(at-g.First, m.In(block, buffer[:]))
		}
	}
	return narrowed
}

func (m Mask) wantsAll() bool { return m.Set == nil && m.Among == nil && m.Deleted.Cardinality() == 0 }

// seek returns the first row from at on that may be wanted.
func (m Mask) seek(at int64) (row int64, ok bool) {
	switch {
	case m.Set != nil:
		next := m.Set.Next(at - m.First)
		return m.First + next, next >= 0
	case m.Among != nil:
		return m.Among.Select(m.Among.Rank(at))
	}
	return at, true
}

// skips reports whether the mask is likely to leave out whole pages of a row group with the given number of rows.
func (m Mask) skips(rows int64) bool { return m.Among != nil || m.Set != nil && m.Set.Count() < rows }
