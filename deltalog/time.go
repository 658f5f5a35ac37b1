package deltalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// info reads a commit's commitInfo. It returns nil if there is none.
func (l *Log) info(ctx context.Context, c CommitFile) (*action.CommitInfo, error) {
	opened, err := l.openCommit(ctx, c)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil, nil // deleted since the listing; the checkpoint has the rest
	}
	if err != nil {
		return nil, err
	}
	defer opened.close()
	return l.readInfo(c, opened.reader)
}

// readInfo is like info, for a commit that is already open.
func (l *Log) readInfo(c CommitFile, r io.Reader) (*action.CommitInfo, error) {
	for a, err := range action.All(r, l.o.MaxActionBytes) {
		var at *action.CorruptError
		switch {
		case errors.As(err, &at):
			return nil, corrupt(c.Entry.Name, at.Line, err)
		case errors.Is(err, action.ErrLimit):
			return nil, corrupt(c.Entry.Name, 0, err)
		case err != nil:
			return nil, fmt.Errorf("deltalog: %s: %w", c.Entry.Name, err)
		}
		if info, ok := a.(*action.CommitInfo); ok {
			return info, nil // it is the first action in all logs where it matters
		}
	}
	return nil, nil
}

// VersionAt returns the newest version at time t. If t is in the future, the answer isn't known yet, because more
// versions may be added before t. Writers' clocks may be ahead of this machine's. So a time up to that of the newest
// commit doesn't count as the future.
//
// From the version on that enabled in-commit timestamps, the time of a commit is its in-commit timestamp. Before that,
// it is the time of its file, increased if necessary so that times strictly increase (Delta protocol, "In-Commit
// Timestamps").
func (l *Log) VersionAt(ctx context.Context, t time.Time) (int64, error) {
	newest, err := l.Head(ctx)
	if err != nil {
		return 0, err
	}
	ls, err := l.list(ctx, 0)
	if err != nil {
		return 0, err
	}
	commits := between(ls.commits, ls.oldest(), newest.Version)
	if len(commits) == 0 {
		return 0, fmt.Errorf("deltalog: no commit is left that could tell the time of a version")
	}
	since, enabled, err := inCommitSince(newest.Metadata)
	if err != nil {
		return 0, err
	}
	last := newest.Timestamp()
	if !enabled {
		last = &fileTimes(commits, math.MinInt64)[len(commits)-1]
	}
	if err := inFuture(t, time.Now(), last); err != nil {
		return 0, err
	}
	switch {
	case !enabled:
		return atFileTime(commits, t)
	case since.version <= commits[0].Version || t.UnixMilli() >= since.millis:
		return l.atInCommitTime(ctx, between(commits, since.version, newest.Version), t)
	}
	return atFileTime(between(commits, 0, since.version-1), t)
}

// VersionSince returns the first version at time t or later. If there is none yet, it returns the version after the
// newest. The error is a [TimeError] if t is in the future, or if that version may have been cleaned up.
func (l *Log) VersionSince(ctx context.Context, t time.Time) (int64, error) {
	before, err := l.VersionAt(ctx, t.Add(-time.Millisecond))
	e, ok := errors.AsType[*TimeError](err)
	if !ok {
		return before + 1, err
	}
	if e.Time = t; !e.Newest.IsZero() {
		return 0, e
	}
	ls, err := l.list(ctx, 0)
	switch {
	case err != nil:
		return 0, err
	case ls.oldest() == 0:
		return 0, nil
	}
	return l.VersionAt(ctx, t) // succeeds only if t is the time of the oldest version
}

// inFuture returns a [TimeError] if t is later than both the clock and the newest commit. The time of the newest commit
// is nil if it is unknown.
func inFuture(t, now time.Time, newest *int64) error {
	if !t.After(now) {
		return nil
	}
	if newest == nil {
		return &TimeError{Time: t, Newest: now}
	}
	if t.UnixMilli() <= *newest {
		return nil
	}
	return &TimeError{Time: t, Newest: time.UnixMilli(*newest)}
}

// fileTimes returns the times of commits by their files, in milliseconds. Each is later than the one before it, and the
// first is later than after.
func fileTimes(commits []CommitFile, after int64) []int64 {
	times := make([]int64, len(commits))
	for i, c := range commits {
		after = max(c.Entry.ModTime.UnixMilli(), after+1)
		times[i] = after
	}
	return times
}

// commitTime returns the in-commit timestamp of a commit, or else the time of its file. info may be nil.
func commitTime(info *action.CommitInfo, fileTime int64) time.Time {
	if info != nil && info.InCommitTimestamp() != nil {
		return time.UnixMilli(*info.InCommitTimestamp()).UTC()
	}
	return time.UnixMilli(fileTime).UTC()
}

// atFileTime finds the newest commit at time t by the times of the files.
func atFileTime(commits []CommitFile, t time.Time) (int64, error) {
	after, _ := slices.BinarySearch(fileTimes(commits, math.MinInt64), t.UnixMilli()+1)
	if after == 0 {
		return 0, &TimeError{Time: t, Oldest: commits[0].Entry.ModTime}
	}
	return commits[after-1].Version, nil
}

// atInCommitTime finds the newest commit at time t by in-commit timestamps, which strictly increase.
func (l *Log) atInCommitTime(ctx context.Context, commits []CommitFile, t time.Time) (int64, error) {
	var failed error
	millis := func(i int) int64 {
		if failed != nil {
			return 0
		}
		info, err := l.info(ctx, commits[i])
		if err == nil && (info == nil || info.InCommitTimestamp() == nil) {
			err = corrupt(commits[i].Entry.Name, 0,
				errors.New("no in-commit timestamp, though the table has them enabled"))
		}
		if err != nil {
			failed = err
			return 0
		}
		return *info.InCommitTimestamp()
	}
	after := sort.Search(len(commits), func(i int) bool { return millis(i) > t.UnixMilli() })
	if failed != nil {
		return 0, failed
	}
	if after == 0 {
		oldest := millis(0)
		return 0, cmp.Or(failed, error(&TimeError{Time: t, Oldest: time.UnixMilli(oldest)}))
	}
	return commits[after-1].Version, nil
}

// inCommitTimestamps is the table property that enables in-commit timestamps.
const inCommitTimestamps = "delta.enableInCommitTimestamps"

// An enablement is the version and time from which commits have in-commit timestamps.
type enablement struct{ version, millis int64 }

// inCommitSince reads the enablement from the table's properties. If they lack a version and a time, in-commit
// timestamps were enabled from the start.
func inCommitSince(m *action.Metadata) (since enablement, enabled bool, err error) {
	if !m.Enabled(inCommitTimestamps) {
		return since, false, nil
	}
	for property, to := range map[string]*int64{
		"delta.inCommitTimestampEnablementVersion":   &since.version,
		"delta.inCommitTimestampEnablementTimestamp": &since.millis,
	} {
		if text, ok := m.Configuration[property]; ok {
			if *to, err = strconv.ParseInt(text, 10, 64); err != nil {
				return since, false, fmt.Errorf("deltalog: table property %s: %w", property, err)
			}
		}
	}
	return since, true, nil
}
