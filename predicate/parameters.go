package predicate

import (
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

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
//	[Value], a pointer, driver.Valuer   the value that it holds
//	any other slice or array            its elements in IN (?), elsewhere an ARRAY
//
// If the text compares a time.Time with a DATE or a TIMESTAMP_NTZ of the table, the value is the date and time in its
// own location. table may be nil: the session time zone then decides, as in Spark.
func ParseWith(sql string, args []any, table *schema.Table) (Expr, error) {
	params, err := findParameters(sql, args)
	if err != nil {
		return nil, err
	}
	e, err := parse(sql, ParseOptions{}, params)
	if err == nil && table != nil && len(params.times) > 0 {
		params.localize(e, table)
	}
	return e, err
}

// parameters are the values of the ? in a text.
type parameters struct {
	offsets []int  // of each ?, ascending
	values  []Expr // parallel to offsets: a Literal, or a Call of array
	times   map[*Literal]time.Time
}

// findParameters pairs each ? outside of strings, names and comments with its value.
func findParameters(sql string, args []any) (parameters, error) {
	p := parameters{times: map[*Literal]time.Time{}}
	if len(sql) > DefaultMaxLength {
		return p, nil // parse reports it
	}
	for l := (lexer{sql: sql}); ; {
		tok, err := l.next()
		if err != nil {
			return p, err
		}
		if tok.kind == tokenEOF {
			break
		}
		if tok.is("?") {
			p.offsets = append(p.offsets, tok.start)
		}
	}
	if len(args) != len(p.offsets) {
		at := len(sql)
		if len(args) < len(p.offsets) {
			at = p.offsets[len(args)]
		}
		return p, &SyntaxError{SQL: sql, Offset: at, Class: "UNBOUND_SQL_PARAMETER", Message: fmt.Sprintf(
			"the number of values is %d, but the number of ? outside of quotes is %d", len(args), len(p.offsets))}
	}
	for i, arg := range args {
		e, err := p.constant(arg, 0)
		if err != nil {
			return p, fmt.Errorf("predicate: parameter %d: %w", i+1, err)
		}
		p.values = append(p.values, e)
	}
	return p, nil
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

// maxIndirections limits pointers and slices within a value, which may form a cycle.
const maxIndirections = 8

// constant converts a Go value.
func (p *parameters) constant(arg any, depth int) (Expr, error) {
	v := reflect.ValueOf(arg)
	if arg == nil || v.Kind() == reflect.Pointer && v.IsNil() {
		return Lit(nil), nil
	}
	if depth++; depth > maxIndirections {
		return nil, errors.New("the value nests too deeply")
	}
	switch arg := arg.(type) {
	case Value, int8, int16, int32, int:
		return Lit(arg), nil
	case time.Time:
		if seconds := arg.Unix(); seconds >= math.MaxInt64/1_000_000-secondsInDay ||
			seconds <= math.MinInt64/1_000_000+secondsInDay {
			return nil, fmt.Errorf("the year %d is out of the range of timestamps", arg.Year())
		}
		l := Lit(arg).(*Literal)
		p.times[l] = arg
		return l, nil
	case arrow.Date32:
		return Lit(IntOf(schema.Date, int64(arg))), nil
	case time.Duration:
		interval, err := intervalValue([]intervalPart{{value: fmt.Sprint(arg.Microseconds()), unit: "MICROSECOND"}})
		return Lit(interval), err
	case json.Number:
		if number, ok := decimalLiteral(string(arg)); ok {
			return Lit(number), nil
		}
		return nil, fmt.Errorf("%.50q is not a decimal of at most 38 digits", string(arg))
	case *big.Int:
		return p.constant(new(big.Rat).SetInt(arg), depth)
	case *big.Rat:
		if arg.Num().BitLen() <= 256 && arg.Denom().BitLen() <= 256 {
			if digits, exact := arg.FloatPrec(); exact {
				return p.constant(json.Number(arg.FloatString(digits)), depth)
			}
		}
		return nil, errors.New("the number is not a decimal of at most 38 digits")
	case interface{ Rat() *big.Rat }:
		return p.constant(arg.Rat(), depth)
	case driver.Valuer:
		held, err := arg.Value()
		if err != nil {
			return nil, err
		}
		return p.constant(held, depth)
	}
	return p.byKind(v, depth)
}

const secondsInDay = 24 * 60 * 60

// byKind converts a value by its underlying type.
func (p *parameters) byKind(v reflect.Value, depth int) (Expr, error) {
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return Lit(v.Bool()), nil
	case kind == reflect.String:
		return Lit(v.String()), nil
	case kind == reflect.Float32:
		return Lit(float32(v.Float())), nil
	case kind == reflect.Float64:
		return Lit(v.Float()), nil
	case v.CanInt():
		return Lit(v.Int()), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return Lit(int64(v.Uint())), nil
	case v.CanUint():
		return p.constant(json.Number(strconv.FormatUint(v.Uint(), 10)), depth)
	case kind == reflect.Pointer:
		return p.constant(v.Elem().Interface(), depth)
	case kind != reflect.Slice && kind != reflect.Array:
		return nil, fmt.Errorf("a %s has no SQL type: pass a number, a string, a []byte, a time.Time or a slice",
			v.Type())
	case v.Type().Elem() == reflect.TypeFor[byte]():
		if kind == reflect.Slice && v.IsNil() { // as in database/sql
			return Lit(nil), nil
		}
		data := make([]byte, v.Len())
		reflect.Copy(reflect.ValueOf(data), v)
		return Lit(data), nil
	}
	list := &Call{Name: "array", Args: make([]Expr, v.Len())}
	for i := range list.Args {
		var err error
		if list.Args[i], err = p.constant(v.Index(i).Interface(), depth); err != nil {
			return nil, fmt.Errorf("element %d: %w", i, err)
		}
	}
	return list, nil
}

// listOf returns x IN (list), with the elements of slices in their place.
func (p *parameters) listOf(x Expr, list []Expr, start int) Expr {
	if len(p.values) == 0 {
		return &In{X: x, List: list}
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
	if len(members) == 0 { // SQL has no empty list. x stays, so that a wrong name is an error
		return AllOf(Lit(false), Null(x))
	}
	return &In{X: x, List: members}
}

// localize replaces the instants that a new tree compares with values without a time zone. It changes no literal,
// because the conditions of a CASE share its operand.
func (p *parameters) localize(e Expr, table *schema.Table) {
	for _, child := range e.Children() {
		p.localize(child, table)
	}
	switch e := e.(type) {
	case *Compare:
		operands := p.localized(e.Children(), table)
		e.L, e.R = operands[0], operands[1]
	case *In:
		operands := p.localized(e.Children(), table)
		e.X, e.List = operands[0], operands[1:]
	case *Call:
		if e.Name == "between" {
			e.Args = p.localized(e.Args, table)
		}
	}
}

// localized replaces instants among some operands, the first of which is compared with each of the others.
func (p *parameters) localized(operands []Expr, table *schema.Table) []Expr {
	isTime := func(e Expr) bool {
		l, _ := e.(*Literal)
		_, ok := p.times[l]
		return ok
	}
	kindOf := func(e Expr) schema.Kind {
		bound, err := (&binder{table: table, env: &Env{Zone: time.UTC}}).bind(e)
		if err != nil {
			return schema.Void // Bind reports the error
		}
		return bound.Type().Kind
	}
	other := slices.IndexFunc(operands, func(e Expr) bool { return !isTime(e) })
	if other < 0 || !slices.ContainsFunc(operands, isTime) {
		return operands
	}
	kind := kindOf(operands[other])
	isInstant := func(e Expr) bool { return kindOf(e) == schema.Timestamp }
	if kind != schema.Date && kind != schema.TimestampNTZ || other > 0 && slices.ContainsFunc(operands[1:], isInstant) {
		return operands
	}
	const microsInDay = secondsInDay * 1_000_000
	for i, e := range operands {
		if !isTime(e) {
			continue
		}
		at := p.times[e.(*Literal)]
		_, offset := at.Zone()
		micros := at.UnixMicro() + int64(offset)*1_000_000
		if operands[i] = Lit(IntOf(schema.TimestampNTZ, micros)); kind == schema.Date && micros%microsInDay == 0 {
			operands[i] = Lit(IntOf(schema.Date, micros/microsInDay))
		}
	}
	return operands
}
