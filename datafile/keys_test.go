package datafile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestKeyedFilesSuitLookups writes a table whose key has a long prefix, and is not among the columns with statistics.
func TestKeyedFilesSuitLookups(t *testing.T) {
	const prefix = "https://example.com/a/path/of/more/than/32/characters/"
	table, err := NewTable(&action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}, &action.Metadata{
		SchemaString: `{"type":"struct","fields":[{"name":"n","type":"long","nullable":true,"metadata":{}},` +
			`{"name":"note","type":"string","nullable":true,"metadata":{}},` +
			`{"name":"url","type":"string","nullable":true,"metadata":{}}]}`,
		Configuration: map[string]string{"deltaskip.keys": "url", "delta.dataSkippingNumIndexedCols": "1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rows, noteBytes, pageRows, groups int
		properties                        []parquet.WriterProperty
	}{
		{rows: 9000, noteBytes: 8, pageRows: 1024, groups: 1},
		{rows: 3000, noteBytes: 8, pageRows: 1024, groups: 1,
			properties: []parquet.WriterProperty{parquet.WithCompression(compress.Codecs.Snappy)}},
		{rows: 128*128 + 1, noteBytes: 900, pageRows: 128, groups: 2},
	} {
		store := &storetest.Mem{}
		w := table.NewWriter(t.Context(), store, Options{Parquet: tt.properties})
		b := array.NewRecordBuilder(memory.DefaultAllocator, table.ArrowSchema())
		random := rand.New(rand.NewPCG(1, 2))
		for i := range tt.rows {
			b.Field(0).(*array.Int64Builder).Append(random.Int64N(3000) * 0x3779b97f4a7c15)
			b.Field(1).(*array.StringBuilder).Append(fmt.Sprintf("%*d", tt.noteBytes, i))
			b.Field(2).(*array.StringBuilder).Append(fmt.Sprintf("%s%05d", prefix, i))
			if i%777 == 0 || i == tt.rows-1 { // batches and pages have nothing to do with each other
				writeAndRelease(t, w, b.NewRecordBatch())
			}
		}
		adds, err := w.Close()
		if err != nil {
			t.Fatal(err)
		}
		if last := fmt.Sprintf(`"%s%05d"`, prefix, tt.rows-1); !strings.Contains(adds[0].Stats, last) {
			t.Errorf("the statistics lack the last key: %s", adds[0].Stats)
		}
		data, _, err := store.Get(t.Context(), adds[0].Path, adds[0].Size)
		if err != nil {
			t.Fatal(err)
		}
		file, err := leaf.Open(bytes.NewReader(data), int64(len(data)), leaf.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		if file.RowGroups() != tt.groups {
			t.Errorf("%d rows are in %d row groups", tt.rows, file.RowGroups())
		}
		checkPages(t, file, int64(tt.pageRows))
	}
}

func writeAndRelease(t *testing.T, w *Writer, batch arrow.RecordBatch) {
	t.Helper()
	defer batch.Release()
	if err := w.Write(batch); err != nil {
		t.Fatal(err)
	}
}

// checkPages checks that all columns of the first row group have pages of the given rows, and a small dictionary.
func checkPages(t *testing.T, file *leaf.File, rows int64) {
	t.Helper()
	chunks, err := file.Chunks(0, file.Leaves...)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range chunks {
		pages, err := file.Pages(&c)
		if err != nil {
			t.Fatal(err)
		}
		var got, want []int64
		for _, p := range pages {
			got = append(got, p.First)
		}
		for row := int64(0); row < file.GroupRows(0); row += rows {
			want = append(want, row)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("pages begin at %v, want %v", got, want)
		}
		if err := file.Locate(&c); err != nil {
			t.Fatal(err)
		}
		if bytes := ahead.Total(c.Ranges(nil, 0, 1)); c.Node == file.Leaves[0] && bytes > 12<<10 {
			t.Errorf("a page of numbers and their dictionary have %d bytes", bytes)
		}
	}
}
