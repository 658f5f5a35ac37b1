package table

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

// sqlColumns returns columns that are written as in CREATE TABLE.
func sqlColumns(t *testing.T, ddl string) *arrow.Schema {
	t.Helper()
	parsed, err := schema.ParseType("struct<" + ddl + ">")
	if err != nil {
		t.Fatal(err)
	}
	s, err := schema.ToArrow(parsed.Nested.Fields)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func sqlType(t *testing.T, ddl string) arrow.DataType { return sqlColumns(t, "c "+ddl).Field(0).Type }

// stockOf returns a table with the given columns and rows.
func stockOf(t *testing.T, ddl string, d deltaskip.Definition, rows ...string) stock {
	t.Helper()
	o := deltaskip.Options{NoMaintenance: true}
	o.Commit.Memory = arrowtest.Allocator(t)
	table, err := deltaskip.Create(t.Context(), memstore.New(), sqlColumns(t, ddl), d, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	s := stock{table, t}
	for _, row := range rows {
		s.add(row)
	}
	return s
}

// counts checks how many rows match a predicate.
func (s stock) counts(where string, want int64) {
	s.t.Helper()
	if n, err := s.Count(s.t.Context(), deltaskip.Where(where)); err != nil || n != want {
		s.t.Errorf("%s: %d rows, want %d: %v", where, n, want, err)
	}
}

func (s stock) parquetFiles() (n int) {
	for e, err := range s.Store().(*memstore.Store).Walk(s.t.Context(), func(string) bool { return false }) {
		s.ok(nil, err)
		if strings.HasSuffix(e.Name, ".parquet") {
			n++
		}
	}
	return n
}

func TestWiderTypesKeepTheFiles(t *testing.T) {
	for _, c := range []struct{ from, to, old, wide, oldSQL, wideSQL string }{
		{"tinyint", "smallint", "-128", "300", "-128", "300"},
		{"int", "bigint", "7", "5000000000", "7", "5000000000"},
		{"int", "double", "7", "7.5", "7", "7.5"},
		{"float", "double", "0.5", "1e100", "0.5", "1e100"},
		{"bigint", "decimal(22,2)", "7", `"7.25"`, "7", "7.25"},
		{"decimal(4,1)", "decimal(12,3)", `"1.5"`, `"123456.125"`, "1.5", "123456.125"},
		{"date", "timestamp_ntz", `"2020-01-02"`, `"2020-01-02 03:00:00"`,
			"TIMESTAMP_NTZ '2020-01-02 00:00:00'", "TIMESTAMP_NTZ '2020-01-02 03:00:00'"},
	} {
		for _, partitionBy := range [][]string{nil, {"c"}} {
			t.Run(fmt.Sprint(c.from, " to ", c.to, partitionBy), func(t *testing.T) {
				s := stockOf(t, "id int, c "+c.from, deltaskip.Definition{PartitionBy: partitionBy}, `{"c":`+c.old+`}`)
				s.counts("c = "+c.oldSQL, 1) // so that the open table has the files in memory, with the old type
				s.ok(s.ChangeType(t.Context(), "C", sqlType(t, c.to), deltaskip.TypeOptions{}))
				if s.parquetFiles() != 1 || !s.newest().Metadata.Enabled("delta.enableTypeWidening") {
					t.Errorf("%d files, %v", s.parquetFiles(), s.Head().Metadata.Configuration)
				}
				s.add(`{"c":` + c.wide + `}`)
				s.counts("c = "+c.oldSQL, 1)
				s.counts("c = "+c.wideSQL, 1)
			})
		}
	}
}

func TestWideningIsRecordedInTheNearestField(t *testing.T) {
	s := stockOf(t, "id int, l array<struct<m: map<smallint, array<int>>>>", deltaskip.Definition{},
		`{"id":1,"l":[{"m":[{"key":1,"value":[2]}]}]}`)
	ctx, long := t.Context(), arrow.PrimitiveTypes.Int64
	s.ok(s.Upsert(ctx, s.batch(`{"id":2}`), "id"))
	s.ok(s.ChangeType(ctx, "l.element.m.key", long, deltaskip.TypeOptions{}))
	s.ok(s.ChangeType(ctx, "l.element.m.value.element", long, deltaskip.TypeOptions{Rewrite: true}))
	const changes = `"delta.typeChanges":[{"fieldPath":"key","fromType":"short","toType":"long"},` +
		`{"fieldPath":"value.element","fromType":"integer","toType":"long"}]`
	if got := s.newest().Metadata.SchemaString; !strings.Contains(got, changes) {
		t.Error(got)
	}
	s.expect(s.protocol(), "3 7 [typeWidening] [appendOnly invariants typeWidening]")
	s.ok(s.ChangeType(ctx, "id", long, deltaskip.TypeOptions{}))
	s.logged(`CHANGE COLUMN {"column":"{\"metadata\":{},\"name\":\"id\",\"nullable\":true,\"type\":\"long\"}"}`)
	if r, err := s.Upsert(ctx, s.batch(`{"id":2}`, `{"id":5000000000}`), "id"); err != nil || r.RowsUpdated != 1 {
		t.Errorf("keys of the old type: %+v, %v", r, err)
	}
	if c, err := s.ChangeType(ctx, "id", long, deltaskip.TypeOptions{Rewrite: true}); err != nil || c.TxnID != "" {
		t.Errorf("the same type: %+v, %v", c, err)
	}

	s.ok(s.ChangeType(ctx, "l.element.m.key", arrow.BinaryTypes.String, deltaskip.TypeOptions{Rewrite: true}))
	got := s.newest().Metadata.SchemaString
	if strings.Contains(got, `"short"`) || !strings.Contains(got, "value.element") {
		t.Errorf("a rewrite drops the record of its own part, and no other: %s", got)
	}
	s.expect(s.rows(), `{"id":1,"l":[{"m":[{"key":"1","value":[2]}]}]}`, `{"id":2}`, `{"id":5000000000}`)
}

// Invariant 1 of package rewrite.
func TestARewriteConvertsExactlyOrNotAtAll(t *testing.T) {
	for _, c := range []struct{ from, to, value, using, want, refusal string }{
		{from: "int", to: "string", value: "-7", want: "'-7'"},
		{from: "int", to: "bigint", value: "7", want: "7"},
		{from: "bigint", to: "smallint", value: "300", want: "300"},
		{from: "string", to: "date", value: `"2020-01-02"`, want: "DATE '2020-01-02'"},
		{from: "double", to: "decimal(9,2)", value: "0.1", want: "0.10"},
		{from: "bigint", to: "timestamp", value: "15", using: "timestamp_millis(c)", want: "timestamp_micros(15000)"},
		{from: "bigint", to: "bigint", value: "15", using: "c * 1000", want: "15000"},
		{from: "int", to: "decimal(9,2)", value: "1999", using: "c / 100", want: "19.99"},
		{from: "string", to: "int", value: `"007"`, using: "CAST(c AS int)", want: "7"},

		{from: "bigint", to: "smallint", value: "70000", refusal: "out of range"},
		{from: "string", to: "int", value: `"007"`, refusal: "not the same"},
		{from: "string", to: "int", value: `"x"`, refusal: "malformed"},
		{from: "double", to: "bigint", value: "1.5", refusal: "not the same"},
		{from: "double", to: "float", value: "0.1", refusal: "not the same"},
		{from: "bigint", to: "double", value: `"9007199254740993"`, refusal: "not the same"},
		{from: "bigint", to: "double", value: `"9223372036854775807"`, refusal: "not the same"},
		{from: "decimal(9,2)", to: "decimal(9,1)", value: `"1.25"`, refusal: "not the same"},
		{from: "int", to: "boolean", value: "2", refusal: "not the same"},
		{from: "timestamp", to: "date", value: `"2020-01-02T03:00:00Z"`, refusal: "not the same"},
		{from: "binary", to: "string", value: `"/w=="`, refusal: "UTF-8"},
		{from: "int", to: "int", value: "5", using: "c / 2", refusal: "not the same"},
		{from: "int", to: "timestamp", value: "5", using: "c + 1", refusal: "without a unit"},
	} {
		t.Run(fmt.Sprint(c.from, " ", c.value, " to ", c.to), func(t *testing.T) {
			s := stockOf(t, "id int, c "+c.from, deltaskip.Definition{}, `{"id":1}`, `{"id":2,"c":`+c.value+`}`)
			o := deltaskip.TypeOptions{Rewrite: true, Using: c.using}
			_, err := s.ChangeType(t.Context(), "c", sqlType(t, c.to), o)
			if c.refusal == "" {
				s.ok(nil, err)
				s.counts("id = 2 AND c = "+c.want+" OR id = 1 AND c IS NULL", 2)
				s.expect(s.protocol(), "1 2 [] []")
				return
			}
			if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Column != "c" ||
				!strings.Contains(err.Error(), c.refusal) || s.newest().Version != 2 || s.parquetFiles() != 2 {
				t.Errorf("version %d, %d files: %v", s.Head().Version, s.parquetFiles(), err)
			}
		})
	}
}

func TestTypesThatCannotChange(t *testing.T) {
	s := stockOf(t, "id int, n int, p string, s struct<a: int>, l array<int>", deltaskip.Definition{
		PartitionBy: []string{"p"},
		Properties:  properties{"delta.enableTypeWidening": "false", "delta.constraints.positive": "n > 0"},
	}, `{"n":1}`)
	rewrite := deltaskip.TypeOptions{Rewrite: true}
	using := func(sql string) deltaskip.TypeOptions { return deltaskip.TypeOptions{Rewrite: true, Using: sql} }
	for _, c := range []struct {
		column, to string
		o          deltaskip.TypeOptions
		want       string
	}{
		{"id", "bigint", deltaskip.TypeOptions{}, "delta.enableTypeWidening is false"},
		{"id", "string", deltaskip.TypeOptions{}, "doesn't widen int to string"},
		{"id", "bigint", deltaskip.TypeOptions{Using: "id"}, "needs a rewrite"},
		{"id", "timestamp", rewrite, "without a unit"},
		{"id", "bigint", using("absent"), "absent"},
		{"id", "bigint", using("1 +"), "1 +"},
		{"n", "bigint", rewrite, "constraint positive"},
		{"p", "binary", rewrite, "partitioned by"},
		{"s", "string", rewrite, "one part"},
		{"s.b", "string", rewrite, "no column s.b"},
		{"id, n", "string", rewrite, "one column"},
		{"l.element", "bigint", using("id"), "inside an array"},
	} {
		s.refuses(c.want)(s.ChangeType(t.Context(), c.column, sqlType(t, c.to), c.o))
	}
	s.ok(s.SetProperties(t.Context(), properties{"delta.appendOnly": "true"}))
	s.refuses("delta.appendOnly")(s.ChangeType(t.Context(), "id", sqlType(t, "bigint"), rewrite))
}

// Invariant 2 of package rewrite.
func TestARewriteTakesInWhatOthersCommitMeanwhile(t *testing.T) {
	for _, c := range []struct {
		to          string // bigint leaves the metadata as it is
		partitionBy []string
	}{{"string", nil}, {"bigint", nil}, {"string", []string{"part"}}, {"bigint", []string{"part"}}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s := newStock(t, deltaskip.Definition{
				PartitionBy: c.partitionBy,
				Properties:  properties{vectorsOn: "true", "delta.isolationLevel": "WriteSerializable"},
			})
			s.ok(s.Append(t.Context(), s.batch(`{"id":1,"v":1}`, `{"id":2,"v":2}`)))
			s.add(`{"id":3,"v":3}`)
			other, batches := stockIn(t, s.Store(), deltaskip.Definition{}), 0
			progress := func(done, total int64) {
				switch batches++; batches {
				case 1:
					other.add(`{"id":4,"v":4}`)
				case 3:
					other.ok(other.Delete(t.Context(), "id = 1"))
				}
			}
			o := deltaskip.TypeOptions{Rewrite: true, Using: "v * 10", Progress: progress}
			s.ok(s.ChangeType(t.Context(), "v", sqlType(t, c.to), o))
			s.counts("CAST(v AS int) = id * 10", 3)
			s.counts("true", 3)
			if batches != 4 || s.parquetFiles() != 6 {
				t.Errorf("%d files were written, and the store has %d", batches, s.parquetFiles())
			}
		})
	}
}

// A compacted file has the old type, and no reader could open it, even if all its rows were marked.
func TestARewriteLeavesNoFileOfACompaction(t *testing.T) {
	other := newStock(t, deltaskip.Definition{Properties: properties{vectorsOn: "true"}})
	other.add(`{"id":1,"v":1}`)
	other.add(`{"id":2,"v":2}`)
	o := deltaskip.Options{NoMaintenance: true}
	o.Commit.Rearranged = true
	o.Commit.Compaction = true
	s := stock{must(deltaskip.Open(t.Context(), other.Store(), o)), t}
	defer s.Close()
	compact := sync.OnceFunc(func() { must(other.Compact(t.Context(), deltaskip.CompactOptions{})) })
	rewrite := deltaskip.TypeOptions{Rewrite: true, Progress: func(_, _ int64) { compact() }}
	committed := must(s.ChangeType(t.Context(), "v", arrow.BinaryTypes.String, rewrite))
	for add, err := range committed.Written.Adds() {
		if err != nil || add.DeletionVector != nil {
			t.Errorf("the rewrite keeps %+v, %v", add, err)
		}
	}
	s.expect(s.rows(), `{"id":1,"v":"1"}`, `{"id":2,"v":"2"}`)
}

func TestARewriteReturnsAPanicAsAnError(t *testing.T) {
	s := stockOf(t, "id int", deltaskip.Definition{}, `{"id":1}`)
	table := must(deltaskip.Open(t.Context(), s.Store(), onlyCommits))
	defer table.Close()
	o := deltaskip.TypeOptions{Rewrite: true, Progress: func(_, _ int64) { panic("no progress") }}
	_, err := table.ChangeType(t.Context(), "id", arrow.BinaryTypes.String, o)
	if !strings.Contains(fmt.Sprint(err), "no progress") || s.parquetFiles() != 1 {
		t.Errorf("%d files: %v", s.parquetFiles(), err)
	}
}

func TestARewriteKeepsTheOtherColumns(t *testing.T) {
	const row = `{"id":1,"at":"2020-01-02T03:04:05.000006Z","s":{"v":2},"m":[{"key":"k","value":1.5}]}`
	d := deltaskip.Definition{PartitionBy: []string{"at"}, Properties: properties{mapping: "id"}}
	s := stockOf(t, "id int, at timestamp, s struct<v: int>, m map<string, double>", d, row)
	before := s.rows()
	s.ok(s.ChangeType(t.Context(), "id", arrow.PrimitiveTypes.Int16, deltaskip.TypeOptions{Rewrite: true}))
	s.ok(s.AddColumnWith(t.Context(), structField("s", longField("none")), "NULL"))
	s.expect(s.rows(), before...)
}

func TestAddColumnWith(t *testing.T) {
	s, ctx := newStock(t, deltaskip.Definition{PartitionBy: []string{"part"}, Properties: properties{
		mapping: "name", feedOn: "true", "delta.enableRowTracking": "true",
	}}), t.Context()
	s.add(stockRow(0, 5), `{"id":1}`)
	status := sqlColumns(t, "status string").Field(0)
	committed, err := s.AddColumnWith(ctx, status, "'new'")
	if err != nil || committed.Version != 2 {
		t.Fatal(committed, err)
	}
	s.add(`{"id":2}`)
	if again, err := s.AddColumnWith(ctx, status, "'newer'"); err != nil || again.TxnID != "" {
		t.Errorf("the column exists: %+v, %v", again, err)
	}
	s.ok(s.AddColumnWith(ctx, structField("s", longField("twice")), "s.a + v * 2"))
	s.ok(s.AddColumnWith(ctx, sqlColumns(t, "l array<bigint>").Field(0), "CASE WHEN id = 1 THEN array(1, 2) END"))
	s.expect(s.rows(), `{"id":0,"part":"a","s":{"a":0,"twice":10},"status":"new","v":5}`,
		`{"id":1,"l":[1,2],"status":"new"}`, `{"id":2}`)
	from := int64(2)
	if changes, err := s.changes(deltaskip.ChangeQuery{From: from, To: &from}); err != nil || len(changes) != 4 {
		t.Errorf("two rows are deleted and inserted: %v, %v", changes, err)
	}
	s.refuses("one at a time")(s.AddColumnWith(ctx, structField("s", longField("x"), longField("y")), "1"))
	s.refuses("empty")(s.AddColumnWith(ctx, longField("x"), " "))
	if _, err := s.AddColumnWith(ctx, longField("x"), "1.5"); err == nil || s.newest().Version != 5 {
		t.Errorf("a value that doesn't fit: %v", err)
	}
}

// Invariant 1 of package rewrite.
func TestARewriteMatchesFieldsByName(t *testing.T) {
	const pair = "struct<a: int, b: bigint>"
	for _, c := range []struct{ typ, sql, want, refusal string }{
		{typ: pair, sql: "named_struct('B', b, 'a', a)", want: `{"a":1,"b":2}`},
		{typ: pair, sql: "struct(b, a)", want: `{"a":1,"b":2}`},
		{typ: pair, sql: "old", want: `{"a":1,"b":2}`},
		{typ: pair, sql: "struct(b)", want: `{"b":2}`},
		{typ: "array<" + pair + ">", sql: "array(old)", want: `[{"a":1,"b":2}]`},
		{typ: "map<int," + pair + ">", sql: "map(0, old)", want: `[{"key":0,"value":{"a":1,"b":2}}]`},
		{typ: "struct<s: " + pair + ">", sql: "named_struct('s', old)", want: `{"s":{"a":1,"b":2}}`},

		{typ: pair, sql: "struct(1, 2)", refusal: "no field col1"},
		{typ: pair, sql: "named_struct('a', 1, 'c', 2)", refusal: "no field c"},
		{typ: pair, sql: "named_struct('a', 1, 'A', 2)", refusal: "twice"},
		{typ: pair, sql: "coalesce(old, struct(a, b))", refusal: "different types"},
		{typ: pair, sql: "CASE WHEN a = 0 THEN struct(a, b) ELSE old END", refusal: "different types"},
		{typ: "array<" + pair + ">", sql: "array(struct(a, b), old)", refusal: "different types"},
	} {
		t.Run(c.sql, func(t *testing.T) {
			s := stockOf(t, "a int, b int, old struct<b: int, a: int>", deltaskip.Definition{},
				`{"a":1,"b":2,"old":{"a":1,"b":2}}`)
			_, err := s.AddColumnWith(t.Context(), sqlColumns(t, "c "+c.typ).Field(0), c.sql)
			if c.refusal == "" {
				s.ok(nil, err)
				s.expect(s.rows(), `{"a":1,"b":2,"c":`+c.want+`,"old":{"a":1,"b":2}}`)
			} else if !strings.Contains(fmt.Sprint(err), c.refusal) {
				t.Errorf("%v: %v", err, s.rows())
			}
		})
	}
}

func TestARewriteReadsPartitionsInTheZoneOfTheirWriters(t *testing.T) {
	for _, session := range []*time.Location{nil, time.FixedZone("", -5*3600)} {
		s := stockOf(t, "id int, at timestamp", deltaskip.Definition{PartitionBy: []string{"at"}},
			`{"id":1,"at":"2020-01-02T03:00:00Z"}`)
		txn := must(s.Begin(t.Context()))
		local := s.adds()[0]
		local.PartitionValues = map[string]*string{"at": new("2020-01-02 05:00:00")}
		txn.Actions = append(txn.Actions, local)
		s.ok(s.Commit(t.Context(), txn))
		o := deltaskip.Options{NoMaintenance: true, Zone: session}
		o.Commit.PartitionZone = time.FixedZone("", 2*3600)
		table := must(deltaskip.Open(t.Context(), s.Store(), o))
		defer table.Close()
		s.ok(table.AddColumnWith(t.Context(), longField("seconds"), "unix_seconds(at) % 86400"))
		s.counts("at = TIMESTAMP '2020-01-02 03:00:00Z' AND seconds = 3 * 3600", 1)
	}
}

func TestAStringLiftsTheLengthOfItsPartAlone(t *testing.T) {
	for _, c := range []struct{ typ, column, fits, refused string }{
		{"varchar(3)", "c", `"long"`, ""},
		{"char(3)", "c", `"long"`, ""},
		{"struct<a: char(3), b: varchar(3)>", "c.a", `{"a":"long"}`, `{"b":"long"}`},
		{"array<varchar(3)>", "c.element", `["long"]`, ""},
		{"map<char(3), varchar(3)>", "c.key", `[{"key":"long","value":""}]`, `[{"key":"","value":"long"}]`},
		{"map<char(3), varchar(3)>", "c.value", `[{"key":"","value":"long"}]`, `[{"key":"long","value":""}]`},
		{"array<struct<a: char(3), b: char(3)>>", "c.element.b", `[{"b":"long"}]`, `[{"a":"long"}]`},
	} {
		for _, o := range []deltaskip.TypeOptions{{}, {Rewrite: true}} {
			t.Run(fmt.Sprint(c.typ, c.column, o.Rewrite), func(t *testing.T) {
				s := stockOf(t, "id int, c "+c.typ, deltaskip.Definition{}, `{"id":1}`)
				fits := func(value string) bool {
					return errorOf(s.Append(t.Context(), s.batch(`{"c":`+value+`}`))) == nil
				}
				if fits(c.fits) {
					t.Fatal("the column has no length")
				}
				s.ok(s.ChangeType(t.Context(), c.column, arrow.BinaryTypes.String, o))
				s.expect(s.protocol(), "1 2 [] []")
				if s.parquetFiles() != 1 || !fits(c.fits) || c.refused != "" && fits(c.refused) {
					t.Errorf("%d files: %s", s.parquetFiles(), s.newest().Metadata.SchemaString)
				}
			})
		}
	}

	s := stockOf(t, "id int, c char(3), v varchar(3)", deltaskip.Definition{PartitionBy: []string{"c"}},
		`{"c":"a","v":"abc"}`)
	s.refuses("padding")(s.ChangeType(t.Context(), "c", arrow.BinaryTypes.String, deltaskip.TypeOptions{}))
	s.ok(s.ChangeType(t.Context(), "c", arrow.BinaryTypes.String, deltaskip.TypeOptions{Rewrite: true}))
	twice := deltaskip.TypeOptions{Rewrite: true, Using: "v || v"}
	s.ok(s.ChangeType(t.Context(), "v", arrow.BinaryTypes.String, twice))
	s.expect(s.rows(), `{"c":"a  ","v":"abcabc"}`)
}

func TestAChangeOfTypeHasItsEffectOrIsRefused(t *testing.T) {
	values := map[string]string{
		"boolean": "true", "tinyint": "1", "smallint": "1", "int": "1", "bigint": "1", "float": "1", "double": "1",
		"decimal(5,2)": `"1"`, "decimal(30,4)": `"1"`, "string": `"1"`, "char(1)": `"1"`, "varchar(3)": `"1"`,
		"binary": `"MQ=="`, "date": `"2020-01-02"`, "timestamp": `"2020-01-02T00:00:00Z"`,
		"timestamp_ntz": `"2020-01-02 00:00:00"`,
	}
	places := []struct{ column, typ, value string }{
		{"c", "%s", "%s"},
		{"c.a", "struct<a: %s>", `{"a":%s}`},
		{"c.element", "array<%s>", "[%s]"},
		{"c.value", "map<int, %s>", `[{"key":1,"value":%s}]`},
	}
	types := slices.Sorted(maps.Keys(values))
	spelled := func(s stock) string { return must(s.Schema()).Field(1).Type.String() }
	for i, from := range allcases.Sample(4, types) {
		for j, to := range types {
			if strings.Contains(to, "char") { // Arrow has no such type
				continue
			}
			at := places[(i+j)%len(places)]
			for _, o := range []deltaskip.TypeOptions{{}, {Rewrite: true}} {
				s := stockOf(t, "id int, c "+fmt.Sprintf(at.typ, from), deltaskip.Definition{},
					`{"c":`+fmt.Sprintf(at.value, values[from])+`}`)
				before := s.newest()
				rows := s.rows()
				_, err := s.ChangeType(t.Context(), at.column, sqlType(t, to), o)
				_, isRowError := errors.AsType[*deltaskip.RowError](err)
				if err != nil {
					isRefusal := isRowError || errors.Is(err, deltaskip.ErrInvalidDefinition)
					if !isRefusal || s.newest().Version != before.Version {
						t.Errorf("%s from %s to %s: %v", at.column, from, to, err)
					}
					continue
				}
				want := stockOf(t, "id int, c "+fmt.Sprintf(at.typ, to), deltaskip.Definition{})
				if spelled(s) != spelled(want) || strings.Contains(s.newest().Metadata.SchemaString, "char(") {
					t.Errorf("%s from %s to %s: %s", at.column, from, to, s.newest().Metadata.SchemaString)
				}
				if !strings.Contains(from, "char") {
					s.ok(s.ChangeType(t.Context(), at.column, sqlType(t, from), deltaskip.TypeOptions{Rewrite: true}))
					s.expect(s.rows(), rows...)
				}
			}
		}
	}
}

func TestIcebergRestrictsWideningWhileItsFeatureIsSupported(t *testing.T) {
	for _, c := range []struct {
		from, to string
		widens   bool
	}{
		{"int", "bigint", true}, {"float", "double", true}, {"decimal(5,2)", "decimal(9,2)", true},
		{"int", "double", false}, {"date", "timestamp_ntz", false}, {"decimal(5,2)", "decimal(9,3)", false},
		{"bigint", "decimal(20,0)", false},
	} {
		s := stockOf(t, "id int, c "+c.from, deltaskip.Definition{Properties: properties{mapping: "name"}})
		txn := must(s.Begin(t.Context()))
		txn.Actions = append(txn.Actions, &action.Protocol{
			MinReaderVersion: 2, MinWriterVersion: 7,
			WriterFeatures: []string{
				"appendOnly", "changeDataFeed", "checkConstraints", "columnMapping", "generatedColumns", "invariants",
				"icebergCompatV2",
			},
		})
		s.ok(s.Commit(t.Context(), txn))
		_, err := s.ChangeType(t.Context(), "c", sqlType(t, c.to), deltaskip.TypeOptions{})
		if c.widens && err != nil || !c.widens && !errors.Is(err, deltaskip.ErrNeedsRewrite) {
			t.Errorf("%s to %s: %v", c.from, c.to, err)
		}
	}
}
