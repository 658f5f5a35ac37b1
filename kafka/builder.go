package kafka

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/records"
)

const (
	maxRowBytes  = 128 << 20 // as JSON
	extraBytes   = 128       // the memory of an extra
	measureEvery = 256       // rows between two measurements of a batch's memory
)

// A batch is the content of one commit. Its buffers belong to the garbage collector, so it can be dropped at any time.
type batch struct {
	rows    arrow.RecordBatch // the values of the messages; nil while the batch is being filled
	extras  []extra           // one for each row
	last    map[int32]int64   // the last offset of each partition
	epochs  map[int32]int32   // the leader epochs of those offsets, if they are messages
	letters map[int32][]byte  // the dead letters of each partition, as JSON lines
	txns    progress          // what else the commit records

	keys    map[uint64]int32 // the partitions of the rows that change events write, by the hashes of their keys
	removal string           // a predicate for rows to delete. A batch that has one has no rows

	deadKeys []uint64 // the hashes of the letters' message keys

	bytes   int       // an estimate of its memory
	dead    int       // messages that became dead letters
	skipped int       // messages that ask for no change
	oldest  time.Time // the time of its oldest message
}

// newBatch reserves no memory, because its table may be one of many that get no more messages for hours.
func newBatch() *batch {
	return &batch{
		last:    map[int32]int64{},
		epochs:  map[int32]int32{},
		letters: map[int32][]byte{},
		txns:    progress{},
		keys:    map[uint64]int32{},
	}
}

func (b *batch) isEmpty() bool { return len(b.last)+len(b.extras)+len(b.txns) == 0 && b.removal == "" }

// A builder makes batches of messages, and starts their commits.
type builder struct {
	*attempt
	decoder     *format.Decoder
	properties  map[string]string // of the table, or of the one to be created
	addsColumns bool              // new fields become columns. Without a table, all fields are new

	// These are as at the start of the attempt.
	topic      topic
	hasOffsets bool // the table has had messages of the topic
	lacksMarks bool // it has had some in a partition without a mark, as from a release that kept no positions

	checked     map[*format.Schema]bool // schemas of messages that fit the table
	outdated    outdated                // the last schema from before a migration
	marks       map[int32]*mark
	partitioner kgo.TopicPartitioner
	lagging     map[int32]bool // partitions that have yet to reach their ends in topic
	held        held
	recalled    *recall // nil unless events have arrived late
	replaying   bool    // the messages are dead letters, or follow them
	check       check
	arrivals    arrivals

	// While an event is being added, these are the mark of its partition, and that mark as it was before.
	moving  *mark
	unmoved mark

	snapshotEnds map[int32]kadm.ListedOffset // of the partitions, when the snapshot was found complete

	hasSeenUnchanged, hasSeenOtherKey, hasSeenSeveral bool

	batch     *batch
	rows      *records.JSONBuilder // has the rows of batch
	fullBytes int64                // the size at which batch is full
	due       time.Time            // when batch is committed even if it isn't full
}

func (a *attempt) newBuilder(t topic) (*builder, error) {
	b := &builder{
		attempt:     a,
		properties:  a.config.Properties,
		addsColumns: a.config.NewFields == Add || a.table == nil,
		topic:       t,
		checked:     map[*format.Schema]bool{},
		marks:       a.readMarks(),
		partitioner: newPartitioner(a.config.Topic),
		lagging:     map[int32]bool{},
		held:        held{queues: map[int32][]*kgo.Record{}},
		batch:       newBatch(),
	}
	for partition, start := range t.starts {
		if a.progress.of(a.offsetApp(partition)) >= start.Offset {
			b.hasOffsets = true
			b.lacksMarks = b.lacksMarks || a.progress.of(a.timeApp(partition)) < 0
		}
	}
	b.resumeDeletes()

	columns := a.ownColumns()
	if a.table != nil {
		if err := a.readColumns(); err != nil {
			return nil, err
		}
		columns = a.columns
		b.properties = a.head.Metadata.Configuration
	}
	b.fullBytes = a.fullBatchBytes()
	if b.addsColumns {
		b.due = time.Now().Add(a.config.Interval) // more messages give better types
	}
	b.decoder = format.NewDecoder(format.Options{
		Debezium:    a.config.Format == Debezium,
		Registry:    a.config.Registry,
		Keys:        a.config.Keys,
		Columns:     a.columns,
		Placeholder: a.config.Placeholder,
		KeepDeleted: a.config.KeepDeleted,
		Infinity:    infinities[a.config.Infinity],
		Warn:        a.warnOnce,
	})
	o := a.config.jsonOptions()
	o.AddColumns = b.addsColumns
	o.IgnoreUnknown = !b.addsColumns && a.config.NewFields == Ignore
	o.CheckName = b.checkColumnName
	rows, err := records.NewJSONBuilder(a.messageSchema(columns), o)
	if err != nil {
		return nil, err
	}
	b.rows = rows
	return b, b.beginCheck(columns)
}

func (c *Config) jsonOptions() records.JSONOptions {
	return records.JSONOptions{
		CheckZeros:         c.checkZeros,
		IgnoreUnknownNulls: true,
		Zone:               c.Zone,
		EpochUnit:          c.EpochUnit,
		TruncateTimes:      c.TruncateTimes,
		MaxLineBytes:       maxRowBytes,
	}
}

// withFlags puts the sink's flags in place of the remedies that package records names.
var withFlags = strings.NewReplacer(
	"truncate the time", "set --truncate-times",
	"add one, or set a time zone", "set --zone to the producer's time zone, such as UTC",
)

// checkZeros decides whether a text such as "007" may become a number. It may be a code that differs from 7, and the
// column may have numbers only because the first messages had no such code. So the user has to name the column.
func (c *Config) checkZeros(column arrow.Field) error {
	var named []arrow.Field
	if c.Schema != nil {
		named = c.Schema.Fields()
	}
	i := indexOf(named, column.Name)
	switch {
	case i < 0:
		return errors.New("codes need a string column; if it is a number, name the column and its type in --schema")
	case named[i].Type.ID() == arrow.STRING:
		return errors.New("codes need a string column, and --schema doesn't change an existing table")
	}
	return nil
}

// checkColumnName checks a name that no schema has declared. One odd key in plain JSON is no reason to turn on column
// mapping, which some readers lack.
func (b *builder) checkColumnName(name string) error {
	properties := b.properties
	if b.config.Format == Debezium {
		properties = b.config.withMapping(properties)
	}
	return definition.CheckColumns(properties, arrow.Field{Name: name, Type: arrow.BinaryTypes.String})
}

// addMessage adds a message to the batch, and starts the commit of the batch if it is full. After errWait, the batch
// is as it was.
func (b *builder) addMessage(ctx context.Context, m *kgo.Record) error {
	b.noticeGap(m)
	if !m.Attrs.IsControl() { // the marker of a transaction only moves the offset
		err := b.addRow(ctx, m)
		if bad, ok := err.(misfit); ok {
			err = b.addLetter(ctx, m, bad.reason)
		}
		if err != nil {
			return err
		}
		hasTime := m.Timestamp.Unix() > 0
		if hasTime && (b.batch.oldest.IsZero() || m.Timestamp.Before(b.batch.oldest)) {
			b.batch.oldest = m.Timestamp
		}
	}
	b.batch.last[m.Partition] = m.Offset
	b.batch.epochs[m.Partition] = m.LeaderEpoch
	if len(b.lagging) > 0 && m.Offset+1 >= b.topic.ends[m.Partition].Offset {
		delete(b.lagging, m.Partition)
	}
	if err := b.flushIfFull(ctx); err != nil {
		return err
	}
	return b.pruneIfDue(ctx)
}

func (b *builder) isFull(batch *batch) bool {
	return int64(batch.bytes) >= b.fullBytes || batch.removal != ""
}

func (b *builder) flushIfFull(ctx context.Context) error {
	if !b.isFull(b.batch) {
		return nil
	}
	if b.batch.removal == "" {
		b.explainRate()
	}
	return b.flush(ctx)
}

// addRow adds the row of a message. The error is a [misfit] or errWait, or else it ends the attempt.
func (b *builder) addRow(ctx context.Context, m *kgo.Record) error {
	switch reason := b.refused[positionOf(m)].(type) {
	case doubt:
		return b.stopBefore(ctx, m, b.allow(reason)) // only a loss that isn't accepted is refused
	case error:
		return misfit{reason}
	}
	b.moving = b.marks[m.Partition]
	b.unmoved = *b.moving
	defer func() { b.moving = nil }()
	e, err := b.decode(ctx, m)
	if err == nil {
		err = b.follow(ctx, e)
	}
	if err == errWait {
		*b.moving = b.unmoved
	}
	if err == errSkip {
		b.batch.skipped++
		return nil
	}
	if err != nil {
		return err
	}
	x, err := b.extraOf(e)
	if err != nil {
		return misfit{err}
	}
	if err := b.addValues(ctx, e.Row, x); err != nil {
		return err
	}
	b.claim(e)
	b.expectLargeValues(e)
	b.expectNoRow(e)
	if e.Op == "u" && e.OldKey != nil { // no delete event will come for the old key
		x.Deleted = true
		x.key = hashKey(e.OldKey)
		return b.addValues(ctx, e.OldKey, x)
	}
	return nil
}

// addValues adds a JSON object to the rows. If the object needs a new batch, it first flushes the current one.
func (b *builder) addValues(ctx context.Context, row []byte, x extra) error {
	err := b.rows.Add(row)
	if err == records.ErrFull {
		if err := b.flush(ctx); err != nil {
			return err
		}
		err = b.rows.Add(row)
	}
	if bad, ok := err.(*records.LineError); ok {
		return misfit{columnError(bad.Column, withFlags.Replace(bad.Reason))}
	}
	if added := b.rows.Len() > len(b.batch.extras); !added {
		return misfit{cmp.Or(err, errors.New("the message is empty"))}
	}

	b.batch.extras = append(b.batch.extras, x)
	b.batch.bytes += len(row) + extraBytes + len(x.Position)
	if x.Deleted {
		delete(b.batch.keys, x.key)
	} else if x.key != 0 {
		b.batch.keys[x.key] = x.Partition
	}
	if len(b.batch.extras)%measureEvery == 0 {
		// A short row of a wide table takes more memory than its text.
		b.batch.bytes = max(b.batch.bytes, b.rows.Size())
	}
	return nil
}

// addLetter makes a dead letter of a message. Without a table for them, it commits the messages before this one, and
// returns [ErrMisfit].
func (b *builder) addLetter(ctx context.Context, m *kgo.Record, reason error) error {
	if b.letters == nil {
		if err := b.flush(ctx); err != nil {
			return err
		}
		return fatalf("%w: offset %d of partition %d: %w. "+
			"Change the table, or set --new-fields or --dead-letters, and start again",
			ErrMisfit, m.Offset, m.Partition, reason)
	}
	if b.batch.dead == 0 { // once for each batch
		b.config.Logger.Warn(ErrMisfit.Error(), "partition", m.Partition, "offset", m.Offset, "reason", reason)
	}
	if err := b.followLetter(ctx, m); err != nil {
		return err
	}
	b.batch.deadKeys = append(b.batch.deadKeys, hashKey(m.Key))
	line := letterLine(m, reason)
	b.batch.letters[m.Partition] = append(b.batch.letters[m.Partition], line...)
	b.batch.bytes += len(line)
	b.batch.dead++
	return nil
}

// commitNow commits the batch, and waits for that.
func (b *builder) commitNow(ctx context.Context) error {
	if err := b.flush(ctx); err != nil {
		return err
	}
	return b.lastCommit.wait()
}

// flush waits for the last commit, starts the commit of the batch, and begins the next batch. The wait is what pauses
// fetching while both batches are full.
func (b *builder) flush(ctx context.Context) error {
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	if b.batch.isEmpty() {
		return nil
	}
	b.dropUnusedRecall()
	full := b.batch
	full.rows = wholeRows(b.rows.NewBatch())
	b.batch = newBatch()
	b.due = time.Now().Add(b.config.Interval)

	if b.addsColumns && len(full.extras) > 0 {
		if missing := b.missingColumns(full.rows.Schema().Fields()); len(missing) > 0 {
			return missing
		}
	}
	if b.table != nil {
		if err := b.checkLargeValues(ctx, full); err != nil {
			return err
		}
		b.decoder.Settle()
		if err := b.checkBatch(ctx, full); err != nil {
			return err
		}
		b.storeMarks(full)
		b.lastCommit.start(func() error { return b.commit(ctx, full) })
		return nil
	}
	// No message of the batch has a column for a new table. Drop it: the first attempt with a table reads it again.
	// After a full batch, or while partitions lag, more messages are waiting, and one of them may have columns.
	if full.dead+len(full.extras) > 0 && !b.isFull(full) && len(b.lagging) == 0 {
		return errors.New("no message so far can define the table: correct --format or --key, or set --schema")
	}
	return nil
}

// wholeRows returns rows in which the values that their messages lack are NULL, because a message is a whole row. It
// takes over the batch.
func wholeRows(rows arrow.RecordBatch) arrow.RecordBatch {
	defer rows.Release()
	columns := make([]arrow.Array, rows.NumCols())
	defer datacolumn.Release(columns)
	for i, column := range rows.Columns() {
		columns[i] = datacolumn.WithoutMarks(column)
	}
	return array.NewRecordBatch(rows.Schema(), columns, rows.NumRows())
}
