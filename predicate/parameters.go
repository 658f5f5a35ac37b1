package predicate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/schema"
)

// ParseWith is like [Parse] for text with parameters. Each ? stands for the next of args. A value becomes a constant of
// the tree and is never parsed, so it can't change the meaning of the text.
//
//	nil, a nil pointer, a nil []byte    NULL
//	bool, integers, floats, string      as in [Lit]; also types that are defined as one of them
//	[]byte, [n]byte                     BINARY
//	time.Time                           TIMESTAMP, rounded down to microseconds
//	arrow.Date32, time.Duration         DATE, INTERVAL
//	*big.Int, *big.Rat, json.Number     DECIMAL, exactly; also types with a method Rat() *big.Rat
//	with MarshalText and UnmarshalText  STRING, unless the type is defined as a number
//	[Value], a pointer, driver.Valuer   the value that it holds
//	any other slice or array            its elements in IN (?), elsewhere an ARRAY
//
// If the text compares a parameter with a column of the table, or with an expression of columns, the value is what a
// field of a struct would store there. So a net.IP or a UUID is text beside a STRING and bytes beside a BINARY, and a
// time.Duration is nanoseconds beside a BIGINT. Beside a DATE or a TIMESTAMP_NTZ, a time.Time is the date and time in
// its own location. table may be nil: the session time zone then decides, as in Spark.
func ParseWith(sql string, args []any, table *schema.Table) (Expr, error) {
	params, err := findParameters(sql, args)
	if err != nil {
		return nil, err
	}
	e, err := parse(sql, ParseOptions{}, params, nil)
	if err != nil {
		return nil, err
	}
	return params.adapted(e, table)
}

// adapted returns a new tree after adapting its parameters to a table, which may be nil.
func (p *parameters) adapted(e Expr, table *schema.Table) (Expr, error) {
	if table == nil || len(p.given) == 0 {
		return e, nil
	}
	if err := p.adapt(e, table); err != nil {
		return nil, fmt.Errorf("a parameter: %w", err)
	}
	return e, nil
}

// parameters are the values of the ? in a text.
type parameters struct {
	offsets []int        // of each ?, ascending
	values  []Expr       // parallel to offsets: a Literal, or a Call of array
	given   map[Expr]any // the Go values of the constants that may depend on what they are compared with
	times   map[*Literal]time.Time
}

// findParameters pairs each ? with its value.
func findParameters(sql string, args []any) (p parameters, err error) {
	if p.offsets, err = parameterOffsets(sql); err != nil || len(sql) > DefaultMaxLength {
		return p, err
	}
	if len(args) != len(p.offsets) {
		at := len(sql)
		if len(args) < len(p.offsets) {
			at = p.offsets[len(args)]
		}
		return p, &SyntaxError{SQL: sql, Offset: at, Class: "UNBOUND_SQL_PARAMETER", Message: fmt.Sprintf(
			"the number of values is %d, but the number of ? outside of quotes is %d", len(args), len(p.offsets))}
	}
	err = p.setValues(args)
	return p, err
}

// parameterOffsets finds each ? outside of strings, names and comments.
func parameterOffsets(sql string) (offsets []int, err error) {
	if len(sql) > DefaultMaxLength {
		return nil, nil // parse reports it
	}
	for l := (lexer{sql: sql}); ; {
		tok, err := l.next()
		if err != nil || tok.kind == tokenEOF {
			return offsets, err
		}
		if tok.is("?") {
			offsets = append(offsets, tok.start)
		}
	}
}

// setValues converts the caller's values to constants.
func (p *parameters) setValues(args []any) (err error) {
	p.values = make([]Expr, len(args))
	for i, arg := range args {
		if p.values[i], err = p.constant(arg, schema.Type{}, 0); err != nil {
			return fmt.Errorf("parameter %d: %w", i+1, err)
		}
	}
	return nil
}

// at returns the value of the ? at an offset, or nil.
func (p *parameters) at(offset int) Expr {
	if i, ok := slices.BinarySearch(p.offsets, offset); ok {
		return p.values[i]
	}
	return nil
}

// within reports whether a range of the text has a ?.
func (p *parameters) within(from, to int) bool {
	i, _ := slices.BinarySearch(p.offsets, from)
	return i < len(p.offsets) && p.offsets[i] < to
}

// filled returns a range of the text with a literal in place of each ?, for nodes that keep their text.
func (p *parameters) filled(sql string, from, to int) string {
	var b strings.Builder
	for i, _ := slices.BinarySearch(p.offsets, from); i < len(p.offsets) && p.offsets[i] < to; i++ {
		b.WriteString(sql[from:p.offsets[i]] + "(" + p.values[i].String() + ")")
		from = p.offsets[i] + 1
	}
	return b.String() + sql[from:to]
}

// listOf returns x IN (list), with the elements of slices in their place.
func (p *parameters) listOf(x Expr, list []Expr, start int) Expr {
	if len(p.values) == 0 {
		return &In{X: x, List: list}
	}
	if in, ok := list[0].(*Batch); ok { // see packedSlice
		return in
	}
	next, _ := slices.BinarySearch(p.offsets, start)
	var members []Expr
	for _, e := range list {
		if c, ok := e.(*Call); ok && slices.Contains(p.values[next:], e) {
			members = append(members, c.Args...)
		} else {
			members = append(members, e)
		}
	}
	switch { // SQL has no empty list
	case len(members) == 0 && isLiteral(x):
		return Lit(false)
	case len(members) == 0: // x stays, so that a wrong name is an error
		return AllOf(Lit(false), Null(x))
	}
	return &In{X: x, List: members}
}

// comparingFunctions compare their arguments with each other, or choose one of them.
var comparingFunctions = []string{"between", "equal_null", "nullif", "coalesce", "nvl", "ifnull", "least", "greatest"}

// adapt replaces the parameters of a new tree by the constants for the types that they are compared with. It changes no
// literal, because the conditions of a CASE share its operand.
func (p *parameters) adapt(e Expr, table *schema.Table) (err error) {
	for _, child := range e.Children() {
		if err := p.adapt(child, table); err != nil {
			return err
		}
	}
	switch e := e.(type) {
	case *Compare:
		operands := e.Children()
		err = p.adaptOperands(operands, table, e.Op == EQ || e.Op == NE || e.Op == NullSafe)
		e.L, e.R = operands[0], operands[1]
	case *In:
		operands := e.Children()
		err = p.adaptOperands(operands, table, true)
		e.X, e.List = operands[0], operands[1:]
	case *Call:
		if e.Name == "array_contains" && len(e.Args) == 2 {
			return p.adaptContains(e.Args, table)
		}
		if slices.Contains(comparingFunctions, e.Name) {
			return p.adaptOperands(e.Args, table, e.Name == "equal_null" || e.Name == "nullif")
		}
	}
	return err
}

// typeIn returns the type of an expression that is not bound yet. If it is wrong, the type is Invalid: Bind reports it.
func typeIn(e Expr, table *schema.Table) schema.Type {
	bound, err := (&binder{table: table, env: &Env{Zone: time.UTC}}).bind(e)
	if err != nil || bound.Type().Kind == schema.Void {
		return schema.Type{}
	}
	return bound.Type()
}

func (p *parameters) isGiven(e Expr) bool {
	_, ok := p.given[e]
	return ok
}

// adaptOperands replaces the parameters among operands that are compared with each other.
func (p *parameters) adaptOperands(operands []Expr, table *schema.Table, forEquality bool) (err error) {
	other := slices.IndexFunc(operands, func(e Expr) bool { return !p.isGiven(e) })
	if other < 0 || !slices.ContainsFunc(operands, p.isGiven) {
		return nil
	}
	beside := typeIn(operands[other], table)
	for i, e := range operands {
		// Text is the exact way to find a decimal in a string column, but as text, 9 would be larger than 10.
		if l, ok := e.(*Literal); ok && l.Value.Type.Kind == schema.Decimal && beside.Kind == schema.String &&
			!forEquality {
			continue
		}
		if arg, ok := p.given[e]; ok {
			if operands[i], err = p.constant(arg, beside, 0); err != nil {
				return err
			}
		}
	}
	p.localize(operands, table)
	return nil
}

// adaptContains replaces a parameter that is an array, or that is looked for in one.
func (p *parameters) adaptContains(args []Expr, table *schema.Table) (err error) {
	list, element := args[0], args[1]
	if given, ok := list.(*Call); ok && p.isGiven(list) {
		operands := append([]Expr{element}, given.Args...)
		err = p.adaptOperands(operands, table, true)
		args[0] = &Call{Name: given.Name, Args: operands[1:]}
		return err
	}
	if !p.isGiven(element) {
		return nil
	}
	if t := typeIn(list, table); t.Kind == schema.Array {
		operands := []Expr{Lit(NullOf(t.Nested.Elem)), element}
		err = p.adaptOperands(operands, table, true)
		args[1] = operands[1]
	}
	return err
}

// localize replaces the instants that are compared with values without a time zone. The first operand is compared with
// each of the others.
func (p *parameters) localize(operands []Expr, table *schema.Table) {
	isTime := func(e Expr) bool {
		l, _ := e.(*Literal)
		_, ok := p.times[l]
		return ok
	}
	other := slices.IndexFunc(operands, func(e Expr) bool { return !isTime(e) })
	if other < 0 || !slices.ContainsFunc(operands, isTime) {
		return
	}
	kind := typeIn(operands[other], table).Kind
	isInstant := func(e Expr) bool { return typeIn(e, table).Kind == schema.Timestamp }
	if kind != schema.Date && kind != schema.TimestampNTZ || other > 0 && slices.ContainsFunc(operands[1:], isInstant) {
		return
	}
	for i, e := range operands {
		if isTime(e) {
			operands[i] = localConstant(p.times[e.(*Literal)], kind)
		}
	}
}

// localConstant returns the date and time of an instant in its own location, as a constant beside a DATE or
// TIMESTAMP_NTZ.
func localConstant(at time.Time, beside schema.Kind) Expr {
	const microsInDay = secondsInDay * 1_000_000
	_, offset := at.Zone()
	micros := at.UnixMicro() + int64(offset)*1_000_000
	if beside == schema.Date && micros%microsInDay == 0 {
		return Lit(IntOf(schema.Date, micros/microsInDay))
	}
	return Lit(IntOf(schema.TimestampNTZ, micros))
}
