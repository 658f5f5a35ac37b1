package parquettest

import (
	"bytes"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"

	"github.com/deltaskip/deltaskip/logstore"
)

// DamagePage overwrites the header of the first data page of a column in a row group. The footer stays valid.
func DamagePage(t testing.TB, store logstore.Store, name string, group int, column string) {
	t.Helper()
	data, footer := load(t, store, name)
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

// DamageActions is like [DamagePage], for a column of the adds or removes in a checkpoint. group counts only the row
// groups that have such actions, from 0.
func DamageActions(t testing.TB, store logstore.Store, name string, group int, column string) {
	t.Helper()
	_, footer := load(t, store, name)
	kind, _, _ := strings.Cut(column, ".")
	var groups []int
	for i := range footer.NumRowGroups() {
		paths, err := footer.RowGroup(i).ColumnChunk(footer.Schema.ColumnIndexByName(kind + ".path"))
		if err != nil {
			t.Fatal(err)
		}
		stats, err := paths.Statistics()
		if err != nil {
			t.Fatal(err)
		}
		if stats == nil || stats.NullCount() < paths.NumValues() {
			groups = append(groups, i)
		}
	}
	DamagePage(t, store, name, groups[group], column)
}

func load(t testing.TB, store logstore.Store, name string) ([]byte, *metadata.FileMetaData) {
	t.Helper()
	data, _, err := store.Get(t.Context(), name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	r, err := file.NewParquetReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	return data, r.MetaData()
}
