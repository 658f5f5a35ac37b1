package colstats

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// partitionLeaves returns what the partition values of some files prove. It handles each distinct value once, unless
// there are typed values without a dictionary.
func (r *reader) partitionLeaves(c *columnBuilder, raw *Raw, d *RawDemand, o Options) *Encoded {
	n := raw.Len
	s := sourcesOf(d, n)
	values := d.Value
	var k numbering
	var codes *memory.Buffer
	if dictionary, ok := values.(*array.Dictionary); ok && hasPlainValues(dictionary) || !bitset.Any(s.typed) {
		codes = newBuffer(cmp.Or(raw.Recycler, o.allocator()), n*arrow.Uint16SizeBytes)
		k.codes = arrow.GetData[uint16](codes.Bytes())
		values, s = k.addAll(d, s, o.allocator())
		if values != nil {
			defer values.Release()
		}
		n = k.entries
	}
	e := c.evidenceOf([2]arrow.Array{values, values}, n, r.hull, o.allocator())
	for w := range e.words {
		e.words[w].keepOnly(s.typed[w])
		e.words[w].isNull = bitset.Word(s.null, w)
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

// hasPlainValues reports whether the values of a dictionary have no nulls, and a type that addTyped can copy.
func hasPlainValues(d *array.Dictionary) bool {
	return d.Dictionary().NullN() == 0 && canGather(d.Dictionary().DataType())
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

// sources says where the partition value of each row comes from. A row is marked in at most one bitmap. Nothing is
// known about the other rows. text and null may be nil.
type sources struct{ text, typed, null []uint64 }

func sourcesOf(d *RawDemand, n int) sources {
	s := sources{typed: validRows(d.Value, n)}
	if d.ValueText == nil && d.HasValueText == nil && d.HasValue == nil {
		return s
	}
	s.text, s.null = validRows(d.ValueText, n), bitset.New(n)
	for w, text := range s.text {
		null := bitset.Word(d.HasValueText, w)
		if d.Value != nil {
			null |= bitset.Word(d.HasValue, w) &^ s.typed[w]
		}
		s.null[w] = bitset.Mask(w, n) & null &^ text
		s.typed[w] &^= text | null
	}
	return s
}

// unknown marks those of n rows that have no source. It returns nil if all are typed.
func (s sources) unknown(n int) (rows []uint64) {
	for w, typed := range s.typed {
		if typed == bitset.Mask(w, n) {
			continue
		}
		if rows == nil {
			rows = bitset.New(n)
		}
		rows[w] = bitset.Mask(w, n) &^ (typed | bitset.Word(s.text, w) | bitset.Word(s.null, w))
	}
	return rows
}

// A numbering gives equal values the same entry. There are never more entries than rows. In the zero value, each row
// is an entry.
type numbering struct {
	codes   []uint16 // the entry of each row
	entries int
	rows    []int32 // for each entry, a row with its value; addTyped may leave out the last entries
}

func (k *numbering) row(entry int) int {
	if k.codes == nil {
		return entry
	}
	return int(k.rows[entry])
}

// addAll numbers all rows. Any typed values must have a dictionary. It returns a typed value for each entry, or nil,
// and the sources of the entries.
func (k *numbering) addAll(d *RawDemand, s sources, mem memory.Allocator) (typed arrow.Array, byEntry sources) {
	if texts, ok := d.ValueText.(*array.Dictionary); ok {
		k.addIndexed(texts, s.text)
	} else {
		k.addTexts(d.ValueText, s.text)
	}
	endOfTexts := len(k.rows)
	k.addEqual(s.null)
	endOfNulls := len(k.rows)
	k.addEqual(s.unknown(len(k.codes)))
	firstTyped := len(k.rows)
	k.entries = firstTyped
	if bitset.Any(s.typed) {
		typed = k.addTyped(d.Value.(*array.Dictionary), s.typed, mem)
		k.entries = typed.Len()
	}
	return typed, sources{
		text: bitset.Range(0, endOfTexts), null: bitset.Range(endOfTexts, endOfNulls),
		typed: bitset.Range(firstTyped, k.entries),
	}
}

// addTyped numbers the last rows, and returns a value for each entry. Those of earlier entries are meaningless.
func (k *numbering) addTyped(d *array.Dictionary, marked []uint64, mem memory.Allocator) arrow.Array {
	first, values := len(k.rows), d.Dictionary()
	indexes := make([]int32, first)
	if first+values.Len() > len(k.codes)/rowsPerEntry {
		k.addIndexed(d, marked)
		for _, row := range k.rows[first:] {
			indexes = append(indexes, int32(d.GetValueIndex(int(row))))
		}
		return gatherValues(mem, values, indexes)
	}
	k.addWhole(d, marked)
	if first == 0 {
		values.Retain()
		return values
	}
	for index := range int32(values.Len()) {
		indexes = append(indexes, index)
	}
	return gatherValues(mem, values, indexes)
}

// addWhole numbers the marked rows of a dictionary array. The next entries are all its values, in their order.
func (k *numbering) addWhole(d *array.Dictionary, marked []uint64) {
	indexes := indexesOf(d)
	first, last := int32(len(k.rows)), int32(d.Dictionary().Len()-1)
	for w, rows := range marked {
		if assembly && 64*w+64 <= len(k.codes) && last >= 0 &&
			packSome((*[64]uint16)(k.codes[64*w:]), (*[64]int32)(indexes[64*w:]), rows, first, last) {
			continue
		}
		for row := range bitset.EachIn(w, rows) {
			if indexes[row] < 0 || indexes[row] > last {
				panic("colstats: an index beyond its dictionary") // as Arrow's accessors do
			}
			k.codes[row] = uint16(first + indexes[row])
		}
	}
}

// packSome is [packIndexes] for the marked rows.
func packSome(codes *[64]uint16, indexes *[64]int32, rows uint64, first, last int32) (valid bool) {
	if rows == ^uint64(0) {
		return packIndexes(codes, indexes, first, last)
	}
	before := *codes
	valid = packIndexes(codes, indexes, first, last)
	for i := range bitset.EachIn(0, ^rows) {
		codes[i] = before[i]
	}
	return valid
}

// rowsPerEntry is the ratio from which on converting a whole dictionary is faster than finding its values that occur.
const rowsPerEntry = 2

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

// addIndexed numbers the marked rows of a dictionary array. Only the values that occur get entries.
func (k *numbering) addIndexed(d *array.Dictionary, marked []uint64) {
	indexes := indexesOf(d)
	entries := slices.Repeat([]int32{-1}, d.Dictionary().Len())
	for w, rows := range marked {
		if rows == ^uint64(0) {
			to, from := (*[64]uint16)(k.codes[64*w:]), (*[64]int32)(indexes[64*w:])
			if renumber(to, from, entries) {
				continue
			}
		}
		for row := range bitset.EachIn(w, rows) {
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
