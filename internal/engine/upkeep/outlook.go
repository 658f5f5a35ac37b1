package upkeep

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/backlog"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// firstOutlook is for how long a table has to be written before its load counts as lasting.
	firstOutlook = 5 * time.Minute
	outlookEvery = 24 * time.Hour
)

// An Outlook warns about what a table is going to cost. Nothing has failed, so the warnings are no errors. The zero
// value works. Calls of MentionLarge must not overlap each other.
type Outlook struct {
	looking sync.Mutex // protects next and warned
	next    time.Time  // zero before the first checkpoint
	warned  bool

	mentionedLarge bool
}

// MentionLarge says once that the table's checkpoints are large, and what would help. Call it before a checkpoint.
func (o *Outlook) MentionLarge(logger *slog.Logger, last Last, m *action.Metadata) {
	if last.Large() && !o.mentionedLarge {
		o.mentionedLarge = true
		logger.Warn("deltaskip: "+last.Notice(m), "table", m.ID)
	}
}

// MentionWaits warns once if writers have to wait for the checkpoint that is beginning.
func MentionWaits(logger *slog.Logger, log *deltalog.Log, m *action.Metadata) {
	backlog.Of(log).OnWait(func(reason string) { logger.Warn("deltaskip: "+reason, "table", m.ID) })
}

// LookAhead warns once if the table is on its way to a log that other engines can't use, or to a large bill. Call it
// after a checkpoint. It makes requests once a day, and leaves it to other calls to report a failure of the store.
func (o *Outlook) LookAhead(ctx context.Context, logger *slog.Logger, log *deltalog.Log, now time.Time) {
	if !o.looking.TryLock() {
		return
	}
	defer o.looking.Unlock()
	if o.next.IsZero() {
		o.next = now.Add(firstOutlook)
	}
	if o.warned || now.Before(o.next) || logstore.ArbiterOf(log.Guarded()) != nil {
		return
	}
	o.next = now.Add(outlookEvery)
	head, err := log.Head(ctx)
	if err != nil {
		return
	}
	sample, err := Measure(ctx, log, head)
	if err != nil {
		return
	}
	if f := sample.Forecast(head.Metadata); f.Alarming() {
		o.warned = true
		logger.Warn("deltaskip: "+f.String(), "table", head.Metadata.ID, "advice", f.Advice)
	}
}
