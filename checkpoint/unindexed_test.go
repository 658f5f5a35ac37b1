package checkpoint_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// withoutPageIndex returns a checkpoint with one row group and many pages. Its adds have no bounds.
func withoutPageIndex(t *testing.T, paths []string) []byte {
	t.Helper()
	add := group("path", arrow.BinaryTypes.String, "stats_parsed", group("numRecords", arrow.PrimitiveTypes.Int64))
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(group("add", add).Fields(), nil))
	defer b.Release()
	adds := b.Field(0).(*array.StructBuilder)
	stats := adds.FieldBuilder(1).(*array.StructBuilder)
	for i, path := range paths {
		adds.Append(true)
		adds.FieldBuilder(0).(*array.StringBuilder).Append(path)
		stats.Append(true)
		stats.FieldBuilder(0).(*array.Int64Builder).Append(int64(i + 1))
	}
	record := b.NewRecordBatch()
	defer record.Release()
	table := array.NewTableFromRecords(record.Schema(), []arrow.RecordBatch{record})
	defer table.Release()
	var file bytes.Buffer
	properties := parquet.NewWriterProperties(parquet.WithDictionaryDefault(false), parquet.WithDataPageSize(64<<10))
	if err := pqarrow.WriteTable(table, &file, table.NumRows(), properties, pqarrow.DefaultWriterProps()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// Trino writes no page index.
func TestRemotePathsWithoutAPageIndexTakeOneRoundTrip(t *testing.T) {
	t.Run("several batches", func(t *testing.T) { checkUnindexedPaths(t, colstats.MaxBatchLen+100) })
	t.Run("statistics that are read whole", func(t *testing.T) { checkUnindexedPaths(t, 30_000) })
}

func checkUnindexedPaths(t *testing.T, adds int) {
	const name = "_delta_log/00000000000000000003.checkpoint.parquet"
	paths := make([]string, adds)
	for i := range paths {
		paths[i] = fmt.Sprintf("part-%036d.parquet", i)
	}
	file := withoutPageIndex(t, paths)
	local := &storetest.Mem{}
	if err := local.Put(t.Context(), name, file); err != nil {
		t.Fatal(err)
	}
	table, _ := testTable(t)
	p := compile(t, table, "id > 0")
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(local)
		o := checkpoint.Options{Allocator: arrowtest.Allocator(t)}
		c, err := checkpoint.Open(t.Context(), store, []string{name}, o)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for _, announced := range []bool{false, true} {
			var got []string
			scan := checkpoint.Scan{Prune: p.Prune(), Paths: announced}
			trips, sent := store.Trips(func() { got = survivors(t, c, p, scan) })
			if !slices.Equal(got, paths) {
				t.Errorf("Paths %t: the %d paths differ from the %d in the file", announced, len(got), len(paths))
			}
			var requested int64
			for _, r := range sent {
				requested += r.Bytes
			}
			if trips > 2 || requested > int64(len(file)) { // the statistics take a round trip, too
				t.Errorf("Paths %t: %d round trips for %d bytes of %d", announced, trips, requested, len(file))
			}
		}
	})
}
