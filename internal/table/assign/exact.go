package assign

import (
	"fmt"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An expression that changes rows must have Spark's value for each row. Most others can be refused before any row.

// A ZoneError says that an expression depends on the time zone, and that the session has none.
type ZoneError struct {
	Column *schema.Column // that gets the value; nil for a condition
}

func (e *ZoneError) Error() string {
	return "it depends on the time zone: set Options.Zone of the table"
}

// BindExactly binds an expression, and refuses it unless it has one meaning, which this engine can compute exactly.
func BindExactly(e predicate.Expr, table *schema.Table, env predicate.Env) (predicate.Expr, error) {
	if err := checkWritten(e, table); err != nil {
		return nil, err
	}
	return bindExactly(e, table, env)
}

// checkWritten has the checks that need the expression as its user has written it.
func checkWritten(e predicate.Expr, table *schema.Table) error {
	if err := predicate.CheckTexts(e, table); err != nil {
		return err
	}
	return checkOneRow(e)
}

func bindExactly(e predicate.Expr, table *schema.Table, env predicate.Env) (predicate.Expr, error) {
	bound, err := predicate.BindValue(e, table, env)
	if err != nil {
		return nil, err
	}
	if env.Zone == nil && needsZone(e, table, env) {
		return nil, &ZoneError{}
	}
	return bound, checkExact(bound, false)
}

func needsZone(e predicate.Expr, table *schema.Table, env predicate.Env) bool {
	// Only conditions can be asked. This one takes a value of any type, and binding doesn't simplify it.
	size := &predicate.Call{Name: "size", Args: []predicate.Expr{
		&predicate.Call{Name: "array", Args: []predicate.Expr{e}},
	}}
	condition := &predicate.Predicate{Root: predicate.Eq(size, predicate.Lit(1)), Table: table, Env: env}
	return condition.NeedsZone()
}

// Package predicate rejects aggregates and window functions as it would in a WHERE clause, with these classes of Spark.
const (
	aggregateInFilter = "INVALID_WHERE_CONDITION"
	windowInFilter    = "_LEGACY_ERROR_TEMP_1034"
)

// checkOneRow refuses aggregates and other functions that don't turn one row into one value.
func checkOneRow(e predicate.Expr) error {
	if call, ok := e.(*predicate.Call); ok {
		if fn, known := predicate.Lookup(call.Name); known && fn.Rejected != "" {
			class := fn.Rejected
			if class == aggregateInFilter {
				class = "UNSUPPORTED_EXPR_FOR_OPERATOR"
			}
			return refusal(class, "a change computes one value from each row, so it can't use %s", call)
		}
	}
	for _, child := range e.Children() {
		if err := checkOneRow(child); err != nil {
			return err
		}
	}
	return nil
}

// checkExact returns an error about a part of a bound expression whose value may differ from Spark's. A result that is
// only compared may be inexact: the evaluator then refuses the rows in which the last digits matter.
func checkExact(e predicate.Expr, isCompared bool) error {
	const advice = "compute the value in a program, or leave that part out"
	comparesOperands := false
	switch e := e.(type) {
	case *predicate.Opaque:
		return fmt.Errorf("this engine can't evaluate %s (%s): %s", e.SQL, e.Reason, advice)
	case *predicate.Call:
		if e.Fn != nil && e.Fn.Inexact && !isCompared {
			return fmt.Errorf("engines differ in the last digits of %s: %s", predicate.Text(e), advice)
		}
	case *predicate.Cast:
		if from := e.X.Type(); from.Kind == schema.Interval && e.To.Kind >= schema.Byte && e.To.Kind <= schema.Decimal {
			return fmt.Errorf("this engine can't cast %s to %s: for the days between two dates, use datediff; "+
				"otherwise compute the value in a program", from, e.To)
		}
	case *predicate.Compare, *predicate.IsNull:
		comparesOperands = true
	}
	for _, child := range e.Children() {
		if err := checkExact(child, comparesOperands); err != nil {
			return err
		}
	}
	return nil
}
