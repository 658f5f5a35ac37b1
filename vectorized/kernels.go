package vectorized

import (
	"cmp"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// The kernels compare one bound of many files with a constant. Each kernel fills the words of dst for its files, LSB
// first, and clears the bits past the last file. Kernels do not allocate, do not retain their arguments and cannot
// fail. They know nothing about Delta or NULLs: the caller decides what a bit means if a bound is
// missing, for a whole word at once.
//
// All kernels compute "less than". That is sufficient because all types here are totally ordered: a <= b is not b < a,
// and a <= lit is a < the value after lit.

// lessThan sets the bits of the values that are less than lit. dst must hold (len(values)+63)/64 words. A NaN is not
// less than any value. lit must not be NaN; see isNumber.
func lessThan[T cmp.Ordered](dst []uint64, values []T, lit T) {
	w := lessThanFast(dst, values, lit)
	for ; w < len(values)/64; w++ {
		chunk := (*[64]T)(values[w*64:])
		var less uint64
		for i := 0; i < 64; i += 8 { // constant shifts and no branch per file, because b2u compiles to a flag set
			c := (*[8]T)(chunk[i:])
			less |= (b2u(c[0] < lit) | b2u(c[1] < lit)<<1 | b2u(c[2] < lit)<<2 | b2u(c[3] < lit)<<3 |
				b2u(c[4] < lit)<<4 | b2u(c[5] < lit)<<5 | b2u(c[6] < lit)<<6 | b2u(c[7] < lit)<<7) << i
		}
		dst[w] = less
	}
	if rest := values[w*64:]; len(rest) > 0 {
		var less uint64
		for i, v := range rest {
			less |= b2u(v < lit) << i
		}
		dst[w] = less
	}
}

// between sets the bits of the files whose lower bound is less than below and whose upper bound is not less than from.
// lowers and uppers must have the same length.
func between[T cmp.Ordered](dst []uint64, lowers, uppers []T, from, below T) {
	w := betweenFast(dst, lowers, uppers, from, below)
	for ; w < len(lowers)/64; w++ {
		los, his := (*[64]T)(lowers[w*64:]), (*[64]T)(uppers[w*64:])
		var in uint64
		for i := 0; i < 64; i += 4 { // as in lessThan
			l, h := (*[4]T)(los[i:]), (*[4]T)(his[i:])
			in |= (b2u(l[0] < below)&^b2u(h[0] < from) | (b2u(l[1] < below)&^b2u(h[1] < from))<<1 |
				(b2u(l[2] < below)&^b2u(h[2] < from))<<2 | (b2u(l[3] < below)&^b2u(h[3] < from))<<3) << i
		}
		dst[w] = in
	}
	if rest := lowers[w*64:]; len(rest) > 0 {
		var in uint64
		for i, lo := range rest {
			in |= (b2u(lo < below) &^ b2u(uppers[w*64+i] < from)) << i
		}
		dst[w] = in
	}
}

// isNumber sets the bits of the values that are not NaN. In Spark's order, these are the values less than NaN.
func isNumber[T numeric](dst []uint64, values []T) {
	for w := range (len(values) + 63) / 64 {
		chunk := values[w*64 : min(w*64+64, len(values))]
		var number uint64
		for i, v := range chunk {
			number |= b2u(v == v) << (i & 63)
		}
		dst[w] = number
	}
}

// notSet is like lessThan(true), for n packed booleans, LSB first. The first one is the bit of packed at offset.
func notSet(dst []uint64, packed []byte, offset, n int) {
	for w := range (n + 63) / 64 {
		dst[w] = ^bitset.Load(packed, offset+w*64) & bitset.Mask(w, n)
	}
}

// rank sets dst[i] to the number of ascending edges that are less than or equal to values[i]. A NaN is above all edges.
//
// It takes one step of the binary search for all values, and then the next. So no step waits for the one before it, and
// there is no branch to mispredict. Before each step, the result for value i is between dst[i] and dst[i]+n.
func rank[T cmp.Ordered](dst []int32, values, edges []T) {
	dst = dst[:len(values)]
	clear(dst)
	for n := len(edges); n > 0; n /= 2 {
		half := (n + 1) / 2
		probes := edges[half-1:]
		for i, v := range values {
			dst[i] += int32(half) &^ -int32(b2u(v < probes[dst[i]]))
		}
	}
}

// rankSome is like rank, for those of up to 64 keys that are marked in files. It returns the files whose key equals an
// edge.
func rankSome(dst *[64]int32, keys []int64, files uint64, edges []int64) (ties uint64) {
	var some [64]int64
	var ranks [64]int32
	n := 0
	for i := range bitset.EachBit(files) {
		some[n&63] = keys[i]
		n++
	}
	rank(ranks[:], some[:n], edges)
	n = 0
	for i := range bitset.EachBit(files) {
		dst[i] = ranks[n&63]
		ties |= b2u(edges[max(dst[i], 1)-1] == keys[i]) << i
		n++
	}
	return ties
}

// passed returns how many of n ascending edges are less than or equal to a value. below reports whether the value is
// less than an edge.
func passed(n int, below func(i int) bool) int {
	lo, hi := 0, n
	for lo < hi {
		m := int(uint(lo+hi) >> 1)
		if below(m) {
			hi = m
		} else {
			lo = m + 1
		}
	}
	return lo
}

func b2u(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
