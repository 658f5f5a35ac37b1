package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/rows"
)

// Patch writes all rows of a data file, with the new values of a patch. In each row group, it encodes the columns in
// which a value changes, and copies the others as bytes. The writer must come from [Table.NewMover].
//
// Patch writes nothing and returns false if the file is small, has deleted rows, or has a row group that
// [Writer.CopyRows] would not copy for another reason than its size. It also does so if a partition column changes.
func (w *Writer) Patch(source rows.Source, add *action.Add, patch datacolumn.Patch) (written bool, err error) {
	if w.closed {
		return false, cmp.Or(w.failed, errClosed)
	}
	if w.into == nil {
		return false, w.fail(errors.New("Patch needs a writer from NewMover"))
	}
	partitions := func(name string) bool { c, err := w.t.schema.Lookup(name); return err == nil && c.Partition }
	if !datacolumn.MayPatch(add) || slices.ContainsFunc(patch.Columns, partitions) {
		return false, nil
	}
	p := &patcher{w: w, positions: make([]int64, 0, patch.Positions.Cardinality())}
	p.positions = slices.AppendSeq(p.positions, patch.Positions.All())
	defer func() { datacolumn.Release(p.values) }()
	if err = p.prepare(patch); err == nil {
		o := ReadOptions{Allocator: &w.brief, Columns: append([]string{}, patch.Columns...)}
		err = w.t.read(w.ctx, source, add, o, p.group)
	}
	if err == nil && p.done < len(p.positions) {
		err = fmt.Errorf("the file has no row %d", p.positions[p.done])
	}
	if err != nil && err != errNotCopied {
		return false, w.fail(filename.Wrap("patching", add.Path, err))
	}
	return err == nil, nil
}

var errNotCopied = errors.New("the bytes of a row group can't be copied")

// A patcher applies a [datacolumn.Patch].
type patcher struct {
	w         *Writer
	fields    []int         // for each column of the patch: its position in the data file
	values    []arrow.Array // for each column of the patch: all new values
	positions []int64
	done      int   // number of positions that have been written
	next      int64 // the next row of the file
}

// prepare finds the patch's columns, and joins their values.
func (p *patcher) prepare(patch datacolumn.Patch) error {
	t := p.w.t
	for _, name := range patch.Columns {
		field := indexOf(t.files, name)
		if field < 0 || slices.Contains(p.fields, field) {
			return fmt.Errorf("the table has no column %s, or the patch names it twice", name)
		}
		var pieces []arrow.Array
		for _, batch := range patch.Rows {
			if !batch.Schema().Equal(t.arrow) {
				return errors.New("the new rows don't have the table's schema")
			}
			pieces = append(pieces, batch.Column(t.fileColumns[field]))
		}
		values, err := p.join(pieces)
		if err != nil {
			return err
		}
		p.fields = append(p.fields, field)
		p.values = append(p.values, values)
		if values.Len() != len(p.positions) {
			return fmt.Errorf("there are %d new rows for %d positions", values.Len(), len(p.positions))
		}
	}
	return nil
}

// join returns the values of some arrays as one. The caller releases the result.
func (p *patcher) join(pieces []arrow.Array) (arrow.Array, error) {
	if len(pieces) == 1 { // a copy would double the memory of a large upsert's rows
		return array.NewSlice(pieces[0], 0, int64(pieces[0].Len())), nil
	}
	return array.Concatenate(pieces, p.w.o.Allocator)
}

// group writes a row group. Before the first one, it checks that all of them can be copied.
func (p *patcher) group(r *fileReader, group int, all datacolumn.Run) error {
	for g := 0; group == 0 && g < r.File.RowGroups(); g++ {
		if size, err := p.w.copiedBytes(r, g); size == 0 {
			return cmp.Or(err, errNotCopied)
		}
	}
	stored, err := encoder.Load(r.File.File, group)
	if err != nil {
		return err
	}
	held := r.through(stored)
	changed, err := p.changed(held, group, all)
	if err != nil {
		return err
	}
	var fields []int
	for _, c := range changed {
		fields = append(fields, p.fields[c])
	}
	p.next = all.From
	err = p.w.copyGroup(stored, r.File.Root, nil, fields, func(f *partFile) error {
		f.stats.rows += stored.Rows
		if len(changed) == 0 {
			return f.parquet.CopyRowGroup(stored, nil)
		}
		return f.parquet.CopyRowGroup(stored, func() (failed error) {
			err := held.only(changed, nil).readGroup(group, all, func(old *Rows) bool {
				failed = p.write(f, changed, old)
				return failed == nil
			})
			return cmp.Or(failed, err)
		})
	})
	p.done, _ = slices.BinarySearch(p.positions, all.To)
	return err
}

// changed returns the columns of the patch in which a value of a row group changes. A column that changes usually does
// so in the first row, and then its other rows needn't be read.
//
// All NaNs count as one value. That loses no bits, because a row group with a NaN isn't copied: it lacks bounds.
func (p *patcher) changed(r *fileReader, group int, all datacolumn.Run) (changed []int, _ error) {
	end, _ := slices.BinarySearch(p.positions, all.To)
	same := appendRange(nil, 0, len(p.fields))
	for at, to := p.done, p.done+1; at < end && len(same) > 0; to = end {
		err := r.only(same, deletionvector.Of(p.positions[at:to]...)).readGroup(group, all, func(old *Rows) bool {
			for i, c := range same {
				values := array.NewSlice(p.values[c], int64(at), int64(at)+old.NumRows())
				if !slices.Contains(changed, c) && !datacolumn.Same(old.Column(i), values) {
					changed = append(changed, c)
				}
				values.Release()
			}
			at += int(old.NumRows())
			return true
		})
		if err != nil || at != to {
			return nil, cmp.Or(err, fmt.Errorf("row %d was not read", p.positions[to-1]))
		}
		same = slices.DeleteFunc(same, func(c int) bool { return slices.Contains(changed, c) })
	}
	return changed, nil
}

// only returns a reader for some of r's columns, none of which is a partition column. among is as in [ReadOptions].
func (r *fileReader) only(columns []int, among *deletionvector.Vector) *fileReader {
	own := *r
	own.Wanted.Among = among
	own.Columns = nil
	own.Constants = make([]arrow.Array, len(columns))
	var fields []arrow.Field
	for _, c := range columns {
		own.Columns, fields = append(own.Columns, r.Columns[c]), append(fields, r.schema.Field(c))
	}
	own.schema = arrow.NewSchema(fields, nil)
	return &own
}

// If there are at least sparseRows old rows for each new one, writing them run by run is faster than joining them.
const sparseRows = 128

// write writes the next rows of some of the patch's columns, given their old values.
func (p *patcher) write(f *partFile, changed []int, old arrow.RecordBatch) error {
	n := old.NumRows()
	from := p.next
	first := p.done
	p.next += n
	p.done, _ = slices.BinarySearch(p.positions, p.next)
	if int64(p.done-first)*sparseRows > n {
		order := appendRange(make([]int, 0, n), 0, int(n)) // in the old values followed by the new ones
		for i, position := range p.positions[first:p.done] {
			order[position-from] = int(n) + i
		}
		return p.emit(f, changed, order, func(i int) (arrow.Array, error) {
			values := array.NewSlice(p.values[changed[i]], int64(first), int64(p.done))
			defer values.Release()
			return array.Concatenate([]arrow.Array{old.Column(i), values}, &p.w.brief)
		})
	}
	for at, next := int64(0), first; at < n; {
		to := n
		if next < p.done {
			to = p.positions[next] - from
		}
		column := func(i int) (arrow.Array, error) { return array.NewSlice(old.Column(i), at, to), nil }
		if at == to {
			row := int64(next)
			column = func(i int) (arrow.Array, error) { return array.NewSlice(p.values[changed[i]], row, row+1), nil }
			to, next = to+1, next+1
		}
		if err := p.emit(f, changed, nil, column); err != nil {
			return err
		}
		at = to
	}
	return nil
}

// emit writes the rows at some positions of the arrays that column returns. nil means all rows.
func (p *patcher) emit(f *partFile, changed, order []int, column func(i int) (arrow.Array, error)) (err error) {
	columns := make([]arrow.Array, len(p.w.t.files))
	defer datacolumn.Release(columns)
	for i, c := range changed {
		if columns[p.fields[c]], err = column(i); err != nil {
			return err
		}
	}
	n := columns[p.fields[changed[0]]].Len()
	for _, stats := range f.stats.nodes {
		if stats.field >= 0 && columns[stats.field] != nil {
			stats.add(func(i int) arrow.Array { return columns[i] }, cmp.Or(len(order), n), order)
		}
	}
	return f.parquet.WriteSome(columns, n, order)
}
