package conflict

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/delta/commitsize"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// Limits of the offers that a collector lists in one round, and holds in memory. Others wait for a later round.
	maxOffersListed = 10_000
	maxOffersHeld   = 2000
	maxBytesHeld    = 64 << 20
	// maxSingles limits the consecutive versions that have a single offer while no other offer waits. At the limit,
	// sharing no longer pays, and writers race again.
	maxSingles = 16
	// collectorLinger is for how many round trips a collector goes on without getting an offer.
	collectorLinger = 24
	// sweepEvery is after how many versions a writer polls for offers that were left behind.
	sweepEvery = 100
	// fullSweepEvery is after how many versions a collector lists the whole folder of offers.
	fullSweepEvery = 100_000
	// prepareTrips is how long before the end of the table's interval a collector lists and reads the offers.
	prepareTrips = 3
)

// A collector turns offers into versions. It works in rounds of two round trips, or more if it merges deletion vectors:
//
//	read the new offers, check them ──► write the version ──► read the new offers, check them ──► …
//	                                    list the offers
//
// It may stop or fail at any point, because writers learn outcomes only from the log.
type collector struct {
	c     *Committer
	run   *collectorRun
	pacer *pacer

	pending []*pendingOffer    // in order of arrival
	settled map[offerName]bool // decided offers that listings may still show
	singles int                // see maxSingles
	losses  int                // races since its last version
	// mostOffers limits the offers that the next version decides, after one was too large. 0 means no limit.
	mostOffers int
	// hurried says that the last round has lost a race, or was woken by an offer of this process. Being fast then
	// matters more than having the newest offers of others.
	hurried bool

	active     time.Time               // when the last version was written, or the collector began
	wrote      time.Time               // when the last version was written
	held       time.Duration           // for how long it has waited for its turn since then
	listing    func() []logstore.Entry // waits for the listing that is under way; nil if there is none
	background sync.WaitGroup          // deletions, and polls for claims
	undeleted  atomic.Int64            // deletions in a row that the store has refused
}

// A pendingOffer is an offer that no known version has decided.
type pendingOffer struct {
	offerName
	own     *ownOffer // nil if it is another process's
	data    []byte
	expires time.Time // by the committer's clock

	searched  int64          // the first version that has not been searched for a decision
	checkedAt *deltalog.Head // the version that this round has brought it up to; nil if it could not
	refusal   string         // why the next version refuses all of it; empty if there is no reason so far
	decided   bool

	offered []*offerfile.Txn // nil until it is decoded
	members []*offeredMember // those that may still be accepted, rebased up to searched; nil before the first check
	failure error            // why the first dropped member can't be accepted
}

// An offeredMember is a transaction of an offer.
type offeredMember struct {
	contender
	calls int   // see [commitGroup.calls]
	err   error // why it can't be accepted
}

// startCollector starts a collector, unless one is running. It ends by itself when no offers arrive. singles is as
// in [collector]: 0 if the committer has promised to collect, and otherwise maxSingles.
func (c *Committer) startCollector(singles int) {
	if c.Head() == nil { // its callers fill in their transactions by hand, and it has never read the table
		return
	}
	suspended := c.isSuspended()
	s := &c.sharing
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.collector != nil || (s.closed || suspended) && len(s.waiting) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(s.waits.Attach(c.opened))
	s.collector = &collectorRun{cancel: cancel, round: make(chan struct{}), leading: singles < maxSingles}
	k := &collector{
		c: c, run: s.collector, pacer: &pacer{c: c},
		settled: map[offerName]bool{}, singles: singles, active: c.o.Clock.Now(),
	}
	s.running.Go(func() {
		defer cancel()
		err := k.collect(ctx)
		s.mu.Lock()
		s.collector, k.run.err = nil, err
		close(k.run.round)
		s.mu.Unlock()
		if err != nil {
			c.checker.observe(ctx, CollectorFailed{Err: err})
		}
		defer alarm.AfterFunc(closeTimeout, cancel).Stop()
		k.takeListing()
		k.background.Wait()
	})
}

// errRival ends a collector that has lost a race to another one. The last winner goes on.
var errRival = errors.New("another process collects offers")

// collect runs rounds until nothing is left to do. An error is one that trying again doesn't help with.
func (k *collector) collect(ctx context.Context) (err error) {
	defer host.Recover(&err)
	defer k.pacer.endClaim()
	defer k.pacer.endWait()
	for failures := 0; ; k.endRound() {
		k.claimIfStarved(ctx)
		err := k.round(ctx)
		switch {
		case errors.Is(err, errRival), ctx.Err() != nil:
			return nil
		case err != nil && (!temporary(err) || errors.Is(err, ErrSpark) || errors.Is(err, logstore.ErrNotDurable)):
			return err
		case k.isDone():
			return nil
		case err == nil:
			failures = 0
		default:
			failures++
			o := &k.c.o
			waits := retry.Waits{First: k.c.writer.Timeout(2), Longest: o.MaxWait, Clock: o.Clock, Random: o.Random}
			k.pacer.waiting = k.pacer.waiting.Then(ctx, forRecovery)
			_ = waits.Sleep(ctx, failures) // the next round notices the end of ctx
		}
	}
}

// isDone reports whether the collector should end. It never does while its own process waits for it.
func (k *collector) isDone() bool {
	own, closed := k.c.sharing.ownOffers()
	if slices.ContainsFunc(own, func(o *ownOffer) bool { return !k.settled[o.offerName] }) {
		return false
	}
	if closed || k.c.isSuspended() {
		return true
	}
	idle := k.c.o.Clock.Now().Sub(k.active)
	return !k.leads() && len(k.pending) == 0 || idle < 0 || idle > k.c.writer.Timeout(collectorLinger)
}

// leads reports whether other writers are asked to rely on this collector.
func (k *collector) leads() bool { return k.singles < maxSingles }

// endRound wakes the transactions of this process that wait.
func (k *collector) endRound() {
	k.c.sharing.mu.Lock()
	defer k.c.sharing.mu.Unlock()
	close(k.run.round)
	k.run.round, k.run.leading = make(chan struct{}), k.leads()
}

// round takes in new offers, and writes a version if any offer can be decided.
func (k *collector) round(ctx context.Context) error {
	c := k.c
	if step := k.next(ctx, prepareTrips*c.writer.Trip()); step.Act == pacing.Wait {
		return k.sitOut(ctx, step)
	}
	confirmation := c.confirmer.expect()
	if !k.hurried {
		k.addListedOffers(ctx)
	}
	k.hurried = false
	// The offers are read, so the collector is as fast as any writer when the interval ends.
	for step := k.next(ctx, 0); step.For == pacing.ForInterval; step = k.next(ctx, 0) {
		if err := k.pacer.runStep(ctx, step, nil); err != nil {
			return err
		}
	}
	k.addOwnOffers()
	if len(k.pending) == 0 {
		return k.waitForOffers(ctx)
	}
	k.endRound() // the transactions of this process stop racing with their own collector
	eachAtOnce(k.pending, (*pendingOffer).decode)
	head, err := k.newest(ctx)
	if err != nil {
		return err
	}
	ctx, end := labels.Begin(ctx, labels.Commit, c.o.Table, head.Metadata)
	defer end()
	began := c.now()
	var v *collection
	c.checker.labelled(ctx, labels.Check, func(ctx context.Context) {
		k.checkOffers(ctx, head)
		v, err = k.assemble(ctx, head)
	})
	switch {
	case err != nil:
		return err
	case v == nil:
		return k.waitForOffers(ctx)
	case !logtail.Recent(began.clock, c.now().clock) || !logtail.Recent(began.machine, time.Now()):
		return nil // the process has stalled, and offers may have expired
	case k.next(ctx, 0).Act == pacing.Wait: // by a version that this round has read
		return nil
	}
	return k.write(ctx, v, confirmation)
}

// next returns the step before the next version. lead is as in [pacing.View].
func (k *collector) next(ctx context.Context, lead time.Duration) pacing.Step {
	return k.pacer.next(ctx, k.c.newestView(pacing.Collecting, lead))
}

// sitOut spends a round waiting.
func (k *collector) sitOut(ctx context.Context, step pacing.Step) error {
	began := k.c.o.Clock.Now()
	err := k.pacer.runStep(ctx, step, nil)
	took := k.c.o.Clock.Now().Sub(began)
	k.active = k.active.Add(took)
	k.held += took
	if k.held > k.c.writer.Timeout(1) {
		k.takeListing() // it is outdated
		k.hurried = false
	}
	if k.held > offerfile.Lifetime/2 { // offers of this process must not expire: they are taken in again
		k.pending = nil
	}
	return err
}

// waitForOffers waits between rounds that have nothing to write. An offer of this process ends the wait.
func (k *collector) waitForOffers(ctx context.Context) error {
	if !k.leads() && len(k.pending) == 0 {
		return nil
	}
	waiting, wake := context.WithCancel(ctx)
	defer wake()
	k.c.sharing.onOffer(k.run, wake)
	if !k.addOwnOffers() {
		err := k.c.o.Clock.Sleep(waiting, k.c.writer.Trip())
		if waiting.Err() == nil {
			return err
		}
	}
	k.hurried = true
	return ctx.Err()
}

// newest returns the version to build on. It reads the log if the tail may be behind.
func (k *collector) newest(ctx context.Context) (*deltalog.Head, error) {
	head := k.c.tail.newestState()
	// A new offer that has read a later version shows that the tail is behind.
	readLater := func(p *pendingOffer) bool { return p.searched == 0 && p.newestRead() > head.Version }
	if head != nil && k.c.isNewest(head) && !slices.ContainsFunc(k.pending, readLater) {
		return head, nil
	}
	if err := k.catchUp(ctx); err != nil {
		return nil, err
	}
	if head = k.c.tail.newestState(); head == nil {
		return nil, errors.New("the newest version is not known yet")
	}
	return head, nil
}

// catchUp reads the log to its end. The error is errRival if another collector has been at work.
func (k *collector) catchUp(ctx context.Context) error {
	before := k.c.Head().Version
	if err := k.c.readToEnd(ctx); err != nil {
		return err
	}
	return k.rivalSince(before)
}

// rivalSince returns errRival if the last of the collected versions after a given one is that of another collector,
// which goes on. A suspended committer relies on no rival, because its offers may have no files.
func (k *collector) rivalSince(version int64) error {
	if k.c.isSuspended() {
		return nil
	}
	for v := k.c.Head().Version; v > version; v-- {
		commit := k.c.tail.commit(v)
		if goesOn, said := collecting(commit); said {
			if s := SharedVersionOf(commit); goesOn && (s == nil || s.Collector != k.c.writer.Name()) {
				return errRival
			}
			break
		}
	}
	return nil
}

// write writes a version. A commit group does the write, so the rules for clean-ups and for deletion vectors are those
// of any commit. Its outcome may stay unknown: the next round then builds another version of that number, and at most
// one of the two gets into the log.
func (k *collector) write(ctx context.Context, v *collection, confirmation int64) error {
	c, t := k.c, v.folded
	cg := c.newCommitGroup(t.info.TxnID(), &member{candidate: t, confirmation: confirmation})
	defer k.background.Go(func() { cg.deleteUnusedVectors(ctx) })
	if !cg.mayWrite(t.next) {
		return cmp.Or(k.catchUp(ctx), k.waitForOffers(ctx))
	}
	if len(t.packed) > 0 {
		read := c.checker.prefetchMarks(t)
		k.background.Go(func() { read(ctx) })
	}
	if err := cg.writeVectors(ctx, t.packed); err != nil {
		return err
	}
	k.takeListing()                  // of a round that has lost
	if intervalOf(t.metadata) == 0 { // otherwise the next round lists them when its time has come
		k.startListing(ctx)
	}
	k.background.Go(c.line.Committing(ctx, true))
	_, err := cg.write(ctx, t, max(v.calls, 1))
	if commitsize.Exceeded(err) {
		return k.shrink(v, err)
	}
	c.sharing.noteSync(cg.id, err)
	if errors.Is(err, logstore.ErrExists) ||
		errors.Is(err, logstore.ErrOutcomeUnknown) && !errors.Is(err, logstore.ErrNotDurable) {
		failure := k.catchUp(ctx)
		commit := c.tail.commit(t.next)
		if commit == nil {
			return cmp.Or(failure, err)
		}
		if !Holds(commit, cg.id) {
			cg.on(foundOther)
			k.losses++
			k.singles, k.hurried = 0, true
			return cmp.Or(failure, k.rivalSince(t.next-1))
		}
		err = nil
	}
	if err != nil {
		return err
	}
	k.wrote = c.o.Clock.Now()
	k.active, k.held = k.wrote, 0
	k.singles = v.singles
	k.losses = 0
	k.mostOffers = 0
	c.writer.Collected(k.wrote)
	for _, p := range slices.Concat(v.accepted, v.refused) {
		p.decided = true
	}
	k.dropDecided(ctx)
	c.checker.observe(ctx, Collected{
		Version: t.next, Collector: c.writer.Name(), Members: len(v.accepted), Refused: len(v.refused),
		Waiting: len(k.pending),
	})
	return nil
}

// startListing begins to list the folder of offers. A listing that fails is short: offers wait for the next one, or
// their writers collect them.
func (k *collector) startListing(ctx context.Context) {
	var entries []logstore.Entry
	after := k.listingStart()
	var listing sync.WaitGroup
	listing.Go(func() {
		defer host.Recover(new(error))
		for e, err := range k.c.log.Guarded().List(ctx, offerfile.Dir, after) {
			if err != nil || len(entries) == maxOffersListed {
				k.c.suspendIfRefused(err)
				return
			}
			entries = append(entries, e)
		}
	})
	k.listing = func() []logstore.Entry {
		listing.Wait()
		return entries
	}
}

// listingStart returns the name after which to list. A bucket with versioning keeps a marker for each deleted offer,
// and a listing is slowed by all that it passes. So it begins with the oldest offer that a version could still accept.
// Offers before that were left behind by writers that died. Now and then, a listing goes back to delete them.
func (k *collector) listingStart() string {
	next := k.c.Head().Version + 1
	from := next - offerfile.Window
	switch {
	case next%fullSweepEvery == 0:
		from = 0
	case k.wrote.IsZero() || next%sweepEvery == 0:
		from -= offerfile.Window
	}
	if from <= 0 {
		return ""
	}
	return offerName{From: from}.Path()
}

// takeListing waits for the listing that is under way, if there is one.
func (k *collector) takeListing() []logstore.Entry {
	listing := k.listing
	k.listing = nil
	if listing == nil {
		return nil
	}
	return listing()
}

// addListedOffers takes in the offers of other processes.
func (k *collector) addListedOffers(ctx context.Context) {
	listedDuringWrite := k.listing != nil
	if !listedDuringWrite {
		k.startListing(ctx)
	}
	before := len(k.pending)
	k.readOffers(ctx, k.takeListing())
	if listedDuringWrite && len(k.pending) > before { // their writers would have raced for the last version
		k.singles = 0
	}
}

// readOffers reads the listed offers that are new, and deletes abandoned offers.
func (k *collector) readOffers(ctx context.Context, entries []logstore.Entry) {
	fresh, stale := k.sortOut(entries)
	k.delete(ctx, stale)
	eachAtOnce(fresh, func(p *pendingOffer) {
		data, entry, err := k.c.log.Guarded().Get(ctx, p.Path(), offerfile.MaxBytes)
		k.c.suspendIfRefused(err)
		if errors.Is(err, logstore.ErrTooLarge) {
			p.refuse(offerfile.TooLarge(entry.Size))
		} else if err == nil { // otherwise it has been deleted, or the next round reads it
			p.data = append([]byte{}, data...)
		}
	})
	for _, p := range fresh {
		if p.data != nil || p.refusal != "" {
			k.pending = append(k.pending, p)
		}
	}
}

// sortOut returns the offers of a listing that are to be read, oldest first, and the files that are to be deleted. It
// forgets the decided offers that the listing no longer shows.
func (k *collector) sortOut(entries []logstore.Entry) (fresh []*pendingOffer, stale []string) {
	slices.SortStableFunc(entries, func(a, b logstore.Entry) int { return a.ModTime.Compare(b.ModTime) })
	now := k.c.o.Clock.Now()
	storeNow := now // this machine's clock may be behind, which must not keep old offers alive
	if n := len(entries); n > 0 && entries[n-1].ModTime.After(now) {
		storeNow = entries[n-1].ModTime
	}
	own, _ := k.c.sharing.ownOffers()
	held := map[offerName]bool{}
	var bytes int64
	for _, p := range k.pending {
		held[p.offerName] = true
		bytes += int64(len(p.data))
	}
	for _, o := range own {
		held[o.offerName] = true
	}

	next := k.c.Head().Version + 1
	settled := map[offerName]bool{}
	for _, e := range entries {
		base := path.Base(e.Name)
		left := offerfile.Lifetime - storeNow.Sub(e.ModTime)
		name, isOffer := offerfile.ParseName(base)
		switch {
		case strings.HasPrefix(base, offerfile.TurnRequestPrefix):
			stale = append(stale, e.Name)
		case !isOffer: // a temporary file of the store, or something of a later release
		case k.settled[name]:
			settled[name] = true
		case held[name]:
		case left <= 0 || name.Last() < next:
			settled[name] = true
			stale = append(stale, e.Name)
		case len(held)+len(fresh) < maxOffersHeld && bytes < maxBytesHeld:
			fresh = append(fresh, &pendingOffer{offerName: name, expires: now.Add(left)})
			bytes += min(e.Size, offerfile.MaxBytes)
		}
	}
	for _, o := range own {
		settled[o.offerName] = k.settled[o.offerName]
	}
	k.settled = settled
	return fresh, stale
}

// addOwnOffers takes in the offers of this process, from memory. It reports whether any was new.
func (k *collector) addOwnOffers() (added bool) {
	own, _ := k.c.sharing.ownOffers()
	for _, o := range own {
		if !k.settled[o.offerName] &&
			!slices.ContainsFunc(k.pending, func(p *pendingOffer) bool { return p.offerName == o.offerName }) {
			p := &pendingOffer{
				offerName: o.offerName, own: o, data: o.data, expires: k.c.o.Clock.Now().Add(offerfile.Lifetime),
			}
			if k.c.isStale(o) {
				p.refusal = errVacuumed.Error()
			}
			k.pending = append(k.pending, p)
			added = true
		}
	}
	// A collector that begins with offers of others, or after lost races, has found writers that need it.
	if k.wrote.IsZero() &&
		slices.ContainsFunc(k.pending, func(p *pendingOffer) bool { return p.own == nil || p.own.raced }) {
		k.singles = 0
	}
	return added
}

// dropDecided forgets the offers that are decided, and deletes their files.
func (k *collector) dropDecided(ctx context.Context) {
	var files []string
	k.pending = slices.DeleteFunc(k.pending, func(p *pendingOffer) bool {
		if p.decided {
			k.settled[p.offerName] = true
			if p.own == nil || p.own.stored.Load() {
				files = append(files, p.Path())
			}
		}
		return p.decided
	})
	k.delete(ctx, files)
}

// delete deletes files in the background. That is always safe, because a file decides nothing: a writer that still
// waits has its offer in memory. A file that stays is deleted by a later collector.
func (k *collector) delete(ctx context.Context, names []string) {
	if len(names) > 0 {
		k.background.Go(func() { eachAtOnce(names, func(name string) { k.deleteFile(ctx, name) }) })
	}
}

// deleteFile deletes a file. One that is refused may be locked, but two in a row show that offers would pile up.
func (k *collector) deleteFile(ctx context.Context, name string) {
	if k.undeleted.Load() > 1 && k.c.isSuspended() { // a collector may outlast a suspension
		return
	}
	err := k.c.log.Guarded().Delete(ctx, name)
	if err == nil {
		k.undeleted.Store(0)
	}
	if refusal.Is(err) && k.undeleted.Add(1) > 1 {
		k.c.suspendIfRefused(err)
	}
}
