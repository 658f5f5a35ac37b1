package conflict

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/offerfile"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// A log takes one version per round trip. In a table with the property deltaskip.sharedVersions, processes get past
// that limit by putting several transactions into one version. They meet only in the store:
//
//	writer ── offer ──► _delta_log/_deltaskip/offers ──► collector: checks each offer against the versions since its
//	   ▲                                                     │      read version, and against the members before it
//	   └────────── follows the log ◄──── one version ◄───────┘      which names its members, and the offers it refused
//
//	commit_shared_offer.go     a transaction as an offer, and back; package offerfile has the format
//	commit_shared_writer.go    offering, and finding the decision
//	commit_shared_wait.go      following the log until then
//	commit_shared_collect.go   the loop of a collector, which lists, reads and deletes offers
//	commit_shared_check.go     an offer against the log
//	commit_shared_assemble.go  the version that decides the offers
//	commit_shared_refusal.go   racing instead, if the store refuses requests for offers
//	commit_shared_sync.go      making the version durable before a writer is answered
//
// An offer has one transaction, or all of a process's group. The version that decides it may accept only some of them.
//
// Safety doesn't depend on who collects, on how many do, or on any timeout. The writer of a version has read every
// version in which an offer may have been decided, and put-if-absent lets only one writer have the version. So the
// first version that names an offer decides it for good. Everything else here only affects speed.

// SharedVersionsProperty is the table property that lets transactions share versions, if it is "true": those of a
// [GroupCommitter], and those of different processes.
const SharedVersionsProperty = "deltaskip.sharedVersions"

const (
	// minFileRetention is the least time for which VACUUM must keep unreferenced files. It is far more than
	// offerfile.Lifetime.
	minFileRetention = time.Hour
	// stormRaces is after how many lost races of one transaction a committer reports [StormSeen].
	stormRaces = 10
)

// sharingObstacle returns why a table cannot have shared versions whatever its property says, or "".
func (c *Committer) sharingObstacle(p *action.Protocol, m *action.Metadata) string {
	const fileRetention = "delta.deletedFileRetentionDuration"
	if c.arbiter != nil || feature.Catalog(p) != "" {
		return "a catalog decides on the table's versions, and the right to write an offer is not the right to commit"
	}
	if !keepsLog(m) {
		return propLogRetention + " is a minute or less, so writers may miss the version that has their transaction"
	}
	if text, ok := m.Configuration[fileRetention]; ok {
		if kept, err := property.ParseInterval(text); err != nil || kept < minFileRetention.Seconds() {
			return fileRetention + " is less than an hour, so VACUUM may delete the files of a waiting offer"
		}
	}
	return ""
}

// shares reports whether a table has shared versions. A table with [IntervalProperty] has them by default.
func (c *Committer) shares(p *action.Protocol, m *action.Metadata) bool {
	wanted := m.Enabled(SharedVersionsProperty) || intervalOf(m) > 0 && m.Configuration[SharedVersionsProperty] == ""
	return wanted && c.sharingObstacle(p, m) == ""
}

// checkSharing refuses metadata that asks for shared versions where they cannot work.
func (c *Committer) checkSharing(t *candidate) error {
	if !t.changesMetadata || !t.metadata.Enabled(SharedVersionsProperty) {
		return nil
	}
	if obstacle := c.sharingObstacle(t.protocol, t.metadata); obstacle != "" {
		return &TransactionError{Action: t.metadata.Name(), Reason: fmt.Sprintf(
			"table property %s cannot be true, because %s: remove the property", SharedVersionsProperty, obstacle)}
	}
	return nil
}

// sharing is a committer's part in shared versions: the offers that its transactions wait for, and its collector.
type sharing struct {
	waits holdup.Record // of the collector

	storm sync.Once // reports StormSeen

	mu        sync.Mutex
	waiting   []*ownOffer   // in order of arrival
	collector *collectorRun // nil if none is running
	closed    bool
	running   sync.WaitGroup // collectors, which end after their deletions

	suspension suspension
	lastSync   atomic.Pointer[folderSync]
}

// A collectorRun is what other goroutines know of a running collector. sharing.mu protects it.
type collectorRun struct {
	cancel  context.CancelFunc
	leading bool          // other writers rely on this collector, so this process needs no files for its own offers
	round   chan struct{} // closed and replaced after each round
	err     error         // why it ended, if trying again won't help
	wake    func()        // ends its wait for offers; nil before the first wait
}

// register registers an offer of this process with its collectors, until stop is called.
func (s *sharing) register(o *ownOffer) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, o)
	if r := s.collector; r != nil && r.wake != nil {
		r.wake()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting = slices.DeleteFunc(s.waiting, func(other *ownOffer) bool { return other == o })
	}
}

// onOffer makes the next offer of this process call wake.
func (s *sharing) onOffer(r *collectorRun, wake func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.wake = wake
}

// ownOffers returns the offers that this process waits for, and whether the committer is being closed.
func (s *sharing) ownOffers() (offers []*ownOffer, closed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.waiting), s.closed
}

// localCollector returns the running collector and a copy of its state. Both are empty if there is none.
func (s *sharing) localCollector() (*collectorRun, collectorRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.collector == nil {
		return nil, collectorRun{}
	}
	return s.collector, *s.collector
}

// failure returns the error that ended a collector, or nil.
func (s *sharing) failure(r *collectorRun) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return r.err
}

// close lets the collector finish its round, but not for long. Other processes take over after a timeout.
func (s *sharing) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	if r, _ := s.localCollector(); r != nil {
		defer alarm.AfterFunc(closeTimeout, r.cancel).Stop()
	}
	s.running.Wait()
}

// adviseSharing says once that shared versions would help.
func (g *commitGroup) adviseSharing(ctx context.Context) {
	t := g.members[0].candidate
	if t.metadata == nil || g.c.shares(t.protocol, t.metadata) {
		return
	}
	g.c.sharing.storm.Do(func() {
		storm := StormSeen{Races: g.pacer.Races(), Obstacle: g.c.sharingObstacle(t.protocol, t.metadata)}
		g.c.checker.alert(ctx, storm)
	})
}

// Fields of commitInfo that a collector writes, besides membersKey. The first version that names an offer
// decides it. Other fields are kept if all transactions agree, and the counts in operationMetrics are added up.
const (
	offersKey = "deltaskip.offers" // an [offerfile.Record]
	// collectingKey is true if the collector goes on, so that writers should offer instead of racing. It is a separate
	// field because writers look at it before every commit.
	collectingKey = "deltaskip.collecting"
)

// SharedVersionOf returns what a commit records about members and offers, or nil if it has no such record.
func SharedVersionOf(c *deltalog.Commit) *offerfile.Record {
	var s offerfile.Record
	if c.Info == nil || json.Unmarshal(c.Info.Get(offersKey), &s) != nil {
		return nil
	}
	return &s
}

// writeRecord writes a record into a commitInfo.
func writeRecord(info *action.CommitInfo, s *offerfile.Record) {
	text, _ := json.Marshal(s) // strings and numbers always marshal
	info.Set(offersKey, text)
}

// decides reports whether a commit accepts or refuses an offer. refusal is empty if it accepts all of it.
func decides(c *deltalog.Commit, offer offerName) (refusal string, decided bool) {
	if c.Info == nil || !bytes.Contains(c.Info.Get(offersKey), []byte(offer.ID)) { // ids need no escapes
		return "", false
	}
	s, name := SharedVersionOf(c), offer.String()
	if s == nil {
		return "", false
	}
	if i := slices.IndexFunc(s.Refused, func(r offerfile.Refusal) bool { return r.Offer == name }); i >= 0 {
		return cmp.Or(s.Refused[i].Reason, "no reason given"), true
	}
	return "", slices.ContainsFunc(s.Accepted, func(a offerfile.Acceptance) bool { return a.Offer == name })
}

// markCollecting announces in a commit that its writer will collect offers, if many writers have just begun to race. It
// reports whether it did. Writers that read the commit stop racing. A collector that began after losing would have to
// beat all of them first.
func (g *commitGroup) markCollecting(t *candidate) bool {
	if !g.mayOffer() {
		return false
	}
	t.info.Set(collectingKey, nil) // of an earlier attempt
	earlier := g.c.tail.commit(t.next - 2)
	if g.pacer.Count == 0 || earlier == nil || g.c.Head() == nil ||
		!g.c.writer.ExpectsStorm(&g.pacer.Attempts, InfoOf(earlier).Timestamp, g.c.o.Clock.Now()) {
		return false
	}
	t.info.SetBool(collectingKey, true)
	return true
}

// collecting reports whether a commit says that its collector goes on. said is false if no collector wrote it.
func collecting(c *deltalog.Commit) (goesOn, said bool) {
	if c == nil || c.Info == nil {
		return false, false
	}
	flag := c.Info.Get(collectingKey)
	return string(flag) == "true", flag != nil
}

const (
	// collectorLookBack is how many versions of other writers may follow on that of a collector which is still at work.
	collectorLookBack = 4
	// collectorMemory is for how long a writer that hasn't read the log since assumes that a collector is still at
	// work.
	collectorMemory = 15 * time.Second
)

// collectorAtWork reports whether the newest known versions say that some process collects offers.
func (c *Committer) collectorAtWork() bool {
	newest := c.tail.newestState()
	for i := int64(0); newest != nil && i <= collectorLookBack; i++ {
		commit := c.tail.commit(newest.Version - i)
		if goesOn, said := collecting(commit); said {
			memory := collectorMemory + intervalOf(newest.Metadata)
			return goesOn && c.o.Clock.Now().Sub(InfoOf(commit).Timestamp) < memory
		}
	}
	return false
}
