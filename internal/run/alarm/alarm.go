// Package alarm has timers that keep nothing alive once they are stopped.
//
// The runtime may hold a stopped [time.Timer] until it would have fired, together with all that its function refers to.
// That would keep closed tables and their stores in memory, especially in a program that has many other timers.
package alarm

import "time"

// A Timer calls a function after some time, unless it is stopped.
type Timer struct {
	timer *time.Timer
	call  func()
}

// AfterFunc is like [time.AfterFunc].
func AfterFunc(d time.Duration, call func()) *Timer {
	t := &Timer{call: call}
	t.timer = time.AfterFunc(d, func() { t.call() })
	return t
}

// Stop is like [time.Timer.Stop].
func (t *Timer) Stop() bool {
	stopped := t.timer.Stop()
	if stopped { // otherwise the function may be about to run
		t.call = nil
	}
	return stopped
}
