package ledger

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// WatchedFor is for how long a commit may still be overwritten, or get its checkpoint. Spark needs less than a second
// between its check that the version is free and its write, or some more if the machine stalls.
const WatchedFor = 5 * time.Minute

// A Ledger belongs to one log. It is safe for concurrent use.
type Ledger struct {
	// EntriesVary is set once the commit of a head has had another entry, without any sign of other contents.
	EntriesVary atomic.Bool

	mu             sync.Mutex
	contradictions []int64 // the first version that each one affects
	suspectUpTo    int64   // see [Ledger.Suspect]; -1 if there is no such version

	commits    map[int64]commit // the watched ones, by version; nil if no writer overwrites commits
	newestTime time.Time        // of the last commit in the log, by the store's clock
	rechecked  time.Time        // when the watched commits were last compared with the log

	newest  Checkpoint // in the log
	foreign Checkpoint // the last newest one that this process didn't write
	writing int64      // the version of the last checkpoint that this process began to write

	searching     *semaphore.Weighted // held, without mu, during a [Search]
	cleared       checkpointRange     // these keep all paths
	respelledUpTo int64               // see [Ledger.SeeRespeller]; -1 if there is no such version

	// When a commit of another writer was last seen, when one of an old delta-rs, and when the hint was last read.
	otherAt, respellerAt, hintedAt time.Time
}

// New returns an empty ledger. It watches commits only if other writers may overwrite them.
func New(overwritable bool) *Ledger {
	l := &Ledger{
		suspectUpTo: -1, newest: NoCheckpoint, foreign: NoCheckpoint, writing: -1,
		searching: semaphore.NewWeighted(1), cleared: noCheckpoints, respelledUpTo: -1,
	}
	if overwritable {
		l.commits = map[int64]commit{}
	}
	return l
}

// Contradict outdates all views, because the log no longer has a version as it was read.
func (l *Ledger) Contradict(version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.contradict(version)
}

func (l *Ledger) contradict(version int64) {
	l.outdate(version)
	l.suspectUpTo = max(l.suspectUpTo, version)
	maps.DeleteFunc(l.commits, func(watched int64, _ commit) bool { return watched >= version })
}

// outdate makes all views start again, without the checksum files of the watched commits.
func (l *Ledger) outdate(firstContradicted int64) {
	l.contradictions = append(l.contradictions, firstContradicted)
	for watched, c := range l.commits {
		l.suspectUpTo = max(l.suspectUpTo, watched)
		c.skipped = false
		l.commits[watched] = c
	}
}

// Suspect records that the checksum files up to a version may describe a commit that is gone.
func (l *Ledger) Suspect(version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspectUpTo = max(l.suspectUpTo, version)
}

// TrustsChecksumsAfter reports whether a checksum file may stand in for the checkpoint of a version. Writers derive
// each such file from the one before it, so a suspicion lasts until there is a later checkpoint.
func (l *Ledger) TrustsChecksumsAfter(checkpoint int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.suspectUpTo < 0 || checkpoint > l.suspectUpTo
}

// A Basis is what was known of the log when a view was made. The zero Basis is never outdated.
type Basis struct {
	Checkpoint Checkpoint // the newest one that the view's paths take into account

	ledger         *Ledger
	contradictions int
}

// Basis returns the basis of a view that is made now.
func (l *Ledger) Basis() Basis {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Basis{Checkpoint: l.newest, ledger: l, contradictions: len(l.contradictions)}
}

// A View has the basis of a public type, which embeds it under an unexported name. It has no exported members, so
// that type's API doesn't grow.
type View struct{ basis Basis }

// ViewAt returns a view with a basis.
func ViewAt(b Basis) View { return View{b} }

func (v View) viewBasis() Basis { return v.basis }

// BasisOf returns the basis of a value that embeds a [View]: a deltalog.Head or deltalog.Parts.
func BasisOf(v interface{ viewBasis() Basis }) Basis { return v.viewBasis() }

// MayBeOverwritten reports whether other writers may overwrite the view's commits. Without a ledger, they may.
func (b Basis) MayBeOverwritten() bool { return b.ledger == nil || b.ledger.WatchesCommits() }

// Outdated reports whether the log has since contradicted any version, or may have.
func (b Basis) Outdated() bool { return len(b.since()) > 0 }

// Contradicted reports whether the log has since contradicted a version, or an earlier one.
func (b Basis) Contradicted(version int64) bool {
	return slices.ContainsFunc(b.since(), func(first int64) bool { return first <= version })
}

// Contradict is [Ledger.Contradict] for the ledger of the view, unless that is known already.
func (b Basis) Contradict(version int64) {
	if b.ledger != nil && !b.Contradicted(version) {
		b.ledger.Contradict(version)
	}
}

func (b Basis) since() []int64 {
	if b.ledger == nil {
		return nil
	}
	b.ledger.mu.Lock()
	defer b.ledger.mu.Unlock()
	return b.ledger.contradictions[b.contradictions:] // only appended to
}
