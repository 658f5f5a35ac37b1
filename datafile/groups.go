package datafile

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/shortkey"
)

// partitionRows has the rows of a batch that belong to one partition.
type partitionRows struct {
	key      string
	from, to int   // the rows, if no others lie between them
	rows     []int // all rows, in ascending order, if there are others between them
}

// len returns the number of rows.
func (g *partitionRows) len() int {
	if g.rows != nil {
		return len(g.rows)
	}
	return g.to - g.from
}

// cut ends g.rows at the next multiple of stretch. It returns the rows from there on, or nil if there are none.
func (g *partitionRows) cut(stretch int) *partitionRows {
	n, _ := slices.BinarySearch(g.rows, (g.from/stretch+1)*stretch)
	if n == len(g.rows) {
		return nil
	}
	rest := &partitionRows{key: g.key, from: g.rows[n], to: g.to, rows: g.rows[n:]}
	g.to = g.rows[n-1] + 1
	g.rows = g.rows[:n]
	return rest
}

// groups splits rows by partition, in the order in which the partitions appear.
func (r *records) groups() []*partitionRows {
	if r.len == 0 {
		return nil
	}
	prefix := ""
	if len(r.tracked) > 0 { // these rows are in files of their own, which have more columns
		prefix = "tracked"
	}
	if len(r.partitions) == 0 {
		return []*partitionRows{{key: prefix, to: r.len}}
	}
	owners, n := make([]uint32, r.len), 1 // the number of each row's group
	for _, a := range r.partitions {
		n = split(owners, a)
	}
	groups := make([]*partitionRows, n)
	for owner, rows := range rowsByOwner(owners, n) {
		key := []byte(prefix)
		from := rows[0]
		to := rows[len(rows)-1] + 1
		for _, a := range r.partitions {
			key = appendKey(key, a, from)
		}
		if len(rows) == to-from {
			rows = nil
		}
		groups[owner] = &partitionRows{string(key), from, to, rows}
	}
	return groups
}

// rowsByOwner returns the positions in owners of each of the numbers below n.
func rowsByOwner(owners []uint32, n int) [][]int {
	next := make([]int, n)
	all := make([]int, len(owners))
	rows := make([][]int, n)
	for _, owner := range owners {
		next[owner]++
	}
	start := 0
	for owner, count := range next {
		rows[owner] = all[start : start+count : start+count]
		next[owner] = start
		start += count
	}
	for i, owner := range owners {
		all[next[owner]] = i
		next[owner]++
	}
	return rows
}

// split divides groups of rows by the values of a partition column. It numbers the new groups in the order in which
// they appear, replaces the numbers in owners, and returns how many groups there are.
func split(owners []uint32, a arrow.Array) int {
	type entry struct {
		value         shortkey.Key
		before, after uint32
	}
	var recent [256]entry // several times as fast as the map
	numbers := map[string]uint32{}
	var key []byte
	data, offsets, width := bytesOf(a)
	nulls := a.NullN() > 0
	for i, owner := range owners {
		start, n := i*width, width
		if offsets != nil {
			start, n = int(offsets[i]), int(offsets[i+1]-offsets[i])
		}
		var value shortkey.Key
		if n < shortkey.Bytes && start+shortkey.Bytes <= len(data) && (!nulls || a.IsValid(i)) {
			value = shortkey.Of((*[shortkey.Bytes]byte)(data[start:]), n)
			if e := &recent[value.Slot()+uint8(owner)]; e.value == value && e.before == owner {
				owners[i] = e.after
				continue
			}
		}
		key = appendKey(binary.LittleEndian.AppendUint32(key[:0], owner), a, i)
		number, ok := numbers[string(key)]
		if !ok {
			number = uint32(len(numbers))
			numbers[string(key)] = number
		}
		owners[i], recent[value.Slot()+uint8(owner)] = number, entry{value, owner, number}
	}
	return len(numbers)
}

// bytesOf returns the bytes of an array's values, and either their offsets or their width. Booleans have no bytes.
func bytesOf(a arrow.Array) (data []byte, offsets []int32, width int) {
	buffers := a.Data().Buffers()
	if texts, ok := a.(interface{ ValueOffsets() []int32 }); ok && buffers[2] != nil {
		return buffers[2].Bytes(), texts.ValueOffsets(), 0
	}
	if t, ok := a.DataType().(arrow.FixedWidthDataType); ok && t.ID() != arrow.BOOL && buffers[1] != nil {
		return buffers[1].Bytes()[a.Data().Offset()*t.Bytes():], nil, t.Bytes()
	}
	return nil, nil, 0
}
