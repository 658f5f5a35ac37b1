package conflict

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/retry"
)

// CommitOptions configure how transactions are committed. The zero CommitOptions is valid.
type CommitOptions struct {
	Options // of the checks

	// Budget is how long a transaction keeps trying while it loses races to transactions that don't conflict with it,
	// or while the store is too busy to write ([logstore.ErrNotWritten]), because it is then only queueing. For a blind
	// append, Budget also covers other failures of the store. 0 means one minute. Waits for a pause and for
	// [IntervalProperty] don't count. If the store leaves a commit without an answer until the budget is spent, but for
	// at least five seconds, the outcome is unknown.
	// If Budget is negative, Retries limits the attempts, whatever they fail by.
	Budget time.Duration
	// Retries is how many times in a row a transaction that reads is retried after the store failed; 0 means 3,
	// negative means never.
	Retries int
	// MinWait and MaxWait bound the ceiling of the random wait before an attempt. After the first lost race there is no
	// wait. After another one, the ceiling is a few times the duration of the attempt, however many races were lost.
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
	Spark SparkPolicy
	// PartialCompaction lets a compaction that lost some of its sources to winners commit the rest: the groups that the
	// winners left alone. A group is an added file with its sources, as recorded by [RecordCompaction]. Metrics in
	// commitInfo stay as the caller gave them.
	PartialCompaction bool
	// ConfirmFiles makes sure that a transaction's files exist if a vacuum may have deleted them: after a pause, after
	// a VACUUM in the log, for a restore, and if they are half an hour old, or half as old as the table's retention.
	// That takes a request for each file. If one is missing, or a VACUUM is deleting it, the error matches
	// [ErrFilesGone]. An open table always does this.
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
}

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
		return o, fmt.Errorf("conflict: waits from %s to %s", o.MinWait, o.MaxWait)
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
		o.NewID = uuid.NewString
	}
	return o, nil
}
