package kafka

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip"
)

// An event that proves drift also overwrites the row that has shown it, but other rows are likely wrong in the same
// way. So drift is kept in the notes, until a snapshot or a TRUNCATE has replaced all rows.

// A driftNote says how the table was found to differ from its source. It is zero if the table has no drift.
type driftNote struct {
	Faults []string `json:"faults"` // sorted
	Sent   int64    `json:"sent"`   // when the connector sent the proof, in microseconds
}

// precedes reports whether there is drift, and it was there before the connector sent something.
func (d driftNote) precedes(sent int64) bool { return len(d.Faults) > 0 && d.Sent <= sent }

// sentAt returns the time of an event by the connector's clock, if that is known.
func sentAt(e *event) int64 { return cmp.Or(e.Sent, e.own.Micros) }

// isNews reports whether the note lacks a finding, or would end with a snapshot that the finding follows.
func (b *builder) isNews(f finding) bool {
	snapshot := b.source.Snapshot.sentAt()
	return !slices.Contains(b.drift.Faults, f.fault) || b.drift.precedes(snapshot) && f.sent > snapshot
}

func (b *builder) noteDrift(ctx context.Context, found []finding) error {
	if len(found) == 0 {
		return nil
	}
	note := driftNote{Faults: slices.Clone(b.drift.Faults), Sent: b.drift.Sent}
	for _, f := range found {
		note.Faults = append(note.Faults, f.fault)
		note.Sent = max(note.Sent, f.sent)
	}
	slices.Sort(note.Faults)
	note.Faults = slices.Compact(note.Faults)
	return b.recordDrift(ctx, note)
}

func (b *builder) recordDrift(ctx context.Context, note driftNote) error {
	return b.record(ctx, notes{Fields: b.fields, Source: b.source, Drift: note})
}

// showDrift brings the metric and the log in line with the notes.
func (a *attempt) showDrift() {
	faults := strings.Join(a.drift.Faults, "; ")
	if a.config.Format == Debezium && a.hasKeys() {
		a.monitor.setDrift(faults != "")
	}
	switch faults {
	case a.mirror.shownDrift:
	case "":
		a.config.Logger.Info("the drift has ended: all rows have been replaced")
	default:
		a.config.Logger.Warn("the table has drifted from its source: " + faults + ". The source has changed rows " +
			"without events, such as in a migration. To repair the table, take a new snapshot with --prune-by-snapshot")
	}
	a.mirror.shownDrift = faults
}

// logCorrections names the columns in which a snapshot differs from the table. That is no drift to act on: the
// snapshot repairs those rows, and it may only be ahead of their events.
func (b *builder) logCorrections(found []finding) {
	var faults []string
	for _, f := range found {
		if f.op == "r" && !slices.Contains(faults, f.fault) {
			faults = append(faults, f.fault)
		}
	}
	if len(faults) > 0 {
		slices.Sort(faults)
		b.config.Logger.Info("a snapshot corrects rows that have drifted or lag: " + strings.Join(faults, "; "))
	}
}

// awaitsRepair reports whether the drift may end without a message for this instance.
func (b *builder) awaitsRepair() bool {
	return b.hasRepairingSnapshot() || len(b.drift.Faults) > 0 && b.othersWrite()
}

func (b *builder) hasRepairingSnapshot() bool {
	s := b.source.Snapshot
	return s.Complete && b.drift.precedes(s.sentAt()) && b.mirror.hasPositions
}

// endDriftIfRepaired ends the drift if a later snapshot is complete, and no row is older than it.
func (b *builder) endDriftIfRepaired(ctx context.Context) error {
	if !b.awaitsRepair() {
		return nil
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	if err := b.checkNotes(ctx); err != nil || !b.hasRepairingSnapshot() {
		return err
	}
	if s := b.source.Snapshot; s.Prunes || b.source.Pruned != s.Start {
		older, err := b.table.Count(ctx, deltaskip.Query{Where: s.olderRows(), Limit: 1})
		if err != nil || older > 0 {
			return err
		}
	}
	return b.recordDrift(ctx, driftNote{})
}
