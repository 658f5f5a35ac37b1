package base

import (
	"bufio"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/maintenance"
)

// UpkeepJSON says what a command did to the log after its commits.
type UpkeepJSON struct {
	Checkpoint *int64   `json:"checkpoint,omitempty"` // the version that got one
	CleanedLog *LogJSON `json:"cleanedLog,omitempty"` // nil if no file was deleted
	// Vacuumed counts the data files that deltaskip.autoVacuum has deleted; nil if there are none.
	Vacuumed *VacuumJSON `json:"vacuumed,omitempty"`
}

// VacuumJSON counts deleted data files.
type VacuumJSON struct {
	Files int64 `json:"files"`
	Bytes int64 `json:"bytes"`
}

// Upkeep writes a checkpoint and deletes expired files, as every writer does if one of its versions is due for that.
// The commits are done, so an error is only a warning. For a table in a catalog, the library writes the checkpoint once
// the commit is published, and the catalog cleans the log.
func (a *App) Upkeep(ctx context.Context, t *Writable, first, last int64) UpkeepJSON {
	done, due := a.CheckpointIfDue(ctx, t, first, last)
	if due {
		a.CleanUp(ctx, t, &done)
	}
	return done
}

// CheckpointIfDue is the first half of [App.Upkeep]. It reports whether the second half is due.
func (a *App) CheckpointIfDue(ctx context.Context, t *Writable, first, last int64) (done UpkeepJSON, due bool) {
	for last >= first && !maintenance.Due(t.Head().Metadata, last) {
		last--
	}
	zone, err := a.Location()
	if last < first || err != nil || InCatalog(t.Name) {
		return done, false
	}
	if !upkeep.ReadLast(ctx, t.Log).Due(ctx, t.Log, t.Head().Metadata, last, time.Now()) {
		return done, false
	}
	o := maintenance.CheckpointOptions{Version: &last, Zone: a.Writers(zone), Automatic: true}
	written, err := a.Checkpoint(ctx, t.Log, o)
	if err != nil {
		a.Warn(fmt.Errorf("the change is committed, but version %d got no checkpoint: %w", last, err))
		return done, false
	}
	a.Warn(written.Warning)
	if !written.Existed {
		done.Checkpoint = &last
	}
	return done, true
}

// CleanUp is the second half of [App.Upkeep]. It deletes expired files, and notes them in done.
func (a *App) CleanUp(ctx context.Context, t *Writable, done *UpkeepJSON) {
	if t.Head().Metadata.Enabled(property.AutoVacuum) {
		if err := a.tidy(ctx, t, done); err != nil {
			a.Warn(fmt.Errorf("the change is committed, but the automatic vacuum failed: %w", err))
		}
		return
	}
	var err error
	if done.CleanedLog, err = a.cleanLog(ctx, t); err != nil {
		a.Warn(fmt.Errorf("the change is committed, but cleaning the log failed: %w", err))
	}
}

// tidy does a round of the automatic vacuum if one is due, and notes what it has deleted, also after an error.
func (a *App) tidy(ctx context.Context, t *Writable, done *UpkeepJSON) error {
	tidied, err := maintenance.Tidy(ctx, t.Log, maintenance.TidyOptions{})
	if tidied == nil {
		return err
	}
	a.Warn(tidied.Warning)
	if tidied.Log.Files > 0 {
		done.CleanedLog = NewLogJSON(&tidied.Log)
	}
	if files := tidied.Files - tidied.Log.Files; files > 0 {
		done.Vacuumed = &VacuumJSON{Files: files, Bytes: tidied.Bytes - tidied.Log.Bytes}
	}
	return err
}

// Checkpoint is [maintenance.Checkpoint] with a progress bar. It announces a large checkpoint, also without a terminal.
func (a *App) Checkpoint(
	ctx context.Context, log *deltalog.Log, o maintenance.CheckpointOptions,
) (*maintenance.Written, error) {
	last := upkeep.ReadLast(ctx, log)
	if last.Large() {
		head, err := log.Head(ctx)
		if err != nil {
			return nil, err
		}
		if head.Version > last.Version {
			a.Note(fmt.Sprintf("Now %s. Interrupting this does no harm.", last.Notice(head.Metadata)))
		}
	}
	o.Progress = new(atomic.Int64)
	defer a.showCount("actions in the checkpoint", o.Progress)()
	return maintenance.Checkpoint(ctx, log, o)
}

// cleanLog deletes the expired files of the log, right after a commit. It returns nil if there are none.
func (a *App) cleanLog(ctx context.Context, t *Writable) (*LogJSON, error) {
	head, err := t.Log.Head(ctx)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	if committed := head.Entry.ModTime; committed.Before(now) { // this machine's clock may be ahead of the store's
		now = committed
	}
	cleaned, err := maintenance.CleanLog(ctx, t.Log, maintenance.LogOptions{Now: now})
	if cleaned != nil {
		a.Warn(cleaned.Warning)
	}
	if cleaned == nil || cleaned.Files == 0 {
		return nil, err
	}
	return NewLogJSON(cleaned), err
}

func (u *UpkeepJSON) Print(w *bufio.Writer) {
	if u.Checkpoint != nil {
		fmt.Fprintf(w, "Also wrote a checkpoint of version %d.\n", *u.Checkpoint)
	}
	if v := u.Vacuumed; v != nil {
		fmt.Fprintf(w, "Also deleted %s (%s).\n", Count(v.Files, "unused data file"), property.AutoVacuum)
	}
	l := u.CleanedLog
	if l == nil {
		return
	}
	text := fmt.Sprintf("Also deleted %s of the log (delta.logRetentionDuration).", Count(l.Files, "expired file"))
	if l.Oldest > 0 { // otherwise only spare files went
		text += fmt.Sprintf(" It now begins at version %d.", l.Oldest)
	}
	Wrap(w, 0, 0, text)
}

type LogJSON struct {
	Disabled bool  `json:"disabled"`
	Oldest   int64 `json:"oldest"`
	Files    int64 `json:"files"`
	Bytes    int64 `json:"bytes"`
}

// NewLogJSON describes a clean-up.
func NewLogJSON(c *maintenance.CleanedLog) *LogJSON {
	return &LogJSON{Disabled: c.Disabled, Oldest: c.Oldest, Files: c.Files, Bytes: c.Bytes}
}
