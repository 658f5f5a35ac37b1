package released

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	parquetschema "github.com/apache/arrow-go/v18/parquet/schema"

	"github.com/deltaskip/deltaskip/action"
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
func (t table) writeRows(visits map[int64]int64) (*action.Add, error) {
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
	return add, os.WriteFile(filepath.Join(t.dir, add.Path), data, 0o666)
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

// readRows returns the visits by id in a file that writeRows wrote.
func (t table) readRows(add *action.Add) (map[int64]int64, error) {
	const memoryMapped = false
	reader, err := file.OpenParquetFile(filepath.Join(t.dir, add.Path), memoryMapped)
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
	visits := map[int64]int64{}
	for i, id := range ids {
		visits[id] = counts[i]
	}
	return visits, nil
}

// mayHaveIDs reports whether a file may have an id from first to last. A file without statistics may.
func mayHaveIDs(add *action.Add, first, last int64) bool {
	var stats struct{ MinValues, MaxValues struct{ ID *int64 } }
	err := json.Unmarshal([]byte(add.Stats), &stats)
	least, most := stats.MinValues.ID, stats.MaxValues.ID
	return err != nil || least == nil || most == nil || *least <= last && first <= *most
}
