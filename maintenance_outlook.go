package deltaskip

import (
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/filename"
	"github.com/deltaskip/deltaskip/internal/engine/upkeep"
)

const (
	// firstOutlook is for how long a table has to be written before its load counts as lasting.
	firstOutlook = 5 * time.Minute
	outlookEvery = 24 * time.Hour
)

// An outlook is the state of the warnings about what a table is going to cost.
type outlook struct {
	next   time.Time // zero before the first checkpoint
	warned bool

	mentionedLarge bool
}

// mentionLarge says once that the table's checkpoints are large, and what would help.
func (t *Table) mentionLarge(last upkeep.Last) {
	o, m := &t.upkeep.outlook, t.Head().Metadata
	if last.Large() && !o.mentionedLarge {
		o.mentionedLarge = true
		t.o.logger().Warn("deltaskip: "+last.Notice(m), "table", m.ID)
	}
}

// lookAhead warns once if the table is on its way to a log that other engines can't use, or to a large bill. Nothing
// has failed, so the warning is not for Options.OnError.
func (t *Table) lookAhead() {
	u, now := &t.upkeep, t.state.Now()
	o := &u.outlook
	if o.next.IsZero() {
		o.next = now.Add(firstOutlook)
	}
	if o.warned || now.Before(o.next) || t.arbiter != nil {
		return
	}
	o.next = now.Add(outlookEvery)
	sample, err := upkeep.Measure(u.closing, u.log, t.Head()) // Close doesn't wait for advice
	if err != nil {
		return // the table's own calls report what is wrong with the store
	}
	if f := sample.Forecast(t.Head().Metadata); f.Alarming() {
		o.warned = true
		t.o.logger().Warn("deltaskip: "+f.String(), "table", t.Head().Metadata.ID, "advice", f.Advice)
	}
}

// rewrites is the state of the warning about changes that rewrite whole files.
type rewrites struct {
	mu      sync.Mutex
	changes upkeep.Changes
	warned  bool
}

// warnOfRewrites counts a committed change, and says once if the changes so far were wasteful.
func (t *Table) warnOfRewrites(txn *conflict.Transaction) {
	r, m := &t.rewrites, txn.Metadata
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.warned || upkeep.HasVectors(m) {
		return
	}
	r.changes.Count(txn.CommitInfo)
	if r.changes.Wasteful(m) {
		r.warned = true
		advice := strings.Join(r.changes.Remedies(m), ". Also ")
		t.o.logger().Warn("deltaskip: for cheaper changes of this table, "+advice, "table", m.ID)
	}
}

// warnOfOtherFile warns if a new table's folder has a file of something else. name is empty if it has none.
func warnOfOtherFile(o Options, created *deltalog.Head, name string) {
	if name == "" || filename.IsOf(created.Metadata.ID, name) { // another process may be writing already
		return
	}
	o.logger().Warn("deltaskip: the table was created in a directory that has other files. The automatic vacuum "+
		"leaves them alone, but VACUUM of any engine and `deltaskip clean --files` would delete them: move them, "+
		"or give the table a directory of its own", "table", created.Metadata.ID, "file", name)
}
