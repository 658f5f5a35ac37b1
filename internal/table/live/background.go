package live

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// background runs the work that follows commits. None of it changes a result, so it may be late, fail, or be left out.
type background struct {
	ctx    context.Context // has the values of the caller's context, and never ends
	report func(error)
	jobs   []*Job       // all are added before the first request
	last   atomic.Int64 // the highest version that the process has written; 0 if there is none
}

// A Job is one kind of work in the background. It runs for one version at a time, and has a goroutine only while there
// is work. If commits are faster than the job, it skips all waiting versions but the last.
type Job struct {
	due    func(version int64) bool // nil means after every version
	run    func(ctx context.Context, version int64) error
	report func(error)
	final  bool          // the last version is always due
	grace  time.Duration // how long Close lets the job go on
	ctx    context.Context
	cancel context.CancelFunc
	waits  holdup.Record

	mu     sync.Mutex
	wanted int64 // the version of the last request; -1 before the first
	// Each channel is closed when its run has ended, or was dropped.
	running chan struct{} // nil if the job is idle
	queued  chan struct{} // nil unless a request waits for the run in progress
}

// AddJob adds a job that follows the versions which this process writes, if they are due. Close lets it go on for the
// time grace. Add all jobs before [State.Open].
func (s *State) AddJob(grace time.Duration, due func(version int64) bool, run func(context.Context, int64) error) *Job {
	j := s.background.add(grace, run)
	j.due = due
	return j
}

// AlsoAtClose makes Close run the job for the last version that the process has written, even if that wasn't due.
func (j *Job) AlsoAtClose() { j.final = true }

// after starts the jobs that follow a version.
func (b *background) after(version int64) {
	for last := b.last.Load(); last < version; last = b.last.Load() { // callers come in any order
		b.last.CompareAndSwap(last, version)
	}
	for _, j := range b.jobs {
		if j.due == nil || j.due(version) {
			j.Request(version)
		}
	}
}

// add adds a job. Errors of run are reported, unless Close has interrupted it. Calls of run never overlap.
func (b *background) add(grace time.Duration, run func(ctx context.Context, version int64) error) *Job {
	j := &Job{run: run, report: b.report, grace: grace, wanted: -1}
	j.ctx, j.cancel = context.WithCancel(j.waits.Attach(b.ctx))
	b.jobs = append(b.jobs, j)
	return j
}

// close waits for each job, at most for its grace period. Later requests are ignored.
func (b *background) close() {
	for _, j := range b.jobs {
		if last := b.last.Load(); j.final && last > 0 {
			j.Request(last)
		}
		defer alarm.AfterFunc(j.grace, j.cancel).Stop()
	}
	for _, j := range b.jobs {
		j.Wait()
		j.cancel()
	}
	for _, j := range b.jobs {
		j.Wait() // one job may have started another
	}
}

// Request makes the job run for a version. The members of a group all ask for the same version, which runs once.
func (j *Job) Request(version int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	// Callers report their versions in any order. While the job is idle, a lower version may also be that of a table
	// that has replaced this one.
	if version == j.wanted || version < j.wanted && j.running != nil || j.ctx.Err() != nil {
		return
	}
	j.wanted = version
	switch {
	case j.running == nil:
		j.running = make(chan struct{})
		go j.work(version)
	case j.queued == nil:
		j.queued = make(chan struct{})
	}
}

// work runs the job until there is no newer request.
func (j *Job) work(version int64) {
	for more := true; more; version, more = j.next() {
		err := host.Guard(func() error { return j.run(j.ctx, version) })
		if err != nil && j.ctx.Err() == nil {
			j.report(err)
		}
	}
}

// next returns the version to run for after the one that is done. If there is none, the job becomes idle.
func (j *Job) next() (version int64, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.queued != nil && j.ctx.Err() != nil {
		close(j.queued)
		j.queued = nil
	}
	close(j.running)
	j.running = j.queued
	j.queued = nil
	return j.wanted, j.running != nil
}

// Finish waits for a job as [State.Close] does. A job that commits has to end before that. j may be nil.
func (j *Job) Finish() {
	if j != nil {
		defer alarm.AfterFunc(j.grace, j.cancel).Stop()
		j.Wait()
		j.cancel()
	}
}

// Wait returns when the job is idle.
func (j *Job) Wait() {
	for done := j.lastRun(); done != nil; done = j.lastRun() {
		<-done
	}
}

// lastRun returns the channel of the run that serves the last request, or nil if the job is idle. j may be nil.
func (j *Job) lastRun() <-chan struct{} {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return cmp.Or(j.queued, j.running)
}

// Await waits until the requests so far are served, or ctx ends. That takes two runs at most, even if the job never
// becomes idle. j may be nil.
func (j *Job) Await(ctx context.Context) error {
	done := j.lastRun()
	if done == nil {
		return nil
	}
	defer holdup.For(ctx, holdup.Cause{Kind: holdup.Maintenance, Text: "maintenance"}).End()
	defer holdup.Behind(ctx, &j.waits).End()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
