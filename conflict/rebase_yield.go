package conflict

import "github.com/deltaskip/deltaskip/action"

// YieldFiles lets the transaction leave out the files that a winner has changed, and commit the rest. Its actions must
// be copies of adds of its read version, with row ids or other statistics. Each such file stands alone, and a conflict
// for each would let a busy writer starve the transaction. Programs must not call it: other actions could get lost.
func (t *Transaction) YieldFiles() { t.yieldsFiles = true }

// rebaseYielded leaves to the winner the files that it has removed or added again. Its add may have other tags, row ids
// or even contents, which the loser would undo. If no file remains, that is a conflict.
func rebaseYielded(t *candidate, w *winner) error {
	if !t.txn.yieldsFiles {
		return nil
	}
	added := map[logFile]*action.Add{}
	for a, err := range w.Adds() {
		if err != nil {
			return err
		}
		added[logFileOf(a.Path)] = a
	}
	some := first[*action.Add](t.actions)
	t.leaveToWinner(w, added)
	if t.read.adds.len() > 0 || some == nil {
		return nil
	}
	f := t.conflict(w, ConcurrentDeleteRead, ReaddedFile)
	f.Path = some.Path
	return f
}

// leaveToWinner takes the files that the winner added or removed out of the loser's adds and reads. A path that replay
// treats as a file of its own stays, even if it may be the same data file: the loser's add is then of a file that the
// winner left in the table.
func (t *candidate) leaveToWinner(w *winner, added map[logFile]*action.Add) {
	changed := make(map[logFile]bool, len(added)+len(w.Removes))
	for path := range added {
		changed[path] = true
	}
	for _, r := range w.Removes {
		changed[logFileOf(r.Path)] = true
	}
	t.rewrite(func(a action.Action) action.Action {
		if a, ok := a.(*action.Add); ok && changed[logFileOf(a.Path)] {
			t.read.adds.delete(dataFileOf(a.Path)) // the map is the candidate's own
			return nil
		}
		return a
	})
	for path := range changed {
		file := dataFileOf(string(path))
		if f := t.read.files[file]; f != nil && logFileOf(f.Path) == path {
			delete(t.read.files, file)
		}
	}
}
