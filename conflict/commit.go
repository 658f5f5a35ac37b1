package conflict

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// A Committer commits transactions to one table. It is safe for concurrent use, but concurrent calls race with each
// other: see [GroupCommitter].
type Committer struct {
	log     *deltalog.Log
	checker *Checker
	o       CommitOptions
	opened  context.Context // has the values for shared work and work in the background; never ends
	line    *claims.Line
	writer  *pacing.Writer // of that line
	backlog *backlog.Meter
	tail    tail
	sharing sharing
	hazards *hazards.Record
	ledger  *ledger.Ledger
	writing atomic.Pointer[string] // the transaction id of the last commit that was sent
	arbiter storekind.Arbiter      // nil unless a catalog assigns the versions
	watch   *overwriteWatch        // nil if no other writer overwrites commits in this store
	// notifying is held while moved is called, so that commits arrive in order. It is not a mutex, because moved calls
	// the program, which may wait for anything.
	notifying    *semaphore.Weighted
	toldRestarts int // how many of the tail's restarts the owner knows; protected by notifying
	batches      batchLookups
	confirmer    *confirmer
	arrivals     arrivals
	// These say what the program has committed so far: a blind append, and a read at WriteSerializable.
	hasAppended, hasReadWeakly atomic.Bool

	dataFiles logstore.Store
	cache     *filecache.Cache // in front of dataFiles; nil if the caller has set Options.DataFiles

	leaveLimit    func() // nil without a SharedLimit
	releaseStrays func()
}

// NewCommitter returns a committer to the table with the given log. Unless SkipProbe is set, it tests whether the
// table's store refuses to create a name twice, and fails with [logstore.ErrNotExclusive] if the store doesn't. A store
// that has passed the test is not tested again. The test cannot detect writers that take turns by another scheme, such
// as a lock table. Open the table at the same time and call [Committer.Start], so that the test takes no time of its
// own. Meanwhile, one listing finds out whether the table is paused.
//
// Work in the background has the values of ctx, but doesn't end with it. So do the commits of a [GroupCommitter].
func NewCommitter(ctx context.Context, log *deltalog.Log, o CommitOptions) (*Committer, error) {
	return newCommitterWithin(ctx, log, o, nil)
}

// newCommitterWithin is [NewCommitter] with a limit, which may be nil.
func newCommitterWithin(
	ctx context.Context, log *deltalog.Log, o CommitOptions, limit *budget.Shared,
) (*Committer, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	checker, err := NewChecker(log, o.Options)
	if err != nil {
		return nil, err
	}
	checker.partial = o.PartialCompaction
	checker.ignoresWrittenAppIDs = o.IgnoreWrittenAppIDs
	line := o.owner.Line
	if line == nil {
		line = claims.NewLine(log.Guarded(), o.Clock)
		line.ReportTo(checker.warnOfRefusal)
		var polling sync.WaitGroup
		defer polling.Wait()
		polling.Go(func() { line.Poll(ctx) }) // a pause may have been announced far back in the log
	}
	arbiter := storekind.ArbiterOf(log.Guarded())
	if !o.SkipProbe && arbiter == nil {
		if err := probeOnce(ctx, log.Guarded(), func() {}); err != nil {
			return nil, fmt.Errorf("this store cannot be committed to: %w", err)
		}
	}
	com := &Committer{log: log, checker: checker, o: o, arbiter: arbiter, notifying: semaphore.NewWeighted(1)}
	com.opened = host.Detach(ctx)
	com.arrivals.nextPoll.Store(new(polledEnd))
	com.line = line
	com.writer = line.Writer()
	state := log.SharedState()
	com.backlog = &state.Backlog
	com.hazards = &state.Hazards
	com.ledger = state.Ledger
	if o.Spark == TrustSpark {
		com.ledger.TrustCommits()
	}
	com.tail.ledger = com.ledger
	com.tail.basis = com.ledger.Basis()
	com.tail.hazards = com.hazards
	com.tail.strays = state.Strays
	com.sizeWinners(limit)
	if limit != nil {
		com.join(limit)
	}
	com.tail.maxBytes = min(maxRemembered, checker.o.Cache.budget/2)
	com.limitStrays(limit)
	com.openDataFiles(limit)
	com.watch = newWatch(com)
	com.confirmer = newConfirmer(com)
	com.tail.restarted = com.confirmer.restarted
	state.Committer.Store(&com.confirmer.announce)
	return com, nil
}

// openDataFiles puts a cache in front of the table's store, unless the caller has its own.
func (c *Committer) openDataFiles(limit *budget.Shared) {
	c.dataFiles = c.checker.o.DataFiles
	if c.dataFiles == nil {
		bytes := c.checker.fileBudget()
		if limit != nil {
			bytes = c.o.MaxMemoryBytes // the limit replaces the default
		}
		c.cache = filecache.New(limit.Table(bytes, 0).Rows)
		c.cache.Public = true
		c.dataFiles = c.cache.Store(c.log.Guarded())
	}
	if !logstore.IsLocal(c.log.Guarded()) { // otherwise checks have no round trips to save
		c.checker.o.DataFiles = c.dataFiles
	}
	c.tail.files = filecache.Of(c.dataFiles)
}

// DataFiles returns the source of the table's data files, with the committer's roots and limits. Its Table is the
// table's store behind the committer's cache, or Options.DataFiles if that is set. Read and write data files and
// deletion vectors through it: pass it to package datafile, and to [OpenFrom]. Your transactions and their checks then
// share small files, footers, pages and indexes of keys. Options.MaxMemoryBytes limits the cache.
//
// The cache takes a name with a UUID to identify a file's contents. Once such a file was read or written through this
// store, never write other contents under its name, not even in a redo. The library's own names are always new.
func (c *Committer) DataFiles() rows.Source {
	source := c.checker.source()
	source.Table = c.dataFiles
	return source
}

// Close stops collecting offers, waits for work in the background,
// and reports the commits that were overwritten since the last comparison: see [SparkPolicy].
// A committer that isn't closed leaves nothing behind, but doesn't report these.
func (c *Committer) Close() {
	c.endBackground()
	if c.watch != nil {
		c.watch.end()
	}
	if c.cache != nil {
		c.cache.Clear()
	}
	if c.o.Cache == nil { // otherwise the caller closes it
		c.checker.o.Cache.Close()
	}
	c.tail.evict(math.MaxInt64) // keeps only the newest state, for Head
	c.releaseStrays()
	if c.leaveLimit != nil {
		c.leaveLimit()
	}
}

// endBackground ends the collector and the confirmations.
func (c *Committer) endBackground() {
	c.sharing.close()
	c.log.SharedState().Committer.CompareAndSwap(&c.confirmer.announce, nil)
	c.confirmer.close()
}

// Committed describes a transaction that was committed.
type Committed struct {
	Version int64
	// TxnID is the transaction's id, or that of its group if it is a blind append. [Holds] finds it in the commit.
	TxnID    string
	Attempts int
	Passed   int64         // versions that others committed between the first attempt and this one
	Slept    time.Duration // total wait between attempts
	Counts   Counts        // of the checks
	// Shared is set if the transaction was offered, and a collector has written the version: see
	// [SharedVersionsProperty].
	Shared bool `json:",omitempty"`

	// Written is the commit as it is in the log. Its actions are rebased, so they may name other deletion vectors than
	// the transaction did, and they include those of the other members of a group. It is nil if the commit is too large
	// to be parsed.
	Written *deltalog.Commit `json:"-"`
}

// Commit commits a transaction exactly once. It prepares the transaction for the version after the one that was read,
// and writes it if that version is free. Otherwise it checks the transaction against the winners, rebases it, and
// writes it as the version after the newest.
//
// If the error is an [*OutcomeUnknownError], the transaction may or may not be in the log. After any other error,
// nothing was written and nothing will be. These errors are a [*Conflict], which is final for this transaction; a
// [*TransactionError]; one that matches [ErrCleanedUp], [ErrOvertaken] or [ErrSpark]; a [*RetriesExhaustedError]; and
// one that wraps ctx.Err() or comes from the store.
//
// Commit writes no commit beyond the log's [deltalog.Options].MaxCommitBytes, because other writers couldn't read it.
// The error then matches [action.ErrLimit]. Split the transaction, or raise the limit in all programs.
//
// Commit makes sure that the transaction's files exist if a vacuum may have deleted them: after a pause, after a VACUUM
// in the log, for a restore, and if they are half an hour old, or half as old as the table's retention. It opens a few
// files, and finds many by listings. If one is missing, or a VACUUM is deleting it, the error matches [ErrFilesGone].
// To learn of VACUUMs, it reads the commits that it has skipped while the files were written, unless an [Index] of the
// same Log has read them. It reads at most 1,000 commits from before the Log was opened.
//
// The transaction id of the commit is the one in the transaction's commitInfo, or a new one if there is none. If a
// caller commits a transaction with a known id again, unchanged and with the same read version, Commit returns the
// version that it was already committed as.
func (c *Committer) Commit(ctx context.Context, txn *Transaction) (Committed, error) {
	if txn == nil {
		return Committed{}, nilTransaction()
	}
	defer c.line.Callers.Enter().Leave(ctx)
	ctx, call := c.beginCall(ctx, txn)
	m, err := call.prepare(ctx, txn)
	if err != nil {
		return Committed{}, call.finish(ctx, err)
	}
	g := c.newCommitGroup(m.candidate.info.TxnID(), m)
	g.commit(ctx)
	return call.finishWith(ctx, m)
}

// Validate returns the error with which Commit would reject a transaction before its first attempt, such as a table
// feature that this writer doesn't support, a commit that is too large, or [ErrSpark]. It writes nothing, and doesn't
// look for conflicts. To ask before you write any files, pass the transaction as Begin has returned it.
func (c *Committer) Validate(ctx context.Context, txn *Transaction) error {
	if txn == nil {
		return nilTransaction()
	}
	m, err := c.prepare(ctx, txn)
	if err != nil {
		return err
	}
	markPaced(m.candidate, c.o.Clock.Now())
	if _, err := c.encodeWithinLimit(m.candidate); err != nil {
		return err
	}
	return c.checkSpark(ctx, m.candidate)
}

// CommitOptions configure how transactions are committed. The zero CommitOptions is valid.
type CommitOptions struct {
	Options // of the checks

	// Budget is how long a transaction keeps trying while it loses races to transactions that don't conflict with it,
	// or while the store is too busy to write ([logstore.ErrNotWritten]), because it is then only queueing. For a blind
	// append, Budget also covers other failures of the store. 0 means one minute. Waits for a pause and for
	// [IntervalProperty] don't count, and neither does looking for old files. If the store leaves a commit without an
	// answer until the budget is spent, but for at least five seconds, the outcome is unknown.
	// If Budget is negative, Retries limits the attempts, whatever the cause of failure.
	Budget time.Duration
	// Retries is how many times in a row a transaction that reads is retried after the store failed; 0 means 3,
	// negative means never.
	Retries int
	// MinWait and MaxWait bound the ceiling of the random wait before an attempt. After the first lost race there is no
	// wait. After another one, the ceiling is a few round trips, however many races were lost. If MinWait is 0, a
	// writer that has asked the others to wait doesn't back off from them.
	// After a failure of the store, it doubles each time (exponential backoff with full jitter). If MinWait is 0, the
	// ceiling is at least 2 ms after a lost race and 20 ms after a failure. If MaxWait is 0, it is 2 s.
	MinWait, MaxWait time.Duration
	// IgnoreWrittenAppIDs excludes application ids (txn) that a transaction only writes from the search for conflicts,
	// as Delta does. By default they count as read, because otherwise two runs of one source would both commit.
	IgnoreWrittenAppIDs bool
	// Engine is written to the commitInfo of transactions that don't name an engine; empty means "deltaskip".
	Engine string
	// SkipProbe skips the test whether the store refuses to create a name twice, and trusts the store to do so.
	SkipProbe bool
	// Spark says what to do if Delta on Spark writes to the table, in a store where it may overwrite commits of others.
	// The zero value refuses to commit then.
	Spark SparkPolicy
	// PartialCompaction lets a compaction that lost some of its sources to winners commit the rest: the groups that the
	// winners left alone. A group is an added file with its sources, as recorded by [RecordCompaction]. Metrics in
	// commitInfo stay as the caller gave them.
	PartialCompaction bool
	// ConfirmFiles changes nothing, because every committer confirms files: see [Committer.Commit].
	ConfirmFiles bool
	// Moved is called with every commit that moves the committer's view of the log on, its own and those of other
	// writers, so that a program can keep the table's files in memory. It is called in version order, once for each
	// commit, and by one goroutine at a time. A nil commit means that the next one may not follow on the last: the
	// committer begins, commits are missing, or another table has taken the place of this one. Read a snapshot then,
	// and continue with the commits after its version. Moved must not call the committer, which waits for it: when
	// Commit returns, Moved has been called with its commit.
	Moved func(*deltalog.Commit)

	Clock  Clock          // nil means the machine's clock
	Random func() float64 // returns at least 0 and less than 1; called by many goroutines; nil means math/rand/v2
	NewID  func() string  // makes transaction ids; nil means random UUIDs

	owner opening.Owner
}

// SetOwner ties a committer to the open table that makes it. Programs don't call it.
func (o *CommitOptions) SetOwner(owner opening.Owner) { o.owner = owner }

// A Clock provides the time to a committer. Budgets and the leases of other writers' claims run by it, so its time must
// pass during Sleep. Several goroutines may use it at once.
type Clock interface {
	Now() time.Time
	// Sleep returns after d, or returns ctx.Err() if ctx ends earlier.
	Sleep(ctx context.Context, d time.Duration) error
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
		return o, fmt.Errorf("conflict: invalid backoff: MinWait is %s and MaxWait is %s: need 0 <= MinWait <= MaxWait",
			o.MinWait, o.MaxWait)
	}
	if o.Engine == "" {
		o.Engine = "deltaskip"
	}
	if o.Clock == nil {
		o.Clock = retry.Machine
	}
	if o.Random == nil {
		o.Random = rand.Float64
	}
	if o.NewID == nil {
		o.NewID = func() string { return uuid.NewV4().String() }
	}
	return o, nil
}

// CreateTable commits a transaction that creates a table, unless the log has a table already. In both cases it returns
// the newest version. created is false if the table existed before, or if another writer created it at the same time.
//
// It tests the store like [NewCommitter], and commits only after the store has passed. Once the table is created, it is
// no error if the test's file can't be deleted. The other requests take no time of their own:
//
//	test of the store   create a file, create it again, read it ─┬─ delete it
//	log                 read _last_checkpoint, list ─────────────┴─ write version 0
func CreateTable(
	ctx context.Context, log *deltalog.Log, txn *Transaction, o CommitOptions,
) (newest *deltalog.Head, created bool, err error) {
	trusted := o.SkipProbe || storekind.ArbiterOf(log.Guarded()) != nil
	o.SkipProbe = true
	o.owner.Line = claims.NewLine(log.Guarded(), o.Clock) // it needs no poll: no pause precedes version 0
	c, err := NewCommitter(ctx, log, o)
	if err != nil {
		return nil, false, err
	}
	defer c.endBackground()
	start := c.now()
	var reading sync.WaitGroup
	reading.Go(func() { newest, err = log.Head(ctx) })
	create := func() {
		reading.Wait()
		if errors.Is(err, deltalog.ErrNoTable) {
			c.tail.recordEnd(logEnd{version: -1, at: start})
			newest, created, err = c.create(ctx, txn)
		}
	}
	if trusted {
		create()
	} else if failed := probeOnce(ctx, log.Guarded(), create); failed != nil && !created {
		reading.Wait()
		if err == nil || errors.Is(err, deltalog.ErrNoTable) {
			err = fmt.Errorf("this store cannot be committed to: %w", failed)
		}
	}
	if err != nil {
		return nil, created, err
	}
	return newest, created, nil
}

// create commits version 0, and returns the newest version.
func (c *Committer) create(ctx context.Context, txn *Transaction) (newest *deltalog.Head, created bool, err error) {
	committed, err := c.Commit(ctx, txn)
	created = err == nil
	if !created && !errors.Is(err, ErrConflict) {
		return nil, false, err
	}
	if committed.Written == nil || c.arbiter != nil {
		newest, err = c.log.Head(ctx)
		return newest, created, err
	}
	if newest, err = (&deltalog.Head{Version: -1, Size: &deltalog.Size{}}).After(committed.Written); err == nil {
		newest.NewestAt = c.tail.lastEnd().at.machine
	}
	return newest, true, err
}
