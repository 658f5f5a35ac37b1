package compaction

import (
	"math/bits"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
)

// maxDeferral is how long a table may stay open without its first poll. Other engines may have left many small files.
const maxDeferral = time.Minute

// defers reports whether a process puts off the first poll of its [Auto], given its first version and the number of
// files that it has added. That poll reads all files, and a process may live for one commit. So a new process polls
// with the chance 1 in pollEvery for each file. Many such processes then poll as often as one that stays.
func defers(first, added int64) bool {
	return added > 0 && added <= lotOf(first) // a process that has added nothing only maintains the table
}

// A Deferral applies [defers] to an open table, for a limited time. It is safe for concurrent use.
type Deferral struct {
	// Expired starts the poll of a process that has stayed, but has written little. It must not block.
	Expired func()

	mu    sync.Mutex
	ended bool
	first *int64       // the version of the first call
	timer *alarm.Timer // nil unless it was started, and not stopped
}

// Ended reports whether to call [Auto.After] for a version. added is how many files the process has committed so far.
func (d *Deferral) Ended(version, added int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.first == nil {
		d.first = new(version)
	}
	d.ended = d.ended || !defers(*d.first, added) || version >= *d.first+pollEvery
	if !d.ended && d.timer == nil {
		d.timer = alarm.AfterFunc(maxDeferral, d.expire)
	}
	return d.ended
}

func (d *Deferral) expire() {
	d.mu.Lock()
	expires := !d.ended && d.timer != nil
	d.ended = d.ended || expires
	d.mu.Unlock()
	if expires {
		d.Expired()
	}
}

// StopTimer keeps the deferral from expiring until the next commit, because the process may now end or be frozen.
func (d *Deferral) StopTimer() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// Close stops the timer for good. A commit may still call Ended after its table was closed.
func (d *Deferral) Close() {
	d.mu.Lock()
	d.ended = true
	d.mu.Unlock()
	d.StopTimer()
}

// lotOf maps a version to a number below pollEvery, by Knuth's Fibonacci hashing. Each number comes up at short
// intervals, also among every second or third version. The remainder of a division would not.
func lotOf(version int64) int64 {
	const golden = 0x9E3779B97F4A7C15 // 2⁶⁴ divided by the golden ratio
	lot, _ := bits.Mul64(uint64(version)*golden, pollEvery)
	return int64(lot)
}
