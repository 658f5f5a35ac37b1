// Package parquettest writes small Parquet files with Arrow's writer. That writer brings gRPC and Arrow's kernels,
// which take long to compile and link, so it stays out of the helpers that most tests import.
package parquettest

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
)

// FileOf returns a Parquet file whose only column, id, has the given values.
func FileOf(t testing.TB, ids ...int64) []byte {
	t.Helper()
	return FileWithNulls(t, ids, nil)
}

// FileWithNulls is like [FileOf], with NULL where valid is false. If valid is nil, all values are valid.
func FileWithNulls(t testing.TB, ids []int64, valid []bool) []byte {
	t.Helper()
	b := array.NewInt64Builder(memory.DefaultAllocator)
	defer b.Release()
	b.AppendValues(ids, valid)
	column := b.NewArray()
	defer column.Release()
	s := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}}, nil)
	record := array.NewRecordBatch(s, []arrow.Array{column}, int64(len(ids)))
	defer record.Release()
	var out bytes.Buffer
	w, err := pqarrow.NewFileWriter(s, &out, nil, pqarrow.DefaultWriterProps())
	if err == nil {
		err = w.Write(record)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
