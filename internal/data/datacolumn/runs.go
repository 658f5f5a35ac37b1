package datacolumn

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/deletionvector"
)

// A Run is a range of rows. It includes From and excludes To.
type Run struct{ From, To int64 }

// Len returns the number of rows.
func (r Run) Len() int64 { return r.To - r.From }

// Runs are ranges of rows in ascending order.
type Runs []Run

// gapRows is the number of consecutive rows from which on leaving them out of runs pays.
const gapRows = 256

// Add adds rows that follow all others. It also adds a short gap before them.
func (r *Runs) Add(from, to int64) {
	if last := len(*r) - 1; last >= 0 && from-(*r)[last].To < gapRows {
		(*r)[last].To = to
	} else if from < to {
		*r = append(*r, Run{from, to})
	}
}

// RunsOf returns the runs that cover some rows.
func RunsOf(rows *deletionvector.Vector) (runs Runs) {
	for row := range rows.All() {
		runs.Add(row, row+1)
	}
	return runs
}

// Runs returns the runs that cover the set.
func (s RowSet) Runs() (runs Runs) {
	runs.addSet(0, s)
	return runs
}

// addSet adds the rows of a set whose row 0 is row first.
func (r *Runs) addSet(first int64, s RowSet) {
	for word, w := range s {
		if w != 0 { // the gaps within a word are short
			at := first + int64(64*word)
			r.Add(at+int64(bits.TrailingZeros64(w)), at+int64(bits.Len64(w)))
		}
	}
}

// from returns a copy of the runs without the rows before a given one.
func (r Runs) from(row int64) (later Runs) {
	for _, run := range r {
		if run.To > row {
			later = append(later, Run{max(run.From, row), run.To})
		}
	}
	return later
}

// Count returns the number of rows.
func (r Runs) Count() (n int64) {
	for _, run := range r {
		n += run.Len()
	}
	return n
}

// GroupRuns are the wanted rows of a row group.
type GroupRuns struct {
	Number int
	First  int64 // position of its first row in the file
	Runs   Runs  // counted in the row group
}

// CountRows returns the number of rows in the runs of some row groups.
func CountRows(groups []GroupRuns) (n int64) {
	for _, g := range groups {
		n += g.Runs.Count()
	}
	return n
}

// WholeGroup returns all rows of one row group, given where they are in the file.
func WholeGroup(number int, rows Run) []GroupRuns {
	return []GroupRuns{{Number: number, First: rows.From, Runs: Runs{{To: rows.Len()}}}}
}

// AllGroups returns all rows of the file.
func (f *File) AllGroups() []GroupRuns { return f.GroupsOf(Runs{{To: f.Rows}}) }

// GroupsOf divides rows of the file among its row groups. It ignores rows that the file lacks.
func (f *File) GroupsOf(wanted Runs) (groups []GroupRuns) {
	var first int64
	for g := 0; g < f.RowGroups() && len(wanted) > 0; g++ {
		end := first + f.GroupRows(g)
		group := GroupRuns{Number: g, First: first}
		for len(wanted) > 0 && wanted[0].From < end {
			group.Runs.Add(max(wanted[0].From, first)-first, min(wanted[0].To, end)-first)
			if wanted[0].To > end { // it goes on in the next row group
				break
			}
			wanted = wanted[1:]
		}
		if len(group.Runs) > 0 {
			groups = append(groups, group)
		}
		first = end
	}
	return groups
}
