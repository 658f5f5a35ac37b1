package freelist

import (
	"cmp"
	"math"
	"testing"
)

func TestEachClassOfBuffersHasOneSize(t *testing.T) {
	sizes := map[int]int64{}
	for n := int64(0); n < math.MaxInt32; n += 1 + n/100 {
		class, size := classOf(n)
		again, _ := classOf(size)
		other := cmp.Or(sizes[class], size)
		if size < n || size > max(8, n+n/4) || again != class || other != size || class >= len(free) {
			t.Fatalf("%d bytes get %d of class %d, which has %d and is freed as %d", n, size, class, other, again)
		}
		sizes[class] = size
	}
}

func TestReusedBuffersHaveTheRequestedLength(t *testing.T) {
	for _, n := range []int{0, 8, 1, 1000, 1024, 900, 1025} {
		b := GetBytes(int64(n))
		if len(*b) != n {
			t.Errorf("got %d bytes, want %d", len(*b), n)
		}
		PutBytes(b)
	}
}
