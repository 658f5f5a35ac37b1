package conflict

import (
	"context"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
)

// This file keeps a committer from writing what depends on a view that the log contradicts: see package ledger.

// noteWriter tells the ledger of a new version, unless this committer has written it. info may be nil.
func (c *Committer) noteWriter(txnID string, info *action.CommitInfo) {
	if own := c.writing.Load(); own == nil || *own != txnID {
		c.ledger.SeeWriter(info)
	}
}

// refuseContradicted answers the members whose reads or checks no longer hold, and reports whether any are left.
// While an earlier write may still take effect, it can't refuse any.
func (g *commitGroup) refuseContradicted(ctx context.Context) (left bool) {
	if g.state != idle {
		return true
	}
	for err := g.compareSpellings(ctx); err != nil; err = g.compareSpellings(ctx) {
		if temporary(err) {
			err = g.backOff(ctx, err)
		}
		if err != nil {
			g.failAll(err)
			return false
		}
	}
	for _, m := range slices.Clone(g.members) {
		t := m.candidate
		if t.txn.Basis().Contradicted(t.txn.ReadVersion) || m.basis.Contradicted(t.next-1) {
			m.err = contradictedError(t.txn)
			g.answer(m)
		}
	}
	return len(g.members) > 0
}

// compareSpellings records a contradiction if a checkpoint has respelled a file that a member changes. The member's
// remove would leave that file in the table. It scans the paths only after a checkpoint of an old delta-rs.
func (g *commitGroup) compareSpellings(ctx context.Context) error {
	doubted := slices.DeleteFunc(slices.Clone(g.members), func(m *member) bool { return len(m.fragilePaths()) == 0 })
	if len(doubted) == 0 {
		return nil
	}
	foreign, err := g.c.log.Respelling(ctx, oldestCheckpoint(doubted))
	if err != nil {
		return fmt.Errorf("not committed: looking for a new checkpoint: %w", err)
	}
	doubted = slices.DeleteFunc(doubted, func(m *member) bool { return m.heeds(foreign) })
	version := foreign.Version
	var wanted map[dataFile]bool
	for _, m := range doubted {
		version = max(version, m.candidate.next-1)
		for _, path := range m.fragilePaths() {
			put(&wanted, dataFileOf(path), true)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	live, err := g.c.checker.live(ctx, version, wanted)
	if err != nil {
		return fmt.Errorf("not committed: looking up the paths of version %d: %w", version, err)
	}
	isRespelled := func(path string) bool { return len(live[dataFileOf(path)]) > 0 && !live.has(path) }
	for _, m := range doubted {
		m.compared = foreign
		if slices.ContainsFunc(m.fragilePaths(), isRespelled) {
			txn := m.candidate.txn
			m.basis.Contradict(txn.ReadVersion)
			txn.Basis().Contradict(txn.ReadVersion) // its index may have another Log
		}
	}
	return nil
}

// heeds reports whether the member's paths are known to be spelled as in a checkpoint.
func (m *member) heeds(c ledger.Checkpoint) bool {
	return c == m.compared || !c.Supersedes(m.knownCheckpoint())
}

// oldestCheckpoint returns a checkpoint from which a search covers all members.
func oldestCheckpoint(members []*member) ledger.Checkpoint {
	oldest := members[0].knownCheckpoint()
	for _, m := range members {
		switch known := m.knownCheckpoint(); {
		case known.Version < oldest.Version:
			oldest = known
		case known.Version == oldest.Version && known != oldest: // either may have replaced the other
			oldest = ledger.Checkpoint{Version: known.Version}
		}
	}
	return oldest
}

// knownCheckpoint returns the newest checkpoint that the member's paths take into account.
func (m *member) knownCheckpoint() ledger.Checkpoint {
	txn := m.candidate.txn
	known := m.basis.Checkpoint // paths that no selection has returned were looked up when the member was prepared
	if txn.head != nil && txn.hasSelection() {
		known = txn.Basis().Checkpoint
	}
	return known.UpTo(txn.ReadVersion)
}

// fragilePaths returns the paths of existing files in the member's actions that a checkpoint may respell.
func (m *member) fragilePaths() (paths []string) {
	for _, a := range m.candidate.actions {
		switch a := a.(type) {
		case *action.Remove:
			if ledger.MayBeRespelled(a.Path) {
				paths = append(paths, a.Path)
			}
		case *action.Add: // it may give an existing file other statistics or row ids
			if !a.DataChange && ledger.MayBeRespelled(a.Path) {
				paths = append(paths, a.Path)
			}
		}
	}
	return paths
}
