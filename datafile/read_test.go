package datafile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/compute"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// readAll reads a data file. It returns one batch with all rows, and their positions.
func readAll(
	t testing.TB, table *Table, source rows.Source, add *action.Add, o ReadOptions,
) (arrow.RecordBatch, []int64, error) {
	t.Helper()
	var batches []arrow.RecordBatch
	var positions []int64
	defer func() {
		for _, b := range batches {
			b.Release()
		}
	}()
	o.Positions = true
	s := table.ArrowSchema()
	for r, err := range table.Read(t.Context(), source, add, o) {
		if err != nil {
			return nil, nil, err
		}
		if r.NumRows() == 0 || int64(r.Positions.Len()) != r.NumRows() {
			t.Fatalf("%d rows and %d positions", r.NumRows(), r.Positions.Len())
		}
		r.RecordBatch.Retain()
		batches, positions, s = append(batches, r.RecordBatch),
			append(positions, r.Positions.Int64Values()...), r.Schema()
	}
	return join(t, s, batches), positions, nil
}

func join(t testing.TB, s *arrow.Schema, batches []arrow.RecordBatch) arrow.RecordBatch {
	t.Helper()
	columns := make([]arrow.Array, s.NumFields())
	n := int64(0)
	for _, b := range batches {
		n += b.NumRows()
	}
	for i := range columns {
		parts := []arrow.Array{array.MakeArrayOfNull(memory.DefaultAllocator, s.Field(i).Type, 0)}
		for _, b := range batches {
			parts = append(parts, b.Column(i))
		}
		var err error
		if columns[i], err = array.Concatenate(parts, memory.DefaultAllocator); err != nil {
			t.Fatal(err)
		}
	}
	return array.NewRecordBatch(s, columns, n)
}

// mapColumns gives all fields other names in data files, and ids.
func mapColumns(fields []*schema.Field, ids *int) {
	for _, f := range fields {
		*ids++
		f.PhysicalName, f.ID = fmt.Sprintf("col-%d", *ids), *ids
		f.Metadata = map[string]any{"delta.columnMapping.physicalName": f.PhysicalName, "delta.columnMapping.id": f.ID}
		for t := f.Type; t.Nested != nil; t = t.Nested.Elem {
			mapColumns(t.Nested.Fields, ids)
		}
	}
}

// drawRows returns some of n rows, close together or far apart, in ascending order.
func drawRows(t *rapid.T, name string, n int) (some []int64) {
	most := rapid.SampledFrom([]int{2, 300, 5000}).Draw(t, name)
	for at := rapid.IntRange(0, most).Draw(t, "first"); at < n; at += rapid.IntRange(1, most).Draw(t, "next") {
		some = append(some, int64(at))
	}
	return some
}

// TestRowsAreReadAsWritten writes random rows, and reads all, some, or some columns of them, in row groups and pages of
// any size. Invariant 6.
func TestRowsAreReadAsWritten(t *testing.T) {
	mapped := allTypes()
	mapColumns(mapped, new(int))
	tables := []*Table{
		newTable(t, allTypes(), nil, nil),
		newTable(t, mapped, nil, map[string]string{"delta.columnMapping.mode": "name"}),
		newTable(t, mapped, nil, map[string]string{"delta.columnMapping.mode": "id"}),
	}
	rapid.Check(t, func(rt *rapid.T) {
		mem := memory.NewCheckedAllocator(memory.DefaultAllocator)
		defer mem.AssertSize(t, 0)
		table := rapid.SampledFrom(tables).Draw(rt, "table")
		n := rapid.IntRange(1, 40).Draw(rt, "rows")
		repeat := rapid.SampledFrom([]int{1, 1, 1, 1, 1, 1, 1, 250}).Draw(rt, "repeat")
		columns := make([]arrow.Array, table.ArrowSchema().NumFields())
		for i, f := range table.ArrowSchema().Fields() {
			columns[i] = drawArray(rt, memory.DefaultAllocator, f, n)
		}
		one := array.NewRecordBatch(table.ArrowSchema(), columns, int64(n))
		var batches []arrow.RecordBatch
		for range repeat {
			batches = append(batches, one)
		}
		all := join(t, table.ArrowSchema(), batches)
		store := &storetest.Mem{}
		adds, err := table.Write(t.Context(), store, Options{
			RowGroupBytes: int64(rapid.SampledFrom([]int{1, 100_000, 1 << 30}).Draw(rt, "row group")),
		}, seq(batches...))
		if err != nil {
			rt.Fatal(err)
		}
		deleted, among := drawRows(rt, "deleted", n*repeat), drawRows(rt, "among", n*repeat)
		_, descriptors, err := deletionvector.Pack([]*deletionvector.Vector{deletionvector.Of(deleted...)},
			deletionvector.PackOptions{Inline: 1 << 20})
		if err != nil {
			rt.Fatal(err)
		}
		adds[0].DeletionVector = &descriptors[0]
		o := ReadOptions{Allocator: mem}
		if rapid.Bool().Draw(rt, "all") {
			among = nil
			for at := range n * repeat {
				among = append(among, int64(at))
			}
		} else {
			o.Among = deletionvector.Of(among...)
		}
		want := slices.DeleteFunc(among, func(at int64) bool {
			_, found := slices.BinarySearch(deleted, at)
			return found
		})
		if rapid.Bool().Draw(rt, "columns") {
			for _, i := range rapid.SliceOfNDistinct(rapid.IntRange(0, len(columns)-1), 0, len(columns),
				rapid.ID[int]).Draw(rt, "chosen") {
				o.Columns = append(o.Columns, table.ArrowSchema().Field(i).Name)
			}
		}
		got, positions, err := readAll(t, table, rows.Source{Table: store}, adds[0], o)
		if err != nil {
			rt.Fatal(err)
		}
		if len(positions) != len(want) {
			rt.Fatalf("got %d rows, want %d", len(positions), len(want))
		}
		indexes := array.NewInt64Builder(memory.DefaultAllocator)
		for i, at := range want {
			if positions[i] != at {
				rt.Fatalf("row %d has position %d, want %d", i, positions[i], at)
			}
			indexes.Append(at)
		}
		kept := indexes.NewArray()
		for i, f := range got.Schema().Fields() {
			same, err := compute.TakeArray(t.Context(), all.Column(all.Schema().FieldIndices(f.Name)[0]), kept)
			if err != nil {
				rt.Fatal(err)
			}
			if !array.ApproxEqual(got.Column(i), same, array.WithNaNsEqual(true), array.WithAbsTolerance(0)) {
				rt.Errorf("column %s: got %v\nwant %v", f.Name, got.Column(i), same)
			}
		}
	})
}

// TestOldFilesAreReadAsTheTableIsNow reads a file that was written before the table changed.
func TestOldFilesAreReadAsTheTableIsNow(t *testing.T) {
	store := &storetest.Mem{}
	old := tableOf(t,
		"a:int,f:float,d:date,n:decimal(5,1),s:struct<x:int>,l:array<struct<x:smallint>>,m:map<tinyint,int>,p:string",
		[]string{"p"}, nil)
	adds, err := old.Write(t.Context(), store, Options{}, seq(batchOf(t, old.ArrowSchema(), `[
		{"a": 1, "f": 0.5, "d": "2026-01-02", "n": "1.5", "s": {"x": 2}, "l": [{"x": 3}, null, {"x": null}], "m": [{"key": 4, "value": 5}], "p": "é/"},
		{"a": null, "f": null, "d": null, "n": null, "s": null, "l": null, "m": null, "p": "é/"},
		{"a": 2, "f": 1.5, "d": "1969-12-31", "n": "-0.1", "s": {"x": null}, "l": [], "m": [], "p": "é/"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	base, version := int64(100), int64(7)
	adds[0].BaseRowID, adds[0].DefaultRowCommitVersion = &base, &version
	now := tableOf(t,
		"new:string,p:string,d:timestamp_ntz,f:double,a:bigint,n:decimal(12,3),m:map<int,bigint>,"+
			"l:array<struct<y:struct<z:int>,x:bigint>>,s:struct<y:array<int>,x:bigint>,t:struct<u:int>",
		[]string{"p"}, nil)
	got := ""
	for r, err := range now.Read(t.Context(), rows.Source{Table: store}, adds[0],
		ReadOptions{Allocator: arrowtest.Allocator(t), Tracking: true}) {
		if err != nil {
			t.Fatal(err)
		}
		text, err := r.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		got += string(text) + fmt.Sprint(r.Positions, r.IDs, r.CommitVersions)
	}
	const want = `[{"a":1,"d":"2026-01-02T00:00:00","f":0.5,"l":[{"x":3,"y":null},null,{"x":null,"y":null}],"m":[{"key":4,"value":5}],"n":"1.5","new":null,"p":"é/","s":{"x":2,"y":null},"t":null}
,{"a":null,"d":null,"f":null,"l":null,"m":null,"n":null,"new":null,"p":"é/","s":null,"t":null}
,{"a":2,"d":"1969-12-31T00:00:00","f":1.5,"l":[],"m":[],"n":"-0.1","new":null,"p":"é/","s":{"x":null,"y":null},"t":null}
]<nil> [100 101 102] [7 7 7]`
	if got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// TestWhatCanNotBeReadIsAnError names the file and the column.
func TestWhatCanNotBeReadIsAnError(t *testing.T) {
	store := &storetest.Mem{}
	old := tableOf(t, "a:bigint,s:struct<x:int>,t:string", []string{"t"}, nil)
	adds, err := old.Write(t.Context(), store, Options{},
		seq(batchOf(t, old.ArrowSchema(), `[{"a": 10000000000, "s": {"x": 1}, "t": "2026-01-01 00:00:00"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ columns, partition, reason string }{
		{"a:int,t:string", "t", "column a: the value 10000000000 of type int64 doesn't fit int"},
		{"a:string,t:string", "t", "column a: the file holds int64, the table string"},
		{"a:struct<x:int>,t:string", "t", "column a: the file has another type than struct<x:int>"},
		{"s:int,t:string", "t", "column s: the file has another type than int"},
		{"s:struct<x:string>,t:string", "t", "column s.x: the file holds int32, the table string"},
		{"a:bigint,t:timestamp", "t", "column t: the time zone of the partition value 2026-01-01 00:00:00 is unknown"},
		{"a:bigint,t:int", "t", "column t: "},
		{"b:int not null,t:string", "t", "column b: the file lacks the column, which is NOT NULL"},
	} {
		table := tableOf(t, tt.columns, []string{tt.partition}, nil)
		_, _, err :=
			readAll(t, table, rows.Source{Table: store}, adds[0], ReadOptions{Allocator: arrowtest.Allocator(t)})
		if err == nil || !strings.Contains(err.Error(), adds[0].Path+": "+tt.reason) {
			t.Errorf("%s: got %v, want %s", tt.columns, err, tt.reason)
		}
	}
}

// TestMovedRowsKeepTheirIDs writes rows to another file, twice. Rows without a stored value have the one of the add
// action.
func TestMovedRowsKeepTheirIDs(t *testing.T) {
	mem, store := arrowtest.Allocator(t), &storetest.Mem{}
	table := tableOf(t, "a:int,p:string", []string{"p"},
		map[string]string{propRowIDs: "_id", propCommitVersions: "_version"})
	adds, err := table.Write(t.Context(), store, Options{},
		seq(batchOf(t, table.ArrowSchema(),
			`[{"a": 1, "p": "x"}, {"a": 2, "p": "y"}, {"a": 3, "p": "x"}, {"a": 4, "p": "x"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	for move := range 3 {
		w := table.NewWriter(t.Context(), store, Options{Allocator: mem})
		got := ""
		for i, add := range adds {
			base, version := int64(100*(move+1)+10*i), int64(move)
			add.BaseRowID, add.DefaultRowCommitVersion = &base, &version
			for r, err := range table.Read(t.Context(), rows.Source{Table: store}, add,
				ReadOptions{Allocator: mem, Tracking: true}) {
				if err != nil {
					t.Fatal(err)
				}
				got += fmt.Sprint(r.Column(0), r.IDs, r.CommitVersions)
				if move == 1 {
					r.CommitVersions.Release()
					r.CommitVersions = nil // as if the rows had changed
				}
				if err := w.WriteRows(r); err != nil {
					t.Fatal(err)
				}
			}
		}
		want := []string{
			"[1 3 4] [100 101 102] [0 0 0][2] [110] [0]", "[1 3 4] [100 101 102] [0 0 0][2] [110] [0]",
			"[1 3 4] [100 101 102] [2 2 2][2] [110] [2]",
		}[move]
		if got != want {
			t.Errorf("move %d: got %s, want %s", move, got, want)
		}
		if adds, err = w.Close(); err != nil {
			t.Fatal(err)
		}
		if len(adds) != 2 || strings.Contains(adds[0].Stats, "_id") {
			t.Errorf("got %d files, with the statistics %s", len(adds), adds[0].Stats)
		}
	}
}

// TestRowsAreMovedWithinTheirPartition moves rows whose partition value can't be read, because its time zone is
// unknown.
func TestRowsAreMovedWithinTheirPartition(t *testing.T) {
	store := &storetest.Mem{}
	table := tableOf(t, "a:int,t:timestamp", []string{"t"}, nil)
	adds, err := table.Write(t.Context(), store, Options{},
		seq(batchOf(t, table.ArrowSchema(),
			`[{"a": 1, "t": "2026-01-01T00:00:00Z"}, {"a": 2, "t": "2026-01-01T00:00:00Z"}]`)))
	if err != nil {
		t.Fatal(err)
	}
	local := "2026-01-01 00:00:00"
	adds[0].PartitionValues["t"] = &local
	w := table.NewMover(t.Context(), store, Options{Allocator: arrowtest.Allocator(t)}, adds[0])
	for r, err := range table.Read(t.Context(), rows.Source{Table: store}, adds[0], ReadOptions{Stored: true}) {
		if err == nil {
			err = w.WriteRows(r)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	moved, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	got, _, err := readAll(t, table, rows.Source{Table: store}, moved[0], ReadOptions{Columns: []string{"a"}})
	if err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(got.Column(0)) != "[1 2]" || *moved[0].PartitionValues["t"] != local ||
		moved[0].Stats != adds[0].Stats ||
		!strings.HasPrefix(moved[0].Path, adds[0].Path[:strings.LastIndexByte(adds[0].Path, '/')+1]) {
		t.Errorf("got %v in %+v", got.Column(0), moved[0])
	}
}

// TestDistantFilesAreReadAtOnce counts round trips: one to open the file, one for its footer, and one for all columns.
func TestDistantFilesAreReadAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(&storetest.Mem{})
		columns := make([]string, 20)
		for i := range columns {
			columns[i] = fmt.Sprintf("c%d:bigint", i)
		}
		table := tableOf(t, strings.Join(columns, ","), nil, nil)
		values := make([]arrow.Array, len(columns))
		for i := range values {
			b := array.NewInt64Builder(memory.DefaultAllocator)
			for row := range int64(30_000) {
				b.Append(row * row * int64(i+1))
			}
			values[i] = b.NewArray()
		}
		adds, err := table.Write(t.Context(), store, Options{},
			seq(array.NewRecordBatch(table.ArrowSchema(), values, 30_000)))
		if err != nil {
			t.Fatal(err)
		}
		n := int64(0)
		trips, sent := store.Trips(func() {
			got, _, err :=
				readAll(t, table, rows.Source{Table: store}, adds[0], ReadOptions{Allocator: arrowtest.Allocator(t)})
			if err != nil {
				t.Fatal(err)
			}
			n = got.NumRows()
		})
		if t.Logf("%d MB in %d requests", adds[0].Size>>20, len(sent)); trips > 3 || n != 30_000 {
			t.Errorf("%d rows took %d round trips", n, trips)
		}
	})
}

// TestWrongPageIndexesAreIgnored damages each bit of a file's page index.
func TestWrongPageIndexesAreIgnored(t *testing.T) {
	store := &storetest.Mem{}
	table := tableOf(t, "a:bigint", nil, nil)
	b := array.NewInt64Builder(memory.DefaultAllocator)
	for row := range int64(2000) {
		b.Append(row * row)
	}
	small := []parquet.WriterProperty{
		parquet.WithDataPageSize(2048), parquet.WithBatchSize(100), parquet.WithDictionaryDefault(false),
	}
	adds, err := table.Write(t.Context(), store, Options{Parquet: small},
		seq(array.NewRecordBatch(table.ArrowSchema(), []arrow.Array{b.NewArray()}, 2000)))
	if err != nil {
		t.Fatal(err)
	}
	data, _, err := store.Get(t.Context(), adds[0].Path, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	file, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	index := file.IndexRange()
	if index.Bytes < 100 {
		t.Fatalf("the page index has only %d bytes", index.Bytes)
	}
	for at := index.Offset; at < index.Offset+index.Bytes; at++ {
		damaged := bytes.Clone(data)
		damaged[at] ^= 1 << (at % 8)
		if err := store.Put(t.Context(), "damaged", damaged); err != nil {
			t.Fatal(err)
		}
		got, _, err := readAll(t, table, rows.Source{Table: store}, &action.Add{Path: "damaged"},
			ReadOptions{Among: deletionvector.Of(3, 700, 1500, 1999)})
		if err != nil || fmt.Sprint(got.Column(0)) != "[9 490000 2250000 3996001]" {
			t.Fatalf("byte %d: got %v, %v", at, got, err)
		}
	}
}
