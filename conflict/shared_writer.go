package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

const (
	// attemptsBeforeOffer is how often a transaction races before it is offered although no collector is known.
	attemptsBeforeOffer = 2
	// maxRefusals is after how many refused offers a transaction that its writer finds clear gets a version of its own.
	maxRefusals = 2
	// stormTrips is within how many round trips two transactions must have begun and won for a loser to expect a storm.
	stormTrips = 8
	// lookForOffersEvery is after how many commits in a row a writer looks for offers. Otherwise it would win every
	// race, and never notice the writers that wait.
	lookForOffersEvery = 3
	// sweepEvery is after how many versions a writer looks for offers that were left behind.
	sweepEvery = 100
	// minOfferTime is the least time that the write of an offer gets.
	minOfferTime = 2 * time.Second
)

// An ownOffer is an offer that a transaction of this process waits for.
type ownOffer struct {
	offerName
	data   []byte
	calls  int         // see [unit.calls]
	raced  bool        // the transaction has lost races, so other writers are at work
	stored atomic.Bool // the store may have the file
}

// sharesVersions reports whether the members' table has shared versions.
func (u *unit) sharesVersions() bool {
	t := u.members[0].candidate
	return t.txn.ReadVersion >= 0 && u.c.shares(t.protocol, t.metadata)
}

// mayOffer reports whether the members can be offered at all.
func (u *unit) mayOffer() bool {
	return u.refusals < maxRefusals && u.sharesVersions() && !slices.ContainsFunc(u.members, func(m *member) bool {
		t := m.candidate
		return !t.shareable() || t.metadata != t.txn.Metadata || t.protocol != t.txn.Protocol ||
			len(u.members) > 1 && len(t.txn.ReadDomains) > 0
	})
}

// tryOffer offers the members if that is better than racing, and waits for the decision. It reports whether it did, or
// has answered the members in another way. If members are left then, they have been checked up to the end of the log.
func (u *unit) tryOffer(ctx context.Context) bool {
	if u.state != idle || !u.mayOffer() || u.c.line.HasClaimOnLog() { // collectors wait for that claim
		return false
	}
	_, local := u.c.sharing.localCollector()
	raced := u.attempts >= attemptsBeforeOffer || u.attempts > 0 && u.interval() > 0
	if !local.leading && !raced && !u.c.collectorAtWork() {
		return false
	}
	if u.blind() { // costs no request, and spares the collector these versions
		u.retryReading(ctx, u.checkKnown(ctx))
		if len(u.members) == 0 {
			return true
		}
	}
	o := u.newOffer(ctx)
	if o == nil {
		return len(u.members) == 0
	}
	u.attempts++
	u.on(makeOffer)
	began := u.c.o.Clock.Now()
	d, err := u.c.await(ctx, o, u.id, u.table, u.pacer)
	u.c.checker.observe(ctx, Offered{
		TxnID: u.id, Offer: o.String(), Refusal: d.refusal, Err: err, Duration: u.c.o.Clock.Now().Sub(began),
	})
	switch {
	case err != nil:
		u.failAll(err)
	case d.commit != nil:
		for _, m := range slices.Clone(u.members) {
			u.answerFound(ctx, m, &landedError{d.commit, u.id})
		}
	default:
		// A refusal only ends the offer. The writer's own check decides whether there is a conflict, and describes it.
		u.on(returned)
		u.offer = nil
		u.refusals++
		u.retryReading(ctx, u.catchUp(ctx))
	}
	return true
}

// newOffer makes the offer of the members, and sets u.offer. It returns nil if they cannot be offered now.
func (u *unit) newOffer(ctx context.Context) *ownOffer {
	from, newest := u.members[0].candidate.offeredFrom(), u.c.tail.newestState()
	// The writer must be able to follow the log from there, and the offer needs versions in which to be accepted.
	if _, known := u.c.tail.since(u.table, from); !known || newest == nil || newest.Version-from > offerWindow/2 {
		return nil
	}
	readAnother := func(m *member) bool { return m.candidate.offeredFrom() != from }
	if !u.mayOffer() || !u.mayWrite(newest.Version+1) || slices.ContainsFunc(u.members, readAnother) {
		return nil
	}
	if slices.ContainsFunc(u.members, u.c.inDanger) { // a collector looks for no files
		return nil
	}
	o := &ownOffer{offerName: offerName{from, uuid.NewString()}, raced: u.attempts > 0}
	u.offer = o // before fold, which tells callers what to resolve if they leave
	t, err := u.fold()
	if err == nil && t != nil && u.c.watch != nil {
		err = u.c.watch.refuse(ctx, newest.Version+1)
	}
	var f *offerFile
	if err == nil && t != nil {
		f, err = u.c.offerOf(t)
	}
	if f != nil {
		o.calls = u.calls()
		o.data, err = f.encode()
	}
	if err != nil { // too large, for example. Other errors occur again when the members are written
		u.refusals = maxRefusals
	}
	if o.data == nil || ctx.Err() != nil {
		u.offer = nil
	}
	return u.offer
}

// readWithoutChecking reads the versions after a lost race, but doesn't check the members against them: that may take
// requests, and is wasted if they are offered next. It reports whether it has reached the end of the log. After a
// failure it leaves everything to [unit.catchUp].
func (u *unit) readWithoutChecking(ctx context.Context) (atEnd bool) {
	if u.state != contested || !u.sharesVersions() {
		return false
	}
	var checking errgroup.Group
	known, names := u.c.tail.newestState(), 2+u.c.versionsMissed()
	checking.Go(func() error { return u.c.checkNotReplaced(ctx, known) })
	found, err := u.c.readOn(ctx, names)
	failure := checking.Wait()
	commits, _ := u.c.tail.since(u.table, u.tried)
	if err != nil || failure != nil || len(commits) == 0 || u.holds(commits[0]) {
		return false
	}
	u.on(foundOther)
	return found < names && u.mayWrite(u.tried+int64(len(commits)))
}

// versionsMissed estimates how many versions a collector has written since the end of the log was last seen.
func (c *Committer) versionsMissed() int {
	unseen := c.o.Clock.Now().Sub(c.tail.lastEnd().at.clock)
	return int(min(max(unseen/(2*c.sharing.trip()), 0), maxReadOn/2))
}

// markCollecting announces in a commit that its writer will collect offers, if many writers have just begun to race. It
// reports whether it did. Writers that read the commit stop racing. A collector that began after losing would have to
// beat all of them first.
func (u *unit) markCollecting(t *candidate) bool {
	if !u.mayOffer() {
		return false
	}
	t.info.Set(collectingKey, nil) // of an earlier attempt
	earlier := u.c.tail.commit(t.next - 2)
	if u.attempts == 0 || earlier == nil || u.c.Head() == nil ||
		u.c.o.Clock.Now().Sub(InfoOf(earlier).Timestamp) > stormTrips*u.c.sharing.trip() {
		return false
	}
	t.info.SetBool(collectingKey, true)
	return true
}

// lookForOffers starts a collector after a version of the unit's own, if there is a reason to expect offers. The last
// winner is the best collector, because it knows the newest version first.
func (u *unit) lookForOffers(version int64) {
	due := u.pacer.Races() > 0 || u.c.rest.InARow()%lookForOffersEvery == 0 || version%sweepEvery == 0
	if due && u.sharesVersions() {
		u.c.startCollector(maxSingles)
	}
}

// A decision is the end of an offer.
type decision struct {
	commit  *deltalog.Commit // the one that has the transaction; nil if the offer was refused
	refusal string
}

// decision searches some versions for the one that decides an offer. It must be the first: a later version may refuse
// an offer because the transaction is already in the log. If these versions don't decide it, the result is nil.
func (c *Committer) decision(
	ctx context.Context, offer offerName, txnID, table string, from, to int64,
) (*decision, error) {
	for commit, err := range c.commitsBetween(ctx, table, from, min(to, offer.last())) {
		if err != nil {
			return nil, err
		}
		if Holds(commit, txnID) {
			return &decision{commit: commit}, nil
		}
		if refusal, _ := decides(commit, offer); refusal != "" {
			return &decision{refusal: refusal}, nil
		}
	}
	if to >= offer.last() {
		return &decision{refusal: fmt.Sprintf("no version up to %d has accepted it", offer.last())}, nil
	}
	return nil, nil
}

// A waiter follows the log until an offer is decided.
type waiter struct {
	c            *Committer
	offer        *ownOffer
	txnID, table string

	next  int64 // the first version that has not been searched
	names int   // how many to ask for next
	hits  int   // requests in a row that found all their names

	patience time.Duration
	heard    time.Time // when a collector was last seen at work
	began    time.Time // when the offer was stored, or this process last began to collect
}

// await makes an offer and waits for its decision, until the budget of the pacer's transaction is used up. After an
// error the offer may still be accepted.
func (c *Committer) await(ctx context.Context, o *ownOffer, txnID, table string, p *pacing.Pacer) (decision, error) {
	defer c.sharing.wait(o)()
	w := &waiter{c: c, offer: o, txnID: txnID, table: table, next: o.from, began: c.o.Clock.Now()}
	w.names = 1 + c.versionsMissed()
	if c.collectorAtWork() {
		w.heard = w.began
	}
	budget := c.o.Budget
	if budget < 0 {
		budget = time.Minute
	}
	var failure error
	for {
		run, local := c.sharing.localCollector() // before the search, so that no round is missed
		d, err := w.search(ctx)
		if d != nil {
			c.tail.deliver() // Commit returns only after Moved has been called
			return *d, nil
		}
		if elapsed := p.Elapsed(); elapsed >= budget {
			// This error must not match ErrRetriesExhausted, which promises that nothing was written.
			reason := cmp.Or(failure, errors.New("other writers took them all"))
			return decision{}, fmt.Errorf("no version has decided the offer in %s: %v",
				elapsed.Round(time.Millisecond), reason)
		}
		if err == nil {
			err = w.stepInTime(ctx, run, local, p)
		}
		if err != nil && temporary(err) && (run == nil || c.sharing.failure(run) == nil) {
			failure, err = err, c.o.Clock.Sleep(ctx, c.sharing.timeout(2*c.o.Random()))
		}
		if err != nil {
			return decision{}, err
		}
	}
}

// search searches the versions that have become known.
func (w *waiter) search(ctx context.Context) (*decision, error) {
	newest := w.c.tail.newestState()
	switch {
	case newest == nil:
		return nil, nil
	case newest.Metadata.ID != w.table:
		return nil, errReplaced
	case newest.Version < w.next:
		return nil, nil
	}
	d, err := w.c.decision(ctx, w.offer.offerName, w.txnID, w.table, w.next, newest.Version)
	if err == nil {
		w.next = newest.Version + 1
	}
	if w.c.collectorAtWork() {
		w.heard = w.c.o.Clock.Now()
	}
	return d, err
}

// stepInTime is like step, but a silent store doesn't make it outlast the budget.
func (w *waiter) stepInTime(ctx context.Context, run *collectorRun, local collectorRun, p *pacing.Pacer) error {
	limit := w.c.answerTime(p, len(w.offer.data))
	if limit == 0 {
		return w.step(ctx, run, local, p)
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := w.step(limited, run, local, p)
	if limited.Err() != nil && ctx.Err() == nil {
		return errNoAnswer
	}
	return err
}

// step waits for about one round trip, or for one round of this process's collector. run is nil if there is none.
func (w *waiter) step(ctx context.Context, run *collectorRun, local collectorRun, p *pacing.Pacer) error {
	if !local.leading && !w.offer.stored.Load() {
		return w.store(ctx)
	}
	// While no collector may write, silence is no reason to poll the log, or to take over.
	if h := w.c.holdOnNewest(true); h.Held && (run == nil || h.excused()) {
		took, err := w.c.sitOut(ctx, h)
		w.heard, w.began = w.heard.Add(took), w.began.Add(took)
		if h.excused() {
			p.Excuse(took)
		}
		if err == nil && run == nil && h.Ahead > 0 { // a version from before the claim may have decided the offer
			err = w.poll(ctx)
		}
		return err
	}
	if run != nil {
		select {
		case <-local.round:
			return w.c.sharing.failure(run)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if w.patience == 0 {
		w.patience = w.c.sharing.timeout(minPatience + (maxPatience-minPatience)*w.c.o.Random())
	}
	// A collector that writes versions may still never take this offer: its file may be lost, or unreadable for it.
	if now := w.c.o.Clock.Now(); now.Sub(w.heard) >= w.patience || now.Sub(w.began) >= 4*w.patience {
		if now.Sub(w.began) >= 4*w.patience {
			w.offer.stored.Store(false)
		}
		w.heard, w.began = now, now
		if w.c.takesTurns() { // the collector may be silent because it has seen a claim
			w.c.line.Suspect()
		}
		w.c.startCollector(maxSingles)
		return nil
	}
	return w.poll(ctx)
}

// store writes the file of the offer. If that fails or takes long, the process collects the offer from memory.
func (w *waiter) store(ctx context.Context) error {
	w.offer.stored.Store(true)
	if w.heard.IsZero() { // no collector is known
		w.heard = w.c.o.Clock.Now()
		w.c.startCollector(maxSingles)
	}
	var checking errgroup.Group
	known := w.c.tail.newestState()
	checking.Go(func() error { return w.c.checkNotReplaced(ctx, known) })
	writing, cancel := context.WithTimeout(ctx, max(w.c.sharing.timeout(maxPatience), minOfferTime))
	defer cancel()
	if err := w.c.log.Guarded().Put(writing, w.offer.path(), w.offer.data); err != nil && ctx.Err() == nil {
		w.c.startCollector(maxSingles)
	}
	return checking.Wait()
}

// poll looks for the next versions. It asks for more names at once while it is behind.
func (w *waiter) poll(ctx context.Context) error {
	began := w.c.o.Clock.Now()
	found, err := w.c.readOn(ctx, w.names)
	w.hits++
	switch {
	case found < w.names:
		w.names, w.hits = 1, 0
	case w.names > 1 || w.hits > 2:
		w.names = min(2*w.names, maxReadOn)
	}
	if rest := minPoll - w.c.o.Clock.Now().Sub(began); err == nil && found == 0 && rest > 0 {
		return w.c.o.Clock.Sleep(ctx, min(rest, minPoll))
	}
	return err
}

// resolveOffer finds out what became of an offer. If the log hasn't decided it, it writes a version that refuses the
// offer. Deleting the file would decide nothing, because a collector may have read it.
func (c *Committer) resolveOffer(ctx context.Context, e *OutcomeUnknownError) (Fate, error) {
	offer, ok := parseOfferName(e.Offer)
	if !ok {
		return StillOpen, fmt.Errorf("conflict: %q is not the name of an offer", e.Offer)
	}
	fate, err := c.fateOfOffer(ctx, offer, e.TxnID)
	if err != nil || fate != StillOpen {
		return fate, err
	}
	txn, err := c.Begin(ctx)
	if err != nil {
		return StillOpen, err
	}
	txn.OwnVersion = true // a collector would write its own record in the place of this one
	txn.CommitInfo = &action.CommitInfo{}
	txn.CommitInfo.SetString("operation", refuseOperation)
	record := SharedVersion{Refused: []RefusedOffer{{e.Offer, "withdrawn, unless an earlier version has it"}}}
	record.writeTo(txn.CommitInfo)
	_, failure := c.Commit(ctx, txn)
	if fate, err = c.fateOfOffer(ctx, offer, e.TxnID); err == nil && fate == StillOpen && failure != nil {
		// Not wrapped: it is about another transaction.
		err = fmt.Errorf("conflict: withdrawing %s: %v", e.Offer, failure)
	}
	return fate, err
}

// fateOfOffer returns what the log says about an offer.
func (c *Committer) fateOfOffer(ctx context.Context, offer offerName, txnID string) (Fate, error) {
	if err := c.Refresh(ctx); err != nil {
		return StillOpen, err
	}
	newest := c.Head()
	d, err := c.decision(ctx, offer, txnID, newest.Metadata.ID, offer.from, newest.Version)
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap) && gap.CleanedUp:
		// The versions that are left can only prove that it was committed.
		s, err := FindTransaction(ctx, c.log, txnID,
			FindOptions{From: offer.from, To: ptr(offer.last()), Workers: maxFollowed})
		if err != nil {
			return StillOpen, err
		}
		if s.Commit == nil {
			return VersionGone, nil
		}
		return c.fate(ctx, s.Commit.Version)
	case err != nil || d == nil:
		return StillOpen, err
	case d.commit == nil:
		return Lost, nil
	}
	return c.fate(ctx, d.commit.Version)
}
