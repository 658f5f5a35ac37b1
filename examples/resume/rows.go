package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	parquetschema "github.com/apache/arrow-go/v18/parquet/schema"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// parquetSchema returns a new schema for each file, because a writer changes its nodes.
func parquetSchema() *parquetschema.GroupNode {
	return parquetschema.MustGroup(parquetschema.NewGroupNode("schema", parquet.Repetitions.Required,
		parquetschema.FieldList{
			parquetschema.NewInt64Node("id", parquet.Repetitions.Required, -1),
			parquetschema.NewInt64Node("visits", parquet.Repetitions.Required, -1),
		}, -1))
}

// writeRows writes the visits of some ids as a Parquet file. The statistics in its add are all that the engine needs.
func (t *table) writeRows(visits map[int64]int64) (*action.Add, error) {
	ids := slices.Sorted(maps.Keys(visits))
	counts := make([]int64, len(ids))
	for i, id := range ids {
		counts[i] = visits[id]
	}
	data, err := encodeColumns(ids, counts)
	if err != nil {
		return nil, err
	}
	add := &action.Add{
		Path:             "part-" + rand.Text() + ".parquet",
		Size:             int64(len(data)),
		ModificationTime: time.Now().UnixMilli(),
		DataChange:       true,
		Stats: fmt.Sprintf(`{"numRecords":%d,"minValues":{"id":%d},"maxValues":{"id":%d},"nullCount":{"id":0}}`,
			len(ids), ids[0], ids[len(ids)-1]),
	}
	return add, os.WriteFile(t.path(add.Path), data, 0o666)
}

func encodeColumns(columns ...[]int64) ([]byte, error) {
	var out bytes.Buffer
	writer := file.NewParquetWriter(&out, parquetSchema())
	rowGroup, err := writer.AppendRowGroupChecked()
	if err != nil {
		return nil, err
	}
	for _, values := range columns {
		column, err := rowGroup.NextColumn()
		if err != nil {
			return nil, err
		}
		if _, err := column.(*file.Int64ColumnChunkWriter).WriteBatch(values, nil, nil); err != nil {
			return nil, err
		}
	}
	err = errors.Join(rowGroup.Close(), writer.Close())
	return out.Bytes(), err
}

// A row has the visits of one id.
type row struct {
	position   int64 // in its file
	id, visits int64
}

// readRows returns the rows of a file that writeRows wrote, except for the deleted ones.
func (t *table) readRows(ctx context.Context, add *action.Add) (rows []row, err error) {
	const memoryMapped = false
	reader, err := file.OpenParquetFile(t.path(add.Path), memoryMapped)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	ids := make([]int64, reader.NumRows())
	counts := make([]int64, reader.NumRows())
	for i, values := range [][]int64{ids, counts} {
		column, err := reader.RowGroup(0).Column(i)
		if err != nil {
			return nil, err
		}
		numbers := column.(*file.Int64ColumnChunkReader)
		if _, _, err := numbers.ReadBatch(reader.NumRows(), values, nil, nil); err != nil {
			return nil, err
		}
	}
	open := func(ctx context.Context, name string, _ bool) (deletionvector.File, error) {
		return t.store.Open(ctx, name)
	}
	deleted, err := deletionvector.Load(ctx, add.DeletionVector, reader.NumRows(), deletionvector.Limits{}, open)
	if err != nil {
		return nil, err
	}
	for position := range reader.NumRows() {
		if !deleted.Contains(position) {
			rows = append(rows, row{position: position, id: ids[position], visits: counts[position]})
		}
	}
	return rows, nil
}
