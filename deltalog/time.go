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
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/logstore"
)

// info reads a commit's commitInfo. It returns nil if there is none.
func (l *Log) info(ctx context.Context, c CommitFile) (*action.CommitInfo, error) {
	info, _, err := l.infoAndEntry(ctx, c)
	if errors.Is(err, logstore.ErrNotFound) {
		return nil, nil // deleted since the listing; the checkpoint has the rest
	}
	return info, err
}

// infoAndEntry is like info, but fails if the commit is gone. It also returns the entry of the file that it has read.
func (l *Log) infoAndEntry(ctx context.Context, c CommitFile) (*action.CommitInfo, logstore.Entry, error) {
	opened, err := l.openCommit(ctx, c)
	if err != nil {
		return nil, logstore.Entry{}, err
	}
	defer opened.close()
	info, err := l.readInfo(c.Entry, opened.reader)
	return info, opened.entry, err
}

// LargeInfo is like infoAndEntry for a large commit that no listing has shown. A damaged one has no commitInfo.
func (l *Log) LargeInfo(ctx context.Context, version int64) (*action.CommitInfo, logstore.Entry, error) {
	file := CommitFile{version, logstore.Entry{Name: CommitName(version), Size: smallCommit + 1}}
	info, entry, err := l.Uncached().infoAndEntry(ctx, file)
	if unreadable(err) {
		return nil, entry, nil
	}
	return info, entry, err
}

// readInfo is like info, for a commit that is already open.
func (l *Log) readInfo(commit logstore.Entry, r io.Reader) (*action.CommitInfo, error) {
	var line logline.Line
	for text, err := range action.Texts(r, l.o.MaxActionBytes) {
		// Some writers put the commitInfo last, or write none. Scanning a line is much faster than parsing it.
		if err == nil && line.Scan(text.Data) == nil && line.Kind != logline.CommitInfo {
			continue
		}
		var a action.Action
		if err == nil {
			a, err = text.Parse()
		}
		switch {
		case errors.Is(err, action.ErrEmpty):
		case errors.Is(err, action.ErrCorrupt), errors.Is(err, action.ErrLimit):
			return nil, damaged(l.cached(), commit, text.Line, err)
		case err != nil:
			return nil, filename.Wrap("reading", commit.Name, err)
		}
		if info, ok := a.(*action.CommitInfo); ok {
			return info, nil
		}
	}
	return nil, nil
}

// VersionAt returns the newest version at time t. If t is in the future, the answer isn't known yet, because more
// versions may be added before t. Writers' clocks may be ahead of this machine's. So a time up to that of the newest
// commit doesn't count as the future.
//
// The time of a version is the one in its [HistoryEntry].
func (l *Log) VersionAt(ctx context.Context, t time.Time) (int64, error) {
	newest, err := l.Head(ctx)
	if err != nil {
		return 0, err
	}
	ls, err := l.list(ctx, 0)
	if err != nil {
		return 0, err
	}
	line, err := timelineOf(newest)
	if err != nil {
		return 0, err
	}
	// Commits before the oldest version that can be built are no answer, but their files affect later times.
	all := between(ls.commits, 0, newest.Version)
	commits := between(all, min(ls.oldest(), newest.Version+1), newest.Version)
	if len(commits) == 0 {
		return 0, errors.New("no commit is left that could tell the time of a version")
	}
	times := ls.times(all)[len(all)-len(commits):]
	last := newest.Timestamp()
	if !line.enabled {
		last = &times[len(times)-1]
	}
	if err := inFuture(t, time.Now(), last); err != nil {
		return 0, err
	}

	byFiles := sort.Search(len(commits), func(i int) bool { return line.stamps(commits[i].Version) })
	if byFiles == 0 || byFiles < len(commits) && t.UnixMilli() >= line.sinceMillis {
		return l.atInCommitTime(ctx, commits[byFiles:], t)
	}
	timeOf := func(i int) time.Time { return line.timeOf(commits[i].Version, nil, times[i]) }
	after := sort.Search(byFiles, func(i int) bool { return timeOf(i).After(t) })
	if after == 0 {
		return 0, &TimeError{Time: t, Oldest: timeOf(0)}
	}
	return commits[after-1].Version, nil
}

// VersionSince returns the first version at time t or later. If there is none yet, it returns the version after the
// newest. The error is a [TimeError] if t is in the future, or if that version may have been cleaned up.
func (l *Log) VersionSince(ctx context.Context, t time.Time) (int64, error) {
	before, err := l.VersionAt(ctx, t.Add(-time.Millisecond))
	e, ok := errors.AsType[*TimeError](err)
	if !ok {
		return before + 1, err
	}
	e.Time = t
	if !e.Newest.IsZero() {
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

// times is [fileTimes] for the first commits of a listing. A delayed request can create a commit again after a clean-up
// has deleted it. Such a file lies before a gap, or it is the first one and younger than a later checkpoint. It must
// not move the versions after it, so its own time is decreased instead.
func (ls *listing) times(commits []CommitFile) []int64 {
	if len(commits) < 2 {
		return fileTimes(commits, math.MinInt64)
	}
	first := len(commits) - 1
	for first > 0 && commits[first-1].Version+1 == commits[first].Version {
		first--
	}
	if first < len(commits)-1 && ls.cameLate(commits[first]) {
		first++
	}
	times := append(fileTimes(commits[:first], math.MinInt64), fileTimes(commits[first:], math.MinInt64)...)
	for i := first - 1; i >= 0; i-- {
		times[i] = min(times[i], times[i+1]-1)
	}
	return times
}

// cameLate reports whether a commit of a log that was cleaned up is younger than the checkpoint of a later version.
func (ls *listing) cameLate(commit CommitFile) bool {
	return commit.Version > 0 && slices.ContainsFunc(ls.checkpoints, func(c checkpointSet) bool {
		return c.version > commit.Version && !c.time.IsZero() && c.time.Before(commit.Entry.ModTime)
	})
}

// atInCommitTime finds the newest commit at time t by in-commit timestamps, which strictly increase.
func (l *Log) atInCommitTime(ctx context.Context, commits []CommitFile, t time.Time) (int64, error) {
	var failed error
	millis := func(i int) int64 {
		if failed != nil {
			return 0
		}
		info, _, err := l.infoAndEntry(ctx, commits[i])
		if errors.Is(err, logstore.ErrNotFound) { // cleaned up since the listing, so older than all that are left
			return math.MinInt64
		}
		if err == nil && (info == nil || info.InCommitTimestamp() == nil) {
			err = damaged(l.cached(), commits[i].Entry, 0,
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

// A timeline gives the versions of a table times that strictly increase, so that each time leads back to its version.
//
// If the table has in-commit timestamps, they count from the version that last enabled them (Delta protocol, "In-Commit
// Timestamps"). All other versions have the times of their files, also those of an earlier period with in-commit
// timestamps: the table doesn't record when that period ended. The two clocks may disagree, and a copy of a table has
// new files. So a file's time is decreased if it would reach the first in-commit timestamp:
//
//	version               0     1     2     3
//	time of the file    900   901   902   903
//	in-commit timestamp             500   600
//	time                498   499   500   600
type timeline struct {
	next    int64 // the first version that the other fields know nothing about
	enabled bool
	// The version that enabled in-commit timestamps, and its time. Both are 0 if the table began with them.
	sinceVersion, sinceMillis int64
}

// timelineOf returns the timeline up to a version. Without a head, or with an error, the timeline knows no version.
func timelineOf(h *Head) (line timeline, err error) {
	if h == nil {
		return timeline{}, nil
	}
	line = timeline{next: h.Version + 1, enabled: h.Metadata.Enabled(inCommitTimestamps)}
	if !line.enabled {
		return line, nil
	}
	for property, to := range map[string]*int64{
		"delta.inCommitTimestampEnablementVersion":   &line.sinceVersion,
		"delta.inCommitTimestampEnablementTimestamp": &line.sinceMillis,
	} {
		if text, ok := h.Metadata.Configuration[property]; ok {
			if *to, err = strconv.ParseInt(text, 10, 64); err != nil {
				return timeline{}, fmt.Errorf("table property %s: %w", property, err)
			}
		}
	}
	return line, nil
}

// stamps reports whether the in-commit timestamp of a version counts, if it has one.
func (line timeline) stamps(version int64) bool {
	return version >= line.next || line.enabled && version >= line.sinceVersion
}

// timeOf returns the time of a version. info may be nil, and fileTime is from [fileTimes].
func (line timeline) timeOf(version int64, info *action.CommitInfo, fileTime int64) time.Time {
	millis := fileTime
	switch {
	case line.stamps(version):
		if info != nil && info.InCommitTimestamp() != nil {
			millis = *info.InCommitTimestamp()
		}
	case line.sinceMillis > 0:
		millis = min(millis, line.sinceMillis-(line.sinceVersion-version))
	}
	return time.UnixMilli(millis).UTC()
}
