package predicate

import (
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// An Expr is a node of an expression tree. The parser and the builder create untyped trees, in which column names are
// unresolved and Type is Invalid. [Bind] creates typed trees. Trees are immutable.
type Expr interface {
	Type() schema.Type
	String() string // SQL text that parses to this tree again
	Children() []Expr
}

// These are the nodes of expression trees. In a bound tree, both sides of a Compare and all members of an In have the
// same type: binding inserts the casts of Spark's ANSI coercion and folds constants.
type (
	// Column refers to a column. Name is the name as written. Bind sets Col.
	Column struct {
		Name []string
		Col  *schema.Column
	}
	// Literal is a constant.
	Literal struct {
		Value  Value
		text   string  // as written; only set by the parser
		origin *origin // only set for a value of an Arrow column
		isUnit bool    // see markUnit
	}
	// Compare is L op R.
	Compare struct {
		Op   CompareOp
		L, R Expr
	}
	// And and Or have two or more arguments.
	And struct{ Args []Expr }
	Or  struct {
		Args []Expr
		keys *Keys // see [Or.Keys]
		// wider is bound instead if Args are too large; nil for most nodes. See [Statement.WithBatch].
		wider Expr
	}
	Not struct{ X Expr }
	// IsNull is X IS NULL. Use Not for IS NOT NULL.
	IsNull struct{ X Expr }
	// In is X IN (List). Use Not for NOT IN.
	In struct {
		X      Expr
		List   []Expr
		sorted []*Literal // a long List of constants, in ascending order; only set by Bind
	}
	// Like is X LIKE Pattern ESCAPE Escape. With Fold it is ILIKE.
	Like struct {
		X, Pattern Expr
		Escape     rune
		Fold       bool
	}
	// Arith is L op R. With Try, the result is NULL if this operation overflows or divides by zero, as in try_add.
	// Unary minus is a Call of negative.
	Arith struct {
		Op   ArithOp
		L, R Expr
		Try  bool
		Typ  schema.Type
	}
	// Cast is CAST(X AS To). With Try it is TRY_CAST.
	Cast struct {
		X   Expr
		To  schema.Type
		Try bool
	}
	// Case is CASE WHEN … THEN … ELSE … END. The parser converts a CASE with an operand to comparisons.
	Case struct {
		Whens []When
		Else  Expr // nil means NULL
		Typ   schema.Type
	}
	// Call is a call of a function.
	Call struct {
		Name string // lower case
		Args []Expr
		Fn   *Function // set by Bind
		Typ  schema.Type
	}
	// Opaque is valid SQL that this engine can't or must not evaluate: a subquery, a nondeterministic or unknown
	// function, or a metadata column. It may be TRUE, FALSE or NULL for any row.
	Opaque struct {
		SQL     string
		Reason  string           // explanation for users
		Columns []*schema.Column // columns used in the expression
		Strict  []*schema.Column // the Columns that make the expression NULL if they are NULL
		Typ     schema.Type      // Invalid if unknown
		args    []Expr           // parsed arguments; Bind adds their columns to Columns
		present bool             // the expression is never NULL
		lo, hi  *Value           // smallest and largest possible value, if known
		around  *surroundings    // of the argument, a condition that binds to all its meanings: see BothOptimizations
		lambda  *lambda          // of a parsed lambda, and of the call that takes it; the former has no function
	}
)

// When is one branch of a Case.
type When struct{ If, Then Expr }

// A CompareOp is a comparison operator.
type CompareOp uint8

// The comparison operators.
const (
	EQ       CompareOp = iota // =
	NE                        // <>
	LT                        // <
	LE                        // <=
	GT                        // >
	GE                        // >=
	NullSafe                  // <=>, never NULL
)

// An ArithOp is an arithmetic operator.
type ArithOp uint8

// The arithmetic operators.
const (
	Add ArithOp = iota
	Sub
	Mul
	Div    // / : fractional division
	IntDiv // DIV
	Mod    // %
)

func (e *Column) Type() schema.Type {
	if e.Col == nil {
		return schema.Type{}
	}
	return e.Col.Type
}
func (e *Literal) Type() schema.Type { return e.Value.Type }
func (e *Compare) Type() schema.Type { return booleanType }
func (e *And) Type() schema.Type     { return booleanType }
func (e *Or) Type() schema.Type      { return booleanType }
func (e *Not) Type() schema.Type     { return booleanType }
func (e *IsNull) Type() schema.Type  { return booleanType }
func (e *In) Type() schema.Type      { return booleanType }
func (e *Like) Type() schema.Type    { return booleanType }
func (e *Arith) Type() schema.Type   { return e.Typ }
func (e *Cast) Type() schema.Type    { return e.To }
func (e *Case) Type() schema.Type    { return e.Typ }
func (e *Call) Type() schema.Type    { return e.Typ }
func (e *Opaque) Type() schema.Type  { return e.Typ }

func (e *Column) Children() []Expr  { return nil }
func (e *Literal) Children() []Expr { return nil }
func (e *Compare) Children() []Expr { return []Expr{e.L, e.R} }
func (e *And) Children() []Expr     { return e.Args }
func (e *Or) Children() []Expr      { return e.Args }
func (e *Not) Children() []Expr     { return []Expr{e.X} }
func (e *IsNull) Children() []Expr  { return []Expr{e.X} }
func (e *In) Children() []Expr      { return append([]Expr{e.X}, e.List...) }
func (e *Like) Children() []Expr    { return []Expr{e.X, e.Pattern} }
func (e *Arith) Children() []Expr   { return []Expr{e.L, e.R} }
func (e *Cast) Children() []Expr    { return []Expr{e.X} }
func (e *Call) Children() []Expr    { return e.Args }
func (e *Opaque) Children() []Expr  { return e.args }
func (e *Case) Children() []Expr {
	children := make([]Expr, 0, 2*len(e.Whens)+1)
	for _, w := range e.Whens {
		children = append(children, w.If, w.Then)
	}
	if e.Else != nil {
		children = append(children, e.Else)
	}
	return children
}

// anyChild reports whether f is true for a child of e. Unlike Children, it allocates nothing for the common nodes.
func anyChild(e Expr, f func(Expr) bool) bool {
	switch e := e.(type) {
	case *Compare:
		return f(e.L) || f(e.R)
	case *Arith:
		return f(e.L) || f(e.R)
	case *Cast:
		return f(e.X)
	case *Not:
		return f(e.X)
	case *IsNull:
		return f(e.X)
	case *In:
		return f(e.X) || slices.ContainsFunc(e.List, f)
	}
	return slices.ContainsFunc(e.Children(), f)
}

var (
	booleanType = schema.Type{Kind: schema.Boolean}
	stringType  = schema.Type{Kind: schema.String}
	longType    = schema.Type{Kind: schema.Long}
	doubleType  = schema.Type{Kind: schema.Double}
)

// WithChildren returns a copy of e with other children, in the order of Children. It returns e itself if e has no
// children, or is an [Opaque].
func WithChildren(e Expr, children []Expr) Expr {
	switch e := e.(type) {
	case *Compare:
		return &Compare{Op: e.Op, L: children[0], R: children[1]}
	case *And:
		return &And{Args: children}
	case *Or:
		return &Or{Args: children}
	case *Not:
		return &Not{X: children[0]}
	case *IsNull:
		return &IsNull{X: children[0]}
	case *In:
		return &In{X: children[0], List: children[1:]}
	case *Like:
		return &Like{X: children[0], Pattern: children[1], Escape: e.Escape, Fold: e.Fold}
	case *Arith:
		return &Arith{Op: e.Op, L: children[0], R: children[1], Try: e.Try, Typ: e.Typ}
	case *Cast:
		return &Cast{X: children[0], To: e.To, Try: e.Try}
	case *Batch:
		out := *e
		out.operands = children
		return &out
	case *Call:
		return &Call{Name: e.Name, Args: children, Fn: e.Fn, Typ: e.Typ}
	case *Case:
		out := &Case{Whens: make([]When, len(e.Whens)), Typ: e.Typ}
		for i := range e.Whens {
			out.Whens[i] = When{If: children[2*i], Then: children[2*i+1]}
		}
		if e.Else != nil {
			out.Else = children[len(children)-1]
		}
		return out
	}
	return e
}
