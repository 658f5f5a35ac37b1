package rows

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/cell"
	"github.com/deltaskip/deltaskip/internal/datacolumn"
	"github.com/deltaskip/deltaskip/internal/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A block holds the values of consecutive rows of a row group, by column. It reads the row group from front to back. As a
// [predicate.Row], it is the current row.
type block struct {
	scan    *scan
	start   int64         // first row of the row group, counted in the file
	readers []*reader     // parallel to scan.columns; nil for columns that are not read
	values  []arrow.Array // parallel to scan.columns
	n       int           // number of rows
	row     int           // current row, as an index into the block
	stop    func()        // stops reading ahead
}

// newBlock prepares to read row group g, whose first row in the file is start.
func (s *scan) newBlock(ctx context.Context, g int, start int64) (*block, error) {
	var chunks []leaf.Chunk
	var columns []int // of the chunks
	for i := range s.columns {
		if c := &s.columns[i]; c.leaf != nil {
			chunk, err := s.parquet.Chunks(g, c.leaf)
			if err != nil {
				return nil, fmt.Errorf("column %s: %w", c, err)
			}
			chunks, columns = append(chunks, chunk...), append(columns, i)
		}
	}
	files, stop, err := s.parquet.ReadAhead(ctx, chunks, s.aheadBytes())
	if err != nil {
		stop()
		return nil, err
	}
	b := &block{scan: s, start: start, stop: stop, readers: make([]*reader, len(s.columns)), values: make([]arrow.Array, len(s.columns))}
	for k, i := range columns {
		b.readers[i] = &reader{column: &s.columns[i], chunk: files[k].Column(chunks[k], s.o.Allocator), mem: s.o.Allocator}
	}
	return b, nil
}

// aheadBytes returns how much of a row group is read ahead.
func (s *scan) aheadBytes() int64 {
	if file, ok := s.file.Data.(logstore.File); !ok || logstore.Near(file) {
		return 0
	}
	return 16 << 20
}

func (b *block) close() {
	defer b.stop()
	b.clear()
	for _, r := range b.readers {
		if r != nil {
			r.chunk.Close()
			r.entries.Release()
		}
	}
}

func (b *block) clear() {
	for i, v := range b.values {
		if v != nil {
			v.Release()
			b.values[i] = nil
		}
	}
}

// load reads the given rows. They must not precede the rows of the previous call.
func (b *block) load(rows rowRange) error {
	b.clear()
	b.n = int(rows.end - rows.first)
	for i := range b.scan.columns {
		c := &b.scan.columns[i]
		var err error
		switch {
		case b.readers[i] != nil:
			b.values[i], err = b.readers[i].read(rows.first-b.start, b.n)
		case c.constant != nil:
			b.values[i], err = b.scan.repeat(c.constant, b.n)
		default:
			b.values[i] = array.MakeArrayOfNull(b.scan.o.Allocator, c.arrow, b.n)
		}
		if err != nil {
			return fmt.Errorf("column %s: %w", c, err)
		}
	}
	return nil
}

// of returns the values of a column that the reads use.
func (b *block) of(c *schema.Column) arrow.Array {
	for i := range b.scan.columns {
		if b.scan.columns[i].Column == c {
			return b.values[i]
		}
	}
	return nil
}

// Value returns the value of a column in the current row.
func (b *block) Value(c *schema.Column) predicate.Value {
	values := b.of(c)
	if values.IsNull(b.row) {
		return predicate.NullOf(c.Type)
	}
	return cell.At(values, c.Type, b.row)
}

// evaluate sets s.may: for each read, the rows of the block that may match.
func (s *scan) evaluate(b *block) error {
	layout := s.program.Layout()
	values, upper := make([]arrow.Array, len(layout.Demands)), make([]arrow.Array, len(layout.Demands))
	for i, d := range layout.Demands {
		values[i] = b.of(d.Column)
		for _, c := range s.columns {
			if c.Column != d.Column || c.upper == nil {
				continue
			}
			most, err := s.repeat(c.upper, b.n)
			if err != nil {
				return err
			}
			defer most.Release()
			upper[i] = most
		}
	}
	batch, err := colstats.BatchBetween(layout, b.n, values, upper)
	if err != nil {
		return err
	}
	defer batch.Release()
	return s.program.EvalEach(s.may, batch, &s.scratch)
}

// A reader reads one column of a row group in row order.
type reader struct {
	column *columnSource
	chunk  *leaf.Column
	mem    memory.Allocator
	at     int64 // next row, counted in the row group

	// A leaf with several entries per row is read ahead. For each of the next rows, ahead has whether the value is not NULL.
	// The last of these rows may have more entries to read, but they don't change the answer.
	entries leaf.Entries
	ahead   []bool
}

// read returns the values of n rows, beginning with row from. That row must not precede the next unread row.
func (r *reader) read(from int64, n int) (arrow.Array, error) {
	if r.column.leaf.Rep > 0 {
		present, err := r.presence(from, n)
		if err != nil {
			return nil, err
		}
		return r.flags(present), nil
	}
	if err := r.chunk.Skip(from - r.at); err != nil {
		return nil, err
	}
	r.at = from + int64(n)
	var parts []arrow.Array
	defer func() {
		for _, p := range parts {
			p.Release()
		}
	}()
	for n > 0 {
		values, levels, err := r.chunk.ReadArray(n)
		if err != nil {
			return nil, err
		}
		if values.Len() == 0 {
			values.Release()
			return nil, fmt.Errorf("the column ends %d rows early", n)
		}
		n -= values.Len()
		part, err := r.convert(values, levels)
		values.Release()
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	if len(parts) == 1 {
		parts[0].Retain()
		return parts[0], nil
	}
	return array.Concatenate(parts, r.mem)
}

// convert converts the values in the file to the type of the column.
func (r *reader) convert(values arrow.Array, levels []uint8) (arrow.Array, error) {
	if !r.column.ordered {
		present := make([]bool, values.Len())
		for i := range present {
			present[i] = len(levels) == 0 || levels[i] >= r.column.node.Def
		}
		return r.flags(present), nil
	}
	nulls := 0
	for _, level := range levels {
		if level < r.column.leaf.Def {
			nulls++
		}
	}
	if values.NullN() != nulls {
		return nil, fmt.Errorf("the file holds values that a %s of ours cannot", r.column.Type)
	}
	return datacolumn.Convert(values, r.column.Type, r.column.arrow, r.mem)
}

// flags returns an array that only distinguishes NULL from other values.
func (r *reader) flags(present []bool) arrow.Array {
	b := array.NewBooleanBuilder(r.mem)
	defer b.Release()
	b.AppendValues(present, present)
	return b.NewArray()
}

// presence reads a leaf that has several entries per row, and returns which rows are not NULL.
func (r *reader) presence(from int64, n int) ([]bool, error) {
	skip := int(from - r.at)
	for len(r.ahead) < skip+n {
		if err := r.chunk.Read(&r.entries, blockRows); err != nil {
			return nil, err
		}
		if r.entries.Len == 0 {
			return nil, fmt.Errorf("the column ends %d rows early", skip+n-len(r.ahead))
		}
		for i := range r.entries.Len {
			if len(r.entries.Rep) == 0 || r.entries.Rep[i] == 0 { // first entry of a row
				r.ahead = append(r.ahead, len(r.entries.Def) == 0 || r.entries.Def[i] >= r.column.node.Def)
			}
		}
	}
	present := r.ahead[skip : skip+n]
	r.ahead = r.ahead[skip+n:]
	r.at = from + int64(n)
	return present, nil
}
