package conflict

import (
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
)

// This file tells whether a commit was made before a call began. An idle committer learns of old commits only during
// the call, so the versions that it knew at the beginning don't tell. The order of its own requests decides where it
// can. Otherwise the clocks of the store and of the commit's writer decide, if they agree.

// arrivals has what a committer knows about the order of its calls, polls and commits.
type arrivals struct {
	nextPoll atomic.Pointer[polledEnd]
	own      [maxSearched]atomic.Pointer[acknowledged] // by version, in a ring
}

// acknowledged says when the store acknowledged a commit of this committer.
type acknowledged struct {
	txnID string
	at    time.Time
}

func (a *arrivals) noteOwn(commit *deltalog.Commit) {
	a.own[commit.Version%maxSearched].Store(&acknowledged{txnID: commit.Info.TxnID(), at: time.Now()})
}

// wroteSince reports whether a commit is the committer's own, and was acknowledged no earlier than some time.
func (a *arrivals) wroteSince(commit *deltalog.Commit, since time.Time) bool {
	own := a.own[commit.Version%maxSearched].Load()
	return own != nil && own.txnID == InfoOf(commit).TxnID && !own.at.Before(since)
}

// beginPoll returns the place for the result of a poll that begins now. Calls that arrive later get the next one.
func (a *arrivals) beginPoll() *polledEnd { return a.nextPoll.Swap(new(polledEnd)) }

// Arrive returns the beginning of a call that commits a transaction, or of a call that begins now if txn is nil.
// Programs don't call it.
func (g *GroupCommitter) Arrive(txn *Transaction) Arrival { return g.c.arrivalOf(txn) }

// arrivalOf returns when the work of a transaction began. That is now, unless it still reads the version from which it
// was filled in.
func (c *Committer) arrivalOf(txn *Transaction) Arrival {
	switch {
	case txn == nil || txn.head == nil || txn.ReadVersion != txn.head.Version:
		return c.arrive()
	case !txn.arrival.at.IsZero():
		return txn.arrival
	}
	a := Arrival{at: txn.began, known: txn.head, seen: txn.head.NewestAt}
	if txn.origin.index != nil { // its Begin has polled
		a.polled = new(polledEnd)
		a.polled.Store(txn.head)
	}
	return a
}

func (c *Committer) arrive() Arrival {
	seen := c.tail.lastEnd().at.machine // first, so that it is about no later version than the head
	return Arrival{at: time.Now(), known: c.Head(), seen: seen, polled: c.arrivals.nextPoll.Load()}
}

// A timing says when a commit was made.
type timing uint8

const (
	unknownTiming timing = iota
	beforeCall
	duringCall
)

// timingOf returns when a commit was made that was unknown at the beginning of a call.
func (c *Committer) timingOf(commit *deltalog.Commit, a Arrival) timing {
	if a.precedes(commit.Version) || c.arrivals.wroteSince(commit, a.at) {
		return duringCall
	}
	var isEarlier, isLater bool
	for _, date := range datesOf(commit) {
		if date.from.After(time.Now()) || !date.until.After(a.seen) { // that is impossible, so this clock is wrong
			continue
		}
		isEarlier = isEarlier || !date.until.After(a.at)
		isLater = isLater || date.from.After(a.at)
	}
	switch {
	case isEarlier == isLater: // the clocks disagree, or none can tell
		return unknownTiming
	case isLater:
		return duringCall
	}
	return beforeCall
}

// precedes reports whether a poll during the call has shown that a version didn't exist yet.
func (a Arrival) precedes(version int64) bool {
	if a.polled == nil {
		return false
	}
	end := a.polled.Load()
	return end != nil && end.Version < version
}

// A commitDate is the time of a commit by one clock, which may have been rounded down.
type commitDate struct{ from, until time.Time }

// kernelTick is how far the time of a local file may be behind the clock.
const kernelTick = 10 * time.Millisecond

// datesOf returns the times that the store and the writer have given to a commit.
func datesOf(commit *deltalog.Commit) []commitDate {
	stored := commitDate{from: commit.Entry.ModTime, until: commit.Entry.ModTime.Add(kernelTick)}
	if stored.from.Nanosecond() == 0 { // S3 and Azure cut dates to whole seconds
		stored.until = stored.from.Add(time.Second)
	}
	if commit.Info == nil || commit.Info.Timestamp() == nil {
		return []commitDate{stored}
	}
	written := time.UnixMilli(*commit.Info.Timestamp())
	return []commitDate{stored, {from: written, until: written.Add(time.Millisecond)}}
}
