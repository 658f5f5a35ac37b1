package upkeep

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
)

const (
	// firstOutlook is for how long a table has to be written before its load counts as lasting.
	firstOutlook = 5 * time.Minute
	outlookEvery = 24 * time.Hour
)

// An Outlook warns about what a table is going to cost. Nothing has failed, so the warnings are no errors. The zero
// value works. Calls of MentionLarge must not overlap each other. Pass loggers that name the table.
type Outlook struct {
	begin   sync.Once  // sets next for the first time
	looking sync.Mutex // protects next and warned
	next    time.Time
	warned  bool

	mentionedLarge bool
}

// MentionLarge says once that the table's checkpoints are large, and what would help. Call it before a checkpoint.
func (o *Outlook) MentionLarge(logger *slog.Logger, last Last, m *action.Metadata) {
	if last.Large() && !o.mentionedLarge {
		o.mentionedLarge = true
		logger.Warn("deltaskip: " + last.Notice(m))
	}
}

// MentionWaits warns once if writers have to wait for the checkpoint that is beginning.
func MentionWaits(logger *slog.Logger, log *deltalog.Log) {
	log.SharedState().Backlog.OnWait(func(reason string) { logger.Warn("deltaskip: " + reason) })
}

// Begin notes that the table is being written. Only the first call counts. The first checkpoint may come minutes later.
func (o *Outlook) Begin(now time.Time) {
	o.begin.Do(func() { o.next = now.Add(firstOutlook) })
}

// LookAhead warns once if the table is on its way to a log that other engines can't use, or to a large bill. Call it
// after a checkpoint. It makes requests once a day, and leaves it to other calls to report a failure of the store.
func (o *Outlook) LookAhead(ctx context.Context, logger *slog.Logger, log *deltalog.Log, now time.Time) {
	o.Begin(now)
	if !o.looking.TryLock() {
		return
	}
	defer o.looking.Unlock()
	if o.warned || now.Before(o.next) || storekind.ArbiterOf(log.Guarded()) != nil {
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
		logger.Warn("deltaskip: "+f.String(), "advice", f.Advice)
	}
}
