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

// A transaction must not reuse a file after a stray remove, until a checkpoint has decided whether the table has that
// file: see package ledger. This file is about removes up to the read version. Those of winners are conflicts, because
// checkRemovedFiles compares data files.

// A suspect is a file that a transaction reuses, although its last action up to the read version was a remove.
type suspect struct {
	path    string
	remover int64 // the version
}

func hashOfDataFile(path string) uint64 { return filehash.DataFile([]byte(path)) }

// suspects returns the suspects among the files whose rows the transaction may keep: those that it adds, and those that
// it removes in favor of other files. It makes no request.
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

// expects reports whether the transaction takes a file to be in its read version.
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

// checkStrayRemoves can't look up the suspects. It relies on the checkpoint that the transaction's view knows.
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
