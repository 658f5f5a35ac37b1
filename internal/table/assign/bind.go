package assign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// These are metadata keys of fields. Source: Delta protocol, "Generated Columns", "Default Columns", "Identity
// Columns".
const (
	generationKey = "delta.generationExpression"
	defaultKey    = "CURRENT_DEFAULT"
	identityKey   = "delta.identity.start"
)

// A ZoneError says that a new value depends on the time zone, and that the session has none.
type ZoneError struct{ Column *schema.Column }

func (e *ZoneError) Error() string {
	return "it depends on the time zone: set Options.Zone of the table"
}

// A target is a column or a field that gets new values. It has either a value, or fields that are targets.
type target struct {
	column *schema.Column
	value  *value
	fields []*target
}

// A value is the right side of an assignment, with its cast.
type value struct {
	expression *lanes.Expression // nil for NULL, which also fits the types that no expression can have
	columns    []*schema.Column  // that it reads
	built      arrow.DataType
}

// A binder makes the targets of some assignments.
type binder struct {
	table   *schema.Table
	env     predicate.Env
	targets []*target
}

func refusal(class, format string, args ...any) error {
	return &predicate.BindError{Class: class, Message: fmt.Sprintf(format, args...)}
}

func (b *binder) add(a predicate.Assignment) error {
	c, err := b.column(a.Column)
	if err != nil {
		return err
	}
	t, err := b.newTarget(c)
	if err != nil {
		return err
	}
	if err := predicate.CheckTexts(a.Value, b.table); err != nil {
		return err
	}
	if err := checkOneRow(a.Value); err != nil {
		return err
	}
	e := a.Value
	if len(c.Path) == 1 && b.isDefault(e) {
		if e, err = defaultOf(c.Field); err != nil {
			return err
		}
	}
	t.value, err = b.compile(e, c)
	return err
}

// column resolves the left side of an assignment, and refuses columns that an update can't set.
func (b *binder) column(name *predicate.Column) (*schema.Column, error) {
	c, err := b.table.Lookup(name.Name...)
	if err != nil {
		if _, unresolved := predicate.BindValue(name, b.table, b.env); unresolved != nil { // it has Spark's class
			return nil, unresolved
		}
		if lookup, ok := errors.AsType[*schema.LookupError](err); ok && lookup.Parent != nil {
			return nil, refusal("DELTA_UNSUPPORTED_NESTED_FIELD_IN_UPDATE",
				"only fields of structs can be set, and %s is a %s: set the whole of it",
				lookup.Parent, lookup.Parent.Type)
		}
		return nil, err
	}
	outermost, err := b.table.Lookup(c.Path[0])
	if err != nil {
		return nil, err
	}
	switch metadata := outermost.Field.Metadata; {
	case metadata[identityKey] != nil:
		return nil, refusal("DELTA_IDENTITY_COLUMNS_UPDATE_NOT_SUPPORTED", "an identity column can't be updated")
	case metadata[generationKey] != nil:
		// Spark accepts the value that the column gets anyway. The gate would also accept the old value, and ignore it.
		return nil, fmt.Errorf("the column is generated as %v, and follows its sources: leave it out",
			metadata[generationKey])
	}
	return c, nil
}

// newTarget adds the target for a column, below those for the structs around it.
func (b *binder) newTarget(c *schema.Column) (*target, error) {
	var t *target
	siblings := &b.targets
	for depth := range c.Path {
		outer, err := b.table.Lookup(c.Path[:depth+1]...)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(*siblings, func(t *target) bool { return t.column == outer })
		if i < 0 {
			t = &target{column: outer}
			*siblings = append(*siblings, t)
		} else if t = (*siblings)[i]; t.value != nil || outer == c {
			return nil, refusal("DELTA_CONFLICT_SET_COLUMN",
				"another assignment sets %s, or a field of it: keep only one", outer)
		}
		siblings = &t.fields
	}
	return t, nil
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
			return refusal(class, "an update computes one value from each row, so it can't use %s", call)
		}
	}
	for _, child := range e.Children() {
		if err := checkOneRow(child); err != nil {
			return err
		}
	}
	return nil
}

// isDefault reports whether a value is the word DEFAULT. As in Spark, a column of that name takes precedence.
func (b *binder) isDefault(e predicate.Expr) bool {
	c, ok := e.(*predicate.Column)
	if !ok || len(c.Name) != 1 || !strings.EqualFold(c.Name[0], "default") {
		return false
	}
	_, err := b.table.Lookup(c.Name...)
	return err != nil
}

func defaultOf(f *schema.Field) (predicate.Expr, error) {
	sql := f.Metadata[defaultKey]
	if sql == nil {
		return predicate.Lit(nil), nil
	}
	return predicate.Parse(fmt.Sprint(sql), predicate.ParseOptions{})
}

// compile binds the right side of an assignment, and casts it for its column.
func (b *binder) compile(e predicate.Expr, c *schema.Column) (*value, error) {
	bound, err := b.bind(e, c)
	if err != nil {
		return nil, err
	}
	if _, ok := bound.(*predicate.Literal); ok && bound.Type().Kind == schema.Void {
		return &value{}, nil
	}
	to, err := castType(bound.Type(), c.Type)
	if err != nil {
		return nil, err
	}
	if bound, err = b.bind(&predicate.Cast{X: e, To: to}, c); err != nil {
		return nil, err
	}
	field, err := datacolumn.ArrowField(datacolumn.StorageField(&schema.Field{Name: c.Field.Name, Type: to}))
	if err != nil {
		return nil, err
	}
	v := &value{expression: lanes.Compile(bound, &b.env), columns: predicate.ColumnsOf(bound), built: field.Type}
	if i := slices.IndexFunc(v.columns, hasCharInside); i >= 0 {
		return nil, fmt.Errorf("the char(n) values inside %s would lack the padding that Spark adds: "+
			"name the fields, or compute the value in a program", v.columns[i])
	}
	return v, nil
}

// bind binds the new value of a column, and refuses it unless it can be computed exactly.
func (b *binder) bind(e predicate.Expr, c *schema.Column) (predicate.Expr, error) {
	bound, err := predicate.BindValue(e, b.table, b.env)
	if err != nil {
		return nil, err
	}
	if b.env.Zone == nil && b.needsZone(e) {
		return nil, &ZoneError{Column: c}
	}
	return bound, checkExact(bound, false)
}

func (b *binder) needsZone(e predicate.Expr) bool {
	// Only conditions can be asked. This one takes a value of any type, and binding doesn't simplify it.
	size := &predicate.Call{Name: "size", Args: []predicate.Expr{
		&predicate.Call{Name: "array", Args: []predicate.Expr{e}},
	}}
	condition := &predicate.Predicate{Root: predicate.Eq(size, predicate.Lit(1)), Table: b.table, Env: b.env}
	return condition.NeedsZone()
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

var charType = lazy.Regexp(`\bchar\(`)

// hasCharInside reports whether a column is a struct, an array or a map with values of char(n) at any depth.
func hasCharInside(c *schema.Column) bool {
	if !c.Type.Kind.Container() {
		return false
	}
	// Only the text of a schema tells char(n) from varchar(n) in an array or a map.
	text, err := schema.Format([]*schema.Field{{Name: "c", Type: c.Type}})
	return err != nil || charType().MatchString(text)
}
