package maintenance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/labels"
	"github.com/deltaskip/deltaskip/internal/engine/upkeep"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// markName is a file with the version up to which removed files have been deleted. Its time is that of the last
	// round. It only saves work: if it is wrong, files are looked at twice, or are left to the search of the folder.
	markName = deltalog.Dir + "/_deltaskip/tidied"
	// strayAge is the least age at which a file is deleted that no commit names. Another engine may need hours before
	// it commits its files, and a short retention is meant for old versions.
	strayAge = 7 * day
)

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
// Like VACUUM, it knows nothing of shallow clones of the table. After an error or a crash, the next round goes on.
func Tidy(ctx context.Context, log *deltalog.Log, o TidyOptions) (*Tidied, error) {
	head, err := log.Head(ctx)
	if err != nil {
		return nil, errtext.Errorf("maintenance: %w", err)
	}
	ctx, end := labels.Begin(ctx, labels.Cleanup, labels.Of(log).Name(), head.Metadata)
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
	if err != nil && !errors.Is(err, errOutdated) && !isCleanedUp(err) {
		return done, errtext.Errorf("maintenance: deleting expired files: %w", err)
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
	lostFiles             bool // a checkpoint lacks files, which a search of the folder would take for strays

	oldest int64 // the oldest version whose files are kept; -1 if the log doesn't reach back to fileCutoff
	tidied int64 // the version of the mark
}

func newRound(log *deltalog.Log, head *deltalog.Head, o TidyOptions) (*round, error) {
	if err := checkCleanable(head.Protocol, head.Metadata); err != nil {
		return nil, err
	}
	if !head.Metadata.Enabled(property.AutoVacuum) {
		return nil, fmt.Errorf("maintenance: table property %s is not true: use FindUnused", property.AutoVacuum)
	}
	logKept, invalidLog := property.LogKept(head.Metadata.Configuration)
	kept, invalidFiles := filesKept(head.Metadata)
	if err := errors.Join(invalidLog, invalidFiles); err != nil {
		return nil, errtext.Errorf("maintenance: %w", err)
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
	last, err := r.readMark(ctx)
	if err != nil {
		return err
	}
	if since := r.now.Sub(last); since.Abs() < r.wait {
		r.wait -= max(since, 0)
		return nil
	}
	if err := r.mark(ctx, r.tidied); err != nil { // so that other writers leave this round alone
		return err
	}
	files := r.cleaner(r.fileCutoff)
	files.from = r.tidied
	if r.oldest, err = files.newestAtCutoff(ctx, r.head.Metadata); err != nil {
		return err
	}
	r.oldest = r.caller.keeping(r.oldest)
	if err := r.deleteExpired(ctx, files); err != nil {
		return err
	}
	if cleansLog(r.head.Metadata) {
		log := r.cleaner(r.logCutoff)
		log.upTo = r.caller.keeping(r.tidied) // later commits name files that have yet to be deleted
		if err := log.clean(ctx, r.log, r.head); err != nil {
			return err
		}
	}
	_, walks := r.store.(logstore.Walker)
	if walks && !r.lostFiles && !last.Truncate(day).Equal(r.now.Truncate(day)) {
		return r.deleteStrays(ctx)
	}
	return nil
}

func (r *round) cleaner(cutoff time.Time) *logCleaner {
	return &logCleaner{
		store: r.store, now: r.now, cutoff: cutoff, done: &r.cleaned, found: &r.found, upTo: r.head.Version,
	}
}

// readMark sets r.tidied, and returns the time of the last round. A mark that makes no sense counts as missing.
func (r *round) readMark(ctx context.Context) (time.Time, error) {
	const limit = 32
	text, entry, err := r.store.Get(ctx, markName, limit)
	if errors.Is(err, logstore.ErrNotFound) || errors.Is(err, logstore.ErrTooLarge) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, err
	}
	version, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || version < 0 || version > r.head.Version {
		return time.Time{}, nil
	}
	r.tidied = version
	return entry.ModTime, nil
}

func (r *round) mark(ctx context.Context, version int64) error {
	r.tidied = version
	return r.store.Put(ctx, markName, strconv.AppendInt(nil, version, 10))
}

// deleteExpired deletes what only the versions before the last expired checkpoint need.
func (r *round) deleteExpired(ctx context.Context, files *logCleaner) error {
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
	if cleansLog(r.head.Metadata) && r.found.Warning == nil { // an earlier checksum file may explain a wrong one
		if err := r.thin(ctx, files, s, v.base); err != nil {
			return err
		}
	}
	if err := r.mark(ctx, v.base); err != nil {
		return err
	}
	return r.markForSpark(ctx)
}

// markForSpark tells Spark's VACUUM LITE up to which version removed files have been deleted. It refuses a table whose
// log has been cleaned beyond that version.
func (r *round) markForSpark(ctx context.Context) error {
	const (
		name   = deltalog.Dir + "/_last_vacuum_info"
		format = `{"latestCommitVersionOutsideOfRetentionWindow":%d}` + "\n"
	)
	dropHadoopChecksum(ctx, r.store, name)
	return r.store.Put(ctx, name, fmt.Appendf(nil, format, r.tidied))
}

// deleteStrays searches the folder for the table's own files that the commits don't lead to: those of writers that
// failed, and those whose commits another engine has cleaned up.
func (r *round) deleteStrays(ctx context.Context) error {
	g, err := newGarbage(ctx, r.log, &r.head.Version, r.now, r.caller, &r.found)
	if err != nil {
		return err
	}
	g.logger = r.logger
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
	n, bytes, err := g.delete(ctx, files)
	r.dataFiles += n
	r.dataBytes += bytes
	return err
}
