package predicate

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

// Package govalue decides what a Go value stands for. This file makes a constant of the result. In all functions,
// beside is the type that the value is compared with, or the zero Type.

// maxIndirections limits pointers and slices within a value, which may form a cycle.
const maxIndirections = 8

const secondsInDay = 24 * 60 * 60

var byteType = reflect.TypeFor[byte]()

// constant converts a Go value, and keeps the value if another type beside it may give another constant.
func (p *parameters) constant(arg any, beside schema.Type, depth int) (Expr, error) {
	switch arg := arg.(type) {
	case nil, Value, bool, int8, int16, int32, int64, int:
		return Lit(arg), nil
	case columnValue:
		return &Literal{Value: arg.value, origin: arg.origin}, nil
	case arrow.Date32:
		return Lit(IntOf(schema.Date, int64(arg))), nil
	case packedSlice:
		return arg.in, nil
	}
	if depth >= maxIndirections {
		return nil, errors.New("the value nests too deeply")
	}
	v := reflect.New(reflect.TypeOf(arg)).Elem() // methods may need its address
	v.Set(reflect.ValueOf(arg))
	e, err := p.convert(v, beside, depth+1)
	if err == nil {
		if p.given == nil {
			p.given = map[Expr]any{}
		}
		p.given[e] = arg
	}
	return e, err
}

func (p *parameters) convert(v reflect.Value, beside schema.Type, depth int) (Expr, error) {
	t := govalue.Of(v.Type())
	form := t.In(beside.Kind)
	// Like a field, a slice is an array beside an array, even if it has a method Value.
	isArray := beside.Kind == schema.Array && t.Kind() == reflect.Slice
	if form == govalue.None && !isArray { // no field of this type fits, so SQL's rules compare the two
		form = t.In(schema.Invalid)
	}
	switch {
	case form == govalue.Pointer && v.IsNil(), form == govalue.Optional && !v.Field(1).Bool():
		return Lit(nil), nil
	case form == govalue.Pointer:
		return p.constant(v.Elem().Interface(), beside, depth)
	case form == govalue.Optional:
		return p.constant(v.Field(0).Interface(), beside, depth)
	case t.IsNull(v), t.Kind() == reflect.Slice && v.IsNil() && (form == govalue.Text || t.Elem() == byteType):
		return Lit(nil), nil
	}
	if e, err := ownSQLType(v, beside); e != nil || err != nil {
		return e, err
	}
	switch form {
	case govalue.Time:
		return p.instant(govalue.TimeOf(v))
	case govalue.Text:
		text, err := govalue.TextOf(v, beside.Kind)
		return textConstant(string(text), beside), err
	case govalue.Driver:
		held, err := govalue.DriverValue(v)
		if err != nil {
			return nil, err
		}
		if text, ok := held.(string); ok {
			return textConstant(text, beside), nil
		}
		return p.constant(held, beside, depth)
	}
	return p.byKind(v, beside, depth)
}

// ownSQLType converts intervals and exact numbers, which SQL has types for. It returns nil for all other values, and
// beside a type in which a field stores them in another way.
func ownSQLType(v reflect.Value, beside schema.Type) (Expr, error) {
	var exact *big.Rat
	switch arg := v.Addr().Interface().(type) {
	case *time.Duration:
		if numeric(beside.Kind) {
			return nil, nil
		}
		interval, err := intervalValue([]intervalPart{{value: fmt.Sprint(arg.Microseconds()), unit: "MICROSECOND"}})
		return Lit(interval), err
	case *json.Number:
		if beside.Kind == schema.String || beside.Kind == schema.Binary {
			return nil, nil
		}
		return exactNumber(string(*arg), beside)
	case *big.Int:
		exact = new(big.Rat).SetInt(arg)
	case *big.Rat:
		exact = arg
	case interface{ Rat() *big.Rat }:
		exact = arg.Rat()
	default:
		return nil, nil
	}
	if beside.Kind == schema.String && govalue.Of(v.Type()).In(schema.String) != govalue.None {
		return nil, nil
	}
	if exact == nil {
		return Lit(nil), nil
	}
	if exact.Num().BitLen() <= 256 && exact.Denom().BitLen() <= 256 {
		if digits, ok := exact.FloatPrec(); ok {
			return exactNumber(exact.FloatString(digits), beside)
		}
	}
	return nil, errors.New("the number is not a decimal of at most 38 digits")
}

// exactNumber returns the constant for the digits of a number.
func exactNumber(text string, beside schema.Type) (Expr, error) {
	number, ok := decimalLiteral(text)
	if !ok {
		return nil, fmt.Errorf("%.50q is not a decimal of at most 38 digits", text)
	}
	if beside.Kind == schema.Float {
		return textConstant(text, beside), nil
	}
	return Lit(number), nil
}

// textConstant returns the constant for a text that a column reads as its own type. SQL would compare a string with a
// decimal or a float as two doubles. Then neighboring decimals would be equal, and the float 0.1 would not be "0.1".
func textConstant(text string, beside schema.Type) Expr {
	if beside.Kind == schema.Binary {
		return Lit(binaryOf(text))
	}
	if beside.Kind == schema.Float {
		if v, err := strconv.ParseFloat(text, 32); err == nil {
			return Lit(float32(v))
		}
	}
	if stored, ok := storedNumber(text, beside); ok {
		return Lit(stored)
	}
	return Lit(text)
}

// storedNumber returns a number as a column of decimals or integers stores it, if the column can hold it exactly.
func storedNumber(text string, column schema.Type) (Value, bool) {
	if column.Kind != schema.Decimal && !integral(column.Kind) {
		return Value{}, false
	}
	number, ok := decimalLiteral(text)
	if !ok {
		return Value{}, false
	}
	stored, err := CastValue(number, column, &Env{})
	if err != nil || stored.Null {
		return Value{}, false
	}
	back, err := CastValue(stored, number.Type, &Env{})
	return stored, err == nil && !back.Null && back.Compare(number) == 0
}

func (p *parameters) instant(at time.Time) (Expr, error) {
	if seconds := at.Unix(); seconds >= math.MaxInt64/1_000_000-secondsInDay ||
		seconds <= math.MinInt64/1_000_000+secondsInDay {
		return nil, fmt.Errorf("the year %d is out of the range of timestamps", at.Year())
	}
	l := Lit(at).(*Literal)
	if p.times == nil {
		p.times = map[*Literal]time.Time{}
	}
	p.times[l] = at
	return l, nil
}

// byKind converts an addressable value by its underlying type.
func (p *parameters) byKind(v reflect.Value, beside schema.Type, depth int) (Expr, error) {
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return Lit(v.Bool()), nil
	case kind == reflect.String && beside.Kind == schema.Decimal:
		return textConstant(v.String(), beside), nil
	case kind == reflect.String:
		return Lit(v.String()), nil
	case v.CanFloat():
		return floatConstant(v.Float(), v.Type().Bits(), beside), nil
	case v.CanInt():
		return Lit(v.Int()), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return Lit(int64(v.Uint())), nil
	case v.CanUint():
		return exactNumber(strconv.FormatUint(v.Uint(), 10), beside)
	case kind != reflect.Slice && kind != reflect.Array:
		return nil, fmt.Errorf("a %s has no SQL type: pass a number, a string, a []byte, a time.Time or a slice",
			v.Type())
	case v.Type().Elem() == byteType && beside.Kind == schema.String && utf8.Valid(v.Bytes()):
		return Lit(string(v.Bytes())), nil
	case v.Type().Elem() == byteType, govalue.Of(v.Type()).IsBytes() && beside.Kind == schema.Binary:
		return Lit(v.Bytes()), nil
	}
	var element schema.Type
	if beside.Kind == schema.Array {
		element = beside.Nested.Elem
	}
	list := &Call{Name: "array", Args: make([]Expr, v.Len())}
	for i := range list.Args {
		var err error
		if list.Args[i], err = p.constant(v.Index(i).Interface(), element, depth); err != nil {
			return nil, fmt.Errorf("element %d: %w", i, err)
		}
	}
	return list, nil
}

func floatConstant(v float64, bits int, beside schema.Type) Expr {
	if stored, ok := storedNumber(string(govalue.AppendFloatDigits(nil, v, bits)), beside); ok {
		return Lit(stored)
	}
	if bits == 32 {
		return Lit(float32(v))
	}
	return Lit(v)
}
