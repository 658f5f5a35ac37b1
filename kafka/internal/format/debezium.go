package format

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A change of the primary key becomes a delete and an insert. Each names the key of the other in a header.
const (
	newKeyHeader = "__debezium.newkey"
	oldKeyHeader = "__debezium.oldkey"
)

// connectorHeader names the kind of the connector, also in an unwrapped event.
const connectorHeader = "__debezium.context.connectorName"

// change reads Debezium's envelope, or an event from which a transformation has removed it.
func (d *Decoder) change(m *kgo.Record, value gjson.Result, t *dataType) (Event, error) {
	var op, before, after, source gjson.Result
	var millis, micros int64
	for name, v := range value.ForEach {
		switch name.Str {
		case "op":
			op = v
		case "before":
			before = v
		case "after":
			after = v
		case "source":
			source = v
		case "ts_ms":
			millis = v.Int()
		case "ts_us":
			micros = v.Int()
		}
	}
	isEnvelope := op.Exists() && (before.Exists() || after.Exists() || source.IsObject())
	if !isEnvelope && isUnwrapped(m, value, t) {
		return d.unwrapped(m, value, t)
	}
	if after.Type == gjson.String {
		return Event{}, errors.New("the row is a document of MongoDB: " +
			"unwrap its events with the transformation ExtractNewDocumentState")
	}

	// The clone keeps the event from holding the message in memory.
	e := Event{Debezium: true, Op: strings.Clone(op.Str), Source: parseSource(source)}
	e.Sent = cmp.Or(micros, millis*1000)
	d.doubts.aboutSource(&e, source, t.field("source"))
	t = cmp.Or(t.field("after"), t.field("before"))
	d.doubts.aboutType(t, cmp.Or(e.Source, &Source{}).Connector)
	d.adapt(t)
	if e.Source.IsMySQL() {
		e.Ordinal = source.Get("row").Int()
	}
	e.before = before
	e.after = after
	e.rowType = t
	whole, err := d.operation(m, e)
	if err != nil {
		return e, err
	}
	return whole, nil
}

// operation completes the event of an envelope with its row and its keys.
func (d *Decoder) operation(m *kgo.Record, e Event) (Event, error) {
	t := e.rowType
	switch e.Op {
	case "r", "c":
		e.OldKey = d.keyInHeader(m, oldKeyHeader, t)
		return d.withRow(e, e.after, t)
	case "u":
		return d.update(e, e.before, e.after, t)
	case "d":
		e.Delete = len(d.Keys) > 0
		e.NewKey = d.keyInHeader(m, newKeyHeader, t)
		e.BlankKey = e.Delete && d.hasBlankKey(&e)
		return d.withRow(e, e.before, t)
	case "t":
		e.Row = []byte("{}")
		return e, nil
	}
	return Event{}, fmt.Errorf("the message is not a Debezium event of a row: its op is %.20q", e.Op)
}

// update reads an update. Debezium splits only changes of its own key, so the table's key may change in an update.
func (d *Decoder) update(e Event, before, after gjson.Result, t *dataType) (Event, error) {
	e, err := d.withChangedRow(e, after, before, t)
	if err != nil || len(d.Keys) == 0 || !before.IsObject() {
		return e, err
	}
	old, _ := d.appendKey(nil, before, t)
	switch {
	case old == nil || bytes.Equal(old, e.Key):
	case d.hasBlankKey(&e):
		e.BlankKey = true
	default:
		e.OldKey = old
	}
	return e, nil
}

// hasBlankKey reports whether an old row may lack the key columns, because its replica identity is another one.
func (d *Decoder) hasBlankKey(e *Event) bool {
	hasValue := func(column string) bool {
		_, value := member(e.before, column)
		return !isBlank(value)
	}
	if e.Source.IsMySQL() || slices.ContainsFunc(d.Keys, hasValue) || d.hasWholeOldRow(e) {
		return false
	}
	return d.HasOldValues(e)
}

// HasOldValues reports whether the old row of an event has more than its key.
func (d *Decoder) HasOldValues(e *Event) bool {
	for name, value := range e.before.ForEach {
		if !isBlank(value) && !d.isKey(name.Str) {
			return true
		}
	}
	return false
}

// HasOldKey reports whether a message is the insert of a row that had another key before.
func HasOldKey(m *kgo.Record) bool { return lastHeader(m, oldKeyHeader) != nil }

// isUnwrapped reports whether a row shows that Debezium's transformation ExtractNewRecordState made it.
func isUnwrapped(m *kgo.Record, row gjson.Result, t *dataType) bool {
	if hasDebeziumHeader(m) || t != nil && isRowName(t.Name) {
		return true
	}
	return strings.Contains(row.Raw, `"__deleted"`) && row.Get("__deleted").Exists() // the search is much faster
}

// isRowName reports whether Debezium would give the type of a row this name: PREFIX.SCHEMA.TABLE.Value.
func isRowName(name string) bool {
	return strings.HasSuffix(name, ".Value") && strings.Count(name, ".") >= 3
}

// HasChangeHeaders reports whether a message has the headers of a change event. Debezium's outbox router keeps them on
// an application's own messages, and adds the header id.
func HasChangeHeaders(m *kgo.Record) bool {
	return hasDebeziumHeader(m) && lastHeader(m, "id") == nil
}

// ConnectorOf returns the kind of the connector that a header of a message names, or "".
func ConnectorOf(m *kgo.Record) string { return string(lastHeader(m, connectorHeader)) }

func hasDebeziumHeader(m *kgo.Record) bool {
	return slices.ContainsFunc(m.Headers, func(h kgo.RecordHeader) bool {
		return strings.HasPrefix(h.Key, "__debezium.")
	})
}

// unwrapped reads an event that is only its row. The transformation may have added fields of the envelope.
func (d *Decoder) unwrapped(m *kgo.Record, row gjson.Result, t *dataType) (Event, error) {
	e := Event{Debezium: true, Source: &Source{}}
	for name, value := range row.ForEach {
		switch name.Str {
		case "__op":
			e.Op = strings.Clone(value.Str)
		case "__deleted":
			e.Delete = value.Bool() && len(d.Keys) > 0 && !d.KeepDeleted
		case "__table", "__source_table":
			e.Source.Table = strings.Clone(value.Str)
		}
	}
	d.doubts.unwrapped = true
	d.doubts.aboutType(t, ConnectorOf(m))
	e.OldKey = d.keyInHeader(m, oldKeyHeader, t)
	e.NewKey = d.keyInHeader(m, newKeyHeader, t)
	e, err := d.withRow(e, row, t)
	// The event has no old row even with REPLICA IDENTITY FULL. Only a placeholder shows that it may lack values.
	if len(e.Unchanged) == 0 {
		for _, name := range e.Blank {
			d.doubts.tellOnce(toastWarning, t.field(name))
		}
		e.Blank = nil
	}
	return e, err
}
