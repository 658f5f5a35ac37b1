package upkeep

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
)

// A Schedule decides when one writer maintains a table. The zero value works, and it is safe for concurrent use.
type Schedule struct {
	mu      sync.Mutex
	running bool
	reached int64     // the version of the last work that succeeded
	pause   time.Time // only urgent work begins before this time
	retry   time.Time // after a failure, not even urgent work begins before this time
	tail    *tail     // of the pause; nil after a failure, and while a call is counting
}

// A tail counts the commits after a checkpoint.
type tail struct {
	version, bytes int64
	heavy          int64 // the bytes that end the pause
}

const (
	// heavyTail is the least size of the commits that end a pause. Each process that starts has to read them, which
	// takes seconds.
	heavyTail = 256 << 20
	// heavyShare is their least share of a checkpoint's size, as a divisor. A busy table writes heavyTail in about the
	// time of a checkpoint of gigabytes, which would then have no pauses.
	heavyShare = 4
)

// tailAfter returns the empty tail of the next checkpoint, which is about as large as l.
func (l Last) tailAfter(version int64) *tail {
	return &tail{version: version, heavy: max(heavyTail, l.Bytes/heavyShare)}
}

// Run calls work if a version is due for a checkpoint, and no other call is running. After slow work the schedule
// pauses, so that maintenance has only its share of the time, and with it of the processors and the bandwidth. The
// pause ends early if the commits pile up.
//
// If the commits are about to outgrow an index of the same log, work is urgent, whatever it costs: each selection would
// have to read them. Writers may then be slowed down while it runs: see package backlog. So work should do nothing
// but write the checkpoint.
func (s *Schedule) Run(
	ctx context.Context, log *deltalog.Log, m *action.Metadata, version int64, now time.Time, work func(Last) error,
) error {
	if interval, _ := Interval(m); version%interval != 0 { // most versions cost no request
		return nil
	}
	meter := &log.SharedState().Backlog
	s.weighTail(ctx, log, version)
	reached, idle := s.idle(meter)
	if !idle {
		return nil
	}
	// Asking blocks no other call. Otherwise a fast writer would lose the due versions to those that aren't due.
	last := ReadLast(ctx, log)
	reached = max(reached, last.Version)
	urgent := version > reached && meter.Urgent(reached)
	due := urgent || last.Due(ctx, log, m, version, now)
	if !due || !s.begin(urgent) {
		return nil
	}
	// The time in the queue must neither slow writers down, nor lengthen the next pause.
	job := budget.Job{Urgent: func() bool { return meter.Urgent(reached) }}
	place, err := meter.AwaitPlace(ctx, log.Guarded(), job)
	if err != nil {
		s.cancel()
		return err
	}
	began := time.Now()
	run := meter.Begin(reached)
	succeeded := false
	defer func() {
		place.Release()
		meter.End(run, succeeded)
		took := time.Since(began)
		s.end(last.tailAfter(version), began.Add(last.pauseAfter(ctx, log, took)), took, succeeded)
	}()
	err = work(last)
	succeeded = err == nil
	return err
}

// weighTail ends the pause once the commits after the checkpoint are heavy. It lists each of them once.
func (s *Schedule) weighTail(ctx context.Context, log *deltalog.Log, version int64) {
	t, pause := s.takeTail(version)
	if t == nil {
		return
	}
	commits, _ := log.Since(ctx, t.version) // after an error, the next call counts them
	for _, c := range commits {
		t.version = c.Version
		t.bytes += c.Entry.Size
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.pause.Equal(pause) { // another checkpoint was written meanwhile
		return
	}
	s.tail = t
	if t.bytes >= t.heavy {
		s.pause = time.Time{}
	}
}

// takeTail returns the tail and the end of the pause, or nil unless enough commits are to be counted.
func (s *Schedule) takeTail(version int64) (*tail, time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tail
	if t == nil || version-t.version < busyInterval || !time.Now().Before(s.pause) {
		return nil, s.pause
	}
	s.tail = nil
	return t, s.pause
}

// idle reports whether work may begin, as far as is known without a request. It also returns s.reached.
func (s *Schedule) idle(meter *backlog.Meter) (reached int64, idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reached, s.mayBegin(meter.Urgent(s.reached))
}

// mayBegin reports whether neither work nor a pause is in the way. The caller holds mu.
func (s *Schedule) mayBegin(urgent bool) bool {
	earliest := s.pause
	if urgent {
		earliest = s.retry
	}
	return !s.running && !time.Now().Before(earliest)
}

// begin reports whether the caller may start its work.
func (s *Schedule) begin(urgent bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mayBegin(urgent) {
		return false
	}
	s.running = true
	return true
}

// cancel undoes begin.
func (s *Schedule) cancel() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
}

// end records the outcome of work. If it keeps failing, it gets at most half of the time, even if it is urgent.
func (s *Schedule) end(after *tail, pause time.Time, took time.Duration, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
	s.pause = pause
	if succeeded {
		s.reached = after.version
		s.tail = after
	} else {
		s.retry = time.Now().Add(max(took, Slow))
		s.tail = nil
	}
}
