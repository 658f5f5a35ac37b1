// Package marks makes the actions that replace the deletion vector of a file.
package marks

import (
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
)

// Actions returns the remove of a file, and the add that brings it back with another deletion vector. rows is the
// number of rows in the data file, and at is the time in milliseconds since 1970.
//
// The add keeps everything else, including the row ids. Its bounds are wide, because the rows that had them may be
// gone.
func Actions(file *action.Add, vector *action.DeletionVector, rows, at int64) (*action.Remove, *action.Add) {
	const dataChange = true
	marked := *file
	marked.DeletionVector = vector
	marked.DataChange = dataChange
	// Readers of deletion vectors rely on the number. If it was false, the other statistics may describe other rows.
	if logged, ok := colstats.Statistics(file.Stats).NumRecords(); !ok || logged != rows {
		marked.Stats = fmt.Sprintf(`{"numRecords":%d}`, rows)
	}
	marked.Stats = colstats.Widen(marked.Stats)
	return file.Removal(&at, dataChange), &marked
}
