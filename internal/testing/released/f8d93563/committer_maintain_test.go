package released

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

// A maintainer writes the checkpoints and checksum files of one table, and cleans its log. The zero value works.
type maintainer struct {
	schedule   maintenance.Schedule
	background sync.WaitGroup
	version    atomic.Int64 // of the last call
	cleanedOn  atomic.Value // the day of the last cleanup
}

// after maintains the log in the background, after a commit. A failure affects no commit, and the work is done again
// after a later one. An error that matches deltalog.ErrMismatch needs a person, so alert on these messages.
func (m *maintainer) after(log *deltalog.Log, metadata *action.Metadata, version int64) {
	if m.version.Swap(version) == version { // one call is enough for all members of a version
		return
	}
	m.background.Go(func() {
		if err := m.maintain(context.Background(), log, metadata, version); err != nil {
			slog.Error("maintenance of the log", "version", version, "error", err)
		}
	})
}

// maintain returns a failure, or the warning that files of the log disagree.
func (m *maintainer) maintain(ctx context.Context, log *deltalog.Log, metadata *action.Metadata, version int64) error {
	written, err := m.schedule.After(ctx, log, metadata, version)
	if written == nil || err != nil {
		return err
	}
	today := time.Now().UTC().Format(time.DateOnly)
	if m.cleanedOn.Swap(today) == today { // only whole days expire
		return written.Warning
	}
	cleaned, err := maintenance.CleanLog(ctx, log, maintenance.LogOptions{})
	if err != nil {
		return errors.Join(written.Warning, err)
	}
	return errors.Join(written.Warning, cleaned.Warning)
}

func (m *maintainer) wait() { m.background.Wait() }
