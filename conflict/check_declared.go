package conflict

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// Clear is a proof (invariant 1), so it must not rest on a field that the transaction has left out. The functions in
// this file run only when nothing else has ended the check: a conflict is the right answer whatever is missing.

// checkReadsDeclared refuses a winner that adds files to a partitioned table, if the transaction doesn't say what it
// searched. Its files show only the partitions in which it found rows. Delta ignores such a winner, and so lets two
// MERGEs insert the same key.
func (t *candidate) checkReadsDeclared(w *winner, byRows *rowCheck) error {
	if !t.judgedByPartitionsRead() || !t.countsAdds(w) || byRows.unsettledAdds() == 0 {
		return nil
	}
	return invalid("it is no blind append and has no Reads, so it may have missed rows that version %d added: "+
		`set Reads or ReadWholeTable (the read "false" says that it searched for no rows)`, w.Version)
}

// checkDeclared refuses a transaction that leaves out something that only the log has. It is for an [Engine].
func (t *candidate) checkDeclared() error {
	for _, a := range t.actions {
		if batch, ok := a.(*action.Txn); ok && !t.txn.knowsBatch(batch.AppID) {
			return invalid("the table may already have batch %d of application %q: set Txns to the batches of "+
				"version %d, as ReadFrom does, or to an empty map if it has none",
				batch.Version, batch.AppID, t.txn.ReadVersion)
		}
	}
	return nil
}

// caveats returns what an [Engine] leaves to its caller: see Result.Caveats.
func (t *candidate) caveats() (list []string) {
	// The log has such paths in any table with a space in a partition value, and nothing shows that this one is wrong.
	if path := t.txn.unconfirmedRemove(); path != "" {
		list = append(list, fmt.Sprintf("the remove of %s has no effect unless the log spells the path in the same "+
			"way: take the file from SelectFiles", path))
	}
	// This takes nothing from the proof. If it matters later, Resume reports an unknown outcome.
	if len(t.txn.Actions) > 0 && len(t.ids) == 0 {
		list = append(list, "the transaction has no txnId, so a check can't recognize its commit if the response to "+
			"the write gets lost: call Describe before the first Check")
	}
	return list
}

// unconfirmedRemove returns the first removed path that the log may spell in another way, or "".
func (t *Transaction) unconfirmedRemove() string {
	for _, a := range t.Actions {
		if r, ok := a.(*action.Remove); ok && t.doubtsPath(r.Path) {
			return r.Path
		}
	}
	return ""
}

// checkEarlierBatches looks for a batch that the read version already has. A [Checker] does so after the winners,
// because it compares those only with ReadAppIDs, as Delta does.
func (c *Checker) checkEarlierBatches(ctx context.Context, t *candidate) error {
	t.ownBatches(c.ignoresWrittenAppIDs)
	return t.checkBatches(ctx, loggedBatches{c.snapshots})
}

// loggedBatches is the [batchLookup] of a [Checker]. It reads the log for what the transaction doesn't say.
type loggedBatches struct{ snapshots }

func (l loggedBatches) batchAt(ctx context.Context, txn *Transaction, app string) (*action.Txn, error) {
	if txn.knowsBatch(app) {
		return txn.Txns[app], nil
	}
	s, err := l.snapshotAt(ctx, txn.ReadVersion)
	if err != nil {
		return nil, fmt.Errorf("the field Txns isn't set, so the batches of version %d must come from the log: %w",
			txn.ReadVersion, err)
	}
	defer s.Close() // only read: nothing is lost when closing fails
	batch, _ := s.Head().Txn(app)
	return batch, nil
}

func (loggedBatches) commitOf(context.Context, *action.Txn, int64) *deltalog.Commit { return nil }
