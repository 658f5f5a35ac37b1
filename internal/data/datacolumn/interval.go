package datacolumn

import (
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// The partition value of an interval is its literal in SQL, such as INTERVAL '1-6' YEAR TO MONTH.

// IntervalText returns the partition value for the months or microseconds of an interval of type t.
//
// The units of a type don't limit its values: an "interval year" may hold 18 months. Such a value gets all units.
func IntervalText(t schema.Type, amount int64) string {
	text := predicate.Value{Type: t, I: amount}.SQL()
	if parsed, ok := parseInterval(t, text); ok && parsed == amount {
		return text
	}
	widest := "interval day to second"
	if Storage(t).Kind == schema.Integer {
		widest = "interval year to month"
	}
	t.Nested = &schema.Nested{Name: widest}
	return predicate.Value{Type: t, I: amount}.SQL()
}

// parseInterval returns the months or microseconds of a partition value.
func parseInterval(t schema.Type, text string) (amount int64, ok bool) {
	e, _ := predicate.Parse(text, predicate.ParseOptions{}) // nil after an error
	literal, ok := e.(*predicate.Literal)
	if !ok || literal.Type().Kind != schema.Interval || Storage(literal.Type()) != Storage(t) {
		return 0, false
	}
	return literal.Value.I, true
}

// intervalArray returns a partition value as an array of length 1, in the type that [Storage] gives.
func intervalArray(t schema.Type, text *string, mem memory.Allocator) (arrow.Array, error) {
	stored := arrow.PrimitiveTypes.Int64
	if Storage(t).Kind == schema.Integer {
		stored = arrow.PrimitiveTypes.Int32
	}
	if text == nil || *text == "" {
		return array.MakeArrayOfNull(mem, stored, 1), nil
	}
	amount, ok := parseInterval(t, *text)
	b := array.NewBuilder(mem, stored)
	defer b.Release()
	switch b := b.(type) {
	case *array.Int32Builder:
		ok = ok && amount >= math.MinInt32 && amount <= math.MaxInt32
		b.Append(int32(amount))
	case *array.Int64Builder:
		b.Append(amount)
	}
	if !ok {
		return nil, fmt.Errorf("the partition value %q is not an %s", *text, t)
	}
	return b.NewArray(), nil
}
