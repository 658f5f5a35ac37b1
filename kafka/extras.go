package kafka

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/records"
)

// An extra has what the sink knows about a row beside its values. The settings decide which fields become columns.
type extra struct {
	position
	Time     *time.Time
	Date     *time.Time `delta:",date"`
	DateText *string

	// These are of Debezium's events. Of the rows with one key, the last one with the largest Position wins.
	Op          string
	Position    string
	Transaction *string
	SourceTime  *time.Time
	key         uint64 // its hash
	isNew       bool   // the source had no row with this key
	resent      bool   // the row may lose against the one that the table has

	// These are for large.go.
	needsRow bool      // the row takes values from the one that it replaces
	blank    []string  // columns whose values the event may have left out
	added    *addition // nil unless the row may replace one of another source table

	// These control an upsert, and are not stored.
	Deleted   bool
	Unchanged []string
}

// A position is the place of a message in the topic.
type position struct {
	Partition int32
	Offset    int64
}

func positionOf(m *kgo.Record) position { return position{Partition: m.Partition, Offset: m.Offset} }

const (
	timestampColumn = "kafka_timestamp"
	opColumn        = "debezium_op"
	positionColumn  = "debezium_position"
)

// The columns that control an upsert have random names, so that no message can have them.
var (
	orderColumn     = "order" + rand.Text()
	deletedColumn   = "deleted" + rand.Text()
	unchangedColumn = "same" + rand.Text()
)

// An extraColumn is a column whose values come from a field of [extra].
type extraColumn struct {
	name   string
	field  string
	wanted bool
}

// chooseOwnColumns lets the columns that a table has decide on those that the sink writes.
func (a *attempt) chooseOwnColumns() {
	a.mirror.logsChanges = a.config.KeyFromMessage && indexOf(a.columns, opColumn) >= 0
	hasPositions := indexOf(a.columns, positionColumn) >= 0 || a.config.SourceColumns || a.config.PruneBySnapshot
	a.mirror.hasPositions = a.hasKeys() && (a.mirror.hasPositions || hasPositions)
	date := indexOf(a.columns, a.config.DateColumn)
	a.mirror.textDates = date >= 0 && a.columns[date].Type.ID() == arrow.STRING
}

// extraColumns returns the columns that the sink adds to the values of messages.
func (s *Sink) extraColumns(forUpsert bool) []extraColumn {
	c := &s.config
	all := []extraColumn{
		{name: "kafka_partition", field: "Partition", wanted: c.KafkaColumns},
		{name: "kafka_offset", field: "Offset", wanted: c.KafkaColumns},
		{name: timestampColumn, field: "Time", wanted: c.KafkaColumns},
		{name: opColumn, field: "Op", wanted: c.Format == Debezium && !s.hasKeys()},
		{name: positionColumn, field: "Position", wanted: c.SourceColumns || s.mirror.hasPositions},
		{name: "debezium_transaction", field: "Transaction", wanted: c.SourceColumns},
		{name: "debezium_time", field: "source_time", wanted: c.SourceColumns},
		{name: c.DateColumn, field: "Date", wanted: c.DateFrom != "" && !s.mirror.textDates},
		{name: c.DateColumn, field: "date_text", wanted: c.DateFrom != "" && s.mirror.textDates},
		{name: orderColumn, field: "Position", wanted: forUpsert && !s.mirror.hasPositions},
		{name: deletedColumn, field: "Deleted", wanted: forUpsert},
		{name: unchangedColumn, field: "Unchanged", wanted: forUpsert},
	}
	return slices.DeleteFunc(all, func(column extraColumn) bool { return !column.wanted })
}

// isOwnColumn reports whether a column is one that the sink writes, or did with other settings.
func (c *Config) isOwnColumn(name string) bool {
	isDate := c.DateFrom != "" && strings.EqualFold(name, c.DateColumn)
	return isDate || strings.HasPrefix(name, "kafka_") || strings.HasPrefix(name, "debezium_")
}

// ownColumns returns the columns of the table whose values come from the sink.
func (s *Sink) ownColumns() []arrow.Field {
	noRows := array.NewRecordBatch(arrow.NewSchema(nil, nil), nil, 0)
	own, _ := withExtras(noRows, nil, s.extraColumns(false)) // only rows can make it fail
	return own.Schema().Fields()
}

// withExtras returns the rows with more columns, whose values come from the rows' extras. If messages have values for
// such a column themselves, the error is their [refusals].
func withExtras(rows arrow.RecordBatch, extras []extra, wanted []extraColumn) (arrow.RecordBatch, error) {
	if len(wanted) == 0 {
		return rows, nil
	}
	all, err := records.Batch(extras)
	if err != nil {
		return nil, fatal{err}
	}
	fields := rows.Schema().Fields()
	columns := slices.Clone(rows.Columns())
	refused := refusals{}
	for _, column := range wanted {
		// Messages are decoded for all columns of the table, so the rows may have this one, with nothing but nulls.
		if i := indexOf(fields, column.name); i >= 0 {
			for row, x := range extras {
				if columns[i].IsValid(row) {
					refused[x.position] = columnError(column.name, "the sink writes this column, so a message can't")
				}
			}
			fields = slices.Delete(fields, i, i+1)
			columns = slices.Delete(columns, i, i+1)
		}
		values := all.Column(indexOf(all.Schema().Fields(), column.field))
		fields = append(fields, arrow.Field{Name: column.name, Type: values.DataType(), Nullable: true})
		columns = append(columns, values)
	}
	if len(refused) > 0 {
		return nil, refused
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, all.NumRows()), nil
}

// extraOf returns the extra of an event, or why its message doesn't fit.
func (a *attempt) extraOf(e *event) (extra, error) {
	m := e.message
	x := extra{position: positionOf(m), Op: e.Op, Position: e.position.String(), key: e.key, Deleted: e.Delete}
	x.isNew = e.isNew
	x.resent = e.resent
	x.Unchanged = slices.DeleteFunc(e.Unchanged, func(name string) bool { return indexOf(a.columns, name) < 0 })
	if a.config.KafkaColumns {
		x.Time = timeOf(m)
	}
	if a.config.SourceColumns && e.Source != nil && e.Source.Transaction != "" {
		x.Transaction = new(e.Source.Transaction)
	}
	if a.config.SourceColumns && e.Source != nil && e.Source.Micros == e.own.Micros {
		x.SourceTime = new(time.UnixMicro(e.own.Micros))
	}
	at, err := a.partitionTime(e)
	if err != nil {
		return extra{}, err
	}
	if at != nil {
		x.Date = new(at.Truncate(24 * time.Hour))
	}
	if at != nil && a.mirror.textDates {
		x.DateText = new(at.Format(time.DateOnly))
	}
	return x, nil
}

// partitionTime returns the time that DateFrom names. It is nil if DateFrom is not set, or if the message has no time.
func (a *attempt) partitionTime(e *event) (*time.Time, error) {
	c := &a.config
	switch c.DateFrom {
	case "":
		return nil, nil
	case timestampColumn:
		return timeOf(e.message), nil
	}
	value := gjson.GetBytes(e.Row, c.DateFrom)
	if value.Type == gjson.Null {
		return nil, nil
	}
	text := value.String()
	o := records.JSONOptions{Zone: c.Zone, EpochUnit: c.EpochUnit, TruncateTimes: true}
	if a.hasOwnDate(e, text) {
		o.Zone = time.UTC // which moves no date
	}
	at, err := records.ParseTime(text, o)
	if err != nil && isLocalTime(text) {
		return nil, fmt.Errorf("field %s: %s", c.DateFrom, withFlags.Replace(err.Error()))
	}
	if err != nil || at.Year() < 0 || at.Year() > 9999 {
		return nil, fmt.Errorf("field %s: %.40s is not a time (check --epoch-unit for numbers)", c.DateFrom, value.Raw)
	}
	return &at, nil
}

// isLocalTime reports whether a text that isn't an instant would be one in a zone.
func isLocalTime(text string) bool {
	_, err := records.ParseTime(text, records.JSONOptions{Zone: time.UTC, TruncateTimes: true})
	return err == nil
}

// hasOwnDate reports whether the value of DateFrom stands for no instant, so that its date depends on no zone. The
// column's type decides, or else the type that the message declares, or else the text.
func (a *attempt) hasOwnDate(e *event, text string) bool {
	t := timeTypeAt(a.columns, a.config.DateFrom)
	if t == nil && e.Schema != nil {
		t = timeTypeAt(e.Schema.Columns(), a.config.DateFrom)
	}
	if timestamp, ok := t.(*arrow.TimestampType); ok {
		return timestamp.TimeZone == ""
	}
	return t != nil || len(text) == len(time.DateOnly)
}

// timeTypeAt returns the type of a field such as a.b, if it is a date or a timestamp. Otherwise it returns nil.
func timeTypeAt(fields []arrow.Field, path string) arrow.DataType {
	name, rest, isNested := strings.Cut(path, ".")
	i := indexOf(fields, name)
	if i < 0 {
		return nil
	}
	switch t := fields[i].Type.(type) {
	case *arrow.StructType:
		if isNested {
			return timeTypeAt(t.Fields(), rest)
		}
	case *arrow.Date32Type, *arrow.TimestampType:
		return t
	}
	return nil
}

// timeOf returns the time of a message in UTC, or nil if it has none that can be used.
func timeOf(m *kgo.Record) *time.Time {
	missing := m.Timestamp.UnixMilli() == -1
	// Kafka counts milliseconds. After the year 2262 they overflow the client's nanoseconds, which leaves a fraction.
	overflowed := m.Timestamp.Nanosecond()%int(time.Millisecond) != 0
	if missing || overflowed {
		return nil
	}
	return new(m.Timestamp.UTC())
}
