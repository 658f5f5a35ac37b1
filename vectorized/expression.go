package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file evaluates the expressions that are neither steps nor searches. Package lanes computes 64 files at once,
// and the scalar evaluator decides those about which it has doubts.

// A laneExpr is an expression that is compiled for package lanes.
type laneExpr struct {
	root *lanes.Node
	slot int // distinguishes those of a compiler
}

// lanesOf compiles an expression. It returns nil if lanes can't hold some part of it.
func (c *compiler) lanesOf(n *node) *laneExpr {
	if n.lanes != nil {
		return n.lanes
	}
	b := laneBuilder{columns: c.columns, nodes: map[*node]*lanes.Node{}}
	if root := b.compile(n); root != nil {
		n.lanes = &laneExpr{root: root, slot: c.slots}
		c.slots++
	}
	return n.lanes
}

type laneBuilder struct {
	lanes.Builder
	columns []*schema.Column
	nodes   map[*node]*lanes.Node
}

func (b *laneBuilder) compile(n *node) *lanes.Node {
	compiled, ok := b.nodes[n]
	if ok {
		return compiled
	}
	var args []*lanes.Node
	switch e := n.expr.(type) {
	case *predicate.Column:
		compiled = b.Column(e, n.column)
	case *predicate.Opaque:
		for _, i := range n.columns {
			args = append(args, b.Column(&predicate.Column{Col: b.columns[i]}, i))
		}
		compiled = b.Opaque(e, args)
	default:
		for _, a := range n.args {
			args = append(args, b.compile(a))
		}
		compiled = b.Add(e, n.env, args, n.ranges())
	}
	b.nodes[n] = compiled
	return compiled
}

// ranges returns what the rules of the scalar evaluator know about a function.
func (n *node) ranges() lanes.Ranges {
	r := lanes.Ranges{
		OfFiles: true, Blind: n.formula == nil, Total: n.total, Direction: n.direction, Disorder: n.disorder,
	}
	if p := n.like; p != nil {
		r.Prefix = &lanes.Prefix{Text: p.prefix, End: p.starts.hi.S, All: p.open, Whole: p.whole}
	}
	if n.printsNumber() {
		r.Least, r.Most = &leastNumberText, &mostNumberText
	}
	if n.direction == monotone.Unordered || len(n.holes) != 1 || n.env.Zone == nil || constantOffset(n.env.Zone) {
		return r
	}
	if t := n.holes[0].col.Type; isTime(t) {
		r.Steady = func(lo, hi int64) bool {
			return steady(n, &valueSet{lo: predicate.Value{Type: t, I: lo}, hi: predicate.Value{Type: t, I: hi}})
		}
	}
	return r
}

// expression evaluates a plan node for the files in todo. lo is the file of the first bit.
func (r *execution) expression(n *planNode, g *register, dst, todo []uint64, lo int) {
	for w, files := range todo {
		var yes uint64
		switch first := lo + 64*w; {
		case files == 0:
		case g.strategy.has(byCodes):
			yes = r.expressionByCodes(n, g, first, files)
		default:
			yes, _ = r.decide(n, g.strategy, first, files)
		}
		dst[w] = dst[w]&^files | yes
	}
}

// An answer is the result of an expression for a combination of entries, in its lowest bit.
type answer uint8

// lasting is set in an answer that is known.
const lasting answer = 2

// expressionByCodes evaluates each combination of entries once, in the first word of files that has it. It only does
// so when a file needs the combination, because a failure for other files is no error.
func (r *execution) expressionByCodes(n *planNode, g *register, first int, files uint64) (yes uint64) {
	var combinations [64]int32
	for _, number := range n.expr.columns {
		c := &r.columns[number]
		entries := int32(c.Len)
		for i, code := range c.Codes[first:min(first+64, r.n)] {
			combinations[i&63] = combinations[i&63]*entries + int32(code)
		}
	}
	var open uint64
	for i := range bitset.EachBit(files) {
		a := g.answers[combinations[i]]
		yes |= uint64(a&1) << i
		open |= b2u(a < lasting) << i
	}
	if open == 0 {
		return yes
	}
	more, failed := r.decide(n, g.strategy, first, open)
	for i := range bitset.EachBit(open &^ failed) {
		g.answers[combinations[i]] = lasting | answer(more>>i&1)
	}
	return yes | more
}

// decide evaluates a plan node for some of the 64 files from first on. It also returns those whose answer doesn't last.
func (r *execution) decide(n *planNode, s strategy, first int, files uint64) (yes, failed uint64) {
	t := &lanes.Truth{Doubt: files}
	if s.has(byColumns) {
		t = r.truth(n.lanes, first, files)
	}
	if r.cheapOnly && !s.has(byCodes) {
		failed = files & t.Doubt // not evaluated, so keep the files
		return files&n.bit.in(t) | failed, failed
	}
	for i := range bitset.EachBit(files & t.Doubt) {
		result, lasts := r.recall(n.expr, s, first+i)
		t.Yes |= b2u(result&canTrue != 0) << i
		t.No |= b2u(result&canFalse != 0) << i
		t.Null |= b2u(result&canNull != 0) << i
		failed |= b2u(!lasts) << i
	}
	t.Doubt &^= files &^ failed // the next question needs no evaluation
	return files & n.bit.in(t), failed
}

// in returns the lanes that may have a result.
func (bit tri) in(t *lanes.Truth) uint64 {
	return [...]uint64{canTrue: t.Yes, canFalse: t.No, canNull: t.Null}[bit]
}

// A chunkTruth has the results of a condition in one chunk, because a plan asks up to three questions about it.
type chunkTruth struct {
	chunk uint64             // the execution.chunk for which it is valid
	known [chunkWords]uint64 // files that have results
	words [chunkWords]lanes.Truth
}

// truth returns the results of a condition for at least some of the 64 files from first on.
func (r *execution) truth(x *laneExpr, first int, files uint64) *lanes.Truth {
	if missing := x.slot + 1 - len(r.truths); missing > 0 {
		r.truths = slices.Grow(r.truths, missing)[:x.slot+1]
	}
	if r.truths[x.slot] == nil {
		r.truths[x.slot] = new(chunkTruth)
	}
	t, w := r.truths[x.slot], (first-r.lo)/64
	if t.chunk != r.chunk {
		t.chunk = r.chunk
		clear(t.known[:])
	}
	if files&^t.known[w] != 0 {
		t.known[w] |= files
		t.words[w] = r.lanes.Files(x.root, r.encoded, first, min(64, r.n-first), t.known[w])
	}
	return &t.words[w]
}
