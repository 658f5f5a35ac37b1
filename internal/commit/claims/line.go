package claims

import (
	"cmp"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/logstore"
)

// Dir has the claims. Readers of the log ignore its subfolders.
const Dir = "_delta_log/_deltaskip/claims"

// These begin the names of claims, in their order.
const (
	pausePrefix = Dir + "/0-1-pause-v1-"
	logPrefix   = Dir + "/0-2-log-v1-"
	afterLog    = Dir + "/0-3" // the rank of a writer without a claim on the log
	rowsPrefix  = Dir + "/"
	afterAll    = Dir + "/\xff"
)

// PauseVariable is the environment variable by which the command of a pause knows that the pause is its own.
// It has the names of claims with spaces between them, because such a command may be a pause itself.
const PauseVariable = "DELTASKIP_PAUSE"

const (
	// maxLease is the longest time for which a dead writer delays others.
	maxLease = 30 * time.Second
	// abandoned is the age at which a claim is dropped at first sight. It allows for clocks that disagree.
	abandoned = 10 * time.Minute
	// pauseGrace is how long before a poll a mere suspicion counts as a pause. Busy writers often skip versions, and
	// without it each of their commits would have to confirm its files.
	pauseGrace = time.Minute
	// maxClaims is how many claims are read before the old ones are skipped. maxListed limits the others.
	maxClaims, maxListed = 1000, 10_000
)

// A Line is the queue of a table's claims, as one writer knows it. It is safe for concurrent use.
type Line struct {
	Callers Callers
	// Commits has the waits of the writer's queue of commits, and those for its turn.
	Commits holdup.Record

	store     logstore.Store
	clock     retry.Clock
	writer    *pacing.Writer
	id        string   // is in the names of this writer's claims
	inherited []string // the pauses that this process runs in, of any table

	report   func(error) // may be nil
	refusals sync.Map    // the costs that were reported
	polls    holdup.Record
	yields   atomic.Bool // the next change waits for the claims that a busy writer's poll has found

	mu       sync.Mutex
	others   []*otherClaim // of the last poll, in order
	own      []*Claim      // that are raised
	ended    chan struct{} // closed and replaced when one of them ends
	made     int           // claims so far
	polling  chan struct{} // closed when the poll that is under way ends; nil if there is none
	polledAt time.Time     // when the last poll ended
	// A suspicion is a sign that there may be a new claim. A poll answers the suspicions from before it began, and
	// another poll is due while answered is less than suspicions.
	suspicions, answered int
	unsure               bool      // a required poll has failed, so the next commit polls again
	hasRead              bool      // the writer has begun to read the log
	firstPoll            time.Time // when the first poll began, by the machine's clock
	announced            string    // the pause that the log has announced since the last poll; empty if there is none
	pauseEnded           time.Time // when this writer learned that the last pause was over, by the machine's clock
	pauseSuspicion       int       // the number of the last suspicion that is known to be about a pause
	unseenPauseEnded     time.Time // like pauseEnded, for a pause that may have ended before any poll found it

	urgent      string               // the last announced claim that is no pause; may be empty
	listFailure error                // of the last poll
	leftovers   map[string]time.Time // this writer's claims that it couldn't delete, and when it tried
	hasListed   bool                 // some poll has worked

	stampDue bool          // the next poll writes the stamp
	skew     time.Duration // by how much the store's clock was ahead at the last stamp
}

// An otherClaim is a claim of another writer. Its lease outlasts the calls that wait: if each call began to count
// again, calls whose deadlines are shorter than the lease of a dead writer would all fail.
type otherClaim struct {
	logstore.Entry
	first, renewed time.Time // when this writer first saw the claim, and its present content
	expired        bool
	doubted        bool // its age has called for a stamp
	swept          bool // it has expired, and this writer sends no further request to delete it
}

// NewLine returns the line of one writer of the table in a guarded store. A nil clock means the machine's.
func NewLine(store logstore.Store, clock retry.Clock) *Line {
	id := uuid.NewV4().String()
	return &Line{
		store: store, clock: cmp.Or(clock, retry.Machine), id: id, writer: pacing.NewWriter(id[:8]),
		inherited: inheritedPauses(), ended: make(chan struct{}), leftovers: map[string]time.Time{},
	}
}

// Writer returns the writer whose line this is.
func (l *Line) Writer() *pacing.Writer { return l.writer }

// Suspect records that there may be a new claim, so that the writer polls before its next version.
func (l *Line) Suspect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
}

// SuspectPause is like [Line.Suspect] if a pause is known to have begun.
func (l *Line) SuspectPause() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
	l.pauseSuspicion = l.suspicions
}

// PauseAnnounced is like [Line.SuspectPause] after a commit that names the pause's claim.
func (l *Line) PauseAnnounced(info *action.CommitInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
	l.pauseSuspicion = l.suspicions
	l.announced = announcedIn(info)
}

// ClaimAnnounced is like [Line.Suspect] after a commit that announces another claim, such as that of a restore.
func (l *Line) ClaimAnnounced(info *action.CommitInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
	l.urgent = announcedIn(info)
}

func announcedIn(info *action.CommitInfo) string {
	return Dir + "/" + path.Base(strings.Trim(string(info.Get(AnnouncementKey)), `"`))
}

// PausedSince reports whether a pause may have been in effect after a time.
func (l *Line) PausedSince(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.answered < l.suspicions || l.knowsPause() || !l.pauseEnded.Before(t) || !l.unseenPauseEnded.Before(t)
}

// answer records that a poll has answered the suspicions up to some number. If it finds no pause, that proves nothing
// about the past: the pause may have ended just before.
func (l *Line) answer(suspicions int) {
	if l.answered == suspicions {
		return
	}
	ended := time.Now()
	if l.pauseSuspicion <= l.answered {
		ended = ended.Add(-pauseGrace)
	}
	if ended.After(l.unseenPauseEnded) {
		l.unseenPauseEnded = ended
	}
	l.answered = suspicions
}

// SincePause returns how long ago the last known pause was in effect. A pause doesn't hold its own command, whose
// budgets run as if there had never been one.
func (l *Line) SincePause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inheritedRank() < afterAll && !l.before(afterAll, true).Paused {
		return math.MaxInt64
	}
	if l.knowsPause() {
		return 0
	}
	return time.Since(l.pauseEnded)
}

// knowsPause reports whether there is a pause, as far as the writer has polled.
func (l *Line) knowsPause() bool {
	isPause := func(s *otherClaim) bool { return !s.expired && strings.HasPrefix(s.Name, pausePrefix) }
	isOwnPause := func(c *Claim) bool { return strings.HasPrefix(c.name, pausePrefix) }
	return l.announced != "" || slices.ContainsFunc(l.others, isPause) || slices.ContainsFunc(l.own, isOwnPause)
}

// MissedVersions records that the writer has skipped versions, which may have announced a pause. It has read the last
// of them at some time, where zero means now. A new writer polls while it opens the table, and needn't poll twice.
func (l *Line) MissedVersions(read time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hasRead || cmp.Or(read, time.Now()).Sub(l.firstPoll) >= pacing.MaxPoll {
		l.suspicions++
	}
	l.hasRead = true
}

// ForVersion returns the claims before a version. If the version has a transaction of this process, it takes the rank
// of the process's first claim. Transactions that were queued ahead of the claiming one would otherwise block it.
func (l *Line) ForVersion(ownTransaction bool) pacing.Claims {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !ownTransaction {
		return l.before(afterLog, false)
	}
	return l.before(l.rank(), true)
}

// HasClaimOnLog reports whether this process has asked others not to write versions.
func (l *Line) HasClaimOnLog() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rank() < afterLog || l.inheritedRank() < afterLog
}

func (l *Line) rank() string {
	rank := afterLog
	for _, c := range l.own {
		rank = min(rank, c.rank)
	}
	return rank
}

// inheritedRank returns the first pause that the process runs in, or a name after those of all claims.
func (l *Line) inheritedRank() string {
	for _, s := range l.others {
		if !s.expired && slices.Contains(l.inherited, s.Name) {
			return s.Name
		}
	}
	return afterAll
}

// before returns the claims before a name. inherits says that the pause of the process lets it go first.
func (l *Line) before(rank string, inherits bool) pacing.Claims {
	known := pacing.Claims{Suspected: l.answered < l.suspicions, PolledAt: l.polledAt}
	if inherits {
		rank = min(rank, l.inheritedRank())
	}
	count := func(name string, since time.Time) {
		if name >= rank {
			return
		}
		known.Ahead++
		known.Paused = known.Paused || strings.HasPrefix(name, pausePrefix)
		if known.Ahead == 1 || since.Before(known.Since) {
			known.Since = since
		}
	}
	for _, s := range l.others {
		if !s.expired {
			count(s.Name, s.first)
		}
	}
	for _, c := range l.own {
		count(c.name, c.raised)
	}
	return known
}
