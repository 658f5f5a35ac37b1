package conflict

import (
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A callerCommit describes the commit that the caller of an [Engine] may have written. Every call passes its error
// through [callerCommit.resolve], which implements the rule for errors of [Engine.Check]. It needs neither a context
// nor a valid transaction, so no other failure can hide a commit that has landed.
type callerCommit struct {
	id      string // txnId; empty if there is none
	actions []action.Action
	byRows  bool
	written bool // the caller has tried to write it as the version of the first winner
}

// callerCommitOf returns the commit of a transaction, which may be invalid.
func callerCommitOf(txn *Transaction) (own callerCommit) {
	if txn.CommitInfo != nil {
		own.id = txn.CommitInfo.TxnID()
	}
	own.actions = txn.Actions
	own.byRows = txn.ByRows
	return own
}

// resolve returns the error of a call, given that of its check: nil if it was clear, or a conflict, or a failure.
func (o callerCommit) resolve(checked error, winners []*Winner) error {
	if err := o.find(checked, winners); err != nil {
		return err
	}
	if checked == nil || errors.Is(checked, ErrConflict) {
		return checked
	}
	if o.written || len(o.actions) > 0 && errors.Is(checked, errSequence) { // a missing winner may be this commit
		return unknownOutcome(checked)
	}
	return checked
}

func unknownOutcome(cause error) error {
	return fmt.Errorf("%w: %w", withoutAdvice(cause), ErrOutcomeUnknown)
}

// find returns an error if a winner is the commit, or may be. It looks past a winner that has ended the check: an
// earlier check may have cleared that one, such as by a file that can't be opened now.
func (o callerCommit) find(checked error, winners []*Winner) (err error) {
	defer func() {
		if err != nil && !errors.Is(err, ErrAlreadyCommitted) {
			err = unknownOutcome(err)
		}
	}()
	defer host.Recover(&err)
	var doubt error
	for i, given := range winners {
		if given.Version() < 0 {
			continue
		}
		w := given.parsed
		if checked != nil && o.id != "" { // a clear check has compared the ids
			if _, held := w.holds([]string{o.id}); held {
				return o.confirm(w)
			}
		}
		if doubt == nil && (o.written && i == 0 || o.suspects(w, checked)) {
			doubt = o.resembles(w)
		}
	}
	return doubt
}

// suspects reports whether a winner may be the commit, although no write of that version is known.
func (o callerCommit) suspects(w *winner, checked error) bool {
	switch {
	case o.id != "" && (w.Info == nil || w.Info.TxnID() == ""):
		return true // the caller may have left out the commitInfo, or have set the id only after the write
	case errors.Is(checked, ErrConflict): // two inserts of the same rows may well be two transactions
		return len(w.Removes) > 0
	}
	return checked != nil
}

// confirm returns the error for a winner with the commit's id. If the winner lacks the commit's files, it is incomplete
// or the id was used twice. In the second case, skipping the work would lose it.
func (o callerCommit) confirm(w *winner) error {
	const lacks = "version %d has the same txnId, %s, but doesn't %s %s: give each transaction its own id, and pass " +
		"whole commits"
	if add := o.newFile(); add != nil && w.addOf(add.Path) == nil {
		return invalid(lacks, w.Version, o.id, "add", add.Path)
	}
	// A check by rows may have followed a compaction to other files.
	if r := first[*action.Remove](o.actions); r != nil && !o.byRows && w.removeOf(dataFileOf(r.Path)) == nil {
		return invalid(lacks, w.Version, o.id, "remove", r.Path)
	}
	return &landedError{w.Commit, o.id}
}

// resembles returns an error if a winner names a file that was written for the commit, and ids don't tell the two
// apart. That is no proof: two writers that name files by their contents may choose the same names.
func (o callerCommit) resembles(w *winner) error {
	if o.id != "" && w.Info != nil && w.Info.TxnID() != "" {
		return nil
	}
	if w.NumAdds() != countOf[*action.Add](o.actions) || len(w.Removes) != countOf[*action.Remove](o.actions) {
		return nil
	}
	const doubt = "version %d adds this transaction's new %s %s, and may be its own commit: " +
		"if only this transaction wrote that file, it is committed, so don't check or write it again. " +
		"For later transactions, set txnId in CommitInfo before the first Check, and pass whole commits"
	if add := o.newFile(); add != nil {
		if w.addOf(add.Path) != nil {
			return fmt.Errorf(doubt, w.Version, "file", add.Path)
		}
		return nil
	}
	for _, a := range o.actions {
		add, _ := a.(*action.Add)
		if add == nil || !add.DataChange || add.DeletionVector == nil || add.DeletionVector.StorageType == "i" {
			continue // any writer that deletes the same rows has the same inline vector
		}
		if theirs := w.addOf(add.Path); theirs != nil && theirs.Key() == add.Key() {
			return fmt.Errorf(doubt, w.Version, "deletion vector for", add.Path)
		}
	}
	return nil
}

// newFile returns the first add of a file that the commit doesn't also remove, or nil.
func (o callerCommit) newFile() *action.Add {
	var removed map[dataFile]bool
	for _, a := range o.actions {
		if r, _ := a.(*action.Remove); r != nil {
			put(&removed, dataFileOf(r.Path), true)
		}
	}
	i := slices.IndexFunc(o.actions, func(a action.Action) bool {
		add, _ := a.(*action.Add)
		return add != nil && !removed[dataFileOf(add.Path)]
	})
	if i < 0 {
		return nil
	}
	return o.actions[i].(*action.Add)
}

// addOf returns the winner's add of a file, or nil.
func (w *winner) addOf(path string) *action.Add {
	i, added := w.addedFiles().byFile[dataFileOf(path)]
	if !added {
		return nil
	}
	add, err := w.Add(i)
	if err != nil { // the path is all that is known
		return &action.Add{Path: path}
	}
	return add
}

// countOf returns the number of actions of a type.
func countOf[T action.Action](actions []action.Action) (n int) {
	for _, a := range actions {
		if _, ok := a.(T); ok {
			n++
		}
	}
	return n
}
