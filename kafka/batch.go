package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/records"
)

// A batch is the content of one commit. Its buffers belong to the garbage collector, so it can be dropped at any time.
type batch struct {
	rows    arrow.RecordBatch // the values of the messages
	extras  []extra           // of each row
	last    map[int32]int64   // the last offset of each partition
	letters map[int32][]byte  // the dead letters of each partition, as JSON lines

	bytes, dead, skipped int
	oldest               time.Time // of its messages
}

func newBatch(rows int) *batch {
	return &batch{extras: make([]extra, 0, rows), last: map[int32]int64{}, letters: map[int32][]byte{}}
}

// A builder makes batches of messages, and starts their commits.
type builder struct {
	*batch
	a          *attempt
	adds       bool              // new fields become columns. Without a table, all fields are new
	declared   *arrow.Schema     // by the last message
	due        time.Time         // of the next commit
	properties map[string]string // of the table
	decoder    *format.Decoder
	json       *records.JSONBuilder
}

func (a *attempt) newBuilder() (b *builder, err error) {
	fields, properties := a.ownColumns(), a.c.Properties
	if a.table != nil {
		a.head = a.table.Head() // first: if the schema is newer, the attempt counts as outdated
		s, err := a.table.Schema()
		if err != nil {
			return nil, fatal{err}
		}
		a.columns = s.Fields()
		if err := a.checkMissing(fields); err != nil {
			return nil, err
		}
		fields, properties = s.Fields(), a.head.Metadata.Configuration
	}
	for i, f := range fields {
		// Deletes and unchanged values leave columns out. The table checks the others when they are committed.
		fields[i].Nullable = f.Nullable || len(a.c.Keys) > 0 || indexOf(a.ownColumns(), f.Name) >= 0
		if a.c.Format == Debezium && f.Metadata.FindKey("CURRENT_DEFAULT") >= 0 {
			fields[i].Metadata = arrow.Metadata{} // the source has applied its own default
		}
	}
	o := format.Options{
		Debezium: a.c.Format == Debezium, Registry: a.c.Registry, Keys: a.c.Keys, Placeholder: a.c.Placeholder,
	}
	names, field := a.c.Keys, strings.Split(a.c.DateFrom, ".")[0]
	if field != "" && field != "kafka_timestamp" && a.c.NewFields != Ignore {
		names = append([]string{field}, names...)
	}
	for _, name := range names {
		i := indexOf(a.columns, name)
		if i < 0 && a.table != nil {
			return nil, fatal{fmt.Errorf("the table has no column %q: correct --key or --date-from", name)}
		}
		o.TextKey = i >= 0 && a.columns[i].Type.ID() == arrow.STRING
	}
	b = &builder{a: a, batch: newBatch(0), decoder: format.NewDecoder(o), properties: properties}
	if b.adds = a.c.NewFields == Add || a.table == nil; b.adds { // more messages give better types
		b.due = time.Now().Add(a.c.Interval)
	}
	b.json, err = records.NewJSONBuilder(arrow.NewSchema(fields, nil), records.JSONOptions{
		AddColumns: b.adds, IgnoreUnknown: !b.adds && a.c.NewFields == Ignore, IgnoreUnknownNulls: true,
		Zone: time.UTC, EpochUnit: a.c.EpochUnit, MaxLineBytes: 128 << 20,
		CheckName: func(name string) error {
			return definition.CheckColumns(properties, arrow.Field{Name: name, Type: arrow.BinaryTypes.String})
		},
	})
	return b, err
}

// add adds a message to the batch, and commits the batch if it is full.
func (b *builder) add(ctx context.Context, m *kgo.Record) (err error) {
	if !m.Attrs.IsControl() {
		misfit := b.a.refused[source{m.Partition, m.Offset}]
		if misfit == nil {
			misfit, err = b.addRow(ctx, m)
		}
		if misfit != nil {
			err = b.refuse(ctx, m, misfit)
		}
		if err != nil {
			return err
		}
		if m.Timestamp.Unix() > 0 && (b.oldest.IsZero() || m.Timestamp.Before(b.oldest)) {
			b.oldest = m.Timestamp
		}
	}
	b.last[m.Partition] = m.Offset
	if int64(b.bytes) >= b.a.c.BatchBytes {
		return b.cut(ctx)
	}
	return nil
}

// addRow returns why the message doesn't fit, or else an error that ends the attempt.
func (b *builder) addRow(ctx context.Context, m *kgo.Record) (misfit, err error) {
	e, err := b.decoder.Decode(ctx, m)
	switch {
	case errors.Is(err, format.ErrRegistry):
		return nil, fmt.Errorf("offset %d of partition %d: %w", m.Offset, m.Partition, err)
	case err != nil:
		return err, nil
	case e.Row == nil, e.Delete && b.a.table == nil:
		b.skipped++
		return nil, nil
	case e.Schema != nil && e.Schema != b.declared:
		for _, f := range e.Schema.Fields() { // in JSON, bytes and text look the same
			if i := indexOf(b.a.columns, f.Name); i >= 0 && isBinary(f) != isBinary(b.a.columns[i]) {
				return reason(f.Name, "either the column or the field is binary, and the other is not"), nil
			}
		}
		if err := b.a.checkMissing(e.Schema.Fields()); err != nil && b.adds {
			return definition.CheckColumns(b.properties, err.(newColumns)...), err
		}
		b.declared = e.Schema
	}
	x, misfit := b.extraOf(e, m)
	if misfit != nil {
		return misfit, nil
	}
	if misfit = b.json.Add(e.Row); misfit == records.ErrFull {
		if err := b.cut(ctx); err != nil {
			return nil, err
		}
		misfit = b.json.Add(e.Row)
	}
	if bad, ok := misfit.(*records.LineError); ok {
		return reason(bad.Column, bad.Reason), nil
	} else if b.json.Len() == len(b.extras) {
		return cmp.Or(misfit, errors.New("the message is empty")), nil
	}
	if b.extras, b.bytes = append(b.extras, x), b.bytes+len(e.Row)+96; len(b.extras)%256 == 0 { // 96 for the extra
		b.bytes = max(b.bytes, b.json.Size()) // a short row of a wide table takes more memory than its text
	}
	return nil, nil
}

// refuse makes a dead letter of a message, or commits the messages before it and returns [ErrMisfit].
func (b *builder) refuse(ctx context.Context, m *kgo.Record, why error) error {
	if b.a.letters == nil {
		return cmp.Or[error](b.cut(ctx), fatal{fmt.Errorf("%w: offset %d of partition %d: %w. Change the table, or "+
			"set --new-fields or --dead-letters, and start again", ErrMisfit, m.Offset, m.Partition, why)})
	}
	if b.dead++; b.dead == 1 { // once for each batch
		b.a.c.Logger.Warn(ErrMisfit.Error(), "partition", m.Partition, "offset", m.Offset, "reason", why)
	}
	line := letterLine(m, why)
	b.letters[m.Partition], b.bytes = append(b.letters[m.Partition], line...), b.bytes+len(line)
	return nil
}

// cut waits for the last commit, starts that of the batch, and begins the next batch.
func (b *builder) cut(ctx context.Context) error {
	if err := b.a.wait(); err != nil || len(b.last) == 0 {
		return err
	}
	full := b.batch
	full.rows, b.batch, b.due = b.json.NewBatch(), newBatch(len(full.extras)), time.Now().Add(b.a.c.Interval)
	if b.adds && len(full.extras) > 0 {
		if err := b.a.checkMissing(full.rows.Schema().Fields()); err != nil {
			return err
		}
	}
	if b.a.table != nil { // otherwise the messages are read again when there is a table
		<-b.a.outcome
		go func() { b.a.outcome <- b.a.commit(ctx, full) }()
	} else if full.dead+len(full.extras) > 0 && int64(full.bytes) < b.a.c.BatchBytes {
		return errors.New("no message so far can define the table: correct --format or --key, or set --schema")
	}
	return nil
}

// An extra has what the sink knows about a row beside its values. The settings decide which fields become columns.
type extra struct {
	source
	Time *time.Time
	Op   string     // Debezium's operation
	Date *time.Time `delta:",date"`

	Order     int // this field and the next two control an upsert
	Deleted   bool
	Unchanged []string
}

// A source is the place of a message in the topic.
type source struct {
	Partition int32
	Offset    int64
}

// The columns that control an upsert have random names, so that no message can have them.
var orderColumn, deletedColumn, unchangedColumn = "order" + rand.Text(), "deleted" + rand.Text(), "same" + rand.Text()

// withExtras returns the rows with the values of the sink's own columns, and for an upsert with its controls.
func (s *Sink) withExtras(rows arrow.RecordBatch, extras []extra, upsert bool) (arrow.RecordBatch, error) {
	k, hasOp := s.c.KafkaColumns, s.c.Format == Debezium && len(s.c.Keys) == 0
	wanted := []bool{k, k, k, hasOp, s.c.DateFrom != "", upsert, upsert, upsert}
	if !slices.Contains(wanted, true) {
		return rows, nil
	}
	all, err := records.Batch(extras)
	if err != nil {
		return nil, fatal{err}
	}
	fields, columns, taken := rows.Schema().Fields(), slices.Clone(rows.Columns()), refusals{}
	for i, name := range []string{"kafka_partition", "kafka_offset", "kafka_timestamp", "debezium_op", s.c.DateColumn,
		orderColumn, deletedColumn, unchangedColumn} {
		if !wanted[i] {
			continue
		} else if j := indexOf(fields, name); j >= 0 {
			for row := range extras {
				if columns[j].IsValid(row) {
					taken[extras[row].source] = reason(name, "the sink writes this column, so a message can't")
				}
			}
			fields, columns = slices.Delete(fields, j, j+1), slices.Delete(columns, j, j+1)
		}
		fields = append(fields, arrow.Field{Name: name, Type: all.Column(i).DataType(), Nullable: true})
		columns = append(columns, all.Column(i))
	}
	if len(taken) > 0 {
		return nil, taken
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, all.NumRows()), nil
}

// ownColumns returns the columns whose values the sink adds to each row.
func (s *Sink) ownColumns() []arrow.Field {
	none, _ := s.withExtras(array.NewRecordBatch(arrow.NewSchema(nil, nil), nil, 0), nil, false)
	return none.Schema().Fields()
}

func isBinary(f arrow.Field) bool { return f.Type.ID() == arrow.BINARY }

func indexOf(fields []arrow.Field, name string) int {
	return slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
}

// extraOf returns the extra of the next row, or why its message doesn't fit.
func (b *builder) extraOf(e format.Event, m *kgo.Record) (x extra, err error) {
	x = extra{
		source: source{m.Partition, m.Offset}, Op: e.Op, Order: len(b.extras), Deleted: e.Delete,
		Unchanged: slices.DeleteFunc(e.Unchanged, func(name string) bool { return indexOf(b.a.columns, name) < 0 }),
	}
	c := &b.a.c
	if c.KafkaColumns {
		x.Time = timeOf(m)
	}
	if c.DateFrom == "kafka_timestamp" {
		x.Date = timeOf(m)
	} else if c.DateFrom == "" {
		return x, nil
	} else if v := gjson.GetBytes(e.Row, c.DateFrom); v.Type != gjson.Null {
		o := records.JSONOptions{Zone: time.UTC, EpochUnit: c.EpochUnit, TruncateTimes: true}
		at, err := records.ParseTime(v.String(), o)
		if x.Date = &at; err != nil || at.Year() < 0 || at.Year() > 9999 {
			return x, fmt.Errorf("field %s: %.40s is not a time (check --epoch-unit for numbers)", c.DateFrom, v.Raw)
		}
	}
	if x.Date != nil {
		*x.Date = x.Date.Truncate(24 * time.Hour)
	}
	return x, nil
}

// timeOf returns the time of a message in UTC. It is nil if the message has none, which is -1 ms, or one after the year
// 2262, which overflows in the client.
func timeOf(m *kgo.Record) *time.Time {
	if m.Timestamp.UnixMilli() == -1 || m.Timestamp.Nanosecond()%1e6 != 0 {
		return nil
	}
	return new(m.Timestamp.UTC())
}
