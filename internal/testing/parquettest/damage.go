package parquettest

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip/logstore"
)

// DamagePage overwrites the header of the first data page of a column in a row group. The footer stays valid.
func DamagePage(t testing.TB, store logstore.Store, name string, group int, column string) {
	t.Helper()
	data, _, err := store.Get(t.Context(), name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	r, err := file.NewParquetReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	footer := r.MetaData()
	chunk, err := footer.RowGroup(group).ColumnChunk(footer.Schema.ColumnIndexByName(column))
	if err != nil {
		t.Fatal(err)
	}
	damaged := bytes.Clone(data)
	copy(damaged[chunk.DataPageOffset():], make([]byte, 6))
	if err := store.Put(t.Context(), name, damaged); err != nil {
		t.Fatal(err)
	}
}
