package lanes

import (
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

// An Evaluator has the memory for evaluations. The zero value is ready to use, and serves any node. It must not be used
// by two evaluations at the same time.
type Evaluator struct {
	columns []*colstats.Encoded // of files
	rows    *cell.Row           // instead of columns
	at      span
	need    uint64 // the lanes that the root needs

	step      uint64 // counts the evaluations, so that registers need no clearing
	registers []*register
	used      int // how many of them were used since Forget

	// Temporary memory of functions. A function uses it only after it has evaluated its arguments.
	call  call
	spare buffer
	loop  loop
}

// A span is up to 64 consecutive files or rows. first is a multiple of 64.
type span struct{ first, n int }

// Files evaluates a condition for those of n files from first on that are in need. first must be a multiple of 64, and
// n at most 64. The result has no other lanes.
func (ev *Evaluator) Files(root *Node, columns []*colstats.Encoded, first, n int, need uint64) Truth {
	ev.columns, ev.rows = columns, nil
	t := ev.start(root, span{first, n}, need).truth()
	sure := need &^ t.Doubt
	return Truth{Yes: t.Yes & sure, No: t.No & sure, Null: t.Null & sure, Doubt: t.Doubt & need}
}

// Flags say what else is known about the values of an expression in each lane.
type Flags struct {
	Null    uint64 // they may be NULL
	Empty   uint64 // there are no others
	NaN     uint64 // they may be NaN
	Bounded uint64 // the others are between the bounds
	Doubt   uint64 // the scalar evaluator must decide. The other flags claim nothing
}

// AppendBounds is like Files, for an expression of any type and all n files. It appends their bounds to two builders of
// that type, which must have room. It appends NULL where there are none.
func (ev *Evaluator) AppendBounds(lo, hi array.Builder, root *Node, columns []*colstats.Encoded, first, n int) Flags {
	ev.columns, ev.rows = columns, nil
	all := bitset.Low(n)
	if isFull(lo) || isFull(hi) {
		lo.AppendNulls(n)
		hi.AppendNulls(n)
		return Flags{Null: all, Doubt: all}
	}
	s := ev.start(root, span{first, n}, all)
	bounded := s.bounded(all)
	store(lo, &bounds{lo: s.lo, empty: ^bounded}, 0, n)
	store(hi, &bounds{lo: s.hi, empty: ^bounded}, 0, n)
	return Flags{
		Null: s.null | s.doubt, Empty: all & s.empty &^ s.doubt, NaN: s.nan & bounded, Bounded: bounded,
		Doubt: all & s.doubt,
	}
}

// maxBoundBytes limits the strings in a builder of bounds. Later files are doubtful. An expression can make each bound
// far longer than statistics are, and Arrow's offsets have only 32 bits.
const maxBoundBytes = 16 * maxTextBytes

func isFull(b array.Builder) bool {
	texts, ok := b.(interface{ DataLen() int })
	return ok && texts.DataLen() > maxBoundBytes
}

// Forget drops all references to the batches that were evaluated, so that an idle evaluator keeps none alive.
func (ev *Evaluator) Forget() {
	ev.columns, ev.rows = nil, nil
	if ev.used == 0 {
		return
	}
	ev.dropLongTexts()
	ev.loop, ev.call.like = loop{}, sqltext.Like{}
	for _, r := range ev.registers[:ev.used] {
		r.forget()
	}
	ev.used = 0
}

// These limit the bytes of the strings that functions build for 64 lanes, in all nodes together. Beyond the first, the
// lanes are doubtful: the scalar evaluator has only one row in memory, and its own time doesn't matter for such
// strings. Beyond the second, their memory isn't kept for the next lanes.
const (
	maxTextBytes  = 4 << 20
	keptTextBytes = 256 << 10
)

func (ev *Evaluator) dropLongTexts() {
	if ev.call.textBytes > keptTextBytes {
		for _, r := range ev.registers[:ev.used] {
			r.forget()
			r.lower.arena, r.upper.arena = nil, nil
		}
	}
	ev.call.textBytes = 0
}

// start evaluates an expression for other files or rows. The result is valid until the next start.
func (ev *Evaluator) start(root *Node, at span, need uint64) *bounds {
	ev.dropLongTexts()
	for len(ev.registers) <= root.id { // a node has a greater id than its arguments
		ev.registers = append(ev.registers, new(register))
	}
	ev.used = max(ev.used, root.id+1)
	ev.at, ev.need = at, need
	ev.step++
	return ev.eval(root, need)
}

// eval computes at least the lanes in need. A later call may make them doubtful, but doesn't change their values.
func (ev *Evaluator) eval(n *Node, need uint64) *bounds {
	r := ev.registers[n.id]
	switch {
	case r.node == n && n.constant:
		return &r.bounds
	case r.step != ev.step:
		r.node, r.step, r.known = n, ev.step, need
		r.lower.arena, r.upper.arena = r.lower.arena[:0], r.upper.arena[:0]
	case need&^r.known == 0:
		return &r.bounds
	default: // branches of a CASE share the node, and it isn't computed again for each of them
		r.known |= ev.need
	}
	n.run(ev, r, r.known)
	return &r.bounds
}
