package vectorized

import (
	"encoding/binary"
)

// The scalar evaluator takes a hundred times as long for a file as a kernel. But files share their partition values,
// so it evaluates each combination of these once. A cache has the results by value, for all batches.

// recall evaluates a condition for one file. It uses the cache if the strategy has it. The result lasts if it also
// holds for other files with the same facts. A failure doesn't last, so it is detected again for each file.
func (r *execution) recall(n *node, s strategy, file int) (result tri, lasts bool) {
	r.load(n, file)
	cached := s.has(byCache) && r.makeKey(n)
	if cached {
		if result, ok := r.cache[string(r.key)]; ok {
			return result, true
		}
	}
	failedBefore := r.ev.failed
	r.ev.failed = false
	result = r.ev.tri(n)
	if r.ev.failed {
		return result, false
	}
	r.ev.failed = failedBefore
	if cached {
		r.remember(result)
	}
	return result, true
}

// makeKey sets r.key to the key of a node and the loaded values. It returns false if a value isn't known exactly.
func (r *execution) makeKey(n *node) bool {
	r.key = binary.AppendUvarint(r.key[:0], uint64(n.id))
	for _, c := range n.columns {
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

// remember caches the result for r.key.
func (r *execution) remember(result tri) {
	if r.cache == nil {
		r.cache = map[string]tri{}
	} else if len(r.cache) >= maxCached {
		clear(r.cache)
	}
	r.cache[string(r.key)] = result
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
