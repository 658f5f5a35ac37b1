package conflict

import (
	"fmt"

	"github.com/deltaskip/deltaskip/action"
)

// caveats returns what an [Engine] has to assume about a transaction: see Result.Caveats. None of this is an error,
// because the transaction may well be right.
func (t *candidate) caveats() (list []string) {
	for _, a := range t.actions {
		if batch, ok := a.(*action.Txn); ok && !t.txn.knowsBatch(batch.AppID) {
			list = append(list, fmt.Sprintf("the table may already have batch %d of application %q: "+
				"set Txns to the batches of version %d", batch.Version, batch.AppID, t.txn.ReadVersion))
		}
	}
	if path := t.txn.unconfirmedRemove(); path != "" {
		list = append(list, fmt.Sprintf("the remove of %s has no effect unless the log spells the path in the same "+
			"way: take the file from SelectFiles", path))
	}
	if t.judgedByPartitionsRead() && !t.blind && t.isolation.Level != SnapshotIsolation {
		list = append(list, "the transaction has no Reads, so it is unknown which partitions it searched: "+
			"set Reads or ReadWholeTable")
	}
	if t.outdatesManifest() {
		list = append(list, "the table has a symlink manifest: update it after the commit, and add "+
			manifestFeature+" to Engine.Features")
	}
	return list
}

// unconfirmedRemove returns the first removed path that the log may spell in another way, or "".
func (t *Transaction) unconfirmedRemove() string {
	for _, a := range t.Actions {
		if r, ok := a.(*action.Remove); ok {
			if _, fromLog := t.selected[r.Path]; !fromLog && !hasOneSpelling(r.Path) {
				return r.Path
			}
		}
	}
	return ""
}
