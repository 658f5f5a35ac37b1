package radix

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestSortsAgreeWithComparisons(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, n := range []int{0, 1, fewTexts - 1, fewTexts, fewNumbers - 1, fewNumbers, 3000} {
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
