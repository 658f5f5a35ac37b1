package conflict

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/internal/engine/labels"
	"github.com/deltaskip/deltaskip/internal/engine/notice"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
	"github.com/deltaskip/deltaskip/logstore"
)

// A unit is what becomes one commit: a single transaction, or several that are folded into one. One goroutine runs it.
// Its own fields are what it needs to commit exactly once. Package pacing decides when it waits and gives up.
type unit struct {
	c     *Committer
	pacer *pacer

	id      string    // the commit's transaction id
	table   string    // id of the table that the members read
	members []*member // those that have no answer yet
	told    int       // how many members it had when callers were last told its id
	// postponed are former members that can't share this version, and need another unit. No write or offer that has
	// them can take effect.
	postponed    []*member
	folded       *candidate // what the last write had
	hasReadAhead bool       // for the checks of the members against each other

	state      writeState
	doubt      doubtLimit
	dueCheck   dueCheck
	tried      int64         // the version of the last write
	writeTime  time.Duration // how long it took
	lastAnswer error         // of the store, to that write
	setback    error         // why the unit needs another attempt
	end        logEnd        // the latest observation that a write relied on, or will rely on
	// places are the known places of the unit's own commits in the log.
	places map[int64]deltalog.Place

	offer       *ownOffer // the one that is being made or waited for; nil if there is none
	refusals    int       // of earlier offers
	offerFailed bool      // the last step could not make one

	// These are only reported.
	firstVersion int64         // the version that was wanted first
	slept        time.Duration // the total time of all waits
	writing      time.Duration // that of all writes and offers

	// vectorsStored has the files of merged deletion vectors, of all attempts. It is false for one whose write has
	// failed.
	vectorsStored map[string]bool
	vectorsNamed  []deletionvector.PackedFile // those that the last write names

	notices []*notice.Notice // by which vacuums spare the members' files

	holdsAnswers bool      // nothing but tidying is left, so the queue may count the callers before they go on
	held         []*ticket // of members whose answers have yet to be delivered
}

func (c *Committer) unit(id string, members ...*member) *unit {
	return &unit{
		c:             c,
		pacer:         c.newPacer(),
		firstVersion:  nextOf(members),
		id:            id,
		table:         members[0].candidate.txn.tableID(),
		members:       slices.Clone(members),
		vectorsStored: map[string]bool{},
	}
}

// commit decides the members, and tidies up.
func (u *unit) commit(ctx context.Context) {
	finish := u.decide(ctx)
	finish()
}

// decide commits the members. The caller must call finish at once. It delivers the last answers, and then tidies up,
// which may wait for the store.
func (u *unit) decide(ctx context.Context) (finish func()) {
	ctx, end := labels.Begin(ctx, labels.Commit, u.c.o.Table, u.members[0].candidate.txn.Metadata)
	limited, release := u.doubt.within(ctx)
	awaitPoll := func() {}
	finish = func() {
		for _, t := range u.held {
			t.deliver()
		}
		defer end()
		defer u.deleteUnusedVectors(ctx)
		defer u.withdrawNotices(ctx)
		defer release()
		defer u.failOnPanic()
		defer awaitPoll()
		u.pacer.endClaim()
	}
	defer u.failOnPanic()
	awaitPoll = u.c.line.Committing(limited, !u.blind() || u.interval().Length > 0)
	u.takeSteps(limited)
	return finish
}

// failOnPanic must be deferred.
func (u *unit) failOnPanic() {
	if err := recovered(recover()); err != nil {
		u.failAll(err)
	}
}

// takeSteps gives every member an answer, or postpones it. Each step may do either, which removes the member: the unit
// is done when none is left.
func (u *unit) takeSteps(ctx context.Context) {
	if ctx.Err() != nil {
		u.failAll(ctx.Err())
		return
	}
	byNext := func(a, b *member) int { return cmp.Compare(a.candidate.next, b.candidate.next) }
	u.c.joinTail(slices.MinFunc(u.members, byNext))
	for len(u.members) > 0 {
		step := u.pacer.next(u.view())
		u.offerFailed = false
		switch step.Act {
		case pacing.Check:
			u.check(ctx)
		case pacing.Offer:
			u.offerFailed = u.refuseContradicted(ctx) && !u.tryOffer(ctx)
		case pacing.Write:
			if u.refuseContradicted(ctx) && u.confirmFiles(ctx) {
				u.dueCheck = u.attempt(ctx)
			}
		default:
			u.wait(ctx, step)
		}
	}
}

// A dueCheck is what a unit has to do before it writes. An offer leaves that to the collector.
type dueCheck uint8

const (
	firstCheck   dueCheck = iota
	readWinners           // find out whose commit has the version, and check the members up to the end of the log
	checkWinners          // the same, if the log has just been read
	noCheck
)

// check makes the check that is due.
func (u *unit) check(ctx context.Context) {
	switch u.dueCheck {
	case firstCheck:
		u.beforeFirstAttempt(ctx)
	case readWinners:
		u.afterWinners(ctx, u.catchUp(ctx))
	case checkWinners:
		u.afterWinners(ctx, u.checkKnown(ctx))
	}
	u.dueCheck = noCheck
}

// afterWinners follows on a check against the winners. If that has failed, repeating it is wait enough.
func (u *unit) afterWinners(ctx context.Context, failure error) {
	switch {
	case failure != nil:
		u.retryReading(ctx, failure)
	case ctx.Err() != nil:
		u.failAll(ctx.Err())
	case len(u.members) > 0:
		if u.pacer.Races() >= stormRaces {
			u.adviseSharing(ctx)
		}
		u.setBack(u.setback)
	}
}

// beforeFirstAttempt checks the members against the known commits, and against the log if its end isn't known.
func (u *unit) beforeFirstAttempt(ctx context.Context) {
	u.end = logEnd{}
	u.retryReading(ctx, u.checkKnown(ctx))
	if len(u.members) == 0 {
		return
	}
	next := nextOf(u.members)
	knowsEnd := u.end.observed() || u.mayWrite(next)
	taken := slices.ContainsFunc(u.members, func(m *member) bool { return m.candidate.next > next })
	if !knowsEnd || taken {
		u.retryReading(ctx, u.catchUp(ctx))
	}
}

// attempt writes the next version. It returns the check for the members that are left.
func (u *unit) attempt(ctx context.Context) dueCheck {
	t, err := u.fold(ctx)
	if err != nil {
		u.failAll(err)
	}
	if len(u.members) == 0 {
		return noCheck
	}
	willCollect := u.markCollecting(t)
	u.signTurn(ctx, t)
	commit, err := u.write(ctx, t, u.calls())
	switch {
	case err == nil:
		expectsOffers := u.c.writer.Won(&u.pacer.Attempts, u.c.o.Clock.Now()) || t.next%sweepEvery == 0
		if willCollect {
			u.c.startCollector(0)
		} else if expectsOffers && u.sharesVersions() {
			u.c.startCollector(maxSingles)
		}
		u.holdsAnswers = true
		for _, m := range slices.Clone(u.members) {
			u.succeed(m, Committed{Version: t.next, TxnID: u.idOf(m), Written: commit})
		}
	case errors.Is(err, logstore.ErrNotDurable): // reading the log doesn't show whether the commit will stay there
		u.failAll(err)
	case errors.Is(err, logstore.ErrOutcomeUnknown), errors.Is(err, logstore.ErrExists):
		u.setback = err
		if u.readWithoutChecking(ctx) {
			return checkWinners
		}
		return readWinners
	case errors.Is(err, logstore.ErrNotWritten):
		u.retryReading(ctx, u.waitAndCatchUp(ctx, err))
	default:
		u.failAll(err)
	}
	return noCheck
}

// calls returns how many calls of the program the members stand for.
func (u *unit) calls() (n int) {
	for _, m := range u.members {
		n += m.calls()
	}
	return n
}

// write writes the unit's commit if its version is free. Without an error, the unit is committed. The number of
// transactions in the commit is only reported.
func (u *unit) write(ctx context.Context, t *candidate, transactions int) (*deltalog.Commit, error) {
	if err := u.c.checkWritable(ctx, t); err != nil {
		return nil, err
	}
	if err := u.checkFolder(ctx); err != nil {
		return nil, err
	}
	if err := u.writeVectors(ctx, t.packed); err != nil {
		return nil, err
	}
	u.pacer.Count++
	u.tried, u.vectorsNamed = t.next, t.packed
	start := u.c.now()
	markPaced(t, start.clock)
	data := encode(t)
	u.c.writing.Store(new(u.id))
	u.on(send)
	u.doubt.begin(u.c.answerTime(u.pacer, len(data)))
	entry, err := logstore.CreateEntry(ctx, u.c.log.Guarded(), deltalog.CommitName(t.next), data)
	u.on(eventOf(err))
	u.lastAnswer = err
	took := u.c.o.Clock.Now().Sub(start.clock)
	u.writeTime = took
	u.writing += took
	u.c.checker.observe(ctx, Attempted{
		TxnID: u.id, Version: t.next, Attempt: u.pacer.Count, Err: err, Members: transactions, Duration: took,
	})
	u.c.writer.Measured(took)
	if u.state == contested {
		u.c.writer.Lost(&u.pacer.Attempts, u.c.o.Clock.Now())
	}
	if err != nil {
		return nil, err
	}
	if err := u.confirmInForce(ctx, t.next); err != nil {
		return nil, err
	}
	t.drafts.commit()
	commit := u.c.wrote(t, data)
	u.recordEnd(t.next, start)
	if u.c.watch != nil {
		u.c.watch.add(&ownCommit{
			version: t.next, table: u.table, txn: u.id, operation: t.info.Operation(), entry: entry,
		})
	}
	return commit, nil
}

// checkWritable makes the last checks before a write, and packs the deletion vectors that rebasing has merged.
func (c *Committer) checkWritable(ctx context.Context, t *candidate) error {
	if err := c.checkCatalog(t); err != nil {
		return err
	}
	if c.watch != nil {
		if err := c.watch.refuse(ctx, t.next); err != nil {
			return err
		}
	}
	if err := t.pack(); err != nil {
		return err
	}
	return t.checkInvariants()
}

// checkFolder returns an error if a local folder has another table by now. If that table isn't longer, the next version
// is free, and nothing else would stop the write. In other stores the check would double the time of a commit, so it is
// made only after a lost race, or after a minute without a poll of the log.
func (u *unit) checkFolder(ctx context.Context) error {
	if !logstore.IsLocal(u.c.log.Guarded()) || u.state != idle {
		return nil
	}
	return u.c.checkNotReplaced(ctx, u.previous())
}

// wrote moves the tail on by a commit that this committer has just written, and returns the commit. If the commit
// exceeds a limit of the parser, wrote returns nil, and the commit is read from the log when it is needed.
func (c *Committer) wrote(t *candidate, data []byte) *deltalog.Commit {
	entry := logstore.Entry{Name: deltalog.CommitName(t.next), Size: int64(len(data)), ModTime: c.o.Clock.Now()}
	commit, err := deltalog.ParseCommit(t.next, entry, data)
	if err != nil {
		return nil
	}
	c.advance(commit, t.txn.tableID())
	return commit
}

// encode returns the content of a commit file.
func encode(t *candidate) []byte {
	return encodeActions(t.commit())
}

// nextOf returns the version to commit the members as: the first version that some member has not been checked against.
func nextOf(members []*member) int64 {
	next := members[0].candidate.next
	for _, m := range members {
		next = min(next, m.candidate.next)
	}
	return next
}

// failAll answers every member with an error. Unless the unit is idle, the error says that the outcome is unknown.
func (u *unit) failAll(err error) {
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	err = u.doubt.explain(err)
	if u.state == idle && interrupted {
		err = notCommitted(err)
	}
	for _, m := range slices.Clone(u.members) {
		m.err = err
		if u.state != idle {
			unknown := u.unknownAt(m, u.tried)
			unknown.Err = err
			m.err = &unknown
		}
		u.answer(m)
	}
}

// unknownAt returns what Resolve needs to know about a member: the unit's offer, or else its write of a version.
func (u *unit) unknownAt(m *member, version int64) OutcomeUnknownError {
	if u.offer != nil {
		return OutcomeUnknownError{Version: u.offer.from, TxnID: u.idOf(m), Offer: u.offer.String()}
	}
	return OutcomeUnknownError{Version: version, TxnID: u.idOf(m)}
}

// idOf returns the id by which a member's caller finds its transaction in the log. Appends become one transaction, and
// released programs compare its id with that of the commit. Other members keep their own ids.
func (u *unit) idOf(m *member) string {
	if m.candidate.blind {
		return u.id
	}
	return m.candidate.info.TxnID()
}

func notCommitted(err error) error { return errtext.Errorf("conflict: not committed: %w", err) }

// succeed answers a member that was committed. It completes c with the unit's counts.
func (u *unit) succeed(m *member, c Committed) {
	c.Attempts = u.pacer.Count
	c.Passed = max(c.Version-u.firstVersion, 0)
	c.Slept = u.slept
	c.Counts = m.candidate.counts
	c.Shared = u.offer != nil
	m.committed, m.err = c, nil
	if index := m.candidate.txn.origin.index; index != nil {
		index.supply(c.Version)
		if len(u.members) > 1 { // if this caller began a poll by itself, the others would wait for two
			index.polls.Expect(u.writeTime)
		}
	}
	u.answer(m)
}

// answer removes a member from the unit once its answer is known, and notifies its caller.
func (u *unit) answer(m *member) {
	u.remove(m)
	switch {
	case m.ticket == nil:
	case u.holdsAnswers:
		u.held = append(u.held, m.ticket)
	default:
		m.ticket.deliver()
	}
}

// remove removes a member. A loop that does so must range over a copy of the members.
func (u *unit) remove(m *member) {
	i := slices.Index(u.members, m)
	u.members = slices.Delete(u.members, i, i+1)
	m.spent.attempts += u.pacer.Count
	m.spent.slept += u.slept
	m.spent.writing += u.writing
}

// refuseRuleBreakers answers the members that may not be committed in their current form, or at all. The other members
// of the group go on.
func (u *unit) refuseRuleBreakers() {
	for _, m := range slices.Clone(u.members) {
		if m.err = m.readVersionGone; m.err == nil {
			m.err = u.c.checker.checkRules(m.candidate)
		}
		if m.err != nil {
			u.answer(m)
		}
	}
}

// maxProbed limits how many stores are remembered.
const maxProbed = 64

// probed has the last stores that passed the probe. They are not tested again for each committer.
var probed struct {
	mu     sync.Mutex
	stores []logstore.Store
}

// probeOnce tests whether a store refuses to create a name twice, unless the store has passed that test before.
// If the store passes, it calls then while the file of the probe is being deleted.
func probeOnce(ctx context.Context, store logstore.Store, then func()) error {
	bare := hedge.Bare(store) // each log has a guard of its own
	comparable := reflect.ValueOf(bare).Comparable()
	probed.mu.Lock()
	passed := comparable && slices.Contains(probed.stores, bare)
	probed.mu.Unlock()
	if passed {
		then()
		return nil
	}
	err := storeOps.ProbeThen(ctx, store, deltalog.Dir, then)
	if err == nil && comparable {
		probed.mu.Lock()
		defer probed.mu.Unlock()
		probed.stores = append(probed.stores[max(0, len(probed.stores)-maxProbed+1):], bare)
	}
	return err
}
