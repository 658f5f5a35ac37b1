package deltalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/logstore"
)

// newestAt returns a time, by this machine's clock, at which the snapshot's version was the newest one of the table. It
// is the time just before the log was listed. It is zero if the log had newer versions.
func (s *Snapshot) newestAt() time.Time {
	if s.segment == nil {
		return time.Time{}
	}
	return s.segment.newestAt
}

// A Place says whether a commit is part of the table. A clean-up frees the names of old commits. A commit that is then
// written under such a name isn't part of the table.
type Place uint8

// These are the possible places.
const (
	Unclear Place = iota // the log no longer shows which
	InForce              // the commit is part of the table
	Buried               // the commit came too late: newer versions were built without it
)

func (p Place) String() string { return [...]string{"unclear", "in force", "buried"}[p] }

// Locate finds the place of a commit that was written under the name of a version. It lists the log, starting one
// version before. If the commit is missing and nothing follows it, the error matches [logstore.ErrNotFound].
//
// Buried is reliable only for a commit that was written just now. Copying a table gives its files the time of the copy,
// in any order.
func (l *Log) Locate(ctx context.Context, version int64) (Place, error) {
	// If a clean-up has freed the name, then there is a checkpoint of that version or a later one, because the table
	// would be unreadable without it. So if there is no such checkpoint, the commit is in force. If there is one,
	// either it was there before the commit, or other writers built on the commit and then wrote the checkpoint. Two
	// signs distinguish these cases, and neither is certain: the times of the files, because the store's clock can be
	// changed, and gaps in the log, because most clean-ups delete the oldest commits first, but not all. So both signs
	// have to agree.
	ls, err := l.list(ctx, max(version-1, 0))
	if err != nil {
		return Unclear, err
	}
	newest, _ := ls.newest()
	own := between(ls.commits, version, version)
	if len(own) == 0 {
		if newest < version {
			return Unclear, fmt.Errorf("deltalog: %s is not in the listing: %w",
				CommitName(version), logstore.ErrNotFound)
		}
		return Unclear, nil
	}
	if l.arbitrated { // a catalog accepts no commit twice, and lists no other
		return InForce, nil
	}
	later := between(ls.commits, version+1, newest)
	covered, before := false, false // there is a checkpoint that covers the commit; there was one before the commit
	for _, c := range ls.checkpoints {
		if c.version >= version {
			covered = true
			before = before || !c.time.IsZero() && c.time.Before(own[0].Entry.ModTime)
		}
	}
	// An older file for a later commit is a doubt, not a proof: some writers prepare the file first, and then move it
	// to the next free version.
	older := before ||
		slices.ContainsFunc(later, func(c CommitFile) bool { return c.Entry.ModTime.Before(own[0].Entry.ModTime) })
	joined := gaps(later, version+1, newest) == nil &&
		(version == 0 || len(between(ls.commits, version-1, version-1)) == 1)
	switch {
	case !covered, joined && !older:
		return InForce, nil
	case !joined && before:
		return Buried, nil
	}
	return Unclear, nil
}
