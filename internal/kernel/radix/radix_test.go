package radix

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSortsAgreeWithComparisons(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, n := range []int{0, 1, fewNumbers, fewNumbers + 1, 200, 3000} {
		for shift := range 64 {
			numbers := make([]int64, n)
			texts := make([]string, n)
			rows := make([]int32, n)
			for i := range n {
				numbers[i] = int64(random.Uint64()) >> shift
				texts[i] = strconv.FormatInt(numbers[i], 3)
				rows[i] = int32(i)
			}
			wantNumbers := slices.Sorted(slices.Values(numbers))
			SortNumbers(numbers)
			if !slices.Equal(numbers, wantNumbers) {
				t.Fatalf("got %v, want %v", numbers, wantNumbers)
			}
			unsorted := slices.Clone(texts)
			SortTexts(texts, rows)
			for i, want := range slices.Sorted(slices.Values(unsorted)) {
				if texts[i] != want || unsorted[rows[i]] != want {
					t.Fatalf("text %d is %q of row %d, want %q", i, texts[i], rows[i], want)
				}
			}
		}
	}
}

func TestRanksCountTheSmallerTexts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	parts := []string{"\x00", "\x00\x00\x00", "\x07", "\x08", "\x7f", "\x80", "\xff", "1234567"}
	for range 300 {
		prefix := strings.Repeat("p", max(0, random.IntN(3)*maxCommonBytes+random.IntN(40)-10))
		kinds := 1 + random.IntN(len(parts))
		texts := make([]string, random.IntN(600))
		for i := range texts {
			texts[i] = prefix
			for range random.IntN(8) {
				texts[i] += parts[random.IntN(kinds)]
			}
		}
		want := slices.Sorted(slices.Values(texts))
		order, ranks := RankTexts(len(texts), func(row int32) string { return texts[row] })
		for i, row := range order {
			smaller, _ := slices.BinarySearch(want, want[i])
			if texts[row] != want[i] || ranks[i] != int64(smaller) {
				t.Fatalf("text %d is %q with rank %d, want %q and %d", i, texts[row], ranks[i], want[i], smaller)
			}
		}
		slices.Sort(order)
		if len(slices.Compact(order)) != len(texts) {
			t.Fatal("a row is missing")
		}
	}
}

// Each level of the sort settles only the shortest few of these texts.
func TestTextsThatArePrefixesOfEachOther(t *testing.T) {
	const n = 4 * maxCommonBytes
	longest := strings.Repeat("a", n)
	text := func(row int32) string { return longest[row:] }
	if got := commonBytes(text, []int32{0, 1}, 0); got != maxCommonBytes {
		t.Errorf("one pass compares %d bytes", got)
	}
	order, ranks := RankTexts(n, text)
	for i, row := range order {
		if int(row) != n-1-i || ranks[i] != int64(i) {
			t.Fatalf("position %d has row %d with rank %d", i, row, ranks[i])
		}
	}
}
