package datafile

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
)

// records are rows that have passed the gate, arranged for data files.
type records struct {
	len        int
	columns    []arrow.Array // of the data file, with its types
	partitions []arrow.Array // the partition columns
	tracked    []arrow.Array // row ids and commit versions; empty unless they are written
}

// records arranges rows for data files. The caller releases the result.
func (t *Table) records(rows *storedRows) *records {
	r := &records{len: rows.len}
	for k, i := range t.fileColumns {
		r.columns = append(r.columns, datacolumn.Relabel(rows.columns[i], t.fileTypes.Field(k).Type))
	}
	for k := range t.partitions {
		a := rows.columns[t.partitionColumns[k]]
		a.Retain()
		r.partitions = append(r.partitions, a)
	}
	return r
}

func (r *records) all() []arrow.Array { return slices.Concat(r.columns, r.tracked, r.partitions) }

func (r *records) release() { datacolumn.Release(r.all()) }

func (r *records) bytes() (n int64) {
	for _, a := range r.all() {
		n += datacolumn.SizeOf(a)
	}
	return n
}

// take returns a copy of the given rows.
func (r *records) take(rows []int, mem memory.Allocator) (_ *records, err error) {
	all := r.all()
	for i, a := range all {
		if all[i], err = datacolumn.Take(a, rows, mem); err != nil {
			datacolumn.Release(all[:i])
			return nil, err
		}
	}
	columns, tracked := len(r.columns), len(r.columns)+len(r.tracked)
	return &records{
		len: len(rows), columns: all[:columns], tracked: all[columns:tracked], partitions: all[tracked:],
	}, nil
}
