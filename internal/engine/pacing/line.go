package pacing

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/internal/base/retry"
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
	// LookEvery is after how many commits a writer looks for claims, if it may be in somebody's way.
	LookEvery = 8

	// minPoll and maxPoll bound the time between two looks of a writer that waits.
	minPoll, maxPoll = time.Millisecond, time.Second
	// maxLease is the longest time for which a dead writer delays others.
	maxLease = 30 * time.Second
	// abandoned is the age at which a claim is dropped at first sight. It allows for clocks that disagree.
	abandoned = 10 * time.Minute
	// maxClaims limits how many claims are read.
	maxClaims = 1000
)

// A Line is what one writer knows of a table's claims. It goes by the machine's clock, and is safe for concurrent use.
type Line struct {
	store     logstore.Store
	id        string   // is in the names of this writer's claims
	inherited []string // the pauses that this process runs in, of any table

	mu       sync.Mutex
	others   []*sighting   // of the last look, in order
	own      []*Claim      // that are raised
	ended    chan struct{} // closed and replaced when one of them ends
	made     int           // claims so far
	looking  chan struct{} // closed when the look that is under way ends; nil if there is none
	lookedAt time.Time     // when the last look ended
	trip     time.Duration // of the last look
	commits  int           // since the last look began
	yields   bool          // the next change waits for the claims that a busy writer's look has found
	// A look is overdue while it has answered fewer suspicions than there are.
	suspicions, answered int
	announced            bool      // the log has announced a pause since the last look
	pauseEnded           time.Time // when this writer learned that the last pause was over
}

// A sighting is a claim of another writer. Its lease outlasts the calls that wait: if each call began to count again,
// calls whose deadlines are shorter than the lease of a dead writer would all fail.
type sighting struct {
	logstore.Entry
	first, renewed time.Time // when this writer first saw the claim, and its present content
	expired        bool
}

// NewLine returns the line of one writer of the table in a store.
func NewLine(store logstore.Store) *Line {
	return &Line{store: store, id: uuid.NewString(), inherited: inheritedPauses(), ended: make(chan struct{})}
}

type lineKey struct{}

// Offer returns a context in which a new committer takes this line, instead of making its own.
func (l *Line) Offer(ctx context.Context) context.Context {
	return context.WithValue(ctx, lineKey{}, l)
}

// LineFor returns the line that a context offers, or a new one for a store.
func LineFor(ctx context.Context, store logstore.Store) *Line {
	if l, ok := ctx.Value(lineKey{}).(*Line); ok {
		return l
	}
	return NewLine(store)
}

// Suspect records that there may be a new claim, so that the writer looks before its next version.
func (l *Line) Suspect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
}

// PauseAnnounced is like [Line.Suspect] after a commit that announces a pause.
func (l *Line) PauseAnnounced() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.suspicions++
	l.announced = true
}

// PausedSince reports whether a pause may have been in effect after a time.
func (l *Line) PausedSince(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.answered < l.suspicions || l.knowsPause() || !l.pauseEnded.Before(t)
}

// SincePause returns how long ago the last known pause was in effect.
func (l *Line) SincePause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.knowsPause() {
		return 0
	}
	return time.Since(l.pauseEnded)
}

// knowsPause reports whether there is a pause, as far as the writer has looked.
func (l *Line) knowsPause() bool {
	isPause := func(s *sighting) bool { return !s.expired && strings.HasPrefix(s.Name, pausePrefix) }
	isOwnPause := func(c *Claim) bool { return strings.HasPrefix(c.name, pausePrefix) }
	return l.announced || slices.ContainsFunc(l.others, isPause) || slices.ContainsFunc(l.own, isOwnPause)
}

// MissedVersions records that the writer has skipped versions, which may have announced a pause. A writer that has
// never looked is only beginning to read the log, and saves the request.
func (l *Line) MissedVersions() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.lookedAt.IsZero() {
		l.suspicions++
	}
}

// Committing records that a commit begins, and looks for claims beside it if that is due. inTheWay says that others
// may be losing to it. The caller calls the result, which waits for the look.
func (l *Line) Committing(ctx context.Context, inTheWay bool) (wait func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits++
	if !inTheWay || l.commits < LookEvery {
		return func() {}
	}
	l.commits = 0
	var looking sync.WaitGroup
	looking.Go(func() {
		l.Look(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.yields = true
	})
	return looking.Wait
}

// Look lists the claims, or waits for the listing that is under way. It deletes the claims that have expired.
func (l *Line) Look(ctx context.Context) {
	l.mu.Lock()
	running, suspicions := l.looking, l.suspicions
	if running != nil {
		l.mu.Unlock()
		select {
		case <-running:
		case <-ctx.Done():
		}
		return
	}
	l.looking = make(chan struct{})
	l.commits = 0
	l.mu.Unlock()

	began := time.Now()
	entries, err := l.list(ctx)
	var expired []string
	l.mu.Lock()
	if ctx.Err() == nil { // otherwise the listing was cut short, and proves nothing
		l.lookedAt, l.trip, l.answered = time.Now(), time.Since(began), suspicions
		expired = l.note(entries, err == nil)
	}
	close(l.looking)
	l.looking = nil
	l.mu.Unlock()

	if len(expired) > 0 {
		l.deleteExpired(ctx, expired)
	}
}

// deleteExpired deletes the claims of others. If a claim's writer lives, the next renewal brings the claim back.
// Commits wait meanwhile, so the deletions get little time: this writer ignores the claims even if they stay.
func (l *Line) deleteExpired(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, claimLease)
	defer cancel()
	for _, name := range names {
		_ = safely(func() error { return l.store.Delete(ctx, name) })
	}
}

func (l *Line) list(ctx context.Context) (claims []logstore.Entry, err error) {
	err = safely(func() error {
		for e, err := range l.store.List(ctx, Dir, "") {
			if err != nil || len(claims) == maxClaims {
				return err
			}
			if leaseOf(e.Name) > 0 && !strings.Contains(e.Name, l.id) {
				claims = append(claims, e)
			}
		}
		return nil
	})
	return claims, err
}

// leaseOf returns the length of a claim's lease, or 0 if the name is not that of a claim.
func leaseOf(name string) time.Duration {
	length, _ := time.ParseDuration(strings.TrimPrefix(path.Ext(name), "."))
	return max(min(length, maxLease), 0)
}

// note takes in a listing, and returns the claims that have just expired. A lease runs by the clock of the writer that
// waits, so clocks need not agree. If the listing has failed, the known claims stay until their leases end.
func (l *Line) note(entries []logstore.Entry, listed bool) (expired []string) {
	now := l.lookedAt
	if l.knowsPause() { // if it goes on, a later look moves the time
		l.pauseEnded = now
	}
	l.announced = l.announced && l.answered < l.suspicions
	if listed {
		known := map[string]*sighting{}
		for _, s := range l.others {
			known[s.Name] = s
		}
		l.others = nil
		for _, e := range entries {
			s := cmp.Or(known[e.Name], &sighting{first: now})
			if s.Name == "" || !s.ModTime.Equal(e.ModTime) || s.ETag != e.ETag || s.Size != e.Size {
				s.Entry, s.renewed, s.expired = e, now, false
			}
			l.others = append(l.others, s)
		}
	}
	for _, s := range l.others {
		if !s.expired && (isAbandoned(s.Entry, now) || now.Sub(s.renewed) >= leaseOf(s.Name)) {
			s.expired = true
			expired = append(expired, s.Name)
		}
	}
	return expired
}

var timeInName = regexp.MustCompile(`\d{20}`)

// isAbandoned reports whether a claim is old by the clocks of both the store and its writer. A program that runs for a
// second would never see the end of a lease.
func isAbandoned(e logstore.Entry, now time.Time) bool {
	micros, _ := strconv.ParseInt(timeInName.FindString(e.Name), 10, 64) // 0 is old
	return !e.ModTime.IsZero() && now.Sub(e.ModTime) > abandoned && now.Sub(time.UnixMicro(micros)) > abandoned
}

// A Hold says whether a writer has to wait for claims.
type Hold struct {
	Held   bool          // wait, call [Line.Look], and ask again
	Wait   time.Duration // until that look is due
	Ahead  int           // how many claims come first; 0 if one is only suspected
	Paused bool          // one of them is a pause
}

// ForVersion returns the hold on a version. If the version has a transaction of this process, the process goes by the
// first of its claims: transactions that were queued before the claim's own must get out of its way.
func (l *Line) ForVersion(ownTransaction bool) Hold {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !ownTransaction {
		return l.hold(afterLog, false)
	}
	return l.hold(l.rank(), true)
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

// hold returns the hold by the claims before a name. inherits says that the pause of the process lets it go first.
func (l *Line) hold(rank string, inherits bool) (h Hold) {
	if l.answered < l.suspicions {
		return Hold{Held: true}
	}
	if inherits {
		rank = min(rank, l.inheritedRank())
	}
	var longest time.Duration
	count := func(name string, since time.Time) {
		if name < rank {
			h.Ahead++
			h.Paused = h.Paused || strings.HasPrefix(name, pausePrefix)
			longest = max(longest, time.Since(since))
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
	if h.Ahead == 0 {
		return h
	}
	// Each claim takes a few round trips, so only the next in line looks often, and less so if nothing happens.
	const tripsPerClaim, patience = 2, 8
	period := time.Duration(h.Ahead-1) * tripsPerClaim * l.trip
	if h.Ahead == 1 || h.Paused {
		period = longest / patience
	}
	h.Held, h.Wait = true, max(min(max(period, minPoll), maxPoll)-time.Since(l.lookedAt), 0)
	return h
}

// await waits until no claim comes before a name, or until ctx ends. It calls waited after each wait.
func (l *Line) await(ctx context.Context, rank string, b *retry.Budget, waited func()) {
	for ctx.Err() == nil && !b.Spent() {
		l.mu.Lock()
		h := l.hold(rank, true)
		l.mu.Unlock()
		if !h.Held {
			return
		}
		if retry.Machine.Sleep(ctx, h.Wait) == nil {
			l.Look(ctx)
		}
		if h.Ahead > 0 {
			waited()
		}
	}
}

// Begin implements [retry.Turns] for a change of rows. If the writer has just looked for claims, it waits for those
// that it found. Otherwise it goes on, so that a turn has a few commits. It also yields to its own process.
func (l *Line) Begin(ctx context.Context) retry.Turn {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	var last string
	if l.yields && len(l.others) > 0 && claimIn(ctx, l) == nil {
		last = l.others[len(l.others)-1].Name
	}
	l.mu.Unlock()
	if last != "" {
		l.await(ctx, last+"\x00", &retry.Budget{}, func() {})
	}
	l.yieldToOwn(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.yields = l.yields && ctx.Err() != nil
	return l.newClaim(rowsPrefix, claimLease)
}

// yieldToOwn waits for the first claim on rows of this process. While that claim is in line, so is the whole process:
// it looks so often that Committing never does. After that, a change waits only for the claim's window, because the
// claim may be losing to another engine, or its work may be waiting for this very change.
func (l *Line) yieldToOwn(ctx context.Context) {
	first := l.firstOnRows()
	if first == nil || claimIn(ctx, l) != nil {
		return
	}
	l.await(ctx, first.name, &retry.Budget{}, func() {})
	left, withdrawn := first.enterWindow()
	select {
	case <-withdrawn:
	case <-time.After(left):
	case <-ctx.Done():
	}
}

// firstOnRows returns the first of the raised claims on rows of this process, or nil.
func (l *Line) firstOnRows() (first *Claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.own {
		if c.onRows && (first == nil || c.name < first.name) {
			first = c
		}
	}
	return first
}

// Admit waits while this process has an exclusive claim that comes before the one in ctx. Commits wait here before they
// are queued, because the claim's own commit needs the same queue.
func (l *Line) Admit(ctx context.Context) error {
	for {
		l.mu.Lock()
		rank := afterLog
		if c := claimIn(ctx, l); slices.Contains(l.own, c) {
			rank = c.name
		}
		held := slices.ContainsFunc(l.own, func(c *Claim) bool { return c.exclusive && c.name < rank })
		ended := l.ended
		l.mu.Unlock()
		if !held {
			return nil
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// safely makes a request, and turns a panic of the store into an error.
func safely(request func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("the store has panicked: %v", v)
		}
	}()
	return request()
}
