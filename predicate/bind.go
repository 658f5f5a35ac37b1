package predicate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/schema"
)

// Bind resolves the names and types of an expression against a table, like Spark 4.3 in ANSI mode. It inserts Spark's
// implicit casts, folds constants and simplifies comparisons. Like Spark's optimizer, it fails if folding a constant
// raises an error, unless a CASE guards the constant. An error is a [*BindError].
func Bind(e Expr, t *schema.Table, env Env) (*Predicate, error) {
	f := BindFilter(e, t, env)
	return f.Whole, f.Err
}

// BindValue is like [Bind] for an expression of any type, such as a default or the expression of a generated column.
// [Eval] evaluates the result. Unlike in a condition, uuid() is not opaque: each evaluation gives it a new value.
func BindValue(e Expr, t *schema.Table, env Env) (Expr, error) {
	b := &binder{table: t, env: &env, drawn: drawn{}}
	bound, err := b.bind(e)
	if err != nil {
		return nil, err
	}
	return b.drawn.once(bound), b.raised(bound)
}

func bindError(class, format string, args ...any) *BindError {
	return &BindError{Class: class, Message: fmt.Sprintf(format, args...)}
}

// opaque replaces a bound expression that this engine can't evaluate.
func opaque(e Expr, reason string, t schema.Type) *Opaque {
	return &Opaque{SQL: e.String(), Reason: reason, Columns: mentioned(e), Typ: t}
}

type binder struct {
	table *schema.Table
	env   *Env
	// failed has the constant expressions that raise an error. They stay in the tree until it is clear whether they are
	// evaluated: NULL + 1/0 is NULL, and an error inside a CASE affects only the rows that take the branch.
	failed    map[Expr]*EvalError
	nodes     int            // number of nodes bound so far
	copies    copies         // of all conjuncts
	depth     int            // depth of the current node
	parameter *schema.Column // of the lambda whose body is being bound, or nil
	// parameterName is the name of parameter as it was written. Its path may differ: see [binder.lambda].
	parameterName string
	// conjuncts has the top-level conjuncts bound so far, before they are cast to boolean.
	conjuncts []Expr
	optimizer *optimizer // nil except within [binder.meanings]
	drawn     drawn      // nil in a condition
}

// maxDepth limits the depth of trees to bind. One level of the parser can have several of the tree.
const maxDepth = 2000

// maxNodes limits the work of binding. Functions that are rewritten as a CASE duplicate their arguments, so nested
// calls can grow exponentially.
const maxNodes = 1 << 20

func (b *binder) bindAll(list []Expr) ([]Expr, error) { return mapExprs(list, b.bind) }

// mapExprs returns the result of f for each expression, in a new slice. It stops at the first error.
func mapExprs(list []Expr, f func(Expr) (Expr, error)) ([]Expr, error) {
	out := make([]Expr, len(list))
	for i, e := range list {
		var err error
		if out[i], err = f(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (b *binder) bind(e Expr) (Expr, error) {
	out, err := b.node(e)
	if err != nil {
		return nil, err
	}
	out = b.inRelease(out) // before folding, because constants differ, too
	folded := b.fold(out)
	if _, isCall := out.(*Call); isCall && isLiteral(folded) {
		return folded, b.repeat(folded) // a short call can make a long text, as repeat does
	}
	return folded, nil
}

// enter counts a node. It fails if there are too many.
func (b *binder) enter() error {
	b.nodes++
	if b.nodes > maxNodes {
		return bindError("EXPRESSION_TOO_LARGE",
			"the expression has more than %d nodes when its functions are written out", maxNodes)
	}
	b.depth++
	if b.depth > maxDepth {
		return bindError("EXPRESSION_TOO_LARGE", "the expression nests more than %d deep", maxDepth)
	}
	return nil
}

func (b *binder) leave() { b.depth-- }

// node binds an expression and its children.
func (b *binder) node(e Expr) (Expr, error) {
	if err := b.enter(); err != nil {
		return nil, err
	}
	defer b.leave()
	switch e := e.(type) {
	case *Literal:
		if e.Value.contents != nil {
			return opaque(e, "constant arrays, maps and structs must be written as calls", e.Type()), nil
		}
		return e, nil
	case *Column:
		return b.column(e)
	case *Opaque:
		return b.opaque(e)
	case *Not:
		x, err := b.bind(e.X)
		if err != nil {
			return nil, err
		}
		if !mayBeBoolean(x) {
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"NOT takes a boolean, but %s is %s", x, x.Type())
		}
		return &Not{X: b.cast(x, booleanType)}, nil
	case *And:
		args, err := b.junction(e.Args, "AND", b.bind)
		if err != nil {
			return nil, err
		}
		return b.allOf(args), nil
	case *Or:
		return b.or(e)
	case *IsNull:
		x, err := b.bind(e.X)
		if err == nil && neverNull(x) { // even if a constant in x would raise an error
			return Lit(false), nil
		}
		// Padding maps NULL to NULL, and no other value to NULL.
		return &IsNull{X: unpadded(x)}, err
	case *Compare:
		return b.compare(e)
	case *In:
		return b.in(e)
	case *Like:
		return b.like(e)
	case *Arith:
		l, err := b.bind(e.L)
		if err != nil {
			return nil, err
		}
		r, err := b.bind(e.R)
		if err != nil {
			return nil, err
		}
		return b.arith(e, l, r)
	case *Cast:
		x, err := b.bind(e.X)
		if err != nil {
			return nil, err
		}
		if err := castAllowed(x.Type(), e.To); err != nil {
			return nil, err
		}
		return asString(b.castOrTry(x, e.To, e.Try)), nil
	case *Case:
		return b.caseWhen(e)
	case *Call:
		return b.call(e)
	case *Batch:
		return b.batch(e)
	}
	return nil, bindError("INTERNAL_ERROR", "nodes of type %T cannot be bound", e)
}

func (b *binder) or(e *Or) (Expr, error) {
	nodes, copied, depth := b.nodes, b.copies, b.depth
	args, err := b.junction(e.Args, "OR", b.bind)
	if err == nil {
		return b.anyOf(args), nil
	}
	if e.wider == nil || b.nodes <= maxNodes && !b.copies.tooMany() {
		return nil, err
	}
	b.nodes, b.copies, b.depth = nodes, copied, depth
	return b.bind(e.wider)
}

// mayBeBoolean reports whether an operand of AND, OR or NOT is boolean, or Spark casts it to boolean.
func mayBeBoolean(x Expr) bool {
	switch x.Type().Kind {
	case schema.Boolean, schema.Invalid, schema.String, schema.Void:
		return true
	}
	return false
}

// junction binds the operands of an AND or OR by means of bind, and casts them to boolean.
func (b *binder) junction(args []Expr, operator string, bind func(Expr) (Expr, error)) ([]Expr, error) {
	bound, err := mapExprs(args, bind)
	if err != nil {
		return nil, err
	}
	for i, x := range bound {
		beside := booleanType // from the third operand on, the left side is an AND or OR of the earlier operands
		if i < 2 {
			beside = bound[1-i].Type()
		}
		if !mayBeBoolean(x) {
			return nil, wrongOperands(operator, x.Type(), beside)
		}
	}
	for i, x := range bound {
		bound[i] = b.cast(x, booleanType)
	}
	return bound, nil
}

// cast inserts a cast if the type changes, and folds it.
func (b *binder) cast(x Expr, to schema.Type) Expr { return b.castOrTry(x, to, failIfInvalid) }

// castOrTry is like cast, but inserts a TRY_CAST if try is set.
func (b *binder) castOrTry(x Expr, to schema.Type, try bool) Expr {
	if x.Type() == to || x.Type().Kind == schema.Invalid && !try {
		return x
	}
	if x.Type().Equal(to) {
		return x
	}
	cast := &Cast{X: x, To: to, Try: try}
	if to.Kind == schema.Unknown {
		return opaque(cast, "the type "+to.String()+" is not known to this version", to)
	}
	if literal, ok := x.(*Literal); ok && datetime(to.Kind) && isSpecialDatetime(literal.Value.S) {
		return b.specialDatetime(cast, literal.Value.S)
	}
	return b.fold(cast)
}

func (b *binder) compare(e *Compare) (Expr, error) {
	l, err := b.bind(e.L)
	if err != nil {
		return nil, err
	}
	r, err := b.bind(e.R)
	if err != nil {
		return nil, err
	}
	if answer, ok := beyondLongs(e, l, r); ok {
		return answer, nil
	}
	return b.compareBound(e.Op, l, r)
}

// beyondLongs evaluates the comparison of an integer with a decimal literal that is outside the range of a long. Spark
// does this before it reads any rows, and ignores that the integer may be NULL (integralAndDecimalLiteral in its
// DecimalPrecision coercion).
func beyondLongs(e *Compare, l, r Expr) (answer Expr, ok bool) {
	op := e.Op
	literal, isLiteral := e.R.(*Literal)
	if !isLiteral || !integral(l.Type().Kind) {
		if literal, isLiteral = e.L.(*Literal); !isLiteral || !integral(r.Type().Kind) {
			return nil, false
		}
		op = op.flipped()
	}
	v := literal.Value
	// With a larger scale, at most 18 digits are before the point, and they fit a long.
	if v.Null || v.Type.Kind != schema.Decimal || v.Type.Scale > 19 {
		return nil, false
	}
	scale := int32(v.Type.Scale)
	above := v.D.Cmp(decimal128.FromI64(math.MaxInt64).IncreaseScaleBy(scale)) > 0
	below := v.D.Cmp(decimal128.FromI64(math.MinInt64).IncreaseScaleBy(scale)) < 0
	if !above && !below {
		return nil, false
	}
	switch op {
	case LT, LE:
		return &Literal{Value: BoolOf(above)}, true
	case GT, GE:
		return &Literal{Value: BoolOf(below)}, true
	}
	return nil, false
}

// compareBound binds a comparison of bound operands and casts them to a common type.
func (b *binder) compareBound(op CompareOp, l, r Expr) (Expr, error) {
	l, r = padComparison(l, r)
	return b.compareTyped(op, l, r)
}

// compareTyped is like compareBound, but does not pad char columns. Spark does not pad them inside structs.
func (b *binder) compareTyped(op CompareOp, l, r Expr) (Expr, error) {
	lt, rt := l.Type(), r.Type()
	if lt.Kind == schema.Invalid || rt.Kind == schema.Invalid {
		return &Compare{Op: op, L: l, R: r}, nil
	}
	common, err := b.common(op.String(), l, r)
	if err != nil {
		return nil, err
	}
	if common.Kind == schema.Map || common.Kind == schema.Variant {
		return nil, bindError("DATATYPE_MISMATCH.INVALID_ORDERING_TYPE", "values of type %s have no order", common)
	}
	if left, ok := b.fieldsOf(l, common); ok {
		if right, ok := b.fieldsOf(r, common); ok {
			return b.compareFields(op, left, right)
		}
	}
	return b.simplifyCompare(op, b.cast(l, common), b.cast(r, common)), nil
}

// common returns the type to which both operands of a comparison are cast.
func (b *binder) common(operator string, l, r Expr) (schema.Type, error) {
	if t, err := collations(l, r); err != nil || t != "" {
		if l.Type().Kind == schema.String && r.Type().Kind == schema.String {
			return schema.Type{Kind: schema.String, Collation: strings.TrimPrefix(t, binaryCollation)}, err
		}
	}
	lt, rt := literalDecimal(l, r), literalDecimal(r, l)
	if t, ok := widerType(lt, rt); ok {
		return t, nil
	}
	return schema.Type{}, bindError("DATATYPE_MISMATCH.BINARY_OP_DIFF_TYPES",
		"the operands of %s have the types %s and %s", operator, l.Type(), r.Type())
}

// literalDecimal returns the type of e as an operand next to beside. Next to a decimal, an integer literal becomes a
// decimal with exactly its digits, unless its type is byte (DecimalType.fromLiteral).
func literalDecimal(e, beside Expr) schema.Type {
	t := e.Type()
	if literal, ok := e.(*Literal); ok && integral(t.Kind) && t.Kind != schema.Byte &&
		beside.Type().Kind == schema.Decimal && !literal.Value.Null {
		if v, ok := decimalLiteral(fmt.Sprint(literal.Value.I)); ok {
			return v.Type
		}
	}
	return t
}

func (b *binder) in(e *In) (Expr, error) {
	x, err := b.bind(e.X)
	if err != nil {
		return nil, err
	}
	if packed := packList(x, e.List); packed != nil {
		return packed, nil
	}
	list, err := b.bindAll(e.List)
	if err != nil {
		return nil, err
	}
	x, list = padIn(x, list)
	all := append([]Expr{x}, list...)
	if slices.ContainsFunc(all, func(e Expr) bool { return e.Type().Kind == schema.Invalid }) {
		return opaque(&In{X: x, List: list}, "a value of the list is not known", booleanType), nil
	}
	common, ok, err := b.commonAll(all)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, mixedList(x, list)
	}
	if common.Kind == schema.Map || common.Kind == schema.Variant {
		return nil, bindError("DATATYPE_MISMATCH.INVALID_ORDERING_TYPE", "values of type %s have no order", common)
	}
	if out, ok, err := b.inRows(x, list, common); ok || err != nil {
		return out, err
	}
	for i := range all {
		all[i] = b.cast(all[i], common)
	}
	return b.simplifyIn(all[0], all[1:]), nil
}

// mixedList returns the error for an IN whose values have no common type. It quotes one member, since lists can be
// long.
func mixedList(x Expr, list []Expr) error {
	const class = "DATATYPE_MISMATCH.DATA_DIFF_TYPES"
	for _, member := range list {
		if _, ok := widerType(x.Type(), member.Type()); ok {
			continue
		}
		hint := ""
		if x.Type().Kind == schema.Struct {
			hint = ": Spark doesn't convert the fields of rows, so write constants of the columns' types, " +
				"such as 1L for a bigint and DATE '2026-01-31' for a date"
		}
		return bindError(class, "%s, a %s, cannot be compared with %s, a %s, in the IN list%s",
			x, x.Type(), member, member.Type(), hint)
	}
	return bindError(class, "the values in the IN list of %s are of types that cannot be compared", x)
}

// commonAll returns the type to which the values of an IN, a CASE or a coalesce are cast. It returns false if there is
// none.
func (b *binder) commonAll(list []Expr) (schema.Type, bool, error) {
	var strs []Expr
	types := make([]schema.Type, len(list))
	for i, e := range list {
		types[i] = e.Type()
		if types[i].Kind == schema.String {
			strs = append(strs, e)
		}
	}
	if len(strs) > 1 {
		collation, err := collations(strs...)
		if err != nil {
			return schema.Type{}, false, err
		}
		for i := range types {
			if types[i].Kind == schema.String {
				types[i].Collation = strings.TrimPrefix(collation, binaryCollation)
			}
		}
	}
	t, ok := widerTypeOf(types)
	return t, ok, nil
}

func (b *binder) like(e *Like) (Expr, error) {
	x, err := b.bind(e.X)
	if err != nil {
		return nil, err
	}
	pattern, err := b.bind(e.Pattern)
	if err != nil {
		return nil, err
	}
	for i, operand := range []*Expr{&x, &pattern} {
		t := (*operand).Type()
		switch {
		case t.Kind == schema.String && i == 0 && t.Collation != "" && t.Collation != "UTF8_LCASE":
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"LIKE does not take strings of the collation %s", t.Collation)
		case t.Kind == schema.String:
			continue
		case t.Kind >= schema.Struct && t.Kind <= schema.Map, t.Kind == schema.Variant:
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"LIKE takes strings, but %s is %s", *operand, t)
		}
		*operand = b.cast(*operand, stringType)
	}
	return &Like{X: x, Pattern: pattern, Escape: e.Escape, Fold: e.Fold}, nil
}

// caseWhen binds a CASE and drops branches that are never taken.
func (b *binder) caseWhen(e *Case) (Expr, error) {
	out := &Case{}
	var values []Expr
	for _, w := range e.Whens {
		condition, err := b.bind(w.If)
		if err != nil {
			return nil, err
		}
		switch condition.Type().Kind {
		case schema.Boolean, schema.Invalid:
		default:
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"WHEN takes a boolean, but %s is %s", w.If, condition.Type())
		}
		then, err := b.bind(w.Then)
		if err != nil {
			return nil, err
		}
		out.Whens = append(out.Whens, When{If: condition, Then: then})
		values = append(values, then)
	}
	if e.Else != nil {
		other, err := b.bind(e.Else)
		if err != nil {
			return nil, err
		}
		out.Else = other
		values = append(values, other)
	}
	if slices.ContainsFunc(values, func(e Expr) bool { return e.Type().Kind == schema.Invalid }) {
		out.Typ = schema.Type{}
		return opaque(out, "a branch of CASE is not evaluated", schema.Type{}), nil
	}
	common, ok, err := b.commonAll(values)
	if err != nil {
		return nil, err
	}
	if !ok || renamesFields(values, common) {
		return nil, bindError("DATATYPE_MISMATCH.DATA_DIFF_TYPES", "the branches of %s have different types", e)
	}
	out.Typ = common
	for i := range out.Whens {
		out.Whens[i].Then = b.cast(out.Whens[i].Then, common)
	}
	if out.Else != nil {
		out.Else = b.cast(out.Else, common)
	}
	return simplifyCase(out), nil
}
