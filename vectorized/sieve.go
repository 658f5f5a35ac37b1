package vectorized

import (
	"math"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// A sieve tests files against many intervals with one lookup. It divides the keys into buckets of equal width, and
// knows for each where the first interval starts that doesn't end before it.
//
//	intervals       ├──┤              ├───┤
//	buckets      │  0  │  1  │  2  │  3  │  4  │
//	a file                ├─────┤                  it starts in bucket 1, and ends before the second interval
//
// Only the files that reach this interval need a binary search.
type sieve struct {
	edges []int64 // as keys of the current batch
	least int64   // the first bucket also has all lesser keys, and the last one all greater keys
	shift uint    // the width of a bucket is 1<<shift
	next  [sieveBuckets]int64

	lowers, uppers [64]int64 // temporary memory
}

// sieveBuckets keeps a sieve within half of the L1 cache.
const sieveBuckets = 2048

// reset prepares the sieve for a test, and for the keys of a bound.
func (s *sieve) reset(q *test, b *bound) {
	s.edges = q.edges.keys(s.edges[:0], b)
	inner := s.edges // the outermost keys are left out, because they would stretch the buckets
	for len(inner) > 1 && inner[0] == math.MinInt64 {
		inner = inner[1:]
	}
	for len(inner) > 1 && inner[len(inner)-1] == math.MaxInt64 {
		inner = inner[:len(inner)-1]
	}
	s.least = inner[0]
	s.shift = uint(bits.Len64(uint64(inner[len(inner)-1]-s.least) / (sieveBuckets - 1)))

	next := s.next[:0]
	for i := int(1 - b2u(q.start)); i <= len(s.edges); i += 2 { // as in reachAny
		from, to := int64(math.MinInt64), int64(math.MaxInt64)
		if i > 0 {
			from = s.edges[i-1]
		}
		if i < len(s.edges) {
			to = s.edges[i]
		}
		for last := bucketOf(to, s.least, s.shift); uint64(len(next)) <= last; {
			next = append(next, from)
		}
	}
	for len(next) < sieveBuckets {
		next = append(next, math.MaxInt64)
	}
}

// bucketOf has no branches, because bounds in random order would mispredict them.
func bucketOf(key, least int64, shift uint) uint64 {
	bucket := uint64(key-least) & -b2u(key >= least) >> (shift & 63)
	return (bucket | -b2u(bucket >= sieveBuckets)) % sieveBuckets
}

// reaching marks those of up to 64 files that may meet an interval. Inlined, it would run out of registers.
//
//go:noinline
func (s *sieve) reaching(lowers, uppers []int64) (files uint64) {
	least, shift := s.least, s.shift
	uppers = uppers[:len(lowers)]
	if files, ok := s.reachingFast(lowers, uppers); ok {
		return files
	}
	for i, lower := range slices.Backward(lowers) {
		files += files + b2u(uppers[i] >= s.next[bucketOf(lower, least, shift)])
	}
	return files
}

// crosses sets the bits of the files whose range meets an interval. The result is only valid for the files in need.
func (s *sieve) crosses(dst, need []uint64, q *test, lower, upper *bound, lo, hi int) {
	var ranks [64]int32
	clear(dst)
	for w := range dst {
		first := lo + 64*w
		end := min(first+64, hi)
		lowers, uppers := lower.keysOf(s.lowers[:], first, end), upper.keysOf(s.uppers[:], first, end)
		files := need[w] & s.reaching(lowers, uppers)
		if files == 0 {
			continue
		}
		ties := rankSome(&ranks, lowers, files, s.edges)
		for i := range bitset.EachBit(files) {
			k := int(ranks[i])
			edge := s.edges[min(k, len(s.edges)-1)]
			inside := uint64(k&1) ^ b2u(q.start)
			dst[w] |= (inside | b2u(k < len(s.edges))&b2u(uppers[i] >= edge)) << i
			ties |= b2u(uppers[i] == edge) << i
		}
		if lower.scale == nil {
			continue
		}
		for i := range bitset.EachBit(ties) {
			dst[w] = dst[w]&^(1<<i) | b2u(q.edges.crosses(lower, upper, first+i, q.start))<<i
		}
	}
}
