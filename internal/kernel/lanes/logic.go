package lanes

import "github.com/deltaskip/deltaskip/predicate"

// This file has the connectives and CASE. Like [predicate.Eval], they evaluate an argument only in the lanes that
// still depend on it. So a doubt counts only where Eval would have met its cause.

func (n *Node) not(ev *Evaluator, r *register, need uint64) {
	r.setTruth(ev.eval(n.args[0], need).truth().not(), need)
}

func (n *Node) isNull(ev *Evaluator, r *register, need uint64) {
	s := ev.eval(n.args[0], need)
	r.setTruth(Truth{Yes: s.null, No: ^s.empty, Doubt: s.doubt}, need)
}

func (n *Node) and(ev *Evaluator, r *register, need uint64) {
	r.setTruth(n.conjunction(ev, need, func(t Truth) Truth { return t }), need)
}

func (n *Node) or(ev *Evaluator, r *register, need uint64) {
	r.setTruth(n.conjunction(ev, need, Truth.not).not(), need)
}

// conjunction returns the AND of f of each argument.
func (n *Node) conjunction(ev *Evaluator, need uint64, f func(Truth) Truth) Truth {
	all := Truth{Yes: allLanes}
	for _, a := range n.args {
		onlyFalse := all.No &^ (all.Yes | all.Null) // no argument can change that
		open := need &^ (onlyFalse | all.Doubt)
		if open == 0 {
			break
		}
		t := f(ev.eval(a, open).truth())
		t.Doubt &= open
		all = all.and(t)
	}
	return all
}

// A choice evaluates CASE. Its result includes all branches that some row may take.
type choice struct {
	form     form
	branches []branch
}

type branch struct {
	condition *Node // nil for the ELSE
	then      *Node // nil for NULL
	notNull   bool  // the condition is that then isn't NULL, as in coalesce
}

func newChoice(n *Node) *choice {
	c := &choice{form: formOf(n.typ)}
	args := n.args
	for ; len(args) >= 2; args = args[2:] {
		c.branches = append(c.branches, branch{args[0], args[1], args[0].testsNotNull(args[1])})
	}
	var otherwise branch
	if len(args) == 1 {
		otherwise.then = args[0]
	}
	c.branches = append(c.branches, otherwise)
	return c
}

// testsNotNull reports whether n is `x IS NOT NULL`, and x has the same value each time.
func (n *Node) testsNotNull(x *Node) bool {
	if _, ok := n.source.(*predicate.Not); !ok || len(n.args) == 0 || x.opaque {
		return false
	}
	test := n.args[0]
	_, ok := test.source.(*predicate.IsNull)
	return ok && len(test.args) == 1 && test.args[0] == x
}

func (c *choice) run(ev *Evaluator, r *register, open uint64) {
	r.clear(c.form)
	r.lower.ascii = true // until a branch has other texts
	for _, b := range c.branches {
		if open == 0 {
			return
		}
		taken := open
		if b.condition != nil {
			t := ev.eval(b.condition, open).truth()
			r.doubt |= t.Doubt & open
			taken &= t.Yes &^ t.Doubt
			open &= (t.No | t.Null) &^ t.Doubt
		}
		switch {
		case taken == 0:
		case b.then == nil:
			r.null |= taken
		default:
			null := r.null
			r.include(ev.eval(b.then, taken), taken)
			if b.notNull {
				r.null = null
			}
		}
	}
}
