package kafka_test

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka"
)

const unavailable = `"__debezium_unavailable_value"`

// A mirrorRig is a rig with a database whose events are like those of Debezium's connector for PostgreSQL.
type mirrorRig struct {
	*rig
	log logLines

	fields    string // of the source table, whose key is id
	name      string
	partition int32 // gets the next events
	lsn, time int64
	sent      int64 // the connector's clock
	commit    int64 // the lsn of the last commit
}

func newMirror(t *testing.T, partitions int32) *mirrorRig {
	r := &mirrorRig{rig: newRig(t, partitions), name: "orders", lsn: 1000, time: 1_700_000_000_000_000}
	r.Format, r.Keys, r.NewFields = kafka.Debezium, []string{"id"}, kafka.Add
	r.Logger = slog.New(slog.NewJSONHandler(io.MultiWriter(&r.log, t.Output()), nil))
	r.declare(field("v", "string"))
	return r
}

// field declares a nullable column. more has other members of its schema.
func field(name, kind string, more ...string) string {
	members := append([]string{fmt.Sprintf(`"field":%q,"type":%q,"optional":true`, name, kind)}, more...)
	return "{" + strings.Join(members, ",") + "}"
}

const required = `"optional":false`

func meaning(name string) string { return fmt.Sprintf(`"name":"io.debezium.%s"`, name) }

func decimalField(name string, precision, scale int, more ...string) string {
	return field(name, "bytes", append(more, `"name":"org.apache.kafka.connect.data.Decimal"`,
		fmt.Sprintf(`"parameters":{"scale":"%d","connect.decimal.precision":"%d"}`, scale, precision))...)
}

// declare gives the source table the columns id and fields.
func (r *mirrorRig) declare(fields ...string) {
	r.fields = "[" + strings.Join(append([]string{field("id", "int32", required)}, fields...), ",") + "]"
}

// event returns the next change, in a transaction of its own.
func (r *mirrorRig) event(op, row string) *kgo.Record {
	r.lsn += 10
	r.time += 1000
	m := r.message(op, row, "false", fmt.Sprintf(`"%d"`, r.commit))
	r.commit = r.lsn + 1
	return m
}

// snapshot returns the events of a new snapshot.
func (r *mirrorRig) snapshot(rows ...string) (messages []*kgo.Record) {
	r.lsn += 10
	r.time += 1000
	r.commit = 0
	for i, row := range rows {
		marker := "true"
		switch i {
		case 0:
			marker = "first"
		case len(rows) - 1:
			marker = "last"
		}
		messages = append(messages, r.message("r", row, marker, "null"))
	}
	return messages
}

func (r *mirrorRig) message(op, row, snapshot, commit string) *kgo.Record {
	side := "after"
	if op == "d" {
		side = "before"
	}
	r.sent = max(r.sent, r.time) + 1
	value := fmt.Appendf(nil, `{"op":%q,%q:%s,"ts_us":%d,"source":{"connector":"postgresql","table":%q,"snapshot":%q,`+
		`"ts_us":%d,"txId":7,"lsn":%d,"sequence":%q}}`,
		op, side, row, r.sent, r.name, snapshot, r.time, r.lsn, fmt.Sprintf(`[%s,"%d"]`, commit, r.lsn))
	m := &kgo.Record{Partition: r.partition, Value: withSchema(envelopeFields(r.fields), value)}
	if id := gjson.Get(row, "id"); id.Exists() {
		m.Key = fmt.Appendf(nil, `{"id":%s}`, id.Raw)
	}
	return m
}

// move returns the events by which a row gets another key, and leaves its column v unchanged.
func (r *mirrorRig) move(from, to int) (deletion, insert *kgo.Record) {
	return r.moveRow(from, fmt.Sprintf(`{"id":%d,"v":%s}`, to, unavailable))
}

func (r *mirrorRig) moveRow(from int, row string) (deletion, insert *kgo.Record) {
	commit := fmt.Sprintf(`"%d"`, r.commit)
	deletion = r.event("d", fmt.Sprintf(`{"id":%d}`, from))
	insert = r.message("c", row, "false", commit)
	deletion.Headers = []kgo.RecordHeader{{Key: "__debezium.newkey", Value: insert.Key}}
	insert.Headers = []kgo.RecordHeader{{Key: "__debezium.oldkey", Value: deletion.Key}}
	return deletion, insert
}

// change sends the next change.
func (r *mirrorRig) change(op, row string) { r.produce(r.event(op, row)) }

// partitionOf returns the partition to which producers write a row, if the topic has two.
func partitionOf(id int) int32 {
	m := &kgo.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	return int32(kgo.StickyKeyPartitioner(nil).ForTopic(topic).Partition(m, 2))
}

// again returns a copy of a message that can be produced.
func again(m *kgo.Record) *kgo.Record {
	return &kgo.Record{Partition: m.Partition, Key: m.Key, Value: m.Value, Headers: m.Headers}
}

// warned checks that the sink has logged a warning with each text, or none if there is no text.
func (r *mirrorRig) warned(texts ...string) {
	r.t.Helper()
	warnings := r.log.warnings()
	if len(texts) == 0 && len(warnings) > 0 {
		r.t.Errorf("the sink has warned: %q", warnings)
	}
	for _, text := range texts {
		if !slices.ContainsFunc(warnings, func(warning string) bool { return strings.Contains(warning, text) }) {
			r.t.Errorf("no warning has %q", text)
		}
	}
}

func TestShortIntervalIsWarnedOf(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1}`)
	r.drain()
	if !r.log.has("8640000 commits") {
		t.Error("the sink hasn't said how long the log will get")
	}
}

type logLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

func (l *logLines) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.lines, func(line string) bool { return strings.Contains(line, text) })
}

// warnings returns the warnings about the source. Those about failures, rivals and long waits depend on timing.
func (l *logLines) warnings() (texts []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		text := gjson.Get(line, "msg").Str
		if strings.HasPrefix(text, "with --interval") { // all tests have a short one
			continue
		}
		dependsOnTiming := gjson.Get(line, "err").Exists() || gjson.Get(line, "for").Exists()
		if gjson.Get(line, "level").Str == "WARN" && !dependsOnTiming {
			texts = append(texts, text)
		}
	}
	return texts
}
