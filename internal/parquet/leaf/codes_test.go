package leaf

import (
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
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

func TestNullsShowNothingOfAReusedBuffer(t *testing.T) {
	var e Entries
	defer e.Release()
	e.reset(&Node{Physical: Int32, Def: 1}, Values, 4, memory.NewGoAllocator())
	memory.Set(e.buf.Bytes(), 0xff)
	e.Len, e.n, e.Def = 4, 1, []uint8{0, 0, 1, 0}
	e.spread(4)
	if got := arrow.Int32Traits.CastFromBytes(e.buf.Bytes()); !slices.Equal(got, []int32{0, 0, -1, 0}) {
		t.Errorf("got %v", got)
	}
}
