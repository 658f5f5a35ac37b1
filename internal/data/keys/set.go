package keys

import (
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// A Set numbers distinct keys from 0, and finds the rows that have one of them. Equality is that of Spark's =: NULL
// equals nothing, NaN equals NaN, and -0.0 equals 0.0. Values of char(n) are compared without their trailing spaces.
//
// It owns the keys as columns, and has two ways into them:
//
//	values ──┬─► table    equal keys: duplicates, and the rows of files
//	         └─► sorted   ranges: the statistics of files, the bounds of pages, and the conflict check
//
// After the last call of Add, a Set is complete, and safe for concurrent use.
type Set struct {
	columns []*schema.Column
	values  []boxes.List // by column, and then by number
	len     int
	table   table

	sorting sync.Once
	sorted  *boxes.Index // made on first use
}

// None is the number of a key that has a NULL, or that isn't in the set.
const None = -1

// NewSet returns an empty set for about n keys.
func NewSet(columns []*schema.Column, n int) *Set {
	s := &Set{columns: columns, values: make([]boxes.List, len(columns)), table: newTable(n)}
	for i, c := range columns {
		if hasTexts(c.Type) {
			s.values[i].Offsets = make([]int, 1, n+1)
		} else {
			s.values[i].Numbers = make([]int64, 0, n)
		}
	}
	return s
}

// Len returns the number of distinct keys.
func (s *Set) Len() int { return s.len }

// Add adds the keys of some rows, and returns the number of each row's key. values has an array for each key column, of
// the type that [Convert] returns. The set doesn't refer to the arrays.
func (s *Set) Add(values []arrow.Array) []int32 {
	numbers := make([]int32, values[0].Len())
	if len(numbers) == 0 {
		return numbers
	}
	s.makeRoom(values)
	for b := range blocksOf(s.columns, values) {
		knownRows, knownKeys := s.lookUp(b)
		for row := range int32(b.rows) {
			key := int32(None)
			switch {
			case len(knownRows) > 0 && knownRows[0] == row:
				key = knownKeys[0]
				knownRows, knownKeys = knownRows[1:], knownKeys[1:]
			case b.hasKey(int(row)):
				key = s.insert(b, row)
			}
			numbers[b.first+int(row)] = key
		}
	}
	return numbers
}

// insert returns the number of a row's key. It adds the key, unless an earlier row of the block has.
func (s *Set) insert(b *block, row int32) int32 {
	at, key := s.slotOf(b, row)
	if key != None {
		return key
	}
	for c := range s.values {
		if own := &s.values[c]; own.HasTexts() {
			own.AddText(b.values[c].Text(row))
		} else {
			own.Numbers = append(own.Numbers, b.values[c].Numbers[row])
		}
	}
	key = int32(s.len)
	s.table.put(at, b.hashes[row], key)
	s.len++
	return key
}

// makeRoom makes room for the keys of some rows.
func (s *Set) makeRoom(values []arrow.Array) {
	for c, a := range values {
		own := &s.values[c]
		if texts, ok := a.(interface{ ValueBytes() []byte }); ok {
			own.Bytes = slices.Grow(own.Bytes, len(texts.ValueBytes()))
		} else if own.HasTexts() {
			own.Bytes = slices.Grow(own.Bytes, arrow.Decimal128SizeBytes*a.Len())
		}
	}
	needed := s.len + values[0].Len()
	if needed <= s.table.room {
		return
	}
	s.table = newTable(max(needed, 2*s.len))
	for b := range s.blocks() {
		b.hash()
		for row := range int32(b.rows) {
			at, _ := s.slotOf(b, row)
			s.table.put(at, b.hashes[row], int32(b.first)+row)
		}
	}
}

// Find is like Add, but adds no key.
func (s *Set) Find(values []arrow.Array) []int32 {
	numbers := slices.Repeat([]int32{None}, values[0].Len())
	for b := range blocksOf(s.columns, values) {
		rows, keys := s.lookUp(b)
		for i, row := range rows {
			numbers[b.first+int(row)] = keys[i]
		}
	}
	return numbers
}

// appendMatches appends the rows that have one of the keys, in ascending order. position maps the values to their rows.
func (s *Set) appendMatches(matches []Match, values []arrow.Array, position func(i int) int64) []Match {
	for b := range blocksOf(s.columns, values) {
		rows, keys := s.lookUp(b)
		if len(matches)+len(rows) > cap(matches) { // append would grow a long list only by a quarter
			matches = slices.Grow(matches, len(matches)+len(rows))
		}
		for i, row := range rows {
			matches = append(matches, Match{position(b.first + int(row)), keys[i]})
		}
	}
	return matches
}

// sortedIndex returns the keys of a complete set as codes of sorted values, with an equality for each column.
func (s *Set) sortedIndex() *boxes.Index {
	s.sorting.Do(func() {
		terms := make([]boxes.Term, len(s.values))
		for c := range terms {
			terms[c] = boxes.Term{Axis: c, Lower: true, Upper: true}
			if len(terms) == 1 { // no other column has to find its rows
				terms[c].Values = s.values[c].Set()
			} else {
				terms[c].Values = s.values[c].Column()
			}
		}
		s.sorted = boxes.NewIndex(terms)
	})
	return s.sorted
}
