package live

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
)

// Options are as in package deltaskip, with the defaults filled in.
type Options struct {
	Commit                      conflict.GroupOptions
	LikeDelta                   bool
	Zone                        *time.Location
	MaxCacheBytes, MaxFileBytes int64
	CacheDir                    string
	MaxDiskBytes                int64
	OnError                     func(error)
}

// A State holds what one open table owns until it is closed: its committer, index, caches and jobs. Package tablestate
// has the few facts that these parts share through their log. A State is safe for concurrent use.
type State struct {
	o       Options
	log     *deltalog.Log
	table   *Table
	group   *conflict.GroupCommitter // also knows where the table is
	Pending Pending
	Readers *Readers
	Lookups lookup.Queue // used by package scan

	untested atomic.Pointer[error]       // why the store hasn't passed the test of writes; nil if it has
	required atomic.Pointer[requirement] // see [State.RequireVersion]; nil if any version will do

	memory       *budget.Table
	files        *fileindex.Index
	warnedOfScan atomic.Bool
	rows         rowCache
	rules        rules
	identities   identityPools
	polls        gather.Reads[struct{}, struct{}] // of the log

	reporter   reporter
	background background
	abort      context.CancelFunc // ends table.Life
	markClosed context.CancelFunc // ends table.open
}

// New returns the state of the table with a log. Add its jobs, and then call Open. ctx only gives its values to jobs.
func New(ctx context.Context, log *deltalog.Log, line *claims.Line, o Options) *State {
	ctx = labels.WithName(ctx, o.Commit.Table)
	shared := (*budget.Shared)(o.Commit.SharedLimit)
	s := &State{o: o, log: log, memory: shared.Table(o.MaxCacheBytes, o.MaxFileBytes)}
	s.reporter.onError = o.OnError
	s.reporter.table = &log.SharedState().Label
	s.files = fileindex.New(ctx, log, fileindex.Options{
		Memory: s.memory.Files, Stats: s.statsOptions(), Head: s.Head, Scanned: s.observeScan, Warn: s.warn,
	})
	s.rows.cache = filecache.New(s.memory.Rows)
	s.rows.cache.Outgrown = s.outgrown
	s.polls.Read = s.poll
	s.identities.reserving = semaphore.NewWeighted(1)
	s.rows.store = s.rows.cache.Store(log.Guarded())

	s.table = NewTable(s, s.source(s.rows.store), o.Commit.PartitionZone, s.Report)
	s.table.state = s
	s.table.Name = o.Commit.Table
	s.table.Life, s.abort = context.WithCancel(host.Detach(ctx))
	s.polls.Opened = s.table.Life
	s.Lookups.Opened = s.table.Life
	s.table.open, s.markClosed = context.WithCancel(context.WithoutCancel(s.table.Life))
	s.table.Cleanups = cleanup.NewOwner(s.table.Life)
	s.background = background{ctx: s.table.Life, report: s.Report}
	s.Readers = &s.table.readers
	s.table.expect = log.SharedState().ExpectCommit
	s.table.Warn = s.warn
	s.table.Turns = line
	s.table.Turns.ReportTo(s.Report)
	return s
}

// Open tests the store, and reads the newest version, unless the caller has just done so and passes it. Such a caller
// has polled for claims, too. Close the state also after an error.
func (s *State) Open(ctx context.Context, head *deltalog.Head) (err error) {
	connect := func() (*conflict.GroupCommitter, error) { return s.newCommitter(ctx, s.commitOptions()) }
	read := func() (_ *deltalog.Head, err error) {
		if head != nil {
			return head, nil
		}
		var polling sync.WaitGroup
		defer polling.Wait()
		polling.Go(func() { s.table.Turns.Poll(ctx) }) // a pause may have been announced far back in the log
		head, err = s.log.Head(ctx)
		return head, err
	}
	s.group, err = opening.Open(s.log, connect, read)
	if err != nil {
		return err
	}
	s.warnOfProperties(head.Metadata)
	return s.openDisk(head.Metadata.ID)
}

// commitOptions connects the committer to the state. What the caller has set stays in effect.
func (s *State) commitOptions() conflict.GroupOptions {
	o := s.o.Commit
	o.Moved = s.moved
	o.Observer = observer{s}
	if s.o.Commit.Observer != nil {
		o.Observer = conflict.Observers(observer{s}, s.o.Commit.Observer)
	}
	if o.DataFiles == nil {
		o.DataFiles = s.rows.store
	}
	owner := opening.Owner{Line: s.table.Turns, Memory: s.memory, Restarted: s.files.Reset, IsTable: true}
	owner.Prefetch = func(read func(context.Context)) { s.table.Cleanups.Go(func() { read(s.table.open) }) }
	o.CommitOptions.SetOwner(owner)
	return o
}

// Abort ends [Table].Life, so that Close and the queues of the table stop waiting.
func (s *State) Abort() { s.abort() }

// Close waits for commits and for work in the background, until Abort is called. It frees all memory.
func (s *State) Close() {
	if s.group != nil {
		s.group.Shutdown(s.table.Life)
	}
	s.background.close()
	s.markClosed()
	s.table.Cleanups.Wait()
	s.reporter.close()
	s.files.Close()
	s.log.SharedState().Disk.Store(nil) // queries go on after Close
	s.rows.close()
}

// Table returns the table of this state.
func (s *State) Table() *Table { return s.table }

// Log returns the table's log.
func (s *State) Log() *deltalog.Log { return s.log }

// Head returns the newest version that is known.
func (s *State) Head() *deltalog.Head { return s.group.Head() }

// HeadWithBatches is like Head, but reads the log if the head lacks an application's batch. nil means all of them.
func (s *State) HeadWithBatches(ctx context.Context, app *string) (*deltalog.Head, error) {
	return s.group.HeadWithBatches(ctx, app)
}

// Domains implements [Versions].
func (s *State) Domains() map[string]*action.DomainMetadata { return s.Head().Domains }

// Refresh implements [Versions].
func (s *State) Refresh(ctx context.Context) error {
	_, err := s.polls.Do(ctx, struct{}{})
	return err
}

// poll is Refresh for all callers that wait together.
func (s *State) poll(ctx context.Context, _ []struct{}) (struct{}, error) {
	return struct{}{}, host.Guard(func() error { return s.group.Refresh(ctx) })
}

// Pause is [conflict.GroupCommitter.Pause].
func (s *State) Pause(ctx context.Context, work func(context.Context) error) error {
	return s.group.Pause(ctx, work)
}

// SetSize gives the committer the Size of a version whose files the caller has counted.
func (s *State) SetSize(counted *deltalog.Head) { s.group.SetSize(counted) }

// Validate is [conflict.GroupCommitter.Validate].
func (s *State) Validate(ctx context.Context, txn *conflict.Transaction) error {
	return s.group.Validate(ctx, txn)
}

// Commit implements [Versions].
func (s *State) Commit(ctx context.Context, txn *conflict.Transaction) (conflict.Committed, error) {
	txn, err := keepingMarks(txn)
	if err != nil {
		return conflict.Committed{}, err
	}
	return s.commit(ctx, txn, purposeOf(txn))
}

func (s *State) commit(ctx context.Context, txn *conflict.Transaction, why purpose) (conflict.Committed, error) {
	if err := s.testStore(ctx); err != nil {
		return conflict.Committed{}, err
	}
	var committed conflict.Committed
	s.Pending.Begin(txn)
	err := s.commitRequired(txn, why, func() (err error) {
		committed, err = s.group.Commit(ctx, txn)
		return err
	})
	s.Pending.End(txn, err)
	if err == nil && !committed.Shared { // otherwise the collector does that work
		s.background.after(committed.Version)
	}
	return committed, err
}

// Resolve finds out what became of a transaction whose outcome was unknown.
func (s *State) Resolve(ctx context.Context, e *conflict.OutcomeUnknownError) (conflict.Fate, error) {
	fate, err := s.group.Resolve(ctx, e)
	if err == nil && fate != conflict.StillOpen {
		s.Pending.Resolve(e.TxnID)
	}
	return fate, err
}

// Report reports an error that no call returns, unless it is nil.
func (s *State) Report(err error) { s.reporter.report(err) }

// ObserveConflict tells the program's observer of a conflict that was found without the committer. from is the first
// version that the loser had not seen.
func (s *State) ObserveConflict(ctx context.Context, txnID string, from int64, c *conflict.Conflict) {
	s.Notify(ctx, conflict.Checked{
		TxnID: txnID, From: from, To: c.Winner.Version, Outcome: conflict.Conflicting, Conflict: c,
	})
}

// NameWinner completes such a conflict, whose winner is among the versions from a given one to Winner.Version.
func (s *State) NameWinner(c *conflict.Conflict, from int64) { s.group.NameWinner(c, from) }

// NamePendingWinner is like [State.NameWinner] for a version that the table has yet to commit.
func (s *State) NamePendingWinner(c *conflict.Conflict, operation string) {
	s.group.NamePendingWinner(c, operation)
}

// observeScan reports a scan. Without an observer, it warns once if a shared limit is too small: the cause may be
// another table, so nothing else would point the operator to it.
func (s *State) observeScan(ctx context.Context, r fileindex.ScanReport) {
	s.Notify(ctx, conflict.Scanned(r))
	unobserved := s.o.Commit.Observer == nil && s.o.Commit.SharedLimit != nil
	lacksMemory := r.Reason == fileindex.ReasonMemory && s.memory.Files.Limit() > 0
	if unobserved && lacksMemory && !s.warnedOfScan.Swap(true) {
		s.warn(conflict.Scanned(r).String() + " (--cache-mib in the Kafka sink)")
	}
}

// Now returns the time by the committer's clock.
func (s *State) Now() time.Time {
	if c := s.o.Commit.Clock; c != nil {
		return c.Now()
	}
	return time.Now()
}

// moved moves the caches on by a commit. See [conflict.CommitOptions].Moved.
func (s *State) moved(c *deltalog.Commit) {
	s.identities.moved(c)
	s.files.Apply(c)
	s.rows.cache.Moved(c)
	if s.o.Commit.Moved != nil {
		s.o.Commit.Moved(c)
	}
}

// An observer handles the committer's events that belong to no call.
type observer struct{ s *State }

// Observe implements [conflict.Observer].
func (o observer) Observe(_ context.Context, e conflict.Event) {
	switch e := e.(type) {
	case *conflict.OverwrittenError:
		o.s.Report(e)
	case conflict.Collected:
		o.s.background.after(e.Version)
	case conflict.CollectorFailed:
		o.s.Report(fmt.Errorf("collecting the offers of other writers: %w", e.Err))
	case conflict.StormSeen, conflict.SparkSeen:
		if o.s.o.Commit.Observer == nil { // no error, so not for OnError
			o.s.reporter.logger().Warn(fmt.Sprint("deltaskip: ", e))
		}
	case conflict.NotCompared:
		o.s.Report(fmt.Errorf("unknown whether versions %d to %d were overwritten: %w",
			e.From, e.To, e.Err))
	}
}
