package format

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

const placeholder = "__debezium_unavailable_value"

// stored returns the type and the value of an event's column v, as a table would have them, or an error.
func stored(t *testing.T, e Event, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	columns := arrow.NewSchema(e.Schema.Columns(), nil)
	fields, err := schema.FromArrow(columns)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	rows := records.ReadJSON(strings.NewReader(string(e.Row)), columns, records.JSONOptions{})
	if err := records.WriteJSON(&text, rows); err != nil {
		return "error: " + err.Error()
	}
	return fields[0].Type.String() + " " + strings.TrimSuffix(strings.TrimPrefix(text.String(), `{"v":`), "}\n")
}

func matches(got, want string) bool {
	part, isError := strings.CutPrefix(want, "error: ")
	return got == want || isError && strings.HasPrefix(got, "error: ") && strings.Contains(got, part)
}

var connectCases = []struct{ schema, value, want string }{
	{`"type":"int16"`, `-7`, `smallint -7`},
	{`"type":"int64"`, `9007199254740993`, `bigint 9007199254740993`},
	{`"type":"float"`, `0.1`, `float 0.1`},
	{`"type":"bytes"`, `"AAE="`, `binary "AAE="`},
	{`"type":"int32","name":"io.debezium.time.Date"`, `-1`, `date "1969-12-31"`},
	{`"type":"int32","name":"io.debezium.time.Date"`, `null`, `date null`},
	{`"type":"int64","name":"io.debezium.time.MicroTime"`, `5`, `bigint 5`},
	{`"type":"int64","name":"io.debezium.time.Timestamp"`, `-1`, `timestamp_ntz "1969-12-31T23:59:59.999"`},
	{`"type":"int64","name":"io.debezium.time.MicroTimestamp"`, `1529507596945104`,
		`timestamp_ntz "2018-06-20T15:13:16.945104"`},
	{`"type":"int64","name":"io.debezium.time.MicroTimestamp"`, `9223372036825200000`, `error: years 0 to 9999`},
	{`"type":"int64","name":"io.debezium.time.NanoTimestamp"`, `1000`, `timestamp_ntz "1970-01-01T00:00:00.000001"`},
	{`"type":"int64","name":"io.debezium.time.NanoTimestamp"`, `1100`, `error: microsecond`},
	{`"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"`, `1`, `timestamp "1970-01-01T00:00:00.001Z"`},
	{`"type":"string","name":"io.debezium.time.ZonedTimestamp"`, `"2018-06-20T15:13:16+02:00"`,
		`timestamp "2018-06-20T13:13:16Z"`},
	{`"type":"string","name":"io.debezium.time.IsoDate"`, `"2017-09-15Z"`, `date "2017-09-15"`},
	{`"type":"string","name":"io.debezium.time.IsoTimestamp"`, `"2019-07-09T02:28:57.123456Z"`,
		`timestamp_ntz "2019-07-09T02:28:57.123456"`},
	{`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"3"}`, `"/w=="`,
		`decimal(38,3) -0.001`},
	{`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"1",` +
		`"connect.decimal.precision":"4"}`, `12.5`, `decimal(4,1) 12.5`},
	{`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"-2"}`, `"AIA="`,
		`string "12800"`},
	{`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal"`, `"?"`, `error: base64`},
	{`"type":"struct","name":"io.debezium.data.VariableScaleDecimal","fields":[]`, `{"scale":2,"value":"MDk="}`,
		`string "123.45"`},
	{`"type":"array","items":{"type":"int32","name":"io.debezium.time.Date"}`, `[ 0, null ]`,
		`array<date> ["1970-01-01",null]`},
	{`"type":"map","keys":{"type":"int32"},"values":{"type":"boolean"}`, `[[1,true]]`,
		`map<string,boolean> {"1":true}`},
	{`"type":"struct","fields":[{"field":"d","type":"int32","name":"io.debezium.time.Date"}]`, `{"d":1}`,
		`struct<d:date> {"d":"1970-01-02"}`},
	{`"type":"other"`, `1`, `error: "other" is unknown`},
}

func connectMessage(fieldSchema, value string) []byte {
	return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{"field":"v",%s}]},"payload":{"v":%s}}`,
		fieldSchema, value)
}

// Invariant 1.
func TestTypesOfConnect(t *testing.T) {
	d := NewDecoder(Options{})
	for _, c := range connectCases {
		for range 2 { // the second message has a known schema
			e, err := d.Decode(t.Context(), &kgo.Record{Value: connectMessage(c.schema, c.value)})
			if got := stored(t, e, err); !matches(got, c.want) {
				t.Errorf("%s, %s: %s, want %s", c.schema, c.value, got, c.want)
			}
		}
	}
}

// A fakeRegistry has the answers of a registry, by path, with or without its query. A function returns a status
// and an answer.
type fakeRegistry map[string]any

func (f fakeRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	answer, ok := f[r.URL.RequestURI()]
	if !ok {
		answer, ok = f[r.URL.Path]
	}
	if next, isFunc := answer.(func() (int, any)); isFunc {
		var status int
		status, answer = next()
		w.WriteHeader(status)
	}
	if !ok {
		w.WriteHeader(404)
		answer = map[string]any{"error_code": 40403, "message": "Schema not found"}
	} else if err, ok := answer.(error); ok {
		return nil, err
	}
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

func (f fakeRegistry) decoder(o Options) *Decoder {
	o.Registry, _ = sr.NewClient(sr.URLs("http://127.0.0.1"), sr.HTTPClient(&http.Client{Transport: f}))
	return NewDecoder(o)
}

func recordOf(fieldType string) string {
	return `{"type":"record","name":"Row","fields":[{"name":"v","type":` + fieldType + `}]}`
}

var avroCases = []struct {
	schema string
	value  any // or the bytes of the field, as a rawAvro
	want   string
}{
	{`"long"`, int64(math.MinInt64), `bigint -9223372036854775808`},
	{`"float"`, float32(0.1), `float 0.1`},
	{`"double"`, math.Inf(-1), `double "-Infinity"`},
	{`"boolean"`, true, `boolean true`},
	{`"string"`, "\"é\n", `string "\"é\n"`},
	{`"string"`, rawAvro{2, 0xff}, `error: UTF-8`},
	{`{"type":"map","values":"int"}`, rawAvro{2, 2, 0xff, 2, 0}, `error: UTF-8`},
	{`["null","double"]`, math.NaN(), `double "NaN"`},
	{`"string"`, rawAvro{8, 'a'}, `error: doesn't match`},
	{`"int"`, rawAvro{2, 2}, `error: doesn't match`},
	{`["null","bytes"]`, []byte{0, 1}, `binary "AAE="`},
	{`["string","null"]`, nil, `string null`},
	{`["null","int","string"]`, "x", `string "\"x\""`},
	{`{"type":"enum","name":"E","symbols":["A","B"]}`, "B", `string "B"`},
	{`{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":6,"scale":2}`, big.NewRat(-1, 4),
		`decimal(6,2) -0.25`},
	{`{"type":"long","logicalType":"timestamp-micros"}`, time.UnixMicro(1), `timestamp "1970-01-01T00:00:00.000001Z"`},
	{`{"type":"long","logicalType":"local-timestamp-millis"}`, int64(1), `timestamp_ntz "1970-01-01T00:00:00.001"`},
	{`{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`, int64(0),
		`timestamp_ntz "1970-01-01T00:00:00"`},
	{`{"type":"map","values":{"type":"array","items":{"type":"int","logicalType":"date"}}}`,
		map[string]any{"a": []any{1}}, `map<string,array<date>> {"a":["1970-01-02"]}`},
	{`{"type":"array","items":"int"}`, rawAvro{3, 4, 2, 4, 2, 6, 0}, `array<int> [1,2,3]`}, // a block with its size
	{`{"type":"string","logicalType":"date"}`, "soon", `string "soon"`},
	{`["null","string",{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]`, rawAvro{4, 4, 7, 0xcf},
		`string "\"19.99\""`},
	{`{"type":"array","items":["int",{"type":"record","name":"R","namespace":"n",
		"fields":[{"name":"d","type":["null",{"type":"int","logicalType":"date"}]}]}]}`, rawAvro{4, 0, 2, 2, 2, 2, 0},
		`array<string> ["1","{\"d\":\"1970-01-02\"}"]`},
	{`{"type":"bytes","logicalType":"decimal","precision":64,"scale":2,"connect.parameters":{"scale":"2"}}`,
		rawAvro{4, 7, 0xcf}, `decimal(38,2) 19.99`},
	{`{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}`, rawAvro{4, 7, 0xcf}, `string "19.99"`},
	{`["null","Row"]`, nil, `error: contains itself`},
}

type rawAvro []byte

func avroMessage(t testing.TB, schema string, value any) []byte {
	body, ok := value.(rawAvro)
	if !ok {
		var err error
		if body, err = avro.MustParse(recordOf(schema)).Encode(map[string]any{"v": value}); err != nil {
			t.Fatal(err)
		}
	}
	return append([]byte{0, 0, 0, 0, 1}, body...)
}

// Invariant 1.
func TestTypesOfAvro(t *testing.T) {
	for _, c := range avroCases {
		d := fakeRegistry{"/schemas/ids/1": sr.Schema{Schema: recordOf(c.schema)}}.decoder(Options{})
		e, err := d.Decode(t.Context(), &kgo.Record{Value: avroMessage(t, c.schema, c.value)})
		if got := stored(t, e, err); !matches(got, c.want) {
			t.Errorf("%s, %v: %s, want %s", c.schema, c.value, got, c.want)
		}
	}
}

// Invariant 3.
func TestAvroRowIsLimited(t *testing.T) {
	nulls := `{"type":"array","items":{"type":"record","name":"N","fields":[{"type":"null","name":"` +
		strings.Repeat("n", 1000) + `"}]}}`
	d := fakeRegistry{"/schemas/ids/1": sr.Schema{Schema: recordOf(nulls)}}.decoder(Options{})
	_, err := d.Decode(t.Context(), &kgo.Record{Value: avroMessage(t, nulls, rawAvro(binary.AppendVarint(nil, 1<<60)))})
	if err == nil || !strings.Contains(err.Error(), "doesn't match") {
		t.Error(err)
	}
}

// Invariant 2.
func TestRegistry(t *testing.T) {
	const guid = "01010101-0101-0101-0101-010101010101"
	d := fakeRegistry{
		"/schemas/ids/1": sr.Schema{Schema: recordOf(`"E"`),
			References: []sr.SchemaReference{{Name: "E", Subject: "e", Version: 1}}},
		"/subjects/e/versions/1": sr.Schema{Schema: `{"type":"enum","name":"E","symbols":["A"]}`},
		"/schemas/guids/" + guid: sr.Schema{Schema: recordOf(`"int"`)},
		"/schemas/ids/2":         sr.Schema{Type: sr.TypeJSON, Schema: `{}`},
		"/schemas/ids/3":         sr.Schema{Type: sr.TypeProtobuf, Schema: `message M {}`},
		"/schemas/ids/4":         errors.New("down"),
	}.decoder(Options{})
	inHeader := []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte(strings.Repeat("\x01", 17))}}
	for _, c := range []struct {
		m    kgo.Record
		want string
	}{
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x01\x00")}, `{"v":"A"}`},
		{kgo.Record{Value: []byte("\x01 is no GUID in a value")}, "\x01 is no GUID in a value"},
		{kgo.Record{Value: []byte{6}, Headers: inHeader}, `{"v":3}`},
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x02{}")}, `{}`},
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x03\x00")}, `error: not Avro`},
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x04\x00")}, `error: registry failed`},
		{kgo.Record{Value: []byte("\x00\x00\x00\x00\x05\x00")}, `error: doesn't have`},
	} {
		e, err := d.Decode(t.Context(), &c.m)
		got := string(e.Row)
		if err != nil {
			got = "error: " + err.Error()
		}
		if !matches(got, c.want) || errors.Is(err, ErrRegistry) != strings.HasSuffix(c.want, "failed") {
			t.Errorf("%q: %s, want %s", c.m.Value, got, c.want)
		}
	}
}

func TestSilentRegistryIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		d := fakeRegistry{"/schemas/ids/1": func() (int, any) {
			if asked.Add(1) == 1 {
				<-t.Context().Done()
			}
			return http.StatusOK, sr.Schema{Schema: recordOf(`"int"`)}
		}}.decoder(Options{})
		e, err := d.Decode(t.Context(), &kgo.Record{Value: []byte("\x00\x00\x00\x00\x01\x06")})
		if err != nil || string(e.Row) != `{"v":3}` {
			t.Errorf("%s, %v", e.Row, err)
		}
	})
}

func TestEvents(t *testing.T) {
	id := []string{"id"}
	changes, upserts := Options{Debezium: true, Keys: id}, Options{Keys: id}
	update := func(v string) string { return `{"op":"u","after":{"id":1,"v":` + v + `}}` }
	text := []arrow.Field{{Name: "id", Type: arrow.BinaryTypes.String}}
	typed := []arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "v", Type: &arrow.Decimal128Type{Precision: 12, Scale: 2}},
	}
	numbers, _ := json.Marshal([]rune(placeholder))
	const unchanged = `{"id":1} keeps [v]`
	for _, c := range []struct {
		o                Options
		key, value, want string
	}{
		{changes, ``, `{"op":"r","before":null,"after":{"ID":1}}`, `{"ID":1}`},
		{changes, ``, `{"payload":{"op":"c","after":{"id":1}},"schema":null}`, `{"id":1}`},
		{changes, ``, `{"op":"d","before":{"id":1,"v":""},"after":null}`, `delete {"id":1}`},
		{changes, ``, `{"op":"d","before":null}`, `error: row is missing`},
		{changes, ``, `{"op":"c","after":{"id":null}}`, `error: key column "id"`},
		{changes, ``, `{"op":"t"}`, `{}`},
		{changes, ``, `{"op":"c","after":"{\"_id\":1}"}`, `error: MongoDB`},
		{changes, ``, `{"id":1,"v":"","__deleted":"true"}`, `delete {"id":1}`},
		{upserts, ``, `{"id":1,"__deleted":true}`, `delete {"id":1}`},
		{Options{Keys: id, KeepDeleted: true}, ``, `{"id":1,"__deleted":true}`, `{"id":1,"__deleted":true}`},
		{changes, ``, update(`"` + hex.EncodeToString([]byte(placeholder)) + `"`), unchanged},
		{Options{Debezium: true, Keys: id, Columns: typed}, ``, update(`"1234"`), `error: schemas.enable`},
		{Options{Debezium: true, Keys: id, Columns: typed}, ``, update(`"12.34"`), `{"id":1,"v":"12.34"}`},
		{Options{Keys: id, Columns: typed}, "\x00\x00\x00\x00\x00\x00\x00\x2a", ``, `delete {"id":42}`},
		{Options{Keys: id, Columns: typed}, "\xff\xff\xff\xfe", ``, `delete {"id":-2}`},
		{Options{Keys: id, Columns: typed}, "1234", ``, `delete {"id":1234}`},
		{changes, ``, `{"id":1}`, `error: not a Debezium event`},
		{changes, ``, `{"op":"c","after":{"id":1}`, `error: not JSON`},
		{changes, ``, update(`"` + placeholder + `"`), unchanged},
		{changes, ``, update(`[ "` + placeholder + `" ]`), unchanged},
		{changes, ``, update(`"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`), unchanged},
		{changes, ``, update(string(numbers)), unchanged},
		{changes, ``, update(`["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`), unchanged},
		{changes, ``, update(`{"` + placeholder + `":"` + placeholder + `"}`), unchanged},
		{changes, ``, `{"op":"u","after":{"id":"` + placeholder + `"}}`, `error: REPLICA IDENTITY`},
		{changes, `{"id":1}`, ``, `delete {"id":1}`},
		{changes, `{"id":1}`, `{"schema":null,"payload":null}`, `delete {"id":1}`},
		{changes, `{"other":1}`, ``, ``},
		{changes, `Struct{id=1}`, ``, ``},
		{Options{Debezium: true, Keys: id, Placeholder: "<x>"}, ``, update(`"<x>"`), unchanged},
		{Options{Debezium: true, Keys: id, Placeholder: "<x>"}, ``, update(`["<x>"]`), unchanged},
		{changes, ``, update(`"{\"` + placeholder + `\":\"` + placeholder + `\"}"`), unchanged},
		{upserts, `Struct{id=a}`, ``, `error: key of a tombstone`},
		{upserts, `12`, ``, `delete {"id":12}`},
		{upserts, `a"b`, ``, `delete {"id":"a\"b"}`},
		{upserts, `{"schema":{"type":"int32","name":"io.debezium.time.Date"},"payload":0}`, ``,
			`delete {"id":"1970-01-01"}`},
		{Options{Keys: id, Columns: text}, `12`, ``, `delete {"id":"12"}`},
		{upserts, ``, ``, `error: key of a tombstone`},
		{upserts, ``, `{"id":1,"v":"` + placeholder + `"}`, unchanged},
		{Options{}, `1`, ``, `error: only with --key`},
		{Options{}, ``, `{"schema":"mine","payload":1}`, `{"schema":"mine","payload":1}`},
	} {
		m := &kgo.Record{Key: []byte(c.key)}
		if c.value != "" {
			m.Value = []byte(c.value)
		}
		c.o.Placeholder = cmp.Or(c.o.Placeholder, placeholder)
		e, err := NewDecoder(c.o).Decode(t.Context(), m)
		got := string(e.Row)
		switch {
		case err != nil:
			got = "error: " + err.Error()
		case e.Delete:
			got = "delete " + got
		case e.Unchanged != nil:
			got += fmt.Sprint(" keeps ", e.Unchanged)
		}
		if !matches(got, c.want) {
			t.Errorf("%s, %s: %s, want %s", c.key, c.value, got, c.want)
		}
	}
}

// Invariant 3.
func FuzzDecode(f *testing.F) {
	for _, c := range connectCases {
		f.Add(connectMessage(c.schema, c.value), "", false)
	}
	for _, c := range avroCases {
		f.Add(avroMessage(f, c.schema, c.value), recordOf(c.schema), false)
	}
	f.Add([]byte(`{"op":"u","after":{"v":1,"w":["x"]}}`), "", true)
	f.Add([]byte(`{"op":"d","before":{"v":1},"source":{"file":"log.1","pos":4,"commit_lsn":"1:2","sequence":"[1]"}}`),
		"", true)
	f.Add([]byte("\x00\x00\x00\x00\x02"+`{"v":"B88="}`), connectJSONSchema, false)
	f.Add([]byte(`{"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[{"field":"w",`+
		`"type":"boolean"}]}]},"payload":{"op":"d","before":{"v":1,"w":true},"source":{"connector":"mysql"}}}`),
		"", true)
	f.Fuzz(func(t *testing.T, data []byte, schema string, debezium bool) {
		o := Options{Debezium: debezium, Keys: []string{"v"}, Placeholder: "x"}
		d := fakeRegistry{
			"/schemas/ids/1": sr.Schema{Schema: schema},
			"/schemas/ids/2": sr.Schema{Schema: schema, Type: sr.TypeJSON},
		}.decoder(o)
		moved := []kgo.RecordHeader{{Key: oldKeyHeader, Value: []byte(schema)}, {Key: newKeyHeader, Value: data}}
		for _, m := range []*kgo.Record{{Value: data}, {Value: data, Headers: moved}, {Key: data}} {
			_, _ = d.KeyColumns(t.Context(), m)
			e, err := d.Decode(t.Context(), m)
			if err == nil && e.Row != nil && !json.Valid(e.Row) {
				t.Errorf("the row is %s", e.Row)
			}
			if err != nil || e.Key == nil {
				continue
			}
			if old, _ := d.OldRow(&e); !json.Valid(old) {
				t.Errorf("the old row is %s", old)
			}
		}
	})
}
