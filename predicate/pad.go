package predicate

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/schema"
)

// Values of a char(n) column are padded with spaces to n characters when they are read. So a reference to such a column
// becomes a padding call with the column as its argument. Values that are compared with the column are padded, too
// (ApplyCharTypePadding).

// padName is the name of the padding call. SQL has no syntax for this call, so the name is Spark's internal one.
const padName = "readSidePadding"

var padFunction = &Function{
	Name: padName, NullIn: true,
	Eval: func(_ *Env, args []Value, result schema.Type) (Value, error) {
		return Value{Type: result, S: padRight(args[0].S, int(args[1].I))}, nil
	},
}

func padRight(s string, n int) string {
	if missing := n - utf8.RuneCountInString(s); missing > 0 {
		return s + strings.Repeat(" ", missing)
	}
	return s
}

func padCall(x Expr, n int) Expr {
	if literal, ok := x.(*Literal); ok && !literal.Value.Null {
		v := literal.Value
		v.S = padRight(v.S, n)
		return &Literal{Value: v}
	}
	return &Call{
		Name: padName, Args: []Expr{x, &Literal{Value: IntOf(schema.Integer, int64(n))}}, Fn: padFunction,
		Typ: x.Type(),
	}
}

// maxChar is the maximum length of char columns that can be compared. The limit is necessary because each constant in a
// comparison is padded to the same length.
const maxChar = 4 << 10

// padded returns a column with an explicit padding call if it is a char column.
func padded(c *Column) Expr {
	switch n := c.Col.Field.Char; {
	case n == 0 || c.Col.Type.Kind != schema.String:
		return c
	case n > maxChar:
		return opaque(c, fmt.Sprintf("char(%d) is too long to be padded", n), c.Type())
	default:
		return padCall(c, n)
	}
}

// charLength returns n if e is a top-level char(n) column, otherwise 0.
func charLength(e Expr) int {
	call, ok := e.(*Call)
	if !ok || call.Name != padName {
		return 0
	}
	if c, ok := call.Args[0].(*Column); ok && len(c.Col.Path) == 1 {
		return c.Col.Field.Char
	}
	return 0
}

// asString makes a char column an ordinary string, as a written cast does: the value keeps its spaces, but comparisons
// add none. A second padding call changes no value, and hides the column from charLength. Other expressions stay.
func asString(e Expr) Expr {
	if n := charLength(e); n > 0 {
		return padCall(e, n)
	}
	return e
}

// unpadded returns e without the padding calls around it.
func unpadded(e Expr) Expr {
	if call, ok := e.(*Call); ok && call.Fn == padFunction {
		return unpadded(call.Args[0])
	}
	return e
}

// stringLength returns the length of a string constant in characters. It returns -1 for other expressions.
func stringLength(e Expr) int {
	literal, ok := e.(*Literal)
	if !ok || literal.Value.Null || literal.Value.Type.Kind != schema.String {
		return -1
	}
	return utf8.RuneCountInString(literal.Value.S)
}

// padComparison pads the shorter operand if a char column is compared with another char column or a constant.
func padComparison(l, r Expr) (Expr, Expr) {
	ln, rn := charLength(l), charLength(r)
	switch {
	case ln > 0 && rn == 0:
		rn = stringLength(r)
	case rn > 0 && ln == 0:
		ln = stringLength(l)
	}
	switch {
	case ln <= 0 && rn <= 0 || ln < 0 || rn < 0:
	case ln < rn:
		l = padCall(l, rn)
	case rn < ln:
		r = padCall(r, ln)
	}
	return l, r
}

// padIn pads a char column and the constants of its IN list to the length of the longest.
func padIn(x Expr, list []Expr) (Expr, []Expr) {
	longest := charLength(x)
	if longest == 0 {
		return x, list
	}
	own := longest
	for _, e := range list {
		n := stringLength(e)
		if n < 0 && !isNullLiteral(e) {
			return x, list
		}
		longest = max(longest, n)
	}
	if longest > own {
		x = padCall(x, longest)
	}
	padded := make([]Expr, len(list))
	for i, e := range list {
		padded[i] = e
		if !isNullLiteral(e) {
			padded[i] = padCall(e, longest)
		}
	}
	return x, padded
}
