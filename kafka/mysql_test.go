package kafka_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka"
)

// Invariant 7. Each capture is read at once, and with a restart after each message.
func TestCapturedEventsOfMySQL(t *testing.T) {
	const wrongValue = `drifted from its source: the column "n" has a wrong value`
	for _, c := range []struct {
		file    string
		warning string // what the sink has to say if the events can't show the database's rows
	}{
		{file: "binlog-lost"},
		{file: "binlog-reset"},
		{file: "boolean-after-snapshot"},
		{file: "column-added-sent-again"},
		{file: "decimal-key-becomes-text"},
		{file: "integers"},
		{file: "key-widened"},
		{file: "placeholder-as-value"},
		{file: "shadow-table"},
		{file: "truncate"},
		{file: "truncate-sent-again"},
		{file: "types"},
		{file: "bits-longer", warning: `the parameter "length"`},
		{file: "columns-swapped", warning: `"v" has another place`},
		{file: "default-in-time-zone", warning: "don't show what the old rows have"},
		{file: "default-current-timestamp", warning: wrongValue},
		{file: "default-of-text", warning: wrongValue},
		{file: "default-with-quote", warning: wrongValue},
		{file: "table-swapped", warning: `a row is missing; the column "v" has a wrong value`},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(c.file, "/restarts=", restarts), func(t *testing.T) {
				r, messages, rows := replayMySQL(t, c.file)
				for _, m := range messages {
					r.produce(m)
					if restarts {
						r.drain()
					}
				}
				if !restarts {
					r.drain()
				}
				if c.warning != "" {
					r.warned(c.warning)
					return
				}
				r.equals(rows)
				if r.log.has(drifted) || r.log.has("--drop-column") {
					t.Errorf("the sink has warned: %q", r.log.warnings())
				}
			})
		}
	}
}

func replayMySQL(t *testing.T, file string) (r *mirrorRig, messages []*kgo.Record, rows []string) {
	messages, rows = readCapture("mysql-" + file)
	r = newMirror(t, partitionsOf(messages))
	r.Keys, r.KeyFromMessage, r.PruneBySnapshot = nil, true, true
	return r, messages, rows
}

func TestTruncateThatHasWaited(t *testing.T) {
	for _, order := range [][]int32{{0, 1, 2}, {1, 0, 2}, {2, 1, 0}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			r, messages, rows := replayMySQL(t, "truncate-waits")
			for _, partition := range order {
				isOther := func(m *kgo.Record) bool { return m.Partition != partition }
				r.produce(slices.DeleteFunc(slices.Clone(messages), isOther)...)
				r.drain()
			}
			r.equals(rows)
			if r.log.has("no exact positions") {
				t.Error("the sink is in doubt")
			}
		})
	}
}

func TestLostKeyStopsTheTable(t *testing.T) {
	r, messages, _ := replayMySQL(t, "primary-key-dropped")
	r.DeadLetters = r.letters
	r.produce(messages...)
	for range 2 {
		r.start().fails(kafka.ErrMisfit, "no primary key any more")
	}
	r.equals([]string{`{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`})
}

func TestChangedKeysShareACommit(t *testing.T) {
	expectFewVersions := func(r *mirrorRig) {
		r.Interval = time.Second
		r.drain()
		if version := open(r.t, r.table).Head().Version; version >= 30 {
			r.t.Errorf("thirty changes of keys took %d versions", version)
		}
		r.warned()
	}
	t.Run("MySQL", func(t *testing.T) {
		r, messages, rows := replayMySQL(t, "key-changes")
		r.produce(messages...)
		expectFewVersions(r)
		r.equals(rows)
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		r := newMirror(t, 1)
		var messages []*kgo.Record
		for id, moved := range ids(100, 130) {
			first := r.event("c", fmt.Sprintf(`{"id":%d}`, id))
			deletion, insert := r.moveRow(id, moved)
			messages = append(messages, first, deletion, insert)
		}
		r.produce(messages...)
		expectFewVersions(r)
		r.equals(ids(100, 130))
	})
}

// binlog returns the next change as MySQL's connector sends it. A row that it lacks is empty.
func (r *mirrorRig) binlog(op, before, after string) *kgo.Record {
	r.lsn += 10
	r.time += 2e6
	return r.mysqlMessage(op, before, after, "null")
}

func (r *mirrorRig) mysqlSnapshot(first, last string) []*kgo.Record {
	r.lsn += 10
	r.time += 2e6
	return []*kgo.Record{r.mysqlMessage("r", "", first, `"first"`), r.mysqlMessage("r", "", last, `"last"`)}
}

func (r *mirrorRig) mysqlMessage(op, before, after, snapshot string) *kgo.Record {
	r.sent = max(r.sent, r.time) + 1
	value := fmt.Appendf(nil, `{"op":%q,"before":%s,"after":%s,"ts_us":%d,"source":{"connector":"mysql",`+
		`"table":"orders","snapshot":%s,"ts_us":%d,"file":"binlog.000001","pos":%d}}`,
		op, cmp.Or(before, "null"), cmp.Or(after, "null"), r.sent, snapshot, r.time, r.lsn)
	m := &kgo.Record{Partition: r.partition, Value: withSchema(envelopeFields(r.fields), value)}
	if id := gjson.Get(cmp.Or(after, before), "id"); id.Exists() {
		m.Key = fmt.Appendf(nil, `{"id":%s}`, id.Raw)
	}
	return m
}

func enumField(kind, allowed string, more ...string) string {
	return field("v", "string", append(more, meaning("data."+kind), `"parameters":{"allowed":"`+allowed+`"}`)...)
}

func TestChangesOfFieldsAreToldUnlessHarmless(t *testing.T) {
	for _, c := range []struct{ name, from, to, warning string }{
		{"an enum gains a value", enumField("Enum", "a,c"), enumField("Enum", "a,b,c"), ""},
		{"an enum loses one", enumField("Enum", "a,b"), enumField("Enum", "a,B"), "allowed"},
		{"an enum becomes text", enumField("Enum", "a"), field("v", "string"), ""},
		{"a number becomes an enum", field("v", "int32"), enumField("Enum", "a"), "Enum"},
		{"a set is reordered", enumField("EnumSet", "a,b"), enumField("EnumSet", "b,a"), "allowed"},
		{"JSON becomes text", field("v", "string", meaning("data.Json")), field("v", "string"), "string"},
		{"NOT NULL", field("v", "int32"), field("v", "int32", required), "NULL"},
		{"NULL", field("v", "int32", required), field("v", "int32"), ""},
		{"another default", field("v", "int32", `"default":1`), field("v", "int32", `"default":2`), ""},
		{"a narrower number", field("v", "int32"), field("v", "int16"), "smallint"},
		{"a large decimal is rounded", decimalField("v", 65, 30), decimalField("v", 65, 2), "scale"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newMirror(t, 1)
			for id, declared := range []string{c.from, c.to} {
				r.declare(declared)
				r.produce(r.binlog("c", "", fmt.Sprintf(`{"id":%d}`, id)))
				r.drain()
			}
			r.warned(strings.Fields(c.warning)...)
		})
	}
}

func TestOldRowsGetOnlyCertainDefaults(t *testing.T) {
	r := newMirror(t, 1)
	r.declare()
	r.produce(r.binlog("c", "", `{"id":1}`))
	r.declare(enumField("Enum", "a,b", required, `"default":"B"`),
		field("plain", "string", required, `"default":"a b"`),
		field("escaped", "string", required, `"default":"a\\nb"`),
		field("padded", "bytes", required, `"default":"YQ=="`),
		field("computed", "int32"))
	r.produce(r.binlog("c", "", `{"id":2,"computed":4}`))
	r.drain()
	r.equals([]string{`{"id":1,"v":null,"plain":"a b","escaped":null,"padded":null}`, `{"id":2}`})
	r.warned(`"v"`, `"escaped"`, `"padded"`, `"computed"`)
}

func TestBooleansAndNumbersShareAColumn(t *testing.T) {
	for newFields, want := range map[string]string{kafka.Add: "1", kafka.Refuse: "true"} {
		t.Run(newFields, func(t *testing.T) {
			r := newMirror(t, 1)
			r.NewFields = newFields
			values := map[string]string{"boolean": "true", "int8": "1"}
			for id, kind := range []string{"boolean", "int8", "boolean"} {
				r.declare(field("v", kind))
				r.produce(r.binlog("c", "", fmt.Sprintf(`{"id":%d,"v":%s}`, id, values[kind])))
			}
			r.drain()
			r.equals(slices.Repeat([]string{`{"v":` + want + `}`}, 3))
		})
	}
}

func TestLateDeleteHasTheOldTypeOfTheKey(t *testing.T) {
	r := newMirror(t, 2)
	r.declare()
	r.produce(r.binlog("c", "", `{"id":1}`))
	late := r.binlog("d", `{"id":1}`, "")
	r.drain()
	r.partition = 1
	r.fields = "[" + field("id", "string", required) + "]"
	r.produce(r.binlog("c", "", `{"id":"x"}`))
	r.drain()
	r.produce(late, &kgo.Record{Key: late.Key})
	r.drain()
	r.equals([]string{`{"id":"x"}`})
}

func TestNewLogAfterATruncate(t *testing.T) {
	r := newMirror(t, 1)
	r.produce(r.binlog("c", "", `{"id":1}`), r.binlog("t", "", ""))
	r.lsn = 4
	r.produce(r.binlog("c", "", `{"id":2}`))
	r.drain()
	r.equals(ids(2, 3))
}

func TestInsertIsSentAgainWithTheOldTypeOfTheKey(t *testing.T) {
	r := newMirror(t, 1)
	r.declare()
	insert := r.binlog("c", "", `{"id":1}`)
	r.fields = "[" + field("id", "string", required) + "]"
	r.time -= 2e6 // in the same second
	deletion := r.binlog("d", `{"id":"1"}`, "")
	last := r.binlog("c", "", `{"id":"x"}`)
	r.produce(insert, deletion, last)
	s := r.start()
	r.catchUp(s)
	r.produce(again(insert), again(deletion), again(last))
	r.catchUp(s)
	r.equals([]string{`{"id":"x"}`})
}

func TestLateInsertHasTheOldTypeOfTheKey(t *testing.T) {
	r := newMirror(t, 2)
	r.produce(r.typedKey("int32", "c", "", `{"id":2}`))
	late := r.typedKey("int32", "c", "", `{"id":1}`)
	deletion := r.typedKey("string", "d", `{"id":"1"}`, "")
	deletion.Partition = 1 - late.Partition
	r.produce(deletion)
	r.drain()
	r.produce(late)
	r.drain()
	r.warned(`the type of the key column "id"`)
}

func TestSmallDecimalKeysBecomeText(t *testing.T) {
	r := newMirror(t, 1)
	r.fields = "[" + decimalField("id", 20, 8, required) + "]"
	r.produce(r.binlog("c", "", `{"id":"AA=="}`), r.binlog("c", "", `{"id":"AQ=="}`))
	r.fields = "[" + decimalField("id", 65, 9, required) + "]"
	r.produce(r.binlog("d", `{"id":"AA=="}`, ""))
	r.drain()
	r.equals([]string{`{"id":"0.000000010"}`})
}

// The delete is in the same second as the snapshot, so it isn't checked.
func TestDeleteShowsAnUndeclaredDefault(t *testing.T) {
	r := newMirror(t, 1)
	r.declare()
	r.produce(r.mysqlSnapshot(`{"id":1}`, `{"id":2}`)...)
	r.declare(field("v", "string"))
	r.time -= 2e6
	r.produce(r.binlog("d", `{"id":1,"v":"none"}`, ""))
	r.drain()
	r.warned("don't show what the old rows have")
}

func TestCapturedChangesOfMySQLAreSentAgain(t *testing.T) {
	for _, file := range []string{"decimal-key-becomes-text", "key-widened", "shadow-table", "truncate-waits"} {
		t.Run(file, func(t *testing.T) {
			r, messages, rows := replayMySQL(t, file)
			r.produce(messages...)
			s := r.start()
			r.catchUp(s)
			for _, m := range messages {
				if gjson.GetBytes(m.Value, "payload.op").Str != "r" {
					r.produce(again(m))
				}
			}
			r.catchUp(s)
			r.equals(rows)
			if r.log.has(drifted) {
				t.Error(r.log.warnings())
			}
		})
	}
}

// The repeated insert has the old key, which two rows share by now.
func TestInsertIsSentAgainWithFewerKeyColumns(t *testing.T) {
	r := newMirror(t, 1)
	r.Keys, r.KeyFromMessage = nil, true
	rows := []string{`{"id":1,"v":"a"}`, `{"id":1,"v":"b"}`, `{"id":2,"v":"a"}`}
	messages := []*kgo.Record{r.binlog("c", "", rows[0])}
	for _, row := range rows[1:] {
		m := r.binlog("c", "", row)
		m.Key = []byte(row)
		messages = append(messages, m)
	}
	for range 2 {
		for _, m := range messages {
			r.produce(again(m))
		}
		r.drain()
	}
	r.equals(rows)
}
