package upkeep

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A Schedule decides when one writer maintains a table. The zero value works, and it is safe for concurrent use.
type Schedule struct {
	mu      sync.Mutex
	running bool
	pause   time.Time // no work begins before this time
}

// Run calls work if a version is due for a checkpoint, and no other call is running. After slow work the schedule
// pauses, so that maintenance has only its share of the time, and with it of the processors and the bandwidth.
func (s *Schedule) Run(
	ctx context.Context, log *deltalog.Log, m *action.Metadata, version int64, now time.Time, work func(Last) error,
) error {
	if interval, _ := Interval(m); version%interval != 0 { // most versions cost no request
		return nil
	}
	if !s.idle() {
		return nil
	}
	// Asking blocks no other call. Otherwise a fast writer would lose the due versions to those that aren't due.
	last := ReadLast(ctx, log)
	if !last.Due(ctx, log, m, version, now) || !s.begin() {
		return nil
	}
	began := time.Now()
	defer func() { s.end(began.Add(last.pauseAfter(ctx, log, time.Since(began)))) }()
	return work(last)
}

func (s *Schedule) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.running && !time.Now().Before(s.pause)
}

// begin reports whether the caller may start its work.
func (s *Schedule) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running || time.Now().Before(s.pause) {
		return false
	}
	s.running = true
	return true
}

func (s *Schedule) end(pause time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
	s.pause = pause
}
