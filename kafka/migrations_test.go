package kafka_test

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/kafka"
)

func TestNewColumnsGiveOldRowsTheirDefaults(t *testing.T) {
	r := newMirror(t, 1)
	r.change("c", `{"id":1,"v":"a"}`)
	r.declare(field("v", "string"),
		field("it's", "string", required, `"default":"a'b\\c"`),
		field("small", "int16", required, `"default":-3`),
		field("real", "float", required, `"default":0.1`),
		decimalField("price", 12, 2, required, `"default":"B88="`),
		field("day", "int32", required, meaning("time.Date"), `"default":1`),
		field("local", "int64", required, meaning("time.MicroTimestamp"), `"default":1`),
		field("at", "string", required, meaning("time.ZonedTimestamp"), `"default":"2026-01-01T01:00:00+01:00"`),
		field("two words", "bytes", required, `"default":"AP8="`),
		field("now", "int64", required, meaning("time.MicroTimestamp"), `"default":0`),
		field("serial", "int64", required, `"default":0`),
		field("none", "string"))
	r.change("c", `{"id":2}`)
	r.drain()
	r.equals([]string{
		`{"id":1,"it's":"a'b\\c","small":-3,"real":0.1,"price":19.99,"day":"1970-01-02","now":null,"serial":0,` +
			`"local":"1970-01-01T00:00:00.000001","at":"2026-01-01T00:00:00Z","two words":"AP8=","none":null}`,
		`{"id":2}`,
	})
	r.warned(`new column "now", and its events don't show`, `the default 0 in the new column "serial"`)
	if warnings := r.log.warnings(); len(warnings) != 2 {
		t.Errorf("the warnings are %q", warnings)
	}
}

func TestChangesOfTypes(t *testing.T) {
	const variable = `"fields":[]`
	for _, c := range []struct {
		name, from, to    string
		old, new          string // the values in the events
		column, converted string // the type and the old row's value afterwards
		warning, stopped  string
	}{
		{name: "real to double", from: field("v", "float"), to: field("v", "double"),
			old: "0.1", new: "0.1234567890123", column: "double", converted: "0.10000000149011612"},
		{name: "a larger scale", from: decimalField("v", 12, 2), to: decimalField("v", 12, 4),
			old: `"B88="`, new: `"B88="`, column: "decimal(14,4)", converted: "19.99"},
		{name: "a smaller scale", from: decimalField("v", 12, 2), to: decimalField("v", 10, 1),
			old: `"B88="`, new: `"B88="`, column: "decimal(12,2)", converted: "19.99", warning: "rounded"},
		{name: "bigint to int", from: field("v", "int64"), to: field("v", "int32"),
			old: "1", new: "2", column: "bigint", converted: "1"},
		{name: "int to text", from: field("v", "int32"), to: field("v", "string"),
			old: "12", new: `"x"`, column: "string", converted: `"12"`},
		{name: "numeric without limits", from: decimalField("v", 12, 2),
			to:  field("v", "struct", meaning("data.VariableScaleDecimal"), variable),
			old: `"B88="`, new: `{"scale":1,"value":"Dw=="}`, column: "string", converted: `"19.99"`},
		{name: "date to timestamp", from: field("v", "int32", meaning("time.Date")),
			to:  field("v", "int64", meaning("time.MicroTimestamp")),
			old: "1", new: "1", column: "timestamp_ntz", converted: `"1970-01-02T00:00:00"`},
		{name: "elements", from: field("v", "array", `"items":{"type":"int32"}`),
			to:  field("v", "array", `"items":{"type":"int64"}`),
			old: "[1]", new: "[4000000000]", column: "array<bigint>", converted: "[1]"},
		{name: "fewer digits of a second", from: field("v", "int64", meaning("time.MicroTimestamp")),
			to:  field("v", "int64", meaning("time.Timestamp")),
			old: "0", new: "1", column: "timestamp_ntz", converted: `"1970-01-01T00:00:00"`, warning: "rounded"},
		{name: "text to int", from: field("v", "string"), to: field("v", "int32"),
			old: `"12"`, new: "1", stopped: "--change-type 'v int' --rewrite"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newMirror(t, 1)
			r.declare(c.from)
			r.change("c", `{"id":1,"v":`+c.old+`}`)
			r.declare(c.to)
			r.change("c", `{"id":2,"v":`+c.new+`}`)
			if c.stopped != "" {
				r.DeadLetters = r.letters // they would get every later event
				r.start().fails(kafka.ErrMisfit, c.stopped)
				expect(t, rowsOf(t, r.table, "id"), `{"id":1}`)
				return
			}
			r.drain()
			if types := typesOf(t, r.table); !strings.Contains(types, "v "+c.column+", ") {
				t.Errorf("the columns are %s", types)
			}
			r.change("d", `{"id":2}`)
			r.drain()
			r.equals([]string{`{"id":1,"v":` + c.converted + `}`})
			r.warned(strings.Fields(c.warning)...)
		})
	}
}

// The test does what the error says.
func TestNewUnitStopsUntilOldValuesAreConverted(t *testing.T) {
	r := newMirror(t, 1)
	r.declare(field("v", "int32", meaning("time.Time")))
	r.change("c", `{"id":1,"v":86000000}`)
	r.declare(field("v", "int64", meaning("time.MicroTime")))
	r.change("c", `{"id":2,"v":5}`)
	r.start().fails(kafka.ErrMisfit, `deltaskip alter TABLE --change-type 'v bigint' --rewrite `+
		`--using 'CAST(v AS bigint) * 1000' && `+
		`deltaskip alter TABLE --set 'deltaskip.kafka.unit.v=io.debezium.time.MicroTime'`)
	table := open(t, r.table)
	o := deltaskip.TypeOptions{Rewrite: true, Using: "CAST(v AS bigint) * 1000"}
	must(table.ChangeType(t.Context(), "v", arrow.PrimitiveTypes.Int64, o))
	must(table.SetProperties(t.Context(), map[string]string{"deltaskip.kafka.unit.v": "io.debezium.time.MicroTime"}))
	r.drain()
	r.equals([]string{`{"id":1,"v":86000000000}`, `{"id":2,"v":5}`})

	r.declare(field("v", "int32", meaning("time.Time")))
	r.change("c", `{"id":3,"v":5}`)
	r.start().fails(kafka.ErrMisfit, `--change-type 'v int' --rewrite --using 'v div 1000'`)
	must(table.ChangeType(t.Context(), "v", arrow.PrimitiveTypes.Int32,
		deltaskip.TypeOptions{Rewrite: true, Using: "v div 1000"}))
}

// The second partition lags, so its events have the columns from before all migrations.
func TestRenameAndOutdatedEvents(t *testing.T) {
	r := newMirror(t, 2)
	r.declare(field("v", "string"), field("n", "int32"))
	r.change("c", `{"id":1,"v":"a","n":1}`)
	r.partition = 1
	late := r.event("c", `{"id":2,"v":"b","n":2}`)
	r.partition = 0
	r.declare(field("name", "string"), field("n", "string"), field("flag", "boolean", required, `"default":true`))
	r.change("c", `{"id":3,"name":"c","n":"x","flag":false}`)
	r.start().fails(kafka.ErrMisfit, "deltaskip alter TABLE --set 'delta.columnMapping.mode=name' && "+
		"deltaskip alter TABLE --rename-column 'v=name'")

	table := open(t, r.table)
	must(table.SetProperties(t.Context(), map[string]string{"delta.columnMapping.mode": "name"}))
	must(table.RenameColumn(t.Context(), "v", "name"))
	r.drain()
	r.produce(late)
	r.drain()
	r.equals([]string{
		`{"id":1,"name":"a","n":"1","flag":true}`,
		`{"id":2,"name":"b","n":"2","flag":true}`,
		`{"id":3,"name":"c","n":"x","flag":false}`,
	})
}

func TestDroppedColumnsAreReported(t *testing.T) {
	r := newMirror(t, 1)
	r.declare(field("v", "string"), field("a", "int32"), field("b", "int32"))
	r.change("c", `{"id":1,"v":"a"}`)
	r.declare(field("a", "int32"), field("b", "int32"))
	r.change("c", `{"id":2}`)
	r.drain()
	r.warned("--drop-column 'v'")
	r.declare(field("b", "int32"), field("a", "int32"), field("v", "string"))
	r.change("c", `{"id":3}`)
	r.drain()
	r.warned(`old rows still have the values of the dropped column`, `"a" has another place`)
	r.declare(field("B", "int32"), field("a", "int32"), field("n", "int32")) // no rename makes a number of a text
	r.change("c", `{"id":4}`)
	r.drain()
	r.warned(`--rename-column 'b=B'`)
}

// Earlier releases wrote no notes and no positions, and kept a column's first type.
func TestTableOfAnEarlierReleaseIsContinued(t *testing.T) {
	for _, newFields := range []string{kafka.Add, kafka.Refuse} {
		t.Run(newFields, func(t *testing.T) {
			r := newMirror(t, 1)
			r.NewFields = newFields
			r.declare(field("v", "int64"))
			r.change("c", `{"id":1,"v":1}`)
			table := must(deltaskip.Create(t.Context(), r.table, columns("id int, v int"),
				deltaskip.Definition{}, deltaskip.Options{}))
			defer table.Close()
			offset := []deltaskip.Action{&deltaskip.Txn{AppID: "app-0", Version: 0}}
			must(table.AppendWith(t.Context(), deltaskip.AppendOptions{Actions: offset}))
			r.change("c", `{"id":2,"v":2}`)
			r.drain()
			r.equals([]string{`{"id":2,"v":2}`})
			want := map[string]string{
				kafka.Add:    "id int, v bigint, debezium_position string",
				kafka.Refuse: "id int, v int",
			}
			if got := typesOf(t, r.table); got != want[newFields] {
				t.Errorf("the columns are %s", got)
			}
		})
	}
}

func TestDigitsBelowAMicrosecond(t *testing.T) {
	r := newMirror(t, 1)
	r.declare(field("v", "int64", meaning("time.NanoTimestamp")))
	r.change("c", `{"id":1,"v":1100}`)
	r.start().fails(kafka.ErrMisfit, "set --truncate-times")
	r.TruncateTimes = true
	r.drain()
	r.equals([]string{`{"id":1,"v":"1970-01-01T00:00:00.000001"}`})
}

// The examples of kafka-delta-ingest compute such a column.
func TestPartitionColumnOfStrings(t *testing.T) {
	r := newMirror(t, 1)
	r.Format, r.Keys = kafka.JSON, nil
	d := deltaskip.Definition{PartitionBy: []string{"date"}}
	must(deltaskip.Create(t.Context(), r.table, columns("at string, date string"), d, deltaskip.Options{})).Close()
	r.send(`{"at":"2026-01-31T12:00:00Z"}`)
	r.drain()
	r.warned(`no value for the partition column "date"`)
	r.DateFrom = "at"
	r.send(`{"at":"2026-01-31T12:00:00Z"}`)
	r.drain()
	expect(t, rowsOf(t, r.table, "date"), `{"date":null}`, `{"date":"2026-01-31"}`)
}
