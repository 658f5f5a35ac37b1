package conflict

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/filehash"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/operation"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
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

func (s suspect) refusal() error {
	return fmt.Errorf("conflict: not committed: %s: %w", s.path, ledger.StrayRemoveError(s.remover))
}

// checkStrayRemoves can't look up the suspects. It relies on the checkpoint that the transaction's view knows.
func (caller) checkStrayRemoves(_ context.Context, t *candidate) error {
	view := t.txn.basis()
	suspects := t.suspects(view)
	for _, file := range slices.Sorted(maps.Keys(suspects)) {
		if s := suspects[file]; t.expects(file) && view.Checkpoint.Version < s.remover {
			return s.refusal()
		}
	}
	return nil
}

// checkStrayRemoves looks up the suspects in a new snapshot, which has the newest checkpoint. Usually there are none.
func (c *Committer) checkStrayRemoves(ctx context.Context, t *candidate) error {
	views := []ledger.Basis{c.ledger.Basis(), t.txn.basis()} // the transaction may come from another Log
	suspects := map[dataFile]suspect{}
	for _, view := range views {
		maps.Copy(suspects, t.suspects(view))
	}
	if len(suspects) == 0 {
		return nil
	}
	version := t.txn.ReadVersion
	live, stray, err := c.lookUpSuspects(ctx, version, suspects)
	if err != nil {
		return errtext.Errorf("conflict: not committed: looking up the removed files of version %d: %w", version, err)
	}
	for _, file := range slices.Sorted(maps.Keys(suspects)) {
		s := suspects[file]
		switch {
		case stray[file]:
			return s.refusal()
		case live[file]:
			for _, view := range views {
				view.Settle(hashOfDataFile(s.path), version)
			}
		case t.expects(file): // the checkpoint has come since the file was selected, or the index has yet to use it
			for _, view := range views {
				view.Contradict(version)
			}
			return contradictedError(t.txn)
		}
	}
	return nil
}

// lookUpSuspects returns the suspects that a version has, and those among them that no checkpoint has confirmed.
func (c *Committer) lookUpSuspects(
	ctx context.Context, version int64, suspects map[dataFile]suspect,
) (live, stray map[dataFile]bool, _ error) {
	s, err := c.checker.snapshotAt(ctx, version)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	removers, err := removalOps.Removers(s, ctx)
	if err != nil {
		return nil, nil, err
	}
	adds, err := fileindex.ScanNamed(ctx, s, c.checker.colstats(), func(path string) bool {
		_, wanted := suspects[dataFileOf(path)]
		return wanted
	})
	for _, add := range adds {
		_, removed := removers[action.CanonicalPath(add.Path)]
		put(&live, dataFileOf(add.Path), true)
		put(&stray, dataFileOf(add.Path), removed)
	}
	return live, stray, err
}
