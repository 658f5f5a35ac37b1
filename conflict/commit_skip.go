package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// maySkipAppends reports whether a transaction may skip commits that only add files. A blind append can, because it
// read nothing that they could change. Its id must be new: otherwise one of these commits may be its own.
func (t *candidate) maySkipAppends() bool {
	operation := t.txn.operation()
	return t.blind && t.newID && !t.changesMetadata && first[*action.Protocol](t.actions) == nil &&
		t.compacted == nil && !t.backfill && !t.unbackfill &&
		!takesOverFiles(operation) && !replacesTable(operation)
}

// rebaseOnto rebases a transaction over all commits up to a state. Those that it wasn't checked against only add files.
// Row ids depend on all of them, also if the transaction was checked against the last one.
func (t *candidate) rebaseOnto(s *deltalog.Head) error {
	if s.Version+1 < t.next {
		return nil
	}
	t.counts.Winners += s.Version + 1 - t.next
	t.next = s.Version + 1
	t.since = *s.Timestamp()
	if d := s.Domains[rowTrackingDomain]; d != nil {
		mark, err := readMark(d)
		if err != nil {
			return err
		}
		t.mark = max(t.mark, mark)
	}
	if err := t.number(); err != nil { // a winner may have enabled row tracking
		return err
	}
	return t.followTimestamp(s.Version, t.since)
}

// skipAppends rebases blind appends onto the newest state. commits are those on the way that do more than add files.
func (u *unit) skipAppends(ctx context.Context, commits []*deltalog.Commit, newest *deltalog.Head) (err error) {
	for _, m := range u.members {
		m.candidate.skipsAppends = true
	}
	if len(commits) > 0 {
		err = u.follow(ctx, nextOf(u.members), u.remembered(ctx, commits))
	}
	for _, m := range slices.Clone(u.members) {
		m.candidate.skipsAppends = false
		if err == nil {
			if m.err = m.candidate.rebaseOnto(newest); m.err != nil {
				u.answer(ctx, m)
			}
		}
	}
	return err
}
