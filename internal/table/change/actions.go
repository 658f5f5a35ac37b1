package change

import (
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/delta/marks"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// actions returns the actions that carry out what was written, and counts the new files and rows.
func (x *execution) actions(files []File) (actions []action.Action) {
	var added []*action.Add
	var addedBytes, removedBytes int64
	inserted := x.plan.loaded.rows + x.inserted.rows + x.rest.rows
	for _, f := range files {
		e := x.edits[f.Key()]
		if e.outcome == fileMarked {
			remove, add := marks.Actions(f.Add, e.descriptor, e.records, time.Now().UnixMilli())
			actions = append(actions, remove, add)
		} else if e.outcome != fileUntouched {
			actions = append(actions, f.Remove())
			removedBytes += f.Size
		}
		added, inserted = append(added, e.copies...), inserted+int64(len(e.placed))
	}
	added = slices.Concat(added, x.replacementFiles(files), x.insertedFiles())
	for _, a := range added {
		actions = append(actions, a)
		addedBytes += a.Size
	}
	actions = append(actions, cdcActions(x.changeData)...)
	x.result.FilesAdded, x.result.RowsInserted = len(added), inserted
	x.result.BytesAdded = addedBytes
	x.result.BytesRemoved = removedBytes
	return actions
}

// cdcActions returns the actions for files of change data.
func cdcActions(files []*action.Add) (actions []action.Action) {
	for _, a := range files {
		actions = append(actions, &action.CDC{Path: a.Path, PartitionValues: a.PartitionValues, Size: a.Size})
	}
	return actions
}

// given returns the actions that the caller commits together with the change.
func (x *execution) given() []action.Action { return slices.Concat(x.plan.actions, x.o.Actions) }

var errGivenFiles = fmt.Errorf("%w: Actions add or remove rows that the change data of this commit would "+
	"lack: commit them on their own", conflict.ErrTransaction)

// withGiven returns the change's own actions and those of the caller. A reader that finds change data in a version
// ignores its adds and removes, so if both change rows, either both have change data or neither has.
func (x *execution) withGiven(own []action.Action) ([]action.Action, error) {
	isCDC := func(a action.Action) bool { _, ok := a.(*action.CDC); return ok }
	given := x.given()
	bothChangeRows := operation.ChangesRows(own) && operation.ChangesRows(given)
	if bothChangeRows && slices.ContainsFunc(own, isCDC) != slices.ContainsFunc(given, isCDC) {
		return nil, errGivenFiles
	}
	return append(own, given...), nil
}

// countEdits counts what the coming commit does to the files that were searched.
func (x *execution) countEdits() {
	r := &x.result
	r.RowsDeleted = 0
	r.RowsReplaced = 0
	r.RowsCopied = 0
	files := map[fileOutcome]int{}
	for _, e := range x.edits {
		r.RowsDeleted += e.deletedRows
		r.RowsReplaced += e.replacedRows
		r.RowsCopied += e.copiedRows
		files[e.outcome]++
	}
	r.FilesMarked = files[fileMarked]
	r.FilesRewritten = files[fileRewritten]
	r.FilesRemoved = files[fileRemoved]
}
