package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
)

// This file keeps offers exactly-once. It decides which transactions may be offered, and what the log says about an
// offer. Package pacing decides when to offer, and how to wait.

// maxRefusals is after how many refused offers a transaction that its writer finds clear gets a version of its own.
const maxRefusals = 2

// An ownOffer is an offer that a transaction of this process waits for.
type ownOffer struct {
	offerName
	data   []byte
	txnIDs []string    // of its transactions
	calls  []int       // for each of them: see [commitGroup.calls]
	raced  bool        // the transaction has lost races, so other writers are at work
	stored atomic.Bool // the store may have the file
	made   instant     // its files were safe then
}

// isStale reports whether an offer has waited so long that its writer must judge its files again.
func (c *Committer) isStale(o *ownOffer) bool {
	return c.since(o.made) >= offerfile.Lifetime
}

// sharesVersions reports whether the members' table has shared versions.
func (g *commitGroup) sharesVersions() bool {
	t := g.members[0].candidate
	return t.txn.ReadVersion >= 0 && g.c.shares(t.protocol, t.metadata)
}

// mayOffer reports whether the members can be offered at all.
func (g *commitGroup) mayOffer() bool {
	if g.c.isSuspended() {
		return false
	}
	return g.refusals < maxRefusals && g.sharesVersions() && !slices.ContainsFunc(g.members, func(m *member) bool {
		t := m.candidate
		return !t.shareable() || t.metadata != t.txn.Metadata || t.protocol != t.txn.Protocol
	})
}

// tryOffer offers the members if they can be offered, and waits for the decision. It reports whether it did, or
// has answered the members in another way. If members are left then, they have been checked up to the end of the log.
func (g *commitGroup) tryOffer(ctx context.Context) bool {
	if g.blind() { // costs no request, and spares the collector these versions
		g.retryReading(ctx, g.checkKnown(ctx))
		if len(g.members) == 0 {
			return true
		}
	}
	o := g.newOffer(ctx)
	if o == nil {
		return len(g.members) == 0
	}
	began := g.c.o.Clock.Now()
	g.pacer.Offered(began, g.c.o.Random())
	g.dueCheck = noCheck
	g.on(makeOffer)
	d, err := g.c.offerAndWait(ctx, o, g.table, g.pacer)
	g.writeTime = g.c.writer.Trip() // callers are gathered after an offer as after a write
	took := g.c.o.Clock.Now().Sub(began)
	g.writing += took
	g.c.checker.observe(ctx, Offered{
		TxnID: g.id, Offer: o.String(), Refusal: d.refusal, Err: err, Duration: took,
	})
	if err != nil {
		g.failAll(err)
		return true
	}
	// If a member is refused, the group goes on, and the others must not wait for that.
	refused := func(m *member) bool { return d.commits[g.idOf(m)] == nil }
	g.holdsAnswers = !slices.ContainsFunc(g.members, refused)
	for _, m := range slices.Clone(g.members) {
		if commit := d.commits[g.idOf(m)]; commit != nil {
			g.answerFound(ctx, m, &landedError{commit, g.idOf(m)})
		}
	}
	if len(d.commits) > 0 {
		g.c.writer.Accepted()
	}
	if len(g.members) > 0 {
		// A refusal only ends the offer. The writer's own check decides whether there is a conflict, and describes it.
		g.on(returned)
		g.offer = nil
		g.refusals++
		for _, m := range g.members {
			m.candidate.ignoresSortings = true
		}
		g.retryReading(ctx, g.catchUp(ctx))
	}
	return true
}

// newOffer makes the offer of the members, and sets g.offer. It returns nil if they cannot be offered now.
func (g *commitGroup) newOffer(ctx context.Context) *ownOffer {
	from, newest := g.offeredFrom(), g.c.tail.newestState()
	// The writer must be able to follow the log from there, and the offer needs versions in which to be accepted.
	if _, known := g.c.tail.since(g.table, from); !known || newest == nil || newest.Version-from > offerfile.Window/2 {
		return nil
	}
	if !g.mayOffer() || !g.mayWrite(newest.Version+1) {
		return nil
	}
	// A collector doesn't check that files exist. Whether they are in danger depends on all versions that a member has
	// read.
	unsure := func(m *member) bool { return m.candidate.txn.ReadVersion > newest.Version }
	if slices.ContainsFunc(g.members, unsure) || slices.ContainsFunc(g.members, g.c.inDanger) {
		return nil
	}
	o := &ownOffer{offerName: offerfile.NewName(from), raced: g.pacer.Count > 0, made: g.c.now()}
	err := g.fillOffer(ctx, o)
	if err == nil && len(g.members) > 0 && g.c.watch != nil {
		err = g.c.watch.refuse(ctx, g.members[0].candidate, safeUpTo(newest, g.history))
	}
	if err != nil { // too large, for example. Other errors occur again when the members are written
		g.refusals = maxRefusals
	}
	if err != nil || len(g.members) == 0 || ctx.Err() != nil || g.offeredFrom() != from || g.filesHaveAged() {
		return nil
	}
	g.offer = o // callers are told to resolve it if they leave
	if !g.tellCallers() {
		g.offer = nil
	}
	return g.offer
}

// offeredFrom returns the first version that a collector has to check any member against.
func (g *commitGroup) offeredFrom() int64 {
	from := g.members[0].candidate.offeredFrom()
	for _, m := range g.members {
		from = min(from, m.candidate.offeredFrom())
	}
	return from
}

// fillOffer puts the members into an offer. Appends are folded into one transaction. Other members are offered side by
// side, so that the conflict of one doesn't fail the others. One that can't be offered is postponed, unless it is the
// first: that is an error.
func (g *commitGroup) fillOffer(ctx context.Context, o *ownOffer) error {
	var body []byte
	include := func(t *candidate, calls int, inGroup bool) error {
		f, err := g.c.offerOf(t)
		if err != nil {
			return err
		}
		part, err := encodeOffered(f, inGroup)
		if err != nil {
			return err
		}
		if size := len(body) + len(part); size > g.c.offerRoom() {
			return offerfile.TooLarge(int64(size))
		}
		body = append(body, part...)
		o.txnIDs = append(o.txnIDs, t.info.TxnID())
		o.calls = append(o.calls, calls)
		return nil
	}
	defer func() { o.data = offerfile.Seal(body) }()
	if g.blind() {
		t, err := g.fold(ctx)
		if t == nil || err != nil {
			return err
		}
		return include(t, g.calls(), false)
	}
	g.refuseRuleBreakers()
	g.dropLeavers()
	g.renewID()
	inGroup := len(g.members) > 1
	for i, m := range slices.Clone(g.members) {
		err := include(m.candidate, m.calls(), inGroup)
		if err != nil && i == 0 {
			return err
		}
		if err != nil {
			g.postpone(m)
		}
	}
	return nil
}

// readWithoutChecking reads the versions after a lost race, but doesn't check the members against them: that may take
// requests, and is wasted if they are offered next. It reports whether it has reached the end of the log. After a
// failure it leaves everything to [commitGroup.catchUp].
func (g *commitGroup) readWithoutChecking(ctx context.Context) (atEnd bool) {
	if g.state != contested || !g.sharesVersions() {
		return false
	}
	var checking errgroup.Group
	known, names := g.c.tail.newestState(), 2+g.c.versionsMissed()
	checking.Go(func() error { return g.c.checkNotReplaced(ctx, known) })
	found, err := g.c.readOn(ctx, names)
	failure := checking.Wait()
	commits, _ := g.c.tail.since(g.table, g.tried)
	if err != nil || failure != nil || len(commits) == 0 || g.holds(commits[0]) {
		return false
	}
	g.on(foundOther)
	return found < names && g.mayWrite(g.tried+int64(len(commits)))
}

// A decision is the end of an offer.
type decision struct {
	commits map[string]*deltalog.Commit // those that have its transactions, by transaction id
	refusal string                      // why no commit has the others; empty if there are none
}

// An offerSearch searches each version once for the decision of an offer. That is the first version that names the
// offer: a later one may refuse it because its transactions are already in the log.
type offerSearch struct {
	c       *Committer
	offer   offerName
	table   string
	next    int64           // the first version that has not been searched
	missing map[string]bool // the ids of the transactions that no version so far has
	found   decision
}

func (c *Committer) newOfferSearch(offer offerName, table string, txnIDs ...string) *offerSearch {
	s := &offerSearch{c: c, offer: offer, table: table, next: offer.From}
	for _, id := range txnIDs {
		put(&s.missing, id, true)
	}
	return s
}

// advance searches the versions that have become known. The result is nil if they don't decide the offer.
func (s *offerSearch) advance(ctx context.Context) (*decision, error) {
	newest := s.c.tail.newestState()
	switch {
	case newest == nil:
		return nil, nil
	case newest.Metadata.ID != s.table:
		return nil, errReplaced
	}
	return s.advanceTo(ctx, newest.Version)
}

// advanceTo is like advance, for the versions up to a given one.
func (s *offerSearch) advanceTo(ctx context.Context, version int64) (*decision, error) {
	for commit, err := range s.c.commitsBetween(ctx, s.table, s.next, min(version, s.offer.Last())) {
		if err != nil {
			return nil, err
		}
		s.next = commit.Version + 1
		for _, id := range idsIn(commit) {
			if id != "" && s.missing[id] {
				delete(s.missing, id)
				put(&s.found.commits, id, commit)
			}
		}
		if len(s.missing) == 0 {
			return &s.found, nil
		}
		if refusal, decided := decides(commit, s.offer); decided {
			s.found.refusal = cmp.Or(refusal, "the offer doesn't have the transaction")
			return &s.found, nil
		}
	}
	if version >= s.offer.Last() {
		s.found.refusal = fmt.Sprintf("no version up to %d has accepted it", s.offer.Last())
		return &s.found, nil
	}
	return nil, nil
}

// offerAndWait makes an offer and waits for its decision, until the budget of the pacer's transaction is used up. After
// an error the offer may still be accepted.
func (c *Committer) offerAndWait(ctx context.Context, o *ownOffer, table string, p *pacer) (decision, error) {
	defer c.sharing.register(o)()
	defer p.endWait()
	s := c.newOfferSearch(o.offerName, table, o.txnIDs...)
	w := &offerWaiter{c: c, offer: o, pacer: p, names: 1 + c.versionsMissed()}
	for {
		w.noteCollector()
		from := s.next
		d, failure := s.advance(ctx)
		if d != nil {
			c.notifyMoved() // Commit returns only after Moved has been called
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
	offer, ok := offerfile.ParseName(e.Offer)
	if !ok {
		return StillOpen, fmt.Errorf("%q is not the name of an offer", e.Offer)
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
	withdrawn := offerfile.Refusal{Offer: e.Offer, Reason: "withdrawn, unless an earlier version has it"}
	record := offerfile.Record{Refused: []offerfile.Refusal{withdrawn}}
	writeRecord(txn.CommitInfo, &record)
	_, failure := c.Commit(ctx, txn)
	if fate, err = c.fateOfOffer(ctx, offer, e.TxnID); err == nil && fate == StillOpen && failure != nil {
		// Not wrapped: it is about another transaction.
		err = fmt.Errorf("withdrawing %s: %v", e.Offer, failure)
	}
	return fate, err
}

// fateOfOffer returns what the log says about an offer.
func (c *Committer) fateOfOffer(ctx context.Context, offer offerName, txnID string) (Fate, error) {
	if err := c.Refresh(ctx); err != nil {
		return StillOpen, err
	}
	newest := c.Head()
	d, err := c.newOfferSearch(offer, newest.Metadata.ID, txnID).advanceTo(ctx, newest.Version)
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap) && gap.CleanedUp:
		// The versions that are left can only prove that it was committed.
		s, err := txnsearch.Find(ctx, c.log, txnID, Holds,
			txnsearch.Options{From: offer.From, To: new(offer.Last()), Workers: maxFollowed})
		if err != nil {
			return StillOpen, err
		}
		if s.Commit == nil {
			return VersionGone, nil
		}
		return c.landed(ctx)
	case err != nil || d == nil:
		return StillOpen, err
	case d.commits[txnID] == nil:
		return Lost, nil
	}
	return c.fate(ctx, d.commits[txnID].Version)
}
