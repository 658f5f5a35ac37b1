package main

import (
	"context"
	"errors"
	"log/slog"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/compaction"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	// filesPerCompaction keeps a quiet service from spending a compaction's 20 requests on a few files.
	filesPerCompaction = 128
	// gracePeriod is how long close lets maintenance go on. Kubernetes kills a process after 30 seconds.
	gracePeriod = 15 * time.Second
	// cleanRetry is the pause after a clean-up of the log has failed.
	cleanRetry = time.Hour
	// tableLabel has the table's name in the context of an event.
	tableLabel = "deltaskip.table"
)

// A maintainer compacts one table, writes its checkpoints, and deletes its expired files. It follows the versions that
// this process writes. So where replicas share versions, only the collector is at work, and it loses no races.
type maintainer struct {
	log         *deltalog.Log
	index       *conflict.Index
	compactions compaction.Schedule
	checkpoints maintenance.Schedule

	mu         sync.Mutex
	life       context.Context // nil before start and after close
	cancel     context.CancelFunc
	background sync.WaitGroup

	filesToGo atomic.Int64 // until the next compaction
	cleanAt   atomic.Int64 // when the next CleanLog is due, in Unix seconds
}

// start must be called before the first commit.
func (m *maintainer) start(committer *conflict.GroupCommitter) {
	m.log, m.index = committer.Log(), committer.Index()
	m.compactions = compaction.Schedule{Index: m.index, Committer: committer}
	m.life, m.cancel = context.WithCancel(context.Background())
}

// close waits for the work in the background, and cancels it after the grace period.
func (m *maintainer) close() {
	m.mu.Lock()
	m.life = nil // the committer may still write the transactions of other replicas
	m.mu.Unlock()
	defer m.cancel()
	timeout := time.AfterFunc(gracePeriod, m.cancel)
	defer timeout.Stop()
	m.background.Wait()
}

// Observe implements conflict.Observer. It also logs the warnings, which no call returns.
func (m *maintainer) Observe(ctx context.Context, e conflict.Event) {
	switch e := e.(type) {
	case conflict.Attempted:
		if e.Err == nil {
			m.filesToGo.Add(-int64(e.Members)) // a file for each, also for those of other replicas
			table, _ := pprof.Label(ctx, tableLabel)
			m.after(table, e.Version)
		}
	case conflict.Scanned, conflict.StormSeen, conflict.CollectorFailed,
		conflict.SparkSeen, conflict.NotCompared, *conflict.OverwrittenError:
		conflict.Log(slog.Default()).Observe(ctx, e)
	}
}

// after does the work that is due after a version, in the background. A failure affects no commit, and the work is done
// again after a later one. An error that matches deltalog.ErrMismatch needs a person, so alert on these messages.
func (m *maintainer) after(table string, version int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life == nil {
		return
	}
	ctx := pprof.WithLabels(m.life, pprof.Labels(tableLabel, table))
	if m.filesToGo.Load() <= 0 {
		m.filesToGo.Store(filesPerCompaction)
		m.background.Go(func() { report(ctx, m.compactions.After(ctx, version)) })
	}
	m.background.Go(func() { report(ctx, m.maintainLog(ctx, m.index.Head().Metadata, version)) })
}

func report(ctx context.Context, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		table, _ := pprof.Label(ctx, tableLabel)
		slog.Error("maintenance", "table", table, "error", err)
	}
}

// maintainLog returns a failure, or the warning that files of the log disagree.
func (m *maintainer) maintainLog(ctx context.Context, metadata *action.Metadata, version int64) error {
	written, err := m.checkpoints.After(ctx, m.log, metadata, version)
	if written == nil || err != nil {
		return err
	}
	report(ctx, written.Warning)
	if !metadata.Enabled(autoVacuum) {
		return m.cleanLog(ctx)
	}
	tidied, err := maintenance.Tidy(ctx, m.log, maintenance.TidyOptions{})
	if err != nil {
		return err
	}
	return tidied.Warning
}

// cleanLog is for a table that somebody else vacuums.
func (m *maintainer) cleanLog(ctx context.Context) error {
	const day = 24 * time.Hour
	now := time.Now()
	due := m.cleanAt.Load()
	if now.Unix() < due || !m.cleanAt.CompareAndSwap(due, now.Add(cleanRetry).Unix()) {
		return nil
	}
	cleaned, err := maintenance.CleanLog(ctx, m.log, maintenance.LogOptions{})
	if err != nil {
		return err
	}
	m.cleanAt.Store(now.Truncate(day).Add(day).Unix()) // only whole days expire
	return cleaned.Warning
}
