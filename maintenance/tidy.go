package maintenance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// strayAge is the least age at which a file is deleted that no commit names. Another engine may need hours before it
// commits its files, and a short retention is meant for old versions.
const strayAge = 7 * day

// TidyOptions control [Tidy]. The zero value works.
type TidyOptions struct {
	// These are as in [FilesOptions].
	InUse   func() []action.Action
	Reading func() (version int64, ok bool)
	Writing func() (since time.Time, ok bool)
	Now     time.Time

	Logger *slog.Logger // is told what was deleted; may be nil
}

// Tidied describes a call of [Tidy].
type Tidied struct {
	Files, Bytes int64         // deleted, from the log and from the data
	Wait         time.Duration // until the next round
	Log          CleanedLog    // the part that was deleted from the log, with the Findings of the whole call
	Findings
}

// Tidy deletes what has expired in a table with the property deltaskip.autoVacuum. Writers call it after their commits.
// It does a round of work several times within the table's retention, and at least hourly, for all callers together:
//
//   - It deletes the data files, deletion vectors and change data that no version needs which was the newest within
//     delta.deletedFileRetentionDuration, or within the last hour. It finds them in the commits that removed them.
//   - Among the versions before these, it keeps one checkpoint and one checksum file for each hour or round.
//   - It cleans the log as [CleanLog] does, but doesn't wait for the end of a day.
//   - Once a day, if the store is a [logstore.Walker], it deletes the files of [FindUnused] that are over a week old,
//     except for the foreign ones. Only this step deletes files that were never committed.
//
// If a checkpoint lacks a file that the expired commits have added and not removed, Tidy keeps the file and these
// commits, and warns in every round.
//
// If the store refuses a file or a folder, the round does the rest of its work, and then returns an error. A refused
// data file is tried again for an hour, and at least in the next round. Then it is left to searches of the folder.
//
// Like VACUUM, it knows nothing of shallow clones of the table. After an error or a crash, the next round goes on.
func Tidy(ctx context.Context, log *deltalog.Log, o TidyOptions) (*Tidied, error) {
	log = log.Uncached() // a deletion relies on what the store has
	head, err := log.Head(ctx)
	if err != nil {
		return nil, err
	}
	ctx, end := labels.Begin(ctx, labels.Cleanup, log.SharedState().Label.Name(), head.Metadata)
	defer end()
	if o.Logger != nil {
		o.Logger = labels.Logger(o.Logger, labels.Name(ctx), head.Metadata)
	}
	r, err := newRound(log, head, o)
	if err != nil {
		return nil, err
	}
	err = r.run(ctx)
	done := &Tidied{Files: r.dataFiles + r.cleaned.Files, Bytes: r.dataBytes + r.cleaned.Bytes}
	done.Wait, done.Log = r.wait, r.cleaned
	done.Findings = r.found
	done.Log.Findings = r.found
	if o.Logger != nil && r.cleaned.Files > 0 {
		o.Logger.Info("deltaskip: deleted expired files of the log ("+property.AutoVacuum+")",
			"files", r.cleaned.Files, "bytes", r.cleaned.Bytes)
	}
	// A change of the table, or a clean-up by another process, is no failure. It leaves the rest to the next round.
	if errors.Is(err, errOutdated) || isCleanedUp(err) {
		err = nil
	}
	if err := r.refused.after(err); err != nil {
		return done, fmt.Errorf("deleting expired files: %w", err)
	}
	return done, nil
}

// A round is one call of Tidy.
type round struct {
	log   *deltalog.Log
	store logstore.Store
	head  *deltalog.Head

	caller FilesOptions
	logger *slog.Logger

	now                   time.Time
	logCutoff, fileCutoff time.Time // the versions that were the newest at these times are the oldest to keep
	wait                  time.Duration
	cleaned               CleanedLog
	dataFiles, dataBytes  int64 // deleted
	found                 Findings
	refused               refusals
	hint                  hintReading
	lostFiles             bool // a checkpoint lacks files, which a search of the folder would take for strays
	skippedCommit         bool // a refused commit may have shown that

	oldest int64 // the oldest version whose files are kept; -1 if the log doesn't reach back to fileCutoff
	tidied int64 // the version of the mark

	markFile *markFile // nil if the store refuses all marks
	last     time.Time // of the previous round
}

func newRound(log *deltalog.Log, head *deltalog.Head, o TidyOptions) (*round, error) {
	if err := checkCleanable(head.Protocol, head.Metadata); err != nil {
		return nil, err
	}
	if !head.Metadata.Enabled(property.AutoVacuum) {
		return nil, fmt.Errorf("table property %s is not true: use FindUnused", property.AutoVacuum)
	}
	logKept, invalidLog := property.LogKept(head.Metadata.Configuration)
	kept, invalidFiles := filesKept(head.Metadata)
	if err := errors.Join(invalidLog, invalidFiles); err != nil {
		return nil, err
	}
	now := clock(o.Now)
	if committed := head.Entry.ModTime; committed.Before(now) { // this machine's clock may be ahead of the store's
		now = committed
	}
	return &round{
		log: log, store: log.Guarded(), head: head, now: now, wait: upkeep.TidyEvery(logKept, kept),
		caller: FilesOptions{InUse: o.InUse, Reading: o.Reading, Writing: o.Writing, Now: o.Now}, logger: o.Logger,
		logCutoff: now.Add(-max(logKept, minAge)), fileCutoff: now.Add(-kept),
	}, nil
}

func (r *round) run(ctx context.Context) error {
	if due, err := r.begin(ctx); !due {
		return err
	}
	unfinished := r.deleteExpired(ctx)
	if err := r.refused.tolerate(unfinished); err != nil {
		return err
	}
	stopped := r.cleanLog(ctx)
	if stopped != nil && !refusal.Is(stopped) && !errors.Is(stopped, errMisleadingGap) {
		return stopped
	}
	_, walks := r.store.(logstore.Walker)
	mayHaveLostFiles := r.lostFiles || r.skippedCommit || unfinished != nil
	if !walks || mayHaveLostFiles || r.last.Truncate(day).Equal(r.now.Truncate(day)) {
		return stopped
	}
	return errors.Join(stopped, r.deleteStrays(ctx))
}

func (r *round) cleaner(cutoff time.Time) *logCleaner {
	return &logCleaner{
		store: r.store, log: r.log, head: r.head, now: r.now, cutoff: cutoff, upTo: r.head.Version,
		done: &r.cleaned, found: &r.found, refused: &r.refused, hint: &r.hint,
	}
}

func (r *round) cleanLog(ctx context.Context) error {
	if !cleansLog(r.head.Metadata) {
		return nil
	}
	c := r.cleaner(r.logCutoff)
	c.upTo = r.caller.keeping(r.tidied) // later commits name files that have yet to be deleted
	return c.clean(ctx)
}

// deleteExpired deletes what only the versions before the last expired checkpoint need.
func (r *round) deleteExpired(ctx context.Context) error {
	files := r.cleaner(r.fileCutoff)
	files.from = r.tidied
	retained, err := files.newestAtCutoff(ctx, r.head.Metadata)
	if err != nil {
		return err
	}
	r.oldest = r.caller.keeping(retained)
	if r.oldest <= r.tidied {
		return nil
	}
	s, err := listSpan(ctx, files, r.oldest)
	if err != nil {
		return err
	}
	v, err := newVacuum(ctx, r, s)
	if v == nil {
		return err
	}
	if err := v.run(ctx); err != nil || r.lostFiles {
		return err
	}
	reached := v.progress(v.base)
	consistent := !errors.Is(r.found.Warning, ErrInconsistent)
	if cleansLog(r.head.Metadata) && consistent { // an earlier checksum file may explain a wrong one
		if err := r.refused.tolerate(r.thin(ctx, files, s, v.base)); err != nil {
			return err
		}
	}
	if err := r.mark(ctx, reached); err != nil || r.markFile != ownMark {
		return err
	}
	return r.refused.tolerate(sparksMark.write(ctx, r.store, r.tidied))
}

// deleteStrays searches the folder for the table's own files that the commits don't lead to: those of writers that
// failed, and those whose commits another engine has cleaned up.
func (r *round) deleteStrays(ctx context.Context) error {
	g, err := newGarbage(ctx, r.log, &r.head.Version, r.now, r.caller, &r.found)
	if err != nil {
		return err
	}
	g.logger = r.logger
	g.daily = true
	u := &Unused{garbage: g}
	if err := u.search(ctx, r.oldest); err != nil {
		return err
	}
	u.SpareForeign() // before the trace, which would read the expired commits for them every day
	u.spare(func(e logstore.Entry) bool { return r.now.Sub(e.ModTime) < strayAge })
	const vectors = false // the rounds follow them in the expired commits
	if err := u.trace(ctx, vectors); err != nil {
		return err
	}
	return r.deleteData(ctx, g, u.Files)
}

func (r *round) deleteData(ctx context.Context, g *garbage, files []logstore.Entry) error {
	n, bytes, err := g.delete(ctx, files, &r.refused)
	r.dataFiles += n
	r.dataBytes += bytes
	return err
}
