package checkpoint

import (
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// mapStep is the distance in rows between the marks of a [mapIndex].
const mapStep = 256

// A mapIndex lets readers start in the middle of the map partitionValues, which has no fixed number of entries per row.
// The file's page index isn't used for that, because a wrong one would give adds the partitions of others.
type mapIndex struct {
	marks atomic.Pointer[[]int64] // the first entry of every mapStep-th row; nil until needed
}

// mapEntry returns the first entry of a row of the map. The row is a multiple of mapStep.
func (r *pieceReader) mapEntry(row int64) (int64, error) {
	keys, x := r.g.chunk(r.g.key), r.g.mapIndex
	if row == 0 || keys.Entries == r.g.rows {
		return row, nil
	}
	if x.marks.Load() == nil { // no lock: its holder could be waiting for the memory of this piece
		column := r.file.Column(keys, leaf.Levels, nil)
		defer column.Close()
		marks, err := markRows(column, keys.Entries)
		if err != nil {
			return 0, r.file.fail(r.g.group, r.g.key, err)
		}
		x.marks.Store(&marks)
	}
	marks := *x.marks.Load()
	if row/mapStep >= int64(len(marks)) {
		return 0, r.file.fail(r.g.group, r.g.key, corrupt("it ends before other columns do"))
	}
	return marks[row/mapStep], nil
}

// markRows returns the marks of a [mapIndex].
func markRows(column *leaf.Column, entries int64) (marks []int64, err error) {
	var e leaf.Entries
	before := int64(0) // rows that begin before the next mark
	for entry := int64(0); entry < entries; entry += int64(e.Len) {
		if err := column.Read(&e, leaf.Selection{Entries: mapRun}); err != nil {
			return nil, err
		}
		for at := 0; at < e.Len; {
			n, rows := entriesOf(e.Rep[at:], before)
			at += n
			before -= rows
			if at < e.Len {
				marks = append(marks, entry+int64(at))
				before = mapStep
			}
		}
	}
	return marks, nil
}
