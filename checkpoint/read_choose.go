package checkpoint

import (
	"encoding/binary"
	"strconv"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// choose finds the rows with adds that Seen doesn't report, and takes their values from the strips of some leaves.
func (b *batchReader) choose(nodes []*leaf.Node) (err error) {
	if b.keep, err = b.present(b.g.witnessAmong(nodes)); err != nil {
		return err
	}
	b.kept = countBits(b.keep)
	if b.kept == 0 {
		return nil
	}
	for _, n := range nodes {
		a, err := b.strips[n].take(b.row, b.rows, b.keep)
		if err != nil {
			return err
		}
		b.arrays[n] = a
	}
	if b.scan.Seen == nil {
		return nil
	}
	if err := b.findUnseen(); err != nil || len(b.unseen) == b.kept {
		return err
	}
	b.kept = len(b.unseen)
	if b.kept == 0 {
		return nil
	}
	for n, a := range b.arrays {
		chosen, err := pick(a, b.unseen, b.allocator(n))
		if err != nil {
			return b.g.file.fail(b.g.group, n, err)
		}
		a.Release()
		b.arrays[n] = chosen
	}
	return nil
}

// present marks the rows in which a leaf has a value, or all rows if it is nil. It decodes only the leaf's levels.
func (b *batchReader) present(n *leaf.Node) ([]uint64, error) {
	if n == nil {
		return valid(nil, b.rows), nil
	}
	if s := b.strips[n]; s != nil {
		return s.present(b.row, b.rows), nil
	}
	levels := b.levelsOf(n)
	if err := levels.Skip(b.row - levels.Done()); err != nil {
		return nil, b.g.file.fail(b.g.group, n, err)
	}
	rows, err := levels.ReadPresence(b.rows)
	return rows, b.g.file.fail(b.g.group, n, err)
}

// valid marks the rows in which an array has a value. A nil array counts as having a value in every row.
func valid(a arrow.Array, n int) []uint64 {
	words := make([]uint64, (n+63)/64)
	if a == nil || len(a.NullBitmapBytes()) == 0 || a.NullN() == 0 {
		setBits(words, n)
		return words
	}
	bytes := make([]byte, 8*len(words))
	bitutil.CopyBitmap(a.NullBitmapBytes(), a.Data().Offset(), n, bytes, 0)
	for i := range words {
		words[i] = binary.LittleEndian.Uint64(bytes[8*i:])
	}
	return words
}

// setBits sets the first n bits.
func setBits(words []uint64, n int) {
	for i := range words {
		words[i] = ^uint64(0) >> (64 - min(64, n-64*i))
	}
}

// findUnseen removes the adds that Seen reports from keep, and lists the others in unseen.
func (b *batchReader) findUnseen() error {
	path := b.arrays[b.g.path]
	storage := b.arrays[b.g.storageType]
	inline := b.arrays[b.g.pathOrInlineDV]
	offset := b.arrays[b.g.offset]
	vectors := storage != nil || inline != nil || offset != nil
	b.unseen = b.unseen[:0]
	i := 0 // index among the adds
	for row := range colstats.EachSet(b.keep) {
		if path.IsNull(i) { // the footer is wrong: it says that all rows hold adds
			return b.g.file.fail(b.g.group, b.g.path, corrupt("row %d has an add without a path", b.row+int64(row)))
		}
		name := text(path, i)
		if err := action.CheckInside(name); err != nil {
			return b.g.file.fail(b.g.group, b.g.path, err)
		}
		if vectors {
			b.vector = append(append(b.vector[:0], text(storage, i)...), text(inline, i)...)
			if v, ok := integer(offset, i); ok {
				b.vector = strconv.AppendInt(append(b.vector, '@'), v, 10)
			}
		}
		if b.scan.Seen(name, b.vector) {
			b.keep[row/64] &^= 1 << (row % 64)
			b.scan.Report.Dead.Add(1)
		} else {
			b.unseen = append(b.unseen, i)
		}
		i++
	}
	return nil
}

// text returns a string from an array without copying it. It returns nil for null, and for an array of another type.
func text(a arrow.Array, i int) []byte {
	switch a := a.(type) {
	case *array.String:
		if a.IsValid(i) {
			v := a.Value(i)
			return unsafe.Slice(unsafe.StringData(v), len(v))
		}
	case *array.Binary:
		if a.IsValid(i) {
			return a.Value(i)
		}
	}
	return nil
}

// integer returns a number from an array, and false for null or an array of another type.
func integer(a arrow.Array, i int) (int64, bool) {
	switch a := a.(type) {
	case *array.Int32:
		return int64(a.Value(i)), a.IsValid(i)
	case *array.Int64:
		return a.Value(i), a.IsValid(i)
	}
	return 0, false
}

// pick returns some rows of an array. They ascend, and there is at least one.
func pick(a arrow.Array, rows []int, mem memory.Allocator) (arrow.Array, error) {
	first, end := rows[0], rows[len(rows)-1]+1
	if end-first == len(rows) {
		return array.NewSlice(a, int64(first), int64(end)), nil
	}
	d, ok := a.(*array.Dictionary)
	if !ok {
		return datacolumn.Take(a, rows, mem)
	}
	indexes, err := pick(d.Indices(), rows, mem)
	if err != nil {
		return nil, err
	}
	defer indexes.Release()
	return array.NewDictionaryArray(d.DataType(), indexes, d.Dictionary()), nil
}
