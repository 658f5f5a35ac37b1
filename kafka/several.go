package kafka

import (
	"cmp"
	"context"
	"strings"
)

// A topic may have the events of several source tables, such as the partitions of one. That is right as long as their
// keys are distinct. So the table stops only if a source table adds a row whose key is taken.

var replacedRow = doubt{
	loss:   severalTables,
	reason: "the topic has events of several source tables, and a new row would replace another one with the same key",
	remedy: "Give each source table its own topic and a new table. If their keys are distinct, and the connector has " +
		"only repeated a snapshot, no row is lost, so go on",
}

// followSource notes the source table, and whether there are others.
func (b *builder) followSource(ctx context.Context, e *event) error {
	if e.Source == nil {
		return nil
	}
	note := b.source
	note.Table = cmp.Or(note.Table, e.Source.Table)
	note.HasOwnKey = note.HasOwnKey || e.hasOwnKey
	isOther := e.Source.Table != "" && e.Source.Table != note.Table
	if isOther && !b.hasSeenSeveral {
		b.hasSeenSeveral = true
		b.warnf("the topic has events of several source tables, such as %s and %s, whose rows replace each other if "+
			"their keys are equal. Unless the keys are distinct, or the table was renamed, give each its own topic",
			note.Table, e.Source.Table)
	}
	note.Several = note.Several || isOther
	return b.recordSource(ctx, note)
}

// An addition is an insert, or a row of a snapshot.
type addition struct {
	own        stamp
	inSnapshot bool
}

// expectNoRow notes that the table must lack the key of the event that has just joined the batch. The check is that
// of large.go.
func (b *builder) expectNoRow(e *event) {
	isPlaced := b.mirror.hasPositions && e.own.Log != ""
	if !b.source.Several || !isPlaced || b.replaying || b.hasTold(severalTables) {
		return
	}
	inSnapshot := e.Source.Snapshot != "" && e.Source.Snapshot != "incremental"
	if inSnapshot || e.Op == "c" && !b.mayBeDone(e) {
		b.batch.extras[len(b.batch.extras)-1].added = &addition{own: e.own, inSnapshot: inSnapshot}
	}
}

// meets reports whether the table's row is another one of the source. Both may be nil.
func (a *addition) meets(row textRow) bool {
	position := row[positionColumn]
	switch {
	case a == nil || position == nil:
		return false
	case a.inSnapshot: // it replaces older rows, but has each row once
		return strings.HasSuffix(*position, " "+a.own.Log)
	}
	return *position < a.own.String() // an insert that is sent again finds its own row, or a later one
}
