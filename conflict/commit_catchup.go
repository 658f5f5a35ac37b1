package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/logtail"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/engine/labels"
	"github.com/deltaskip/deltaskip/logstore"
)

// A transaction catches up with the log in up to three steps. Each one goes on where the one before ended:
//
//	checkKnown commits that the committer knows already               no request
//	readNext   the next names of the log, all at once                 one round trip
//	listNext   a listing, and then all commits in it                  two, if the log is far ahead or has a gap

// checkKnown checks the members against the commits that the committer knows. The returned error is about reading them.
// The end of what is known is not the end of the log, so not finding the unit's own commit here means nothing.
func (u *unit) checkKnown(ctx context.Context) error {
	from := nextOf(u.members)
	if u.pacer.Count == 0 &&
		!slices.ContainsFunc(u.members, func(m *member) bool { return !m.candidate.maySkipAppends() }) {
		if commits, newest := u.c.tail.nonAppendsSince(u.table, from); newest != nil && newest.Timestamp() != nil {
			return u.skipAppends(ctx, commits, newest)
		}
	}
	commits, _ := u.c.tail.since(u.table, from)
	if len(commits) == 0 {
		u.prefetching(ctx).read(ctx)
		return nil
	}
	return u.follow(ctx, from, u.remembered(ctx, commits))
}

// remembered yields known commits, with their files decoded for the questions of the members.
func (u *unit) remembered(ctx context.Context, commits []*deltalog.Commit) iter.Seq2[*winner, error] {
	checker, runs := u.c.checker, u.runs()
	questions := checker.questions(runs)
	read := func(ctx context.Context, commit *deltalog.Commit) (*winner, error) {
		w, err := checker.keep(ctx, newWinner(commit))
		if err == nil {
			checker.decode(ctx, w, runs, questions)
		}
		return w, err
	}
	return ordered.Map(ctx, checker.o.Workers, ordered.Items(commits), read, (*winner).release)
}

// catchUp checks the members against the commits that the log has by now. The first of these may be the unit's own.
// Members that conflict get their answers. The returned error is about reading the log.
func (u *unit) catchUp(ctx context.Context) (err error) {
	from, done := nextOf(u.members), false
	began := u.c.o.Clock.Now()
	defer func() {
		if err != nil && len(u.members) > 0 && nextOf(u.members) > from {
			// One request failed, not the store. With long waits, a committer that is far behind would never catch up.
			u.pacer.ResetBackoff()
		}
	}()
	err = u.checkKnown(ctx)
	for _, names := range nextNames {
		if !done && err == nil && len(u.members) > 0 {
			done, err = u.readNext(ctx, names)
		}
	}
	if !done && err == nil && len(u.members) > 0 {
		u.claimIfOverdue(ctx, u.c.o.Clock.Now().Sub(began)) // the rest takes at least as long again
		err = u.listNext(ctx)
	}
	return err
}

// nextNames are how many names a committer asks for at once after it lost a race, the first time and when all of them
// are taken. After that it lists the log.
var nextNames = []int{4, 16}

// readNext checks the members against the commits that follow on those known, which it reads by name. It is done if it
// has reached the end of the log. A name without a file is the end only if the log is known to have ended before that
// name less than a minute ago: nothing that was written since can have been cleaned up.
func (u *unit) readNext(ctx context.Context, names int) (done bool, err error) {
	from, start := nextOf(u.members), u.c.now()
	if !u.keepsLog() || !u.end.before(from, start) {
		return false, nil
	}
	var replaced error
	before := u.previous()
	var comparing sync.WaitGroup
	comparing.Go(func() { replaced = u.c.checkNotReplaced(ctx, before) })
	probe := u.probe(from)
	rest, outcome, failure := probe.Ask(ctx, from, names)
	comparing.Wait()
	defer func() {
		for _, w := range rest {
			w.release()
		}
	}()
	// The requests took so long that a clean-up may have deleted the unit's own commit. Only a listing shows that.
	if outcome == logtail.Expired || !probe.Trusted() {
		return false, nil
	}
	if replaced != nil {
		if len(rest) > 0 && !u.holds(rest[0].Commit) {
			u.on(notFound)
		}
		return false, replaced
	}
	err = u.follow(ctx, from, u.recording(func(yield func(*winner, error) bool) {
		for len(rest) > 0 {
			w := rest[0]
			rest = rest[1:]
			if !yield(w, nil) {
				return
			}
		}
		if failure != nil {
			yield(nil, failure)
		}
	}))
	if err != nil || len(u.members) == 0 {
		return false, err
	}
	u.on(notFound)
	next := nextOf(u.members)
	if outcome != logtail.Ended || len(rest) > 0 || !u.end.before(next, u.c.now()) {
		return false, nil
	}
	u.recordEnd(next-1, start)
	return true, nil
}

// probe returns a probe for the winners from a version on. It decodes their files for the questions of the members.
func (u *unit) probe(from int64) logtail.Probe[*winner] {
	runs := u.runs()
	questions := u.c.checker.questions(runs)
	return logtail.Probe[*winner]{
		Read: func(ctx context.Context, version int64) (*winner, error) {
			w, err := u.c.checker.readWinner(ctx, version, runs, questions)
			if err != nil {
				return nil, err
			}
			return u.c.checker.keep(ctx, w)
		},
		Trusted: func() bool { return u.end.before(from, u.c.now()) },
		Drop:    (*winner).release,
	}
}

// holds reports whether a commit is one of the unit's own.
func (u *unit) holds(c *deltalog.Commit) bool {
	w := newWinner(c)
	return slices.ContainsFunc(u.members, func(m *member) bool { _, own := w.holds(m.candidate.ids); return own })
}

// listNext checks the members against the commits after those that are known, which it lists.
func (u *unit) listNext(ctx context.Context) error {
	from, start := nextOf(u.members), u.c.now()
	before, replaced := u.previous(), make(chan error, 1)
	go func() { replaced <- u.c.checkNotReplaced(ctx, before) }()
	files, err := u.list(ctx, from)
	if err := <-replaced; err != nil {
		return err
	}
	// The listing lags behind the store.
	behind := err == nil && len(files) == 0 && errors.Is(u.lastAnswer, logstore.ErrExists) && from == u.tried
	if behind {
		files, err = u.c.checker.unlisted(ctx, from)
	}
	if gap := (*deltalog.GapError)(nil); errors.As(err, &gap) && (gap.CleanedUp || gap.Version < from) {
		u.c.tail.forget() // the log cannot be followed from what is known
	}
	if err != nil {
		return err
	}
	err = u.follow(ctx, from, u.recording(u.c.checker.winners(ctx, u.runs(), files)))
	if err == nil && len(u.members) > 0 {
		u.on(notFound)
	}
	if err == nil && !behind {
		u.recordEnd(from-1+int64(len(files)), start)
	}
	return err
}

// list lists the commits, starting at version from.
func (u *unit) list(ctx context.Context, from int64) ([]deltalog.CommitFile, error) {
	if u.pacer.Count == 0 { // the version that was read may belong to a table that has been replaced
		return u.c.checker.list(ctx, from-1, u.c.log.After)
	}
	return u.c.checker.since(ctx, from-1)
}

// previous returns what is known of the version before the next one, or nil.
func (u *unit) previous() *deltalog.Head {
	version := nextOf(u.members) - 1
	txn := u.members[0].candidate.txn
	if txn.head != nil && txn.head.Version == version {
		return txn.head
	}
	return u.c.tail.at(txn.tableID(), version)
}

// checkNotReplaced returns an error if the log no longer continues a known version: another table has taken the place
// of the one that was read, and a transaction must not go on there. It compares nothing if the version is nil.
func (c *Committer) checkNotReplaced(ctx context.Context, known *deltalog.Head) error {
	if known == nil {
		return nil
	}
	if err := c.log.CheckNotReplaced(ctx, known); !errors.Is(err, deltalog.ErrReplaced) {
		return err
	}
	c.tail.forget()
	if c.watch != nil {
		_ = c.watch.compare(ctx) // the next comparison includes the same commits
	}
	return fmt.Errorf(
		"conflict: not committed: version %d has changed: it was overwritten, or another table has replaced "+
			"this one: %w",
		known.Version, ErrCleanedUp)
}

// recording moves the tail on by each winner that it yields. The winners were just read from the log.
func (u *unit) recording(winners iter.Seq2[*winner, error]) iter.Seq2[*winner, error] {
	return func(yield func(*winner, error) bool) {
		for w, err := range winners {
			if err == nil {
				u.c.advance(w.Commit, u.table)
				u.c.noticeSkippedPause(w.Commit)
			}
			if !yield(w, err) {
				return
			}
		}
	}
}

// follow checks the members against winners, starting at version from. Members that conflict, or whose commit is among
// the winners, get their answers. The returned error is about reading the winners.
func (u *unit) follow(ctx context.Context, from int64, winners iter.Seq2[*winner, error]) error {
	start := u.c.o.Clock.Now()
	var reading time.Duration
	u.c.checker.labelled(ctx, labels.Check, func(ctx context.Context) {
		reading = u.c.checker.follow(ctx, u.runs(), u.prefetching(ctx).ahead(ctx, winners))
	})
	duration := u.c.o.Clock.Now().Sub(start)
	var failure error
	for _, m := range slices.Clone(u.members) {
		var landed *landedError
		if errors.As(m.err, &landed) {
			u.answerFound(ctx, m, landed)
			continue
		}
		u.c.checker.observe(ctx, m.checked(m.candidate.result(m.err), from, reading, duration))
		switch {
		case errors.Is(m.err, ErrConflict), errors.Is(m.err, ErrTransaction):
			// Neither the conflicting winner nor any commit before it is the unit's own.
			if m.candidate.next >= u.tried {
				u.on(foundOther)
			}
			u.answer(m)
		case m.err != nil:
			failure, m.err = m.err, nil
		}
	}
	if len(u.members) > 0 && nextOf(u.members) > u.tried {
		u.on(foundOther)
	}
	return failure
}

// prefetching returns a list of files to read ahead. The first has those for the members' checks against each other.
func (u *unit) prefetching(ctx context.Context) *prefetching {
	checker := u.c.checker
	p := checker.newPrefetching(checker.contenders(u.runs()))
	if !u.hasReadAhead {
		p.againstEachOther(ctx)
	}
	u.hasReadAhead = true
	return p
}

func (u *unit) runs() []*run {
	runs := make([]*run, len(u.members))
	for i, m := range u.members {
		runs[i] = &m.run
	}
	return runs
}

// maySkipAppends reports whether a transaction may skip commits that only add files. A blind append can, because it
// read nothing that they could change. Its id must be new: otherwise one of these commits may be its own.
func (t *candidate) maySkipAppends() bool {
	operation := t.txn.operation()
	return t.blind && t.newID && !t.changesMetadata && first[*action.Protocol](t.actions) == nil &&
		t.compacted == nil && !t.backfill && !t.unbackfill &&
		!takesOverFiles(operation) && !replacesTable(operation)
}

// rebaseOnto rebases a transaction over all commits up to a state. The unchecked commits only add files.
// Row ids depend on all commits, even if the transaction was checked against the last one.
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
				u.answer(m)
			}
		}
	}
	return err
}
