package datafile

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/internal/datacolumn"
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

// A group has the rows of a batch that belong to one partition.
type group struct {
	key      string
	from, to int   // the rows, if no others lie between them
	rows     []int // all rows, in ascending order, if there are others between them

	// Only for records.groups:
	number int32
	count  int
}

// groups splits rows by partition, in the order in which the partitions appear.
func (r *records) groups() []*group {
	if r.len == 0 {
		return nil
	}
	prefix := ""
	if len(r.tracked) > 0 { // these rows are in files of their own, which have more columns
		prefix = "tracked"
	}
	if len(r.partitions) == 0 {
		return []*group{{key: prefix, to: r.len}}
	}
	var groups []*group
	index := map[string]*group{}
	var key []byte
	var recent [512]*group         // by a hash of the key; several times as fast as the map
	owners := make([]int32, r.len) // the number of each row's group
	for i := range r.len {
		key = append(key[:0], prefix...)
		for _, a := range r.partitions {
			key = appendKey(key, a, i)
		}
		slot := &recent[xxh3.Hash(key)%uint64(len(recent))]
		g := *slot
		if g == nil || g.key != string(key) {
			if g = index[string(key)]; g == nil {
				g = &group{key: string(key), from: i, number: int32(len(groups))}
				index[g.key] = g
				groups = append(groups, g)
			}
			*slot = g
		}
		owners[i], g.to, g.count = g.number, i+1, g.count+1
	}
	for _, g := range groups {
		if g.count < g.to-g.from {
			g.rows = make([]int, 0, g.count)
		}
	}
	for i, owner := range owners {
		if g := groups[owner]; g.rows != nil {
			g.rows = append(g.rows, i)
		}
	}
	return groups
}

// len returns the number of rows.
func (g *group) len() int {
	if g.rows != nil {
		return len(g.rows)
	}
	return g.to - g.from
}
