package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// CommitOptions configure how transactions are committed. The zero CommitOptions is valid.
type CommitOptions struct {
	Options // of the checks

	// Budget is how long a transaction keeps trying while it loses races to transactions that don't conflict with it,
	// or while the store is too busy to write ([logstore.ErrNotWritten]), because it is then only queueing. For a blind
	// append, Budget also covers other failures of the store. 0 means one minute.
	// If Budget is negative, Retries limits the attempts, whatever they fail by.
	Budget time.Duration
	// Retries is how many times in a row a transaction that reads is retried after the store failed; 0 means 3,
	// negative means never.
	Retries int
	// MinWait and MaxWait bound the ceiling of the random wait before an attempt. After the first lost race there is no
	// wait. After another one, the ceiling is a few times the duration of the attempt, however many races were lost. After a failure of the store, it
	// doubles each time (exponential backoff with full jitter). If MinWait is 0, the ceiling is at least 2 ms after a
	// lost race and 20 ms after a failure. If MaxWait is 0, it is 2 s.
	MinWait, MaxWait time.Duration
	// IgnoreWrittenAppIDs excludes application ids (txn) that a transaction only writes from the search for conflicts,
	// as Delta does. By default they count as read, because otherwise two runs of one source would both commit.
	IgnoreWrittenAppIDs bool
	// Engine is written to the commitInfo of transactions that don't name an engine; empty means "deltaskip".
	Engine string
	// SkipProbe skips the test whether the store refuses to create a name twice, and trusts the store to do so.
	SkipProbe bool
	// Spark says what to do if Delta on Spark writes to the table, in a store where it may overwrite commits of others.
	Spark SparkPolicy
	// PartialCompaction lets a compaction that lost some of its sources to winners commit the rest: the groups that the
	// winners left alone. A group is an added file with its sources, as recorded by [RecordCompaction]. Metrics in
	// commitInfo stay as the caller gave them.
	PartialCompaction bool
	// Moved is called with every commit that moves the committer's view of the log on, its own and those of other writers,
	// so that a program can keep the table's files in memory. It is called in version order, once for each commit, and by one
	// goroutine at a time. A nil commit means that the next one may not follow on the last: the committer begins, commits
	// are missing, or another table has taken the place of this one. Read a snapshot then, and continue with the commits
	// after its version. Moved must not call the committer, which waits for it: when Commit returns, Moved has been called
	// with its commit.
	Moved func(*deltalog.Commit)

	Clock  Clock          // nil means the machine's clock
	Random func() float64 // returns at least 0 and less than 1; called by many goroutines; nil means math/rand/v2
	NewID  func() string  // makes transaction ids; nil means random UUIDs
}

// A Clock provides the time to a committer.
type Clock interface {
	Now() time.Time
	// Sleep returns after d, or returns ctx.Err() if ctx ends earlier.
	Sleep(ctx context.Context, d time.Duration) error
}

type machineClock struct{}

func (machineClock) Now() time.Time { return time.Now() }

func (machineClock) Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (o CommitOptions) withDefaults() (CommitOptions, error) {
	if o.Retries == 0 {
		o.Retries = 3
	}
	o.Retries = max(o.Retries, 0)
	if o.Budget == 0 {
		o.Budget = time.Minute
	}
	if o.MaxWait == 0 {
		o.MaxWait = max(2*time.Second, o.MinWait)
	}
	if o.MinWait < 0 || o.MaxWait < o.MinWait {
		return o, fmt.Errorf("conflict: waits from %s to %s", o.MinWait, o.MaxWait)
	}
	if o.Engine == "" {
		o.Engine = "deltaskip"
	}
	if o.Clock == nil {
		o.Clock = machineClock{}
	}
	if o.Random == nil {
		o.Random = rand.Float64
	}
	if o.NewID == nil {
		o.NewID = uuid.NewString
	}
	return o, nil
}

// A Committer commits transactions to one table. It is safe for concurrent use, but concurrent calls race with each
// other: see [GroupCommitter].
type Committer struct {
	log     *deltalog.Log
	checker *Checker
	o       CommitOptions
	turn    turn
	head    head
	arbiter logstore.Arbiter // nil if the store itself decides who gets a version
	watch   *watch           // nil if no other writer overwrites commits in this store
}

// NewCommitter returns a committer to the table with the given log. Unless SkipProbe is set, it tests whether the
// table's store refuses to create a name twice, and fails with [logstore.ErrNotExclusive] if the store doesn't. A store
// that has passed the test is not tested again. The test cannot detect writers that take turns by another scheme, such as
// a lock table. Open the table at the same time and call [Committer.Start], so that the test takes no time of its own.
func NewCommitter(ctx context.Context, log *deltalog.Log, o CommitOptions) (*Committer, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	checker, err := NewChecker(log, o.Options)
	if err != nil {
		return nil, err
	}
	checker.partial = o.PartialCompaction
	arbiter := logstore.ArbiterOf(log.Store())
	if !o.SkipProbe && arbiter == nil {
		if err := probeOnce(ctx, log.Store()); err != nil {
			return nil, fmt.Errorf("conflict: this store cannot be committed to: %w", err)
		}
	}
	com := &Committer{log: log, checker: checker, o: o, head: head{moved: o.Moved}, arbiter: arbiter}
	if com.watch = newWatch(com); com.watch != nil {
		com.head.moved = func(commit *deltalog.Commit) {
			com.watch.see(commit)
			if o.Moved != nil {
				o.Moved(commit)
			}
		}
	}
	return com, nil
}

// Close waits for work in the background, and reports the commits that were overwritten since the last comparison: see [SparkPolicy].
// A committer that isn't closed leaves nothing behind, but doesn't report these.
func (c *Committer) Close() {
	if c.watch != nil {
		c.watch.end()
	}
}

// Committed describes a transaction that was committed.
type Committed struct {
	Version  int64
	TxnID    string // id of the commit; for a member of a group, the id of the group's commit
	Attempts int
	Passed   int64         // versions that others committed between the first attempt and this one
	Slept    time.Duration // total wait between attempts
	Counts   Counts        // of the checks
}

// Commit commits a transaction exactly once. It prepares the transaction for the version after the one that was read,
// and writes it if that version is free. Otherwise it checks the transaction against the winners, rebases it, and
// writes it as the version after the newest.
//
// If the error is an [*OutcomeUnknownError], the transaction may or may not be in the log. After any other error,
// nothing was written and nothing will be. These errors are a [*Conflict], which is final for this transaction; a
// [*TransactionError]; one that matches [ErrCleanedUp]; a [*RetriesExhaustedError]; and one that wraps ctx.Err() or
// comes from the store.
//
// The transaction id of the commit is the one in the transaction's commitInfo, or a new one if there is none. If a
// caller commits a transaction with a known id again, unchanged and with the same read version, Commit returns the
// version that it was already committed as.
func (c *Committer) Commit(ctx context.Context, txn *Transaction) (Committed, error) {
	m, err := c.prepare(ctx, txn)
	if err != nil {
		return Committed{}, err
	}
	u := c.unit(m.candidate.info.TxnID(), m)
	u.commit(ctx)
	return m.committed, m.err
}

// A member is a transaction to be committed, alone or with others.
type member struct {
	run
	committed Committed // valid if err is nil
	ticket    *ticket   // of a caller that may leave early; nil if the caller runs the unit
	// outdated is set if the read version was already old when the member came. Reading its winners may fail for that
	// reason, which must not fail other members.
	outdated bool
	// gone is the error for a transaction that was tried before, if the log has the commits after its read version but no
	// longer that version. It is only looked for in these commits.
	gone error
}

// prepare prepares a transaction for its first attempt.
func (c *Committer) prepare(ctx context.Context, txn *Transaction) (*member, error) {
	txn, err := c.atReadVersion(ctx, txn)
	var gone error
	if errors.Is(err, ErrCleanedUp) && txn.ReadVersion < txn.head.Version && txn.CommitInfo != nil && txn.CommitInfo.TxnID() != "" {
		gone, err = err, nil
	}
	if err != nil {
		return nil, err
	}
	txn, err = c.checker.respell(ctx, txn, true)
	if err != nil {
		return nil, err
	}
	t, err := c.checker.newCandidate(txn)
	if err != nil {
		return nil, err
	}
	if err := c.checkCatalog(t); err != nil {
		return nil, err
	}
	c.describe(t)
	t.ids = []string{t.info.TxnID()}
	if !c.o.IgnoreWrittenAppIDs {
		t.appIDs, t.batches = slices.Clone(t.appIDs), map[string]int64{}
		for _, a := range t.actions {
			if a, ok := a.(*action.Txn); ok {
				t.appIDs, t.batches[a.AppID] = append(t.appIDs, a.AppID), a.Version
			}
		}
	}
	if err := t.number(); err != nil {
		return nil, err
	}
	if err := c.stamp(ctx, t); err != nil {
		return nil, err
	}
	if err := t.checkInvariants(); err != nil {
		return nil, err
	}
	if err := c.checker.checkRules(t); err != nil {
		return nil, err
	}
	if err := c.checkBatches(ctx, t); err != nil {
		return nil, err
	}
	return &member{run: run{candidate: t}, outdated: c.outdated(t), gone: gone}, nil
}

// describe adds to commitInfo what every commit contains.
func (c *Committer) describe(t *candidate) {
	info := t.info
	if info.Timestamp() == nil {
		info.SetInt("timestamp", c.o.Clock.Now().UnixMilli())
	}
	if info.Operation() == "" {
		info.SetString("operation", "WRITE")
	}
	if info.Get("operationParameters") == nil {
		info.Set("operationParameters", []byte("{}"))
	}
	if t.txn.ReadVersion >= 0 && info.ReadVersion() == nil {
		info.SetInt("readVersion", t.txn.ReadVersion)
	}
	info.SetString("isolationLevel", t.isolation.Level.String())
	info.SetBool("isBlindAppend", t.blind)
	if info.EngineInfo() == "" {
		info.SetString("engineInfo", c.o.Engine)
	}
	if info.TxnID() == "" {
		info.SetString("txnId", c.o.NewID())
		t.newID = true
	}
}

// number assigns row ids and row commit versions to the files that need them, as writers do before their first attempt.
func (t *candidate) number() error {
	before := t.mark
	after, err := t.assignRowIDs(before)
	if err == nil && after != noMark && after != before {
		t.setMark(after)
	}
	t.assignRowVersions(math.MinInt64, t.next) // keeps the versions that the caller gave
	return err
}

// stamp sets the in-commit timestamp if the commit needs one. It is later than that of the version that was read.
func (c *Committer) stamp(ctx context.Context, t *candidate) error {
	if !t.hasTimestamps() {
		return nil
	}
	stamp := c.o.Clock.Now().UnixMilli()
	if own := t.info.InCommitTimestamp(); own != nil {
		stamp = *own
	}
	read := t.txn.ReadTimestamp
	if read == nil && t.txn.Metadata.Enabled(propInCommitTimestamps) {
		commit, err := c.log.Commit(ctx, t.txn.ReadVersion)
		switch {
		case err == nil:
			read = ptr(commit.Timestamp())
		case !errors.Is(err, logstore.ErrNotFound): // cleaned up, so its timestamp is long past
			return fmt.Errorf("conflict: reading the in-commit timestamp of version %d: %w", t.txn.ReadVersion, err)
		}
	}
	if read != nil {
		stamp = max(stamp, *read+1)
	}
	t.info.SetInt("inCommitTimestamp", stamp)
	t.recordEnablement(t.txn.Metadata, t.next, stamp)
	return nil
}

// A unit is what becomes one commit: a single transaction, or several that are folded into one.
type unit struct {
	c       *Committer
	id      string // the commit's transaction id
	table   string // id of the table that the members read
	members []*member

	begun    time.Time
	first    int64 // the version that was tried first
	attempts int
	failures int // consecutive failures of the store; without a budget, lost races count too
	slept    time.Duration
	ceiling  *backoff.ExponentialBackOff // limits the waits while the store fails
	raced    time.Time                   // when the first attempt began
	races    int                         // number of lost races
	putting  time.Duration               // duration of the last attempt to write
	listing  time.Duration               // duration of the last request for winners
	// open is set while a write of version tried may have taken effect, or may still do so. Until that is known, no
	// other version may be written.
	open bool
	// late is set if the open write may still take effect. Its outcome is then unknown even if its version is not in
	// the log yet.
	late  bool
	taken bool // the store reported that version tried exists
	// listed is set if the members were checked against everything in the log just before a first attempt.
	listed bool
	tried  int64
	end    sighting // the latest sighting that a write relied on, or will rely on
	// places are the places of the unit's own commits that were looked up in the log.
	places map[int64]deltalog.Place
	// For deletion vectors: the files that this unit wrote, the files that the write of version tried names, and
	// whether any write is known to have taken effect.
	written []string
	named   []deletionvector.PackedFile
	landed  bool
}

func (c *Committer) unit(id string, members ...*member) *unit {
	ceiling := &backoff.ExponentialBackOff{InitialInterval: cmp.Or(c.o.MinWait, 20*time.Millisecond), Multiplier: 2, MaxInterval: c.o.MaxWait}
	ceiling.Reset()
	return &unit{c: c, id: id, table: members[0].candidate.txn.tableID(), members: members, begun: c.o.Clock.Now(), first: nextOf(members), ceiling: ceiling}
}

// commit commits the members. Every member gets an answer.
func (u *unit) commit(ctx context.Context) {
	defer u.sweep(ctx)
	defer func() {
		if err := recovered(recover()); err != nil {
			u.refuse(err)
		}
	}()
	u.awaitTurn(ctx)
	if len(u.members) > 0 {
		u.overcome(ctx, u.recall(ctx))
	}
	if len(u.members) > 0 && !u.listed && !u.confirmed(nextOf(u.members)) {
		u.overcome(ctx, u.catchUp(ctx))
	}
	u.raced = u.c.o.Clock.Now()
	for {
		t, err := u.fold()
		if err != nil {
			u.refuse(err)
		}
		if len(u.members) == 0 {
			return
		}
		err = u.put(ctx, t)
		switch {
		case err == nil:
			u.endTurn()
			for _, m := range slices.Clone(u.members) {
				u.succeed(ctx, m, t.next, u.id)
			}
			return
		case errors.Is(err, logstore.ErrOutcomeUnknown) && !errors.Is(err, logstore.ErrNotDurable):
			// Read the log to find the outcome, see u.open. For ErrNotDurable the log cannot tell: it doesn't show
			// whether the commit will stay there.
		case errors.Is(err, logstore.ErrNotWritten):
			u.overcome(ctx, u.again(ctx, err))
			continue
		case !errors.Is(err, logstore.ErrExists):
			u.refuse(err)
			return
		}
		// Find out whose commit has the version: "exists" may be the answer to a library's own retry. Look for
		// conflicts before the wait. Check the commits that arrive during the wait after it, so that the version is
		// free when it is tried.
		if failure := u.catchUp(ctx); failure != nil {
			u.overcome(ctx, failure)
		} else if len(u.members) > 0 {
			u.overcome(ctx, u.again(ctx, err))
		}
	}
}

// awaitTurn pauses if it is the turn of other committers.
func (u *unit) awaitTurn(ctx context.Context) {
	d := min(u.c.turn.begin(u.c.o.Clock.Now()), u.c.o.MaxWait)
	if d == 0 {
		return
	}
	if err := u.sleep(ctx, d); err != nil {
		u.refuse(err)
		return
	}
	u.overcome(ctx, u.catchUp(ctx)) // by now, another version is free
}

// longAgo is the age of a version from which the commits after it have probably been cleaned up.
const longAgo = time.Hour

// outdated reports whether a transaction read a version that is older than longAgo.
func (c *Committer) outdated(t *candidate) bool {
	return t.since < c.o.Clock.Now().Add(-longAgo).UnixMilli()
}

// endTurn records how long this commit had to wait.
func (u *unit) endTurn() {
	now, waited := u.c.o.Clock.Now(), time.Duration(0)
	if u.races > 0 {
		waited = now.Sub(u.raced)
	}
	u.c.turn.end(now, u.putting+u.listing, waited)
}

// again waits, and then checks the new winners. cause is the reason for another attempt.
func (u *unit) again(ctx context.Context, cause error) error {
	slept := u.slept
	if gaveUp := u.pause(ctx, cause); gaveUp != nil {
		u.refuse(gaveUp)
		return nil
	}
	if u.slept == slept { // the members were checked against all winners a moment ago
		return nil
	}
	return u.catchUp(ctx)
}

// overcome handles an error of reading the log. It reads the log again until that succeeds or no member is left.
func (u *unit) overcome(ctx context.Context, err error) {
	for err != nil && len(u.members) > 0 {
		if u.refuseOutdated(ctx, err) {
			if err = nil; len(u.members) > 0 {
				err = u.catchUp(ctx)
			}
			continue
		}
		if !passing(err) {
			u.refuse(err)
			return
		}
		err = u.again(ctx, err)
	}
}

// fold returns the transaction to write: the only member, or all members folded into one. Members whose callers have
// left are dropped, unless a write that names them is still open.
func (u *unit) fold() (*candidate, error) {
	if !u.open {
		for _, m := range slices.Clone(u.members) {
			if m.ticket != nil && !m.ticket.board(u, m.candidate.next) {
				m.err = notCommitted(m.ticket.ctx.Err())
				u.answer(m.ticket.ctx, m)
			}
		}
		u.refuseRuleBreakers()
	}
	switch len(u.members) {
	case 0:
		return nil, nil
	case 1:
		return u.members[0].candidate, nil
	}
	return foldMembers(u.id, u.members)
}

// put writes the unit's commit if its version is free.
func (u *unit) put(ctx context.Context, t *candidate) error {
	if err := u.c.checkCatalog(t); err != nil {
		return err
	}
	if u.c.watch != nil {
		if err := u.c.watch.refuse(ctx, t.next); err != nil {
			return err
		}
	}
	if err := t.pack(); err != nil {
		return err
	}
	if err := t.checkInvariants(); err != nil {
		return err
	}
	if err := u.writeVectors(ctx, t.packed); err != nil {
		return err
	}
	u.attempts++
	u.named = t.packed
	u.tried = t.next
	data := encode(t)
	start := u.c.now()
	open := u.open
	u.open = true // until the outcome is known
	entry, err := logstore.CreateEntry(ctx, u.c.log.Store(), deltalog.CommitName(t.next), data)
	u.late = open || errors.Is(err, logstore.ErrOutcomeUnknown)
	u.taken = errors.Is(err, logstore.ErrExists)
	u.open = u.late || u.taken // until the log has been read: the existing commit may be the unit's own
	u.putting = u.c.o.Clock.Now().Sub(start.clock)
	u.c.checker.observe(ctx, Attempted{
		TxnID: u.id, Version: t.next, Attempt: u.attempts, Err: err, Members: len(u.members), Duration: u.putting,
	})
	if err != nil {
		return err
	}
	if err := u.secure(ctx, t.next); err != nil {
		return err
	}
	u.c.wrote(t, data)
	u.saw(t.next, start)
	if u.c.watch != nil {
		u.c.watch.add(&ownCommit{version: t.next, table: u.table, txn: u.id, operation: t.info.Operation(), entry: entry})
	}
	return nil
}

// wrote moves the head on by a commit that this committer has just written.
func (c *Committer) wrote(t *candidate, data []byte) {
	entry := logstore.Entry{Name: deltalog.CommitName(t.next), Size: int64(len(data)), ModTime: c.o.Clock.Now()}
	if commit, err := deltalog.ParseCommit(t.next, entry, data); err == nil { // otherwise the commit is read when it is needed
		c.head.add(commit, t.txn.tableID())
	}
}

// encode returns the content of a commit file.
func encode(t *candidate) []byte {
	data := append(action.Append(nil, t.info), '\n')
	for _, a := range t.actions {
		data = append(action.Append(data, a), '\n')
	}
	return data
}

// nextOf returns the version to commit the members as: the first version that some member has not been checked against.
func nextOf(members []*member) int64 {
	next := members[0].candidate.next
	for _, m := range members {
		next = min(next, m.candidate.next)
	}
	return next
}

func (u *unit) runs() []*run {
	runs := make([]*run, len(u.members))
	for i, m := range u.members {
		runs[i] = &m.run
	}
	return runs
}

// follow checks the members against winners, starting at version from.
func (u *unit) follow(ctx context.Context, from int64, winners iter.Seq2[*winner, error]) error {
	start := u.c.o.Clock.Now()
	reading := u.c.checker.follow(ctx, u.runs(), winners)
	duration := u.c.o.Clock.Now().Sub(start)
	var failure error
	for _, m := range slices.Clone(u.members) {
		var landed *landedError
		if errors.As(m.err, &landed) {
			u.land(ctx, m, landed)
			continue
		}
		u.c.checker.observe(ctx, m.checked(m.candidate.result(m.err), from, reading, duration))
		switch {
		case errors.Is(m.err, ErrConflict), errors.Is(m.err, ErrTransaction):
			// Neither the conflicting winner nor any commit before it is the unit's own.
			u.open = u.open && m.candidate.next < u.tried
			u.answer(ctx, m)
		case m.err != nil:
			failure, m.err = m.err, nil
		}
	}
	if len(u.members) > 0 && (nextOf(u.members) > u.tried || failure == nil && !u.late) {
		u.open = false // the version belongs to another commit, or is free
	}
	return failure
}

// passing reports whether an error of reading the log may be temporary.
func passing(err error) bool {
	for _, lasting := range []error{
		ErrCleanedUp, context.Canceled, context.DeadlineExceeded, action.ErrCorrupt, action.ErrLimit, logstore.ErrTooLarge, logstore.ErrInvalidName, logstore.ErrDenied,
		logstore.ErrGone, deltalog.ErrCatalogManaged,
	} {
		if errors.Is(err, lasting) {
			return false
		}
	}
	var gap *deltalog.GapError // a listing that raced with new commits
	var broken *PanicError
	return errors.As(err, &gap) || !errors.Is(err, deltalog.ErrCorrupt) && !errors.As(err, &broken)
}

// pause waits before the next attempt. If there must not be one, it returns the reason.
func (u *unit) pause(ctx context.Context, cause error) error {
	elapsed, budget := u.c.o.Clock.Now().Sub(u.begun), u.c.o.Budget
	ceiling, lost := u.ceilingAfter(cause)
	queueing := lost || errors.Is(cause, logstore.ErrNotWritten)
	u.failures++
	if queueing && budget > 0 {
		u.failures = 0
	}
	patient := budget > 0 && (queueing || u.blind())
	if patient && elapsed >= budget || !patient && u.failures > u.c.o.Retries {
		if u.open && errors.Is(cause, logstore.ErrNotWritten) { // true of the last attempt, but not of an earlier one
			cause = fmt.Errorf("the last attempt: %v", cause)
		}
		return &RetriesExhaustedError{Attempts: u.attempts, Elapsed: elapsed, Version: nextOf(u.members), Err: cause}
	}
	d := time.Duration(u.c.o.Random() * float64(ceiling))
	if patient {
		d = min(d, budget-elapsed)
	}
	if ceiling == 0 { // no wait
		return ctx.Err()
	}
	return u.sleep(ctx, d)
}

// ceilingAfter returns the longest wait before the next attempt, and whether the last attempt lost a race. The ceiling
// doesn't grow with lost races: a lost race shows that the store works, and longer waits would delay most the
// committers that have already waited longest.
func (u *unit) ceilingAfter(cause error) (ceiling time.Duration, lost bool) {
	if !errors.Is(cause, logstore.ErrExists) || nextOf(u.members) <= u.tried {
		return u.ceiling.NextBackOff(), false
	}
	u.races++
	u.ceiling.Reset()
	if u.races == 1 { // the next version was free a moment ago. After more losses there are rivals: make room for them
		return 0, true
	}
	return min(max(raceWaits*(u.putting+u.listing), cmp.Or(u.c.o.MinWait, minRaceWait)), u.c.o.MaxWait), true
}

func (u *unit) sleep(ctx context.Context, d time.Duration) error {
	u.c.checker.observe(ctx, Waited{TxnID: u.id, Attempt: u.attempts + 1, Duration: d})
	u.slept += d
	return u.c.o.Clock.Sleep(ctx, d)
}

func (u *unit) blind() bool {
	return !slices.ContainsFunc(u.members, func(m *member) bool { return !m.candidate.blind })
}

// refuse answers every member with an error.
func (u *unit) refuse(err error) {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		err = notCommitted(err)
	}
	if u.open {
		err = &OutcomeUnknownError{Version: u.tried, TxnID: u.id, Err: err}
	}
	for _, m := range slices.Clone(u.members) {
		m.err = err
		u.answer(context.Background(), m)
	}
}

func notCommitted(err error) error { return fmt.Errorf("conflict: not committed: %w", err) }

// succeed answers a member that was committed as the given version, by the commit with the given transaction id.
func (u *unit) succeed(ctx context.Context, m *member, version int64, id string) {
	m.err = nil
	u.landed = true
	m.committed = Committed{
		Version: version, TxnID: id, Attempts: u.attempts, Passed: max(version-u.first, 0), Slept: u.slept, Counts: m.candidate.counts,
	}
	u.answer(ctx, m)
}

// answer removes a member from the unit once its answer is known, and notifies its caller.
func (u *unit) answer(ctx context.Context, m *member) {
	u.members = slices.DeleteFunc(slices.Clone(u.members), func(o *member) bool { return o == m })
	u.c.checker.observe(ctx, Finished{
		TxnID: m.candidate.info.TxnID(), Version: m.committed.Version, Err: m.err, Attempts: u.attempts, Passed: m.committed.Passed,
		Duration: u.c.o.Clock.Now().Sub(u.begun), Slept: u.slept,
	})
	if m.ticket != nil {
		m.ticket.arrive()
	}
}
