package checkpoint

import (
	"context"
	"math/bits"
	"sync"
	"unsafe"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/storedadds"
)

// This file maps the adds of a batch to the rows of their row group.

// A lateRows finds the adds of a batch in their row group.
type lateRows struct {
	from int64 // row of the group at which the batch begins
	// rows returns the row of each add, relative to from. It is nil if every row holds an add. Most batches never call
	// it.
	rows func() []int32
}

// lateRows returns where the kept rows are.
func (b *batchReader) lateRows() lateRows {
	l := lateRows{from: b.row}
	if b.kept == b.rows {
		return l
	}
	keep := b.keep
	l.rows = sync.OnceValue(func() []int32 {
		rows := make([]int32, 0, countBits(keep))
		for i := range colstats.EachSet(keep) {
			rows = append(rows, int32(i))
		}
		return rows
	})
	return l
}

// row returns the row of the i-th add in the group.
func (l *lateRows) row(i int) int64 {
	if l.rows != nil {
		return l.from + int64(l.rows()[i])
	}
	return l.from + int64(i)
}

// A rowGroup identifies a row group of a checkpoint.
type rowGroup struct {
	c     *Checkpoint
	file  *parquetFile
	group int
}

// lateLines knows where the whole adds of a batch are. An index keeps it for every batch of a table, so it takes at
// most a bit for each row.
type lateLines struct {
	rowGroup
	from int64    // row of the group at which the batch begins
	keep []uint64 // the rows with the batch's adds, relative to from; nil if every row holds one
}

var _ storedadds.Source = (*lateLines)(nil)

// lateLines returns the source of the kept rows' adds.
func (b *batchReader) lateLines() *lateLines {
	l := &lateLines{rowGroup: rowGroup{c: b.c, file: b.g.file, group: b.g.group}, from: b.row}
	if b.kept < b.rows {
		l.keep = b.keep
	}
	return l
}

// Lines implements [colstats.LateLines].
func (l *lateLines) Lines(adds []int) ([][]byte, error) {
	s := l.Select(adds)
	return s.ReadAll(context.Background(), []storedadds.Selection{s})
}

// Release implements [colstats.LateLines].
func (l *lateLines) Release() {}

// Bytes implements [storedadds.Source].
func (l *lateLines) Bytes() int64 { return int64(unsafe.Sizeof(*l)) + 8*int64(len(l.keep)) }

// Select implements [storedadds.Source].
func (l *lateLines) Select(adds []int) storedadds.Selection {
	s := &selection{rowGroup: l.rowGroup, rows: make([]int64, len(adds))}
	word := 0
	before := 0 // adds in earlier words
	for i, add := range adds {
		row := add
		if l.keep != nil {
			for before+bits.OnesCount64(l.keep[word]) <= add {
				before += bits.OnesCount64(l.keep[word])
				word++
			}
			row = 64*word + nthSet(l.keep[word], add-before)
		}
		s.rows[i] = l.from + int64(row)
	}
	return s
}

// nthSet returns the position of the set bit that has n set bits below it.
func nthSet(word uint64, n int) int {
	for range n {
		word &= word - 1
	}
	return bits.TrailingZeros64(word)
}
