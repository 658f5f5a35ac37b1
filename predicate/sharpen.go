package predicate

import (
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// With only statistics, conjuncts are evaluated separately. A file that has the values 1 and 6 may match both i = 1 and
// i > 5, although i = 1 AND i > 5 is never TRUE. So the functions in this file apply to each conjunct what follows from
// the others. They do this like Spark's optimizer (ConstantPropagation, BooleanSimplification), and go further for
// ranges. Package vectorized continues from here (see its function agreement): it knows for which values of a column
// each conjunct may be TRUE.
//
// The rewritten expression is TRUE for the same rows, but may be FALSE where the original is NULL. That is correct only
// for filters (invariant 5). So the functions descend only into AND and OR, after NOT is pushed down.

// negated returns NOT e, with NOT pushed down as far as possible. The result has the same value for every row.
func negated(e Expr) Expr {
	switch e := e.(type) {
	case *Not:
		return e.X
	case *Literal:
		if e.Value.Null {
			return e
		}
		return Lit(e.Value.I == 0)
	case *And, *Or:
		if sortedKeys(e) {
			break
		}
		args := make([]Expr, len(e.Children()))
		for i, a := range e.Children() {
			args[i] = negated(a)
		}
		if _, ok := e.(*And); ok {
			return &Or{Args: args}
		}
		return &And{Args: args}
	case *Compare:
		if op, ok := e.Op.negated(); ok {
			return &Compare{Op: op, L: e.L, R: e.R}
		}
	}
	return &Not{X: e}
}

// negated returns the operator that is TRUE when op is FALSE. There is none for <=>.
func (op CompareOp) negated() (CompareOp, bool) {
	switch op {
	case EQ:
		return NE, true
	case NE:
		return EQ, true
	case LT:
		return GE, true
	case LE:
		return GT, true
	case GT:
		return LE, true
	case GE:
		return LT, true
	}
	return op, false
}

// sharpen rewrites a bound filter. Spark folds constants after the corresponding rewrites, so a constant that fails is
// a [*BindError].
func (b *binder) sharpen(e Expr) (Expr, error) {
	switch x := e.(type) {
	case *Not:
		switch x.X.(type) {
		case *Not, *Literal, *And, *Or, *Compare:
			if pushed := negated(x.X); !isNot(pushed) {
				return b.sharpen(pushed)
			}
		}
	case *Or:
		if sortedKeys(x) {
			break
		}
		args, err := mapExprs(x.Args, b.sharpen)
		if err != nil {
			return nil, err
		}
		return disjunction(args), nil
	case *And:
		return b.sharpenAnd(x)
	}
	return e, nil
}

func isNot(e Expr) bool { _, ok := e.(*Not); return ok }

// truth evaluates a constant filter: 1 is TRUE, -1 is FALSE or NULL, and 0 means that the filter is not constant.
func truth(e Expr) int {
	literal, ok := e.(*Literal)
	switch {
	case !ok:
		return 0
	case literal.Value.Null || literal.Value.I == 0:
		return -1
	}
	return 1
}

// disjunction returns the OR of filters, without those that are never TRUE.
func disjunction(args []Expr) Expr {
	var kept []Expr
	for _, a := range args {
		switch or, isOr := a.(*Or); {
		case truth(a) > 0:
			return a
		case truth(a) < 0:
		case isOr && !sortedKeys(or):
			kept = append(kept, or.Args...)
		default:
			kept = append(kept, a)
		}
	}
	return AnyOf(kept...)
}

// conjunction returns the AND of filters, without those that are always TRUE.
func conjunction(args []Expr) Expr {
	var kept []Expr
	for _, a := range args {
		switch truth(a) {
		case -1:
			return Lit(false)
		case 0:
			kept = appendConjuncts(kept, a)
		}
	}
	return AllOf(kept...)
}

func (b *binder) sharpenAnd(e *And) (Expr, error) {
	args := make([]Expr, 0, len(e.Args))
	for _, a := range Conjuncts(e) {
		// Pushing down a NOT can create nested conjunctions.
		if not, ok := a.(*Not); ok {
			a = negated(not.X)
		}
		args = appendConjuncts(args, a)
	}
	args, err := b.propagate(args)
	if err != nil {
		return nil, err
	}
	if args, err = mapExprs(args, b.sharpen); err != nil {
		return nil, err
	}
	out := conjunction(args)
	and, ok := out.(*And)
	if !ok {
		return out, nil
	}
	if contradictory(and.Args) {
		return Lit(false), nil
	}
	return b.factor(and.Args)
}

// propagate finds columns that must equal a constant, and replaces them in the other conjuncts.
func (b *binder) propagate(args []Expr) ([]Expr, error) {
	constants := map[*schema.Column]Value{}
	sources := map[Expr]bool{}
	for _, a := range args {
		c, ok := a.(*Compare)
		if !ok || c.Op != EQ && c.Op != NullSafe {
			continue
		}
		column, isColumn := c.L.(*Column)
		literal, isLiteral := c.R.(*Literal)
		if isColumn && isLiteral && len(column.Col.Path) == 1 && !literal.Value.Null && !hasEquals(literal.Value) {
			constants[column.Col] = literal.Value
			sources[a] = true
		}
	}
	if len(constants) == 0 {
		return args, nil
	}
	out := make([]Expr, len(args))
	for i, a := range args {
		out[i] = a
		if sources[a] {
			continue // two equalities for one column may be a contradiction, which is detected later
		}
		const guarded = false // no CASE is around a conjunct
		var err error
		if out[i], err = b.substitute(a, constants, guarded); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// hasEquals reports whether other values are equal to v, but give different results in functions. Examples are 0.0 and
// -0.0, and strings with a collation.
func hasEquals(v Value) bool {
	return (v.Type.Kind == schema.Float || v.Type.Kind == schema.Double) && v.F == 0 || v.Type.Collation != ""
}

// substitute replaces columns by constants and folds the result. If a comparison fails, the query fails, as in Spark,
// unless a CASE guards the comparison. Other expressions that fail stay in the tree.
func (b *binder) substitute(e Expr, constants map[*schema.Column]Value, guarded bool) (Expr, error) {
	b.nodes++
	if b.nodes > maxNodes || sortedKeys(e) {
		return e, nil
	}
	switch e := e.(type) {
	case *Column:
		if v, ok := constants[e.Col]; ok {
			return &Literal{Value: v}, nil
		}
		return e, nil
	case *Case:
		guarded = true
	}
	children := e.Children()
	if len(children) == 0 {
		return e, nil
	}
	replaced := make([]Expr, len(children))
	changed := false
	for i, c := range children {
		var err error
		if replaced[i], err = b.substitute(c, constants, guarded); err != nil {
			return nil, err
		}
		changed = changed || replaced[i] != c
	}
	if !changed {
		return e, nil
	}
	out := WithChildren(e, replaced)
	switch x := out.(type) {
	case *Compare:
		out = b.simplifyCompare(x.Op, x.L, x.R)
	case *Case:
		out = simplifyCase(x)
	case *In:
		x.sorted = e.(*In).sorted // the constants are unchanged
	}
	folded := b.fold(out)
	if opaque, ok := folded.(*Opaque); ok && opaque != out {
		return e, nil // the new expression can't be evaluated, so keep the original
	}
	if _, ok := e.(*Compare); ok && !guarded {
		return folded, b.raised(folded)
	}
	return folded, nil
}

// A bounds has the restrictions that conjuncts put on one expression.
type bounds struct {
	lower, upper *Value
	strictLower  bool
	strictUpper  bool
	not          []Value // the expression differs from each of these values
	null         bool    // the expression is NULL
	notNull      bool    // the expression is not NULL, because some conjunct is never TRUE for NULL
}

// contradictory reports whether the conjuncts can never be TRUE together. It compares the restrictions on equal
// expressions.
func contradictory(args []Expr) bool {
	restrictions := map[string]*bounds{} // by the text of the expression
	about := func(x Expr) *bounds {
		key := x.String()
		if restrictions[key] == nil {
			restrictions[key] = &bounds{}
		}
		return restrictions[key]
	}
	texts := map[string]bool{}
	anyNot := slices.ContainsFunc(args, isNot)
	for _, a := range args {
		if !deterministic(a) {
			continue
		}
		// Only a NOT can be the negation of a list, which may be long. Bounds find the negation of x < 5.
		_, in := a.(*In)
		if anyNot || !in && !comparesWithConstant(a) {
			texts[Summary(a)] = true
			if texts[Summary(negated(a))] {
				return true
			}
		}
		switch x := a.(type) {
		case *IsNull:
			about(x.X).null = true
		case *Not:
			if null, ok := x.X.(*IsNull); ok {
				about(null.X).notNull = true
			}
		case *In:
			about(x.X).notNull = true
		case *Like:
			about(x.X).notNull = true
		case *Compare:
			if comparesWithConstant(x) {
				about(x.L).add(x.Op, x.R.(*Literal).Value)
			} else if x.Op != NullSafe {
				about(x.L).notNull = true
				about(x.R).notNull = true
			}
		}
	}
	for _, a := range args {
		in, ok := a.(*In)
		if !ok || restrictions[in.X.String()] == nil {
			continue
		}
		b := restrictions[in.X.String()]
		allowed := func(member Expr) bool {
			literal, ok := member.(*Literal)
			return !ok || !literal.Value.Null && b.allows(literal.Value)
		}
		if !slices.ContainsFunc(in.List, allowed) {
			return true
		}
	}
	for _, b := range restrictions {
		if b.null && b.notNull || b.empty() {
			return true
		}
	}
	return false
}

// comparesWithConstant reports whether e compares something with a constant that has an order.
func comparesWithConstant(e Expr) bool {
	c, ok := e.(*Compare)
	if !ok {
		return false
	}
	literal, ok := c.R.(*Literal)
	return ok && Comparable(literal.Value.Type) && !literal.Value.Null
}

func (b *bounds) add(op CompareOp, v Value) {
	b.notNull = true
	if op == NE {
		b.not = append(b.not, v)
	}
	if op == EQ || op == NullSafe || op == GT || op == GE {
		strict := op == GT
		if b.lower == nil || v.Compare(*b.lower) > 0 || strict && v.Compare(*b.lower) == 0 {
			b.lower, b.strictLower = &v, strict
		}
	}
	if op == EQ || op == NullSafe || op == LT || op == LE {
		strict := op == LT
		if b.upper == nil || v.Compare(*b.upper) < 0 || strict && v.Compare(*b.upper) == 0 {
			b.upper, b.strictUpper = &v, strict
		}
	}
}

// allows reports whether a value satisfies the bounds.
func (b *bounds) allows(v Value) bool {
	if b.lower != nil {
		if order := v.Compare(*b.lower); order < 0 || order == 0 && b.strictLower {
			return false
		}
	}
	if b.upper != nil {
		if order := v.Compare(*b.upper); order > 0 || order == 0 && b.strictUpper {
			return false
		}
	}
	return !slices.ContainsFunc(b.not, func(n Value) bool { return n.Compare(v) == 0 })
}

// empty reports whether no value satisfies the bounds.
func (b *bounds) empty() bool {
	if b.lower == nil || b.upper == nil {
		return false
	}
	order := b.lower.Compare(*b.upper)
	return order > 0 || order == 0 && !b.allows(*b.lower)
}

// factor moves common operands out of two ORs: (a OR b) AND (a OR c) becomes a OR (b AND c). That can reveal a
// contradiction between b and c. It compares all pairs, so it leaves long lists alone.
func (b *binder) factor(args []Expr) (Expr, error) {
	if len(args) > shortList {
		return AllOf(args...), nil
	}
	for i := range args {
		left, ok := args[i].(*Or)
		if !ok || sortedKeys(left) {
			continue
		}
		for j := i + 1; j < len(args); j++ {
			right, ok := args[j].(*Or)
			if !ok || sortedKeys(right) {
				continue
			}
			common, restLeft, restRight := inCommon(left.Args, right.Args)
			if len(common) == 0 {
				continue
			}
			// An operand that may fail must not move ahead of another, which may be its guard.
			commonMoves := !slices.Equal(common, left.Args[:len(common)])
			rightMoves := j > i+1
			if commonMoves && MayRaise(AnyOf(common...)) || rightMoves && MayRaise(AnyOf(restRight...)) {
				continue
			}
			if len(restLeft) > 0 && len(restRight) > 0 {
				both, err := b.sharpen(&And{Args: []Expr{AnyOf(restLeft...), AnyOf(restRight...)}})
				if err != nil {
					return nil, err
				}
				common = append(common, both)
			}
			rest := slices.Concat(args[:i], []Expr{disjunction(common)}, args[i+1:j], args[j+1:])
			return b.sharpen(conjunction(rest))
		}
	}
	return AllOf(args...), nil
}

func inCommon(left, right []Expr) (common, restLeft, restRight []Expr) {
	texts := map[string]bool{}
	for _, e := range left {
		if deterministic(e) {
			texts[e.String()] = true
		}
	}
	shared := map[string]bool{}
	for _, e := range right {
		if text := e.String(); texts[text] {
			shared[text] = true
		} else {
			restRight = append(restRight, e)
		}
	}
	for _, e := range left {
		if shared[e.String()] {
			common = append(common, e)
		} else {
			restLeft = append(restLeft, e)
		}
	}
	return common, restLeft, restRight
}
