package format

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// Options say how messages are read.
type Options struct {
	Debezium bool       // values are change events
	Registry *sr.Client // nil if no message is Avro
	Keys     []string   // the key columns; none if rows are appended
	// Columns are those of the table, if there is one. They decide what values without a schema mean.
	Columns []arrow.Field
	// Placeholder is the value that Debezium sends for a large column which an update left unchanged.
	Placeholder string
	// KeepDeleted takes an unwrapped event with __deleted for a row, and not for a delete.
	KeepDeleted bool
	Infinity    Infinity
	// Warn gets the doubts that no message can settle. It may get a text twice, and may be nil.
	Warn func(text string)
}

// An Event is what a message asks of the table. Its slices of bytes are valid until the next call of Decode.
type Event struct {
	// Row is a JSON object. It is nil if the message asks for nothing. Without key columns, it may be malformed.
	Row       []byte
	Delete    bool     // Row has only the key columns
	Tombstone bool     // the message has no value
	Unchanged []string // columns that keep their values; Row lacks them
	Schema    *Schema  // what the message declares, or nil. Messages that agree share the pointer

	// Key is a JSON object with the key columns. Equal keys have equal texts.
	Key []byte
	// If a change of the key made the event, the delete has NewKey, and the insert or the update has OldKey.
	OldKey, NewKey []byte

	Debezium bool    // the message is a change event, with or without its envelope
	Op       string  // Debezium's operation: r, c, u, d or t. An unwrapped event may lack it
	Source   *Source // nil if the event doesn't say where it is from
	Sent     int64   // when the connector made the event, in microseconds since 1970; 0 if it doesn't say
	Ordinal  int64   // counts the rows that share a place in MySQL's log

	// These are signs that the event differs from the database.
	ReplacesNulls bool     // the converter surely sends a column's default in place of NULL
	Defaulted     string   // a nullable column whose value is its default, and may stand for NULL
	Blank         []string // columns that have no value, but may have a large one that an update left unchanged
	Placeholder   string   // a column in which Row has the placeholder, because MySQL has left the value out
	LongInterval  string   // a column in which Row has an interval that may have had months
	BlankKey      bool     // the old row has a blank key, as if its replica identity lacked the key columns

	// These are for OldRow.
	before, after gjson.Result
	rowType       *dataType
}

// A Decoder reads messages. It is not safe for concurrent use.
type Decoder struct {
	Options
	requests     hedge.Sender // to the registry
	registered   map[schemaID]*registered
	values, keys side
	placeholders placeholders
	doubts       doubts
	row, key     []byte // the buffers of Event.Row and Event.Key
}

// A side is the key or the value of messages.
type side struct {
	connectSchemas
	header  string // may name the schema
	subject string // follows the topic in the schema's subject
}

// NewDecoder returns a decoder.
func NewDecoder(o Options) *Decoder {
	return &Decoder{
		Options:      o,
		registered:   map[schemaID]*registered{},
		values:       side{header: "__value_schema_id", subject: "-value"},
		keys:         side{header: "__key_schema_id", subject: "-key"},
		placeholders: newPlaceholders(o.Placeholder),
		doubts:       doubts{warn: o.Warn, told: map[string]bool{}},
	}
}

// Decode reads a message. If only the row of a change event is at fault, Op, Source and Sent come with the error.
func (d *Decoder) Decode(ctx context.Context, m *kgo.Record) (Event, error) {
	if m.Value == nil {
		return d.tombstone(ctx, m)
	}
	text, t, err := d.unwrap(ctx, m, m.Value, &d.values)
	if err != nil {
		return Event{}, err
	}
	if t == nil {
		if !d.Debezium && len(d.Keys) == 0 {
			return Event{Row: text}, nil // there is nothing to convert or to look up, so only the caller parses it
		}
		if err := checkJSON(text); err != nil {
			return Event{}, err
		}
	}
	value := gjson.ParseBytes(text)
	if value.Type == gjson.Null {
		return d.tombstone(ctx, m)
	}
	if d.Debezium {
		return d.change(m, value, t)
	}
	if len(d.Keys) > 0 && isUnwrapped(m, value, t) {
		return d.unwrapped(m, value, t)
	}
	return d.withRow(Event{}, value, t)
}

// Settle gives the warnings that later messages could have shown to be needless. Call it before rows are committed.
func (d *Decoder) Settle() { d.doubts.settle() }

// unwrap returns data, which is the key or the value of m, as JSON. If it also returns a type, the JSON is well-formed.
func (d *Decoder) unwrap(ctx context.Context, m *kgo.Record, data []byte, s *side) ([]byte, *dataType, error) {
	id, body, hasID := findSchemaID(m, data, s.header)
	switch {
	case !hasID:
		return s.unwrap(data)
	case d.Registry != nil:
		id.topic = m.Topic
		id.side = s.subject
		return d.fromRegistry(ctx, id, body)
	case bytes.HasPrefix(body, []byte("{")): // a JSON Schema isn't needed to read JSON
		return body, nil, nil
	}
	return nil, nil, errors.New("the message names a schema in a registry: set --registry")
}

// findSchemaID looks for the id of a registered schema in a header of m, or else at the start of data. The body is
// data without the id.
func findSchemaID(m *kgo.Record, data []byte, header string) (id schemaID, body []byte, found bool) {
	var wire sr.ConfluentHeader
	if value := lastHeader(m, header); value != nil {
		number, guid, _, err := wire.DecodeIDOrGUID(value)
		return schemaID{number: number, guid: guid}, data, err == nil
	}
	number, body, err := wire.DecodeID(data)
	return schemaID{number: number}, body, err == nil
}

// lastHeader returns the value of a header, or nil. Programs pass on the headers of their input and add their own, so
// the last one counts.
func lastHeader(m *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(m.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

// gjson validates faster than encoding/json, but has no limit of depth. Its stack is safe for texts below this size.
const maxRecursiveBytes = 64 << 10

func checkJSON(text []byte) error {
	if len(text) < maxRecursiveBytes && gjson.ValidBytes(text) {
		return nil
	}
	if json.Valid(text) {
		return nil
	}
	return fmt.Errorf("the message is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}
