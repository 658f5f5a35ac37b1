package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/table/compaction"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	// lastWork is for how long Close lets work in the background go on. Programs that run for a short time need it to
	// get anything done. What remains is left to the next one.
	lastWork = time.Minute
	// paceTime is for how long a checkpoint runs before its pace tells when it will end.
	paceTime = 5 * time.Second
)

// ErrUnfinished is reported to Options.OnError if Close drops maintenance. No row is affected, and the error says how
// to do the work.
var ErrUnfinished = errors.New("the table was closed before its maintenance was done")

// upkeepState is the state of the jobs that write checkpoints and delete expired files.
type upkeepState struct {
	log     *deltalog.Log // the table's log, but it decodes with the workers below
	workers int
	// zone is that of partition values, if the caller has stated it. A checkpoint passes it on to every reader, so the
	// zone of this program's predicates doesn't stand in for it.
	zone *time.Location

	closing      context.Context // ends when Close begins
	beginClosing context.CancelFunc

	outlook upkeep.Outlook

	staleHead atomic.Bool // the next automatic compaction follows a timer instead of a commit

	// Only the job of checkpoints uses these.
	schedule upkeep.Schedule
	took     time.Duration // the last checkpoint; 0 if there was none
	refused  refusal.Reminder

	// Only the job of clean-ups uses these.
	cleaned int64 // the day of the last clean-up of the log
	tidyAt  time.Time
}

func (u *upkeepState) init(log *deltalog.Log, o deltalog.Options, zone *time.Location) {
	u.workers = upkeep.Workers(runtime.GOMAXPROCS(0))
	if o.Workers > 0 {
		u.workers = min(u.workers, o.Workers)
	}
	o.Workers = u.workers
	o.Checkpoint.Workers = min(o.Checkpoint.Workers, u.workers)
	u.log = log.WithOptions(o)
	u.zone = zone
	u.closing, u.beginClosing = context.WithCancel(context.Background())
}

// maintain writes the checkpoint of a version if it is due, and then starts a clean-up.
func (t *Table) maintain(ctx context.Context, version int64) error {
	u := &t.upkeep
	u.outlook.Begin(t.state.Now())
	err := u.schedule.Run(ctx, t.log, t.Head().Metadata, version, t.state.Now(), func(last upkeep.Last) error {
		upkeep.MentionWaits(t.logger(), t.log)
		written, err := t.checkpoint(ctx, version, last)
		if written {
			t.jobs.cleanUp.Request(version)
		}
		return err
	})
	if errors.Is(err, budget.ErrNoPlace) {
		t.state.Report(fmt.Errorf("%w: the checkpoint of version %d was still %v: "+
			"run `deltaskip checkpoint`", ErrUnfinished, version, budget.ErrNoPlace))
	}
	return u.refused.Filter(err, t.state.Now())
}

// cleanUp is a job of its own, because a vacuum may take far longer than the index can do without a checkpoint. It runs
// beside later checkpoints, as it does beside those of other writers.
func (t *Table) cleanUp(ctx context.Context, _ int64) error {
	err := t.deleteExpired(ctx)
	if err != nil && ctx.Err() != nil {
		t.state.Report(fmt.Errorf("%w: expired files are left: run `deltaskip clean`", ErrUnfinished))
	}
	u := &t.upkeep
	untilClose := host.WithValuesOf(u.closing, ctx) // Close doesn't wait for advice
	u.outlook.LookAhead(untilClose, t.logger(), u.log, t.state.Now())
	return err
}

// checkpoint writes the checkpoint of a version, unless the table is being closed and the time left is too short.
func (t *Table) checkpoint(ctx context.Context, version int64, last upkeep.Last) (written bool, _ error) {
	u := &t.upkeep
	pace := &checkpointPace{began: time.Now(), actions: last.Actions, expected: u.took}
	if u.took == 0 {
		pace.expected = last.Takes()
	}
	if u.closing.Err() != nil && pace.left() > lastWork {
		t.reportDropped(version)
		return false, nil
	}
	u.outlook.MentionLarge(t.logger(), last, t.Head().Metadata)
	writing, cancel := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		pace.watch(writing, u.closing)
		cancel()
	}()
	done, err := maintenance.Checkpoint(writing, u.log, maintenance.CheckpointOptions{
		Version: &version, Zone: u.zone, Now: t.state.Now(), Workers: u.workers, Progress: &pace.done,
		NoChecksum: t.o.NoChecksums, Automatic: true,
	})
	dropped := err != nil && writing.Err() != nil
	cancel()
	<-watched
	switch {
	case dropped:
		t.reportDropped(version)
		return false, nil
	case err != nil:
		return false, fmt.Errorf("the checkpoint of version %d: %w", version, err)
	}
	if done.Corrected {
		t.state.ForgetFiles()
	}
	u.took = time.Since(pace.began)
	if !errors.Is(done.Warning, maintenance.ErrInconsistent) {
		t.state.Report(u.refused.Filter(done.Warning, t.state.Now()))
		return true, nil
	}
	t.state.Report(done.Warning)
	if !t.o.NoChecksums { // the next checksum files would copy a wrong sum
		t.state.Report(t.count(ctx))
	}
	return true, nil
}

func (t *Table) reportDropped(version int64) {
	remedy := "run `deltaskip checkpoint`"
	if !upkeep.IsV2(t.Head().Metadata) {
		remedy += ", and " + upkeep.AdviceV2
	}
	t.state.Report(fmt.Errorf("%w: the checkpoint of version %d needs more than the minute that Close "+
		"allows, so readers have more commits to read: %s", ErrUnfinished, version, remedy))
}

// A checkpointPace tells when a checkpoint will be done.
type checkpointPace struct {
	began    time.Time
	actions  int64 // about as many as in the last checkpoint
	done     atomic.Int64
	expected time.Duration
}

// left estimates the time until the end.
func (p *checkpointPace) left() time.Duration {
	passed, done := time.Since(p.began), p.done.Load()
	const enough = 100 // a hundredth of the actions, before which the time goes into finding what to reuse
	if passed < paceTime || done == 0 || done < p.actions/enough {
		return p.expected
	}
	return time.Duration(float64(passed) * float64(p.actions-done) / float64(done))
}

// watch returns when ctx ends, or when the table is being closed and the checkpoint won't be done in time.
func (p *checkpointPace) watch(ctx, closing context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-closing.Done():
	}
	for deadline := time.Now().Add(lastWork); p.left() <= time.Until(deadline); {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

// compactionDue reports whether the job of automatic compaction runs after a version.
func (t *Table) compactionDue(version int64) bool {
	if !compaction.Automatic(t.Head().Metadata) {
		return false
	}
	t.live.Vectors.Watch() // the first poll needs the costs so far
	return t.firstPoll.Ended(version, t.log.SharedState().Added.Load())
}

// compactIfDue starts that job without a commit.
func (t *Table) compactIfDue() {
	if version := t.Head().Version; t.compactionDue(version) {
		t.upkeep.staleHead.Store(true)
		t.jobs.compaction.Request(version)
	}
}

// compactAfter returns the job of automatic compaction.
func (t *Table) compactAfter(auto *compaction.Auto) func(context.Context, int64) error {
	return func(ctx context.Context, version int64) error {
		err := t.autoCompact(ctx, auto, version)
		if err != nil && ctx.Err() != nil {
			t.state.Report(fmt.Errorf("%w: small files are left: run `deltaskip compact`", ErrUnfinished))
		}
		return err
	}
}

// autoCompact does that job's work. While the timer ran, another writer may have turned automatic compaction off.
func (t *Table) autoCompact(ctx context.Context, auto *compaction.Auto, version int64) error {
	if t.upkeep.staleHead.Swap(false) {
		if err := t.state.Refresh(ctx); err != nil {
			return fmt.Errorf("compacting the table: %w", err)
		}
		if !compaction.Automatic(t.Head().Metadata) {
			return nil
		}
	}
	return auto.After(ctx, version)
}

// Compact merges the small files of each partition into larger ones, as OPTIMIZE does. It leaves out deleted rows,
// sorts the others by the table's clustering columns if it has any, and keeps the row ids of row tracking. No row
// changes, so readers and appends are not affected.
//
//	result, err := table.Compact(ctx, deltaskip.CompactOptions{})
//
// A table with a declared key (property deltaskip.keys) is sorted by that instead. Each partition ends up with large
// files that follow each other in the order of the key, and with at most one run of recent rows.
//
// Other writers may delete or change rows meanwhile. With deletion vectors, the new files then lack the deleted rows,
// too. Without them, the files that others changed are left to the next call. After an error, what was committed before
// it stays; nothing else is left behind, unless the error matches [ErrOutcomeUnknown].
//
// Compact leaves out unreadable files, partitions that it may not write, and sorts that lack temporary space. It merges
// the rest, and then returns the first such error.
//
// Its memory doesn't grow with the table. If too many files are small, it merges them in parts and in several commits,
// and may leave more files than one pass over all would. The next call merges those.
//
// If another compaction takes all its files in a table with deletion vectors, Compact starts over once. It first waits
// up to half a minute for automatic compactions, which then pause.
//
// Files that another program has clustered are left to it, unless Purge is set and they have deleted rows. A table that
// is managed by a catalog is rejected, unless the catalog allows its clients to compact.
//
// With a [conflict.SharedLimit], Compact first waits for other jobs, unless it is a dry run. If ctx ends or the table
// is closed meanwhile, it fails without a change.
func (t *Table) Compact(ctx context.Context, o CompactOptions) (_ CompactResult, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	return compaction.Run(ctx, t.live, o)
}

// publish publishes the commits that the table's catalog has accepted. Whatever isn't published when the table is
// closed is left to the next writer.
func (t *Table) publish(ctx context.Context, _ int64) error {
	if _, err := t.arbiter.Publish(ctx); err != nil {
		return fmt.Errorf("publishing the commits that the catalog has accepted: %w", err)
	}
	return nil
}
