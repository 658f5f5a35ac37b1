package conflict

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// An Observer receives events about checks and commits, and about the queries, changes and compactions of a table.
// Observe is called by many goroutines at once and must not block. Events about the check against a winner are
// delivered when that check is over. A panic of Observe is logged, and changes no result.
//
// The context of an event about a transaction has the values of the call that commits it, such as its span. If several
// calls became one transaction, these are the first call's. Events about a group of transactions, or about work in the
// background, have the values of the context with which the table or the committer was opened.
//
// The context names the table: pprof.Label(ctx, "deltaskip.table") returns Options.Table, or else the name in the
// table's metadata, or else its id.
type Observer interface {
	Observe(ctx context.Context, e Event)
}

// An Event is one of the event types of this package. More types may be added; ignore those that you don't know.
type Event interface{ event() }

// Fallback reports that skipping failed for a winner, so that the answer of mode Off was used. There is one event for
// each such winner.
type Fallback struct {
	TxnID   string
	Winner  int64
	Class   string // class of the failure: Spark's error class if there is one, otherwise a Go type
	Message string
}

// NoConflict reports that statistics (or rows) ruled out a conflict that mode Off would have found, and that no other
// check against this winner found one.
type NoConflict struct {
	TxnID           string
	Winner          int64
	FilesConsidered int64 // files that the winner added and that count at the isolation level
	FilesSkipped    int64 // how many of them statistics or rows excluded, although a read may match their partition
	Tier            Mode
}

// Judged reports what the check against one winner examined, whatever its outcome.
type Judged struct {
	TxnID         string
	Winner        WinnerInfo
	Adds, Removes int    // file actions of the winner
	Counted       bool   // whether the added files count at the transaction's isolation level
	Settled       int    // the winner's file actions that don't conflict, judging by the contents of the files
	Counts        Counts // of this winner alone
	Err           error  // nil if the transaction passed; a [*Conflict] if it may not commit
}

// Checked reports the outcome of the check of a transaction.
type Checked struct {
	TxnID    string
	From, To int64 // versions of the winners; To < From if there are none
	Outcome  Outcome
	Conflict *Conflict // if Outcome is Conflicting
	Err      error     // if Outcome is Undetermined or AlreadyCommitted
	Counts   Counts
	Reading  time.Duration // time spent waiting for winners to be read and decoded
	Duration time.Duration
}

func (Fallback) event()   {}
func (NoConflict) event() {}
func (Judged) event()     {}
func (Checked) event()    {}

// Observers combines several observers.
func Observers(list ...Observer) Observer { return observers(list) }

type observers []Observer

func (o observers) Observe(ctx context.Context, e Event) {
	for _, one := range o {
		one.Observe(ctx, e)
	}
}

// notify passes an event to an observer. A panic must cost neither a caller its answer, nor another observer its event.
func notify(ctx context.Context, table *labels.Table, o Observer, e Event) {
	if all, ok := o.(observers); ok {
		for _, one := range all {
			notify(ctx, table, one, e)
		}
		return
	}
	ctx = host.ForEvent(ctx)
	if panicked := host.Try(func() { o.Observe(ctx, e) }); panicked != nil {
		logger := labels.Logger(table.Output(), labels.Name(ctx), nil)
		logger.ErrorContext(ctx, "deltaskip: an observer panicked", "err", panicked)
	}
}

// countRequests connects a store to the counters among some observers. Requests are too many to be events.
func countRequests(o Observer, store logstore.Store) {
	switch o := o.(type) {
	case interface{ requestCounts() hedge.Counts }: // also a type that embeds Counters
		hedge.Count(store, o.requestCounts())
	case observers:
		for _, one := range o {
			countRequests(one, store)
		}
	}
}
