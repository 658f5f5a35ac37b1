package kafka

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/kafka/internal/format"
	"github.com/deltaskip/deltaskip/records"
)

// A source is the place of a message in the topic.
type source struct {
	partition int32
	offset    int64
}

// A batch is the content of one commit. Its buffers belong to the garbage collector, so it can be dropped at any time.
type batch struct {
	rows    arrow.RecordBatch
	changes []arrow.Array // for an upsert, the columns of changeFields
	sources []source      // of each row
	grows   bool          // the rows may have columns that the table lacks

	last    map[int32]int64 // the last offset of each partition
	letters map[int32][]letter
	misfit  error // ends the sink after this batch

	bytes, dead, skipped int64
	oldest               time.Time
}

// changeFields are the columns that control an upsert. Their names are random, so that no message can have them.
var changeFields = []arrow.Field{
	{Name: "order" + rand.Text(), Type: arrow.PrimitiveTypes.Int64},
	{Name: "deleted" + rand.Text(), Type: arrow.FixedWidthTypes.Boolean},
	{Name: "unchanged" + rand.Text(), Type: arrow.ListOf(arrow.BinaryTypes.String)},
}

// A builder makes batches of messages.
type builder struct {
	*batch
	a       *attempt
	flush   func(*batch) error
	decoder *format.Decoder

	table    *arrow.Schema // the columns that the table has
	columns  *arrow.Schema // those, the sink's own, and new ones that messages have declared
	declared *arrow.Schema // by the last message
	json     *records.JSONBuilder
	change   *array.RecordBuilder
	line     []byte
}

func (a *attempt) newBuilder() (*builder, error) {
	b := &builder{a: a, batch: newBatch()}
	var fields []arrow.Field
	if a.table != nil {
		s, err := a.table.Schema()
		if err != nil {
			return nil, err
		}
		fields = s.Fields()
		for i, f := range fields {
			// Deletes and unchanged values leave columns out. The table checks the others when they are committed.
			fields[i].Nullable = f.Nullable || len(a.c.Keys) > 0
			if a.c.Format == Debezium && f.Metadata.FindKey("CURRENT_DEFAULT") >= 0 {
				fields[i].Metadata = arrow.Metadata{}
			}
		}
	}
	b.table = arrow.NewSchema(fields, nil)
	b.change = array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(changeFields, nil))
	o := format.Options{
		Debezium: a.c.Format == Debezium, Registry: a.c.Registry, Keys: a.c.Keys, Placeholder: a.c.Placeholder,
	}
	for _, key := range a.c.Keys {
		i := indexOf(fields, key)
		if i < 0 && a.table != nil {
			return nil, fmt.Errorf("the table has no column %q: correct --key", key)
		}
		o.TextKey = i >= 0 && fields[i].Type.ID() == arrow.STRING
	}
	b.decoder = format.NewDecoder(o)
	return b, b.use(union(fields, a.ownColumns()))
}

func newBatch() *batch { return &batch{last: map[int32]int64{}, letters: map[int32][]letter{}} }

// adds reports whether new fields become columns. Without a table, all fields are new.
func (b *builder) adds() bool { return b.a.c.NewFields == Add || b.a.metadata == nil }

// use sets the columns of the next rows. The batch must have none.
func (b *builder) use(fields []arrow.Field) (err error) {
	b.columns = arrow.NewSchema(fields, nil)
	b.json, err = records.NewJSONBuilder(b.columns, records.JSONOptions{
		AddColumns: b.adds(), IgnoreUnknown: !b.adds() && b.a.c.NewFields == Ignore,
		Zone: time.UTC, EpochUnit: b.a.c.EpochUnit, MaxLineBytes: 128 << 20,
		CheckName: func(name string) error {
			return b.checkColumns(arrow.Field{Name: name, Type: arrow.BinaryTypes.String})
		},
	})
	return err
}

// checkColumns refuses columns that the table can't get, before they spoil a whole batch.
func (b *builder) checkColumns(fields ...arrow.Field) error {
	const mapping = "delta.columnMapping.mode"
	properties, o := b.a.c.Properties, definition.Options{}
	if b.a.metadata != nil {
		properties = b.a.metadata.Configuration
	}
	if mode := properties[mapping]; mode != "" {
		o.Properties = map[string]string{mapping: mode}
	}
	_, err := definition.New(arrow.NewSchema(fields, nil), o)
	return err
}

// add adds a message to the batch, and hands the batch on if it is full. It returns ErrMisfit after it has handed on
// the last batch.
func (b *builder) add(ctx context.Context, m *kgo.Record) error {
	if !m.Attrs.IsControl() {
		misfit, err := b.a.refused[source{m.Partition, m.Offset}], error(nil)
		if misfit == nil {
			misfit, err = b.addRow(ctx, m)
		}
		if err == nil && misfit != nil {
			err = b.refuse(m, misfit)
		}
		if err != nil {
			return err
		}
		if m.Timestamp.UnixMilli() > 0 && (b.oldest.IsZero() || m.Timestamp.Before(b.oldest)) {
			b.oldest = m.Timestamp
		}
	}
	b.last[m.Partition] = m.Offset
	if b.bytes += 32; b.bytes >= b.a.c.BatchBytes {
		return b.cut()
	}
	return nil
}

// addRow returns why the message doesn't fit, or an error that has nothing to do with the message.
func (b *builder) addRow(ctx context.Context, m *kgo.Record) (misfit, err error) {
	e, err := b.decoder.Decode(ctx, m)
	switch {
	case errors.Is(err, format.ErrRegistry):
		return nil, err
	case err != nil:
		return err, nil
	case e.Row == nil, e.Delete && b.a.metadata == nil:
		b.skipped++
		return nil, nil
	}
	if e.Schema != nil && e.Schema != b.declared && b.adds() {
		if fields := union(b.columns.Fields(), e.Schema.Fields()); !arrow.NewSchema(fields, nil).Equal(b.columns) {
			if misfit := b.checkColumns(e.Schema.Fields()...); misfit != nil {
				return misfit, nil
			}
			if err := errors.Join(b.cut(), b.use(fields)); err != nil {
				return nil, err
			}
		}
		b.declared = e.Schema
	}
	line, misfit := b.withOwnColumns(e, m)
	if misfit != nil {
		return misfit, nil
	}
	if misfit = b.json.Add(line); errors.Is(misfit, records.ErrFull) {
		if err := b.cut(); err != nil {
			return nil, err
		}
		misfit = b.json.Add(line)
	}
	if bad, ok := errors.AsType[*records.LineError](misfit); ok && bad.Column != "" {
		return fmt.Errorf("column %s: %s", bad.Column, bad.Reason), nil
	} else if ok {
		return errors.New(bad.Reason), nil
	} else if b.json.Len() == len(b.sources) {
		return errors.New("the message is empty"), nil
	}
	if len(b.a.c.Keys) > 0 {
		b.change.Field(0).(*array.Int64Builder).Append(int64(len(b.sources)))
		b.change.Field(1).(*array.BooleanBuilder).Append(e.Delete)
		unchanged := b.change.Field(2).(*array.ListBuilder)
		unchanged.Append(true)
		for _, name := range e.Unchanged {
			if indexOf(b.columns.Fields(), name) >= 0 {
				unchanged.ValueBuilder().(*array.StringBuilder).Append(name)
			}
		}
	}
	b.sources = append(b.sources, source{m.Partition, m.Offset})
	// A short row of a wide table takes more memory than its text.
	b.bytes += int64(max(len(line), 8*b.columns.NumFields()))
	return nil, nil
}

// withOwnColumns returns the row of an event with the values of [Sink.ownColumns].
func (b *builder) withOwnColumns(e format.Event, m *kgo.Record) ([]byte, error) {
	c := &b.a.c
	hasOp := e.Op != "" && len(c.Keys) == 0
	if e.Delete || !c.KafkaColumns && !hasOp && c.DateFrom == "" {
		return e.Row, nil
	}
	open, isObject := bytes.CutSuffix(bytes.TrimRight(e.Row, " \t\r\n"), []byte("}"))
	if !isObject {
		return e.Row, nil // the JSON builder refuses it
	}
	line := append(b.line[:0], bytes.TrimRight(open, " \t\r\n")...)
	if !bytes.HasSuffix(line, []byte("{")) {
		line = append(line, ',')
	}
	if c.KafkaColumns {
		line = strconv.AppendInt(append(line, `"kafka_partition":`...), int64(m.Partition), 10)
		line = strconv.AppendInt(append(line, `,"kafka_offset":`...), m.Offset, 10)
		line = appendTime(append(line, `,"kafka_timestamp":`...), timeOf(m), time.RFC3339Nano)
	}
	if hasOp {
		line = append(append(append(line, `"debezium_op":"`...), e.Op...), `",`...)
	}
	if c.DateFrom != "" {
		at, err := b.dateOf(e.Row, m)
		if err != nil {
			return nil, err
		}
		line = appendTime(append(gjson.AppendJSONString(line, c.DateColumn), ':'), at, time.DateOnly)
	}
	b.line = append(line[:len(line)-1], '}')
	return b.line, nil
}

// appendTime appends a value and a comma.
func appendTime(line []byte, t *time.Time, layout string) []byte {
	if t == nil {
		return append(line, "null,"...)
	}
	return append(t.UTC().AppendFormat(append(line, '"'), layout), `",`...)
}

// dateOf returns the time in the field DateFrom, or nil if it is null or missing.
func (b *builder) dateOf(row []byte, m *kgo.Record) (*time.Time, error) {
	c := &b.a.c
	if c.DateFrom == "kafka_timestamp" {
		return timeOf(m), nil
	}
	v := gjson.GetBytes(row, c.DateFrom)
	if v.Type == gjson.Null {
		return nil, nil
	}
	if v.Type == gjson.Number && c.EpochUnit > 0 {
		return new(time.Unix(v.Int()/int64(time.Second/c.EpochUnit), v.Int()%int64(time.Second/c.EpochUnit))), nil
	}
	for _, layout := range []string{
		time.RFC3339, "2006-01-02T15:04:05", time.DateOnly, time.DateTime, time.DateTime + "Z07:00",
	} {
		if t, err := time.Parse(layout, v.Str); err == nil {
			return &t, nil
		}
	}
	return nil, fmt.Errorf("field %s: %.40s is not a date or a time (numbers need --epoch-unit)", c.DateFrom, v.Raw)
}

// refuse makes a dead letter of a message, or ends the last batch before it.
func (b *builder) refuse(m *kgo.Record, reason error) error {
	if b.a.letters == nil {
		b.misfit = fatal{fmt.Errorf("%w: offset %d of partition %d: %w. Change the table, or set --new-fields or "+
			"--dead-letters, and start again", ErrMisfit, m.Offset, m.Partition, reason)}
		return errors.Join(b.cut(), ErrMisfit)
	}
	if b.dead++; b.dead == 1 { // once for each batch
		b.a.c.Logger.Warn("a message doesn't fit the table", "partition", m.Partition, "offset", m.Offset,
			"reason", reason)
	}
	l, size := newLetter(m, reason)
	b.letters[m.Partition], b.bytes = append(b.letters[m.Partition], l), b.bytes+int64(size)+200
	return nil
}

// worthCommitting reports whether the batch moves an offset, or has rows from which to create the table.
func (b *builder) worthCommitting() bool {
	return b.misfit != nil || len(b.sources) > 0 || len(b.last) > 0 && b.a.metadata != nil
}

// cut hands on the batch, and begins the next. Messages from before the table exists are read again afterwards.
func (b *builder) cut() error {
	full, worth := b.batch, b.worthCommitting()
	if b.batch = newBatch(); !worth {
		return nil
	}
	full.rows, full.changes = b.json.NewBatch(), slices.Clone(b.change.NewRecordBatch().Columns())
	full.grows = !full.rows.Schema().Equal(b.table)
	return b.flush(full)
}
