package change

import (
	"fmt"
	"maps"
	"slices"
	"strings"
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
	inserted := x.work.loaded.rows + x.inserted.rows + x.rest.rows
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
func (x *execution) given() []action.Action { return slices.Concat(x.work.Actions, x.o.Actions) }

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

// describe returns the commitInfo of a transaction.
func (x *execution) describe(txn *conflict.Transaction) *action.CommitInfo {
	metrics := x.metrics(txn.Actions)
	if x.work.Operation == "MERGE" {
		for usual, name := range mergeMetrics {
			metrics[name] = metrics[usual]
			delete(metrics, usual)
		}
	}
	if x.work.Metrics != nil {
		maps.Copy(metrics, x.work.Metrics(&x.result))
	}
	if x.work.allMetrics != nil {
		metrics = x.work.allMetrics(metrics, &x.result)
	}
	if x.work.outputRows != nil {
		metrics["numOutputRows"] = *x.work.outputRows
	}
	if operation.ChangesRows(x.given()) { // readers of change data skip a MERGE whose counts are 0
		maps.DeleteFunc(metrics, func(name string, _ int64) bool { return strings.HasPrefix(name, "numTargetRows") })
	}
	info := operation.Info(x.work.Operation, x.work.Parameters, metrics)
	operation.SetUserMetadata(info, x.o.UserMetadata)
	if x.work.keepsRowIDs {
		operation.PreservesRowIDs(info, txn.Metadata)
	}
	return info
}

// mergeMetrics maps Spark's metric names for a DELETE or an UPDATE to its names for a MERGE.
var mergeMetrics = map[string]string{
	"numAddedFiles":             "numTargetFilesAdded",
	"numAddedBytes":             "numTargetBytesAdded",
	"numRemovedFiles":           "numTargetFilesRemoved",
	"numRemovedBytes":           "numTargetBytesRemoved",
	"numCopiedRows":             "numTargetRowsCopied",
	"numAddedChangeFiles":       "numTargetChangeFilesAdded",
	"numDeletionVectorsAdded":   "numTargetDeletionVectorsAdded",
	"numDeletionVectorsUpdated": "numTargetDeletionVectorsUpdated",
	"numDeletionVectorsRemoved": "numTargetDeletionVectorsRemoved",
}

// metrics returns the operationMetrics that all changes have.
func (x *execution) metrics(actions []action.Action) map[string]int64 {
	took := x.clock.Now().Sub(x.began)
	m := map[string]int64{
		"executionTimeMs": took.Milliseconds(),
		"scanTimeMs":      x.searching.Milliseconds(),
		"rewriteTimeMs":   (took - x.searching).Milliseconds(),
	}
	for name := range mergeMetrics {
		m[name] = 0
	}
	m["numCopiedRows"] = x.result.RowsCopied
	removed := map[string]*action.Remove{}
	for _, a := range actions {
		switch a := a.(type) {
		case *action.CDC:
			m["numAddedChangeFiles"]++
		case *action.Remove:
			removed[a.Path] = a
			m["numRemovedFiles"]++
			if a.Size != nil {
				m["numRemovedBytes"] += *a.Size
			}
			if a.DeletionVector != nil {
				m["numDeletionVectorsRemoved"]++
			}
		case *action.Add:
			before := removed[a.Path]
			if before == nil {
				m["numAddedFiles"]++
				m["numAddedBytes"] += a.Size
				continue
			}
			m["numRemovedFiles"]--
			m["numRemovedBytes"] -= a.Size
			m["numDeletionVectorsAdded"]++
			if before.DeletionVector != nil {
				m["numDeletionVectorsUpdated"]++
			}
		}
	}
	return m
}
