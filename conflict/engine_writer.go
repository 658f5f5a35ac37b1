package conflict

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A caller is the [writer] of an [Engine]. It knows only what the transaction says.
type caller struct{ hasWinners bool }

func (caller) describe(t *candidate) error {
	t.now = time.Now().UnixMilli()
	for _, a := range t.actions {
		if own, ok := a.(*action.Txn); ok && own.After != nil && !t.txn.knowsBatch(own.AppID) {
			return invalid("the batch of application %q has After: set Txns to the batches of version %d",
				own.AppID, t.txn.ReadVersion)
		}
	}
	return nil
}

// logOf returns the log that the transaction has come from.
func (caller) logOf(txn *Transaction) *deltalog.Log { return txn.removes.log }

func (caller) spell(_ context.Context, txn *Transaction) (*Transaction, error) {
	if len(txn.respellable()) == 0 {
		return txn, nil
	}
	return txn, checkRemovedPaths(txn.Actions)
}

func (caller) addsAt(
	_ context.Context, _ *Transaction, _ map[dataFile]bool, rejection error,
) (map[dataFile]*action.Add, error) {
	return nil, rejection
}

func (caller) confirmRearrangement(_ context.Context, txn *Transaction, r *rearrangement) error {
	return r.checkWithoutLog(txn.CommitInfo)
}

func (caller) markAt(_ context.Context, txn *Transaction) (*int64, error) {
	if !txn.knowsMark() {
		return nil, invalid("the table tracks rows: set RowIDHighWaterMark to the mark in its domain %s at "+
			"version %d, or to -1 if it has none", rowTrackingDomain, txn.ReadVersion)
	}
	return txn.RowIDHighWaterMark, nil
}

func (c caller) timestampAt(_ context.Context, txn *Transaction) (*int64, error) {
	known := txn.ReadTimestamp != nil && !(txn.reused() && txn.hasFilledTimestamp())
	stamped := txn.CommitInfo != nil && txn.CommitInfo.InCommitTimestamp() != nil
	// The timestamp of a winner is later than that of the read version.
	if !known && !stamped && !c.hasWinners && txn.Metadata.Enabled(propInCommitTimestamps) {
		return nil, invalid("the table has in-commit timestamps: set ReadTimestamp to that of version %d",
			txn.ReadVersion)
	}
	return txn.ReadTimestamp, nil
}

func (caller) batchAt(_ context.Context, txn *Transaction, app string) (*action.Txn, error) {
	return txn.Txns[app], nil
}

func (caller) commitOf(context.Context, *action.Txn, int64) *deltalog.Commit { return nil }

var errNoLog = errors.New("an Engine doesn't read the log")

// snapshotAt always fails. The check of a winner then goes on as for any version that can't be read.
func (caller) snapshotAt(context.Context, int64) (*deltalog.Snapshot, error) { return nil, errNoLog }

// reused reports whether ReadVersion was changed after ReadFrom. Fields that still have what ReadFrom filled in then
// describe another version.
func (t *Transaction) reused() bool { return t.head != nil && t.head.Version != t.ReadVersion }

// A filledValue is a field as ReadFrom has set it. The caller may replace the pointer, or write through it.
type filledValue struct {
	pointer *int64
	value   int64
}

func filledWith(p *int64) filledValue {
	if p == nil {
		return filledValue{}
	}
	return filledValue{p, *p}
}

func (t *Transaction) hasFilledMark() bool {
	return t.head != nil && t.filledMark == filledWith(t.RowIDHighWaterMark)
}

func (t *Transaction) hasFilledTimestamp() bool {
	return t.head != nil && t.filledTimestamp == filledWith(t.ReadTimestamp)
}

// knowsMark reports whether RowIDHighWaterMark describes the read version. nil only does if ReadFrom found no mark in
// that very version.
func (t *Transaction) knowsMark() bool {
	if t.hasFilledMark() {
		return !t.reused()
	}
	return t.RowIDHighWaterMark != nil
}

// knowsBatch reports whether Txns has an application's last batch as of the read version.
func (t *Transaction) knowsBatch(app string) bool {
	if t.ReadVersion < 0 {
		return true
	}
	if !t.reused() {
		return t.Txns != nil
	}
	filled, _ := t.head.Txn(app)
	return t.Txns != nil && t.Txns[app] != filled
}
