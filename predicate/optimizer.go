package predicate

import (
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// Spark's optimizer rewrites some forms to others that have another result for a few values: see optimizer_rules.go.
// Whether it rewrites a form depends on its release, and on what surrounds the form. So a condition has a meaning for
// each subset of its forms. A function whose result has changed between releases counts as a form, too: see
// optimizer_releases.go. A condition is an operand of AND, OR and NOT that is none of these itself.

// BothOptimizations returns a filter that is TRUE wherever e is, and also where Spark's optimizer may make it TRUE. For
// example, the optimizer turns lower(upper(s)) into lower(s), which differs for ß. The filter also covers the results
// of Spark 4.1 where they differ from those of 4.3. Use it for a read that Spark may have evaluated, and never to
// choose the rows to return or change. If e has only one meaning, the result is e. e must not be bound.
func BothOptimizations(e Expr, t *schema.Table, env Env) Expr {
	w := widener{table: t, env: env}
	if !w.hasShifts() && !anyNode(e, mayMatter) {
		return e
	}
	w.computes, w.reorders = anyNode(e, computes), reordersSums(e)
	return w.filter(e, surroundings{})
}

// A widener finds the conditions of a parsed filter that have several meanings.
type widener struct {
	table    *schema.Table
	env      Env
	computes bool // the filter does more than compare columns with constants
	reorders bool // it has a sum or a product in two orders
}

// surroundings are what the meanings of a condition depend on, apart from the condition itself.
type surroundings struct {
	negated bool // it stands below an odd number of NOTs
	// pinned has the constants that other conjuncts equate columns with, if it matters that Spark substitutes them.
	pinned map[*schema.Column]Value
}

func (w *widener) binder() *binder { return &binder{table: w.table, env: new(w.env)} }

// filter returns e with each condition widened, or e itself if none changes.
func (w *widener) filter(e Expr, around surroundings) Expr {
	switch e := e.(type) {
	case *Not:
		around.negated = !around.negated
		if x := w.filter(e.X, around); x != e.X {
			return &Not{X: x}
		}
	case *And:
		if args := w.filters(e.Args, w.pin(around, e, true)); args != nil {
			return &And{Args: args}
		}
	case *Or:
		return w.or(e, around)
	default:
		return w.condition(e, around)
	}
	return e
}

func (w *widener) or(e *Or, around surroundings) Expr {
	if around.negated { // Spark turns it into an AND
		around = w.pin(around, e, false)
	}
	wider := e.wider
	if wider != nil {
		wider = w.filter(wider, around)
	}
	if args := w.filters(e.Args, around); args != nil {
		return &Or{Args: args, wider: wider}
	}
	if wider != e.wider {
		return &Or{Args: e.Args, wider: wider}
	}
	return e
}

// filters widens a list. It returns nil if no element changes.
func (w *widener) filters(list []Expr, around surroundings) (widened []Expr) {
	for i, e := range list {
		other := w.filter(e, around)
		if other == e {
			continue
		}
		if widened == nil {
			widened = slices.Clone(list)
		}
		widened[i] = other
	}
	return widened
}

// condition returns a node that binds to all meanings of a condition, or e itself if it has only one.
func (w *widener) condition(e Expr, around surroundings) Expr {
	if o, ok := e.(*Opaque); ok && o.around != nil {
		return e
	}
	if w.reorders && anyNode(e, isLongSum) {
		return around.join([]Expr{e, unknownMeaning()})
	}
	if !w.mayBeRewritten(e, around) {
		return e
	}
	meanings, err := w.binder().meanings(e, around)
	if err != nil || len(meanings) == 1 { // binding the filter reports the error
		return e
	}
	return &Opaque{
		SQL: around.join(meanings).String(), Reason: severalMeanings, Typ: booleanType,
		args: []Expr{e}, around: new(around),
	}
}

// join returns the condition that makes the filter TRUE if one of the meanings does.
func (s surroundings) join(meanings []Expr) Expr {
	if s.negated {
		return AllOf(meanings...)
	}
	return AnyOf(meanings...)
}

// pin adds the equalities that hold if e has a given result.
func (w *widener) pin(around surroundings, e Expr, result bool) surroundings {
	if !w.computes {
		return around
	}
	_, isAnd := e.(*And)
	_, isOr := e.(*Or)
	if isAnd && result || isOr && !result {
		for _, arg := range e.Children() {
			around = w.pin(around, arg, result)
		}
		return around
	}
	if not, ok := e.(*Not); ok {
		return w.pin(around, not.X, !result)
	}
	if column, v, ok := w.equality(e, result); ok {
		pinned := map[*schema.Column]Value{column: v}
		maps.Copy(pinned, around.pinned)
		around.pinned = pinned
	}
	return around
}

// equality returns the constant that a column equals if a condition has a given result. It returns false if putting the
// constant in the column's place changes no meaning.
func (w *widener) equality(e Expr, result bool) (_ *schema.Column, _ Value, ok bool) {
	mayMatter := func(operand Expr) bool {
		t, _ := w.columnType(operand)
		return hasFloatKey(t) || t.Collation != "" || datetime(t.Kind) && w.hasShifts()
	}
	switch e.(type) {
	case *Compare, *In:
		ok = anyChild(e, mayMatter)
	}
	if !ok {
		return nil, Value{}, false
	}
	bound, _ := w.binder().bind(e) // binding the filter reports an error
	if bound != nil && !result {
		bound = negated(bound)
	}
	c, ok := bound.(*Compare)
	if !ok || c.Op != EQ && c.Op != NullSafe {
		return nil, Value{}, false
	}
	column, isColumn := c.L.(*Column)
	v, isConstant := literalAt([]Expr{c.R}, 0)
	if !isColumn || !isConstant {
		return nil, Value{}, false
	}
	return column.Col, v, hasEquals(v) || len(shiftsAround(v, w.env.Zone)) > 0
}

// maxMeanings limits how often one condition is bound. It is enough for four forms.
const maxMeanings = 16

// meanings binds a condition once for each subset of the forms that the optimizer may rewrite. The first result is the
// plain meaning. An opaque one stands for those that can't be bound, or are too many.
func (b *binder) meanings(e Expr, around surroundings) (list []Expr, err error) {
	o := &optimizer{pinned: around.pinned, pending: []map[string]bool{{}}}
	b.optimizer = o
	defer func() { b.optimizer = nil }()
	nodes, copied := b.nodes, b.copies
	for len(o.pending) > 0 {
		b.nodes, b.copies = nodes, copied // the limits apply to each meaning
		o.decided, o.pending = o.pending[0], o.pending[1:]
		bound, err := b.bind(e)
		switch {
		case list == nil && err != nil:
			return nil, err
		case list == nil && bound.Type() != booleanType:
			return []Expr{bound}, nil
		case list != nil && (err != nil || b.raised(bound) != nil || len(list) == maxMeanings):
			return []Expr{list[0], unknownMeaning()}, nil
		}
		list = append(list, bound)
	}
	return list, nil
}

const severalMeanings = "Spark's optimizer or release may change its meaning"

func unknownMeaning() Expr { return unknownFilter(severalMeanings) }

// An optimizer decides which forms are rewritten in the meaning that is being bound.
type optimizer struct {
	pinned  map[*schema.Column]Value
	within  string            // the text of the node that is being applied to the branches of a CASE
	decided map[string]bool   // by the text of a form
	pending []map[string]bool // the decisions with which the other meanings begin
}

// rewrites reports whether the current meaning rewrites a form. A new form stays as it is, and is rewritten in a later
// meaning.
func (o *optimizer) rewrites(form string) bool {
	form += o.within
	if _, known := o.decided[form]; !known {
		other := maps.Clone(o.decided)
		other[form] = true
		o.pending = append(o.pending, other)
		o.decided[form] = false
	}
	return o.decided[form]
}
