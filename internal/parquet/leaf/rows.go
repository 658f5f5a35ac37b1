package leaf

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file finds the wanted entries of a run, and their values, by counting.

// places are ascending positions in a run. The zero value has all positions.
type places struct {
	list  []int64 // each is a position plus first, so that a list of rows can serve without a copy
	first int64
}

// count returns the number of places in a run of length n.
func (p places) count(n int) int {
	if p.list == nil {
		return n
	}
	return len(p.list)
}

// choose returns the places of some rows among the n entries whose levels were read last. The first entry belongs to
// one of the rows. first is the number of rows that began before that entry.
func (c *Column) choose(e *Entries, first int64, n int, rows []int64) places {
	begun := int(c.Begun() - first)
	wanted := rowsWithin(rows, first, begun)
	switch {
	case begun == n: // each entry begins a row
		e.Rows = wanted
		return places{list: wanted, first: first}
	case len(wanted) == begun && c.form != Views:
		return places{}
	}
	c.places = e.placeEntries(c.places[:0], rowsWithin(rows, first-1, begun+1), first-1)
	return places{list: c.places}
}

// rowsWithin returns the part of some ascending rows that lies among the n rows from first on.
func rowsWithin(rows []int64, first int64, n int) []int64 {
	from, _ := slices.BinarySearch(rows, first)
	rows = rows[from:min(from+n, len(rows))]
	to, _ := slices.BinarySearch(rows, first+int64(n))
	return rows[:to]
}

// placeEntries appends the places of some rows in the last run of a repeated leaf. row is the last one that begins
// before the run. It sets e.Rows.
func (e *Entries) placeEntries(places, rows []int64, row int64) []int64 {
	e.ownRows = e.ownRows[:0]
	for place, level := range e.Rep[e.Len:] {
		row += int64(oneIf(level == 0))
		if len(rows) > 0 && rows[0] < row {
			rows = rows[1:]
		}
		if len(rows) > 0 && rows[0] == row {
			places = append(places, int64(place))
			e.ownRows = append(e.ownRows, row)
		}
	}
	e.Rows = e.ownRows
	return places
}

// keepLevels drops the levels of the last run that aren't at some places. It returns the places of the remaining
// entries' values among the given number of values of the run.
func (c *Column) keepLevels(e *Entries, entries places, values int) places {
	if len(e.Rep) > 0 {
		e.Rep = keepAt(e.Rep, e.Len, entries)
	}
	if len(e.Def) == 0 {
		return entries
	}
	words := (len(e.Def) - e.Len + 63) / 64
	c.bits = grown(c.bits[:0], 8*words)
	hasValue := c.bits
	markLevels(hasValue, e.Def[e.Len:], e.node.Def)
	e.Def = keepAt(e.Def, e.Len, entries)
	if bytes.Count(e.Def[e.Len:], []byte{e.node.Def}) == values { // as for the adds of a checkpoint
		return places{}
	}

	c.starts = grown(c.starts[:0], words)
	valuesBefore := c.starts // each word of hasValue
	total := 0
	for w := range valuesBefore {
		valuesBefore[w] = uint32(total)
		total += bits.OnesCount64(binary.LittleEndian.Uint64(hasValue[8*w:]))
	}
	c.places = grown(c.places[:0], len(entries.list)) // they may be the list, but nothing is overwritten early
	kept := c.places
	n := 0
	for _, at := range entries.list { // NULLs are random, so a branch would often be mispredicted
		place := uint(at - entries.first)
		w, bit := place/64, place%64
		word := binary.LittleEndian.Uint64(hasValue[8*w : 8*w+8])
		kept[n] = int64(valuesBefore[w]) + int64(bits.OnesCount64(word&(1<<bit-1)))
		n += int(word >> bit & 1)
	}
	return places{list: kept[:n]}
}

// keepAt drops the elements of s[from:] that aren't at some places.
func keepAt[T any](s []T, from int, p places) []T {
	gather(s[from:], s[from:], p.list, p.first)
	return s[:from+len(p.list)]
}
