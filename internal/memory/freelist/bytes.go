package freelist

import "math/bits"

// free has a pool for each size class.
var free [4 * bits.UintSize]Pool[[]byte]

// GetBytes returns n bytes with arbitrary contents.
func GetBytes(n int64) *[]byte {
	class, size := classOf(n)
	b := free[class].Get()
	if *b == nil {
		*b = make([]byte, size)
	}
	*b = (*b)[:n]
	return b
}

// PutBytes frees a result of GetBytes. Nothing may use its bytes afterwards. PutBytes does nothing for nil.
func PutBytes(b *[]byte) {
	if b != nil {
		poison(*b)
		poolOf(b).Put(b)
	}
}

// PutBytesWeak is like PutBytes, but calls [Pool.PutWeak]. It suits the buffers of remote requests, which take much
// longer to fill than to allocate.
func PutBytesWeak(b *[]byte) {
	if b != nil {
		poison(*b)
		poolOf(b).PutWeak(b)
	}
}

func poolOf(b *[]byte) *Pool[[]byte] {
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
