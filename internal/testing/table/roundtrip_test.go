package table

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/testing/randomrows"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/schema"
)

// TestWhatGoesInComesOut writes random nested values, in random representations of Arrow, through every call that takes
// rows. After each call, Arrow's parquet reader, which shares no code with the library, must find exactly these values.
func TestWhatGoesInComesOut(t *testing.T) {
	seeds := allcases.Share[uint64](8, 100)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newModel(t, randomrows.New(seed)).writeInEveryWay() })
	}
}

func (m *model) writeInEveryWay() {
	t := m.t
	defer m.table.Close()
	mem := arrowtest.Allocator(t)
	files := datafile.Options{Allocator: mem, MemoryBytes: []int64{0, 1, 100 << 10}[m.IntN(3)]}
	ctx, changes := t.Context(), change.Options{Files: files}

	_, err := m.table.AppendWith(ctx, deltaskip.AppendOptions{Files: files}, m.rows(0, 1, 2, 3, 4, 5, 6, 7, 8))
	m.check("Append", err)

	_, err = m.table.UpsertWith(ctx, change.UpsertOptions{Keys: []string{"id"}, Options: changes}, m.rows(9, 2, 5, 10))
	m.check("Upsert", err)

	_, err = m.table.UpdateWith(ctx, "id % 3 = 1", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
		return m.rows(old.Column(0).(*array.Int64).Int64Values()...), nil
	}, deltaskip.ChangeOptions{Files: files})
	m.check("Update", err)

	collector := &deltaskip.Collector{
		Table: m.table, Options: deltaskip.AppendOptions{Files: files}, MaxDelay: time.Nanosecond,
	}
	_, err = collector.Append(ctx, "", 0, m.rows(11, 12, 13))
	m.check("Collector", err)

	m.commit("Writer", func(table *datafile.Table) ([]*action.Add, error) {
		w := table.NewWriter(ctx, m.store, files)
		defer w.Abort()
		for _, ids := range [][]int64{{14, 15, 16}, {}, {17}, {18, 19, 20, 21}} {
			if err := w.Write(m.rows(ids...)); err != nil {
				return nil, err
			}
		}
		return w.Close()
	})

	m.commit("AddFile", func(table *datafile.Table) ([]*action.Add, error) {
		w := table.NewWriter(ctx, m.store, files)
		defer w.Abort()
		if err := w.Write(m.rows(22, 23, 24, 25)); err != nil {
			return nil, err
		}
		adds, err := w.Close()
		for i := 0; i < len(adds) && err == nil; i++ {
			written, o := adds[i], datafile.FileOptions{Allocator: mem, FooterOnly: m.IntN(3) == 0}
			if adds[i], err = table.AddFile(ctx, m.store, written.Path, o); err == nil && !o.FooterOnly &&
				adds[i].Stats != written.Stats {
				t.Fatalf("AddFile has the statistics %s, and the writer %s", adds[i].Stats, written.Stats)
			}
		}
		return adds, err
	})

	_, err = m.table.DeleteWith(ctx, "id IN (3, 15)", deltaskip.ChangeOptions{Files: files})
	delete(m.want, 3)
	delete(m.want, 15)
	m.check("Delete", err)

	_, err = m.table.Compact(ctx, deltaskip.CompactOptions{Files: files})
	m.check("Compact", err)
}

// TestTablesOfSparkKeepTheirValues rewrites the rows of tables with types that Arrow lacks, in every way.
func TestTablesOfSparkKeepTheirValues(t *testing.T) {
	for _, name := range []string{"variant", "vector", "void"} {
		t.Run(name, func(t *testing.T) {
			ctx, dir := t.Context(), t.TempDir()
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(nil, os.CopyFS(dir, os.DirFS(filepath.Join(root, "datafile", "testdata", "types", name))))
			store, err := logstore.OpenLocal(dir)
			must(nil, err)
			defer store.Close()
			table, err := deltaskip.Open(ctx, store, deltaskip.Options{})
			must(nil, err)
			defer table.Close()
			// first rewrites the row with id 1, and returns it.
			first := func() (row arrow.RecordBatch) {
				must(table.Update(ctx, "id = 1", func(old arrow.RecordBatch) (arrow.RecordBatch, error) {
					row = old.NewSlice(0, 1)
					return old, nil
				}))
				return row
			}
			before := first()
			must(table.Delete(ctx, "id = 1"))
			must(table.Append(ctx, before))
			must(table.Upsert(ctx, before, "id"))
			must(table.Compact(ctx, deltaskip.CompactOptions{}))
			must(table.Delete(ctx, "id = 2"))
			if after := first(); !array.RecordEqual(before, after) || after.Column(1).IsNull(0) {
				t.Errorf("got %v, want %v", after, before)
			}
		})
	}
}

// A model is a table with the columns id, two of random types, and p, beside the rows that it must have.
type model struct {
	randomrows.Source
	t      *testing.T
	store  *storetest.Mem
	table  *deltaskip.Table
	fields []*schema.Field
	want   map[int64]string
}

func newModel(t *testing.T, s randomrows.Source) *model {
	typ, err := schema.ParseType(fmt.Sprintf("struct<id:bigint,a:%s,b:%s,p:string>", s.Type(3), s.Type(1)))
	if err != nil {
		t.Fatal(err)
	}
	m := &model{Source: s, t: t, store: &storetest.Mem{}, fields: typ.Nested.Fields, want: map[int64]string{}}
	mode, ids := []string{"none", "name", "id"}[s.IntN(3)], 0
	if mode != "none" {
		mapFields(m.fields, &ids)
	}
	text, err := schema.Format(m.fields)
	if err != nil {
		t.Fatal(err)
	}
	const features = `"variantType","timestampNtz","columnMapping"`
	first := fmt.Sprintf(`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"readerFeatures":[%s],`+
		`"writerFeatures":[%[1]s,"changeDataFeed"]}}`+"\n"+
		`{"metaData":{"id":"t","format":{"provider":"parquet"},"schemaString":%q,"partitionColumns":%s,`+
		`"configuration":`+
		`{"delta.columnMapping.mode":%q,"delta.columnMapping.maxColumnId":"%d","delta.enableChangeDataFeed":"%t"}}}`,
		features, text, []string{`[]`, `["p"]`}[s.IntN(2)], mode, ids, s.IntN(3) == 0)
	if err := m.store.Put(t.Context(), deltalog.CommitName(0), []byte(first)); err != nil {
		t.Fatal(err)
	}
	if m.table, err = deltaskip.Open(t.Context(), m.store, deltaskip.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Logf("%s, column mapping %s", typ, mode)
	return m
}

// mapFields gives all fields physical names and ids.
func mapFields(fields []*schema.Field, ids *int) {
	for _, f := range fields {
		*ids++
		f.Metadata = map[string]any{
			"delta.columnMapping.physicalName": fmt.Sprint("col-", *ids), "delta.columnMapping.id": *ids,
		}
		for t := f.Type; t.Nested != nil; t = t.Nested.Elem {
			mapFields(t.Nested.Fields, ids)
		}
	}
}

// rows returns a batch with new values for the given ids, and expects them from now on.
func (m *model) rows(ids ...int64) arrow.RecordBatch {
	values := [][]any{nil, m.Values(m.fields[1].Type, len(ids)), m.Values(m.fields[2].Type, len(ids)), nil}
	for i, id := range ids {
		values[0], values[3] = append(values[0], id), append(values[3], []any{nil, "x", "y"}[m.IntN(3)])
		m.want[id] = randomrows.Text([]any{id, values[1][i], values[2][i], values[3][i]})
	}
	var fields []arrow.Field
	var columns []arrow.Array
	for _, i := range m.Perm(len(m.fields)) {
		a := m.Array(m.fields[i].Type, values[i])
		fields, columns = append(fields, arrow.Field{Name: m.fields[i].Name, Type: a.DataType(), Nullable: true}),
			append(columns, a)
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(len(ids)))
}

// commit commits the files that write returns, and checks the table.
func (m *model) commit(call string, write func(*datafile.Table) ([]*action.Add, error)) {
	txn, err := m.table.Begin(m.t.Context())
	if err != nil {
		m.t.Fatal(err)
	}
	table, err := datafile.NewTable(txn.Protocol, txn.Metadata)
	if err != nil {
		m.t.Fatal(err)
	}
	adds, err := write(table)
	if err == nil {
		for _, a := range adds {
			txn.Actions = append(txn.Actions, a)
		}
		_, err = m.table.Commit(m.t.Context(), txn)
	}
	m.check(call, err)
}

// check compares the rows in the table's files with the expected ones, after a call that has returned err.
func (m *model) check(call string, err error) {
	if err != nil {
		m.t.Fatalf("%s: %v", call, err)
	}
	_, files, err := m.table.BeginWhere(m.t.Context(), conflict.Read{SQL: "TRUE"})
	if err != nil {
		m.t.Fatal(err)
	}
	var got []string
	for _, f := range files {
		data, _, err := m.store.Get(m.t.Context(), f.Path, 1<<20)
		if err != nil {
			m.t.Fatal(err)
		}
		read, err := pqarrow.ReadTable(m.t.Context(), bytes.NewReader(data), nil, pqarrow.ArrowReadProperties{},
			memory.DefaultAllocator)
		if err != nil {
			m.t.Fatalf("after %s: %v", call, err)
		}
		for i := range int(read.NumRows()) {
			var row []any
			for c := range int(read.NumCols()) {
				row = append(row, randomrows.At(read.Column(c).Data().Chunk(0), i))
			}
			for _, p := range f.PartitionValues {
				if row = append(row, nil); p != nil {
					row[len(row)-1] = *p
				}
			}
			got = append(got, randomrows.Text(row))
		}
		read.Release()
	}
	if want := slices.Sorted(maps.Values(m.want)); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		slices.Sort(got)
		m.t.Fatalf("after %s, the table has\n%s\ninstead of\n%s",
			call, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
