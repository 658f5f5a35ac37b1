package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// A snapshotNote describes a snapshot, in which the connector sends every row of the source.
type snapshotNote struct {
	Start    stamp `json:"start"`              // none of its rows has a smaller position
	Sent     int64 `json:"sent,omitempty"`     // when the connector sent one of them, in microseconds
	Prunes   bool  `json:"prunes,omitempty"`   // when it is complete, older rows are to be removed
	Placed   bool  `json:"placed,omitempty"`   // the table has had positions since the earliest row arrived
	Whole    bool  `json:"whole,omitempty"`    // the table gets all its rows, and with their positions
	Complete bool  `json:"complete,omitempty"` // the sink has seen its last row

	Unchecked bool `json:"unchecked,omitempty"` // when it is complete, the sink has to look for stale rows
}

// mayInclude reports whether the rows of the snapshot may show a change already. After a blocking snapshot, the
// connector goes on where it had stopped, so it sends such changes too.
func (s snapshotNote) mayInclude(e *event) bool {
	began := max(s.Start.Micros, s.Sent)
	if s.Start.Sent > 0 {
		began = max(began, s.Start.Micros+time.Second.Microseconds()-1) // MySQL's snapshots have whole seconds
	}
	if e.own.Log < s.Start.Log { // the database's clock may be ahead. Much later, the event is of another log
		began += clockSlack.Microseconds()
	}
	return e.own.Micros <= began
}

// logOfRow is the place in the log that a row's position has, in SQL.
var logOfRow = fmt.Sprintf("substring(%s, %d)", positionColumn, len(stamp{Micros: 1}.String())+1)

// earlierInLog returns a predicate for the rows that precede an event of MySQL in its log, whatever their times are.
func earlierInLog(s stamp) string {
	until := stamp{Micros: max(s.Micros, s.Sent), Log: endOfLog}
	return fmt.Sprintf("%s <= %s AND %s < %s",
		positionColumn, stringLiteral(until.String()), logOfRow, stringLiteral(s.Log))
}

// olderRows returns a predicate for the rows from before the snapshot.
func (s snapshotNote) olderRows() string {
	if s.Start.Sent == 0 {
		return olderThan("<", s.Start)
	}
	return earlierInLog(s.Start) + " OR " + olderThan("<", s.Start)
}

// olderThan returns a predicate for the rows whose positions compare with a stamp by an operator, or that have none.
func olderThan(operator string, s stamp) string {
	return fmt.Sprintf("%s IS NULL OR %[1]s %s %s", positionColumn, operator, stringLiteral(s.String()))
}

// isShared reports whether the table has had rows of other source tables or topics. The sink of another topic may have
// begun after this attempt did.
func (b *builder) isShared(ctx context.Context) (bool, error) {
	now, err := b.readProgress(ctx)
	for app := range now {
		if strings.HasSuffix(app, "-topic") && app != b.topicApp() {
			return true, nil
		}
	}
	return b.source.Several, err
}

// truncate makes the removal of the rows before a TRUNCATE the whole content of the next batch.
func (b *builder) truncate(ctx context.Context, e *event) error {
	hasOnePartition := len(b.topic.ends) == 1
	isShared, err := b.isShared(ctx)
	switch {
	case err != nil:
		return err
	case isShared:
		return misfit{errors.New("a source table was truncated, but the table has rows of others, too")}
	case b.replaying || !hasOnePartition && !b.mirror.hasPositions:
		return misfit{errors.New("the source table was truncated, which can't be ordered among other events " +
			"without their positions: set --source-columns, and take a new snapshot with --prune-by-snapshot")}
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	floor := stampOf(e) // with the time at which it was sent now: the connector may have lost events the first time
	removal := "true"
	switch {
	case !hasOnePartition:
		// Other partitions may be ahead, and the position of the partition may be, too. Only the source's own is exact.
		removal, err = b.truncatedRows(ctx, e, floor)
		if err != nil {
			return err
		}
	case b.mirror.hasPositions:
		removal = olderThan("<=", e.position)
	}
	if err := b.raiseFloor(ctx, floor); err != nil {
		return err
	}
	if e.isFirstTime && b.drift.precedes(sentAt(e)) {
		if err := b.recordDrift(ctx, driftNote{}); err != nil {
			return err
		}
	}
	b.config.Logger.Info("the source table was truncated", "position", e.own.String())
	b.batch.removal = removal
	return errSkip
}

// truncatedRows returns a predicate for the rows before a TRUNCATE in a topic with several partitions. It warns if
// positions may not tell them from later rows.
func (b *builder) truncatedRows(ctx context.Context, e *event, at stamp) (string, error) {
	// A row may have no position, one without its place in the log, or one whose time and place disagree on the order.
	removal := olderThan("<=", at)
	sameTime := stamp{Micros: at.Micros, Log: endOfLog}
	doubtful := fmt.Sprintf("%s IS NULL OR %[1]s = %s OR %[1]s > %[3]s AND %s < %s", positionColumn,
		stringLiteral(sameTime.String()), stringLiteral(at.String()), logOfRow, stringLiteral(at.Log))
	isInDoubt := at.Micros < e.position.Micros
	if at.Sent > 0 {
		// A row with an earlier time and a later place is of a statement that has waited, or else of an earlier log.
		earlierLog := stamp{Micros: at.Micros - clockSlack.Microseconds()}
		doubtful = fmt.Sprintf("(%s OR %s) AND NOT coalesce(%s, false)", doubtful, removal, earlierInLog(at))
		removal = earlierInLog(at) + " OR " + olderThan("<", earlierLog)
		isInDoubt = e.isFirstTime && at.Log < e.position.Log
	}
	unplaced, err := b.table.Count(ctx, deltaskip.Where(doubtful))
	if unplaced > 0 || isInDoubt {
		b.config.Logger.Warn("the source table was truncated, and some rows have no exact positions to tell whether " +
			"they came before that: take a new snapshot with --prune-by-snapshot")
	}
	return removal, err
}

// raiseFloor makes all instances skip the events before a position.
func (b *builder) raiseFloor(ctx context.Context, floor stamp) error {
	note := b.source
	if note.Floor.before(floor) || note.Floor.surelyBefore(floor) {
		note.Floor = floor
	}
	return b.recordSource(ctx, note)
}

// followSnapshot notes where snapshots begin and end.
func (b *builder) followSnapshot(ctx context.Context, e *event) error {
	if e.Source == nil || e.resent || b.replaying {
		return nil
	}
	k := b.marks[e.message.Partition]
	previous := k.snapshot
	k.snapshot = e.Source.Snapshot
	switch {
	case k.snapshot == "incremental", k.snapshot == "" && e.Op == "r" && k.streams:
		b.warnOnce("this kind of snapshot doesn't show which rows the source lacks, so the table keeps them. " +
			"To remove them, take a blocking snapshot, keep its envelopes, and set --prune-by-snapshot")
		return nil
	case k.snapshot != "":
		return b.inSnapshot(ctx, e)
	case e.Op == "r":
		return nil
	}

	k.streams = true
	note := b.source
	isAwaited := note.Snapshot.Prunes || b.drift.precedes(note.Snapshot.sentAt())
	if !isAwaited || note.Snapshot.Complete || e.own.before(note.Snapshot.Start) {
		return nil
	}
	if !isFirst(previous) || len(b.topic.ends) > 1 {
		b.warnOnce("changes follow a snapshot whose last row hasn't arrived. If it never does, the table keeps the " +
			"rows that the snapshot lacks: take another one")
		return nil
	}
	note.Snapshot.Complete = true // a snapshot of one row marks it as its first, and has no last
	return b.recordSource(ctx, note)
}

// followLetter follows a row of a snapshot that doesn't fit, since it may be the first or the last one.
func (b *builder) followLetter(ctx context.Context, m *kgo.Record) error {
	if b.table == nil || b.config.Format != Debezium || !b.hasKeys() {
		return nil
	}
	decoded, err := b.decoder.Decode(ctx, m)
	if errors.Is(err, format.ErrRegistry) {
		return err
	}
	if decoded.Op != "r" {
		return nil
	}
	e := &event{Event: decoded, message: m}
	e.identify()
	return b.followSnapshot(ctx, e)
}

// sentAt returns the time of the snapshot by the connector's clock, if that is known.
func (s snapshotNote) sentAt() int64 { return cmp.Or(s.Sent, s.Start.Micros) }

func isFirst(marker string) bool { return strings.HasPrefix(marker, "first") }
func isLast(marker string) bool  { return strings.HasPrefix(marker, "last") }

// inSnapshot follows a row of a snapshot. All its rows have one place in the log. With several partitions, the first
// row needn't arrive first.
func (b *builder) inSnapshot(ctx context.Context, e *event) error {
	marker := e.Source.Snapshot
	note := b.source
	s := &note.Snapshot
	// The snapshots of an idle database share their place in the log. But no row is sent before the first one.
	beginsAgain := isFirst(marker) && (e.own.Log == "" || s.Sent > 0 && e.Sent > s.Sent)
	isOther := s.Start == stamp{} || e.own.Log != s.Start.Log || beginsAgain
	switch {
	case isOther && e.own.before(s.Start):
		return nil // another partition has got to a newer snapshot
	case isOther:
		*s = snapshotNote{Start: e.own, Sent: e.Sent, Placed: b.mirror.hasPositions}
		b.snapshotEnds = nil
	case e.own.before(s.Start):
		s.Start = e.own
	}
	// If the sink joins a snapshot in its middle, or gets positions only then, the first rows look like stale ones.
	isBeginning := isFirst(marker) || isOther && isLast(marker)
	s.Whole = s.Whole || isBeginning && s.Placed
	if err := b.checkStaleRows(ctx, e, s, isOther); err != nil {
		return err
	}
	if isFirst(marker) || isLast(marker) { // other rows may arrive after the pruning, and must not repeat it
		s.Prunes = s.Prunes || s.Whole && b.config.PruneBySnapshot && !note.Several
	}
	s.Complete = s.Complete || isLast(marker)
	if b.config.PruneBySnapshot && isLast(marker) && !s.Prunes {
		b.warnOnce("the first row of the snapshot hasn't arrived, or the snapshot began before --prune-by-snapshot " +
			"was set. Unless the sink still logs that it has deleted the stale rows, take another one")
	}
	return b.recordSource(ctx, note)
}

const sharedTable = "Since the table has had rows of other source tables or topics, the snapshot removes no rows. " +
	"To be rid of them, write a new table"

// pruneIfDue removes the rows that a complete snapshot lacks. If a partition lags, its rows of the snapshot come back
// when they arrive.
func (b *builder) pruneIfDue(ctx context.Context) error {
	s := b.source.Snapshot
	if !s.Prunes || !s.Complete || !b.config.PruneBySnapshot {
		return nil
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	if err := b.prune(ctx, s); err != nil {
		return err
	}
	note := b.source
	note.Snapshot.Prunes = false
	return b.recordSource(ctx, note)
}

// prune removes the rows from before the start of a snapshot, unless some may be of another source.
func (b *builder) prune(ctx context.Context, s snapshotNote) error {
	isShared, err := b.isShared(ctx)
	if err != nil {
		return err
	}
	if isShared {
		b.config.Logger.Warn("a snapshot is complete, but stale rows were not deleted. " + sharedTable)
		return nil
	}
	note := b.source
	note.Pruned = s.Start
	note.PrunedSent = s.Sent
	if err := b.recordSource(ctx, note); err != nil {
		return err
	}
	kept, err := b.positionsAfter(ctx, s)
	if err != nil {
		return err
	}
	if len(kept) > maxKept {
		b.config.Logger.Warn("a snapshot is complete, but stale rows were not deleted, because many later " +
			"changes seem older than it: synchronize the clocks of the database and the connector, and take another")
		return nil
	}
	b.batch.removal = s.olderRows()
	if len(kept) > 0 {
		compared := positionColumn
		if s.Start.Sent > 0 {
			compared = logOfRow
		}
		b.batch.removal += fmt.Sprintf(" AND %s NOT IN (%s)", compared, strings.Join(kept, ", "))
	}
	if err := b.commitNow(ctx); err != nil {
		return err
	}
	b.config.Logger.Info("deleted the stale rows that the snapshot lacks")
	return nil
}

// maxKept bounds the result of positionsAfter.
const maxKept = 10_000

// positionsAfter returns the positions, in SQL, that are before a snapshot although their events followed it. Only a
// partition without rows of the snapshot has such events. The note of the pruning keeps more from being committed.
// For MySQL, it returns only their places in the log.
func (b *builder) positionsAfter(ctx context.Context, s snapshotNote) ([]string, error) {
	if len(b.topic.ends) == 1 || s.Sent == 0 {
		return nil, nil
	}
	now, err := b.readProgress(ctx)
	if err != nil {
		return nil, err
	}
	offsets, err := b.offsetsSince(ctx, s.Sent)
	if err != nil {
		return nil, err
	}
	var positions []string
	for partition, first := range offsets {
		var k mark
		for e, err := range b.reread(ctx, partition, first.Offset, now.of(b.offsetApp(partition))) {
			if err != nil {
				return nil, err
			}
			if e.Row == nil || e.Tombstone {
				continue
			}
			k.advance(e.own)
			if !k.position.before(s.Start) || len(positions) > maxKept {
				break
			}
			switch {
			case e.Sent <= s.Sent:
			case s.Start.Sent > 0:
				positions = append(positions, stringLiteral(k.position.Log), stringLiteral(e.own.Log))
			default:
				afterRestart := stamp{Micros: k.position.Micros, Log: endOfLog} // see readMarks
				positions = append(positions, stringLiteral(k.position.String()), stringLiteral(afterRestart.String()))
			}
		}
	}
	return positions, nil
}
