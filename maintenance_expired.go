package deltaskip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	// restoreTime is how long the files of a version must have left for it to be restored. It covers the commit, and
	// the difference between clocks.
	restoreTime = 10 * time.Minute
	// tidyPause follows an error, such as a missing permission to delete, which would come back each time.
	tidyPause = time.Hour
)

// UnusedFiles finds the files in the table's directory that no version needs any more. Delete them with
// [maintenance.Unused.Delete]. Unlike VACUUM, it spares files that may belong to something else, such as exports. It
// also spares the files that calls of this table are reading or writing, and those of commits whose outcome is unknown.
func (t *Table) UnusedFiles(ctx context.Context) (_ *maintenance.Unused, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	s := t.state
	return maintenance.FindUnused(ctx, t.log, maintenance.FilesOptions{
		Now: s.Now(), InUse: s.Pending.InUse, Reading: s.Readers.Oldest, Writing: s.Readers.Writing,
	})
}

// deleteExpired deletes what the table's properties allow, if it is time for that.
func (t *Table) deleteExpired(ctx context.Context) (err error) {
	switch {
	case t.arbiter != nil: // a catalog does this itself
	case t.Head().Metadata.Enabled(property.AutoVacuum):
		err = t.tidy(ctx)
	default:
		err = t.cleanLog(ctx)
	}
	return err
}

func (t *Table) tidy(ctx context.Context) error {
	u, now := &t.upkeep, t.state.Now()
	if now.Before(u.tidyAt) {
		return nil
	}
	s := t.state
	done, err := maintenance.Tidy(ctx, u.log, maintenance.TidyOptions{
		Now: now, InUse: s.Pending.InUse, Reading: s.Readers.Oldest, Writing: s.Readers.Writing,
		Logger: cmp.Or(t.o.Logger, slog.Default()), // Tidy adds the table's name
	})
	if done != nil {
		s.Report(done.Warning)
	}
	if err != nil {
		u.tidyAt = now.Add(tidyPause)
		return err
	}
	u.tidyAt = now.Add(done.Wait)
	return nil
}

// cleanLog cleans the log once a day, since only whole days expire. The newest commit was made just now. So if this
// machine's clock is ahead of the store's, the time of that commit is the right one.
func (t *Table) cleanLog(ctx context.Context) error {
	u, now := &t.upkeep, t.state.Now()
	today := now.Unix() / 86400
	if today == u.cleaned {
		return nil
	}
	u.cleaned = today // also after an error
	head, err := u.log.Head(ctx)
	if err != nil {
		return err
	}
	if committed := head.Entry.ModTime; committed.Before(now) {
		now = committed
	}
	o := maintenance.LogOptions{Now: now}
	if version, ok := t.state.Readers.Oldest(); ok {
		o.Keep = &version
	}
	done, err := maintenance.CleanLog(ctx, u.log, o)
	if done != nil {
		t.state.Report(done.Warning)
	}
	return err
}

// beginReading keeps this process from deleting the files of a query's version.
func (t *Table) beginReading(q Query) *live.Reading {
	switch {
	case q.Version != nil:
		return t.state.Readers.Begin(*q.Version)
	case !q.Time.IsZero():
		return t.state.Readers.Begin(0) // the version isn't known yet
	}
	return t.state.Readers.Begin(t.Head().Version)
}

// beginCall keeps this process from deleting what a change reads and writes before it reaches the table's queue.
func (t *Table) beginCall() *live.Reading { return t.state.Readers.BeginCall(t.Head().Version) }

// checkRetained refuses to bring back files of a version that a writer may be about to delete. That the files exist
// now proves nothing, because writers of earlier releases post no notice of what they are deleting.
func (t *Table) checkRetained(ctx context.Context, m *action.Metadata, version int64) error {
	if !m.Enabled(property.AutoVacuum) {
		return nil
	}
	kept, err := property.FilesKept(m.Configuration)
	if err != nil {
		return err
	}
	var replaced time.Time // zero if the commit has expired
	switch next, err := t.log.Commit(ctx, version+1); {
	case err == nil:
		replaced = time.UnixMilli(min(next.Timestamp(), next.Entry.ModTime.UnixMilli()))
	case !errors.Is(err, logstore.ErrNotFound):
		return err
	}
	if t.state.Now().Add(restoreTime).Before(replaced.Add(kept)) {
		return nil
	}
	return fmt.Errorf("%w, or may be deleted at any moment (%s): choose a later version, or first set %s to false",
		ErrFilesGone, property.FileRetention, property.AutoVacuum)
}
