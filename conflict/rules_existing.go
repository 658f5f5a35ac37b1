package conflict

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
)

// These rules are about files that the table has already, and that a transaction adds again. Where the transaction
// doesn't show that it is right, a Committer looks the file up in the log. An Engine has no log, and returns an error.

// checkMarkedFiles checks the adds that change a file's deletion vector. A file with another vector is another file to
// readers. Without the remove of the old one, the table would have its rows twice.
func (t *candidate) checkMarkedFiles(ctx context.Context, w writer) error {
	if takesOverFiles(t.operation) {
		return nil
	}
	var unknown map[dataFile]bool
	var rejection error
	for _, a := range t.txn.Actions {
		add, ok := a.(*action.Add)
		if !ok || add.DeletionVector == nil && len(t.read.files) == 0 {
			continue
		}
		file := dataFileOf(add.Path)
		removed, read := t.read.removes.get(file), t.read.files[file]
		switch {
		case add.DeletionVector == nil:
			if removed == nil && read != nil && read.DeletionVector != "" {
				return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "deletionVectors",
					Reason: "the file was read with a deletion vector, and is added again without one, so its rows " +
						"would be in the table twice: copy the vector from its old add"}
			}
		case removed != nil:
			if err := t.checkReplacement(removed, add); err != nil {
				return err
			}
		case read != nil && read.DeletionVector == add.Key().DV:
		case !add.DataChange: // it keeps its vector, or is the new file of a compaction: see checkRearrangement
		case read == nil && t.txn.ReadFiles != nil: // a new file
		default:
			put(&unknown, file, true)
			rejection = missingRemove(add)
		}
	}
	if unknown == nil || t.txn.ReadVersion < 0 { // a new table has no files
		return nil
	}
	live, err := w.addsAt(ctx, t.txn, unknown, rejection)
	for file, old := range live {
		if add := t.read.adds.get(file); add.Key().DV != old.Key().DV {
			return missingRemove(add)
		}
	}
	return err
}

func missingRemove(add *action.Add) error {
	return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "deletionVectors",
		Reason: "the file gets a deletion vector and has no remove, so its rows would be in the table twice: " +
			"commit the Removal of its old add, too. If the file is new, set ReadFiles and leave the file out of them"}
}

// checkReplacement checks a file's add against its remove.
func (t *candidate) checkReplacement(removed *action.Remove, add *action.Add) error {
	fail := func(reason string) error {
		return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "deletionVectors", Reason: reason}
	}
	if !sameLogFile(removed.Path, add.Path) {
		return fail(fmt.Sprintf("its remove spells the path as %q: spell both as the log does", removed.Path))
	}
	deletes := slices.Contains(rowOperations, strings.ToUpper(t.operation))
	if deletes && deletedRows(add.DeletionVector) < deletedRows(removed.DeletionVector) {
		return fail("the new deletion vector has fewer rows than the old one, so deleted rows would come back: " +
			"write the union of both")
	}
	return nil
}

// keepNullPartitions completes the adds of existing files whose old adds lack a partition value, which means NULL.
// A caller may also have forgotten a value. So if the old add has the value, the new add stays incomplete, and fails.
func (c *Checker) keepNullPartitions(ctx context.Context, t *candidate, w writer) error {
	p, err := c.partitioningOf(t.metadata)
	if err != nil || len(p.columns) == 0 || t.txn.ReadVersion < 0 {
		return nil // checkPartitionValues decides
	}
	var unknown map[dataFile]bool
	var rejection error
	for file, add := range t.read.adds.all {
		exists := t.addsExisting(add) || t.updatesOnly(add) || t.backfill
		if lacking := p.firstMissing(add); exists && lacking != nil {
			put(&unknown, file, true)
			rejection = p.missing(add, lacking)
		}
	}
	if unknown == nil {
		return nil
	}
	live, err := w.addsAt(ctx, t.txn, unknown, rejection)
	if err != nil {
		return err
	}
	t.rewriteAdds(func(add *action.Add) *action.Add {
		old := live[dataFileOf(add.Path)]
		if old == nil {
			return add
		}
		complete := *add
		complete.PartitionValues = datacolumn.WithNulls(p.layout.Table, add.PartitionValues)
		before := datacolumn.WithNulls(p.layout.Table, old.PartitionValues)
		if !maps.EqualFunc(complete.PartitionValues, before, sameText) {
			return add
		}
		return &complete
	})
	complete := *t.txn // an offer contains the transaction, and not the candidate
	complete.Actions = t.actions
	t.txn = &complete
	return nil
}

func sameText(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// admitRowIDs makes sure that rows keep their ids, and that new rows get ids that no other row has.
func (t *candidate) admitRowIDs(ctx context.Context, w writer) error {
	if !t.tracksRows() {
		return nil
	}
	if t.txn.ReadVersion < 0 || len(t.actions) == 0 {
		return t.number()
	}
	mark, err := w.markAt(ctx, t.txn)
	if err != nil {
		return err
	}
	if mark != nil {
		t.mark = *mark
	}
	if err := t.checkGivenRowIDs(); err != nil {
		return err
	}
	if err := t.keepRowIDs(ctx, w); err != nil {
		return err
	}
	complete := *t.txn // an offer contains the transaction, and not the candidate
	complete.RowIDHighWaterMark, complete.Actions = mark, t.actions
	t.txn = &complete
	return t.number()
}

// checkGivenRowIDs looks for row ids that contradict the mark or each other.
func (t *candidate) checkGivenRowIDs() error {
	if t.mark < noMark {
		return invalid("RowIDHighWaterMark is %d, and must be at least -1", t.mark)
	}
	if takesOverFiles(t.operation) {
		return nil
	}
	var removedAt map[int64]*action.Remove // by base row id
	for _, a := range t.actions {
		r, ok := a.(*action.Remove)
		if !ok || r.BaseRowID == nil {
			continue
		}
		put(&removedAt, *r.BaseRowID, r)
		lowest := *r.BaseRowID - 1 // the file may have no rows
		if t.read.adds.get(dataFileOf(r.Path)) != nil {
			lowest = *r.BaseRowID
		}
		if t.mark < lowest && t.txn.RowIDHighWaterMark != nil && !t.txn.hasFilledMark() {
			return &TransactionError{Path: r.Path, Action: r.Name(), Feature: "rowTracking", Reason: fmt.Sprintf(
				"the file has row ids from %d, beyond RowIDHighWaterMark %d: set that to the mark of version %d",
				*r.BaseRowID, t.mark, t.txn.ReadVersion)}
		}
	}
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok || add.BaseRowID == nil {
			continue
		}
		own, other := t.read.removes.get(dataFileOf(add.Path)), removedAt[*add.BaseRowID]
		switch {
		case own != nil && own.BaseRowID != nil && *own.BaseRowID != *add.BaseRowID:
			return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "rowTracking", Reason: fmt.Sprintf(
				"the file has row ids from %d, and is added again with ids from %d: leave BaseRowID as it was",
				*own.BaseRowID, *add.BaseRowID)}
		case own == nil && other != nil && *add.BaseRowID <= t.mark:
			return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "rowTracking", Reason: fmt.Sprintf(
				"the new file has the row ids of %s: leave its BaseRowID and DefaultRowCommitVersion nil", other.Path)}
		}
	}
	return nil
}

// keepRowIDs gives existing files that are added again without row ids the ones that they have.
func (t *candidate) keepRowIDs(ctx context.Context, w writer) error {
	var known map[dataFile]*action.Add
	var unknown map[dataFile]bool
	var rejection error
	allHaveIDs := t.txn.Metadata.Enabled(propRowTracking)
	for file, add := range t.read.adds.all {
		r := t.read.removes.get(file)
		// A remove or a mere update shows that the file exists. It has ids if all files do, or if its remove has one.
		removedWithIDs := r != nil && (allHaveIDs || r.BaseRowID != nil)
		updatedWithIDs := allHaveIDs && t.updatesOnly(add)
		switch {
		case add.BaseRowID != nil && add.DefaultRowCommitVersion != nil: // the caller has copied them
		case r != nil && r.BaseRowID != nil && r.DefaultRowCommitVersion != nil:
			put(&known, file, &action.Add{BaseRowID: r.BaseRowID, DefaultRowCommitVersion: r.DefaultRowCommitVersion})
		case removedWithIDs, updatedWithIDs: // only the log has them, and new ones would change the ids of its rows
			put(&unknown, file, true)
			rejection = &TransactionError{Path: add.Path, Action: add.Name(), Feature: "rowTracking",
				Reason: "the file is added again without its row ids: copy BaseRowID and DefaultRowCommitVersion " +
					"from its old add"}
		}
	}
	if unknown != nil {
		live, err := w.addsAt(ctx, t.txn, unknown, rejection)
		if err != nil {
			return err
		}
		for file, old := range live {
			put(&known, file, old)
		}
	}
	t.rewriteAdds(func(add *action.Add) *action.Add {
		old := known[dataFileOf(add.Path)]
		if old == nil {
			return add
		}
		return withRowIDs(add, old.BaseRowID, old.DefaultRowCommitVersion)
	})
	return nil
}

// updatesOnly reports whether an add only changes what the log says about an existing file, such as its statistics.
func (t *candidate) updatesOnly(add *action.Add) bool {
	return !add.DataChange && t.read.removes.len() == 0 && !t.backfill
}
