package conflict

import (
	"context"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// checkTxn looks for an application id that the loser read and the winner updated. The version numbers don't matter,
// because the protocol defines no order for them. An id that the loser only writes is no conflict, as in Delta, unless
// ownBatches counts it as read. Then the winner's numbers tell whether the loser's batches are committed already.
func checkTxn(c *candidate, w *winner) error {
	if len(w.Txns) == 0 {
		return nil
	}
	there := w.batches.must(func() (byApp map[string]*action.Txn) {
		for _, t := range w.Txns {
			put(&byApp, t.AppID, t)
		}
		return byApp
	})
	if !slices.ContainsFunc(c.appIDs, func(app string) bool { return there[app] != nil }) {
		return nil
	}
	if later := c.overtaker(there); later != nil {
		f := c.conflict(w, ConcurrentTransaction, BatchOvertaken)
		f.App, f.AppVersion = later.AppID, &later.Version
		return f
	}
	if batch, all := c.committedBatch(there); all {
		return c.batchCommitted(batch, w.Commit)
	}
	for _, t := range w.Txns {
		if slices.Contains(c.appIDs, t.AppID) {
			f := c.conflict(w, ConcurrentTransaction, ApplicationAdvanced)
			f.App, f.AppVersion = t.AppID, &t.Version
			return f
		}
	}
	return nil
}

// overtaker returns a winner's batch whose number is higher than the transaction's own, or nil. The table didn't have
// the own batch at the read version, and no earlier winner has a batch of that application.
func (t *candidate) overtaker(there map[string]*action.Txn) *action.Txn {
	for _, own := range unchainedBatches(t.actions) {
		number, counts := t.batches[own.AppID]
		if last := there[own.AppID]; counts && last != nil && last.Version > number {
			return last
		}
	}
	return nil
}

// unchainedBatches returns the batches that can be overtaken. A source that sets After leaves no gaps.
func unchainedBatches(actions []action.Action) (batches []*action.Txn) {
	for _, a := range actions {
		if own, _ := a.(*action.Txn); own != nil && own.After == nil {
			batches = append(batches, own)
		}
	}
	return batches
}

// committedBatch returns the first of the transaction's own batches that is among the last ones of each application, or
// nil. all is set if the others are there, too. Only then may the caller skip the transaction: otherwise its other
// batches would be lost.
func (t *candidate) committedBatch(there map[string]*action.Txn) (batch *action.Txn, all bool) {
	all = true
	for _, app := range slices.Sorted(maps.Keys(t.batches)) {
		last := there[app]
		if last == nil || last.Version < t.batches[app] {
			all = false
		} else if batch == nil {
			batch = last
		}
	}
	return batch, all && batch != nil
}

// checkBatches looks for a batch that the table already had when it was read. A restarted source delivers such a batch
// again, and its rows would be in the table twice. Batches of later versions are left to checkTxn.
func (t *candidate) checkBatches(ctx context.Context, w batchLookup) error {
	if len(t.batches) == 0 || t.txn.ReadVersion < 0 {
		return t.checkPredecessors(nil)
	}
	there := map[string]*action.Txn{}
	for app := range t.batches {
		last, err := w.batchAt(ctx, t.txn, app)
		if err != nil {
			return err
		}
		there[app] = last
	}
	batch, all := t.committedBatch(there)
	if batch == nil {
		return t.checkPredecessors(there)
	}
	f := t.batchCommitted(batch, w.commitOf(ctx, batch, t.txn.ReadVersion))
	if !all {
		f.Reason = ApplicationAdvanced
	}
	return f
}

// checkPredecessors looks for a batch that doesn't begin where the table's last one ends: see [action.Txn].After.
func (t *candidate) checkPredecessors(there map[string]*action.Txn) error {
	for _, a := range t.actions {
		own, ok := a.(*action.Txn)
		if !ok || own.After == nil {
			continue
		}
		last := there[own.AppID]
		if last == nil && *own.After < 0 || last != nil && last.Version == *own.After {
			continue
		}
		f := &Conflict{
			Kind: ConcurrentTransaction, Reason: ApplicationAdvanced, Table: t.table, Isolation: t.isolation, Read: -1,
			Winner: WinnerInfo{Version: t.txn.ReadVersion}, App: own.AppID,
		}
		if last != nil {
			f.AppVersion = &last.Version
		}
		return f
	}
	return nil
}

// batchCommitted returns the conflict with a table that has a batch. commit is the one that wrote it, or nil if the log
// no longer shows which did.
func (t *candidate) batchCommitted(there *action.Txn, commit *deltalog.Commit) *Conflict {
	f := &Conflict{
		Kind: ConcurrentTransaction, Reason: BatchCommitted, Table: t.table, Isolation: t.isolation, Read: -1,
		Winner: WinnerInfo{Version: t.txn.ReadVersion}, App: there.AppID, AppVersion: &there.Version,
	}
	if commit != nil {
		f.Winner, f.Found = InfoOf(commit), true
	}
	return f
}
