package kafka_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/records"
)

// The files in testdata/debezium were captured from PostgreSQL 15 and MySQL 8.4, through Debezium 3.7.1 and the
// JsonConverter of Kafka Connect 4.4. Large values were cut short, and parts of the envelope were left out. Each line
// begins with its kind:
//
//	about         what was done to the source
//	key, columns  the fields that the following messages declare for their key and their row
//	message       a message without its schemas
//	row           a row of the database at the end
//
// Invariant 7.
func TestCapturedEvents(t *testing.T) {
	for _, c := range []struct {
		file      string
		unwrapped bool
		warning   string // what the sink has to say
		stop      string
		accepted  []string
	}{
		{file: "types", warning: "accepting the loss months-as-days", accepted: []string{"months-as-days"}},
		{file: "iso-times"},
		{file: "large-decimals"},
		{file: "column-with-space"},
		{file: "add-column-default"},
		{file: "int-to-bigint"},
		{file: "key-update-with-toast"},
		{file: "sent-again"},
		{file: "more-partitions"},
		{file: "truncate"},
		{file: "unwrap-deleted", unwrapped: true},
		{file: "unwrap-toast", unwrapped: true},
		{file: "infinity", stop: "set --infinity"},
		{file: "rename-column", stop: "--rename-column 'v=name'"},
		{file: "timestamp-to-timestamptz", stop: "--change-type 'v timestamp' --rewrite"},
	} {
		t.Run(c.file, func(t *testing.T) {
			messages, rows := readCapture(c.file)
			r := newMirror(t, partitionsOf(messages))
			if c.unwrapped {
				r.Format = kafka.JSON
			}
			r.AcceptLoss = c.accepted
			r.produce(messages...)
			if c.stop != "" {
				r.start().fails(kafka.ErrMisfit, c.stop)
				return
			}
			r.drain()
			r.equals(rows)
			if c.warning != "" {
				r.warned(c.warning)
			} else {
				r.warned()
			}
		})
	}
}

// Invariant 7.
func TestCapturedLosses(t *testing.T) {
	for _, c := range []struct {
		file, loss, text string
		stopped          []string // the rows; nil if there is no table
	}{
		{"key-differs", "key-differs", "Set --key tenant,id", nil},
		{"no-schemas", "no-schemas", "schemas.enable=true", nil},
		{"null-becomes-default", "replaced-nulls", "replace.null.with.default=false", []string{}},
		{"toast-real-array", "erased-values", "REPLICA IDENTITY FULL", []string{`{"id":1,"v":1}`}},
		{"new-snapshot", "stale-rows", "--prune-by-snapshot", []string{`{"id":1,"v":0}`, `{"id":2,"v":0}`}},
	} {
		inBothFormats(t, c.file, func(t *testing.T, r *mirrorRig) {
			messages, _ := readCapture(c.file)
			r.produce(messages...)
			r.stopsAt(c.loss, c.text)
			switch {
			case c.stopped == nil:
				_, err := deltaskip.Open(t.Context(), r.table, deltaskip.Options{})
				if !errors.Is(err, deltaskip.ErrNoTable) {
					t.Errorf("the sink has created a table: %v", err)
				}
			case len(c.stopped) == 0:
				expect(t, rowsOf(t, r.table))
			default:
				r.equals(c.stopped)
			}
			r.accept(c.loss)
		})
	}
}

func TestSettingsMakeCapturedEventsExact(t *testing.T) {
	t.Run("the key of the message", func(t *testing.T) {
		messages, rows := readCapture("key-differs")
		r := newMirror(t, 1)
		r.produce(messages...)
		r.start().fails(kafka.ErrLoss, "--key-from-message")
		r.Keys, r.KeyFromMessage = nil, true
		r.drain()
		r.equals(rows)
		if key := open(t, r.table).Head().Metadata.Configuration["deltaskip.keys"]; key != "tenant,id" {
			t.Errorf("the declared key is %q", key)
		}
	})
	t.Run("the command for a new type", func(t *testing.T) {
		messages, rows := readCapture("timestamp-to-timestamptz")
		r := newMirror(t, 1)
		r.produce(messages...)
		r.start().fails(kafka.ErrMisfit, "--change-type")
		instant := columns("v timestamp").Field(0).Type
		must(open(t, r.table).ChangeType(t.Context(), "v", instant, deltaskip.TypeOptions{Rewrite: true}))
		r.drain()
		r.equals(rows)
	})
	t.Run("infinity", func(t *testing.T) {
		messages, _ := readCapture("infinity")
		r := newMirror(t, 1)
		r.Infinity = kafka.Clamp
		r.produce(messages...)
		r.drain()
		r.equals([]string{
			`{"id":1,"valid_to":"9999-12-31T23:59:59.999999Z","ts":"9999-12-31T23:59:59.999999","d":"9999-12-31"}`,
			`{"id":2}`,
		})
	})
}

func readCapture(name string) (messages []*kgo.Record, rows []string) {
	var key, columns string
	for line := range strings.Lines(string(must(os.ReadFile("testdata/debezium/" + name + ".txt")))) {
		kind, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch kind {
		case "key":
			key = text
		case "columns":
			columns = text
		case "row":
			rows = append(rows, text)
		case "message":
			var m struct {
				Partition  int32
				Key, Value json.RawMessage
				Headers    map[string]string
			}
			check(json.Unmarshal([]byte(text), &m))
			record := &kgo.Record{Partition: m.Partition, Key: withSchema(key, m.Key), Headers: debeziumHeaders()}
			record.Value = withSchema(columns, m.Value)
			if columns != "" && bytes.HasPrefix(m.Value, []byte(`{"op"`)) {
				record.Value = withSchema(envelopeFields(columns, sourceField), m.Value)
			}
			for name, value := range m.Headers {
				record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
			}
			messages = append(messages, record)
		}
	}
	return messages, rows
}

func debeziumHeaders() []kgo.RecordHeader {
	return []kgo.RecordHeader{{Key: "__debezium.context.connectorName", Value: []byte("postgresql")}}
}

// withSchema returns a message as Kafka Connect writes it. Without fields, it has no schema.
func withSchema(fields string, payload []byte) []byte {
	switch {
	case string(payload) == "null":
		return nil
	case fields == "":
		return payload
	}
	return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":%s},"payload":%s}`, fields, payload)
}

// sourceField declares the part of an envelope that shows whether the converter replaces nulls.
const sourceField = `{"field":"source","type":"struct","fields":[` +
	`{"field":"snapshot","type":"string","optional":true,"default":"false"}]}`

func envelopeFields(columns string, more ...string) string {
	row := `"type":"struct","fields":` + columns
	fields := append([]string{`{"field":"before",` + row + `}`, `{"field":"after",` + row + `}`}, more...)
	return "[" + strings.Join(fields, ",") + "]"
}

func partitionsOf(messages []*kgo.Record) (n int32) {
	for _, m := range messages {
		n = max(n, m.Partition+1)
	}
	return n
}

// equals compares the table with rows in any form of JSON, in the columns of the first one.
func (r *mirrorRig) equals(rows []string) {
	r.t.Helper()
	var first map[string]any
	check(json.Unmarshal([]byte(rows[0]), &first))
	names := slices.Sorted(maps.Keys(first))
	all := must(open(r.t, r.table).Schema())
	var fields []arrow.Field
	for _, name := range names {
		fields = append(fields, all.Field(all.FieldIndices(name)[0]))
	}
	var text bytes.Buffer
	lines := strings.NewReader(strings.Join(rows, "\n"))
	check(records.WriteJSON(&text, records.ReadJSON(lines, arrow.NewSchema(fields, nil), records.JSONOptions{})))
	expect(r.t, rowsOf(r.t, r.table, names...), strings.Split(strings.TrimSpace(text.String()), "\n")...)
}
