package feed

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/store/memstore"
)

// withoutNulls removes NULLs from a row, at any depth.
func withoutNulls(row map[string]any) map[string]any {
	maps.DeleteFunc(row, func(_ string, v any) bool {
		if inner, ok := v.(map[string]any); ok {
			withoutNulls(inner)
		}
		return v == nil
	})
	return row
}

// TestChangesEqualSparks reads a table that Spark and deltaskip changed in turns. testdata/README.md describes it.
//
// Invariants 1 and 2.
func TestChangesEqualSparks(t *testing.T) {
	archive, err := zip.OpenReader("testdata/spark.zip")
	check(t, err)
	defer archive.Close()
	store := memstore.New()
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		check(t, err)
		check(t, store.Put(t.Context(), f.Name, data))
	}
	var got []string
	var next int64
	q := Query{AfterVersion: func(version int64) error {
		if next++; version != next-1 {
			return fmt.Errorf("version %d ended, want %d", version, next-1)
		}
		return nil
	}}
	for batch, err := range tableIn(t, store).Read(t.Context(), q) {
		check(t, err)
		var text bytes.Buffer
		check(t, array.RecordToJSON(batch, &text))
		times := batch.Column(int(batch.NumCols()) - 1).(*array.Timestamp)
		for i, d := 0, json.NewDecoder(&text); d.More(); i++ {
			var row map[string]any
			check(t, d.Decode(&row))
			if row[VersionColumn] != float64(next) {
				t.Errorf("a row of version %v came during version %d", row[VersionColumn], next)
			}
			changeType := row[TypeColumn]
			maps.DeleteFunc(row, func(name string, _ any) bool { return name[0] == '_' })
			values, _ := json.Marshal(withoutNulls(row))
			got = append(got, fmt.Sprintln(next, times.Value(i)/1000, changeType, string(values)))
		}
	}
	want, err := fs.ReadFile(archive, "changes.txt")
	check(t, err)
	if slices.Sort(got); strings.Join(got, "") != string(want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, ""), want)
	}
}
