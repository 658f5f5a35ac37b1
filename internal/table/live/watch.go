package live

import (
	"bytes"
	"runtime"
	"sync"
	"sync/atomic"
)

// watched are the goroutines whose calls on a table are noticed. Go tells a goroutine's number only in a stack trace,
// which takes microseconds. So nothing is looked up while no goroutine is watched, and no commit depends on it.
//
// Nothing else tells a call within a transaction's function from that of a rival. The function gets no context that
// could be marked, and its own may be the one that all goroutines use. Timing would blame a function on a hot row.
type watched struct {
	count  atomic.Int64
	called sync.Map // by goroutine: an *atomic.Bool
}

// WatchCalls notices the calls that this goroutine makes to change the table. stop reports whether there were any.
func (t *Table) WatchCalls() (stop func() (called bool)) {
	id, called := goroutineID(), &atomic.Bool{}
	t.watched.called.Store(id, called)
	t.watched.count.Add(1)
	return func() bool {
		t.watched.count.Add(-1)
		t.watched.called.CompareAndDelete(id, called)
		return called.Load()
	}
}

// NoteCall notes that this goroutine makes a call to change the table, and reports whether the goroutine is watched.
// [Table.Do] calls it.
func (t *Table) NoteCall() (isWatched bool) {
	if t.watched.count.Load() == 0 {
		return false
	}
	called, isWatched := t.watched.called.Load(goroutineID())
	if isWatched {
		called.(*atomic.Bool).Store(true)
	}
	return isWatched
}

// goroutineID returns the beginning of a stack trace, such as "goroutine 17".
func goroutineID() string {
	var trace [32]byte
	n := runtime.Stack(trace[:], false)
	id, _, _ := bytes.Cut(trace[:n], []byte(" ["))
	return string(id)
}
