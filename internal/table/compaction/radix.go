package compaction

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// A radixSorter orders normalized keys by their bytes, eight at a time. It keeps its buffers from call to call.
//
// Unlike package radix, it keeps the order of equal keys. Restoring that order after radix.RankTexts would make a sort
// of numbers take up to twice as long.
type radixSorter struct {
	keys             *keyList
	entries, scratch []entry
	order            []int
}

// An entry is a row, with the eight bytes of its key that are being compared. Zeros pad a key that has ended.
type entry struct {
	word uint64
	row  int
}

// fewEntries is the number of entries up to which an insertion sort is faster.
const fewEntries = 32

// sort returns the rows in the order of their keys. Rows with equal keys keep their order. The result is valid until
// the next call.
func (s *radixSorter) sort(keys *keyList) []int {
	n := keys.len()
	s.keys = keys
	s.entries = slices.Grow(s.entries[:0], n)[:n]
	s.scratch = slices.Grow(s.scratch[:0], n)[:n]
	for row := range s.entries {
		s.entries[row].row = row
	}
	s.load(s.entries, 0)
	s.sortFrom(s.entries, 0)
	s.order = slices.Grow(s.order[:0], n)
	for _, e := range s.entries {
		s.order = append(s.order, e.row)
	}
	return s.order
}

// load sets the words to the bytes from depth on. It returns false if no key has any.
func (s *radixSorter) load(entries []entry, depth int) (some bool) {
	for i := range entries {
		key := s.keys.at(entries[i].row)
		some = some || len(key) > depth
		if len(key) >= depth+8 {
			entries[i].word = binary.BigEndian.Uint64(key[depth:])
			continue
		}
		var padded [8]byte
		copy(padded[:], key[min(depth, len(key)):])
		entries[i].word = binary.BigEndian.Uint64(padded[:])
	}
	return some
}

// sortFrom sorts entries whose keys are equal before depth, and whose words are loaded.
func (s *radixSorter) sortFrom(entries []entry, depth int) {
	if len(entries) <= fewEntries {
		s.insertionSort(entries)
		return
	}
	differing := differingBits(entries)
	for differing == 0 {
		depth += 8
		if !s.load(entries, depth) { // the keys only differ in the zeros at their ends
			slices.SortStableFunc(entries, func(a, b entry) int {
				return cmp.Compare(len(s.keys.at(a.row)), len(s.keys.at(b.row)))
			})
			return
		}
		differing = differingBits(entries)
	}
	shift := max(bits.Len64(differing)-8, 0)
	var ends [256]int
	for _, e := range entries {
		ends[uint8(e.word>>shift)]++
	}
	start := 0
	for digit, count := range ends {
		ends[digit] = start
		start += count
	}
	for _, e := range entries {
		digit := uint8(e.word >> shift)
		s.scratch[ends[digit]] = e
		ends[digit]++
	}
	copy(entries, s.scratch)
	start = 0
	for _, end := range ends {
		if end-start > 1 {
			s.sortFrom(entries[start:end], depth)
		}
		start = end
	}
}

// differingBits returns the bits that are not the same in all words.
func differingBits(entries []entry) (differing uint64) {
	for _, e := range entries {
		differing |= e.word ^ entries[0].word
	}
	return differing
}

func (s *radixSorter) insertionSort(entries []entry) {
	for i, e := range entries {
		for ; i > 0 && s.less(e, entries[i-1]); i-- {
			entries[i] = entries[i-1]
		}
		entries[i] = e
	}
}

func (s *radixSorter) less(a, b entry) bool {
	if a.word != b.word {
		return a.word < b.word
	}
	return bytes.Compare(s.keys.at(a.row), s.keys.at(b.row)) < 0
}
