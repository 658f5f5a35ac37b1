package datafile

import (
	"bytes"
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/rows"
)

// foreign returns a store with a file that Arrow has written. Each row has a row group of its own.
func foreign(t *testing.T, name string, batch arrow.RecordBatch) *storetest.Mem {
	t.Helper()
	var data bytes.Buffer
	properties := parquet.NewWriterProperties(parquet.WithMaxRowGroupLength(1))
	w, err := pqarrow.NewFileWriter(batch.Schema(), &data, properties, pqarrow.DefaultWriterProps())
	if err != nil {
		t.Fatal(err)
	}
	store := &storetest.Mem{}
	if err := errors.Join(w.Write(batch), w.Close(), store.Put(t.Context(), name, data.Bytes())); err != nil {
		t.Fatal(err)
	}
	return store
}

// Invariant 7.
func TestFilesThatDoNotFitAreRefused(t *testing.T) {
	const name = "p=a/f.parquet"
	for _, tt := range []struct {
		typ            string
		batch          arrow.RecordBatch
		row            int64
		column, reason string // no reason if the file fits
	}{
		{"bigint", laxBatch(t, "c:int,p:string", `[{"c": 1, "p": "a"}]`), 0, "", ""},
		{"struct<a:int,b:int>", laxBatch(t, "c:struct<b:int>", `[{"c": {"b": 1}}]`), 0, "", ""},
		{"int", laxBatch(t, "c:bigint", `[{"c": 1}]`), -1, "c", "the file has int64"},
		{"decimal(5,2)", laxBatch(t, "c:decimal(6,2)", `[]`), -1, "c", "the file has decimal(6, 2)"},
		{"array<string>", laxBatch(t, "c:array<int>", `[{"c": []}]`), -1, "c.element", "the file has int32"},
		{"array<int>", laxBatch(t, "c:int", `[{}]`), -1, "c", "another type"},
		{"timestamp", column(arrayOf(t, arrow.FixedWidthTypes.Timestamp_ns, `[1000]`)), -1, "c", "timestamp[ns"},
		{"timestamp", laxBatch(t, "c:timestamp_ntz", `[{"c": 1}]`), -1, "c", "the file has timestamp[us]"},
		{"int", laxBatch(t, "c:int,d:int", `[{}]`), -1, "d", "no such column"},
		{"map<int,struct<a:int>>", laxBatch(t, "c:map<int,struct<a:int,b:int>>", `[{}]`), -1, "c.value.b",
			"no such column"},
		{"int", laxBatch(t, "C:int", `[{}]`), -1, "c", `calls the column "C"`},
		{"struct<a:int>", laxBatch(t, "c:struct<A:int>", `[{}]`), -1, "c.a", `calls the column "A"`},
		{"int", laxBatch(t, "c:int,p:string", `[{"p": "a"}, {"p": "b"}]`), 1, "p", "the file has the value b"},
		{"varchar(1)", laxBatch(t, "c:string", `[{"c": "a"}, {"c": "ab"}]`), 1, "c", "2 characters"},
		{"int not null", laxBatch(t, "c:int", `[{"c": 1}, {}]`), 1, "c", "NOT NULL"},
		{"struct<a:int not null>", laxBatch(t, "c:struct<a:int>", `[{"c": {"a": 1}}, {}]`), 1, "c.a", "NOT NULL"},
	} {
		t.Run(tt.typ, func(t *testing.T) {
			table := definition{columns: "c:" + tt.typ + ",p:string", partitions: []string{"p"}}.table(t)
			for _, footerOnly := range []bool{false, true} {
				o := FileOptions{Allocator: arrowtest.Allocator(t), FooterOnly: footerOnly}
				if _, err := table.AddFile(t.Context(), foreign(t, name, tt.batch), name, o); tt.reason != "" {
					wantRefusal(t, err, tt.row, tt.column, tt.reason)
				} else if err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestTextInFilesMustBeUTF8(t *testing.T) {
	b := array.NewStringBuilder(memory.DefaultAllocator)
	b.AppendValues([]string{"a", "\xff"}, nil)
	_, err := definition{columns: "c:string"}.table(t).AddFile(t.Context(), foreign(t, "f", column(b.NewArray())), "f",
		FileOptions{})
	wantRefusal(t, err, 1, "c", "UTF-8")
}

func TestPartitionValuesOfFilesMustFit(t *testing.T) {
	table := definition{columns: "c:int,p:int", partitions: []string{"p"}}.table(t)
	one, two := map[string]*string{"p": new("1")}, map[string]*string{"p": new("2")}
	for _, tt := range []struct {
		name   string
		values map[string]*string
		reason string
	}{
		{"p=01/f", one, ""}, {"f", two, ""}, {"p=1/f", two, "contradicts the directory"}, {"p=x/f", nil, "doesn't fit"},
	} {
		store := foreign(t, tt.name, laxBatch(t, "c:int", `[{}]`))
		if _, err := table.AddFile(t.Context(), store, tt.name,
			FileOptions{PartitionValues: tt.values}); tt.reason != "" {
			wantRefusal(t, err, -1, "p", tt.reason)
		} else if err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

// Old versions of delta-rs wrote instants like this. Invariant 6.
func TestTimestampsThatAreNotMarkedAsUTCAreRead(t *testing.T) {
	for _, unit := range []arrow.TimeUnit{arrow.Millisecond, arrow.Microsecond, arrow.Nanosecond} {
		store := foreign(t, "f", column(arrayOf(t, &arrow.TimestampType{Unit: unit}, `["2020-01-01T10:00:00.5"]`)))
		table := definition{columns: "c:timestamp"}.table(t)
		got, _, err := readAll(t, table, rows.Source{Table: store}, &action.Add{Path: "f"}, ReadOptions{})
		wantRows(t, got, err, `[{"c": "2020-01-01T10:00:00.5Z"}]`)
	}
}
