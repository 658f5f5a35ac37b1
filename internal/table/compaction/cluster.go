package compaction

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/compute"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/schema"
)

// A clusterer sorts rows by the table's clustering columns before it writes them: all rows of a group or, if they don't
// fit into memory, as many as do at a time.
type clusterer struct {
	ctx   context.Context // has the allocator
	mem   memory.Allocator
	table *schema.Table
	keys  [][]string
	w     *datafile.Writer
	most  int64 // bytes

	buffer
	bytes int64
}

func (c *compactor) newClusterer(ctx context.Context, w *datafile.Writer) *clusterer {
	mem := c.o.Files.Allocator
	return &clusterer{
		ctx: compute.WithAllocator(ctx, mem), mem: mem, table: c.schema, keys: c.clusterBy, w: w,
		most: c.o.MemoryBytes / int64(c.o.Workers),
	}
}

// write keeps rows until they are sorted.
func (s *clusterer) write(rows *datafile.Rows) error {
	s.add(batchOf(rows), 0, int(rows.NumRows()))
	s.bytes += rows.Bytes()
	if s.bytes < s.most {
		return nil
	}
	return s.flush()
}

// flush writes the rows in their order.
func (s *clusterer) flush() error {
	if s.empty() {
		return nil
	}
	s.bytes = 0
	rows, err := s.join(s.mem)
	if err != nil {
		return err
	}
	defer rows.release()
	order, err := s.order(rows)
	if err != nil {
		return err
	}
	defer order.Release()
	positions := make([]int, 0, min(order.Len(), clusteredRows))
	for some := range slices.Chunk(order.(*array.Uint64).Uint64Values(), clusteredRows) {
		positions = positions[:0]
		for _, row := range some {
			positions = append(positions, int(row))
		}
		if err := rows.write(s.w, positions, s.mem); err != nil {
			return err
		}
	}
	return nil
}

// clusteredRows is how many sorted rows are written at once.
const clusteredRows = 1 << 15

// order returns the positions of the rows in the order of the keys.
func (s *clusterer) order(rows batch) (arrow.Array, error) {
	var fields []arrow.Field
	var values []arrow.Array
	var keys []compute.SortKey
	for _, path := range s.keys {
		a, err := s.column(rows, path)
		if err != nil {
			return nil, err
		}
		key := compute.DefaultSortKey()
		key.ColumnIndex = len(keys)
		keys, values = append(keys, key), append(values, a)
		fields = append(fields, arrow.Field{Name: fmt.Sprint(len(keys)), Type: a.DataType(), Nullable: true})
	}
	record := array.NewRecordBatch(arrow.NewSchema(fields, nil), values, int64(rows.len()))
	defer record.Release()
	return compute.SortIndicesRecordBatch(s.ctx, record, keys)
}

// column returns the column with the given physical names.
func (s *clusterer) column(rows batch, path []string) (a arrow.Array, err error) {
	fields := s.table.Fields
	for depth, name := range path {
		i := slices.IndexFunc(fields, func(f *schema.Field) bool { return f.PhysicalName == name })
		if i < 0 {
			return nil, fmt.Errorf("the table is clustered by %v, and has no such column", path)
		}
		if depth == 0 {
			at := rows.schema.FieldIndices(fields[i].Name)
			if len(at) == 0 {
				return nil, fmt.Errorf("the table is clustered by %v, which data files don't have", path)
			}
			a = rows.columns[at[0]]
		} else {
			a = a.(*array.Struct).Field(i)
		}
		if fields[i].Type.Kind == schema.Struct {
			fields = fields[i].Type.Nested.Fields
		}
	}
	return a, nil
}
