package conflict

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// Attempted reports the outcome of an attempt to write a commit.
type Attempted struct {
	TxnID   string
	Version int64
	Attempt int // counted from 1
	// Err is nil if the version was written. It matches [logstore.ErrExists] if the version was taken, and
	// [logstore.ErrOutcomeUnknown] if the outcome is unknown.
	Err      error
	Members  int           // transactions in the version
	Duration time.Duration // of the write
}

// Waited reports the wait of a committer before its next attempt.
type Waited struct {
	TxnID    string
	Attempt  int // number of the next attempt
	Duration time.Duration
	Paused   bool `json:",omitempty"` // the table is paused: see [GroupCommitter.Pause]
}

// Finished reports the outcome of a call of Commit, as its caller gets it. Each call has one, with the caller's
// context. If the caller has left a group that is still at work, Attempts, Slept and Writing are zero.
type Finished struct {
	TxnID    string // empty if the call failed before the transaction got one
	Version  int64  // valid if Err is nil
	Err      error
	Attempts int
	Passed   int64 // versions that others committed meanwhile

	// Duration is the time of the whole call. The other fields are parts of it. The rest went into validating the
	// transaction, and into reading and checking winners.
	Duration time.Duration
	Queued   time.Duration // behind other transactions of this process, or behind its pause
	Slept    time.Duration // waiting between attempts
	Writing  time.Duration // waiting for the store to write commits, or for the decision on offers
	// Throttled is backpressure: checkpoints can't keep the commits within what the [Index] holds.
	Throttled time.Duration `json:",omitempty"`
}

// QueueChanged reports that calls have joined or left the queue of a [GroupCommitter]. The sum of all changes is the
// length of the queue.
type QueueChanged struct{ By int }

// Offered reports the end of the wait for an offer: see [SharedVersionsProperty].
type Offered struct {
	TxnID    string
	Offer    string
	Refusal  string // why a version refused it; empty if it was accepted, or if Err is set
	Err      error  // why the writer gave up waiting
	Duration time.Duration
}

// Collected reports that this committer has written a shared version.
type Collected struct {
	Version   int64
	Collector string // random, and the same for all versions of one committer
	Members   int    // offers that the version accepted
	Refused   int
	Waiting   int // offers that were left for a later version
}

// CollectorFailed reports that this committer has stopped collecting offers. Other writers take over.
type CollectorFailed struct{ Err error }

// StormSeen reports that busy processes compete for a table without shared versions: a transaction has lost many races,
// or the committer takes turns with another one. Turns aren't reported if [SharedVersionsProperty] is set to false.
// Each committer reports it once. Without an observer, it logs a warning.
type StormSeen struct {
	Races    int    // that the transaction has lost
	Obstacle string // why the table cannot have shared versions; empty if it can
}

// String says what to do.
func (e StormSeen) String() string {
	text := fmt.Sprintf("a transaction has lost %d races for a version, because many processes write to this table. ",
		e.Races)
	if e.Races < stormRaces {
		text = "several busy processes write to this table, and take turns, so each further one lowers the rate. "
	}
	if e.Obstacle != "" {
		return text + "Write through fewer processes. Table property " + SharedVersionsProperty +
			" doesn't help, because " + e.Obstacle
	}
	return text + "Set table property " + SharedVersionsProperty + " to true"
}

func (Attempted) event()       {}
func (Waited) event()          {}
func (Finished) event()        {}
func (QueueChanged) event()    {}
func (Offered) event()         {}
func (Collected) event()       {}
func (CollectorFailed) event() {}
func (StormSeen) event()       {}

// Counters is an [Observer] that counts events. The zero value is ready to use. The fields may be read at any time.
type Counters struct {
	// Checks, and their outcomes. Conflicts includes those between transactions of this process.
	Checks, Conflicts, Undetermined atomic.Int64
	// Fallbacks counts the [Fallback] events, and NoConflicts the conflicts that statistics or rows ruled out.
	Fallbacks, NoConflicts atomic.Int64
	// The winners that were checked, and the files that they added.
	Winners, FilesConsidered atomic.Int64
	// Those of the files that partition values or statistics ruled out.
	SkippedByPartition, SkippedByStats atomic.Int64
	// In mode exact: the files that their rows ruled out, and the data files and rows that were read.
	SkippedByRows, FilesRead, RowsRead atomic.Int64
	// BytesDecoded is how much of the log the checks have read.
	BytesDecoded atomic.Int64
	// The time spent in checks, and the time spent waiting for the log.
	CheckNanos, ReadNanos atomic.Int64

	// Attempts counts the attempts to write a version. The others count the calls of the committer by their outcome,
	// including those whose deadline passed in its queue.
	Attempts, Commits, Unknown, Failed atomic.Int64
	// Members counts the calls in the commits that this process wrote. The others are the effort caused by races.
	Members, VersionsPassed, SleepNanos atomic.Int64
	// Overwritten counts the commits that another writer has overwritten.
	Overwritten atomic.Int64
	// The selections of files that had to scan, and their time. [Scanned] has the reason.
	Scans, ScanNanos atomic.Int64
	// The offers for shared versions, and the time spent waiting for them.
	Offers, OffersRefused, OfferNanos atomic.Int64
	// The shared versions that this process wrote as the collector, and the offers that they accepted.
	VersionsCollected, OffersCollected atomic.Int64
	// The time of the committer's calls, and the part spent in its queue.
	CommitNanos, QueueNanos atomic.Int64
	// ThrottleNanos is the part spent waiting because checkpoints can't keep up.
	ThrottleNanos atomic.Int64

	// The calls that read rows, those among them that failed, and their time. [Queried] explains the figures.
	Queries, QueriesFailed, QueryNanos atomic.Int64
	QueryFiles, QueryRows, QueryBytes  atomic.Int64

	// The same for the calls that write rows: see [Changed]. ChangeFilesRemoved includes the rewritten files.
	Changes, ChangesFailed, ChangeNanos    atomic.Int64
	RowsInserted, RowsUpdated, RowsDeleted atomic.Int64
	ChangeFilesSearched, ChangeFilesMarked atomic.Int64
	ChangeFilesAdded, ChangeFilesRemoved   atomic.Int64
	ChangeBytesAdded, ChangeBytesRemoved   atomic.Int64

	// The same for compactions: see [Compacted].
	Compactions, CompactionsFailed, CompactionNanos atomic.Int64
	CompactionRows                                  atomic.Int64
	CompactionFilesAdded, CompactionFilesRemoved    atomic.Int64
	CompactionBytesAdded, CompactionBytesRemoved    atomic.Int64

	// QueueLength is how many calls wait now: see [QueueChanged]. Unlike the other fields, it also falls.
	QueueLength atomic.Int64

	// Requests counts the requests to the store. Repeats counts the hedged requests and retries among them, and
	// Timeouts the requests that timed out. They stay 0 for a local directory and for a table in memory, and if
	// an observer of your own passes the events on: combine observers with [Observers].
	Requests, Repeats, Timeouts atomic.Int64

	kinds [len(kinds)]atomic.Int64
}

// OfKind returns the number of conflicts of a kind.
func (c *Counters) OfKind(k Kind) int64 { return c.kinds[k].Load() }

// Observe implements [Observer].
func (c *Counters) Observe(_ context.Context, e Event) {
	switch e := e.(type) {
	case Fallback:
		c.Fallbacks.Add(1)
	case NoConflict:
		c.NoConflicts.Add(1)
	case Checked:
		c.Checks.Add(1)
		c.Winners.Add(e.Counts.Winners)
		c.FilesConsidered.Add(e.Counts.FilesConsidered)
		c.SkippedByPartition.Add(e.Counts.SkippedByPartition)
		c.SkippedByStats.Add(e.Counts.SkippedByStats)
		c.SkippedByRows.Add(e.Counts.SkippedByRows)
		c.FilesRead.Add(e.Counts.FilesRead)
		c.RowsRead.Add(e.Counts.RowsRead)
		c.BytesDecoded.Add(e.Counts.BytesDecoded)
		c.CheckNanos.Add(int64(e.Duration))
		c.ReadNanos.Add(int64(e.Reading))
		switch e.Outcome {
		case Conflicting:
			c.Conflicts.Add(1)
			c.kinds[e.Conflict.Kind].Add(1)
		case Undetermined:
			c.Undetermined.Add(1)
		}
	case Attempted:
		c.Attempts.Add(1)
		if e.Err == nil {
			c.Members.Add(int64(e.Members))
		}
	case *OverwrittenError:
		c.Overwritten.Add(1)
	case Scanned:
		c.Scans.Add(1)
		c.ScanNanos.Add(int64(e.Duration))
	case Offered:
		c.Offers.Add(1)
		c.OfferNanos.Add(int64(e.Duration))
		if e.Refusal != "" {
			c.OffersRefused.Add(1)
		}
	case Collected:
		c.VersionsCollected.Add(1)
		c.OffersCollected.Add(int64(e.Members))
	case Waited:
		c.SleepNanos.Add(int64(e.Duration))
	case QueueChanged:
		c.QueueLength.Add(int64(e.By))
	case Finished:
		c.CommitNanos.Add(int64(e.Duration))
		c.QueueNanos.Add(int64(e.Queued))
		c.ThrottleNanos.Add(int64(e.Throttled))
		c.VersionsPassed.Add(e.Passed)
		switch {
		case e.Err == nil:
			c.Commits.Add(1)
		case errors.Is(e.Err, ErrOutcomeUnknown):
			c.Unknown.Add(1)
		default:
			c.Failed.Add(1)
		}
	case Queried:
		c.countQuery(e)
	case Changed:
		c.countChange(e)
	case Compacted:
		c.countCompaction(e)
	}
}

func (c *Counters) countQuery(e Queried) {
	c.Queries.Add(1)
	c.QueryNanos.Add(int64(e.Duration))
	c.QueryFiles.Add(e.Files)
	c.QueryRows.Add(e.Rows)
	c.QueryBytes.Add(e.Bytes)
	if e.Failure != "" {
		c.QueriesFailed.Add(1)
	}
}

func (c *Counters) countChange(e Changed) {
	c.Changes.Add(1)
	c.ChangeNanos.Add(int64(e.Duration))
	c.RowsInserted.Add(e.RowsInserted)
	c.RowsUpdated.Add(e.RowsUpdated)
	c.RowsDeleted.Add(e.RowsDeleted)
	c.ChangeFilesSearched.Add(int64(e.FilesSearched))
	c.ChangeFilesMarked.Add(int64(e.FilesMarked))
	c.ChangeFilesAdded.Add(int64(e.FilesAdded))
	c.ChangeFilesRemoved.Add(int64(e.FilesRemoved + e.FilesRewritten))
	c.ChangeBytesAdded.Add(e.BytesAdded)
	c.ChangeBytesRemoved.Add(e.BytesRemoved)
	if e.Failure != "" {
		c.ChangesFailed.Add(1)
	}
}

func (c *Counters) countCompaction(e Compacted) {
	c.Compactions.Add(1)
	c.CompactionNanos.Add(int64(e.Duration))
	c.CompactionRows.Add(e.Rows)
	c.CompactionFilesAdded.Add(int64(e.FilesAdded))
	c.CompactionFilesRemoved.Add(int64(e.FilesRemoved))
	c.CompactionBytesAdded.Add(e.BytesAdded)
	c.CompactionBytesRemoved.Add(e.BytesRemoved)
	if e.Failure != "" {
		c.CompactionsFailed.Add(1)
	}
}

// String returns the counters as a JSON object, so that package expvar can publish them.
func (c *Counters) String() string {
	values, fields := map[string]int64{}, reflect.ValueOf(c).Elem()
	for i := range fields.NumField() {
		if name := fields.Type().Field(i); name.IsExported() {
			values[name.Name] = fields.Field(i).Addr().Interface().(*atomic.Int64).Load()
		}
	}
	text, err := json.Marshal(values)
	if err != nil {
		panic(err) // whole numbers can always be written
	}
	return string(text)
}

func (c *Counters) requestCounts() hedge.Counts {
	return hedge.Counts{Requests: &c.Requests, Repeats: &c.Repeats, Timeouts: &c.Timeouts}
}

// Notify passes an event to the committer's observer, if it has one. Tables and compactions report their work with it.
func (g *GroupCommitter) Notify(ctx context.Context, e Event) { g.c.checker.observe(ctx, e) }

// alert passes an event to the observer. Without one it logs the event, because no call returns it.
func (c *Checker) alert(ctx context.Context, e Event) {
	ctx = labels.WithName(ctx, c.tableName())
	notify(ctx, c.name, cmp.Or(c.o.Observer, Log(c.name.Output())), e)
}

// warnOfRefusal logs a request that the store has refused, and without which commits go on.
func (c *Checker) warnOfRefusal(err error) {
	labels.Logger(c.name.Output(), c.tableName(), nil).Warn("deltaskip: a permission is missing", "err", err)
}

// Log returns an [Observer] that writes events to a logger. Events that may need action by a person are warnings,
// events that end a transaction are information, and all others are debug messages. The attribute "table" has the
// name from the event's context: see [Observer].
func Log(l *slog.Logger) Observer { return logger{l} }

type logger struct{ to *slog.Logger }

func (l logger) log(ctx context.Context, level slog.Level, message string, attrs ...any) {
	if l.to.Enabled(ctx, level) {
		labels.Logger(l.to, labels.Name(ctx), nil).Log(ctx, level, message, attrs...)
	}
}

func (l logger) Observe(ctx context.Context, e Event) {
	switch e := e.(type) {
	case Fallback:
		l.log(ctx, slog.LevelWarn, "data skipping failed, falling back to partitions", "txnId", e.TxnID,
			"winner", e.Winner, "class", e.Class, "message", e.Message)
	case NoConflict:
		l.log(ctx, slog.LevelInfo, "no conflict, by data skipping", "txnId", e.TxnID, "winner", e.Winner, "tier",
			e.Tier.String(),
			"filesConsidered", e.FilesConsidered, "filesSkipped", e.FilesSkipped)
	case Checked:
		l.checked(ctx, e)
	case Attempted:
		l.log(ctx, slog.LevelDebug, "commit attempt", "txnId", e.TxnID, "version", e.Version, "attempt", e.Attempt,
			"members", e.Members,
			"duration", e.Duration, "err", e.Err)
	case Offered:
		l.log(ctx, slog.LevelDebug, "offered", "txnId", e.TxnID, "offer", e.Offer, "refusal", e.Refusal, "duration",
			e.Duration, "err", e.Err)
	case Collected:
		l.log(ctx, slog.LevelDebug, "collected offers", "version", e.Version, "collector", e.Collector,
			"members", e.Members, "refused", e.Refused, "waiting", e.Waiting)
	case CollectorFailed:
		l.log(ctx, slog.LevelWarn, "stopped collecting offers", "err", e.Err)
	case Scanned:
		l.log(ctx, slog.LevelWarn, e.String(), "version", e.Version, "reason", e.Reason, "duration", e.Duration)
	case StormSeen:
		l.log(ctx, slog.LevelWarn, e.String())
	case SparkSeen:
		l.log(ctx, slog.LevelWarn, e.String(), "version", e.Winner.Version, "engine", e.Winner.Engine)
	case *OverwrittenError:
		l.log(ctx, slog.LevelError, "a commit was overwritten", "version", e.Version, "txnId", e.TxnID,
			"operation", e.Operation,
			"by", e.Winner.Engine, "byOperation", e.Winner.Operation, "at", e.Winner.Timestamp)
	case NotCompared:
		l.log(ctx, slog.LevelWarn, "unknown whether the newest commits were overwritten", "from", e.From, "to",
			e.To, "err", e.Err)
	case Waited:
		l.log(ctx, slog.LevelDebug, "waiting to retry", "txnId", e.TxnID, "attempt", e.Attempt,
			"duration", e.Duration)
	case Finished:
		attrs := []any{
			"txnId", e.TxnID, "attempts", e.Attempts, "passed", e.Passed, "duration", e.Duration, "slept", e.Slept,
			"queued", e.Queued, "writing", e.Writing, "throttled", e.Throttled,
		}
		if e.Err != nil {
			l.log(ctx, slog.LevelWarn, "not committed", append(attrs, "err", e.Err)...)
			return
		}
		l.log(ctx, slog.LevelInfo, "committed", append(attrs, "version", e.Version)...)
	case Queried:
		l.log(ctx, slog.LevelDebug, "queried", "operation", e.Operation, "rows", e.Rows, "files", e.Files,
			"bytes", e.Bytes, "shared", e.Shared, "stopped", e.Stopped, "duration", e.Duration, "failure", e.Failure)
	case Changed:
		l.log(ctx, slog.LevelDebug, "changed", "operation", e.Operation, "version", e.Version,
			"rowsInserted", e.RowsInserted, "rowsUpdated", e.RowsUpdated, "rowsDeleted", e.RowsDeleted,
			"filesSearched", e.FilesSearched, "filesAdded", e.FilesAdded, "filesRemoved", e.FilesRemoved,
			"filesRewritten", e.FilesRewritten, "filesMarked", e.FilesMarked,
			"bytesAdded", e.BytesAdded, "bytesRemoved", e.BytesRemoved,
			"shared", e.Shared, "attempts", e.Attempts, "duration", e.Duration, "failure", e.Failure)
	case Compacted:
		l.log(ctx, slog.LevelDebug, "compacted", "automatic", e.Automatic, "version", e.Version, "commits", e.Commits,
			"rows", e.Rows, "filesAdded", e.FilesAdded, "filesRemoved", e.FilesRemoved,
			"bytesAdded", e.BytesAdded, "bytesRemoved", e.BytesRemoved, "duration", e.Duration, "failure", e.Failure)
	}
}

func (l logger) checked(ctx context.Context, e Checked) {
	attrs := []any{
		"txnId", e.TxnID, "outcome", e.Outcome.String(), "from", e.From, "to", e.To, "winners", e.Counts.Winners,
		"filesConsidered", e.Counts.FilesConsidered, "skippedByPartition", e.Counts.SkippedByPartition,
		"skippedByStats", e.Counts.SkippedByStats, "skippedByRows", e.Counts.SkippedByRows, "filesRead",
		e.Counts.FilesRead,
		"rowsRead", e.Counts.RowsRead, "bytesDecoded", e.Counts.BytesDecoded, "reading", e.Reading,
		"duration", e.Duration,
	}
	switch {
	case e.Conflict != nil:
		f := e.Conflict
		l.log(ctx, slog.LevelWarn, "conflict", append(attrs, "kind", f.Kind.Exception(), "reason", string(f.Reason),
			"winner", f.Winner.Version,
			"operation", f.Winner.Operation, "engine", f.Winner.Engine, "path", f.Path, "predicate", f.Predicate)...)
	case e.Err != nil:
		l.log(ctx, slog.LevelWarn, "check failed", append(attrs, "err", e.Err)...)
	default:
		l.log(ctx, slog.LevelDebug, "checked", attrs...)
	}
}
