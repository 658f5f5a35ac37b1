package predicate

import (
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/deltaskip/deltaskip/schema"
)

// These are the rules of Spark's optimizer that change a result. Each function names its rule, takes a bound node whose
// children are already optimized, and returns nil unless the rule applies and may matter.

// optimized returns a bound node in the meaning that is being bound. That is e itself, except within [binder.meanings].
func (b *binder) optimized(e Expr) Expr {
	if b.optimizer == nil {
		return e
	}
	if x := b.passedThrough(e); x != nil {
		return x
	}
	if like, ok := e.(*Like); ok && like.Fold {
		e = b.withLoweredOperands(like)
	}
	other := b.rewritten(e)
	if other == nil {
		return b.optimizedBranches(e)
	}
	if b.optimizer.rewrites(e.String()) {
		return b.fold(other)
	}
	return e
}

func (b *binder) rewritten(e Expr) Expr {
	switch e := e.(type) {
	case *Column: // ConstantPropagation: -0.0 equals 0.0, but has another text
		if v, ok := b.optimizer.pinned[e.Col]; ok {
			return &Literal{Value: v}
		}
	case *Call:
		if e.Fn != nil && slices.Contains(caseConversions, e.Fn.Name) {
			return withoutInnerConversions(e)
		}
		return withoutRoundTrip(e)
	case *Cast:
		return withoutInnerFloat(e)
	case *Arith:
		return b.withConstantsCombined(e)
	case *Like:
		return withLengthInUTF16(e)
	case *Compare:
		return b.withoutTimeCast(e)
	}
	return nil
}

// passedThrough returns the operand that a call only passes on, or nil. Spark drops such calls, so they hide no form.
func (b *binder) passedThrough(e Expr) Expr {
	switch functionName(e) {
	case "positive":
		return e.Children()[0]
	case "get":
		element, _ := b.element(e.Children()[0], e.Children()[1], e.Type()) // it fails only for maps
		return element
	case fieldName:
		return b.constructedField(b.optimized(e.Children()[0]), e.Children()[1], e.Type())
	}
	return nil
}

// constructedField returns a field of a struct or a map that x constructs, or nil (SimplifyExtractValueOps).
func (b *binder) constructedField(x, name Expr, t schema.Type) Expr {
	parts := partsOf(x)
	if parts == nil || x.Type().Kind == schema.Array {
		return nil
	}
	if x.Type().Kind == schema.Struct {
		return parts[fieldIndex(x.Type(), name.(*Literal).Value.S)]
	}
	value, _ := b.element(x, name, t) // after an error, the call stays
	return value
}

// functionName returns the name of the function that a bound node calls, or "".
func functionName(e Expr) string {
	if call, ok := e.(*Call); ok && call.Fn != nil {
		return call.Fn.Name
	}
	return ""
}

// optimizedBranches applies a node to each branch of its CASE operand, where it may complete a form
// (PushFoldableIntoBranches). It returns e itself if no branch changes.
func (b *binder) optimizedBranches(e Expr) Expr {
	switch e.(type) {
	case *Call, *Cast, *Arith, *Like, *Compare:
	default:
		return e
	}
	operands := e.Children()
	at := slices.IndexFunc(operands, varies)
	if at < 0 || slices.ContainsFunc(operands[at+1:], varies) {
		return e
	}
	inner, ok := operands[at].(*Case)
	if !ok {
		return e
	}
	outer := b.optimizer.within
	b.optimizer.within = e.String() // Spark may rewrite an equal form outside, and leave this one
	defer func() { b.optimizer.within = outer }()
	changed := false
	apply := func(branch Expr) Expr {
		replaced := slices.Clone(operands)
		replaced[at] = branch
		plain := WithChildren(e, replaced)
		other := b.optimized(plain)
		changed = changed || other != plain
		return other
	}
	out := &Case{Typ: e.Type()}
	for _, w := range inner.Whens {
		out.Whens = append(out.Whens, When{If: w.If, Then: apply(w.Then)})
	}
	if inner.Else != nil {
		out.Else = apply(inner.Else)
	} else {
		out.Else = apply(&Literal{Value: NullOf(inner.Typ)})
	}
	if !changed {
		return e
	}
	return out
}

// varies reports whether a bound expression may differ from row to row.
func varies(e Expr) bool {
	o, isOpaque := e.(*Opaque)
	return !isLiteral(e) && !(isOpaque && o.lo != nil)
}

// withoutInnerConversions turns lower(upper(s)) into lower(s) (SimplifyCaseConversionExpressions). These differ for
// letters such as ß and µ. Repeating one conversion changes nothing.
func withoutInnerConversions(e *Call) Expr {
	x := e.Args[0]
	mixed := false
	for slices.Contains(caseConversions, functionName(x)) {
		mixed = mixed || functionName(x) != e.Fn.Name
		x = x.Children()[0]
	}
	if !mixed {
		return nil
	}
	return WithChildren(e, []Expr{x})
}

// withLoweredOperands optimizes the calls of lower that Spark puts around both operands of ILIKE.
func (b *binder) withLoweredOperands(e *Like) Expr {
	operands := e.Children()
	for i, x := range operands {
		plain := boundCall("lower", x, stringType)
		if other := b.optimized(plain); other != plain {
			operands[i] = other
		}
	}
	if slices.Equal(operands, e.Children()) {
		return e
	}
	return WithChildren(e, operands)
}

func boundCall(name string, x Expr, result schema.Type) Expr {
	return &Call{Name: name, Args: []Expr{x}, Fn: registry()[name], Typ: result}
}

// withoutRoundTrip drops a formatting and a parsing of a timestamp that follow a call with the same pattern
// (SimplifyDateTimeConversions). But not every text parses: 02-29 has no year, and 1970 has no such day.
func withoutRoundTrip(e *Call) Expr {
	formats := func(x Expr) bool { return functionName(x) == "date_format" }
	parses := func(x Expr) bool { return slices.Contains(timestampParsers, functionName(x)) }
	if !formats(e) && !parses(e) {
		return nil
	}
	outer := Expr(e)
	for range 2 {
		inner := outer.Children()[0]
		if !(formats(outer) && parses(inner) || parses(outer) && formats(inner)) {
			return nil
		}
		if inner.Children()[1].String() != e.Args[1].String() {
			return nil
		}
		outer = inner
	}
	return outer
}

// withoutInnerFloat casts an integer to a double directly, and not by way of a float (SimplifyCasts). A float rounds
// integers from 2^24 on. The outer cast is often implicit, as in CAST(i AS FLOAT) = 5.
func withoutInnerFloat(e *Cast) Expr {
	inner, ok := e.X.(*Cast)
	if !ok || e.To.Kind != schema.Double || inner.To.Kind != schema.Float {
		return nil
	}
	if k := inner.X.Type().Kind; k != schema.Integer && k != schema.Long {
		return nil
	}
	return &Cast{X: inner.X, To: e.To}
}

// rewritesCast reports whether the meaning that is being bound rewrites a cast of x. A batch can't leave that cast out.
func (b *binder) rewritesCast(x Expr, to schema.Type) bool {
	if b.optimizer == nil {
		return false
	}
	plain := &Cast{X: x, To: to}
	return b.optimized(plain) != plain
}

// withConstantsCombined computes the constants of an integer sum or product first (ReorderAssociativeOperator). So
// try_add(try_add(i, 1), -1) is no longer NULL for the largest i. Without try, the plain meaning fails for such a row,
// which already counts as a match.
func (b *binder) withConstantsCombined(e *Arith) Expr {
	if e.Op != Add && e.Op != Mul || !integral(e.Typ.Kind) {
		return nil
	}
	var constants, others []Expr
	tries := false
	var collect func(Expr)
	collect = func(x Expr) {
		if a, ok := x.(*Arith); ok && a.Op == e.Op && a.Typ == e.Typ {
			tries = tries || a.Try
			collect(a.L)
			collect(a.R)
		} else if isLiteral(x) {
			constants = append(constants, x)
		} else {
			others = append(others, x)
		}
	}
	collect(e)
	if !tries || len(constants) < 2 || len(others) == 0 {
		return nil
	}
	combine := func(operands []Expr) Expr {
		out := operands[0]
		for _, x := range operands[1:] {
			out = WithChildren(e, []Expr{out, x})
		}
		return out
	}
	constant, err := Eval(combine(constants), b.env, nil)
	if err != nil { // Spark fails, and reads nothing
		return nil
	}
	return combine(append(others, &Literal{Value: constant}))
}

func hasSurrogates(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return utf16.RuneLen(r) == 2 })
}

// withLengthInUTF16 adds the least length that Spark 4.1 demands for LIKE 'a%b' (LikeSimplification). It measures the
// pattern in UTF-16, but the text in characters. So '😀😀' isn't LIKE '😀%😀'.
func withLengthInUTF16(e *Like) Expr {
	pattern, ok := literalAt([]Expr{e.Pattern}, 0)
	if !ok || !hasSurrogates(pattern.S) {
		return nil
	}
	if strings.ContainsAny(pattern.S, "_"+string(e.Escape)) {
		return nil
	}
	x, text := e.X, pattern.S
	if e.Fold {
		x = boundCall("lower", x, stringType)
		text, _ = lower(text) // after an error, the plain meaning is unknown
	}
	prefix, rest, _ := strings.Cut(text, "%")
	suffix := strings.TrimLeft(rest, "%")
	if prefix == "" || suffix == "" || strings.Contains(suffix, "%") {
		return nil
	}
	least := integer(lengthInUTF16(prefix + suffix))
	return AllOf(&Compare{Op: GE, L: boundCall("length", x, least.Type), R: &Literal{Value: least}}, e)
}
