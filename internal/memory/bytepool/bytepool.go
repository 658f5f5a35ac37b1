// Package bytepool reuses the buffers of requests and pages. A long read then makes no garbage, which would let the
// heap grow to twice what is in use.
package bytepool

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
)

// free has a pool for each size class.
var free [4 * bits.UintSize]freelist.Pool[[]byte]

// Get returns n bytes with arbitrary contents.
func Get(n int64) *[]byte {
	class, size := classOf(n)
	b := free[class].Get()
	if *b == nil {
		*b = make([]byte, size)
	}
	*b = (*b)[:n]
	return b
}

// Put frees a result of Get. Nothing may use its bytes afterwards. Put does nothing for nil.
func Put(b *[]byte) {
	if b != nil {
		poison(*b)
		poolOf(b).Put(b)
	}
}

// PutWeak is like Put, but calls [freelist.Pool.PutWeak]. It suits the buffers of remote requests, which take much
// longer to fill than to allocate.
func PutWeak(b *[]byte) {
	if b != nil {
		poison(*b)
		poolOf(b).PutWeak(b)
	}
}

func poolOf(b *[]byte) *freelist.Pool[[]byte] {
	class, _ := classOf(int64(cap(*b)))
	return &free[class]
}

// classOf rounds a size up to 5, 6, 7 or 8 times a power of two, so a buffer wastes less than a fifth of its memory.
func classOf(n int64) (class int, size int64) {
	last := uint64(max(n, 8) - 1)
	shift := bits.Len64(last) - 3
	units := last>>shift + 1
	return 4*shift + int(units) - 5, int64(units << shift)
}
