package radix

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// SortTexts sorts texts by their bytes. rows is nil, or is moved along with the texts. Equal texts end in any order.
func SortTexts(texts []string, rows []int32) {
	order, _ := RankTexts(len(texts), func(row int32) string { return texts[row] })
	permute(texts, order)
	if rows != nil {
		permute(rows, order)
	}
}

func permute[T any](values []T, order []int32) {
	unsorted := slices.Clone(values)
	for i, row := range order {
		values[i] = unsorted[row]
	}
}

// RankTexts returns the rows from 0 to n-1 in the order of their texts. For each position in that order, it also
// returns the number of smaller texts. So ranks[i] is i for the first row of each distinct text.
func RankTexts(n int, text func(row int32) string) (order []int32, ranks []int64) {
	order = make([]int32, n)
	for i := range order {
		order[i] = int32(i)
	}
	ranks = make([]int64, n)
	if n > 0 {
		rank(text, order, ranks, 0, 0)
	}
	return order, ranks
}

// rank sorts the rows of texts that agree in their first depth bytes. It sets the rank of each: the number of smaller
// texts, of which there are before in other rows.
func rank(text func(int32) string, rows []int32, ranks []int64, depth, before int) {
	for common := maxCommonBytes; common == maxCommonBytes; depth += common {
		common = commonBytes(text, rows, depth)
	}
	words := ranks // a rank replaces the word once that is no longer needed
	for i, row := range rows {
		words[i] = wordOf(text(row)[depth:])
	}
	SortWithRows(words, rows)
	for start, end := 0, 0; start < len(rows); start = end {
		word := words[start]
		for ; end < len(rows) && words[end] == word; end++ {
			ranks[end] = int64(before + start)
		}
		if end-start > 1 && byte(word) > wordBytes {
			rank(text, rows[start:end], ranks[start:end], depth+wordBytes, before+start)
		}
	}
}

// wordBytes is the number of a text's bytes that a word has.
const wordBytes = 7

// wordOf returns a number that sorts like the beginning of a text. Its last byte is the length of the text, or one more
// than wordBytes if the text goes on. That tells a zero byte from the end.
func wordOf(text string) int64 {
	var word [wordBytes + 1]byte
	if len(text) > wordBytes {
		word = [wordBytes + 1]byte([]byte(text[:len(word)]))
	} else {
		copy(word[:], text)
	}
	length := uint64(min(len(text), wordBytes+1))
	return int64(binary.BigEndian.Uint64(word[:])&^0xff|length) ^ math.MinInt64
}

// maxCommonBytes limits the bytes of each text that are compared in vain if a later row differs early. Without a limit,
// each level could read the long texts to their ends again.
const maxCommonBytes = 256

// commonBytes returns in how many bytes from depth on the texts of some rows agree, up to maxCommonBytes.
func commonBytes(text func(int32) string, rows []int32, depth int) int {
	prefix := text(rows[0])[depth:]
	prefix = prefix[:min(len(prefix), maxCommonBytes)]
	for i := 1; i < len(rows) && prefix != ""; i++ {
		other := text(rows[i])[depth:]
		if strings.HasPrefix(other, prefix) {
			continue
		}
		n := 0
		for n < len(other) && prefix[n] == other[n] {
			n++
		}
		prefix = prefix[:n]
	}
	return len(prefix)
}
