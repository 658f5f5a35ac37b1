package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka/internal/format"
)

// With a key, Debezium's events make a mirror of a database's table. The mirror equals its source, or the sink has said
// why it may not. Each event passes these steps before its row joins a batch:
//
//	keys.go       is the table's key that of the message?
//	settings.go   does the event show a setting of the connector that falsifies values?
//	several.go    does the event replace a row of another source table?
//	order.go      where does the event stand among the others, and is it outdated?
//	recall.go     has the source deleted the row since?
//	fields.go     has the source changed its columns?  (types.go: their types, defaults.go: the values of old rows)
//	snapshots.go  does the event begin or end a snapshot, or truncate the table?  (stale.go: the rows it lacks)
//	missed.go     does the event show that a delete is missing?
//	moves.go      has the row changed its key?
//	large.go      does the row keep the large values that the event lacks?
//	check.go      does the table have the row that the event has changed?  (drift.go: what follows if it doesn't)
//
// notes.go keeps what must outlast the process, reread.go finds the rest in the topic, and replay.go applies dead
// letters again.

// A mirror has what a sink remembers of its source from one attempt to the next.
type mirror struct {
	// These decide on the sink's own columns. They change only while no commit is running.
	logsChanges  bool // events are appended with their operations
	hasPositions bool // rows have the positions of their last events
	textDates    bool // the column for Config.DateFrom is a string

	deletes      recentDeletes
	maxRecalled  int       // tests lower it
	trustedSince time.Time // messages from before this time are not checked, because they may lack their predecessors
	assigned     time.Time // when the sink got its partitions
	hasStarted   bool      // an attempt has begun
	replayed     map[int32]bool
	shownDrift   string   // the last warning of drift; empty if there is none
	warnings     sync.Map // the texts and the accepted losses that were logged
}

// warnOnce logs a warning, unless the sink has done so before.
func (s *Sink) warnOnce(text string) {
	if _, logged := s.mirror.warnings.LoadOrStore(text, true); !logged {
		s.config.Logger.Warn(text)
	}
}

func (s *Sink) warnf(format string, args ...any) { s.warnOnce(fmt.Sprintf(format, args...)) }

// hasKeys reports whether rows replace each other, even if no message has named the key columns yet.
func (s *Sink) hasKeys() bool {
	return s.config.upserts() || s.config.KeyFromMessage && !s.mirror.logsChanges
}

// An event is a decoded message.
type event struct {
	format.Event
	message *kgo.Record
	key     uint64 // the hash of Key

	trace    trace
	own      stamp // as the message has it
	position stamp // by which it takes effect
	isAhead  bool  // its own position is larger than all before it in its partition
	isNew    bool  // it is an insert, and all earlier events have arrived, so the table should lack its key
	resent   bool  // the connector has sent it before
	wentBack bool  // its partition has had a later commit, so it may be a repetition that went unnoticed

	hasOwnKey   bool // the key of its message is --key
	isFirstTime bool // it is a change that the connector has surely not sent before
	isOutdated  bool // the source has changed its columns since
}

// mayBeOld reports whether the source may have changed its columns again in events that the sink has had.
func (e *event) mayBeOld() bool { return (e.resent || e.wentBack) && !e.isFirstTime && e.Op != "r" }

// errSkip means that a message changes nothing.
var errSkip = errors.New("the message changes nothing")

// decode returns the event of a message, or errSkip.
func (b *builder) decode(ctx context.Context, m *kgo.Record) (*event, error) {
	if b.config.KeyFromMessage {
		if err := b.takeKey(ctx, m); err != nil {
			return nil, err
		}
	}
	decoded, err := b.decoder.Decode(ctx, m)
	if errors.Is(err, format.ErrRegistry) {
		return nil, errorAt(m, err)
	}
	e := &event{Event: decoded, message: m}
	if err := b.refuseLostKey(ctx, e); err != nil {
		return nil, err
	}
	if err != nil {
		return nil, misfit{err}
	}
	if decoded.Row == nil {
		return nil, errSkip
	}
	if e.Debezium || b.mirror.hasPositions {
		e.identify()
	}
	if err := b.checkKey(ctx, e); err != nil {
		return nil, err
	}
	return e, b.checkSettings(ctx, e)
}

// identify sets what an event's message alone says about its key and its position.
func (e *event) identify() {
	e.key = hashKey(e.Key)
	e.own = stampOf(e)
	e.position = e.own
	e.trace = trace{own: e.own, written: e.message.Timestamp.UnixMicro(), partition: e.message.Partition}
}

// follow brings the table in line with what an event shows of its source, and completes the event's row. It returns
// errSkip if there is no row to write.
func (b *builder) follow(ctx context.Context, e *event) error {
	if !e.Debezium && !b.mirror.hasPositions || !b.hasKeys() {
		return b.followFields(ctx, e)
	}
	if err := b.askForPositions(ctx, e); err != nil {
		return err
	}
	if b.table == nil { // the event only helps to define the table, and is read again then
		return b.followFields(ctx, e)
	}
	if err := b.followSource(ctx, e); err != nil {
		return err
	}
	if err := b.place(ctx, e); err != nil {
		return err
	}
	if err := b.skipIfDeleted(ctx, e); err != nil {
		return err
	}
	if err := b.checkPartition(ctx, e); err != nil {
		return err
	}
	b.noticeKeySchema(e.message)
	if e.Op == "t" {
		return b.truncate(ctx, e)
	}
	if err := b.followFields(ctx, e); err != nil {
		return err
	}
	if err := b.followSnapshot(ctx, e); err != nil {
		return err
	}
	b.checkInsert(e)
	if err := b.checkDeletes(ctx, e); err != nil {
		return err
	}
	return b.followMove(ctx, e)
}

// mayBeDone reports whether the table may have had the effect of an event already, and that of later ones.
func (b *builder) mayBeDone(e *event) bool {
	hasSnapshot := b.source.Snapshot.Start != stamp{}
	return e.mayBeOld() || hasSnapshot && e.own.Log != "" && b.source.Snapshot.mayInclude(e)
}

// askForPositions gives the table a column for positions, if it is new or may get new columns.
func (b *builder) askForPositions(ctx context.Context, e *event) error {
	isNew := b.table == nil || b.config.Schema != nil && !b.hasOffsets
	if b.mirror.hasPositions || e.Source == nil || !isNew && b.config.NewFields != Add {
		return nil
	}
	if b.table == nil {
		b.mirror.hasPositions = true
		return nil
	}
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	b.mirror.hasPositions = true
	return errSchemaChanged // the next attempt adds the column
}

// stop commits the messages before an event, and returns the error with which the table waits for a person. The event
// doesn't become a dead letter, because all later ones would, too.
func (b *builder) stop(ctx context.Context, e *event, format string, args ...any) error {
	if err := b.flush(ctx); err != nil {
		return err
	}
	if e.mayBeOld() {
		format += ". This event may be an old one that was sent again, so look at the source before you run a command"
	}
	return fatalf("%w: %w", ErrMisfit, errorAt(e.message, fmt.Errorf(format, args...)))
}

func errorAt(m *kgo.Record, err error) error {
	return fmt.Errorf("offset %d of partition %d: %w", m.Offset, m.Partition, err)
}
