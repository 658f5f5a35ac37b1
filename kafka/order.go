package kafka

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Offsets order the events of one partition. That isn't enough: when a topic gets more partitions, keys move to others,
// and after a crash, a connector sends events again. So each row keeps the position of its last event, and an event
// with a smaller position leaves the row alone.
//
// A position is the source's time, and then the place in its log. Neither can be trusted alone, because clocks differ,
// and a log begins again after a failover. So within a partition, positions never fall: an event with a smaller one
// gets the time of the event before it. The exception is an event that time and log both show to be a repetition.
//
// MySQL's time may be the start of a statement, which can then wait for later ones. So its log decides. Clocks only
// tell whether two places are in the same log: see stamp.Sent.

// A stamp is a position.
type stamp struct {
	Micros int64  `json:"micros"`
	Log    string `json:"log,omitempty"`
	// Sent is when the connector first sent an event of MySQL, and 0 for other sources. Whatever precedes the event in
	// its log has happened by then, and whatever is in a later log is sent after that.
	Sent int64 `json:"sent,omitempty"`
}

// endOfLog sorts after every place in a log.
const endOfLog = "~"

// lastMicros is the end of the year 9999.
const lastMicros = 253_402_300_799_999_999

// stampOf returns the position that a message has. Without the source's time, the time of the message has to do.
func stampOf(e *event) stamp {
	var s stamp
	if at := timeOf(e.message); at != nil {
		s.Micros = max(at.UnixMicro(), 0)
	}
	if e.Source == nil {
		return s
	}
	s.Log = e.Source.Log
	if e.Source.Micros > 0 && e.Source.Micros <= lastMicros {
		s.Micros = e.Source.Micros
	}
	if e.Source.IsMySQL() && s.Log != "" {
		s.Sent = min(max(e.Sent, 0), lastMicros)
	}
	return s
}

// String returns the value of the position's column. Texts sort as their stamps do. The zero stamp is empty.
func (s stamp) String() string {
	if s == (stamp{}) {
		return ""
	}
	return time.UnixMicro(s.Micros).UTC().Format("2006-01-02T15:04:05.000000Z") + " " + s.Log
}

func (s stamp) before(other stamp) bool {
	return cmp.Or(cmp.Compare(s.Micros, other.Micros), strings.Compare(s.Log, other.Log)) < 0
}

// surelyBefore is like before, but requires that the logs agree with the clocks.
func (s stamp) surelyBefore(other stamp) bool {
	if s.Log == "" || other.Log == "" {
		return s.Micros < other.Micros
	}
	isSameLog := s.Micros <= other.Micros || s.Sent > 0 && s.Sent <= other.Sent
	return isSameLog && s.Log < other.Log
}

// A step is the place of a change in the order in which the connector sends them.
type step struct {
	commit  int64
	log     string
	ordinal int64
}

func (s step) before(other step) bool {
	return cmp.Or(
		cmp.Compare(s.commit, other.commit),
		strings.Compare(s.log, other.log),
		cmp.Compare(s.ordinal, other.ordinal),
	) < 0
}

// A trace has what it takes to order two events of one key, whichever partitions they are in.
type trace struct {
	own       stamp
	written   int64 // the time of the message, in microseconds
	partition int32
}

// precedes reports whether one event is surely older than another. Without places in the log, only the times of the
// messages can tell, and in one partition the offsets know better.
func (t trace) precedes(other trace) bool {
	if t.own.Log == "" || other.own.Log == "" {
		return t.partition != other.partition && t.written < other.written
	}
	return t.own.surelyBefore(other.own)
}

// earliest returns the earlier one of the source's time and that of the message.
func (t trace) earliest() int64 { return min(t.own.Micros, t.written) }

// A mark says how far the events of a partition have come in the source.
type mark struct {
	position stamp // the largest that an event has got
	furthest int64 // the largest commit that an event has had
	latest   int64 // the largest time that a change has had
	newest   step  // of the last change that was surely sent for the first time; zero if the attempt has had none

	// These are of the last event that was no repetition.
	own    stamp
	commit int64 // 0 if it had none

	// These are of the last message.
	nextOffset int64 // follows it, even if it was no event
	offset     int64
	isDelete   bool  // and no tombstone
	deletedAt  stamp // zero if its tombstone is to be skipped, as after an earlier attempt's delete
	key        uint64
	snapshot   string // its place in a snapshot
	streams    bool   // it, or a message before it, was no part of a snapshot
}

// repeats reports whether the partition has had an event before.
//
// If one repetition goes unnoticed, it overwrites its row. Then the later ones must do so, too. They do, because that
// event has set the mark's commit back.
func (k *mark) repeats(e *event, commit int64) bool {
	if commit == 0 || commit > k.commit {
		return false
	}
	if commit < k.commit {
		return e.own.Micros <= k.latest
	}
	return e.own.Micros == k.own.Micros && e.own.Log < k.own.Log
}

// isFirstTime reports whether the partition has surely not had a change yet. That is more than the opposite of repeats.
func (k *mark) isFirstTime(own stamp, at step) bool {
	followsNewest := k.newest != step{} && k.newest.before(at)
	return at.commit > 0 && (followsNewest || at.commit > k.furthest || own.Micros > k.latest)
}

// advance moves the mark to an event that is no repetition, and reports whether the event is ahead of all before it.
func (k *mark) advance(own stamp) bool {
	isAhead := k.position.before(own)
	if isAhead {
		k.position = own
	}
	if own.Sent > 0 && k.position.Log == endOfLog { // the next microsecond is as good, and keeps the place in the log
		k.position = stamp{Micros: k.position.Micros + 1}
	}
	// With the very position of the event before it, a row would be overwritten if that one is sent again.
	k.position.Log = max(k.position.Log, own.Log)
	k.own = own
	return isAhead
}

// place sets the position of an event, and returns errSkip if a truncation or a snapshot has undone it.
func (b *builder) place(ctx context.Context, e *event) error {
	k := b.marks[e.message.Partition]
	var commit int64
	if e.Source != nil && e.Source.Snapshot == "" && e.Op != "r" && !b.source.Several {
		commit = e.Source.Commit
	}
	at := step{commit: commit, log: e.own.Log, ordinal: e.Ordinal}
	if k.isFirstTime(e.own, at) && !b.replaying {
		e.isFirstTime = true
		k.newest = at
	}
	if commit > 0 && (!e.isFirstTime || b.source.Snapshot.mayInclude(e)) {
		// The change may have been sent before, as an event or in a snapshot, and as early as at its own time.
		e.own.Sent = min(e.own.Sent, e.own.Micros)
		e.trace.own = e.own
	}
	followsDelete := e.Tombstone && k.isDelete && k.offset == e.message.Offset-1
	switch {
	case followsDelete && k.deletedAt == stamp{}:
		return errSkip
	case followsDelete && k.key == e.key:
		e.own = k.deletedAt
		e.position = k.deletedAt
		e.resent = true
	case !e.isFirstTime && k.repeats(e, commit) && !b.replaying:
		e.resent = true
	default:
		if e.Tombstone && k.position != (stamp{}) && b.fields.Since.Log != "" {
			e.own = k.position // the time of its message may be hours after those of the source
		}
		if b.followsPruning(e) && k.position.before(b.source.Pruned) {
			k.position = b.source.Pruned // as if the partition had had rows of the snapshot
		}
		e.isAhead = k.advance(e.own)
		e.position = k.position
		e.wentBack = commit < k.furthest
		k.commit = commit
		k.furthest = max(k.furthest, commit)
		if commit > 0 {
			k.latest = max(k.latest, e.own.Micros)
		}
	}
	k.offset = e.message.Offset
	k.isDelete = e.Delete && !e.Tombstone
	k.deletedAt = e.position
	k.key = e.key

	return b.skipIfUndone(ctx, e)
}

// skipIfUndone returns errSkip if an event is from before a truncation, or before a snapshot that has removed rows.
//
// A transaction that was open when the snapshot began has earlier places in the log, and may have an earlier time,
// although the snapshot lacks it. So an event that the connector has sent after the snapshot still takes effect. In
// MySQL, a transaction gets its places when it commits, so this can't happen.
func (b *builder) skipIfUndone(ctx context.Context, e *event) error {
	if e.own.surelyBefore(b.source.Floor) || e.own.Sent > 0 && e.own.surelyBefore(b.source.Pruned) {
		return errSkip
	}
	isPlacedAfter := !e.position.before(b.source.Pruned) && (!b.replaying || b.followsPruning(e))
	if isPlacedAfter || !e.own.surelyBefore(b.source.Pruned) {
		return nil
	}
	if e.Tombstone || e.resent || e.Sent != 0 && b.source.PrunedSent != 0 {
		return errSkip
	}
	stop := b.allowAt(ctx, e.message, doubt{
		loss: skippedEvents,
		reason: "an event seems older than a snapshot, and would be skipped. Without the envelope's ts_ms, the sink " +
			"can't tell it from one of a transaction that the snapshot lacks",
		remedy: "Keep ts_ms in the connector's transformations" + forSentMessages,
	})
	return cmp.Or(stop, errSkip)
}

// followsPruning reports whether the connector has sent an event after the last snapshot that has removed rows.
func (b *builder) followsPruning(e *event) bool {
	return b.source.PrunedSent > 0 && e.Sent > b.source.PrunedSent
}

// hasMovedOn reports whether producers would now write the key of a message to another partition.
func (b *builder) hasMovedOn(m *kgo.Record) bool {
	partitions := len(b.topic.ends)
	return partitions > 1 && m.Key != nil && b.partitioner.Partition(m, partitions) != int(m.Partition)
}

// checkPartition looks for an event whose key has moved to another partition, which may have newer events. Without
// positions, the table stops. With them, the sink warns if it may have missed something of the newer events.
func (b *builder) checkPartition(ctx context.Context, e *event) error {
	b.hasSeenUnchanged = b.hasSeenUnchanged || len(e.Unchanged) > 0
	knowsOthers := !b.othersWrite() && !b.lacksMarks && !b.topic.mayLackTombstones(e.message.Timestamp)
	isExact := b.mirror.hasPositions && knowsOthers && !b.hasSeenUnchanged
	if b.replaying || !b.hasMovedOn(e.message) {
		return nil
	}
	b.distrustBacklog()
	if isExact {
		return nil
	}
	if !b.mirror.hasPositions {
		return b.allowAt(ctx, e.message, doubt{
			loss:   unorderedEvents,
			reason: "keys are in other partitions than before, so an old event may overwrite a newer one",
			remedy: "Set --source-columns to order events by their positions. If the table has newer events " +
				"already, also take a new snapshot. If the connector has a partitioner of its own, and no key has " +
				"ever changed its partition, go on",
		})
	}
	b.warnOnce("keys are in other partitions than before, and their older events arrive late. These may bring back " +
		"a deleted row, or miss a large value that a newer event left unchanged: " +
		"take a new snapshot with --prune-by-snapshot. Add partitions only while the sink has no lag")
	return nil
}

// A commit stores the mark of a partition in three txn actions, whose versions can only grow:
//
//	APP-3-source-time    the time of its position
//	APP-3-source-commit  the largest commit that it has had
//	APP-3-fence          grows by fenceStep in each commit, and has two flags below that
const (
	wentBackFlag = 1 << iota // the mark has a smaller commit than the largest
	deleteFlag               // the last message is a delete, whose tombstone may follow
	fenceStep
)

func (s *Sink) timeApp(partition int32) string   { return s.offsetApp(partition) + "-source-time" }
func (s *Sink) commitApp(partition int32) string { return s.offsetApp(partition) + "-source-commit" }
func (s *Sink) fenceApp(partition int32) string  { return s.offsetApp(partition) + "-fence" }

func (s *Sink) fenceOf(p progress, partition int32) int64 { return max(p.of(s.fenceApp(partition)), 0) }

// readMarks returns the marks of the attempt's partitions.
func (a *attempt) readMarks() map[int32]*mark {
	marks := map[int32]*mark{}
	for _, partition := range a.partitions {
		k := &mark{}
		if micros := a.progress.of(a.timeApp(partition)); micros > 0 {
			k.position = stamp{Micros: micros, Log: endOfLog}
			k.own = stamp{Micros: micros}
			k.latest = micros
		}
		fence := a.fenceOf(a.progress, partition)
		k.offset = a.progress.of(a.offsetApp(partition))
		k.isDelete = fence&deleteFlag != 0
		k.furthest = max(a.progress.of(a.commitApp(partition)), 0)
		if fence&wentBackFlag == 0 {
			k.commit = k.furthest
		}
		marks[partition] = k
	}
	return marks
}

// storeMarks lets the commit of a batch store the marks of its partitions. No commit may be running.
func (b *builder) storeMarks(full *batch) {
	for partition, k := range b.marks {
		if k == b.moving {
			k = &b.unmoved // the batch lacks the event that is being added
		}
		last, hasMessages := full.last[partition]
		if !hasMessages && !b.replaying || k.position == (stamp{}) {
			continue
		}
		if app := b.timeApp(partition); k.position.Micros > b.progress.of(app) {
			full.txns[app] = k.position.Micros
		}
		if k.furthest > max(b.progress.of(b.commitApp(partition)), 0) {
			full.txns[b.commitApp(partition)] = k.furthest
		}
		fence := (b.fenceOf(b.progress, partition)/fenceStep + 1) * fenceStep
		if k.commit < k.furthest {
			fence |= wentBackFlag
		}
		if k.isDelete && hasMessages && k.offset == last {
			fence |= deleteFlag
		}
		full.txns[b.fenceApp(partition)] = fence
	}
}

// newPartitioner returns the default partitioner of Kafka's producers.
func newPartitioner(topic string) kgo.TopicPartitioner {
	return kgo.StickyKeyPartitioner(nil).ForTopic(topic)
}
