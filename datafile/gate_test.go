package datafile

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// tableOf returns a table whose columns are written as in SQL.
func tableOf(t testing.TB, columns string, partitions []string, configuration map[string]string) *Table {
	t.Helper()
	typ, err := schema.ParseType("struct<" + columns + ">")
	if err != nil {
		t.Fatal(err)
	}
	return newTable(t, typ.Nested.Fields, partitions, configuration)
}

// batchOf returns rows that are written as JSON.
func batchOf(t testing.TB, s *arrow.Schema, text string) arrow.RecordBatch {
	t.Helper()
	batch, _, err := array.RecordFromJSON(memory.DefaultAllocator, s, strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return batch
}

func nullable(name string, t arrow.DataType) arrow.Field {
	return arrow.Field{Name: name, Type: t, Nullable: true}
}

// TestRowsThatDoNotFitAreRefused upholds invariant 4.
func TestRowsThatDoNotFitAreRefused(t *testing.T) {
	table := tableOf(t, "id:bigint not null,s:struct<a:int,l:array<int>>,v:varchar(3),p:string,d:decimal(5,2)",
		[]string{"p"}, nil)
	long, text := nullable("id", arrow.PrimitiveTypes.Int64), arrow.BinaryTypes.String
	tests := []struct {
		fields []arrow.Field
		rows   string
		row    int64
		column string
		reason string
	}{
		{[]arrow.Field{long}, `[{"id": 1}, {"id": null}]`, 1, "id", "the value is NULL"},
		{[]arrow.Field{nullable("id", text)}, `[{"id": "1"}]`, -1, "id",
			"the batch has string, and the table bigint: use Arrow's int64"},
		{[]arrow.Field{nullable("id", arrow.PrimitiveTypes.Uint64)}, `[{"id": 1}, {"id": "9223372036854775808"}]`, 1,
			"id", "doesn't fit bigint"},
		{[]arrow.Field{nullable("v", text)}, `[{"v": "x"}]`, -1, "id", "lacks the column, which is NOT NULL"},
		{[]arrow.Field{long, nullable("new", text)}, `[{"id": 1, "new": "x"}]`, -1, "new",
			"the table has no such column"},
		{
			[]arrow.Field{
				long, nullable("s", arrow.StructOf(nullable("a", arrow.PrimitiveTypes.Int32), nullable("b", text))),
			}, `[]`, -1, "s.b", "the table has no such column",
		},
		{
			[]arrow.Field{
				long, nullable("s",
					arrow.StructOf(nullable("a", arrow.PrimitiveTypes.Int32), nullable("l", arrow.ListOf(text)))),
			}, `[]`, -1, "s.l.element", "the batch has string, and the table int",
		},
		{[]arrow.Field{long, nullable("v", text)}, `[{"id": 1, "v": "äöü"}, {"id": 1, "v": "äöüß"}]`, 1, "v",
			"the value has 4 characters, and the column takes 3"},
		{[]arrow.Field{long, nullable("p", text)},
			`[{"id": 1, "p": "x"}, {"id": 1, "p": "` + strings.Repeat("x", 300) + `"}]`, 1, "p",
			"no directory can be named after the value"},
		{[]arrow.Field{long, nullable("p", text)}, `[{"id": 1, "p": "a\u0000b"}]`, 0, "p", "NUL character"},
		{[]arrow.Field{long, nullable("d", &arrow.Decimal128Type{Precision: 5, Scale: 1})},
			`[{"id": 1, "d": "1000.0"}]`, 0, "d", "doesn't fit decimal(5,2)"},
	}
	for _, tt := range tests {
		store, dir := newStore(t)
		_, err := table.Write(t.Context(), store, Options{Allocator: arrowtest.Allocator(t)},
			seq(batchOf(t, arrow.NewSchema(tt.fields, nil), tt.rows)))
		e, ok := errors.AsType[*RowError](err)
		if !ok || e.Row != tt.row || e.Column != tt.column || !strings.Contains(err.Error(), tt.reason) {
			t.Errorf("%s: got %v, want row %d, column %s: %s", tt.rows, err, tt.row, tt.column, tt.reason)
		}
		if left := filesIn(t, dir); len(left) > 0 {
			t.Errorf("%s: %v are left", tt.rows, left)
		}
	}
}

// filesIn returns the names of all files of a folder.
func filesIn(t testing.TB, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// newStore returns a store in an empty folder.
func newStore(t testing.TB) (store *logstore.Local, dir string) {
	t.Helper()
	dir = t.TempDir()
	store, err := logstore.CreateLocal(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	return store, dir
}

// TestEncodingsMakeNoDifference writes the same values in each of Arrow's encodings.
func TestEncodingsMakeNoDifference(t *testing.T) {
	table := tableOf(t, "s:string,b:binary,l:array<string>,t:timestamp,d:decimal(10,2)", nil, nil)
	const rows = `[{"s": "b", "b": "YQ==", "l": ["x", null], "t": "2026-01-01T00:00:00Z", "d": "1.25"}, {"s": null, ` +
		`"b": null, "l": null, "t": null, "d": null}, {"s": "a", "b": "Yg==", "l": ["y", "z"], "t": ` +
		`"2026-01-02T00:00:00Z", "d": "-3.00"}]`
	dictionary := &arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int16, ValueType: arrow.BinaryTypes.String}
	fixed := arrow.FixedSizeListOf(2, dictionary)
	decimal := &arrow.Decimal128Type{Precision: 10, Scale: 2}
	want := ""
	for _, types := range [][]arrow.DataType{
		{arrow.BinaryTypes.String, arrow.BinaryTypes.Binary, arrow.ListOf(arrow.BinaryTypes.String),
			arrow.FixedWidthTypes.Timestamp_us, decimal},
		{dictionary, &arrow.FixedSizeBinaryType{ByteWidth: 1}, fixed,
			&arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "Europe/Amsterdam"}, decimal},
		{arrow.BinaryTypes.LargeString, arrow.BinaryTypes.LargeBinary, arrow.LargeListOf(arrow.BinaryTypes.LargeString),
			arrow.FixedWidthTypes.Timestamp_us, &arrow.Decimal256Type{Precision: 10, Scale: 2}},
		{arrow.BinaryTypes.StringView, arrow.BinaryTypes.BinaryView, arrow.ListOf(arrow.BinaryTypes.StringView),
			arrow.FixedWidthTypes.Timestamp_us, decimal},
	} {
		s := arrow.NewSchema([]arrow.Field{
			nullable("s", types[0]), nullable("b", types[1]), nullable("l", types[2]), nullable("t", types[3]),
			nullable("d", types[4]),
		}, nil)
		batch := batchOf(t, s, rows)
		store := &storetest.Mem{}
		adds, err := table.Write(t.Context(), store, Options{Allocator: arrowtest.Allocator(t)},
			seq(batch, batch.NewSlice(1, 3)))
		if err != nil {
			t.Errorf("%s: %v", s, err)
			continue
		}
		name, err := action.FileName(adds[0].Path)
		if err != nil {
			t.Fatal(err)
		}
		data, _, err := store.Get(t.Context(), name, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if want == "" {
			want = string(data)
		}
		if string(data) != want {
			t.Errorf("%s: the file differs from that of plain strings", s)
		}
	}
}

// TestNullsInsideOfEncodingsCount gives arrays whose own validity has no NULL, although values are NULL.
func TestNullsInsideOfEncodingsCount(t *testing.T) {
	mem := arrowtest.Allocator(t)
	values := array.NewStringBuilder(mem)
	defer values.Release()
	values.AppendValues([]string{"a", ""}, []bool{true, false})
	plain := values.NewArray()
	defer plain.Release()
	at := array.NewInt32Builder(mem)
	defer at.Release()
	at.AppendValues([]int32{0, 1}, nil)
	indexes := at.NewArray()
	defer indexes.Release()
	dictionary := array.NewDictionaryArray(
		&arrow.DictionaryType{IndexType: indexes.DataType(), ValueType: plain.DataType()}, indexes, plain)
	defer dictionary.Release()
	at.AppendValues([]int32{1, 2}, nil)
	ends := at.NewArray()
	defer ends.Release()
	runs := array.NewRunEndEncodedArray(ends, plain, 2, 0)
	defer runs.Release()
	for _, column := range []arrow.Array{dictionary, runs} {
		batch := array.NewRecordBatch(arrow.NewSchema([]arrow.Field{nullable("s", column.DataType())}, nil),
			[]arrow.Array{column}, 2)
		defer batch.Release()
		file := logstore.Entry{Name: "x.parquet"}
		add, err := tableOf(t, "s:string", nil, nil).AddRows(t.Context(), file, batch)
		if err != nil || !strings.Contains(add.Stats, `"nullCount":{"s":1}`) {
			t.Errorf("%s: %+v, %v", column.DataType(), add, err)
		}
		_, err = tableOf(t, "s:string not null", nil, nil).AddRows(t.Context(), file, batch)
		if e, ok := errors.AsType[*RowError](err); !ok || e.Row != 1 || e.Column != "s" {
			t.Errorf("%s in a NOT NULL column: %v", column.DataType(), err)
		}
	}
}

func TestRowsOfOneFileBelongToOnePartition(t *testing.T) {
	table := tableOf(t, "id:int,p:string", []string{"p"}, nil)
	file := logstore.Entry{Name: "x.parquet", Size: 5}
	add, err := table.AddRows(t.Context(), file, batchOf(t, table.ArrowSchema(), `[{"id": 1, "p": "x"}]`),
		batchOf(t, table.ArrowSchema(), `[{"id": 2, "p": "x"}]`))
	if err != nil || *add.PartitionValues["p"] != "x" ||
		add.Stats != `{"numRecords":2,"minValues":{"id":1},"maxValues":{"id":2},"nullCount":{"id":0}}` {
		t.Errorf("%+v, %v", add, err)
	}
	for _, rows := range []string{`[{"id": 1, "p": "x"}, {"id": 2, "p": "y"}]`, `[]`} {
		if _, err := table.AddRows(t.Context(), file, batchOf(t, table.ArrowSchema(), rows)); err == nil {
			t.Errorf("%s: no error", rows)
		}
	}
}
