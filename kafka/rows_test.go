package kafka_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/kafka"
	"github.com/deltaskip/deltaskip/kafka/internal/feed"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCreatesTableWithKafkaColumnsAndDate(t *testing.T) {
	r := newRig(t, 2)
	r.KafkaColumns, r.DateFrom, r.EpochUnit = true, "meta.at", time.Millisecond
	r.Schema = columns("id bigint, meta struct<at: timestamp>")
	at := time.UnixMilli(1_700_000_000_123)
	r.produce(
		&kgo.Record{Partition: 1, Timestamp: at, Value: []byte(`{"id":1,"meta":{"at":"2026-01-31T23:30:00-02:00"}}`)},
		&kgo.Record{Partition: 1, Timestamp: at, Value: []byte("{\n}\n")},
		&kgo.Record{Timestamp: at, Value: []byte(`{"id":2,"meta":{"at":86400000}}`)},
	)
	r.drain()
	expect(t, rowsOf(t, r.table, "id", "kafka_partition", "kafka_offset", "date"),
		`{"id":1,"kafka_partition":1,"kafka_offset":0,"date":"2026-02-01"}`,
		`{"id":null,"kafka_partition":1,"kafka_offset":1,"date":null}`,
		`{"id":2,"kafka_partition":0,"kafka_offset":0,"date":"1970-01-02"}`)
	table := open(t, r.table)
	if n := must(table.Count(t.Context(), deltaskip.Where("kafka_timestamp = ?", at))); n != 3 {
		t.Errorf("%d rows have the time of their message", n)
	}
	m := table.Head().Metadata
	if !slices.Equal(m.PartitionColumns, []string{"date"}) || m.Enabled("delta.enableDeletionVectors") ||
		!m.Enabled("deltaskip.sharedVersions") || !m.Enabled("delta.autoOptimize.autoCompact") {
		t.Errorf("the table is %+v", m)
	}
}

func TestNewFields(t *testing.T) {
	for choice, want := range map[string][]string{
		kafka.Add:    {`{"id":1,"s":null}`, `{"id":2,"s":{"n":5}}`},
		kafka.Ignore: {`{"id":1}`, `{"id":2}`, `{"id":3}`},
		kafka.Refuse: {`{"id":1}`},
	} {
		for _, keys := range [][]string{nil, {"id"}} {
			t.Run(fmt.Sprint(choice, keys), func(t *testing.T) {
				r := newRig(t, 1)
				r.NewFields, r.Keys, r.DeadLetters = choice, keys, r.letters
				r.send(`{"id":1}`)
				r.drain()
				r.send(`{"id":2,"s":{"n":5}}`, `{"id":3,"no name":1}`)
				r.drain()
				expect(t, rowsOf(t, r.table), want...)
				if dead := lettersOf(t, r.letters); len(dead)+len(want) != 3 {
					t.Errorf("the dead letters are %+v", dead)
				}
			})
		}
	}
}

// The first messages give such a field no type, and so no column.
func TestNullNeedsNoColumn(t *testing.T) {
	r := newRig(t, 1)
	r.send(`{"id":1,"note":null}`)
	r.drain()
	r.send(`{"id":2,"note":"x"}`)
	r.start().fails(kafka.ErrMisfit, "offset 1 of partition 0: column note")
	expect(t, rowsOf(t, r.table), `{"id":1}`)
}

func TestUnchangedValueOfAColumnThatIsNewInTheBatch(t *testing.T) {
	r := newRig(t, 1)
	r.Format, r.Keys, r.NewFields, r.Schema = kafka.Debezium, []string{"id"}, kafka.Add, columns("id bigint, n int")
	r.AcceptLoss = []string{"no-schemas"}
	r.send(`{"op":"c","after":{"id":1,"n":1,"note":"long"}}`,
		`{"op":"u","after":{"id":1,"n":2,"note":"__debezium_unavailable_value"}}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"n":2,"note":"long"}`)
}

// The table keeps its own types unless they are too narrow, and gets the declared types and names for what is new.
func TestDeclaredFieldsBecomeColumns(t *testing.T) {
	r := newRig(t, 1)
	r.NewFields, r.DeadLetters, r.KafkaColumns = kafka.Add, r.letters, true
	table := must(deltaskip.Create(t.Context(), r.table, columns("day string, s struct<a: int>, n int not null"),
		deltaskip.Definition{}, deltaskip.Options{}))
	defer table.Close()
	message := func(name string) string {
		const date = `"type":"int32","name":"io.debezium.time.Date"`
		return `{"schema":{"type":"struct","fields":[{"field":"day",` + date + `},{"field":"n","type":"int64"},` +
			`{"field":"s","type":"struct","fields":[{"field":"` + name + `",` + date + `}]}]},` +
			`"payload":{"day":1,"n":1,"s":{"` + name + `":2}}}`
	}
	r.send(message("no name"), message("b"))
	r.drain()
	want := "day string, s struct<a:int,`no name`:date,b:date>, n bigint, kafka_partition int, " +
		"kafka_offset bigint, kafka_timestamp timestamp"
	if got := typesOf(t, r.table); got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
	expect(t, rowsOf(t, r.table, "day", "s"),
		`{"day":"1970-01-02","s":{"a":null,"no name":"1970-01-03","b":null}}`,
		`{"day":"1970-01-02","s":{"a":null,"no name":null,"b":"1970-01-03"}}`)
}

func TestDatesOfNumbers(t *testing.T) {
	r := newRig(t, 1)
	r.DateFrom, r.EpochUnit, r.DeadLetters, r.Schema = "@t", time.Second, r.letters, columns("`@t` double")
	r.send(`{"@t":-0.5}`, `{"@t":86399.5}`, `{"@t":1700000000000}`, `{"@t":1e30}`, `{"@t":0,"date":"2026-01-01"}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "date"), `{"date":"1969-12-31"}`, `{"date":"1970-01-01"}`)
	expect(t, rowsOf(t, r.letters, "offset"), `{"offset":2}`, `{"offset":3}`, `{"offset":4}`)
}

func TestDeadLetterHasTimeAndHeaders(t *testing.T) {
	r := newRig(t, 1)
	r.DeadLetters, r.Schema = r.letters, columns("id bigint")
	r.produce(&kgo.Record{Value: []byte{}, Timestamp: time.UnixMilli(1), Headers: []kgo.RecordHeader{
		{Key: "a", Value: []byte{0xff}}, {Key: "a"}}})
	r.drain()
	expect(t, rowsOf(t, r.letters), `{"topic":"orders","partition":0,"offset":0,`+
		`"timestamp":"1970-01-01T00:00:00.001Z","key":null,"value":"",`+
		`"headers":[{"key":"a","value":"/w=="},{"key":"a","value":null}],"reason":"the message is empty"}`)
}

// A producer has sent microseconds for milliseconds, and the client multiplies them like this.
func TestTimeThatOverflowsIsNull(t *testing.T) {
	millis := int64(1798252800123456)
	if at := kafka.TimeOf(&kgo.Record{Timestamp: time.Unix(0, millis*1e6)}); at != nil {
		t.Errorf("the time is %v", at)
	}
}

func TestTextIsNotTakenForBytes(t *testing.T) {
	r := newRig(t, 1)
	r.DeadLetters, r.Schema = r.letters, columns("b binary, s string")
	for _, field := range [][2]any{{"b", "bytes"}, {"b", "string"}, {"s", "bytes"}} {
		r.send(fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":%q,"type":%q}]},"payload":{%[1]q:"test"}}`,
			field[:]...))
	}
	r.drain()
	expect(t, rowsOf(t, r.letters, "offset"), `{"offset":1}`, `{"offset":2}`)
}

func TestUpsertIntoAppendOnlyTableEndsTheSink(t *testing.T) {
	r := newRig(t, 1)
	r.Properties = map[string]string{"delta.appendOnly": "true"}
	r.send(`{"id":1}`)
	r.drain()
	r.Keys = []string{"id"}
	r.send(`{"id":1}`)
	r.start().fails(nil, "the table rejects the messages")
}

// All files are a month old. Two of them are in no version, and one of these isn't the table's.
func TestCleanUpDeletesUnusedFiles(t *testing.T) {
	r, dir := newRig(t, 1), t.TempDir()
	store := must(logstore.CreateLocal(dir))
	t.Cleanup(func() { store.Close() })
	r.Table = store
	r.Properties = map[string]string{"deltaskip.kafka.vacuum": "true"}
	s := r.start()
	s.shows(`messages_total{outcome="dead"} 0`) // before any commit, so that alerts see the first one
	r.send(`{"id":1}`)
	s.shows(`messages_total{outcome="written"} 1`)
	s.stop()
	id := must(deltalog.Open(store, deltalog.Options{}).Head(t.Context())).Metadata.ID
	unused, foreign := filepath.Join(dir, filename.New(id, "", 0)), filepath.Join(dir, "export.parquet")
	check(os.WriteFile(unused, nil, 0o666))
	check(os.WriteFile(foreign, nil, 0o666))
	old := time.Now().AddDate(0, -1, 0)
	for _, name := range must(filepath.Glob(filepath.Join(dir, "*.parquet"))) {
		check(os.Chtimes(name, old, old))
	}
	s = r.start((*kafka.Sink).CleanUpAtOnce)
	eventually(t, "the unused file is gone", func() bool { _, err := os.Stat(unused); return err != nil })
	s.stop()
	must(os.Stat(foreign))
	expect(t, rowsOf(t, store), `{"id":1}`)
}

func TestMisfitStopsTheSinkUntilTheTableFits(t *testing.T) {
	r := newRig(t, 1)
	r.Schema = columns("id bigint")
	r.send(`{"id":1}`, `{"id":2,"name":"x"}`, `{"id":3}`)
	r.start().fails(kafka.ErrMisfit, "offset 1 of partition 0: column name")
	r.start().fails(kafka.ErrMisfit, "offset 1 of partition 0")
	expect(t, rowsOf(t, r.table), `{"id":1}`)
	must(open(t, r.table).AddColumns(t.Context(), columns("name string").Field(0)))
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"name":null}`, `{"id":2,"name":"x"}`, `{"id":3,"name":null}`)
}

func TestColumnOfAnotherWriterIsUsedAtOnce(t *testing.T) {
	r := newRig(t, 1)
	r.send(`{"id":1}`)
	s := r.start()
	r.catchUp(s)
	must(open(t, r.table).AddColumns(t.Context(), columns("name string").Field(0)))
	r.send(`{"id":2,"name":"x"}`)
	r.catchUp(s)
	expect(t, rowsOf(t, r.table), `{"id":1,"name":null}`, `{"id":2,"name":"x"}`)
}

// Invariant 2.
func TestDeadLettersHaveMessageAndReason(t *testing.T) {
	for _, keys := range [][]string{nil, {"id"}} {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			r := newRig(t, 1)
			r.Keys, r.DeadLetters, r.KafkaColumns = keys, r.letters, true
			s := columns("id bigint not null, n int not null")
			table := must(deltaskip.Create(t.Context(), r.table, s, deltaskip.Definition{}, deltaskip.Options{}))
			defer table.Close()
			must(table.AddConstraint(t.Context(), "positive", "n > 0"))
			reasons := map[string]string{
				`{"id":2,"n":`: "JSON", "\xff\xfe": "JSON", "": "", `[1]`: "object", `{"n":1}`: "id", `{"id":3}`: "n",
				`{"id":4,"n":3000000000}`: "column n", `{"id":5,"n":-1}`: "positive", `{"id":6,"n":0}`: "positive",
				`{"id":7,"n":1,"kafka_offset":0}`: "the sink writes", "\x00\x00\x00\x00\x01\x02": "--registry",
			}
			values := slices.Concat([]string{`{"id":1,"n":1}`}, slices.Sorted(maps.Keys(reasons)),
				[]string{`{"id":9,"n":9}`})
			for _, v := range values {
				r.produce(&kgo.Record{Key: []byte("k"), Value: append([]byte{}, v...)})
			}
			r.drain()
			expect(t, rowsOf(t, r.table, "id"), `{"id":1}`, `{"id":9}`)
			dead := lettersOf(t, r.letters)
			for _, l := range dead {
				value := values[l.Offset]
				if string(l.Value) != value || string(l.Key) != "k" || !strings.Contains(l.Reason, reasons[value]) {
					t.Errorf("the letter of %q is %q: %s", value, l.Value, l.Reason)
				}
			}
			if len(dead) != len(reasons) {
				t.Errorf("%d dead letters, want %d", len(dead), len(reasons))
			}
		})
	}
}

// The first messages have made a column of numbers, in which the code 007 would replace or delete the row of 7.
func TestCodeDoesNotFitAColumnOfNumbers(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	r.send(`{"id":7,"month":1}`, `{"id":"0","month":"2"}`, `{"id":"007","month":3}`)
	r.produce(&kgo.Record{Key: []byte("007")})
	r.send(`{"id":8,"month":"04"}`)
	r.start().fails(kafka.ErrMisfit, "leading zeros")
	r.Schema = columns("id string")
	r.start().fails(kafka.ErrMisfit, "doesn't change an existing table")
	r.DeadLetters = r.letters
	r.Schema = columns("MONTH bigint")
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":7,"month":1}`, `{"id":0,"month":2}`, `{"id":8,"month":4}`)
	expect(t, rowsOf(t, r.letters, "offset"), `{"offset":2}`, `{"offset":3}`)
}

func TestMisfitsBeforeTheFirstRow(t *testing.T) {
	r := newRig(t, 1)
	r.send("garbage")
	r.start().fails(kafka.ErrMisfit, "offset 0")
	r.DeadLetters = r.letters
	s := r.start()
	s.shows(`restarts_total{reason="failure"}`) // the letter has to wait for the table, which users must notice
	s.stop()
	r.produce(&kgo.Record{Key: []byte("a tombstone")})
	r.send(`{"id":1}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1}`)
	expect(t, rowsOf(t, r.letters, "offset"), `{"offset":0}`, `{"offset":1}`)
}

func TestWrongSettingsEndTheSink(t *testing.T) {
	r := newRig(t, 1)
	r.Schema, r.Keys = columns("id bigint"), []string{"number"}
	r.start().fails(nil, `no column "number"`)
	r.Keys, r.DateFrom = nil, "typo"
	r.start().fails(nil, `no column "typo"`)
	r.Topic = "absent"
	r.start().fails(nil, `no topic "absent"`)
}

// orderLines returns orders in a form that every engine can make: see orderSQL.
func orderLines(orders map[int64]feed.Order) (lines []string) {
	for _, o := range orders {
		lines = append(lines, fmt.Sprintf("%d|%s|%d|%d|%s", o.ID, o.Status, o.Cents, o.Updated.UnixMilli(), o.Note))
	}
	return lines
}

func ordersOf(t *testing.T, store deltaskip.Store) (lines []string) {
	type row struct {
		ID      int64     `delta:"id"`
		Status  string    `delta:"status"`
		Cents   int64     `delta:"amount,decimal(12,2),unscaled"`
		Updated time.Time `delta:"updated"`
		Note    string    `delta:"note"`
	}
	q := deltaskip.Query{Columns: []string{"id", "status", "amount", "updated", "note"}}
	for o, err := range deltaskip.ScanRows[row](t.Context(), open(t, store), q) {
		lines = append(lines, orderLines(map[int64]feed.Order{0: feed.Order(must(o, err))})...)
	}
	return lines
}

func TestDebeziumFeed(t *testing.T) {
	r := newRig(t, 3)
	r.Format, r.Keys, r.BatchBytes = kafka.Debezium, []string{"id"}, 20_000
	r.DateFrom = "updated"
	r.producer = must(kgo.NewClient(append(r.Client, kgo.DefaultProduceTopic(topic))...))
	defer r.producer.Close()
	orders := feed.New(1, 200)
	var messages []*kgo.Record
	for range 3000 {
		messages = append(messages, orders.Next()...)
	}
	r.produce(messages...)
	r.drain()
	expect(t, ordersOf(t, r.table), orderLines(orders.Orders)...)
	want := "id bigint, status string, amount decimal(12,2), updated timestamp, note string, " +
		"debezium_position string, date date"
	if got := typesOf(t, r.table); got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
}

func TestDebeziumWithoutKeysIsALogOfChanges(t *testing.T) {
	r := newRig(t, 1)
	r.Format = kafka.Debezium
	r.AcceptLoss = []string{"no-schemas"}
	r.send(`{"op":"r","after":{"id":1}}`, `{"op":"d","before":{"id":1},"after":null}`)
	r.produce(&kgo.Record{Key: []byte(`{"id":1}`)})
	s := r.start()
	r.catchUp(s)
	s.shows(`messages_total{outcome="skipped"} 1`)
	expect(t, rowsOf(t, r.table), `{"id":1,"debezium_op":"r"}`, `{"id":1,"debezium_op":"d"}`)
}

func TestDebeziumInAvroWithNewColumnAndRegistryOutage(t *testing.T) {
	r := newRig(t, 1)
	registry := r.newRegistry()
	var down atomic.Bool
	registry.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		if down.Load() {
			http.Error(w, "down", http.StatusBadGateway)
			return true
		}
		return false
	})
	r.Format, r.Keys, r.NewFields, r.DeadLetters = kafka.Debezium, []string{"id"}, kafka.Add, r.letters
	encode := func(id int, schema string, v object) []byte {
		if subject := fmt.Sprint("subject", id); !registry.SubjectExists(subject) {
			registry.SeedSchema(subject, 1, id, sr.Schema{Schema: schema})
		}
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), must(avro.MustParse(schema).Encode(v))...)
	}
	envelope := func(more string) string {
		return `{"type":"record","name":"Envelope","fields":[{"name":"before","default":null,"type":["null",
			{"type":"record","name":"Value",
			"fields":[{"name":"id","type":"int"},{"name":"text","type":["null","string"]},
			{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}}` + more + `]}]},
			{"name":"after","default":null,"type":["null","Value"]},{"name":"op","type":"string"}]}`
	}
	first := envelope("")
	second := envelope(`,{"name":"born","type":["null",{"type":"int","connect.name":"io.debezium.time.Date"}]}`)
	for id := range 3 {
		row := object{"id": id, "text": "long", "price": big.NewRat(-5, 4)}
		r.produce(&kgo.Record{Value: encode(1, first, object{"op": "r", "after": row})})
	}
	s := r.start()
	r.catchUp(s)
	down.Store(true)
	row := object{"id": 1, "text": "__debezium_unavailable_value", "price": big.NewRat(2, 1), "born": 365}
	r.produce(
		&kgo.Record{Value: encode(2, second, object{"op": "u", "after": row})},
		&kgo.Record{Key: encode(3, `{"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]}`,
			object{"id": 2})},
		&kgo.Record{Value: []byte{0, 0, 0, 0, 99, 0}},
	)
	s.shows(`restarts_total{reason="failure"}`)
	down.Store(false)
	r.catchUp(s)
	s.stop()
	expect(t, rowsOf(t, r.table), `{"id":0,"text":"long","price":-1.25,"born":null}`,
		`{"id":1,"text":"long","price":2.00,"born":"1971-01-01"}`)
	expect(t, rowsOf(t, r.letters, "offset", "reason"),
		`{"offset":5,"reason":"schema 99: the registry doesn't have this schema"}`)
}

// A row that leaves out a column with a default can't share a batch with rows that have it, so it begins a new one.
func TestTheFirstRowOfANewBatchIsItsOldest(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	fields := columns("id bigint, v string, site string").Fields()
	fields[2].Metadata = arrow.MetadataFrom(map[string]string{"CURRENT_DEFAULT": "'none'"})
	r.Schema = arrow.NewSchema(fields, nil)
	r.Properties = map[string]string{"delta.feature.allowColumnDefaults": "supported"}
	r.send(`{"id":1,"v":"a","site":"x"}`, `{"id":2,"v":"b","site":"x"}`, `{"id":3,"v":"old"}`, `{"id":3,"v":"new"}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "id", "v"), `{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`, `{"id":3,"v":"new"}`)
}

func TestAMessageReplacesTheWholeRow(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	fields := columns("id bigint, v string, site string").Fields()
	fields[2].Metadata = arrow.MetadataFrom(map[string]string{"CURRENT_DEFAULT": "'none'"})
	r.Schema = arrow.NewSchema(fields, nil)
	r.Properties = map[string]string{"delta.feature.allowColumnDefaults": "supported"}
	r.send(`{"id":1,"v":"a","site":"x"}`, `{"id":2,"v":"b","site":"x"}`)
	r.drain()
	r.send(`{"id":1,"site":"y"}`, `{"id":2,"v":"c"}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"v":null,"site":"y"}`, `{"id":2,"v":"c","site":"none"}`)
}

func TestAMessageFillsAColumnThatIsAddedBeforeItsCommit(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	r.Schema = columns("id bigint, v string")
	r.NewFields = kafka.Ignore
	r.send(`{"id":1,"v":"a"}`)
	r.drain()
	addSiteDuringNextCommit(t, r)
	r.send(`{"id":1,"v":"b","site":"new"}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"v":"b","site":"new"}`)
}

func TestTheTableGeneratesIdentities(t *testing.T) {
	for name, tt := range map[string]struct{ keys, want []string }{
		"append": {nil, []string{`{"id":1,"n":7,"v":"a"}`, `{"id":1,"n":8,"v":"b"}`}},
		"upsert": {[]string{"id"}, []string{`{"id":1,"n":7,"v":"b"}`}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			r.Keys = tt.keys
			fields := columns("id bigint, n bigint, v string").Fields()
			fields[1].Nullable = false
			fields[1].Metadata = arrow.MetadataFrom(map[string]string{
				"delta.identity.start": "7", "delta.identity.step": "1", "delta.identity.allowExplicitInsert": "false",
			})
			r.Schema = arrow.NewSchema(fields, nil)
			r.send(`{"id":1,"v":"a"}`)
			r.drain()
			r.send(`{"id":1,"v":"b"}`)
			r.drain()
			expect(t, rowsOf(t, r.table), tt.want...)
		})
	}
}

// The message resets d to its default, and must not erase the new column with it.
func TestADefaultErasesNoColumnThatIsAddedBeforeTheCommit(t *testing.T) {
	r := newRig(t, 1)
	r.Keys = []string{"id"}
	fields := columns("id bigint, v string, d string").Fields()
	fields[2].Metadata = arrow.MetadataFrom(map[string]string{"CURRENT_DEFAULT": "'none'"})
	r.Schema = arrow.NewSchema(fields, nil)
	r.Properties = map[string]string{"delta.feature.allowColumnDefaults": "supported"}
	r.NewFields = kafka.Ignore
	r.send(`{"id":1,"v":"a","d":"x"}`)
	r.drain()
	addSiteDuringNextCommit(t, r)
	r.send(`{"id":1,"v":"b","site":"new"}`)
	r.drain()
	expect(t, rowsOf(t, r.table), `{"id":1,"v":"b","d":"none","site":"new"}`)
}

// addSiteDuringNextCommit lets another writer add the column site, and fill it in row 1, while the sink writes a file.
func addSiteDuringNextCommit(t *testing.T, r *rig) {
	other := open(t, r.table)
	var backfill sync.Once
	r.Table = storetest.Faulty(r.table, func(c storetest.Call) storetest.Fault {
		if strings.HasPrefix(c.Name, "part-") && (c.Op == storetest.Put || c.Op == storetest.PutIfAbsent) {
			backfill.Do(func() {
				o := deltaskip.UpsertOptions{Keys: r.Keys, Partial: true, AddColumns: true}
				must(deltaskip.UpsertRowsWith(t.Context(), other, o, []struct {
					ID   int64
					Site *string
				}{{1, new("old")}}))
			})
		}
		return nil
	})
}

func TestIntervalBelowThatOfTheTable(t *testing.T) {
	r := newMirror(t, 1)
	r.Properties = map[string]string{"deltaskip.minCommitInterval": "20ms"}
	r.BatchBytes = 1
	r.produce(r.event("c", `{"id":1,"v":"a"}`))
	r.drain()
	r.warned("deltaskip alter TABLE --unset 'deltaskip.minCommitInterval'")
	if !strings.Contains(strings.Join(r.log.lines, ""), "the table takes one every 20ms") {
		t.Error("the log doesn't say what limits full batches")
	}
}
