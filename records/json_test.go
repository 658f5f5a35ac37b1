package records

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

// schemaOf returns the schema with the columns "a int, b string not null", or nil for no columns.
func schemaOf(t testing.TB, columns string) *arrow.Schema {
	t.Helper()
	if columns == "" {
		return nil
	}
	row, err := schema.ParseType("struct<" + columns + ">")
	if err != nil {
		t.Fatal(err)
	}
	return rowbuild.NewBuilder(row.Nested.Fields, rowbuild.Options{}).Schema()
}

// columnsOf is the inverse of schemaOf.
func columnsOf(t testing.TB, s *arrow.Schema) string {
	t.Helper()
	fields, err := schema.FromArrow(s)
	if err != nil {
		t.Fatal(err)
	}
	text := schema.Type{Kind: schema.Struct, Nested: &schema.Nested{Fields: fields}}.String()
	return text[len("struct<") : len(text)-1]
}

func one(batch arrow.RecordBatch) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) { yield(batch, nil) }
}

// jsonOf returns the rows as JSON lines, or the error.
func jsonOf(batches iter.Seq2[arrow.RecordBatch, error]) string {
	var out strings.Builder
	if err := WriteJSON(&out, batches); err != nil {
		return "error: " + err.Error()
	}
	return strings.TrimSpace(out.String())
}

// matches reports whether got is want, or an error that contains what follows the "!" of want.
func matches(got, want string) bool {
	if part, ok := strings.CutPrefix(want, "!"); ok {
		return strings.HasPrefix(got, "error: ") && strings.Contains(got, part)
	}
	return got == want
}

// Invariant 1. Invariant 3.
func TestJSONValues(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	// Each type has pairs of an input and its result. An empty result equals the input.
	for _, tt := range []struct {
		typ   string
		o     JSONOptions
		pairs []string
	}{
		{typ: "boolean", pairs: []string{
			`true`, ``, `"FALSE"`, `false`, `1`, `!true or false`, `null`, ``, `tru`, `!JSON`,
		}},
		{typ: "tinyint", pairs: []string{
			`-128`, ``, `128`, `!range of tinyint`, `1.0`, `1`, `1e2`, `100`, `"+07"`, `7`,
		}},
		{typ: "int not null", pairs: []string{
			`null`, `!column v: a value is required`, `01`, `!JSON`, `""`, `!a number`,
		}},
		{typ: "bigint", pairs: []string{
			`9223372036854775807`, ``, `-9223372036854775808`, ``, `9223372036854775808`, `!range`,
			`1.5`, `!after the point`,
			`18446744073709551617`, `!range`, `"1.000"`, `!ambiguous`, `"1,000"`, `!separators`,
			`1e99999999999`, `!number`,
			`-0`, `0`, `0e500`, `0`, `NaN`, `!number`, `[1]`, `!found an array`, `1200e-2`, `12`,
		}},
		{typ: "double", pairs: []string{
			`0.1`, ``, `0.10000000000000001`, `0.1`, `3`, `3.0`, `-0.0`, ``, `9007199254740992`, `9007199254740992.0`,
			`9007199254740993`, `!exactly`, `9007199254740993.0`, `!exactly`, `0.12345678901234567890`, `!exactly`,
			`1e999`, `!exactly`, `1e-999`, `!exactly`, `5e-324`, ``, `123456789012345680000`, `1.2345678901234568e+20`,
			`NaN`, `"NaN"`, `"-Infinity"`, ``, `"0x10"`, `!number`, `"1_0"`, `!number`,
		}},
		{typ: "float", pairs: []string{
			`0.1`, ``, `0.10000000149011612`, `0.1`, `16777217`, `!exactly`, `1e39`, `!exactly`,
		}},
		{typ: "decimal(5,2)", pairs: []string{
			`-999.99`, ``, `1000`, `!range`, `0.001`, `!after the point`, `"-.05"`, `-0.05`, `1.2300`, `1.23`,
			`1e2`, `100.00`,
		}},
		{typ: "decimal(38,10)", pairs: []string{
			`-1234567890123456789012345678.0123456789`, ``, `12345678.9012345678`, ``, `1e27`,
			`1000000000000000000000000000.0000000000`, `1e28`, `!range`,
		}},
		{typ: "string", pairs: []string{
			`"a\n\"\\é"`, ``, `"\ud83d\ude00"`, `"😀"`, `"\ud83d"`, `!surrogate`, "\"\xff\"", `!invalid UTF-8`,
			`12`, `!a string`,
		}},
		{typ: "struct<a:int>", o: JSONOptions{IgnoreUnknownNulls: true}, pairs: []string{
			`{"x": null,"a":1}`, `{"a":1}`, `{"x":0}`, `!no such column`, `{"x":nil}`, `!JSON`,
		}},
		{typ: "binary", pairs: []string{`"AP8="`, ``, `"AP8"`, `"AP8="`, `""`, ``, `"a b"`, `!base64`}},
		{typ: "date", pairs: []string{
			`"2024-02-29"`, ``, `"2023-02-29"`, `!a date`, `"01/02/2024"`, `!a date`, `"-0001-01-01"`, ``,
			`"+10000-01-01"`, ``,
			`"2024-01-02 00:00:00"`, `"2024-01-02"`, `"2024-01-02T00:00:01"`, `!a date`, `19000`, `!a date`,
		}},
		{typ: "timestamp", pairs: []string{
			`"1969-12-31T23:59:59.999999Z"`, ``, `"2026-01-31 12:00:00.500000000+0530"`, `"2026-01-31T06:30:00.5Z"`,
			`"2026-01-31T12:00:00.0000001Z"`, `!microsecond`, `"2026-01-31T12:00:00"`, `!no offset`,
			`1769860800`, `!RFC 3339`,
			`"2026-01-31T24:00:00Z"`, `!RFC`, `"+294247-01-10T04:00:54.775807Z"`, ``,
			`"+294247-01-10T04:00:54.775808Z"`,
			`!range`, `"-290308-12-21T19:59:05.224192Z"`, ``,
		}},
		{typ: "timestamp", o: JSONOptions{Zone: berlin, EpochUnit: time.Millisecond}, pairs: []string{
			`"2026-07-01 12:00"`, `"2026-07-01T10:00:00Z"`, `"2026-03-29T02:30:00"`, `!skip or repeat`,
			`"2026-10-25T02:30:00"`, `!skip or repeat`, `1500.25`, `"1970-01-01T00:00:01.50025Z"`,
			`0.0001`, `!microsecond`,
		}},
		{typ: "timestamp", o: JSONOptions{TruncateTimes: true, EpochUnit: time.Nanosecond}, pairs: []string{
			`"2026-01-31T12:00:00.1234569Z"`, `"2026-01-31T12:00:00.123456Z"`,
			`1999.5`, `"1970-01-01T00:00:00.000001Z"`,
			`-1`, `"1969-12-31T23:59:59.999999Z"`,
		}},
		{typ: "timestamp_ntz", pairs: []string{
			`"2026-01-31T12:00:00"`, ``, `"2026-01-31T12:00:00Z"`, `!without a zone`,
		}},
		{typ: "array<array<int>>", pairs: []string{
			`[[1,null],[],null]`, ``, `[[1,]]`, `!JSON`, `[1]`, `!v.element: expected`,
		}},
		{typ: "map<int,string>", pairs: []string{
			`{"2":"a","1":null}`, ``, `{"1":"a","01":"b"}`, `!key`, `{"x":""}`, `!v.key`,
		}},
		{typ: "map<array<int>,int>", pairs: []string{
			`[[[1],2],[[],3]]`, ``, `[[[1],2],[[1],3]]`, `!key`, `[[[1]]]`, `!object`,
		}},
		{typ: "struct<a:int,b:string>", pairs: []string{
			` { "B" : "x" , "\u0061" : 1 } `, `{"a":1,"b":"x"}`, `{}`, `{"a":null,"b":null}`, `{"a":1,"A":1}`, `!twice`,
			`{"c":null}`, `!column v.c: the table has no such column`,
		}},
		{typ: "struct<a:int>", o: JSONOptions{IgnoreUnknown: true}, pairs: []string{`{"c":[{}],"a":1}`, `{"a":1}`}},
		{typ: "struct<a:int not null>", pairs: []string{`null`, `!a field of the struct is NOT NULL`}},
		{typ: "variant", pairs: []string{
			`{"a":[1,-0.50,1e+00,null,true,"x",12345678901234567890123],"b":{}}`, ``, `null`, ``,
			`{"a":1,"a":1}`, `!duplicate`,
			`0.1234567890123456789012345678901234567891`, `!exactly`, strings.Repeat("[", 1001), `!limit of 1000`,
		}},
	} {
		tt.o.Allocator = arrowtest.Allocator(t)
		for i := 0; i < len(tt.pairs); i += 2 {
			in, want := `{"v":`+tt.pairs[i]+`}`, tt.pairs[i+1]
			if want == "" {
				want = in
			} else if want[0] != '!' {
				want = `{"v":` + want + `}`
			}
			if got := jsonOf(ReadJSON(strings.NewReader(in), schemaOf(t, "v:"+tt.typ), tt.o)); !matches(got, want) {
				t.Errorf("%s %.60s:\n got %s\nwant %s", tt.typ, in, got, want)
			}
		}
	}
}

// Invariant 5.
func TestLines(t *testing.T) {
	long := `{"a":"` + strings.Repeat("x", 200_000) + `"}`
	for _, tt := range []struct {
		in, want string
		o        JSONOptions
	}{
		{in: "", want: ""},
		{in: "\ufeff{\"a\":\"1\"}\r\n\r\n \t\n\ufeff{}", want: "{\"a\":\"1\"}\n{\"a\":null}"},
		{in: "\n\n{\n}", want: "!line 3 is not a JSON object in UTF-8: unexpected end"},
		{in: "{}\r{}", want: "!end each object with a line feed"},
		{in: "[{}]", want: "!one object on each line"},
		{in: "null", want: "!line 1 is not a JSON object"},
		{in: "\xff\xfe{\x00}\x00\n\x00", want: `{"a":null}`},
		{in: "\xfe\xff\x00{\x00}", want: `{"a":null}`},
		{in: "\xfe\xff\x00{\x00\"\xd8\x3d\x00\"", want: "!line 1: the text is cut off inside a character"},
		{in: "{\x00}\x00", want: "!line 1 is not a JSON object in UTF-8"},
		{in: "\ufeff{\"a\":\"\xff\"}", want: "!UTF-8"},
		{in: long + "\r\n", want: long, o: JSONOptions{MaxLineBytes: len(long)}},
		{in: "{}\n" + long, want: "!line 2: the line is longer than the limit MaxLineBytes of 99", o: JSONOptions{
			MaxLineBytes: 99,
		}},
		{in: long + "\n{}", want: `{"a":null}`, o: JSONOptions{
			MaxLineBytes: 99, OnBadLine: func(*LineError) error { return nil },
		}},
		{in: `{"b":1,"c":1}`, want: "!MaxColumns of 1", o: JSONOptions{AddColumns: true, MaxColumns: 1}},
		{in: strings.Repeat(`{"b":`, 200), want: "!limit of 32", o: JSONOptions{AddColumns: true}},
		{in: `{"b c":1}`, want: "!line 1, column `b c`: has a blank", o: JSONOptions{
			AddColumns: true, CheckName: func(string) error { return errors.New("has a blank") },
		}},
		{in: "{}", want: "!EpochUnit", o: JSONOptions{EpochUnit: time.Hour}},
	} {
		if got := jsonOf(ReadJSON(strings.NewReader(tt.in), schemaOf(t, "a:string"), tt.o)); !matches(got, tt.want) {
			t.Errorf("%.40q:\n got %.200s\nwant %.200s", tt.in, got, tt.want)
		}
	}
	broken := io.MultiReader(strings.NewReader("{}\n{}"), iotest.ErrReader(io.ErrClosedPipe))
	if err := WriteJSON(io.Discard, ReadJSON(broken, nil, JSONOptions{})); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a failed read gave %v", err)
	}
}

// Invariant 2. Invariant 4.
func TestInference(t *testing.T) {
	for _, tt := range []struct {
		lines   string
		rows    int
		schemas string
		bad     string
	}{
		{lines: `{"a":1,"b":"x"} {"c":[{"d":true}],"A":2}`, schemas: "a:bigint,b:string,c:array<struct<d:boolean>>"},
		{lines: `{"a":1,"b":1} {"a":1.5,"b":9223372036854775808}`, schemas: "a:double,b:decimal(38,0)"},
		{lines: `{"a":9007199254740993} {"a":1.5}`, schemas: "a:bigint", bad: "2a"},
		{lines: `{"a":1} {"a":1.5,"b":{"c":1},"a":1} {"a":"x"} {"b":2}`, schemas: "a:bigint,b:bigint", bad: "2a3a"},
		{lines: `{"a":1,"b":null} {"a":1.5} {"b":{"c":1}} {"b":{"d":"x"}}`, rows: 1, bad: "2a",
			schemas: "a:bigint a:bigint,b:struct<c:bigint> a:bigint,b:struct<c:bigint,d:string>"},
		{lines: `{"a":[],"b":{},"c":{"d":null}}`, schemas: "a:array<string>,b:map<string,string>,c:struct<d:string>"},
		{lines: `{"a":[],"b":{}} {"a":[null,1,2.5],"b":{"c":1}}`, schemas: "a:array<double>,b:struct<c:bigint>"},
	} {
		var schemas []string
		var bad string
		o := JSONOptions{BatchRows: tt.rows, Allocator: arrowtest.Allocator(t), OnBadLine: func(e *LineError) error {
			if bad += fmt.Sprint(e.Line, e.Column); string(e.Text) != strings.Fields(tt.lines)[e.Line-1] {
				t.Errorf("line %d is given as %s", e.Line, e.Text)
			}
			return nil
		}}
		for batch, err := range ReadJSON(strings.NewReader(strings.ReplaceAll(tt.lines, " ", "\n")), nil, o) {
			if err != nil {
				t.Fatal(err)
			}
			schemas = append(schemas, columnsOf(t, batch.Schema()))
		}
		if got := strings.Join(schemas, " "); got != tt.schemas || bad != tt.bad {
			t.Errorf("%s: got %s and bad lines %q, want %s and %q", tt.lines, got, bad, tt.schemas, tt.bad)
		}
	}
}

// Invariant 1.
func TestInferredTypesChangeNoValue(t *testing.T) {
	for _, tt := range []struct{ values, refusal string }{
		{`3 "003"`, `the string "003"`},
		{`3 "3"`, `the string "3"`},
		{`0.5 "0.50"`, `the string "0.50"`},
		{`false "TRUE"`, `the string "TRUE"`},
		{`[{"n":3}] [{"n":"03"}]`, "v.element.n"},
		{`99999999999999.99`, "a double can't hold"},
		{`0.5 0.10000000000000004`, "a double can't hold"},
		{`0.5 4e-324`, "a double can't hold"},
		{`0.5 1152921504606847000`, "a double can't hold"},
		{`1152921504606847000 0.5`, "column v"},
		{`0.5 "NaN" 0.30000000000000004 1e+300`, ""},
	} {
		var lines []string
		for value := range strings.FieldsSeq(tt.values) {
			lines = append(lines, `{"v":`+value+`}`)
		}
		text := strings.Join(lines, "\n")
		want := text
		if tt.refusal != "" {
			want = "!" + tt.refusal
		}
		for _, o := range []JSONOptions{{BatchRows: 1}, {}} {
			if got := jsonOf(ReadJSON(strings.NewReader(text), nil, o)); !matches(got, want) {
				t.Errorf("%s in batches of %d: got %s, want %s", tt.values, o.BatchRows, got, want)
			}
			if _, err := InferJSON(strings.NewReader(text), nil, o); (err != nil) != (tt.refusal != "") {
				t.Errorf("%s in batches of %d: InferJSON returned %v", tt.values, o.BatchRows, err)
			}
		}
	}
}

// Invariant 5.
func TestNullsTakeBoundedMemory(t *testing.T) {
	wide := `{"a":[{"z":1}]`
	for i := range 1000 {
		wide += fmt.Sprintf(`,"k%d":1`, i)
	}
	wide += "}"
	var rows []int64
	for batch, err := range ReadJSON(strings.NewReader(strings.Repeat("{}\n", 60_000)+wide), nil, JSONOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, batch.NumRows())
	}
	if fmt.Sprint(rows) != "[60000 1]" {
		t.Errorf("the batches have %v rows", rows)
	}
	line := `{"v":[` + wide + strings.Repeat(",null", 60_000) + "]}"
	if got := jsonOf(ReadJSON(strings.NewReader(line), nil, JSONOptions{})); !matches(got, "!limit of 128 MiB") {
		t.Errorf("got %.100s", got)
	}
}

func TestInferJSONLooksAtAllLines(t *testing.T) {
	lines := strings.NewReader(`{"a":1,"b":1,"c":[]}` + "\n" + `{"b":1.5,"c":[true]}`)
	s, err := InferJSON(lines, schemaOf(t, "a:int"), JSONOptions{BatchRows: 1})
	if err != nil || columnsOf(t, s) != "a:int,b:double,c:array<boolean>" {
		t.Errorf("got %v, %v", s, err)
	}
}

func TestBatchesLackTheComputedColumnsThatLinesLack(t *testing.T) {
	fields := schemaOf(t, "a:int,b:int not null").Fields()
	fields[1].Metadata = arrow.MetadataFrom(map[string]string{"CURRENT_DEFAULT": "7"})
	const lines = "{\"a\":1}\n{\"a\":2,\"b\":2}\n{\"a\":3}\n{\"a\":4}"
	if got := jsonOf(ReadJSON(strings.NewReader(lines), arrow.NewSchema(fields, nil), JSONOptions{})); got != lines {
		t.Errorf("got %s", got)
	}
}

const allTypes = "b:boolean,i:smallint,l:bigint,f:float,d:double,m:decimal(30,4),s:string,y:binary,day:date," +
	"t:timestamp,n:timestamp_ntz,a:array<struct<x:int,y:array<string>>>,k:map<string,double>,v:variant"

const allValues = `{"b":true,"i":-3,"l":12,"f":0.5,"d":1e+300,"m":-1.2500,"s":"é\n","y":"AA==","day":"2026-01-31",` +
	`"t":"2026-01-31T01:02:03.4Z","n":"2026-01-31T01:02:03","a":[{"x":1,"y":["z"]},null],"k":{"p":1.5},"v":{"q":[1]}}`

// Invariant 2. Invariant 3.
func TestTextsReadBackEqual(t *testing.T) {
	s := schemaOf(t, allTypes)
	b, err := NewJSONBuilder(s, JSONOptions{Allocator: arrowtest.Allocator(t)})
	if err != nil {
		t.Fatal(err)
	}
	var row []string
	for batch, err := range ReadJSON(strings.NewReader(allValues), s, JSONOptions{}) {
		for i := 0; err == nil && i < s.NumFields(); i++ {
			var texts []string
			texts, err = Texts(batch.Column(i))
			row = append(row, texts...)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	bad, _ := errors.AsType[*LineError](b.AddTexts(append(row[:len(row)-1:len(row)-1], "{"), nil))
	if err := b.AddTexts(row, nil); err != nil || bad == nil || bad.Column != "v" {
		t.Fatal(err, bad)
	}
	batch := b.NewBatch()
	defer batch.Release()
	if got := jsonOf(one(batch)); got != allValues {
		t.Errorf("got %s", got)
	}
}

// FuzzJSON checks that bad lines change nothing, and that rows read back equal. Invariant 2. Invariant 3. Invariant 5.
func FuzzJSON(f *testing.F) {
	f.Add([]byte(allValues+"\n"+allValues[:150]+"\n{}"), false)
	f.Add([]byte(allValues+"\n"+`{"l":1.5,"z":[[],{}]}`+"\n"+`{"i":1e30,"z":{"a":null}}`), true)
	known := schemaOf(f, allTypes)
	f.Fuzz(func(t *testing.T, text []byte, infer bool) {
		s, o := known, JSONOptions{AddColumns: true, Allocator: arrowtest.Allocator(t)}
		if infer {
			s = nil
		}
		all, _ := NewJSONBuilder(s, o)
		good, _ := NewJSONBuilder(s, o)
		for line := range bytes.Lines(text) {
			if all.Add(line) == nil && good.Add(line) != nil {
				t.Fatalf("only a bad line made room for %s", line)
			}
		}
		a, b := all.NewBatch(), good.NewBatch()
		defer a.Release()
		defer b.Release()
		written := jsonOf(one(a))
		if clean := jsonOf(one(b)); written != clean || !a.Schema().Equal(b.Schema()) {
			t.Fatalf("bad lines left a trace:\n%s\n%s", written, clean)
		}
		if again := jsonOf(ReadJSON(strings.NewReader(written), a.Schema(), JSONOptions{})); again != written {
			t.Fatalf("wrote\n%s\nand read\n%s", written, again)
		}
	})
}

func BenchmarkReadJSON(b *testing.B) {
	s := schemaOf(b,
		"id:bigint,customer:string,amount:decimal(12,2),score:double,at:timestamp,paid:boolean,note:string")
	var text []byte
	for i := range 100_000 {
		text = fmt.Appendf(text,
			`{"id":%d,"customer":"c-%d","amount":%d.%02d,"score":%g,`+
				`"at":"2026-01-31T12:00:%02d.123Z",`+
				`"paid":true,"note":"carefully final deposits detect slyly"}`+"\n", i*7919, i%997, i,
			i%100, float64(i)/7,
			i%60)
	}
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		for _, err := range ReadJSON(bytes.NewReader(text), s, JSONOptions{}) {
			if err != nil {
				b.Fatal(err)
			}
		}
	}
}
