package format

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// KeyColumns returns the names in the key of a message. There are none if the key is no object or record. Every error
// matches [ErrRegistry].
func (d *Decoder) KeyColumns(ctx context.Context, m *kgo.Record) ([]string, error) {
	text, t, err := d.unwrap(ctx, m, m.Key, &d.keys)
	switch {
	case errors.Is(err, ErrRegistry):
		return nil, err
	case t != nil:
		return t.names, nil
	case err != nil || !bytes.HasPrefix(text, []byte("{")) || checkJSON(text) != nil:
		return nil, nil
	}
	var names []string
	for name := range gjson.ParseBytes(text).ForEach {
		names = append(names, name.Str)
	}
	return names, nil
}

// KeySchema returns the start of a message's key that has its schema, or the id of its schema. It may be nil.
func KeySchema(m *kgo.Record) []byte {
	if _, body, err := new(sr.ConfluentHeader).DecodeID(m.Key); err == nil {
		return m.Key[:len(m.Key)-len(body)]
	}
	if !bytes.HasPrefix(m.Key, []byte(`{"schema":{`)) {
		return nil
	}
	schema, _, _ := bytes.Cut(m.Key, []byte(`"payload":`))
	return schema
}

// tombstone reads a message without a value, which deletes its key.
func (d *Decoder) tombstone(ctx context.Context, m *kgo.Record) (Event, error) {
	if len(d.Keys) == 0 {
		if d.Debezium {
			return Event{}, nil // it repeats the delete event before it
		}
		return Event{}, errors.New("the message is a tombstone, which can delete a row only with --key")
	}
	text, t, err := d.tombstoneKey(ctx, m)
	if err != nil {
		return Event{}, fmt.Errorf("the key of a tombstone: %w", err)
	}
	key, t := d.keyAsRow(text, t)
	if d.Debezium {
		d.adapt(t)
	}
	e, err := d.withRow(Event{Delete: true, Tombstone: true}, key, t)
	if err != nil && d.Debezium && !d.doubts.unwrapped {
		// The table has other keys than Debezium's topic. The delete event before the tombstone has to do the work.
		return Event{}, nil
	}
	if err != nil {
		return Event{}, fmt.Errorf("the key of a tombstone: %w", err)
	}
	e.Schema = nil // a key doesn't declare the table's columns
	e.Debezium = d.Debezium || hasDebeziumHeader(m)
	e.NewKey = d.keyInHeader(m, newKeyHeader, t)
	return e, nil
}

func (d *Decoder) tombstoneKey(ctx context.Context, m *kgo.Record) ([]byte, *dataType, error) {
	if n, ok := d.binaryInteger(m); ok {
		return strconv.AppendInt(nil, n, 10), nil, nil
	}
	return d.unwrap(ctx, m, m.Key, &d.keys)
}

// binaryInteger reads a key as Kafka's LongSerializer and IntegerSerializer write it, unless it may be something else.
func (d *Decoder) binaryInteger(m *kgo.Record) (int64, bool) {
	isControl := func(b byte) bool { return b < ' ' || b > '~' }
	if !arrow.IsInteger(d.keyType()) || !slices.ContainsFunc(m.Key, isControl) || json.Valid(m.Key) {
		return 0, false
	}
	id, _, hasID := findSchemaID(m, m.Key, d.keys.header)
	if d.Registry != nil && hasID && id != (schemaID{}) { // no schema has the id 0
		return 0, false
	}
	switch len(m.Key) {
	case 4:
		return int64(int32(binary.BigEndian.Uint32(m.Key))), true
	case 8:
		return int64(binary.BigEndian.Uint64(m.Key)), true
	}
	return 0, false
}

// keyType returns the type of the only key column, or arrow.NULL.
func (d *Decoder) keyType() arrow.Type {
	if len(d.Keys) != 1 {
		return arrow.NULL
	}
	return d.columnType(d.Keys[0]).ID()
}

// columnType returns the type of a column of the table, or arrow.Null.
func (d *Decoder) columnType(name string) arrow.DataType {
	for _, f := range d.Columns {
		if strings.EqualFold(f.Name, name) {
			return f.Type
		}
	}
	return arrow.Null
}

// keyAsRow parses the key of a message. If the table has one key column, a bare value such as 12 or abc becomes an
// object with that column.
func (d *Decoder) keyAsRow(text []byte, t *dataType) (gjson.Result, *dataType) {
	var key gjson.Result
	isJSON := json.Valid(text)
	if isJSON {
		key = gjson.ParseBytes(text)
	}
	// Debezium's keys in plain text look like "Struct{id=1}", which is not the value of a column.
	isText := len(text) > 0 && utf8.Valid(text) && !d.Debezium && !bytes.HasPrefix(text, []byte("Struct{"))
	if key.IsObject() || len(d.Keys) != 1 || !isJSON && !isText {
		return key, t
	}
	onlyLooksLikeJSON := d.keyType() == arrow.STRING && t == nil && key.Type != gjson.String
	if !isJSON || onlyLooksLikeJSON {
		text = gjson.AppendJSONString(nil, string(text))
	}
	column := d.Keys[0]
	row := gjson.Parse(fmt.Sprintf("{%s:%s}", gjson.AppendJSONString(nil, column), text))
	return row, &dataType{fields: map[string]*dataType{column: t}}
}

// keyInHeader returns the key that Debezium has put into a header, or nil if it can't be read.
func (d *Decoder) keyInHeader(m *kgo.Record, header string, t *dataType) []byte {
	value := lastHeader(m, header)
	if value == nil {
		return nil
	}
	text, _, err := new(connectSchemas).unwrap(value) // header.converter may add a schema
	if err != nil || checkJSON(text) != nil {
		return nil
	}
	key, _ := d.appendKey(nil, gjson.ParseBytes(text), t)
	return key
}

// appendKey appends the key columns of a row as a JSON object. After an error, the result is nil.
func (d *Decoder) appendKey(dst []byte, row gjson.Result, t *dataType) ([]byte, error) {
	dst = append(dst, '{')
	for _, column := range d.Keys {
		name, value := member(row, column)
		if value.Type == gjson.Null {
			return nil, fmt.Errorf("the key column %q is missing or null. If the source has renamed it, "+
				"rename it in the table and in --key", column)
		}
		if d.placeholders.has(value) {
			return nil, fmt.Errorf("the event lacks the value of the key column %q: "+
				"set REPLICA IDENTITY FULL on the source table", column)
		}
		dst = appendComma(dst)
		dst = gjson.AppendJSONString(dst, column)
		dst = append(dst, ':')
		var err error
		dst, err = t.field(name).appendValue(dst, value, d.Infinity)
		if err != nil {
			return nil, fmt.Errorf("field %q: %w", name, err)
		}
	}
	return append(dst, '}'), nil
}

// member finds a member of an object as Delta finds a column, without regard to case.
func member(object gjson.Result, column string) (name string, value gjson.Result) {
	for name, value := range object.ForEach {
		if strings.EqualFold(name.Str, column) {
			return name.Str, value
		}
	}
	return "", gjson.Result{}
}
