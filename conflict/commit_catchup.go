package conflict

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A transaction catches up with the log in up to three steps. Each one goes on where the one before ended:
//
//	checkKnown commits that the committer knows already               no request
//	readNext   the next names of the log, all at once                 one round trip
//	listNext   a listing, and then all commits in it                  two, if the log is far ahead or has a gap

// checkKnown checks the members against the commits that the committer knows. The returned error is about reading them.
// The end of what is known is not the end of the log, so not finding the group's own commit here means nothing.
func (g *commitGroup) checkKnown(ctx context.Context) error {
	from := nextOf(g.members)
	if g.pacer.Count == 0 &&
		!slices.ContainsFunc(g.members, func(m *member) bool { return !m.candidate.maySkipAppends() }) {
		if commits, newest := g.c.tail.nonAppendsSince(g.table, from); newest != nil && newest.Timestamp() != nil {
			return g.skipAppends(ctx, commits, newest)
		}
	}
	commits, _ := g.c.tail.since(g.table, from)
	if len(commits) == 0 {
		g.prefetching(ctx).read(ctx)
		return nil
	}
	return g.checkAgainst(ctx, from, g.decodeKnown(ctx, commits))
}

// decodeKnown yields known commits as winners, with the statistics decoded that the members' reads need.
func (g *commitGroup) decodeKnown(ctx context.Context, commits []*deltalog.Commit) iter.Seq2[*winner, error] {
	checker, checks := g.c.checker, g.checkStates()
	questions := checker.questions(checks)
	read := func(ctx context.Context, commit *deltalog.Commit) (*winner, error) {
		w, err := checker.keep(ctx, newWinner(commit))
		if err == nil {
			checker.decode(ctx, w, checks, questions)
		}
		return w, err
	}
	return ordered.Map(ctx, checker.o.Workers, ordered.Items(commits), read, (*winner).release)
}

// catchUp checks the members against the commits that the log has by now. The first of these may be the group's own.
// Members that conflict get their answers. The returned error is about reading the log.
func (g *commitGroup) catchUp(ctx context.Context) (err error) {
	from, done := nextOf(g.members), false
	began := g.c.o.Clock.Now()
	defer func() {
		if err != nil && len(g.members) > 0 && nextOf(g.members) > from {
			// One request failed, not the store. With long waits, a committer that is far behind would never catch up.
			g.pacer.ResetBackoff()
		}
	}()
	err = g.checkKnown(ctx)
	for _, names := range nextNames {
		if !done && err == nil && len(g.members) > 0 {
			done, err = g.readNext(ctx, names)
		}
	}
	if !done && err == nil && len(g.members) > 0 {
		g.claimIfOverdue(ctx, g.c.o.Clock.Now().Sub(began)) // the rest takes at least as long again
		err = g.listNext(ctx)
	}
	return err
}

// nextNames are how many names a committer asks for at once after it lost a race, the first time and when all of them
// are taken. After that it lists the log.
var nextNames = []int{4, 16}

// readNext checks the members against the commits that follow on those known, which it reads by name. It is done if it
// has reached the end of the log. A name without a file is the end only if the log is known to have ended before that
// name less than a minute ago: nothing that was written since can have been cleaned up.
func (g *commitGroup) readNext(ctx context.Context, names int) (done bool, err error) {
	from, start := nextOf(g.members), g.c.now()
	if !g.keepsLog() || !g.end.recentlyBefore(from, start) {
		return false, nil
	}
	var replaced error
	before := g.previous()
	var comparing sync.WaitGroup
	comparing.Go(func() { replaced = g.c.checkNotReplaced(ctx, before) })
	probe := g.probe(from)
	rest, outcome, failure := probe.Ask(ctx, from, names)
	comparing.Wait()
	defer func() {
		for _, w := range rest {
			w.release()
		}
	}()
	// The requests took so long that a clean-up may have deleted the group's own commit. Only a listing shows that.
	if outcome == logtail.Expired || !probe.Trusted() {
		return false, nil
	}
	if replaced != nil {
		if len(rest) > 0 && !g.holds(rest[0].Commit) {
			g.on(notFound)
		}
		return false, replaced
	}
	err = g.checkAgainst(ctx, from, g.recording(func(yield func(*winner, error) bool) {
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
	if err != nil || len(g.members) == 0 {
		return false, err
	}
	g.on(notFound)
	next := nextOf(g.members)
	if outcome != logtail.Ended || len(rest) > 0 || !g.end.recentlyBefore(next, g.c.now()) {
		return false, nil
	}
	g.recordEnd(next-1, start)
	return true, nil
}

// probe returns a probe for the winners from a version on. It decodes the statistics that the members' reads need.
func (g *commitGroup) probe(from int64) logtail.Probe[*winner] {
	checks := g.checkStates()
	questions := g.c.checker.questions(checks)
	return logtail.Probe[*winner]{
		Read: func(ctx context.Context, version int64) (*winner, error) {
			w, err := g.c.checker.readWinner(ctx, version, checks, questions)
			if err != nil {
				return nil, err
			}
			return g.c.checker.keep(ctx, w)
		},
		Trusted: func() bool { return g.end.recentlyBefore(from, g.c.now()) },
		Drop:    (*winner).release,
	}
}

// holds reports whether a commit is one of the group's own.
func (g *commitGroup) holds(c *deltalog.Commit) bool {
	w := newWinner(c)
	return slices.ContainsFunc(g.members, func(m *member) bool { _, own := w.holds(m.candidate.ids); return own })
}

// listNext checks the members against the commits after those that are known, which it lists.
func (g *commitGroup) listNext(ctx context.Context) error {
	from, start := nextOf(g.members), g.c.now()
	compare, replaced := g.comparison(), make(chan error, 1)
	go func() { replaced <- compare(ctx) }()
	files, err := g.list(ctx, from)
	if err := <-replaced; err != nil {
		return err
	}
	// The listing lags behind the store.
	behind := err == nil && len(files) == 0 && errors.Is(g.lastAnswer, logstore.ErrExists) && from == g.tried
	if behind {
		files, err = g.c.checker.unlisted(ctx, from)
	}
	if gap, ok := errors.AsType[*deltalog.GapError](err); ok && (gap.CleanedUp || gap.Version < from) {
		g.c.tail.forget() // the log cannot be followed from what is known
		g.answerIfOwn(ctx, from)
	}
	if err != nil {
		return err
	}
	winners := g.c.checker.winners(ctx, g.checkStates(), files)
	if from > 0 { // no listing shows whether version 0 was written after a clean-up, so the tail must not begin with it
		winners = g.recording(winners)
	}
	err = g.checkAgainst(ctx, from, winners)
	if err == nil && len(g.members) > 0 {
		g.on(notFound)
	}
	if err == nil && !behind {
		g.recordEnd(from-1+int64(len(files)), start)
	}
	return err
}

// list lists the commits, starting at version from.
func (g *commitGroup) list(ctx context.Context, from int64) ([]deltalog.CommitFile, error) {
	if g.pacer.Count == 0 { // the version that was read may belong to a table that has been replaced
		return g.c.checker.list(ctx, from-1, g.c.log.After)
	}
	return g.c.checker.since(ctx, from-1)
}

// recording moves the tail on by each winner that it yields. The winners were just read from the log.
func (g *commitGroup) recording(winners iter.Seq2[*winner, error]) iter.Seq2[*winner, error] {
	return func(yield func(*winner, error) bool) {
		for w, err := range winners {
			if err == nil {
				g.c.advance(w.Commit, g.table)
				g.c.noteSkippedPause(w.Commit)
			}
			if !yield(w, err) {
				return
			}
		}
	}
}

// checkAgainst checks the members against winners, starting at version from. Members that conflict, or whose commit is
// among the winners, get their answers. The returned error is about reading the winners.
func (g *commitGroup) checkAgainst(ctx context.Context, from int64, winners iter.Seq2[*winner, error]) error {
	start := g.c.o.Clock.Now()
	var reading time.Duration
	g.c.checker.labelled(ctx, labels.Check, func(ctx context.Context) {
		reading = g.c.checker.checkAgainst(ctx, g.checkStates(), g.prefetching(ctx).ahead(ctx, winners))
	})
	duration := g.c.o.Clock.Now().Sub(start)
	var failure error
	for _, m := range slices.Clone(g.members) {
		if landed, ok := errors.AsType[*landedError](m.err); ok {
			g.answerFound(ctx, m, landed)
			continue
		}
		g.c.checker.observe(m.within(ctx), m.checked(m.candidate.result(m.err), from, reading, duration))
		switch {
		case errors.Is(m.err, ErrConflict), errors.Is(m.err, ErrTransaction):
			// Neither the conflicting winner nor any commit before it is the group's own.
			if m.candidate.next >= g.tried {
				g.on(foundOther)
			}
			g.answer(m)
		case m.err != nil:
			failure, m.err = m.err, nil
		}
	}
	if len(g.members) > 0 && nextOf(g.members) > g.tried {
		g.on(foundOther)
	}
	return failure
}

// prefetching returns a list of files to read ahead. The group's first list includes the files for the members' checks
// against each other.
func (g *commitGroup) prefetching(ctx context.Context) *prefetching {
	checker := g.c.checker
	p := checker.newPrefetching(checker.contenders(g.checkStates()))
	if !g.hasReadAhead {
		p.againstEachOther(ctx)
	}
	g.hasReadAhead = true
	return p
}

func (g *commitGroup) checkStates() []*checkState {
	checks := make([]*checkState, len(g.members))
	for i, m := range g.members {
		checks[i] = &m.checkState
	}
	return checks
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
	t.prevTimestamp = *s.Timestamp()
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
	return t.followTimestamp(s.Version, t.prevTimestamp)
}

// skipAppends rebases blind appends onto the newest state. commits are those on the way that do more than add files.
func (g *commitGroup) skipAppends(ctx context.Context, commits []*deltalog.Commit, newest *deltalog.Head) (err error) {
	for _, m := range g.members {
		m.candidate.skipsAppends = true
	}
	if len(commits) > 0 {
		err = g.checkAgainst(ctx, nextOf(g.members), g.decodeKnown(ctx, commits))
	}
	for _, m := range slices.Clone(g.members) {
		m.candidate.skipsAppends = false
		if err == nil {
			if m.err = m.candidate.rebaseOnto(newest); m.err != nil {
				g.answer(m)
			}
		}
	}
	return err
}
