package kafka_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
)

// stopsAt checks that the sink stops at a loss with an error that has a text. It must stop again after a restart, even
// with a table for dead letters and with all other losses accepted.
func (r *mirrorRig) stopsAt(loss, text string, prepare ...func(*kafka.Sink)) {
	r.t.Helper()
	config := r.Config
	r.start(prepare...).fails(kafka.ErrLoss, text)
	r.DeadLetters = r.letters
	r.AcceptLoss = slices.DeleteFunc(kafka.Losses(), func(name string) bool { return name == loss })
	r.start(prepare...).fails(kafka.ErrLoss, "--accept-loss "+loss)
	r.Config = config
}

// accept runs a sink that accepts a loss until the table has all messages. The sink must log the loss once.
func (r *mirrorRig) accept(loss string, prepare ...func(*kafka.Sink)) {
	r.t.Helper()
	r.AcceptLoss = []string{loss}
	s := r.start(prepare...)
	r.catchUp(s)
	s.stop()
	r.AcceptLoss = nil
	if n := strings.Count(strings.Join(r.log.warnings(), "\n"), "accepting the loss "+loss); n != 1 {
		r.t.Errorf("the sink has logged the loss %d times", n)
	}
}

func (r *mirrorRig) compact(tombstoneMillis string) {
	must(kadm.NewClient(r.producer).AlterTopicConfigs(r.t.Context(), []kadm.AlterConfig{
		{Name: "cleanup.policy", Value: new("compact")},
		{Name: "delete.retention.ms", Value: new(tombstoneMillis)},
	}, topic))
}

// compactNow compacts the topic, and returns the row of the event that it has to send first. The broker spares its last
// batch, and chance decides which messages share one.
func (r *mirrorRig) compactNow() string {
	const row = `{"id":3,"v":"c"}`
	r.change("c", row)
	r.broker.Compact()
	return row
}

// edited returns a message with a part of its value replaced.
func edited(m *kgo.Record, old, replacement string) *kgo.Record {
	m.Value = bytes.Replace(m.Value, []byte(old), []byte(replacement), 1)
	return m
}

// withOldRow gives an update its old row, as REPLICA IDENTITY FULL does.
func withOldRow(m *kgo.Record, row string) *kgo.Record {
	return edited(m, `"after":`, `"before":`+row+`,"after":`)
}

// withSourceField lets an event show whether the converter replaces nulls.
func withSourceField(m *kgo.Record) *kgo.Record {
	return edited(m, `"fields":[`, `"fields":[`+sourceField+`,`)
}

// unwrapped returns an event that is only its row.
func (r *mirrorRig) unwrapped(row string) *kgo.Record {
	return &kgo.Record{Value: withSchema(r.fields, []byte(row)), Headers: debeziumHeaders()}
}

var floats = field("v", "array", `"items":{"type":"float"}`)

// Invariant 7.
func TestSinkStopsBeforeALoss(t *testing.T) {
	const a, b, null = `{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`, `{"id":1,"v":null}`
	for _, c := range []struct {
		name, loss, text  string
		send              func(r *mirrorRig)
		stopped, accepted []string // the rows
	}{
		{
			name: "the message has another key", loss: "key-differs", text: "Set --key id,v or --key-from-message",
			send: func(r *mirrorRig) {
				other := r.event("c", b)
				other.Key = []byte(b)
				r.produce(r.event("c", a), other, again(other))
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "the primary key is dropped", loss: "lost-key", text: "no primary key any more",
			send: func(r *mirrorRig) {
				keyless := r.event("c", b)
				keyless.Key = nil
				r.produce(r.event("c", a), keyless)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "a second source table inserts a key again", loss: "several-tables", text: "its own topic",
			send: func(r *mirrorRig) {
				r.change("c", null)
				r.name = "returns"
				r.produce(r.event("c", b), r.event("c", a))
			},
			stopped: []string{null, b}, accepted: []string{a, b},
		},
		{
			name: "the first source table inserts a key again", loss: "several-tables", text: "its own topic",
			send: func(r *mirrorRig) {
				r.produce(r.event("c", b), edited(r.event("c", null), "orders", "returns"), r.event("c", a))
			},
			stopped: []string{null, b}, accepted: []string{a, b},
		},
		{
			name: "a snapshot has a key in two source tables", loss: "several-tables", text: "its own topic",
			send: func(r *mirrorRig) {
				rows := r.snapshot(null, b, a)
				r.produce(rows[0], edited(rows[1], "orders", "returns"), edited(rows[2], "orders", "returns"))
			},
			stopped: []string{null, b}, accepted: []string{a, b},
		},
		{
			name: "the schemas end", loss: "no-schemas", text: "schemas.enable=true",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.send(`{"op":"c","after":` + b + `}`)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "times in milliseconds", loss: "rounded-times", text: "time.precision.mode",
			send: func(r *mirrorRig) {
				r.change("c", a)
				at := field("at", "int64", `"name":"org.apache.kafka.connect.data.Timestamp"`)
				r.declare(field("v", "string"), at)
				r.change("c", b)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "times of day in milliseconds", loss: "rounded-times", text: "time.precision.mode",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.declare(field("v", "string"), field("at", "int32", `"name":"org.apache.kafka.connect.data.Time"`))
				r.change("c", b)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "a float has its default", loss: "replaced-nulls", text: "replace.null.with.default=false",
			send: func(r *mirrorRig) {
				r.declare(field("v", "float", `"default":0.1`))
				r.change("c", `{"id":1,"v":0.5}`)
				r.drain()
				r.produce(withSourceField(r.event("c", `{"id":2,"v":0.1}`)))
			},
			stopped: []string{`{"id":1,"v":0.5}`}, accepted: []string{`{"id":1,"v":0.5}`, `{"id":2,"v":0.1}`},
		},
		{
			name: "the delete of a changed key is dropped", loss: "missed-deletes", text: "skipped.operations=none",
			send: func(r *mirrorRig) {
				r.change("c", a)
				_, insert := r.moveRow(1, b)
				r.produce(insert)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "the replica identity lacks the key", loss: "missed-deletes", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(field("v", "string", required))
				r.change("c", a)
				r.change("d", `{"id":0,"v":"a"}`)
			},
			stopped: []string{a}, accepted: []string{a},
		},
		{
			name: "an update after a snapshot lacks its old key", loss: "missed-deletes", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(field("v", "string", required))
				r.produce(r.snapshot(a, b)...)
				r.produce(withOldRow(r.event("u", `{"id":3,"v":"a"}`), `{"id":0,"v":"a"}`))
			},
			stopped: []string{a, b}, accepted: []string{a, b, `{"id":3,"v":"a"}`},
		},
		{
			name: "an update without its row", loss: "missing-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				// The insert would hide the update in the counts of an upsert.
				r.produce(r.event("c", b), r.event("u", b), r.event("u", `{"id":1,"v":`+unavailable+`}`))
			},
			stopped: []string{b}, accepted: []string{null, b},
		},
		{
			name: "an update after the delete of its row", loss: "missing-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.drain()
				r.produce(r.event("d", `{"id":1}`), r.event("u", `{"id":1,"v":`+unavailable+`}`))
			},
			accepted: []string{null},
		},
		{
			name: "MySQL leaves out the value of a changed key", loss: "missing-values", text: "binlog_row_image=FULL",
			send: func(r *mirrorRig) {
				r.produce(r.binlog("c", "", a), r.binlog("d", `{"id":1}`, ""))
				insert := r.binlog("c", "", `{"id":2,"v":`+unavailable+`}`)
				insert.Headers = []kgo.RecordHeader{{Key: "__debezium.oldkey", Value: []byte(`{"id":1}`)}}
				r.produce(insert)
			},
			accepted: []string{`{"id":2,"v":` + unavailable + `}`},
		},
		{
			name: "an array without a placeholder", loss: "erased-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(floats)
				r.produce(r.event("c", `{"id":1,"v":[0.5]}`), r.event("u", null))
			},
			stopped: []string{`{"id":1,"v":[0.5]}`}, accepted: []string{null},
		},
		{
			name: "an array of small integers", loss: "erased-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(field("v", "array", `"items":{"type":"int16","optional":true}`))
				r.produce(r.event("c", `{"id":1,"v":[5]}`), r.event("u", null))
			},
			stopped: []string{`{"id":1,"v":[5]}`}, accepted: []string{null},
		},
		{
			name: "such an array under a new key", loss: "erased-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(floats)
				r.change("c", `{"id":2,"v":[0.5]}`)
				r.produce(r.moveRow(2, null))
			},
			accepted: []string{null},
		},
		{
			name: "a snapshot lacks a row", loss: "stale-rows", text: "--prune-by-snapshot",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.produce(r.snapshot(b, `{"id":3,"v":"c"}`)...)
			},
			stopped: []string{a, b}, accepted: []string{a, b, `{"id":3,"v":"c"}`},
		},
		{
			name: "a snapshot of one row, and a change", loss: "stale-rows", text: "--prune-by-snapshot",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.produce(r.snapshot(b)...)
				r.change("u", b)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "an unwrapped event shows that it lacks values", loss: "erased-values", text: "REPLICA IDENTITY FULL",
			send: func(r *mirrorRig) {
				r.declare(floats, field("w", "string"))
				r.produce(r.unwrapped(`{"id":1,"v":[0.5],"w":"a"}`))
				r.produce(r.unwrapped(`{"id":1,"v":null,"w":` + unavailable + `}`))
			},
			stopped: []string{`{"id":1,"v":[0.5]}`}, accepted: []string{null},
		},
		{
			name: "an event without ts_ms seems older than a snapshot", loss: "skipped-events", text: "Keep ts_ms",
			send: func(r *mirrorRig) {
				r.PruneBySnapshot = true
				check(must(kadm.NewClient(r.producer).CreatePartitions(r.t.Context(), 1, topic)).Error())
				r.producer = r.newProducer()
				r.partition = 1
				late := edited(r.event("c", `{"id":3}`), `"ts_us"`, `"other"`)
				r.partition = 0
				r.produce(r.snapshot(a, b)...)
				r.drain()
				r.produce(late)
			},
			stopped: []string{a, b}, accepted: []string{a, b},
		},
		{
			name: "the notes are gone", loss: "lost-notes", text: "lacks the file _deltaskip_kafka/",
			send: func(r *mirrorRig) {
				r.change("c", a)
				r.drain()
				name, _ := r.notes()
				check(r.table.Delete(r.t.Context(), name))
				r.change("c", b)
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
		{
			name: "a tombstone is gone", loss: "lost-tombstones", text: "delete.retention.ms",
			send: func(r *mirrorRig) {
				r.compact("0")
				r.BatchBytes = 1 // a commit of the message before the gap would hide the absence
				r.change("c", a)
				r.drain()
				r.produce(r.event("c", b), r.event("d", `{"id":1}`), &kgo.Record{Key: []byte(`{"id":1}`)})
				r.compactNow()
			},
			stopped: []string{a}, accepted: []string{a, b, `{"id":3,"v":"c"}`},
		},
		{
			name: "the start of a compacted topic is gone", loss: "lost-tombstones", text: "delete.retention.ms",
			send: func(r *mirrorRig) {
				r.compact("0")
				r.change("c", a)
				r.drain()
				r.produce(r.event("d", `{"id":1}`), r.event("c", b))
				start := kadm.Offsets{topic: {0: {Topic: topic, At: 2}}}
				check(must(kadm.NewClient(r.producer).DeleteRecords(r.t.Context(), start)).Error())
			},
			stopped: []string{a}, accepted: []string{a, b},
		},
	} {
		inBothFormats(t, c.name, func(t *testing.T, r *mirrorRig) {
			c.send(r)
			r.stopsAt(c.loss, c.text)
			expect(t, rowsOf(t, r.table, "id", "v"), c.stopped...)
			r.accept(c.loss)
			expect(t, rowsOf(t, r.table, "id", "v"), c.accepted...)
		})
	}
}

// Each case looks like a loss, and is none.
func TestSinkDoesNotStopWithoutALoss(t *testing.T) {
	const a, b, null = `{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`, `{"id":1,"v":null}`
	for name, send := range map[string]func(r *mirrorRig) (rows []string){
		"the key has another order and case": func(r *mirrorRig) []string {
			r.Keys = []string{"V", "Id"}
			m := r.event("c", a)
			m.Key = []byte(a)
			r.produce(m)
			return []string{a}
		},
		"the source has never had a key": func(r *mirrorRig) []string {
			m := r.event("c", a)
			m.Key = nil
			r.produce(m)
			return []string{a}
		},
		"plain JSON has a field __deleted": func(r *mirrorRig) []string {
			r.Format = kafka.JSON
			r.send(`{"id":1,"v":"a","__deleted":false}`)
			return []string{a}
		},
		"a snapshot has a default, and nulls arrive": func(r *mirrorRig) []string {
			r.declare(field("v", "string", `"default":"a"`))
			r.produce(r.snapshot(a, b)...)
			r.drain()
			m := edited(r.event("u", a), `"snapshot":"false"`, `"snapshot":null`)
			r.produce(withSourceField(m))
			return []string{a, b}
		},
		"the converter replaces nulls, and no row has a default": func(r *mirrorRig) []string {
			r.declare(field("v", "string", `"default":"a"`))
			r.produce(withSourceField(r.event("c", b)))
			return []string{b}
		},
		"a second snapshot has all rows": func(r *mirrorRig) []string {
			r.produce(r.snapshot(a, b)...)
			r.produce(r.snapshot(b, a)...)
			return []string{a, b}
		},
		"an array has been NULL before": func(r *mirrorRig) []string {
			r.declare(floats)
			r.produce(r.event("c", `{"id":2}`), r.event("u", `{"id":2,"v":null}`))
			r.produce(r.moveRow(2, null))
			r.drain()
			r.change("u", null)
			return []string{null}
		},
		"an array gets another value, and an old NULL is sent again": func(r *mirrorRig) []string {
			const last = `{"id":1,"v":[1.5]}`
			r.declare(floats)
			r.change("c", null)
			update := r.event("u", null)
			r.produce(update, r.event("u", `{"id":1,"v":[0.5]}`), r.event("u", last))
			r.drain()
			r.produce(again(update))
			return []string{last}
		},
		"a row is inserted again, and keeps its large value": func(r *mirrorRig) []string {
			r.change("c", null)
			r.produce(r.event("d", `{"id":1}`), r.event("c", a), r.event("u", `{"id":1,"v":`+unavailable+`}`))
			return []string{a}
		},
		"the insert of a changed key is sent again": func(r *mirrorRig) []string {
			r.change("c", a)
			deletion, insert := r.moveRow(1, b)
			r.produce(deletion, insert, r.event("c", null))
			r.drain()
			r.produce(again(insert))
			return []string{null, b}
		},
		"old rows show that arrays become NULL": func(r *mirrorRig) []string {
			const first, second = `{"id":2,"v":[0.5]}`, `{"id":3,"v":[0.5]}`
			r.declare(floats)
			r.produce(r.event("c", first), r.event("c", second), withOldRow(r.event("u", `{"id":3,"v":null}`), second))
			deletion, insert := r.moveRow(2, null)
			r.produce(edited(deletion, `"before":{"id":2}`, `"before":`+first), insert)
			return []string{null, `{"id":3,"v":null}`}
		},
		"an earlier process has had the old row of a changed key": func(r *mirrorRig) []string {
			const old = `{"id":2,"v":[0.5]}`
			r.declare(floats)
			r.change("c", old)
			deletion, insert := r.moveRow(2, null)
			r.produce(edited(deletion, `"before":{"id":2}`, `"before":`+old), &kgo.Record{Key: deletion.Key})
			r.drain()
			r.produce(insert)
			return []string{null}
		},
		"the source has the key 0": func(r *mirrorRig) []string {
			r.declare(field("v", "string", required))
			r.produce(r.event("c", a), r.event("c", `{"id":0,"v":"z"}`), r.event("d", `{"id":0,"v":"z"}`))
			return []string{a}
		},
		"an update of a deleted row is sent again": func(r *mirrorRig) []string {
			r.change("c", b)
			r.change("c", a)
			update := r.event("u", `{"id":1,"v":`+unavailable+`}`)
			deletion := r.event("d", `{"id":1}`)
			r.produce(update, deletion)
			r.drain()
			r.produce(again(update), again(deletion))
			return []string{b}
		},
		"a new table reads a compacted topic": func(r *mirrorRig) []string {
			r.compact("0")
			r.produce(r.event("c", a), r.event("c", b), r.event("u", a), r.event("u", a))
			return []string{a, b, r.compactNow()}
		},
		"compaction has replaced the delete of a changed key": func(r *mirrorRig) []string {
			r.compact("86400000")
			r.change("c", a)
			r.drain()
			r.produce(r.moveRow(1, b))
			r.change("c", null)
			return []string{null, b, r.compactNow()}
		},
		"the sink was away, and nothing was compacted": func(r *mirrorRig) []string {
			r.compact("0")
			r.change("c", a)
			r.drain()
			r.change("c", b)
			return []string{a, b}
		},
		"the tombstones are still there": func(r *mirrorRig) []string {
			r.compact("86400000")
			r.change("c", a)
			r.drain()
			r.produce(r.event("d", `{"id":1}`), &kgo.Record{Key: []byte(`{"id":1}`)}, r.event("c", b))
			return []string{b, r.compactNow()}
		},
		"plain JSON with __deleted has another message key": func(r *mirrorRig) []string {
			r.Format = kafka.JSON
			r.produce(&kgo.Record{Key: []byte(`{"user":7}`), Value: []byte(`{"id":1,"v":"a","__deleted":false}`)})
			return []string{a}
		},
		"an outbox sends plain JSON": func(r *mirrorRig) []string {
			r.Format = kafka.JSON
			headers := append(debeziumHeaders(), kgo.RecordHeader{Key: "id", Value: []byte("7")})
			r.produce(&kgo.Record{Value: []byte(a), Headers: headers})
			return []string{a}
		},
		"MongoDB has a date": func(r *mirrorRig) []string {
			r.declare(field("v", "string"), field("at", "int64", `"name":"org.apache.kafka.connect.data.Timestamp"`))
			m := r.unwrapped(`{"id":1,"v":"a","at":5}`)
			m.Headers[0].Value = []byte("mongodb")
			r.produce(m)
			return []string{a}
		},
		"an unwrapped event sets an array to NULL": func(r *mirrorRig) []string {
			r.declare(floats)
			r.produce(r.unwrapped(`{"id":1,"v":[0.5]}`), r.unwrapped(null))
			return []string{null}
		},
		"an unwrapped update of a deleted row is sent again": func(r *mirrorRig) []string {
			r.BatchBytes = 1
			update := r.unwrapped(`{"id":1,"v":` + unavailable + `}`)
			deletion := r.unwrapped(`{"id":1,"__deleted":true}`)
			r.produce(r.unwrapped(a), r.unwrapped(b), update, deletion, again(update), again(deletion))
			return []string{b}
		},
		"a later update has the missing value": func(r *mirrorRig) []string {
			r.change("c", b)
			r.drain()
			r.produce(r.event("u", `{"id":1,"v":`+unavailable+`}`), r.event("u", a))
			return []string{a, b}
		},
		"the partitions of a source table share a topic": func(r *mirrorRig) []string {
			rows := r.snapshot(a, b)
			r.produce(rows[0], edited(rows[1], "orders", "orders_2"))
			r.change("d", `{"id":1}`)
			r.name = "orders_2"
			insert := r.event("c", null)
			insert.Key = []byte(`{"id":1,"__dbz__physicalTableIdentifier":"orders_2"}`)
			r.produce(insert, again(insert))
			r.produce(r.snapshot(null, b)...)
			return []string{null, b}
		},
		"a shared table gets a later snapshot": func(r *mirrorRig) []string {
			r.PruneBySnapshot = true
			r.produce(r.snapshot(a, b)...)
			r.drain()
			other := []deltaskip.Action{&deltaskip.Txn{AppID: "other-topic", Version: 1}}
			must(open(r.t, r.table).AppendWith(r.t.Context(), deltaskip.AppendOptions{Actions: other}))
			r.produce(r.snapshot(b, a)...)
			return []string{a, b}
		},
		"a table without positions gets a later snapshot": func(r *mirrorRig) []string {
			r.NewFields = kafka.Refuse
			d := deltaskip.Definition{}
			must(deltaskip.Create(r.t.Context(), r.table, columns("id int, v string"), d, deltaskip.Options{})).Close()
			r.produce(r.snapshot(a, b)...)
			r.produce(r.snapshot(b, a)...)
			return []string{a, b}
		},
		"a message lacks its partition field": func(r *mirrorRig) []string {
			r.Format = kafka.JSON
			d := deltaskip.Definition{PartitionBy: []string{"v"}}
			must(deltaskip.Create(r.t.Context(), r.table, columns("id int, v string"), d, deltaskip.Options{})).Close()
			r.send(`{"id":1}`)
			return []string{null}
		},
	} {
		inBothFormats(t, name, func(t *testing.T, r *mirrorRig) {
			rows := send(r)
			r.drain()
			expect(t, rowsOf(t, r.table, "id", "v"), rows...)
		})
	}
}

// The sink can't doubt the snapshot until a change shows the setting, and that change has no default itself.
func TestReplacedNullsOfAnEarlierSnapshot(t *testing.T) {
	r := newMirror(t, 1)
	messages, _ := readCapture("null-becomes-default")
	r.produce(messages[0])
	r.drain()
	r.produce(edited(messages[1], `"at":"1970`, `"at":"2026`))
	r.stopsAt("replaced-nulls", "replace.null.with.default=false")
	expect(t, rowsOf(t, r.table, "status"), `{"status":"new"}`)
	r.accept("replaced-nulls")
	expect(t, rowsOf(t, r.table, "status"), `{"status":"x"}`)
}

// A log of changes would show a message that is applied twice.
func TestEachMessageIsAppliedOnceAfterAStop(t *testing.T) {
	r := newMirror(t, 3)
	r.Keys = nil
	for id := range 12 {
		r.partition = int32(id % 3)
		r.change("c", fmt.Sprintf(`{"id":%d}`, id))
		if id == 4 {
			r.produce(&kgo.Record{Partition: 1, Value: []byte(`{"op":"c","after":{"id":12}}`)})
		}
	}
	for _, s := range []*running{r.start(), r.start()} { // the second member takes over from the first
		s.fails(kafka.ErrLoss, "no-schemas")
	}
	r.accept("no-schemas")
	expect(t, rowsOf(t, r.table, "id"), ids(0, 13)...)
}

func TestPruningEndsTheStopAtASnapshot(t *testing.T) {
	for _, partitions := range []int32{1, 2} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			r := newMirror(t, partitions)
			r.change("c", `{"id":1}`)
			r.produce(r.snapshot(ids(2, 5)...)...)
			r.stopsAt("stale-rows", "Set --prune-by-snapshot")
			r.PruneBySnapshot = true
			r.change("c", `{"id":5}`)
			s := r.start()
			r.catchUp(s)
			eventually(t, "the stale row is gone", func() bool { return r.log.has("deleted the stale rows") })
			s.stop()
			r.equals(ids(2, 6))
		})
	}
}

// A filtered snapshot lacks rows that are right.
func TestAcceptedSnapshotIsNotPrunedLater(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1}`)
	r.produce(r.snapshot(ids(2, 4)...)...)
	r.accept("stale-rows")
	r.PruneBySnapshot = true
	r.change("c", `{"id":4}`)
	r.drain()
	r.equals(ids(1, 5))
}

// The last row of a snapshot has a partition of its own, so it may arrive before or after the others.
func TestHarmlessSnapshotInSeveralPartitions(t *testing.T) {
	r := newMirror(t, 2)
	s := r.start()
	snapshot := func() (others []*kgo.Record, last *kgo.Record) {
		rows := r.snapshot(ids(0, 4)...)
		for _, m := range rows[:3] {
			m.Partition = 1
		}
		return rows[:3], rows[3]
	}
	isChecked := func() bool {
		_, text := r.notes()
		return s.ended() || len(text) > 0 && !bytes.Contains(text, []byte("unchecked"))
	}
	for range 2 {
		others, last := snapshot()
		r.produce(others...)
		r.catchUp(s)
		r.produce(last)
		r.catchUp(s)
		eventually(t, "the snapshot is checked", isChecked)
	}

	// An open transaction holds the other rows back.
	others, last := snapshot()
	producer := r.newProducer(kgo.TransactionalID("connector"), kgo.TransactionTimeout(10*time.Minute))
	check(producer.BeginTransaction())
	check(producer.ProduceSync(t.Context(), others...).FirstErr())
	r.produce(last)
	eventually(t, "the table has the last row", func() bool {
		return s.ended() || hasOffsets(r.table, r.AppID, map[int32]kadm.ListedOffset{0: {Offset: last.Offset + 1}})
	})
	check(producer.EndTransaction(t.Context(), kgo.TryCommit))
	r.catchUp(s)
	eventually(t, "the snapshot is checked", isChecked)
	s.stop()
	r.equals(ids(0, 4))
}

// The first rows of the snapshot have no positions, so they look like stale rows.
func TestPositionsBeginInTheMiddleOfASnapshot(t *testing.T) {
	for _, partitions := range []int32{1, 2} {
		for _, prunes := range []bool{false, true} {
			t.Run(fmt.Sprintf("partitions=%d/prunes=%t", partitions, prunes), func(t *testing.T) {
				r := newMirror(t, partitions)
				r.NewFields = kafka.Refuse
				r.create(nil)
				r.declare(field("v", "int32"))
				rows := r.snapshot(ids(0, 4)...)
				for id, m := range rows {
					m.Partition = partitionOf(id) % partitions
				}
				r.produce(rows[:2]...)
				r.drain()
				r.SourceColumns = true
				r.PruneBySnapshot = prunes
				r.produce(rows[2:]...)
				r.partition = rows[3].Partition
				r.change("u", `{"id":3}`) // the commit of this change follows the pruning
				r.drain()
				r.equals(ids(0, 4))
			})
		}
	}
}

// A row of the snapshot has overtaken its first row, and has no position.
func TestPositionsBeginBeforeTheFirstRowOfASnapshot(t *testing.T) {
	r := newMirror(t, 2)
	r.NewFields = kafka.Refuse
	r.create(nil)
	r.declare(field("v", "int32"))
	early := 1
	for partitionOf(early) == partitionOf(0) {
		early++
	}
	rows := r.snapshot(ids(0, early+2)...)
	for id, m := range rows {
		m.Partition = partitionOf(id)
	}
	r.produce(rows[early])
	r.drain()
	r.PruneBySnapshot = true
	r.produce(slices.Delete(rows, early, early+1)...)
	r.drain()
	r.partition = partitionOf(0)
	r.change("u", `{"id":0}`) // the commit of this change follows the pruning
	r.drain()
	r.equals(ids(0, early+2))
	r.warned("take another one")
}

// The row that the sink has missed looks stale, although the source has it.
func TestSnapshotWithoutItsFirstRow(t *testing.T) {
	for _, partitions := range []int32{1, 2} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			r := newMirror(t, partitions)
			r.change("c", `{"id":1}`)
			r.produce(r.snapshot(ids(1, 4)...)[1:]...)
			s := r.start()
			eventually(t, "the sink warns", func() bool { return s.ended() || r.log.has("missed the beginning") })
			r.catchUp(s)
			s.stop()
			r.equals(ids(1, 4))
		})
	}
}

// With REPLICA IDENTITY FULL, the delete of a changed key shows that the NULL of its insert is real.
func TestOldRowOfAChangedKeyInAnotherPartition(t *testing.T) {
	const old, moved = `{"id":1,"v":[0.5]}`, `{"id":2,"v":null}`
	r := newMirror(t, 2)
	r.declare(floats)
	r.change("c", old)
	r.drain()
	deletion, insert := r.moveRow(1, moved)
	insert.Partition = 1
	r.produce(insert)
	r.partition = 1
	for range 10 { // more messages wait behind the insert than the sink holds, so it gives up at once
		m := r.event("d", `{"id":3}`)
		m.Value = append(m.Value, strings.Repeat(" ", 900_000)...)
		r.produce(m)
	}
	r.start().fails(kafka.ErrLoss, "erased-values")
	r.produce(edited(deletion, `"before":{"id":1}`, `"before":`+old))
	r.drain()
	r.equals([]string{moved})
}

// The connector writes to its partitions in parallel, so the insert may reach the brokers before the delete.
func TestInsertOfAChangedKeyWaitsForItsOldRow(t *testing.T) {
	const old, moved = `{"id":1,"v":[0.5]}`, `{"id":2,"v":null}`
	r := newMirror(t, 2)
	r.declare(floats)
	r.change("c", old)
	r.drain()
	before := r.event("c", `{"id":3}`)
	beside := r.event("c", `{"id":4}`)
	deletion, insert := r.moveRow(1, moved)
	before.Partition = 1
	insert.Partition = 1
	r.produce(before, insert)

	r.Interval = time.Hour // the insert never gives up
	r.BatchBytes = 1
	s := r.start()
	eventually(t, "the sink has fetched the insert", func() bool { return len(rowsOf(t, r.table)) == 2 })
	r.produce(beside)
	eventually(t, "the sink has gone on", func() bool { return s.ended() || len(rowsOf(t, r.table)) == 3 })
	r.produce(edited(deletion, `"before":{"id":1}`, `"before":`+old))
	r.catchUp(s)
	s.stop()
	r.equals([]string{moved, `{"id":3,"v":null}`, `{"id":4,"v":null}`})
}

func TestReplayEndsTheStopAtAMissingValue(t *testing.T) {
	r := newMirror(t, 1)
	r.NewFields, r.DeadLetters = kafka.Refuse, r.letters
	r.change("c", `{"id":9,"v":"a"}`)
	r.declare(field("v", "string"), field("n", "int32"))
	r.change("c", `{"id":1,"v":"large","n":1}`)
	r.change("u", `{"id":1,"v":`+unavailable+`,"n":null}`)
	r.stopsAt("missing-values", "--replay-dead-letters")
	r.NewFields, r.ReplayDeadLetters = kafka.Add, true
	r.drain()
	r.equals([]string{`{"id":1,"v":"large"}`, `{"id":9,"v":"a"}`})
}

func TestReplayStopsBeforeALoss(t *testing.T) {
	for loss, partition := range map[string]int32{"missing-values": 0, "stale-values": 1} {
		t.Run(loss, func(t *testing.T) {
			r := newMirror(t, 2)
			r.NewFields, r.DeadLetters = kafka.Refuse, r.letters
			r.change("c", `{"id":1,"v":"a"}`)
			r.declare(field("v", "string"), field("n", "int32"))
			if partition == 0 {
				r.change("u", `{"id":2,"v":`+unavailable+`,"n":1}`)
			} else {
				r.change("u", `{"id":1,"v":"large","n":1}`)
			}
			r.drain()
			r.partition = partition
			r.change("u", `{"id":1,"v":`+unavailable+`}`)
			r.drain()

			r.NewFields, r.ReplayDeadLetters = kafka.Add, true
			r.stopsAt(loss, "REPLICA IDENTITY FULL")
			expect(t, rowsOf(t, r.table, "id", "v"), `{"id":1,"v":"a"}`)
			r.change("c", `{"id":3}`)
			r.accept(loss)
		})
	}
}

// More messages wait behind the insert than the sink holds, so it gives up at once.
func TestMovedRowWithoutItsDeleteStops(t *testing.T) {
	r := newMirror(t, 2)
	r.change("c", `{"id":1,"v":"old"}`)
	r.drain()
	update := r.event("u", `{"id":1,"v":"new"}`)
	deletion, insert := r.move(1, 2)
	r.partition = 1
	insert.Partition = 1
	r.produce(insert)
	for range 10 {
		r.change("u", fmt.Sprintf(`{"id":3,"v":"%s"}`, strings.Repeat("x", 900_000)))
	}
	r.stopsAt("stale-values", "If another instance lags")
	r.produce(update, deletion, r.event("d", `{"id":3}`))
	r.drain()
	r.equals([]string{`{"id":2,"v":"new"}`})
}

func TestMovedKeysWithoutPositionsStop(t *testing.T) {
	r := newMirror(t, 2)
	r.NewFields = kafka.Refuse
	must(deltaskip.Create(t.Context(), r.table, columns("id int, v string"), deltaskip.Definition{},
		deltaskip.Options{})).Close()
	r.partition = 1 - partitionOf(1)
	r.change("c", `{"id":1,"v":"old"}`)
	r.stopsAt("unordered-events", "--source-columns")
	r.partition = partitionOf(1)
	r.change("u", `{"id":1,"v":"new"}`)
	r.SourceColumns = true
	r.drain()
	r.equals([]string{`{"id":1,"v":"new"}`})
}

func TestLateEventAfterTooManyDeletesStops(t *testing.T) {
	r := newMirror(t, 2)
	r.partition = 1 - partitionOf(1)
	late := r.event("c", `{"id":1}`)
	for _, id := range []int{2, 3, 4} {
		r.partition = partitionOf(id)
		r.change("c", fmt.Sprintf(`{"id":%d}`, id))
		r.change("d", fmt.Sprintf(`{"id":%d}`, id))
	}
	r.drain()
	r.produce(late)
	r.stopsAt("late-events", "--prune-by-snapshot", (*kafka.Sink).RecallOneDelete)
	expect(t, rowsOf(t, r.table))
	r.accept("late-events", (*kafka.Sink).RecallOneDelete)
	r.equals(ids(1, 2))
}

func TestLossStopsOnlyItsTable(t *testing.T) {
	r := newFleetRig(t, "shop.good", "shop.bad")
	r.Format = kafka.Debezium
	r.send("shop.bad", `{"op":"c","after":{"id":1}}`)
	s := r.start()
	s.shows(`stopped{topic="shop.bad"} 1`)
	fields := envelopeFields("[" + field("id", "int64") + "]")
	r.send("shop.good", string(withSchema(fields, []byte(`{"op":"c","after":{"id":2}}`))))
	eventually(t, "the other table has its row", func() bool { return s.Messages("written") == 1 })
	expect(t, rowsOf(t, r.tableOf("shop.bad")))
	expect(t, rowsOf(t, r.tableOf("shop.good"), "id"), `{"id":2}`)
}

func TestUnknownLossIsRefused(t *testing.T) {
	r := newRig(t, 1)
	r.AcceptLoss = []string{"stale-rows", "all"}
	if _, err := kafka.New(r.Config); err == nil || !strings.Contains(err.Error(), `no name "all": choose from`) {
		t.Error(err)
	}
}
