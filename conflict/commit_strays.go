package conflict

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/logstore"
)

// A stray is a commit that was written just after its table was dropped: see commit_confirm.go. As long as it is there,
// nobody can read the log, or create a table in it. So the committer remembers each write until a later confirmation
// has passed, and examines these writes whenever it finds that the log has changed.

// An ownWrite is a commit that this committer may have written.
type ownWrite struct {
	version   int64
	txnID     string
	confirmed *confirmation // that it relied on
	after     int64         // the number of the last confirmation that had begun when the write ended
}

// wrote records a write that has ended, and may have taken effect. If the log was found to have changed while the write
// was in flight, wrote returns it instead. confirmed may be nil.
func (k *confirmer) wrote(confirmed *confirmation, version int64, txnID string) (doubted []ownWrite) {
	if confirmed == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.wroteAt = k.c.now()
	w := ownWrite{version: version, txnID: txnID, confirmed: confirmed, after: k.newest.number}
	if k.passed == nil || confirmed.history != k.c.tail.history() {
		return []ownWrite{w}
	}
	k.unconfirmed = append(k.unconfirmed, w)
	return nil
}

// doubtAll withdraws the last confirmation, and returns the writes that no later one has followed.
func (k *confirmer) doubtAll() (doubted []ownWrite) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.passed = nil
	doubted = k.unconfirmed
	k.unconfirmed = nil
	return doubted
}

// restarted is called when the log doesn't continue the known versions. The caller holds the tail's mutex.
func (k *confirmer) restarted() {
	k.running.Go(func() { k.c.deleteStrays(k.life, k.doubtAll()) })
}

// deleteStrays deletes the writes that are strays. It reports whether it has found one.
func (c *Committer) deleteStrays(ctx context.Context, writes []ownWrite) bool {
	if len(writes) == 0 {
		return false
	}
	var found atomic.Bool // the cleanup may outlast this call
	cleanup.Run(ctx, func(ctx context.Context) {
		for _, w := range writes {
			before := w.confirmed.newest
			if err := c.log.CheckWritable(ctx, before); !errors.Is(err, deltalog.ErrReplaced) {
				continue // a drop deletes all commits from before the write
			}
			if c.isCutOff(ctx, w.version, before.Metadata.ID) {
				found.Store(true)
				c.deleteOwnCommit(ctx, w.version, w.txnID)
			}
			if c.isFree(ctx, w.version) { // the new table would take the checksum file for its own at that version
				_ = c.log.Guarded().Delete(ctx, strings.TrimSuffix(deltalog.CommitName(w.version), "json")+"crc")
			}
		}
	})
	return found.Load()
}

// isCutOff reports whether a version follows a gap in the log, and the versions before that gap are not those of its
// table. A table that has only lost some commits can be repaired from a backup, and then needs the later ones.
func (c *Committer) isCutOff(ctx context.Context, version int64, table string) bool {
	_, err := c.log.Head(ctx)
	gap, ok := errors.AsType[*deltalog.GapError](err)
	if !ok || gap.CleanedUp {
		return false
	}
	missing := gap.Missing[0].First
	if missing >= version || !c.isFree(ctx, missing) { // a listing that races with new commits can show a false gap
		return false
	}
	if missing == 0 {
		return true
	}
	last, err := c.log.HeadAt(ctx, missing-1)
	return err == nil && last.Metadata.ID != table
}

// isFree reports whether the store certainly has no commit of a version.
func (c *Committer) isFree(ctx context.Context, version int64) bool {
	_, err := c.log.Commit(ctx, version)
	return errors.Is(err, logstore.ErrNotFound)
}

// deleteOwnCommit deletes the commit of a version if it has a transaction. Another commit under that name may be a part
// of a new table.
func (c *Committer) deleteOwnCommit(ctx context.Context, version int64, txnID string) {
	if commit, err := c.log.Commit(ctx, version); err == nil && Holds(commit, txnID) {
		_ = c.log.Guarded().Delete(ctx, deltalog.CommitName(version))
	}
}
