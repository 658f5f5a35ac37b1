package deltalog

import (
	"context"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file feeds the records of package strays from the commits that a Log reads anyway. It reads further commits only
// for a transaction that changes a fragile file.

// A writer is what a commit's commitInfo says about its removes. The zero value is an unknown writer.
type writer struct {
	isExact   bool // see [strays.IsExact]
	isTrusted bool // see [strays.IsTrusted]
	optimizes bool
}

func writerOf(info *action.CommitInfo) writer {
	return writer{
		isExact: strays.IsExact(info), isTrusted: strays.IsTrusted(info), optimizes: info.Operation() == "OPTIMIZE",
	}
}

// A fileAction is what a record needs of an add or remove.
type fileAction struct {
	file      strays.File
	add       bool
	isFragile bool // see [strays.IsFragile]; for an add, only if it has a deletion vector or an escape
}

func fileActionOf(key filehash.Key, line *logline.Line) fileAction {
	a := fileAction{file: strays.FileBy(key, line.Path, line.DeletionVector), add: line.Kind == logline.Add}
	a.isFragile = !a.file.IsBare() || !a.add && !strays.HasOneSpelling(line.Path)
	return a
}

// A removeCollector puts commits that are read line by line into a record.
type removeCollector struct {
	recent  *strays.Recent
	record  *strays.Record
	commits []CommitFile
	writers []writer // for each commit; the caller sets one before it passes on a line of the next commit
	based   <-chan struct{}

	current int
	files   strays.Commit // of the current commit; commitInfo may be its last line
}

// collectRemoves returns a collector for the commits from an index on. If the state before them is being read at the
// same time, based is closed once the log has seen its protocol. Otherwise it is nil.
func (l *Log) collectRemoves(
	record *strays.Record, commits []CommitFile, first int, writers []writer, based <-chan struct{},
) *removeCollector {
	return &removeCollector{
		recent: l.state.Strays, record: record, commits: commits, writers: writers, based: based, current: first,
	}
}

// seeAction takes an action that isn't about a file.
func (c *removeCollector) seeAction(a action.Action) {
	if protocol, ok := a.(*action.Protocol); ok {
		c.recent.SeeProtocol(protocol)
	}
}

// seeFile takes the next add or remove.
func (c *removeCollector) seeFile(commit int32, a fileAction) {
	c.flushBefore(int(commit))
	if a.isFragile {
		c.recent.WantPlain()
	}
	if a.add {
		c.files.Added = append(c.files.Added, a.file)
	} else {
		c.files.Removed = append(c.files.Removed, a.file)
	}
}

// flushBefore records the commits before an index.
func (c *removeCollector) flushBefore(commit int) {
	for ; c.current < commit; c.current++ {
		c.files.Version = c.commits[c.current].Version
		c.files.IsTrusted = c.writers[c.current].isTrusted
		if c.writers[c.current].isExact {
			c.files.Removed = c.files.Removed[:0]
		}
		if len(c.files.Removed) == 0 || c.wantsPlain() {
			c.record.See(&c.files)
		}
		c.files.Added = c.files.Added[:0]
		c.files.Removed = c.files.Removed[:0]
	}
}

func (c *removeCollector) wantsPlain() bool {
	if c.based != nil && !c.recent.WantsPlain() {
		<-c.based
	}
	return c.recent.WantsPlain()
}

// finish records the remaining commits, and shares the record with the other users of the log.
func (c *removeCollector) finish() {
	c.flushBefore(len(c.commits))
	c.recent.Merge(c.record)
}

// ReportRemoves records a commit by which a view moves on.
func (l *Log) ReportRemoves(c *Commit) {
	recent := l.state.Strays
	recent.SeeProtocol(c.Protocol)
	files := strays.Commit{Version: c.Version, IsTrusted: strays.IsTrusted(c.Info)}
	if len(c.Removes) > 0 && !strays.IsExact(c.Info) {
		isFragile := func(r *action.Remove) bool { return strays.IsFragile(r.Path, r.DeletionVector != nil) }
		if slices.ContainsFunc(c.Removes, isFragile) {
			recent.WantPlain()
		}
		if !recent.WantsPlain() {
			return
		}
		for _, r := range c.Removes {
			files.Removed = append(files.Removed, strays.FileOf([]byte(r.Path), []byte(r.DeletionVector.UniqueID())))
		}
	}
	if len(files.Removed) > 0 || recent.Bytes() > 0 {
		var line logline.Line
		for _, add := range c.adds {
			_ = line.Scan(add.text) // the same scanner has accepted the line
			files.Added = append(files.Added, strays.FileOf(line.Path, line.DeletionVector))
		}
	}
	recent.See(&files)
}

// CompleteRemoves returns a view with the commits that it lacked. It reads them side by side, and line by line. Only a
// lookup helps if entries had to be dropped, or if the log has a newer checkpoint.
func (l *Log) CompleteRemoves(ctx context.Context, v strays.View) (_ strays.View, needsLookup bool, _ error) {
	recent := l.state.Strays
	recent.WantPlain()
	v = recent.Renew(v)
	first, helps := v.Unread()
	if !helps {
		return v, !v.IsComplete(), nil
	}
	ls, err := l.list(ctx, first)
	if err != nil {
		return v, true, err
	}
	wanted := v.Commits()
	if len(checkpointsBetween(ls.checkpoints, wanted.First+1, wanted.Last)) > 0 { // a snapshot reads fewer commits
		return v, true, nil
	}
	isSeen := func(c CommitFile) bool { return v.HasSeen(c.Version) }
	listed := between(ls.commits, first, wanted.Last)
	unread := slices.DeleteFunc(slices.Clone(listed), isSeen)
	if _, err := l.changes(ctx, unread, nil); err != nil && !errors.Is(err, logstore.ErrNotFound) {
		return v, true, err
	}
	v = recent.Renew(v)
	// If the log lacks a commit that no checkpoint replaces, a lookup can't work, and neither can a new checkpoint.
	isBroken := len(ls.checkpoints) == 0 && gaps(listed, first, wanted.Last) != nil
	return v, !isBroken && !v.IsComplete(), nil
}
