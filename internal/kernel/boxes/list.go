package boxes

import (
	"runtime"
	"slices"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/kernel/radix"
)

// A List has numbers or texts in any order, and no NULL. It has no pointer for each value.
type List struct {
	Numbers []int64
	Bytes   []byte
	Offsets []int // text i is Bytes[Offsets[i]:Offsets[i+1]]; empty in a list of numbers
}

// HasTexts reports whether the list is one of texts, even if it has none yet.
func (l *List) HasTexts() bool { return len(l.Offsets) > 0 }

// Len returns the number of values.
func (l *List) Len() int { return max(len(l.Numbers), len(l.Offsets)-1) }

// Text returns a text. It is valid as long as its bytes stay the same.
func (l *List) Text(i int32) string {
	text := l.Bytes[l.Offsets[i]:l.Offsets[i+1]]
	return unsafe.String(unsafe.SliceData(text), len(text))
}

// AddText appends a copy of a text.
func (l *List) AddText(text string) {
	l.Bytes = append(l.Bytes, text...)
	l.Offsets = append(l.Offsets, len(l.Bytes))
}

// Prefetch brings some values into the processor's cache. Go has no instruction for that, so it loads a part of each.
// No load waits for that of another value, unlike in a loop that also works on the values.
func (l *List) Prefetch(positions []int32) {
	var sum int64
	switch {
	case !l.HasTexts():
		for _, i := range positions {
			sum += l.Numbers[i]
		}
	case len(l.Bytes) > 0:
		for _, i := range positions {
			sum += int64(l.Offsets[i])
		}
		for _, i := range positions {
			first := min(l.Offsets[i], len(l.Bytes)-1)
			last := max(l.Offsets[i+1]-1, 0)
			sum += int64(l.Bytes[first]) + int64(l.Bytes[last])
		}
	}
	runtime.KeepAlive(sum)
}

// Set is like [Builder.Set]. The result shares the texts of the list, which must not change any more.
func (l *List) Set() *Column { return l.sorted(nil) }

// Column is like [Builder.Column]. It shares texts as Set does.
func (l *List) Column() *Column { return l.sorted(make([]int32, l.Len())) }

func (l *List) sorted(codes []int32) *Column {
	if !l.HasTexts() {
		return columnOfNumbers(slices.Clone(l.Numbers), codes)
	}
	order := trimmed(sortTexts(l.Len(), l.Text, codes))
	return &Column{texts: &sortedTexts{List: *l, order: order}, distinct: len(order), codes: codes}
}

// sortedTexts are the distinct texts of a column.
type sortedTexts struct {
	List
	order []int32 // by code: the position in the list; nil if that is the code
}

func (t *sortedTexts) at(code int32) string {
	if t.order != nil {
		code = t.order[code]
	}
	return t.Text(code)
}

// prefetch prefetches the texts that have some codes, unless they are consecutive in memory.
func (t *sortedTexts) prefetch(codes Range) {
	if t.order != nil {
		t.Prefetch(t.order[codes.First:codes.End])
	}
}

// sortTexts sorts n texts. It returns the row of one text for each distinct value, in ascending order of the values.
// Unless codes is nil, it sets the position of each row's value in that list.
func sortTexts(n int, text func(row int32) string, codes []int32) []int32 {
	rows, ranks := radix.RankTexts(n, text)
	distinct := rows[:0]
	for i, row := range rows {
		if ranks[i] == int64(i) {
			distinct = append(distinct, row)
		}
		if codes != nil {
			codes[row] = int32(len(distinct) - 1)
		}
	}
	return distinct
}
