package format

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

func TestSourcesOfConnectors(t *testing.T) {
	for source, want := range map[string]Source{
		`{"db":"d","schema":"s","table":"t","ts_ms":1,"ts_us":1001,"txId":7,"lsn":255,"sequence":"[\"16\",\"255\"]",` +
			`"snapshot":"false"}`: {
			Table: "d.s.t", Micros: 1001, Transaction: "7", Log: "00000000000000ff", Commit: 16},
		`{"db":"d","table":"t","ts_ms":1,"file":"mysql-bin.000003","pos":154,"row":2,"gtid":null,"snapshot":true}`: {
			Table: "d.t", Micros: 1000, Log: "000000300000009a", Commit: 3<<36 | 154, Snapshot: "true"},
		`{"commit_lsn":"00000027:00000758:0005","change_lsn":"00000027:00000758:0003"}`: {
			Transaction: "00000027:00000758:0005", Log: "00000027000007580005", Commit: 0x27_00000758},
		`{"ts_ms":1,"commit_ts_ms":2,"txId":"0a","scn":"16","commit_scn":"32"}`: {
			Micros: 2000, Transaction: "0a", Log: "0000000000000020", Commit: 32},
		`{"scn":"16","commit_scn":null,"snapshot":"last"}`: {Log: "0000000000000010", Snapshot: "last"},
	} {
		if got := parseSource(gjson.Parse(source)); *got != want {
			t.Errorf("%s: %+v, want %+v", source, *got, want)
		}
	}
}

// Invariant 4.
func TestDoubts(t *testing.T) {
	const floats = `"type":"array","optional":true,"items":{"type":"float"}`
	const five = `"type":"int32","optional":true,"default":5`
	for _, c := range []struct {
		schema, payload string
		warning         string
		want            Event
	}{
		{five, `"op":"r","after":{"id":1,"v":5}`, "replace.null", Event{Defaulted: "v"}},
		{five, `"op":"c","after":{"id":1,"v":5},"source":{"snapshot":"false"}`,
			"", Event{Defaulted: "v", ReplacesNulls: true}},
		{five, `"op":"c","after":{"id":1,"v":5},"source":{"snapshot":null}`, "", Event{}},
		{`"type":"int32","optional":false,"default":5`, `"op":"c","after":{"id":1,"v":5}`, "", Event{}},
		{floats, `"op":"u","after":{"id":1,"v":null}`, "", Event{Blank: []string{"v"}}},
		{floats, `"op":"u","before":{"id":1,"v":null},"after":{"id":1,"v":null}`, "", Event{}},
		{floats, `"op":"u","after":{"id":1,"v":null},"source":{"connector":"mysql"}`, "", Event{}},
		{`"type":"string"`, `"op":"d","before":{"id":0,"v":"x"}`, "", Event{BlankKey: true}},
		{`"type":"string"`, `"op":"d","before":{"id":0,"v":""}`, "", Event{}},
		{`"type":"string","optional":true`, `"op":"d","before":{"id":0,"v":"x"},"source":{"connector":"postgresql"}`,
			"", Event{}},
	} {
		var warnings []string
		warn := func(text string) { warnings = append(warnings, text) }
		d := NewDecoder(Options{Debezium: true, Keys: []string{"id"}, Warn: warn})
		value := fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{"field":"after","type":"struct",`+
			`"fields":[{"field":"v",%s}]},{"field":"source","type":"struct",`+
			`"fields":[{"field":"snapshot","type":"string","default":"false"}]}]},"payload":{%s}}`, c.schema, c.payload)
		for range 2 {
			e, err := d.Decode(t.Context(), &kgo.Record{Value: value})
			got := Event{ReplacesNulls: e.ReplacesNulls, Defaulted: e.Defaulted, Blank: e.Blank, BlankKey: e.BlankKey}
			if err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s, %s: %+v, %v", c.schema, c.payload, got, err)
			}
			d.Settle()
		}
		if len(warnings) != min(len(c.warning), 1) || !strings.Contains(strings.Join(warnings, ""), c.warning) {
			t.Errorf("%s, %s: %q, want %q", c.schema, c.payload, warnings, c.warning)
		}
	}
}

func TestInfinity(t *testing.T) {
	for _, c := range []struct{ name, value, clamped string }{
		{"Date", "-2147472692", `date "9999-12-31"`},
		{"Date", "-2147472691", `date "0001-01-01"`},
		{"MicroTimestamp", "-9223372036832400000", `timestamp_ntz "0001-01-01T00:00:00"`},
		{"ZonedTimestamp", `"-infinity"`, `timestamp "0001-01-01T00:00:00Z"`},
		{"IsoTimestamp", `"infinity"`, `timestamp_ntz "9999-12-31T23:59:59.999999"`},
	} {
		kind, _, _ := strings.Cut(c.clamped, " ")
		wants := map[Infinity]string{
			RefuseInfinity: "error: --infinity", NullInfinity: kind + " null", ClampInfinity: c.clamped,
		}
		m := &kgo.Record{Value: connectMessage(`"type":"int64","name":"io.debezium.time.`+c.name+`"`, c.value)}
		for choice, want := range wants {
			e, err := NewDecoder(Options{Infinity: choice}).Decode(t.Context(), m)
			if got := stored(t, e, err); !matches(got, want) {
				t.Errorf("%s %s: %s, want %s", c.name, c.value, got, want)
			}
		}
	}
}

const connectJSONSchema = `{"type":"object","additionalProperties":false,"properties":{"v":{"connect.index":0,"oneOf":[
	{"type":"null"},
	{"type":"string","title":"org.apache.kafka.connect.data.Decimal","connect.type":"bytes",
	"connect.parameters":{"scale":"2","connect.decimal.precision":"12"}}]}}}`

func TestWhichSchemaCounts(t *testing.T) {
	header := func(id byte) kgo.RecordHeader {
		return kgo.RecordHeader{Key: "__value_schema_id", Value: []byte{0, 0, 0, 0, id}}
	}
	date := recordOf(`{"type":"int","logicalType":"date"}`)
	d := fakeRegistry{
		"/schemas/ids/1":                      sr.Schema{Schema: recordOf(`"int"`)},
		"/schemas/ids/1?subject=orders-value": sr.Schema{Schema: date},
		"/schemas/ids/2":                      sr.Schema{Schema: recordOf(`"long"`)},
		"/schemas/ids/2?subject=orders-value": func() (int, any) { return 404, map[string]any{"error_code": 40403} },
		"/schemas/ids/3": sr.Schema{
			Schema: `[{"type":"record","name":"Other","fields":[{"name":"v","type":"string"}]},` + date + `]`},
		"/schemas/ids/4": sr.Schema{Type: sr.TypeJSON, Schema: connectJSONSchema},
	}.decoder(Options{})
	for _, c := range []struct {
		name, value string
		headers     []kgo.RecordHeader
		want        string
	}{
		{"that of the subject's context", "\x00\x00\x00\x00\x01\x02", nil, `date "1970-01-02"`},
		{"else that of the default context", "\x00\x00\x00\x00\x02\x02", nil, `bigint 1`},
		{"that of the last header", "\x02", []kgo.RecordHeader{header(1), header(2)}, `bigint 1`},
		{"not a header that is null", "\x00\x00\x00\x00\x02\x02", []kgo.RecordHeader{{Key: header(1).Key}}, `bigint 1`},
		{"the branch of a union", "\x00\x00\x00\x00\x03\x02\x02", nil, `date "1970-01-02"`},
		{"a JSON Schema", "\x00\x00\x00\x00\x04" + `{"v":"B88="}`, nil, `decimal(12,2) 19.99`},
	} {
		e, err := d.Decode(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(c.value), Headers: c.headers})
		if got := stored(t, e, err); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestRegistryIsSpared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statuses := []int{http.StatusTooManyRequests, 404, http.StatusTooManyRequests, 404, 200}
		d := fakeRegistry{"/schemas/ids/1": func() (int, any) {
			status := statuses[0]
			statuses = statuses[1:]
			return status, map[string]any{"error_code": 100*status + 3, "schema": recordOf(`"int"`)}
		}}.decoder(Options{})
		m := &kgo.Record{Value: []byte{0, 0, 0, 0, 1, 2}}
		for range 1000 {
			if e, err := d.Decode(t.Context(), m); !matches(stored(t, e, err), "error: doesn't have") {
				t.Fatal(err)
			}
		}
		if !slices.Equal(statuses, []int{200}) {
			t.Fatalf("the answers %v are left", statuses)
		}
		time.Sleep(missingTime)
		if e, err := d.Decode(t.Context(), m); stored(t, e, err) != "int 1" {
			t.Error(err)
		}
	})
}

// Both contexts have the subjects outer and inner. Registries differ in how they show the context of a schema.
func TestReferencesAreOfTheirSchemasContext(t *testing.T) {
	referring := func(schema, subject string) sr.Schema {
		return sr.Schema{Schema: schema, References: []sr.SchemaReference{{Subject: subject, Version: 1}}}
	}
	row := recordOf(`"O"`)
	outer := referring(`{"type":"record","name":"O","fields":[{"name":"e","type":"E"}]}`, "inner")
	d := fakeRegistry{
		"/schemas/ids/1": sr.SubjectSchema{Subject: ":.eu:t-value", Schema: referring(row, "outer")},
		"/schemas/ids/2": referring(row, "outer"),
		"/schemas/ids/2?referenceFormat=qualified&subject=t-value": referring(row, ":.eu:outer"),

		"/subjects/outer/versions/1":      outer,
		"/subjects/:.eu:outer/versions/1": outer,
		"/subjects/inner/versions/1":      sr.Schema{Schema: `{"type":"enum","name":"E","symbols":["debit"]}`},
		"/subjects/:.eu:inner/versions/1": sr.Schema{Schema: `{"type":"enum","name":"E","symbols":["credit"]}`},
	}.decoder(Options{})
	for _, id := range []byte{1, 2} {
		e, err := d.Decode(t.Context(), &kgo.Record{Topic: "t", Value: []byte{0, 0, 0, 0, id, 0}})
		if string(e.Row) != `{"v":{"e":"credit"}}` {
			t.Errorf("schema %d: %s, %v", id, e.Row, err)
		}
	}
}
