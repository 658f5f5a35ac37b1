package format

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/uuid"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// Options say how messages are read.
type Options struct {
	Debezium bool       // values are change events
	Registry *sr.Client // nil if no message is Avro
	Keys     []string   // the key columns; none if rows are appended
	// TextKey is set if the only key column is a string. Then the message key 12 is text, and not a number.
	TextKey bool
	// Placeholder is the value that Debezium sends for a large column which an update left unchanged.
	Placeholder string
}

// An Event is what a message asks of the table.
type Event struct {
	// Row is a JSON object, valid until the next call of Decode. It is nil if the message asks for nothing. Without
	// key columns, it may be malformed.
	Row       []byte
	Delete    bool          // Row has only the key columns
	Unchanged []string      // columns that keep their values; Row lacks them
	Op        string        // Debezium's operation: r, c, u or d
	Schema    *arrow.Schema // the columns that the message declares, or nil. Messages that agree share the pointer
}

// A Decoder reads messages. It is not safe for concurrent use.
type Decoder struct {
	Options
	registered   map[schemaID]*avroSchema
	values, keys connectSchemas
	placeholders map[string]bool
	row          []byte
}

// NewDecoder returns a decoder.
func NewDecoder(o Options) *Decoder {
	return &Decoder{Options: o, registered: map[schemaID]*avroSchema{}, placeholders: placeholders(o.Placeholder)}
}

// placeholders returns the forms that Debezium's placeholder has in columns of each type: strings, or else JSON.
func placeholders(text string) map[string]bool {
	id := uuid.UUID(md5.Sum([]byte(text))) // Java's UUID.nameUUIDFromBytes
	id[6], id[8] = id[6]&0x0f|0x30, id[8]&0x3f|0x80
	var numbers []int8
	for _, b := range []byte(text) {
		numbers = append(numbers, int8(b))
	}
	binary := base64.StdEncoding.EncodeToString([]byte(text))
	forms := map[string]bool{text: true, binary: true, fmt.Sprintf("{%q:%[1]q}", text): true}
	for _, v := range []any{[]any{text}, []any{binary}, []any{id}, numbers, map[string]any{text: text}} {
		form, _ := json.Marshal(v)
		forms[string(form)] = true
	}
	return forms
}

// Decode reads a message.
func (d *Decoder) Decode(ctx context.Context, m *kgo.Record) (Event, error) {
	if m.Value == nil {
		return d.tombstone(ctx, m)
	}
	text, t, err := d.unwrap(ctx, m, m.Value, "__value_schema_id", &d.values)
	switch {
	case err != nil:
		return Event{}, err
	case t == nil && !d.Debezium && len(d.Keys) == 0:
		return Event{Row: text}, nil
	case t == nil:
		if err := checkJSON(text); err != nil {
			return Event{}, err
		}
	}
	value := gjson.ParseBytes(text)
	if value.Type == gjson.Null {
		return d.tombstone(ctx, m)
	}
	if d.Debezium {
		return d.change(value, t)
	}
	return d.event(Event{}, value, t)
}

// unwrap returns a key or a value as JSON. If it has a type, it is well-formed.
func (d *Decoder) unwrap(
	ctx context.Context, m *kgo.Record, data []byte, header string, schemas *connectSchemas,
) ([]byte, *dataType, error) {
	wire, guid := sr.ConfluentHeader{}, ""
	id, body, noID := wire.DecodeID(data)
	if i := slices.IndexFunc(m.Headers, func(h kgo.RecordHeader) bool { return h.Key == header }); i >= 0 {
		id, guid, _, noID = wire.DecodeIDOrGUID(m.Headers[i].Value)
		body = data
	}
	switch {
	case noID != nil:
		return schemas.unwrap(data)
	case d.Registry != nil:
		return d.fromRegistry(ctx, schemaID{id, guid}, body)
	case bytes.HasPrefix(body, []byte("{")): // a JSON Schema isn't needed to read JSON
		return body, nil, nil
	}
	return nil, nil, errors.New("the message names a schema in a registry: set --registry")
}

// connectSchemas reads the JSON of Kafka Connect, in which each message repeats its schema:
//
//	{"schema": {"type": "struct", "fields": […]}, "payload": {…}}
//
// The schema is most of the message, so a message that begins like the last one is not parsed up to its payload.
type connectSchemas struct {
	prefix []byte // of the last message, up to its payload
	last   *dataType
}

// unwrap returns the payload of a message and its type. It returns other JSON as it is, with a nil type.
func (c *connectSchemas) unwrap(message []byte) ([]byte, *dataType, error) {
	if rest, ok := bytes.CutPrefix(message, c.prefix); ok && c.last != nil {
		if payload, ok := bytes.CutSuffix(rest, []byte("}")); ok && checkJSON(payload) == nil {
			return payload, c.last, nil
		}
	}
	var whole map[string]json.RawMessage
	start := bytes.TrimLeft(message, "{ \t\r\n")
	if !bytes.HasPrefix(start, []byte(`"schema"`)) && !bytes.HasPrefix(start, []byte(`"payload"`)) ||
		json.Unmarshal(message, &whole) != nil || len(whole) != 2 || whole["payload"] == nil {
		return message, nil, nil
	}
	schema, payload, t := whole["schema"], whole["payload"], &dataType{}
	if string(schema) == "null" {
		return payload, nil, nil
	} else if !gjson.GetBytes(schema, "type").Exists() {
		return message, nil, nil
	} else if err := cmp.Or(json.Unmarshal(schema, t), t.resolve(0)); err != nil {
		return nil, nil, fmt.Errorf("the schema in the message: %w", err)
	}
	if prefix, ok := bytes.CutSuffix(message, append(payload, '}')); ok && bytes.HasPrefix(start, []byte(`"schema"`)) {
		c.prefix, c.last = bytes.Clone(prefix), t
	}
	return payload, t, nil
}

func checkJSON(text []byte) error {
	if len(text) < 1<<16 && gjson.ValidBytes(text) || json.Valid(text) { // gjson is faster, but has no limit of depth
		return nil
	}
	return fmt.Errorf("the message is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}

// change reads Debezium's envelope.
func (d *Decoder) change(envelope gjson.Result, t *dataType) (Event, error) {
	op := strings.Clone(envelope.Get("op").Str) // so that the event doesn't keep the message in memory
	switch op {
	case "r", "c", "u":
		return d.event(Event{Op: op}, envelope.Get("after"), t.field("after"))
	case "d":
		return d.event(Event{Op: op, Delete: len(d.Keys) > 0}, envelope.Get("before"), t.field("before"))
	case "t":
		return Event{}, errors.New("the source table was truncated, which can't be ordered among other partitions")
	}
	return Event{}, fmt.Errorf("the message is not a Debezium event of a row: its op is %.20q", op)
}

// tombstone reads a message without a value, which deletes its key.
func (d *Decoder) tombstone(ctx context.Context, m *kgo.Record) (Event, error) {
	if len(d.Keys) == 0 && d.Debezium {
		return Event{}, nil // it repeats the delete event before it
	} else if len(d.Keys) == 0 {
		return Event{}, errors.New("the message is a tombstone, which can delete a row only with --key")
	}
	text, t, err := d.unwrap(ctx, m, m.Key, "__key_schema_id", &d.keys)
	if err != nil {
		return Event{}, fmt.Errorf("the key of a tombstone: %w", err)
	}
	var key gjson.Result
	if json.Valid(text) {
		key = gjson.ParseBytes(text)
	}
	isText := len(text) > 0 && utf8.Valid(text) && !d.Debezium           // for Debezium, text is like "Struct{id=1}"
	if !key.IsObject() && len(d.Keys) == 1 && (key.Exists() || isText) { // a bare value
		if !key.Exists() || d.TextKey && t == nil && key.Type != gjson.String {
			text = gjson.AppendJSONString(nil, string(text))
		}
		key = gjson.Parse(fmt.Sprintf("{%s:%s}", gjson.AppendJSONString(nil, d.Keys[0]), text))
		t = &dataType{fields: map[string]*dataType{d.Keys[0]: t}}
	}
	e, err := d.event(Event{Delete: true}, key, t)
	if err != nil && !d.Debezium {
		return Event{}, fmt.Errorf("the key of a tombstone: %w", err)
	}
	e.Schema = nil
	return e, nil // e is empty if the table has other keys than Debezium's topic. Then the delete event has to do
}

// event completes an event with its row.
func (d *Decoder) event(e Event, row gjson.Result, t *dataType) (_ Event, err error) {
	if !row.IsObject() {
		return Event{}, errors.New("the row is missing, or is not an object")
	}
	out, missing := append(d.row[:0], '{'), append(make([]string, 0, 8), d.Keys...)
	for name, value := range row.ForEach {
		matches := func(key string) bool { return strings.EqualFold(key, name.Str) }
		isKey := slices.ContainsFunc(d.Keys, matches)
		if isKey && value.Type != gjson.Null {
			missing = slices.DeleteFunc(missing, matches)
		}
		switch {
		case e.Delete && !isKey:
		case d.Debezium && len(d.Keys) > 0 && d.isPlaceholder(value):
			if e.Op != "u" || isKey { // as after a change of the primary key
				return Event{}, fmt.Errorf("the event lacks the value of %q, and the table has no row to take it "+
					"from: set REPLICA IDENTITY FULL on the source table", name.Str)
			}
			e.Unchanged = append(e.Unchanged, strings.Clone(name.Str))
		default:
			out = append(append(separate(out), name.Raw...), ':')
			if out, err = t.field(name.Str).appendValue(out, value); err != nil {
				return Event{}, fmt.Errorf("field %q: %w", name.Str, err)
			}
		}
	}
	if len(missing) > 0 {
		return Event{}, fmt.Errorf("the key column %q is missing or null", strings.Clone(missing[0]))
	}
	if t != nil {
		e.Schema = t.schema
	}
	d.row = append(out, '}')
	e.Row = d.row
	return e, nil
}

func (d *Decoder) isPlaceholder(v gjson.Result) bool {
	if v.Type == gjson.JSON && len(v.Raw) < 1024+8*len(d.Placeholder) {
		form, _ := json.Marshal(json.RawMessage(v.Raw)) // with the same spaces and escapes
		return d.placeholders[string(form)]
	}
	return v.Type == gjson.String && d.placeholders[v.Str]
}
