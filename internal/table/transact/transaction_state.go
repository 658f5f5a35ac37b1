package transact

import "fmt"

// A txState says what a call of Transact does next. The caller's goroutine moves it on, except in the three states of
// the queue, in which the bundle does. Only [transaction.catchUp] checks a valid run before it has joined the queue.
//
//	            ┌─────────────── in the queue ───────────────┐
//	running ──► │ valid ── overtaken ──► stale ◄──► stacked  │      valid and stacked runs are committed
//	 ▲  ▲       └──────────────────────────┬─────────────────┘
//	 │  │                                  ▼
//	 │  └──────────────────────────────── lost ──► alone
//	 └──────────────── reserving ◄─────────┘
//
// A running or stale transaction may also go straight to alone. It ends in any state, when a step returns an answer
// that is final. The package comment follows one that loses twice.
type txState uint8

const (
	// running: the caller runs the function on the newest version.
	running txState = iota
	// valid: the run has seen what the version transaction.checked has.
	valid
	// stale: rows that the run has read have changed. It is never committed.
	stale
	// stacked: the function has run again, on the writes of a bundle. That run holds for one attempt of the bundle.
	stacked
	// lost: the caller has the transaction back, and chooses how to go on.
	lost
	// reserving: the caller waits until other calls leave its rows alone.
	reserving
	// alone: the caller writes files, and commits without the queue.
	alone
)

// A txEvent is something that a transaction does or learns.
type txEvent uint8

const (
	wrote     txEvent = iota // the function has returned, and its writes are in memory
	outgrew                  // its rows can't be kept in memory
	overtaken                // another writer has changed what it read
	sentBack                 // it gets no rerun in the queue
	tryAgain                 // the next run may be luckier
	starving                 // the function is slow, and has lost to other calls twice
	granted                  // its rows are reserved
	outrun                   // it keeps losing to writers that the queue can't hold back
)

// txTransitions has the next state for every event that can occur in a state.
var txTransitions = [...]map[txEvent]txState{
	running:   {wrote: valid, outgrew: alone},
	valid:     {overtaken: stale},
	stale:     {wrote: stacked, outgrew: alone, overtaken: stale, sentBack: lost, outrun: alone},
	stacked:   {overtaken: stale},
	lost:      {tryAgain: running, starving: reserving, outrun: alone},
	reserving: {granted: running},
	alone:     {},
}

// on moves the transaction to its next state. Nothing else assigns it. An event that the table lacks is a bug.
func (t *transaction) on(e txEvent) {
	next, ok := txTransitions[t.now][e]
	if !ok {
		panic(fmt.Sprintf("event %d cannot occur in transaction state %d", e, t.now))
	}
	t.now = next
}

// inQueue reports whether the next step is that of a bundle.
func (s txState) inQueue() bool { return s == valid || s == stale || s == stacked }
