package colstats

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// partitionLeaves returns what the partition values of some files prove. It handles each distinct value once, unless
// there are typed values without a dictionary.
func (r *reader) partitionLeaves(c *columnBuilder, raw *Raw, d *RawDemand, o Options) *Encoded {
	n := raw.Len
	s := sourcesOf(d, n)
	values := d.Value
	var k numbering
	var codes *memory.Buffer
	if dictionary, ok := values.(*array.Dictionary); ok && hasPlainValues(dictionary) || !anySet(s.typed) {
		codes = newBuffer(cmp.Or(raw.Recycler, o.allocator()), n*arrow.Uint16SizeBytes)
		k.codes = arrow.GetData[uint16](codes.Bytes())
		values = k.addAll(d, s, o.allocator())
		if values != nil {
			defer values.Release()
		}
		s = s.gather(k.rows)
		n = len(k.rows)
	}
	e := c.evidenceOf([2]arrow.Array{values, values}, n, r.hull, o.allocator())
	for w := range e.words {
		e.words[w].keepOnly(s.typed[w])
		e.words[w].isNull = s.null[w]
	}
	facts := r.conclude(c, e)
	if entries := slices.Collect(EachSet(s.text)); len(entries) > 0 {
		defer facts.release()
		text := func(i int) string { return textAt(d.ValueText, k.row(entries[i])) }
		parsed := parsePartitions(c.demand, len(entries), text, o)
		defer parsed.release()
		facts = facts.with(o.allocator(), entries, parsed)
	}
	facts.Codes, facts.codeMemory = k.codes, codes
	return facts
}

// hasPlainValues reports whether the values of a dictionary have no nulls, and aren't texts in an unusual layout.
func hasPlainValues(d *array.Dictionary) bool {
	t := d.Dictionary().DataType()
	return d.Dictionary().NullN() == 0 && (!isText(t) || t.ID() == arrow.STRING || t.ID() == arrow.BINARY)
}

// parsePartitions returns what n texts of partitionValues prove.
func parsePartitions(d Demand, n int, text func(i int) string, o Options) *Encoded {
	r := newReader(&Layout{Demands: []Demand{d}}, o)
	r.grow(n)
	for i := range n {
		r.begin(i)
		r.columns[0].setPartition(i, asBytes(text(i)), r.zone)
	}
	return r.facts(o.allocator(), n)[0]
}

// sources says where the partition value of each row comes from. A row is marked in exactly one bitmap.
type sources struct{ text, typed, null, unknown []uint64 }

func sourcesOf(d *RawDemand, n int) sources {
	s := sources{text: validRows(d.ValueText, n), typed: validRows(d.Value, n), null: bitmap(n), unknown: bitmap(n)}
	for w, text := range s.text {
		null := wordOf(d.HasValueText, w)
		if d.Value != nil {
			null |= wordOf(d.HasValue, w) &^ s.typed[w]
		}
		s.null[w] = rowsOf(w, n) & null &^ text
		s.typed[w] &^= text | null
		s.unknown[w] = rowsOf(w, n) &^ (text | null | s.typed[w])
	}
	return s
}

func (s sources) gather(rows []int32) sources {
	return sources{
		text: gatherBits(s.text, rows), typed: gatherBits(s.typed, rows),
		null: gatherBits(s.null, rows), unknown: gatherBits(s.unknown, rows),
	}
}

// A numbering gives equal values the same entry. There are never more entries than rows. In the zero value, each row
// is an entry.
type numbering struct {
	codes []uint16 // the entry of each row
	rows  []int32  // for each entry, a row with the same source and text
}

func (k *numbering) row(entry int) int {
	if k.codes == nil {
		return entry
	}
	return int(k.rows[entry])
}

// addAll numbers all rows. Any typed values must have a dictionary. It returns a typed value for each entry, or nil.
func (k *numbering) addAll(d *RawDemand, s sources, mem memory.Allocator) (typed arrow.Array) {
	if texts, ok := d.ValueText.(*array.Dictionary); ok {
		k.addIndexed(texts, s.text, unnumbered(texts))
	} else {
		k.addTexts(d.ValueText, s.text)
	}
	k.addEqual(s.null)
	k.addEqual(s.unknown)
	w := slices.IndexFunc(s.typed, func(rows uint64) bool { return rows != 0 })
	if w < 0 {
		return nil
	}
	dictionary := d.Value.(*array.Dictionary)
	entries := unnumbered(dictionary)
	whole := len(k.rows)+len(entries) <= len(k.codes)/rowsPerEntry
	if whole {
		k.rows = slices.Grow(k.rows, len(entries))
		anyTyped := int32(64*w + bits.TrailingZeros64(s.typed[w]))
		for index := range entries {
			entries[index] = int32(len(k.rows))
			k.rows = append(k.rows, anyTyped)
		}
	}
	k.addIndexed(dictionary, s.typed, entries)
	if whole && len(k.rows) == len(entries) {
		dictionary.Dictionary().Retain()
		return dictionary.Dictionary()
	}
	indexes := make([]int32, len(k.rows))
	for index, entry := range entries {
		if entry >= 0 {
			indexes[entry] = int32(index)
		}
	}
	return gatherValues(mem, dictionary.Dictionary(), indexes)
}

// rowsPerEntry is the ratio from which on converting a whole dictionary is faster than finding its values that occur.
const rowsPerEntry = 2

// unnumbered returns -1 for each value of a dictionary.
func unnumbered(d *array.Dictionary) []int32 { return slices.Repeat([]int32{-1}, d.Dictionary().Len()) }

// addEqual gives the marked rows one entry.
func (k *numbering) addEqual(marked []uint64) {
	entry := len(k.rows)
	for row := range EachSet(marked) {
		if len(k.rows) == entry {
			k.rows = append(k.rows, int32(row))
		}
		k.codes[row] = uint16(entry)
	}
}

// addTexts numbers the marked rows of an array of texts.
func (k *numbering) addTexts(a arrow.Array, marked []uint64) {
	entries := map[string]uint16{}
	for row := range EachSet(marked) {
		text := textAt(a, row)
		entry, ok := entries[text]
		if !ok {
			entry = uint16(len(k.rows))
			entries[text] = entry
			k.rows = append(k.rows, int32(row))
		}
		k.codes[row] = entry
	}
}

// addIndexed numbers the marked rows of a dictionary array. entries has the entry of each of its values. At first,
// they are consecutive, or all are -1.
func (k *numbering) addIndexed(d *array.Dictionary, marked []uint64, entries []int32) {
	indexes := indexesOf(d)
	packs := assembly && len(entries) > 0 && entries[0] >= 0
	for w, rows := range marked {
		if rows == ^uint64(0) {
			to, from := (*[64]uint16)(k.codes[64*w:]), (*[64]int32)(indexes[64*w:])
			if packs && packIndexes(to, from, entries[0], int32(len(entries)-1)) || renumber(to, from, entries) {
				continue
			}
		}
		for row := range eachRow(w, rows) {
			entry := &entries[indexes[row]]
			if *entry < 0 {
				*entry = int32(len(k.rows))
				k.rows = append(k.rows, int32(row))
			}
			k.codes[row] = uint16(*entry)
		}
	}
}

// renumber looks up the entries of indexes, and reports whether all have one. Inlined, it would run out of registers.
//
//go:noinline
func renumber(codes *[64]uint16, indexes *[64]int32, entries []int32) bool {
	var signs int32
	for i, index := range indexes {
		entry := entries[index]
		codes[i] = uint16(entry)
		signs |= entry
	}
	return signs >= 0
}

func indexesOf(d *array.Dictionary) []int32 {
	if indexes, ok := d.Indices().(*array.Int32); ok {
		return indexes.Int32Values()
	}
	indexes := make([]int32, d.Len())
	for row := range indexes {
		indexes[row] = int32(d.GetValueIndex(row))
	}
	return indexes
}
