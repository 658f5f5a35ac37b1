package compaction

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
)

// A batch has rows as plain columns.
type batch struct {
	schema  *arrow.Schema
	columns []arrow.Array // those of the schema; then row ids and commit versions, if the table has them
}

// batchOf borrows the arrays of some rows.
func batchOf(rows *datafile.Rows) batch {
	b := batch{rows.Schema(), slices.Clone(rows.Columns())}
	if rows.IDs != nil {
		b.columns = append(b.columns, rows.IDs, rows.CommitVersions)
	}
	return b
}

func (b batch) len() int { return b.columns[0].Len() }

func (b batch) release() { datacolumn.Release(b.columns) }

func (b batch) bytes() (n int64) {
	for _, c := range b.columns {
		n += datacolumn.SizeOf(c)
	}
	return n
}

// take returns a copy of the rows at some positions. The caller releases it.
func (b batch) take(positions []int, mem memory.Allocator) (batch, error) {
	taken := batch{schema: b.schema}
	for _, c := range b.columns {
		a, err := datacolumn.Take(c, positions, mem)
		if err != nil {
			taken.release()
			return batch{}, err
		}
		taken.columns = append(taken.columns, a)
	}
	return taken, nil
}

// write writes the rows at some positions.
func (b batch) write(w *datafile.Writer, positions []int, mem memory.Allocator) error {
	taken, err := b.take(positions, mem)
	if err != nil {
		return err
	}
	defer taken.release()
	n := b.schema.NumFields()
	rows := &datafile.Rows{RecordBatch: array.NewRecordBatch(b.schema, taken.columns[:n], int64(len(positions)))}
	defer rows.RecordBatch.Release()
	if len(taken.columns) > n {
		rows.IDs = taken.columns[n].(*array.Int64)
		rows.CommitVersions = taken.columns[n+1].(*array.Int64)
	}
	return w.WriteRows(rows)
}

// A buffer collects rows that are sorted together. The zero buffer is empty.
type buffer struct {
	schema *arrow.Schema
	held   [][]arrow.Array // for each column, an array for each call of add
}

func (p *buffer) empty() bool { return p.held == nil }

// add keeps some rows of a batch.
func (p *buffer) add(b batch, from, to int) {
	if p.empty() {
		p.schema = b.schema
		p.held = make([][]arrow.Array, len(b.columns))
	}
	for i, c := range b.columns {
		p.held[i] = append(p.held[i], array.NewSlice(c, int64(from), int64(to)))
	}
}

// join empties the buffer, and returns its rows. The caller releases them.
func (p *buffer) join(mem memory.Allocator) (batch, error) {
	defer p.release()
	joined := batch{schema: p.schema}
	for i, arrays := range p.held { // column by column, so that few rows are in memory twice
		whole, err := array.Concatenate(arrays, mem)
		if err != nil {
			joined.release()
			return batch{}, err
		}
		joined.columns = append(joined.columns, whole)
		datacolumn.Release(arrays)
		p.held[i] = nil
	}
	return joined, nil
}

func (p *buffer) release() {
	for _, arrays := range p.held {
		datacolumn.Release(arrays)
	}
	p.held = nil
}
