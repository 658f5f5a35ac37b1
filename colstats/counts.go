package colstats

import (
	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// countWords compares the null counts of up to 64 rows with their numbers of records. Each word has a bit per row.
type countWords struct {
	nullsValid, recordsValid uint64 // the count isn't negative
	noNulls, noRecords       uint64 // the count is zero
	fewer, more              uint64 // there are fewer or more NULLs than records
}

var zeros [64]int64 // never modified

func compareCounts(nulls, records []int64) (w countWords) {
	nullsNegative, someNulls := compareLongs(nulls, zeros[:])
	recordsNegative, someRecords := compareLongs(records, zeros[:])
	w.nullsValid, w.noNulls = ^nullsNegative, ^(nullsNegative | someNulls)
	w.recordsValid, w.noRecords = ^recordsNegative, ^(recordsNegative | someRecords)
	w.fewer, w.more = compareLongs(nulls, records)
	return w
}

// compareLongs compares up to 64 pairs of numbers. It marks where a is less than b, and where it is greater.
func compareLongs(a, b []int64) (less, greater uint64) {
	b = b[:len(a)]
	if assembly && len(a) == 64 {
		return compare64(&a[0], &b[0])
	}
	for i, v := range a {
		less |= bit(v < b[i]) << (i & 63)
		greater |= bit(v > b[i]) << (i & 63)
	}
	return less, greater
}

// A countLeaf reads counts of records or NULLs. An array with one value has that value for all rows.
type countLeaf struct {
	load  longLoader // nil if all rows have the same count, which is in spare
	valid valid
	spare [64]int64
}

// noCount stands for a count that is missing, or isn't an integer. Any other negative number means the same.
const noCount = -1

func countsOf(a arrow.Array) *countLeaf {
	l := &countLeaf{load: integersOf(a), valid: validity(a)}
	if l.load != nil && a.Len() != 1 {
		return l
	}
	same := int64(noCount)
	if l.load != nil && a.IsValid(0) {
		same = l.load(&l.spare, 0)[0]
	}
	l.load = nil
	for i := range l.spare {
		l.spare[i] = same
	}
	return l
}

// word returns 64 counts. They are valid until the next call. Those past the end of the array are meaningless.
func (l *countLeaf) word(w int) []int64 {
	if l.load != nil {
		l.load(&l.spare, w)
		for i := range bitset.EachIn(0, ^l.valid.word(w)) {
			l.spare[i] = noCount
		}
	}
	return l.spare[:]
}
