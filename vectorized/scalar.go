package vectorized

import (
	"encoding/binary"

	"github.com/deltaskip/deltaskip/internal/base/bitset"
)

// The scalar evaluator takes a hundred times as long for a file as a kernel. But files share their partition values,
// so it evaluates each combination of these once. A cache has the answers by value, for all batches. If the columns of
// a batch have codes, a file finds its answer by these, which saves making its key.

// An answer is the result of a scalar node for a file. Its lowest bit is the result.
type answer uint8

// lasting is set in an answer that also holds for other files with the same facts. A failure doesn't last, so that it
// is detected again for each file.
const lasting answer = 2

// scalar evaluates a node for the files in todo. lo is the file of the first bit.
func (r *execution) scalar(n *planNode, s strategy, dst, todo []uint64, lo int) {
	for w, files := range todo {
		var yes uint64
		for i := range bitset.EachBit(files) {
			yes |= uint64(r.recall(n, s, lo+64*w+i)&1) << i
		}
		dst[w] = dst[w]&^files | yes
	}
}

// scalarByCodes is like scalar, but recalls each combination of entries once. It only does so when a file needs the
// combination, because a failure for other files is no error.
func (r *execution) scalarByCodes(n *planNode, g *register, dst, todo []uint64, lo int) {
	answers := g.answers
	for w, files := range todo {
		first := lo + 64*w
		var combinations [64]int32
		for _, number := range n.expr.columns {
			c := &r.columns[number]
			entries := int32(c.Len)
			for i, code := range c.Codes[first:min(first+64, r.n)] {
				combinations[i&63] = combinations[i&63]*entries + int32(code)
			}
		}
		var yes uint64
		for i := range bitset.EachBit(files) {
			a := &answers[combinations[i]]
			if *a < lasting {
				*a = r.recall(n, g.strategy, first+i)
			}
			yes |= uint64(*a&1) << i
		}
		dst[w] = dst[w]&^files | yes
	}
}

// recall is like ask, but uses the cache if the strategy has it.
func (r *execution) recall(n *planNode, s strategy, file int) answer {
	r.load(n.expr, file)
	cached := s.has(byCache) && r.makeKey(n)
	if cached {
		if a, ok := r.cache[string(r.key)]; ok {
			return a
		}
	}
	failedBefore := r.ev.failed
	r.ev.failed = false
	a := answer(b2u(r.ev.tri(n.expr)&n.bit != 0))
	if r.ev.failed {
		return a
	}
	r.ev.failed = failedBefore
	a |= lasting
	if cached {
		r.remember(a)
	}
	return a
}

// makeKey sets r.key to the key of a node and the loaded values. It returns false if a value isn't known exactly.
func (r *execution) makeKey(n *planNode) bool {
	r.key = binary.AppendUvarint(append(r.key[:0], byte(n.bit)), uint64(n.expr.id))
	for _, c := range n.expr.columns {
		s := &r.ev.columns[c]
		if !s.empty && !s.exact {
			return false
		}
		r.key = append(r.key, byte(b2u(s.null)|b2u(s.empty)<<1|b2u(s.nan)<<2))
		if !s.empty {
			r.key = appendValue(r.key, &s.lo)
		}
	}
	return true
}

// remember caches the answer for r.key.
func (r *execution) remember(a answer) {
	if r.cache == nil {
		r.cache = map[string]answer{}
	} else if len(r.cache) >= maxCached {
		clear(r.cache)
	}
	r.cache[string(r.key)] = a
}

// ask evaluates the expression of a node for one file.
func (r *execution) ask(n *planNode, file int) bool {
	r.load(n.expr, file)
	return r.ev.tri(n.expr)&n.bit != 0
}

// load passes what is known about the columns of an expression in one file to the scalar evaluator.
func (r *execution) load(n *node, file int) {
	for _, c := range n.columns {
		r.ev.columns[c] = r.columns[c].valueSet(file)
	}
}
