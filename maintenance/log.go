package maintenance

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// minAge is the age up to which nothing in the log is deleted. Committers rely on commits of the last minute, and
	// readers on checkpoints that they have opened.
	minAge = time.Hour
	// deletedTogether is how many file names are held in memory.
	deletedTogether = 1 << 13
)

// LogOptions control [CleanLog]. The zero value works.
type LogOptions struct {
	DryRun bool      // only count the files
	Now    time.Time // zero means the current time
	// Keep is a version that the caller is reading. It stays with all later ones, even if it has expired.
	Keep *int64
}

// A CleanedLog describes a clean-up.
type CleanedLog struct {
	Disabled bool  // the table property delta.enableExpiredLogCleanup is false, so nothing was deleted
	Oldest   int64 // the log was cleaned up to this version; 0 if nothing has expired
	Files    int64 // deleted
	Bytes    int64
	Findings
}

// CleanLog deletes the files of the log that no version needs which was the newest within delta.logRetentionDuration
// (30 days if it isn't set). Like Delta, it counts whole days in UTC. It keeps the newest checkpoint at or before the
// oldest of these versions, and everything since. It first reads that checkpoint to its end, and compares it with a
// checksum file: see [deltalog.Log.CompareCheckpoint]. If that file expires, the checkpoint gets one of its own. If it
// has a wrong sum that later ones may have copied, the log stays until a checkpoint with a right one has expired. After
// an error or a crash, the next call goes on.
//
// If a checkpoint has no checksum file, CleanLog also reads the expired commits. If the checkpoint that stays has lost
// a file or a deletion vector, or has a file that they removed, CleanLog deletes nothing, and fails with
// [deltalog.ErrMismatch].
//
// If the store refuses a file, CleanLog deletes the others as far as that is safe, and returns both their count and an
// error.
func CleanLog(ctx context.Context, log *deltalog.Log, o LogOptions) (*CleanedLog, error) {
	log = log.Uncached() // a deletion relies on what the store has
	head, err := log.Head(ctx)
	if err != nil {
		return nil, err
	}
	ctx, end := labels.Begin(ctx, labels.Cleanup, "", head.Metadata)
	defer end()
	if err := checkCleanable(head.Protocol, head.Metadata); err != nil {
		return nil, err
	}
	done := &CleanedLog{}
	if !cleansLog(head.Metadata) {
		done.Disabled = true
		return done, nil
	}
	kept, err := property.LogKept(head.Metadata.Configuration)
	if err != nil {
		return nil, err
	}
	now := clock(o.Now)
	c := &logCleaner{
		store: log.Guarded(), log: log, head: head, o: o, now: now, upTo: math.MaxInt64,
		done: done, found: &done.Findings, refused: &refusals{}, hint: &hintReading{},
	}
	if o.Keep != nil {
		c.upTo = *o.Keep
	}
	c.cutoff = now.Add(-kept).UTC().Truncate(day)
	if latest := now.Add(-minAge); c.cutoff.After(latest) {
		c.cutoff = latest
	}
	if err := c.refused.after(c.clean(ctx)); err != nil {
		return done, fmt.Errorf("cleaning the log: %w", err)
	}
	return done, nil
}

// cleansLog reports whether a table lets its writers delete files of the log.
func cleansLog(m *action.Metadata) bool {
	return !strings.EqualFold(m.Configuration[property.LogCleanup], "false")
}

// A logCleaner cleans the log of one table once.
type logCleaner struct {
	store  logstore.Store
	log    *deltalog.Log
	head   *deltalog.Head // the newest version when the clean-up began
	o      LogOptions
	now    time.Time
	cutoff time.Time // the version that was the newest at this time is the oldest one to keep
	done   *CleanedLog
	found  *Findings

	refused   *refusals
	left      leftovers
	hint      *hintReading
	temporary map[string]logstore.Entry // by name

	from int64 // listings begin at this version
	upTo int64 // this version is kept even if it has expired
}

func (c *logCleaner) clean(ctx context.Context) error {
	oldest, err := c.newestAtCutoff(ctx, c.head.Metadata)
	oldest = min(oldest, c.upTo)
	hasClassic := false
	if err == nil && oldest > 0 {
		c.done.Oldest, hasClassic, err = c.checkpointFor(ctx, c.log, oldest)
		if isCleanedUp(err) { // another process is further
			return nil
		}
	}
	protected, invalid := protectedBefore(c.head)
	if c.done.Oldest < protected || invalid != nil {
		c.done.Oldest = 0
		return errors.Join(err, invalid)
	}
	if err == nil && c.done.Oldest > 0 && !hasClassic && !c.o.DryRun {
		err = c.addClassic(ctx, c.log, c.done.Oldest, c.head.Metadata)
		if isCleanedUp(err) { // another process is further
			return nil
		}
	}
	if err == nil && c.done.Oldest > 0 {
		err = c.deleteVersions(ctx, protected)
	}
	if errors.Is(err, errMisleadingGap) || errors.Is(err, errStaleHint) {
		c.done.Oldest = 0
	}
	if err == nil {
		err = c.deleteTemporary(ctx)
	}
	if err != nil {
		return err
	}
	// A checkpoint that stays keeps its sidecars.
	if len(c.left.checkpoints) > 0 || protected > 0 && len(c.left.commits) > 0 {
		return c.deleteSidecars(ctx, 0)
	}
	return c.deleteSidecars(ctx, c.done.Oldest)
}

// deleteVersions deletes the files before the oldest version to keep. Protected checkpoints go after all commits.
// Without them, readers would need a feature that the commits before them use.
func (c *logCleaner) deleteVersions(ctx context.Context, protected int64) error {
	isProtected := func(f logFile) bool { return f.kind == checkpointFile && f.version < protected }
	err := c.deleteBefore(ctx, c.done.Oldest, func(f logFile) bool { return !isProtected(f) })
	if err != nil || protected == 0 || len(c.left.commits) > 0 {
		return err
	}
	return c.deleteBefore(ctx, c.done.Oldest, isProtected)
}

// isCleanedUp reports whether an error means that a file of the log has expired while it was about to be read.
func isCleanedUp(err error) bool {
	_, expired := errors.AsType[*deltalog.VersionError](err)
	gap, isGap := errors.AsType[*deltalog.GapError](err)
	return expired || isGap && gap.CleanedUp || errors.Is(err, logstore.ErrNotFound)
}

// protectedBefore returns the version up to which a clean-up has to delete everything at once, or nothing: Delta wrote
// checkpoints for readers that don't know a feature which the table had before. It returns 0 if there is none.
func protectedBefore(head *deltalog.Head) (int64, error) {
	const key = "delta.requireCheckpointProtectionBeforeVersion"
	text, ok := head.Metadata.Configuration[key]
	if !ok || !slices.Contains(head.Protocol.WriterFeatures, "checkpointProtection") {
		return 0, nil
	}
	version, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("table property %s: %w", key, err)
	}
	return version, nil
}

// newestAtCutoff returns the oldest version to keep, or -1 if all are younger than the cutoff.
func (c *logCleaner) newestAtCutoff(ctx context.Context, m *action.Metadata) (int64, error) {
	oldest, err := c.oldestKept(ctx)
	if err != nil || oldest <= 0 {
		return oldest, err
	}
	return c.byCommitTime(ctx, m, oldest)
}

// oldestKept returns the newest version at the cutoff, by the times of the commits' files. It returns -1 if there is
// none.
//
// Clocks jump. So a commit counts only if none before it is younger, which is also how Delta corrects such times. And
// times in the future, which are certainly wrong, don't count. If the clock was wrong, versions are kept for longer.
func (c *logCleaner) oldestKept(ctx context.Context) (int64, error) {
	oldest, latest := int64(-1), time.Time{}
	for e, f := range c.logFiles(ctx) {
		if f.err != nil {
			return -1, f.err
		}
		if f.kind != commitFile || f.hidden || e.ModTime.After(c.now) {
			continue
		}
		if e.ModTime.After(c.cutoff) {
			break
		}
		if !e.ModTime.Before(latest) {
			oldest, latest = f.version, e.ModTime
		}
	}
	return oldest, nil
}

// checkpointFor returns the version of the newest checkpoint, at or before a version, that is sound. It returns 0 if
// there is none. hasClassic is false if that version has only V2 checkpoints.
func (c *logCleaner) checkpointFor(
	ctx context.Context, log *deltalog.Log, version int64,
) (_ int64, hasClassic bool, _ error) {
	const tries = 8 // checkpoints that may be damaged
	var older olderLog
	classic := map[int64]bool{}
	first := version // the oldest version that has a file
	for e, f := range c.logFiles(ctx) {
		if f.err != nil {
			return 0, false, f.err
		}
		if f.version > version && !f.hidden {
			break
		}
		first = min(first, f.version)
		if n, ok := checkpoint.ParseName(path.Base(e.Name)); ok && n.UUID == "" {
			classic[n.Version] = true
		}
		older.add(e, f.logFile)
	}
	newest := older.checkpoints[max(0, len(older.checkpoints)-tries):]
	var choice baseChoice
	for _, s := range slices.Backward(newest) {
		if s.version == first && classic[s.version] { // no deletion relies on it
			return s.version, true, nil
		}
		i, err := inspect(ctx, log, s.names, nil, c.found)
		if err != nil {
			return 0, false, err
		}
		if !choice.accepts(i) {
			continue
		}
		if i.Mismatch != nil { // later checksum files copy the wrong sum, and only the expired commits explain it
			if copied, err := c.hasChecksumAfter(ctx, s.version); copied || err != nil {
				return 0, false, err
			}
		}
		if expired := older.unvouched(s, i); expired != nil {
			if err := expired.compare(ctx, log, c.found); err != nil {
				return 0, false, err
			}
		}
		if i.UsedOlderFiles && !c.o.DryRun { // invariant 8
			if err := i.record(ctx, log, s.version, c.found); err != nil {
				return 0, false, err
			}
		}
		return s.version, classic[s.version], nil
	}
	return 0, false, nil
}

// hasChecksumAfter reports whether a later version has a checksum file.
func (c *logCleaner) hasChecksumAfter(ctx context.Context, version int64) (bool, error) {
	for _, f := range (&logCleaner{store: c.store, from: version + 1}).logFiles(ctx) {
		if f.err != nil {
			return false, f.err
		}
		if f.kind == otherFile && !f.hidden && !f.compacted {
			return true, nil
		}
	}
	return false, nil
}

// deleteBefore deletes the chosen files of all versions before that of a checkpoint.
//
// The order matters to those who read the log meanwhile, or after a crash. First go the files from which versions are
// built: the first commit, and the checkpoints. Whatever is left of them has all commits that follow. Once they are
// gone, no version needs the other files. log_gaps.go has the case that one of them stays.
func (c *logCleaner) deleteBefore(ctx context.Context, base int64, chosen func(logFile) bool) error {
	var bases, others []logstore.Entry
	flush := func() error {
		if len(bases)+len(others) == 0 {
			return ctx.Err()
		}
		// The files were listed after the checkpoint was chosen, so they may be those of a new table.
		if err := c.log.CheckNotReplaced(ctx, c.head); err != nil {
			return err
		}
		if err := c.dropStaleHint(ctx, 0, base); err != nil {
			return err
		}
		err := c.delete(ctx, bases)
		if err == nil {
			others, err = c.isolateBases(ctx, others)
		}
		if err == nil {
			err = c.delete(ctx, others)
		}
		bases, others = bases[:0], others[:0]
		return err
	}
	for e, f := range c.logFiles(ctx) {
		switch {
		case f.err != nil:
			return f.err
		case !f.hidden && f.version > base:
			return flush()
		case f.version > base, f.version == base && !f.compacted, c.isYoung(e), !chosen(f.logFile):
			continue
		case f.kind == checkpointFile, f.kind == commitFile && f.version == 0:
			bases = append(bases, e)
		default:
			others = append(others, e)
		}
		if len(bases)+len(others) == deletedTogether {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}

// isYoung reports whether a file was written so recently that somebody may be about to use it. A time in the future is
// wrong.
func (c *logCleaner) isYoung(e logstore.Entry) bool {
	return e.ModTime.After(c.now.Add(-minAge)) && !e.ModTime.After(c.now)
}

// delete deletes files, roughly in the given order.
func (c *logCleaner) delete(ctx context.Context, files []logstore.Entry) error {
	if c.o.DryRun {
		for _, e := range files {
			c.done.Files, c.done.Bytes = c.done.Files+1, c.done.Bytes+e.Size
		}
		return ctx.Err()
	}
	// A late copy deletes a file that has expired, as the clean-up of another process may.
	d := newDeletion(c.store, c.refused, files)
	err := d.trySparingly(hedge.Harmless(ctx))
	gone := d.with(deleted)
	c.done.Files += int64(len(gone))
	c.done.Bytes += sizeOf(gone)
	c.left.add(d.with(untried, stays, inDoubt))
	return err
}

// A listed is the parsed name of a file in a listing, or the error that ends it.
type listed struct {
	logFile
	err error
}

// logFiles yields the files of the log that belong to a version, in the order of their names. Hidden ones come first.
func (c *logCleaner) logFiles(ctx context.Context) func(func(logstore.Entry, listed) bool) {
	after := ""
	if c.from > 0 {
		after = fmt.Sprintf("%s/%020d", deltalog.Dir, c.from)
	}
	return func(yield func(logstore.Entry, listed) bool) {
		for e, err := range c.store.List(ctx, deltalog.Dir, after) {
			if err != nil {
				yield(e, listed{err: err})
				return
			}
			if strings.HasPrefix(path.Base(e.Name), ".") {
				c.noteTemporary(e)
			}
			if f, ok := parseLogFile(path.Base(e.Name)); ok && !yield(e, listed{logFile: f}) {
				return
			}
		}
	}
}
