// Package radix sorts numbers and texts, up to 2^31 - 1 of them. It distributes numbers in place by one byte at a time
// (McIlroy, Bostic and McIlroy, "Engineering radix sort", 1993). For a million keys, that is several times as fast as
// comparing them. Texts are sorted as numbers, by a few bytes at a time. So most texts are read only once.
package radix

import (
	"math/bits"
	"slices"
)

// fewNumbers is the number of values up to which inserting them is faster than counting their digits.
const fewNumbers = 24

// SortNumbers sorts numbers.
func SortNumbers(numbers []int64) { SortWithRows(numbers, nil) }

// SortWithRows sorts numbers, beginning with the highest bits in which they differ. rows is nil, or is moved along with
// the numbers. Equal numbers end in any order.
func SortWithRows(numbers []int64, rows []int32) {
	if len(numbers) <= fewNumbers {
		insertionSort(numbers, rows)
		return
	}
	if slices.IsSorted(numbers) {
		return
	}
	least, greatest := numbers[0], numbers[0]
	for _, v := range numbers {
		least = min(least, v)
		greatest = max(greatest, v)
	}
	width := uint64(greatest - least)
	digitBits := min(bits.Len(uint(len(numbers))), 8)
	shift := uint(max(0, bits.Len64(width)-digitBits))
	var buckets [256]bucket
	distribute(numbers, rows, least, shift, &buckets)
	if shift == 0 {
		return
	}
	start := int32(0)
	for _, b := range buckets[:width>>shift+1] {
		switch {
		case b.end-start < 2:
		case rows == nil:
			SortWithRows(numbers[start:b.end], nil)
		default:
			SortWithRows(numbers[start:b.end], rows[start:b.end])
		}
		start = b.end
	}
}

// A bucket is the place of the numbers with one digit. Those before next are there already.
type bucket struct{ next, end int32 }

// distribute sorts numbers by their digits.
//
// It doesn't follow the number that a swap displaces, but leaves it to the next round. So no swap waits for the one
// before (Skarupke, "I Wrote a Faster Sorting Algorithm", 2016).
func distribute(numbers []int64, rows []int32, least int64, shift uint, buckets *[256]bucket) {
	digit := func(v int64) uint8 { return uint8(uint64(v-least) >> (shift & 63)) }
	for _, v := range numbers {
		buckets[digit(v)].end++
	}
	unfinished := make([]uint8, 0, len(buckets))
	for d, start := 0, int32(0); int(start) < len(numbers); d++ {
		if size := buckets[d].end; size > 0 {
			unfinished = append(unfinished, uint8(d))
		}
		buckets[d] = bucket{start, start + buckets[d].end}
		start = buckets[d].end
	}
	for len(unfinished) > 1 { // the last bucket has what the others leave
		left := unfinished[:0]
		for _, d := range unfinished {
			for i, end := buckets[d].next, buckets[d].end; i < end; i++ {
				own := &buckets[digit(numbers[i])]
				j := own.next
				own.next++
				numbers[i], numbers[j] = numbers[j], numbers[i]
				if rows != nil {
					rows[i], rows[j] = rows[j], rows[i]
				}
			}
			if buckets[d].next < buckets[d].end {
				left = append(left, d)
			}
		}
		unfinished = left
	}
}

func insertionSort(numbers []int64, rows []int32) {
	for i, v := range numbers {
		j := i
		for ; j > 0 && numbers[j-1] > v; j-- {
			numbers[j] = numbers[j-1]
			if rows != nil {
				rows[j], rows[j-1] = rows[j-1], rows[j]
			}
		}
		numbers[j] = v
	}
}
