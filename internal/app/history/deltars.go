package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// delta-rs logs a predicate after it has resolved the types, in a form of DataFusion's SQL:
//
//	"Site" = 'a\b'                                    a column, and a text without escapes
//	get_field(address, 'zip')                         a field of a struct
//	arrow_cast('2026-01-31T00:00:00.000000', '…')     a constant or a cast, with a type of Arrow
//	'150'::decimal(9, 2)                              1.50: the digits lack their point
//	a - b - 1                                         may have been a - (b - 1)
//	(- a + b)                                         was -(a + b)
//	a = 1 AND b = 2 IS NULL                           may have been (a = 1 AND b = 2) IS NULL

// parseDeltaRS is [parseConjunct] for a predicate of delta-rs.
func parseDeltaRS(text string, table *schema.Table, env predicate.Env) (usable []predicate.Expr, dropped []string) {
	e, err := predicate.Parse(standardQuotes().ReplaceAllStringFunc(text, quotedForSpark), predicate.ParseOptions{})
	if err != nil {
		return nil, []string{text}
	}
	for i, conjunct := range predicate.Conjuncts(e) {
		understood := true
		inSpark := rewritten(conjunct, func(e predicate.Expr) predicate.Expr {
			translated, ok := fromDeltaRS(e, table)
			understood = understood && ok
			return translated
		})
		isFirst := i == 0 && !strings.HasPrefix(text, "NOT ")
		if mayLackParentheses(inSpark, isFirst, table) { // then the other conjuncts may be none
			return nil, []string{text}
		}
		inSpark = withFloats(inSpark, table)
		if _, err := predicate.Bind(inSpark, table, env); err == nil && understood {
			usable = append(usable, inSpark)
		} else {
			dropped = append(dropped, conjunct.String())
		}
	}
	return usable, dropped
}

// mayLackParentheses reports whether an operator in e may apply to more of the text than SQL says. delta-rs prints no
// parentheses around the operand of IS, IN and NOT. isFirst means that no text precedes e's first operand.
func mayLackParentheses(e predicate.Expr, isFirst bool, table *schema.Table) bool {
	if not, ok := e.(*predicate.Not); ok {
		// A simplified predicate has no NOT before a comparison. In any other, it may have stood before an AND.
		if c, ok := not.X.(*predicate.Compare); ok && c.Op != predicate.NullSafe {
			return true
		}
	}
	if x := testedOperand(e); x != nil && !isFirst && mayBeCondition(x, table) {
		return true
	}
	for i, child := range e.Children() {
		if mayLackParentheses(child, isFirst && i == 0, table) {
			return true
		}
	}
	return false
}

// testedOperand returns what e tests with IS or IN, or nil. It leaves out a plain IS TRUE, which keeps no more rows if
// it applies to more of the text.
func testedOperand(e predicate.Expr) predicate.Expr {
	not, negated := e.(*predicate.Not)
	if negated {
		e = not.X
	}
	switch e := e.(type) {
	case *predicate.IsNull:
		return e.X
	case *predicate.In:
		return e.X
	case *predicate.Compare:
		l, ok := e.R.(*predicate.Literal)
		if ok && e.Op == predicate.NullSafe && (negated || l.Value != predicate.BoolOf(true)) {
			return e.L
		}
	}
	return nil
}

func mayBeCondition(e predicate.Expr, table *schema.Table) bool {
	kind := kindOf(e, table)
	return kind == schema.Boolean || kind == schema.Invalid
}

// standardQuotes matches a text or a quoted name of standard SQL.
var standardQuotes = lazy.Regexp(`'(?:[^']|'')*'|"(?:[^"]|"")*"|` + "`[^`]*`")

// quotedForSpark respells a match of standardQuotes.
func quotedForSpark(quoted string) string {
	if quoted[0] == '\'' {
		return strings.ReplaceAll(quoted, `\`, `\\`)
	}
	if quoted[0] == '`' {
		return quoted
	}
	name := strings.ReplaceAll(quoted[1:len(quoted)-1], `""`, `"`)
	return "`" + strings.ReplaceAll(name, "`", "``") + "`"
}

// fromDeltaRS translates one node, whose children are translated. It returns false if Spark may read the result in
// another way.
func fromDeltaRS(e predicate.Expr, table *schema.Table) (_ predicate.Expr, ok bool) {
	switch e := e.(type) {
	case *predicate.Arith: // DataFusion divides integers without a fraction, and doesn't widen floats to doubles
		_, nested := e.L.(*predicate.Arith)
		call, isCall := e.L.(*predicate.Call)
		negated := isCall && call.Name == "negative"
		if nested || negated || e.Op == predicate.Div {
			return e, false
		}
		return e, kindOf(e.L, table) != schema.Float && kindOf(e.R, table) != schema.Float
	case *predicate.Cast:
		digits := textOf(e.X)
		if e.To.Kind == schema.Decimal && digits != "" && !strings.Contains(digits, ".") {
			return &predicate.Cast{X: predicate.Lit(fmt.Sprintf("%sE-%d", digits, e.To.Scale)), To: e.To}, true
		}
	case *predicate.Call:
		switch {
		case e.Name == "concat": // DataFusion skips NULLs
			return e, false
		case e.Name == "log": // its base is 10
			return e, false
		case e.Name == "date_part" && len(e.Args) == 2: // Sunday is day 0
			return e, !strings.EqualFold(textOf(e.Args[0]), "dow")
		case (e.Name == "substr" || e.Name == "substring") && len(e.Args) >= 2: // positions below 1 precede the text
			start, ok := e.Args[1].(*predicate.Literal)
			return e, ok && start.Value.I > 0
		case e.Name == "arrow_cast" && len(e.Args) == 2:
			return arrowCast(e.Args[0], textOf(e.Args[1]), table)
		case e.Name == "get_field" && len(e.Args) >= 2:
			parent, ok := e.Args[0].(*predicate.Column)
			if !ok {
				return e, false
			}
			path := slices.Clone(parent.Name)
			for _, field := range e.Args[1:] {
				path = append(path, textOf(field))
			}
			return predicate.Col(path...), true
		}
	}
	return e, true
}

// textOf returns the value of a string literal, and "" for other expressions.
func textOf(e predicate.Expr) string {
	if !quoted(e) {
		return ""
	}
	return e.(*predicate.Literal).Value.S
}

// These match Arrow's names for timestamps that lose no microsecond, in the older and the newer spelling.
var (
	utcTimestamp   = lazy.Regexp(fineTimestamp + `, (Some\()?"(UTC|\+00:00)"\)?\)$`)
	localTimestamp = lazy.Regexp(fineTimestamp + `(, None)?\)$`)
)

const fineTimestamp = `^Timestamp\((Microsecond|Nanosecond|µs|ns)`

// nanoseconds matches a time with digits that Spark would cut off.
var nanoseconds = lazy.Regexp(`\.\d{6}0*[1-9]`)

var arrowNumbers = map[string]schema.Kind{
	"Int8": schema.Byte, "Int16": schema.Short, "Int32": schema.Integer, "Int64": schema.Long,
	"Float32": schema.Float, "Float64": schema.Double,
}

// arrowCast is fromDeltaRS for a cast to a type of Arrow.
func arrowCast(x predicate.Expr, to string, table *schema.Table) (_ predicate.Expr, ok bool) {
	from := kindOf(x, table)
	isTime := isTextual(from) && !nanoseconds().MatchString(textOf(x))
	switch {
	case to == "Date32":
		return castTo(schema.Date, x), isTime
	case localTimestamp().MatchString(to):
		return castTo(schema.TimestampNTZ, x), isTime
	case utcTimestamp().MatchString(to):
		if quoted(x) {
			x = predicate.Lit(strings.TrimSuffix(textOf(x), "Z") + "Z")
		}
		return castTo(schema.Timestamp, x), isTime
	case to == "Utf8", to == "LargeUtf8", to == "Utf8View":
		return x, from == schema.String
	case arrowNumbers[to] != schema.Invalid:
		return castTo(arrowNumbers[to], x), isNumber(from)
	}
	return x, false
}

func quoted(e predicate.Expr) bool {
	l, ok := e.(*predicate.Literal)
	return ok && l.Value.Type.Kind == schema.String && !l.Value.Null
}

func isTextual(k schema.Kind) bool {
	switch k {
	case schema.String, schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return true
	}
	return false
}

func isNumber(k schema.Kind) bool {
	switch k {
	case schema.Boolean, schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double,
		schema.Decimal:
		return true
	}
	return false
}
