package overlay

import (
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Memory allocates arrays that the garbage collector frees.
var Memory memory.Allocator = memory.NewGoAllocator()

// A Row is a row with all columns of a table. Rows are compared by pointer. Set their fields before you share them.
type Row struct {
	// Origin is the stored row whose place this row takes. It is the row itself if it is stored, and nil if it is
	// inserted.
	Origin *Row

	// These describe a stored row, as far as they are known.
	Path     string // of its data file; empty if unknown
	Position int64  // in that file
	FileRows int64  // in the footer of that file
	ID       *int64 // of row tracking

	block *block
	index int
}

// Stored reports whether the row is in the version of the table.
func (r *Row) Stored() bool { return r.Origin == r }

// Equal reports whether two rows have the same values and the same id. In doubt, they don't.
func (r *Row) Equal(other *Row) bool {
	sameID := r.ID == other.ID || r.ID != nil && other.ID != nil && *r.ID == *other.ID
	return sameID && slices.EqualFunc(r.block.columns, other.block.columns, func(a, b arrow.Array) bool {
		return arrow.TypeEqual(a.DataType(), b.DataType()) && datacolumn.SameValue(a, r.index, b, other.index)
	})
}

// A block has the values of some rows.
type block struct {
	schema  *arrow.Schema
	columns []arrow.Array

	mu   sync.Mutex
	keys map[string][]string // the text of each row's key, by family
}

// Copy copies the rows of batches that are in the stored form and have the same schema.
func Copy(batches ...arrow.RecordBatch) ([]*Row, error) {
	if len(batches) == 0 {
		return nil, nil
	}
	b := &block{schema: batches[0].Schema(), keys: map[string][]string{}}
	pieces := make([]arrow.Array, len(batches))
	for c := range b.schema.NumFields() {
		for i, batch := range batches {
			pieces[i] = batch.Column(c)
		}
		copied, err := copyOf(pieces...)
		if err != nil {
			return nil, err
		}
		b.columns = append(b.columns, copied)
	}
	var n int64
	for _, batch := range batches {
		n += batch.NumRows()
	}
	all, rows := make([]Row, n), make([]*Row, n)
	for i := range all {
		all[i] = Row{block: b, index: i}
		rows[i] = &all[i]
	}
	return rows, nil
}

// copyOf returns the values of one or more plain arrays in new memory.
func copyOf(pieces ...arrow.Array) (arrow.Array, error) {
	joined, err := array.Concatenate(pieces, Memory)
	if err != nil {
		return nil, err
	}
	datacolumn.CountNulls(joined)
	return joined, nil
}

// take returns some values of an array, with the names and metadata of the given type.
func take(a arrow.Array, positions []int, t arrow.DataType, mem memory.Allocator) (arrow.Array, error) {
	taken, err := datacolumn.Take(a, positions, mem)
	if err != nil {
		return nil, err
	}
	defer taken.Release()
	result := datacolumn.Relabel(taken, t)
	datacolumn.CountNulls(result)
	return result, nil
}

// Batch returns the columns of rows that a schema names, as the table spells them. The caller releases the result.
func Batch(s *arrow.Schema, rows []*Row, mem memory.Allocator) (arrow.RecordBatch, error) {
	var blocks []*block
	offsets, total := map[*block]int{}, 0
	positions := make([]int, len(rows))
	for i, r := range rows {
		if _, known := offsets[r.block]; !known {
			blocks = append(blocks, r.block)
			offsets[r.block] = total
			total += r.block.columns[0].Len()
		}
		positions[i] = offsets[r.block] + r.index
	}
	columns := make([]arrow.Array, s.NumFields())
	defer datacolumn.Release(columns)
	for c, f := range s.Fields() {
		all, err := columnOf(blocks, f)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", f.Name, err)
		}
		if columns[c], err = take(all, positions, f.Type, mem); err != nil {
			return nil, err
		}
	}
	return array.NewRecordBatch(s, columns, int64(len(rows))), nil
}

// columnOf returns the values that some blocks have in a column.
func columnOf(blocks []*block, f arrow.Field) (arrow.Array, error) {
	switch len(blocks) {
	case 0:
		return array.MakeArrayOfNull(Memory, f.Type, 0), nil
	case 1:
		return blocks[0].column(f.Name), nil
	}
	pieces := make([]arrow.Array, len(blocks))
	for i, b := range blocks {
		pieces[i] = b.column(f.Name)
	}
	return array.Concatenate(pieces, Memory)
}

func (b *block) column(name string) arrow.Array { return b.columns[b.schema.FieldIndices(name)[0]] }

// Value implements [predicate.Row]. It finds columns by their names, so they may be those of any parsed schema.
func (r *Row) Value(c *schema.Column) predicate.Value {
	a := r.block.column(c.Path[0])
	for _, name := range c.Path[1:] {
		parent := a.(*array.Struct)
		field, stored := parent.DataType().(*arrow.StructType).FieldIdx(name)
		if !stored || parent.IsNull(r.index) { // a void field isn't stored
			return predicate.NullOf(c.Type)
		}
		a = parent.Field(field)
	}
	return cell.OrNull(a, c.Type, r.index)
}

// key returns the text of the row's key in the columns of a selector.
func (r *Row) key(s *Selector) (string, error) {
	b := r.block
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.keys[s.family] == nil {
		values := make([]arrow.Array, len(s.Columns))
		for i, c := range s.Columns {
			var err error
			if values[i], err = keys.Convert(b.column(c.Field.Name), c.Type, Memory); err != nil {
				return "", err
			}
		}
		b.keys[s.family] = keys.Texts(s.Columns, values)
	}
	return b.keys[s.family][r.index], nil
}
