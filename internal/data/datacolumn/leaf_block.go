package datacolumn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A leafBlock has the entries of some rows of a leaf.
type leafBlock struct {
	entries int
	def     []uint8 // empty if all have the maximum
	rep     []uint8 // empty outside of lists

	values arrow.Array // the slots; nil if only the levels are needed
	codes  []uint32    // may replace values
}

func (b *leafBlock) release() {
	if b.values != nil {
		b.values.Release()
	}
	*b = leafBlock{}
}

// levels returns a definition level for each entry, given the maximum.
func (b *leafBlock) levels(most uint8) []uint8 {
	if len(b.def) == 0 {
		b.def = slices.Repeat([]uint8{most}, b.entries)
	}
	return b.def
}

// A place is where a row begins in a block of a repeated leaf.
type place struct{ row, entry, slot int }

// lists returns the levels of some rows of a repeated leaf, and where their values are. slot is as in [leafColumn].
// start must not be after the first of the rows, and moves there, so that a block is passed only once.
func (b *leafBlock) lists(rows selection, slot uint8, start *place) (some leafBlock, slots selection) {
	slots.indexes = []int{}
	at := *start
	for i := 0; i < rows.len; at.row++ {
		wanted := at.row == rows.at(i)
		if wanted && i == 0 {
			*start = at
		}
		first := at
		for at.entry == first.entry || at.entry < b.entries && b.rep[at.entry] != 0 {
			at.slot += oneIf(len(b.def) == 0 || b.def[at.entry] >= slot)
			at.entry++
		}
		if !wanted {
			continue
		}
		i++
		some.rep = append(some.rep, b.rep[first.entry:at.entry]...)
		if len(b.def) > 0 {
			some.def = append(some.def, b.def[first.entry:at.entry]...)
		}
		for index := first.slot; index < at.slot; index++ {
			slots.indexes = append(slots.indexes, index)
		}
	}
	some.entries = len(some.rep)
	slots.len = len(slots.indexes)
	return some, slots
}

// join returns one block with the entries of one or more, which have values. The caller releases it.
func (l *leafColumn) join(blocks []leafBlock, mem memory.Allocator) (joined leafBlock, err error) {
	if len(blocks) == 1 {
		blocks[0].values.Retain()
		return blocks[0], nil
	}
	values := make([]arrow.Array, 0, len(blocks))
	for _, b := range blocks {
		joined.entries += b.entries
		if l.needsLevels {
			joined.def = append(joined.def, b.levels(l.node.Def)...)
			joined.rep = append(joined.rep, b.rep...)
		}
		values = append(values, b.values)
	}
	joined.values, err = array.Concatenate(values, mem)
	return joined, err
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
