package conflict

import (
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// In a local folder, a commit is visible before its writer has synced the folder. That writer may be another process's
// collector, which can die in between. So a committer that finds its transaction in the log syncs the folder itself.

// A folderSync is the result of syncing the log's folder after a commit became visible.
type folderSync struct {
	txnID string // of the commit
	err   error
}

// noteSync keeps the result of a write or a sync for the members of a commit, if it shows whether the commit is
// durable. A failed sync isn't repeated for them: the system may have dropped what it couldn't write, and would then
// succeed.
func (s *sharing) noteSync(txnID string, err error) {
	if err == nil || errors.Is(err, logstore.ErrNotDurable) {
		s.lastSync.Store(&folderSync{txnID, err})
	}
}

// makeDurable returns when a commit that was found in the log survives a power cut.
func (c *Committer) makeDurable(ctx context.Context, commit *deltalog.Commit) error {
	txnID := commit.Info.TxnID()
	if last := c.sharing.lastSync.Load(); last != nil && txnID != "" && last.txnID == txnID {
		return last.err
	}
	err := c.syncLog(ctx)
	c.sharing.noteSync(txnID, err)
	return err
}

// syncLog syncs the log's folder. That takes no request in an object store.
func (c *Committer) syncLog(ctx context.Context) (err error) {
	defer host.Recover(&err)
	err = storekind.SyncFolder(ctx, c.log.Guarded(), deltalog.Dir)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w: %w", logstore.ErrNotDurable, err)
}
