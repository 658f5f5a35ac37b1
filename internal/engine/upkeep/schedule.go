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
	tail    *tail     // of the pause; nil after a failure, and while a call is counting
}

// A tail counts the commits after a checkpoint.
type tail struct{ version, bytes int64 }

// heavyTail is the size of the commits that end a pause. Each process that starts has to read them, and each index of
// files has to keep their keys and bounds. Its default limit has this size, and these take less than the commits.
const heavyTail = 256 << 20

// Run calls work if a version is due for a checkpoint, and no other call is running. After slow work the schedule
// pauses, so that maintenance has only its share of the time, and with it of the processors and the bandwidth. The
// pause ends early if the commits pile up.
func (s *Schedule) Run(
	ctx context.Context, log *deltalog.Log, m *action.Metadata, version int64, now time.Time, work func(Last) error,
) (err error) {
	if interval, _ := Interval(m); version%interval != 0 { // most versions cost no request
		return nil
	}
	s.weighTail(ctx, log, version)
	if !s.idle() {
		return nil
	}
	// Asking blocks no other call. Otherwise a fast writer would lose the due versions to those that aren't due.
	last := ReadLast(ctx, log)
	if !last.Due(ctx, log, m, version, now) || !s.begin() {
		return nil
	}
	began := time.Now()
	var after *tail // work that keeps failing must not take all the time
	defer func() { s.end(began.Add(last.pauseAfter(ctx, log, time.Since(began))), after) }()
	if err = work(last); err == nil {
		after = &tail{version: version}
	}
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
	if t.bytes >= heavyTail {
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

func (s *Schedule) end(pause time.Time, after *tail) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
	s.pause = pause
	s.tail = after
}
