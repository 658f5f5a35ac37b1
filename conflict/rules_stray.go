package conflict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/filehash"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/operation"
)

// A stray remove names a file of the table, but with another deletion vector or another spelling of its path. The file
// stays in the table, yet the next checkpoint may drop it: see package ledger. If a transaction adds that file again,
// or copies its rows, the table can end up with these rows twice. So such a transaction is rejected until a checkpoint
// shows whether the table has the file.
//
// This file handles removes up to the read version. A later remove is a conflict, because checkRemovedFiles compares
// data files.

// A suspect is a file that a transaction reuses, although an earlier commit has removed it. Either that remove was
// stray, or the file is gone from the table. Only a lookup in the table shows which.
type suspect struct {
	path    string // as the transaction spells it
	remover int64  // the version that has the remove
}

func hashOfDataFile(path string) uint64 { return filehash.DataFile([]byte(path)) }

// suspects returns the files that the transaction reuses, and whose last action up to the read version was a remove.
// It only asks the ledger, so it makes no request.
//
// A transaction reuses each file that it adds. It also reuses each file that it removes, because its new files may have
// copies of the rows. That doesn't apply to an overwrite, or to a transaction that adds nothing.
func (t *candidate) suspects(view ledger.Basis) (found map[dataFile]suspect) {
	if !view.HasRemovals() || t.read.adds.len() == 0 {
		return nil
	}
	copiesRows := !operation.SummaryOf(t.info).Overwrites()
	for _, a := range t.actions {
		var path string
		switch a := a.(type) {
		case *action.Add:
			path = a.Path
		case *action.Remove:
			if !copiesRows {
				continue
			}
			path = a.Path
		default:
			continue
		}
		if version, removed := view.Remover(hashOfDataFile(path), t.txn.ReadVersion); removed {
			put(&found, dataFileOf(path), suspect{path: path, remover: version})
		}
	}
	return found
}

// expects reports whether the transaction assumes that its read version has a suspect. It does if it has read or
// removes the file, or if it only updates the file's add. Otherwise it may mean to bring back a removed file.
func (t *candidate) expects(file dataFile) bool {
	if t.read.removes.get(file) != nil || t.read.files[file] != nil {
		return true
	}
	return !t.read.adds.get(file).DataChange && t.read.removes.len() == 0
}

// strayRefusal returns the error for the suspects that are in doubt, or nil if there are none.
func strayRefusal(doubted []suspect) error {
	if len(doubted) == 0 {
		return nil
	}
	first := slices.MinFunc(doubted, func(a, b suspect) int { return strings.Compare(a.path, b.path) })
	reason := &ledger.StrayRemoveError{Version: first.remover}
	for _, s := range doubted {
		reason.Paths = append(reason.Paths, s.path)
	}
	return fmt.Errorf("conflict: not committed: %s: %w", first.path, reason)
}

// checkStrayRemoves can't look up the suspects, because an Engine has no log. So it rejects each suspect that the
// transaction expects, unless the transaction has read from a checkpoint that includes the remove.
func (caller) checkStrayRemoves(_ context.Context, t *candidate) error {
	view := t.txn.basis()
	var doubted []suspect
	for file, s := range t.suspects(view) {
		if t.expects(file) && view.Checkpoint.Version < s.remover {
			doubted = append(doubted, s)
		}
	}
	return strayRefusal(doubted)
}
