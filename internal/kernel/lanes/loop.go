package lanes

import (
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
)

// A loop evaluates one function lane by lane, by package predicate. So a function needs no kernel, and a kernel may
// decline any value.
type loop struct {
	of       *function // for which the other fields are prepared
	args     []predicate.Value
	formulas map[*function]*formula
}

// A formula is the expression of a function, with literals in the place of its arguments.
type formula struct {
	predicate.Expr
	args []predicate.Literal
}

// maxFormulas limits the memory of an evaluator that serves many expressions.
const maxFormulas = 64

// maxText is the length of the longest string that a function may take or return in a lane. It limits the memory of a
// register. For longer strings, the scalar evaluator's own time doesn't matter.
const maxText = 64 << 10

func (l *loop) prepare(f *function) {
	if l.of == f {
		return
	}
	l.of, l.args = f, l.args[:0]
	for _, a := range f.args {
		v := predicate.Value{Type: a.typ}
		if literal, ok := a.source.(*predicate.Literal); ok {
			v = literal.Value
		}
		l.args = append(l.args, v)
	}
}

// run computes one bound of the results in the lanes that a call needs. It returns the doubtful lanes.
func (l *loop) run(f *function, c *call, of side) (doubt uint64) {
	l.prepare(f)
	return eachLane(c.need, func(i int) bool {
		for _, k := range f.varying {
			arg := &l.args[k]
			if c.nulls[k]>>i&1 != 0 {
				*arg = predicate.NullOf(arg.Type)
			} else {
				arg.Null = false
				c.args[k].get(arg, i)
			}
		}
		v, ok := l.eval(f, of)
		c.textBytes += len(v.S)
		if ok && v.Null {
			c.null |= 1 << i
		}
		return ok && (v.Null || len(v.S) <= maxText && c.out.set(i, &v))
	})
}

// eachLane calls try for some lanes, and returns those for which it fails. The scalar evaluator repeats that work, and
// errors are slow. So if most lanes fail, eachLane gives up, and the remaining ones fail, too.
func eachLane(some uint64, try func(i int) bool) (failed uint64) {
	lead := 0 // successes minus failures
	for i := range bitset.EachBit(some) {
		if try(i) {
			lead++
			continue
		}
		failed |= 1 << i
		lead--
		if lead < -1 {
			return failed | some&^bitset.Low(i)
		}
	}
	return failed
}

// eval returns one bound of the result for l.args. It returns false if there is none.
func (l *loop) eval(f *function, of side) (_ predicate.Value, ok bool) {
	if f.direct != nil {
		v, err := f.direct(f.env, l.args, f.typ)
		return v, err == nil
	}
	formula := l.formula(f)
	for i := range l.args {
		formula.args[i].Value = l.args[i]
	}
	lo, hi, err := predicate.Between(formula.Expr, f.env, nil)
	if of == upper {
		return hi, err == nil
	}
	return lo, err == nil && (f.spread || lo.Compare(hi) == 0)
}

func (l *loop) formula(f *function) *formula {
	if known := l.formulas[f]; known != nil {
		return known
	}
	if l.formulas == nil || len(l.formulas) >= maxFormulas {
		l.formulas = map[*function]*formula{}
	}
	made := &formula{args: make([]predicate.Literal, len(f.args))}
	children := make([]predicate.Expr, len(f.args))
	for i := range children {
		children[i] = &made.args[i]
	}
	made.Expr = predicate.WithChildren(f.source, children)
	l.formulas[f] = made
	return made
}
