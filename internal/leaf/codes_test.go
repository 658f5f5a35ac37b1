package leaf

import (
	"math"
	"slices"
	"testing"
)

// Invariant 2.
func TestEveryIndexPastTheDictionaryIsFound(t *testing.T) {
	for _, limit := range []uint32{1, 7, math.MaxInt32} {
		valid := slices.Repeat([]uint32{limit - 1, 0}, 10)
		if !allBelow(valid, limit) {
			t.Errorf("%v are below %d", valid, limit)
		}
		for i := range valid {
			for _, wrong := range []uint32{limit, 1 << 31, math.MaxUint32} {
				if some := slices.Replace(slices.Clone(valid), i, i+1, wrong); allBelow(some, limit) {
					t.Errorf("%v aren't below %d", some, limit)
				}
			}
		}
	}
}
