package datafile

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// A definition describes a table. Its columns are written as in SQL, and Spark's metadata has their lengths.
type definition struct {
	columns    string
	metadata   map[string]map[string]any // by column
	partitions []string
	check      string
	options    TableOptions
}

func (d definition) table(t testing.TB) *Table {
	t.Helper()
	typ, err := schema.ParseType("struct<" + d.columns + ">")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range typ.Nested.Fields {
		f.Metadata = d.metadata[f.Name]
	}
	m := &action.Metadata{PartitionColumns: d.partitions, Configuration: map[string]string{}}
	if m.SchemaString, err = schema.Format(typ.Nested.Fields); err != nil {
		t.Fatal(err)
	}
	if d.check != "" {
		m.Configuration["delta.constraints.c"] = d.check
	}
	table, err := NewTableWith(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 6}, m, d.options)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// laxBatch returns rows with the given columns, which must have no NOT NULL.
func laxBatch(t testing.TB, columns, rows string) arrow.RecordBatch {
	t.Helper()
	return batchOf(t, definition{columns: columns}.table(t).ArrowSchema(), rows)
}

func column(a arrow.Array) arrow.RecordBatch {
	return array.NewRecordBatch(arrow.NewSchema([]arrow.Field{nullable("c", a.DataType())}, nil), []arrow.Array{a},
		int64(a.Len()))
}

func arrayOf(t testing.TB, typ arrow.DataType, values string) arrow.Array {
	t.Helper()
	a, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader(values))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// wantRefusal checks that err is about the given row and column.
func wantRefusal(t testing.TB, err error, row int64, column, reason string) {
	t.Helper()
	if e, ok := errors.AsType[*RowError](err); !ok || e.Row != row || e.Column != column ||
		!strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want row %d, column %s: %s", err, row, column, reason)
	}
}

// wantRows checks the values of a batch, and releases it.
func wantRows(t testing.TB, got arrow.RecordBatch, err error, rows string) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	defer got.Release()
	if want := batchOf(t, got.Schema(), rows); !array.RecordEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// Invariants 4 and 7.
func TestValuesThatCannotBeStoredAreRefused(t *testing.T) {
	texts := array.NewListBuilder(memory.DefaultAllocator, arrow.BinaryTypes.String)
	for _, list := range [][]string{{"é"}, {}, {"a", "\xc3", "\xa9"}} { // the last two are UTF-8 together
		texts.Append(true)
		texts.ValueBuilder().(*array.StringBuilder).AppendValues(list, nil)
	}
	digits := func(precision int32, v decimal128.Num) arrow.Array {
		b := array.NewDecimal128Builder(memory.DefaultAllocator, &arrow.Decimal128Type{Precision: precision})
		b.AppendValues([]decimal128.Num{decimal128.GetMaxValue(precision).Negate(), v}, nil)
		return b.NewArray()
	}
	from := func(typ, values string) arrow.Array {
		return arrayOf(t, definition{columns: "c:" + typ}.table(t).ArrowSchema().Field(0).Type, values)
	}
	of := func(typ arrow.DataType, values string) arrow.Array { return arrayOf(t, typ, values) }
	const spelled = "__CHAR_VARCHAR_TYPE_STRING"
	for _, tt := range []struct {
		typ            string
		values         arrow.Array
		row            int64
		column, reason string
	}{
		{"array<string>", texts.NewArray(), 2, "c.element", "not valid UTF-8"},
		{"decimal(5,0)", digits(5, decimal128.FromI64(-100_000)), 1, "c", "-100000 has too many digits"},
		{"decimal(20,0)", digits(20, decimal128.GetScaleMultiplier(20)), 1, "c", "too many digits"},
		{"decimal(38,0)", digits(38, decimal128.New(-1<<63, 0)), 1, "c", "too many digits"},
		{"decimal(5,1)", from("decimal(5,2)", `["-1.50", "1.25"]`), 1, "c", "without loss"},
		{"tinyint", from("int", `[127, null, 128]`), 2, "c", "without loss"},
		{"bigint", from("double", `[1, null, 1.5]`), 2, "c", "1.5 of type float64 doesn't fit bigint"},
		{"bigint", from("double", `[1, "NaN"]`), 1, "c", "with NULL for missing values"},
		{"bigint", from("double", `[1, "-Inf"]`), 1, "c", "without loss"},
		{"bigint", from("double", `[9007199254740991, -9007199254740992]`), 1, "c", "without loss"},
		{"bigint", from("float", `[16777215, 16777216]`), 1, "c", "without loss"},
		{"bigint", of(arrow.FixedWidthTypes.Float16, `[2047, 2048]`), 1, "c", "without loss"},
		{"tinyint", from("double", `[-128, 128]`), 1, "c", "without loss"},
		{"array<int>", from("array<double>", `[[1, 2], [3, 1e-300]]`), 1, "c.element", "without loss"},
		{"float", from("double", `[1]`), -1, "c", "the batch has double"},
		{"timestamp", of(arrow.FixedWidthTypes.Timestamp_ns, `[-1000, 1]`), 1, "c", "without loss"},
		{"timestamp", of(arrow.FixedWidthTypes.Timestamp_s, `[0, 10000000000000]`), 1, "c", "without loss"},
		{"timestamp", from("timestamp_ntz", `[0]`), -1, "c", "the batch has timestamp_ntz"},
		{"date", of(arrow.FixedWidthTypes.Date64, `[86400000, 1]`), 1, "c", "without loss"},
		{"array<varchar(2)>", from("array<string>", `[["äö"], null, ["a", "abc"]]`), 2, "c.element", "3 characters"},
		{"map<char(1),int>", from("map<string,int>", `[[], [{"key": "ab", "value": 1}]]`), 1, "c.key", "2 characters"},
		{
			"map<int,array<struct<s:varchar(1)>>>",
			from("map<int,array<struct<s:string>>>",
				`[null, [{"key": 1, "value": []}, {"key": 2, "value": [{"s": "ab"}]}]]`),
			1, "c.value.element.s", "2 characters",
		},
		{"struct<a:int not null>", from("struct<a:int>", `[{"a": 1}, {"a": null}]`), 1, "c.a", "the value is NULL"},
		{"struct<a:int not null>", from("struct<a:int>", `[{"a": 1}, null]`), 1, "c.a",
			"the struct around the column is NULL"},
		{"array<struct<a:int not null>>", from("array<struct<a:int>>", `[[null], [{"a": null}]]`), 1,
			"c.element.a", "is NULL"},
		{"struct<a:int,n:void>", from("struct<a:int,n:int>", `[{"a": 1}, {"n": 1}]`), 1, "c.n",
			"only be written as NULL"},
		{"struct<a:int>", of(arrow.StructOf(nullable("a", arrow.Null), nullable("A", arrow.Null)), `[]`), -1,
			"c.a", "twice"},
		{"variant", from("string", `["{}"]`), -1, "c", "value and metadata"},
		{"variant", from("variant", `[null, {"value": "DA==", "metadata": "AQAA"}]`), 1, "c", "not a valid variant"},
		{"variant", from("struct<value:binary>", `[{"value": "AA=="}]`), 0, "c.metadata", "is NULL"},
		{"variant", from("struct<metadata:binary,typed_value:int>", `[]`), -1, "c", "shredded"},
		{"int", of(arrow.DenseUnionOf([]arrow.Field{nullable("a", arrow.Null)}, []int8{0}), `[]`), -1, "c",
			"no equal in Delta"},
	} {
		t.Run(tt.typ, func(t *testing.T) {
			d := definition{columns: "c:" + tt.typ}
			if strings.Contains(tt.typ, "char") {
				d.metadata = map[string]map[string]any{"c": {spelled: tt.typ}}
			}
			_, err := d.table(t).Write(t.Context(), &storetest.Mem{}, Options{Allocator: arrowtest.Allocator(t)},
				seq(column(tt.values)))
			wantRefusal(t, err, tt.row, tt.column, tt.reason)
		})
	}
}

func TestDamagedBatchesAreErrors(t *testing.T) {
	table := definition{columns: "c:string"}.table(t)
	released := laxBatch(t, "c:string", `[{"c": "a"}]`)
	released.Release()
	_, err := table.Conform(released, nil)
	wantRefusal(t, err, -1, "", "released")
	_, err = table.Conform(nil, nil)
	wantRefusal(t, err, -1, "", "nil")

	words := arrayOf(t, arrow.BinaryTypes.String, `["a", "b"]`)
	indexes := arrayOf(t, arrow.PrimitiveTypes.Int8, `[0, 2]`)
	typ := &arrow.DictionaryType{IndexType: indexes.DataType(), ValueType: words.DataType()}
	_, err = table.Conform(column(array.NewDictionaryArray(typ, indexes, words)), nil)
	wantRefusal(t, err, -1, "c", "damaged")
	words.(*array.String).ValueOffsets()[1] = 5
	_, err = table.Conform(column(words), nil)
	wantRefusal(t, err, -1, "c", "damaged")
}

func TestOrdinaryBatchesAreNotCopied(t *testing.T) {
	table := definition{
		columns: "i:bigint,d:decimal(15,2),s:string,t:timestamp,r:struct<s:string>,l:array<int>",
	}.table(t)
	batch := batchOf(t, table.ArrowSchema(), `[{"i": 1, "d": "1.5", "s": "é", "t": 1, "r": {"s": "a"}, "l": [1]}, {}]`)
	mem := arrowtest.Allocator(t)
	stored, err := table.Conform(batch, mem)
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Release()
	if mem.CurrentAlloc() != 0 {
		t.Errorf("%d bytes were allocated", mem.CurrentAlloc())
	}
}

func TestOtherTypesAreConvertedWithoutLoss(t *testing.T) {
	for _, tt := range []struct {
		typ        string
		from       arrow.DataType
		have, want string
	}{
		{"decimal(20,0)", arrow.PrimitiveTypes.Uint64, `"18446744073709551615"`, `"18446744073709551615"`},
		{"decimal(5,2)", arrow.PrimitiveTypes.Int16, `-999`, `"-999.00"`},
		{"decimal(3,1)", &arrow.Decimal64Type{Precision: 10, Scale: 4}, `"-12.5000"`, `"-12.5"`},
		{"decimal(2,2)", arrow.PrimitiveTypes.Int8, `0`, `"0"`},
		{"bigint", arrow.PrimitiveTypes.Float64, `-9007199254740991`, `"-9007199254740991"`},
		{"int", arrow.PrimitiveTypes.Float32, `-0.0`, `0`},
		{"smallint", arrow.PrimitiveTypes.Float64, `null`, `null`},
		{"struct<a:int>", arrow.StructOf(nullable("a", arrow.PrimitiveTypes.Float64)), `{"a": 7.0}`, `{"a": 7}`},
		{"double", arrow.FixedWidthTypes.Float16, `-1.5`, `-1.5`},
		{"timestamp", arrow.FixedWidthTypes.Timestamp_ns, `-1000`, `-1`},
	} {
		got, err := definition{columns: "c:" + tt.typ}.table(t).Conform(
			column(arrayOf(t, tt.from, "["+tt.have+"]")), nil)
		wantRows(t, got, err, `[{"c": `+tt.want+`}]`)
	}
}

func TestEmptyPartitionValuesAreCheckedAsNull(t *testing.T) {
	batch := laxBatch(t, "id:int,p:string", `[{"id": 1, "p": "a"}, {"id": 2, "p": ""}]`)
	d := definition{columns: "id:int,p:string", partitions: []string{"p"}}
	got, err := d.table(t).Convert(batch, arrowtest.Allocator(t))
	wantRows(t, got, err, `[{"id": 1, "p": "a"}, {"id": 2, "p": null}]`)
	d.check = "p IS NOT NULL"
	_, err = d.table(t).Conform(batch, arrowtest.Allocator(t))
	wantRefusal(t, err, 1, "", "p IS NOT NULL")
}

// Invariant 5.
func TestConstraintsSeeNestedValuesAndTheClock(t *testing.T) {
	const columns = "l:array<struct<a:int>>,tags:array<string>,m:map<string,int>,at:timestamp"
	const good = `{"l": [{"a": 1}], "tags": ["x", "y"], "m": [{"key": "k", "value": 1}], "at": 0}`
	for check, bad := range map[string][2]string{
		"size(l) > 0":               {`[{"a": 1}]`, `[]`},
		"l[0].a = 1":                {`{"a": 1}`, `{"a": 2}`},
		"array_contains(tags, 'y')": {`"y"`, `"z"`},
		"m['k'] < 2":                {`"k"`, `"other"`},
		"at <= current_timestamp()": {`"at": 0`, `"at": "2999-01-01T00:00:00Z"`},
	} {
		table := definition{columns: columns, check: check}.table(t)
		later := strings.Replace(good, `"at": 0`,
			fmt.Sprintf(`"at": "%s"`, time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")), 1)
		batch := laxBatch(t, columns, "["+good+","+later+","+strings.Replace(good, bad[0], bad[1], 1)+"]")
		_, err := table.Conform(batch, arrowtest.Allocator(t))
		wantRefusal(t, err, 2, "", check)
	}
}

// events is partitioned by the day of its timestamps in New York.
func events(t *testing.T) definition {
	zone, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	return definition{
		columns: "id:bigint,at:timestamp,day:date,n:int,twice:bigint,tags:array<string>", partitions: []string{"day"},
		options: TableOptions{Zone: zone, KeepIdentity: true},
		metadata: map[string]map[string]any{
			"id": {"delta.identity.start": 1}, "day": {generationKey: "CAST(at AS DATE)"}, "n": {defaultKey: "7"},
			"twice": {generationKey: "n * 2"}, "tags": {defaultKey: "array('new')"},
		},
	}
}

func TestMissingColumnsAreGeneratedOrGetTheirDefault(t *testing.T) {
	table, mem := events(t).table(t), arrowtest.Allocator(t)
	batch := laxBatch(t, "id:bigint,at:timestamp", `[{"id": 1, "at": "2026-01-02T03:00:00Z"}, {"id": 2}]`)
	got, err := table.Conform(batch, mem)
	wantRows(t, got, err,
		`[{"id": 1, "at": "2026-01-02T03:00:00Z", "day": "2026-01-01", "n": 7, "twice": 14, "tags": ["new"]},
		{"id": 2, "n": 7, "twice": 14, "tags": ["new"]}]`)

	// A file that exists doesn't have these values.
	_, err = table.AddRows(t.Context(), logstore.Entry{Name: "x.parquet"}, batch)
	wantRefusal(t, err, -1, "n", "generated or has a default")

	_, err = table.Conform(laxBatch(t, "id:bigint,at:timestamp,day:date",
		`[{"id": 1, "at": "2026-01-02T03:00:00Z", "day": "2026-01-02"}]`), mem)
	wantRefusal(t, err, 0, "day", "CAST(at AS DATE)")
	_, err = table.Conform(laxBatch(t, "id:bigint,n:int", `[{"id": 1, "n": 1}, {"id": 2, "n": 2147483647}]`), mem)
	wantRefusal(t, err, 1, "twice", "OVERFLOW")
	_, err = table.Conform(laxBatch(t, "n:int", `[{"n": 1}]`), mem)
	wantRefusal(t, err, -1, "id", "identity")
}

func TestGeneratedColumnsFollowUpdates(t *testing.T) {
	d, mem := events(t), arrowtest.Allocator(t)
	table := d.table(t)
	const row = `[{"id": 1, "at": "2026-01-02T03:00:00Z", "day": "2026-01-01", "n": %d, "twice": %d}]`
	old := batchOf(t, table.ArrowSchema(), fmt.Sprintf(row, 1, 2))
	for _, changed := range []arrow.RecordBatch{
		laxBatch(t, "n:int", `[{"n": 5}]`), batchOf(t, old.Schema(), fmt.Sprintf(row, 5, 2)),
		batchOf(t, old.Schema(), fmt.Sprintf(row, 5, 10)),
	} {
		got, err := table.Updated(old, changed, mem)
		wantRows(t, got, err, fmt.Sprintf(row, 5, 10))
	}
	_, err := table.Updated(old, batchOf(t, old.Schema(), fmt.Sprintf(row, 5, 11)), mem)
	wantRefusal(t, err, 0, "twice", "n * 2")
	_, err = table.Updated(old, laxBatch(t, "id:bigint", `[{"id": 2}]`), mem)
	wantRefusal(t, err, 0, "id", "identity")

	// In another zone, the row must not move to a day on which the table's writers don't look for it.
	d.options.Zone = nil
	got, err := d.table(t).Updated(old, laxBatch(t, "n:int", `[{"n": 5}]`), mem)
	wantRows(t, got, err, fmt.Sprintf(row, 5, 10))
	_, err = d.table(t).Updated(old, laxBatch(t, "at:timestamp", `[{"at": "2026-01-02T04:00:00Z"}]`), mem)
	wantRefusal(t, err, 0, "day", "set the zone")
}

func TestClusteringColumnsHaveStatistics(t *testing.T) {
	text, err := schema.Format(definition{columns: "a:int,b:int,s:struct<c:int,d:int>"}.table(t).schema.Fields)
	if err != nil {
		t.Fatal(err)
	}
	m := &action.Metadata{SchemaString: text, Configuration: map[string]string{"delta.dataSkippingNumIndexedCols": "1"}}
	table, err := NewTableWith(&action.Protocol{}, m,
		TableOptions{ClusterBy: [][]string{{"s", "d"}, {"a"}, {"dropped"}}})
	if err != nil {
		t.Fatal(err)
	}
	adds, err := table.Write(t.Context(), &storetest.Mem{}, Options{},
		seq(batchOf(t, table.ArrowSchema(), `[{"a": 1, "s": {"d": 4}}]`)))
	if err != nil || !strings.Contains(adds[0].Stats, `"minValues":{"a":1,"s":{"d":4}}`) {
		t.Errorf("%+v, %v", adds, err)
	}
}

func TestVoidThatFilesCannotHoldIsRefused(t *testing.T) {
	for _, typ := range []string{"array<void>", "map<int,struct<a:int,n:void>>", "struct<n:void>"} {
		fields, err := schema.ParseType("struct<id:int,c:" + typ + ">")
		if err != nil {
			t.Fatal(err)
		}
		text, err := schema.Format(fields.Nested.Fields)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := NewTable(&action.Protocol{}, &action.Metadata{SchemaString: text}); err == nil ||
			!strings.Contains(err.Error(), "column c") {
			t.Errorf("%s: %v", typ, err)
		}
	}
}

func TestFilesHavePartitionColumnsIfThePropertySaysSo(t *testing.T) {
	table := tableOf(t, "id:int,p:string", []string{"p"},
		map[string]string{"delta.writePartitionColumnsToParquet": "true"})
	if !table.fileTypes.HasField("p") {
		t.Errorf("files have %s", table.fileTypes)
	}
}
