package vectorized

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// keyedEdges are strings or decimals. The kernels for integers compare their [colstats.Keys], and only equal keys need
// the values.
type keyedEdges[E wideValues] struct{ at E }

// wideValues are edges that don't fit 64 bits.
type wideValues interface {
	len() int
	key(k *colstats.Keys, edge int) int64
	below(b *bound, file, edge int) bool // the bound of the file is less than the edge
}

func (e keyedEdges[E]) len() int { return e.at.len() }

func (e keyedEdges[E]) keys(dst []int64, b *bound) []int64 {
	for edge := range e.len() {
		dst = append(dst, e.at.key(b.scale, edge))
	}
	return dst
}

func (e keyedEdges[E]) less(dst, need []uint64, b *bound, lo, hi, edge int) {
	key := e.at.key(b.scale, edge)
	lessThan(dst, b.keys[lo:hi], key)
	var ties [chunkWords]uint64
	touch(ties[:len(dst)], b.keys[lo:hi], b.keys[lo:hi], key, key)
	for w := range dst {
		for i := range bitset.EachBit(ties[w] & need[w]) {
			dst[w] |= b2u(e.at.below(b, lo+64*w+i, edge)) << i
		}
	}
}

func (e keyedEdges[E]) between(dst, need []uint64, lower, upper *bound, lo, hi, edge int) {
	from, to := e.at.key(lower.scale, edge-1), e.at.key(lower.scale, edge)
	touch(dst, lower.keys[lo:hi], upper.keys[lo:hi], from, to)
	for w := range dst {
		doubt := dst[w] & need[w]
		if doubt == 0 {
			continue
		}
		first := lo + 64*w
		end := min(first+64, hi)
		var sure [1]uint64
		if from < math.MaxInt64 {
			between(sure[:], lower.keys[first:end], upper.keys[first:end], from+1, to)
		}
		for i := range bitset.EachBit(doubt &^ sure[0]) {
			meets := e.at.below(lower, first+i, edge) && !e.at.below(upper, first+i, edge-1)
			dst[w] &^= b2u(!meets) << i
		}
	}
}

// touch is like between, for an interval that includes both ends.
func touch(dst []uint64, lowers, uppers []int64, from, to int64) {
	if to < math.MaxInt64 {
		between(dst, lowers, uppers, from, to+1)
		return
	}
	lessThan(dst, uppers, from)
	for w := range dst {
		dst[w] ^= bitset.Low(len(uppers) - 64*w)
	}
}

func (e keyedEdges[E]) crosses(lower, upper *bound, file int, start bool) bool {
	k := passed(e.len(), func(edge int) bool { return e.at.below(lower, file, edge) })
	return (k&1 == 1) != start || k < e.len() && !e.at.below(upper, file, k)
}

func (keyedEdges[E]) number(dst []uint64, _ *bound, _, _ int) { bitset.Fill(dst, true) }

type decimalEdges []decimal128.Num

func (e decimalEdges) len() int                             { return len(e) }
func (e decimalEdges) key(k *colstats.Keys, edge int) int64 { return k.OfDecimal(e[edge]) }
func (e decimalEdges) below(b *bound, file, edge int) bool  { return b.decimal(file).Less(e[edge]) }

type stringEdges []string

func (e stringEdges) len() int                             { return len(e) }
func (e stringEdges) key(k *colstats.Keys, edge int) int64 { return k.OfText(e[edge]) }
func (e stringEdges) below(b *bound, file, edge int) bool  { return b.text(file) < e[edge] }
