package conflict

import (
	"context"
	"maps"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/engine/fileindex"
)

// This file has the committer's side of rules_stray.go.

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
	var doubted []suspect
	for file, s := range suspects {
		switch {
		case stray[file]:
			doubted = append(doubted, s)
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
	return strayRefusal(doubted)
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
