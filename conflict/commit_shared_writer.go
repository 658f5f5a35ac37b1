package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// This file has what exactly once depends on: which transactions may be offered, and what the log says about an offer.
// When to offer, and how to wait, is in commit_shared_timing.go.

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

// tryOffer offers the members if they can be offered, and waits for the decision. It reports whether it did, or
// has answered the members in another way. If members are left then, they have been checked up to the end of the log.
func (u *unit) tryOffer(ctx context.Context) bool {
	if u.state != idle || !u.mayOffer() {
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

// An offerSearch searches each version once for the decision of an offer.
type offerSearch struct {
	c            *Committer
	offer        offerName
	txnID, table string
	next         int64 // the first version that has not been searched
}

// advance searches the versions that have become known. The result is nil if they don't decide the offer.
func (s *offerSearch) advance(ctx context.Context) (*decision, error) {
	newest := s.c.tail.newestState()
	switch {
	case newest == nil:
		return nil, nil
	case newest.Metadata.ID != s.table:
		return nil, errReplaced
	case newest.Version < s.next:
		return nil, nil
	}
	d, err := s.c.decision(ctx, s.offer, s.txnID, s.table, s.next, newest.Version)
	if err == nil {
		s.next = newest.Version + 1
	}
	return d, err
}

// await makes an offer and waits for its decision, until the budget of the pacer's transaction is used up. After an
// error the offer may still be accepted.
func (c *Committer) await(ctx context.Context, o *ownOffer, txnID, table string, p *pacer) (decision, error) {
	defer c.sharing.wait(o)()
	s := &offerSearch{c: c, offer: o.offerName, txnID: txnID, table: table, next: o.from}
	w := c.newWaiter(o, p)
	for {
		w.noteCollector()
		from := s.next
		d, failure := s.advance(ctx)
		if d != nil {
			c.tellMoves() // Commit returns only after Moved has been called
			return *d, nil
		}
		if err := w.wait(ctx, s.next > from, failure); err != nil {
			return decision{}, err
		}
	}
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
