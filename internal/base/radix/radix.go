// Package radix sorts numbers and texts in place, up to 2^31 - 1 of them. It distributes them by one byte at a time
// (McIlroy, Bostic and McIlroy, "Engineering radix sort", 1993). For a million keys, that is several times as fast as
// comparing them.
package radix

import (
	"math/bits"
	"slices"
)

// fewNumbers is the number of values below which comparing is faster than counting 256 kinds of bytes.
const fewNumbers = 48

// SortNumbers sorts numbers. It starts with the highest eight bits in which they differ.
func SortNumbers(numbers []int64) {
	if len(numbers) < fewNumbers || slices.IsSorted(numbers) {
		slices.Sort(numbers)
		return
	}
	least := uint64(slices.Min(numbers))
	shift := max(0, bits.Len64(uint64(slices.Max(numbers))-least)-8)
	digit := func(v int64) uint8 { return uint8((uint64(v) - least) >> shift) }
	var next, ends [256]int32
	for _, v := range numbers {
		ends[digit(v)]++
	}
	for d := 1; d < len(ends); d++ {
		next[d] = ends[d-1]
		ends[d] += ends[d-1]
	}
	start := int32(0)
	for d, end := range ends {
		for next[d] < end {
			v := numbers[next[d]]
			own := digit(v)
			numbers[next[d]], numbers[next[own]] = numbers[next[own]], v
			next[own]++
		}
		if shift > 0 && end-start > 1 {
			SortNumbers(numbers[start:end])
		}
		start = end
	}
}

// fewTexts is the number of texts below which counting 257 kinds of bytes takes longer than sorting by insertion.
const fewTexts = 24

// SortTexts sorts texts by their bytes. rows is nil, or is moved along with the texts. Equal texts end in any order.
func SortTexts(texts []string, rows []int32) { sortTexts(texts, rows, 0) }

// sortTexts sorts texts that agree in their first depth bytes.
func sortTexts(texts []string, rows []int32, depth int) {
	if len(texts) < fewTexts {
		for i := 1; i < len(texts); i++ {
			for j := i; j > 0 && texts[j][depth:] < texts[j-1][depth:]; j-- {
				swap(texts, rows, j, j-1)
			}
		}
		return
	}
	depth = commonPrefix(texts, depth)
	var next, ends [257]int32 // by the result of digit
	for _, text := range texts {
		ends[digit(text, depth)]++
	}
	for d := 1; d < len(ends); d++ {
		next[d] = ends[d-1]
		ends[d] += ends[d-1]
	}
	for d := range ends {
		for next[d] < ends[d] {
			own := digit(texts[next[d]], depth)
			swap(texts, rows, int(next[d]), int(next[own]))
			next[own]++
		}
	}
	for d := 1; d < len(ends); d++ { // the texts with digit 0 are equal
		from, to := ends[d-1], ends[d]
		switch {
		case to-from < 2:
		case rows == nil:
			sortTexts(texts[from:to], nil, depth+1)
		default:
			sortTexts(texts[from:to], rows[from:to], depth+1)
		}
	}
}

// digit returns 0 at the end of a text, and otherwise one more than the byte.
func digit(text string, at int) int {
	if at >= len(text) {
		return 0
	}
	return int(text[at]) + 1
}

// commonPrefix returns the length of the prefix that all texts have. It is known to be at least depth.
func commonPrefix(texts []string, depth int) int {
	prefix := texts[0][depth:]
	for _, text := range texts[1:] {
		text = text[depth:]
		n := 0
		for n < len(prefix) && n < len(text) && prefix[n] == text[n] {
			n++
		}
		prefix = prefix[:n]
		if n == 0 {
			break
		}
	}
	return depth + len(prefix)
}

func swap(texts []string, rows []int32, i, j int) {
	texts[i], texts[j] = texts[j], texts[i]
	if rows != nil {
		rows[i], rows[j] = rows[j], rows[i]
	}
}
