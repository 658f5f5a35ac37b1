package conflict

import (
	"context"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/engine/marks"
)

// MarkRows returns the actions that delete rows of a file by a deletion vector. rows are positions in the data file,
// counted from 0, whatever is deleted already. Call it once for each file, with the add that
// [Transaction.SelectFiles] returned. An add of another version than txn.ReadVersion would duplicate the file's rows.
//
// The actions are the file's remove, and its add with the new vector, wide bounds and the same row ids. If no row is
// left, there is only the remove. If all the rows were deleted before, there is no action.
//
// Append the actions to txn.Actions, and write the returned files before the check. MarkRows needs Engine.Open to read
// the vector that the file has.
func (e Engine) MarkRows(
	ctx context.Context, txn *Transaction, file *action.Add, rows *deletionvector.Vector,
) (_ []action.Action, _ []deletionvector.PackedFile, err error) {
	defer recoverTo(&err)
	numRecords, err := checkMarks(txn, file, rows)
	if err != nil {
		return nil, nil, err
	}
	before, err := e.checker().source().Vector(ctx, file.DeletionVector, numRecords)
	if err != nil {
		return nil, nil, fmt.Errorf("conflict: marking rows of %s: %w", file.Path, err)
	}
	deleted := before.Union(rows)
	now := time.Now().UnixMilli()
	switch deleted.Cardinality() {
	case before.Cardinality():
		return nil, nil, nil
	case numRecords:
		const dataChange = true
		return []action.Action{file.Removal(&now, dataChange)}, nil, nil
	}
	o := deletionvector.PackOptions{Prefix: deletionvector.PrefixFor(txn.Metadata)}
	files, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{deleted}, o)
	if err != nil {
		return nil, nil, fmt.Errorf("conflict: marking rows of %s: %w", file.Path, err)
	}
	remove, add := marks.Actions(file, &descriptors[0], numRecords, now)
	return []action.Action{remove, add}, files, nil
}

// checkMarks returns the number of rows in a data file, or why some of its rows can't be marked.
func checkMarks(txn *Transaction, file *action.Add, rows *deletionvector.Vector) (numRecords int64, err error) {
	switch {
	case txn == nil || txn.Protocol == nil || txn.Metadata == nil:
		return 0, invalid("to mark rows, set Protocol and Metadata to those of the version that was read")
	case file == nil:
		return 0, invalid("the file whose rows are to be marked is nil")
	}
	refuse := func(format string, args ...any) (int64, error) {
		return 0, &TransactionError{Action: file.Name(), Path: file.Path, Reason: fmt.Sprintf(format, args...)}
	}
	if !allowsMarks(txn.Protocol, txn.Metadata) {
		return refuse("the table has no deletion vectors enabled (%s): rewrite the file instead", propDeletionVectors)
	}
	if vector, ok := txn.selected[file.Path]; ok && vector != file.DeletionVector.UniqueID() {
		return refuse("the file has another deletion vector in version %d, so its rows would be in the table twice: "+
			"pass the add that SelectFiles returned", txn.ReadVersion)
	}
	numRecords, ok := colstats.Statistics(file.Stats).NumRecords()
	if !ok {
		return refuse(`a file with a deletion vector needs numRecords: set its Stats to {"numRecords":N}`)
	}
	if last, ok := rows.Max(); ok && last >= numRecords {
		return refuse("row %d can't be marked: the file has %d rows, which are counted from 0", last, numRecords)
	}
	return numRecords, nil
}

// allowsMarks reports whether writers of a table may write deletion vectors.
func allowsMarks(p *action.Protocol, m *action.Metadata) bool {
	return supports(p, "deletionVectors") && m.Enabled(propDeletionVectors)
}
