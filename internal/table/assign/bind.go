package assign

import (
	"errors"
	"fmt"
	"slices"
	"strings"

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

// IsComputed reports whether the table computes a column for the rows that lack it, whatever their writer knows.
func IsComputed(f *schema.Field) bool {
	return f.Metadata[generationKey] != nil || f.Metadata[identityKey] != nil
}

// A target is a column or a field that gets new values. It has either a value, or fields that are targets.
type target struct {
	column *schema.Column
	value  *Expression
	fields []*target
}

// A binder makes the targets of some assignments.
type binder struct {
	table   *schema.Table
	env     predicate.Env
	targets []*target

	setsComputed bool // the gate decides about the values of generated and identity columns
}

func refusal(class, format string, args ...any) error {
	return &predicate.BindError{Class: class, Message: fmt.Sprintf(format, args...)}
}

// BindList binds the assignments of a MERGE. They may give values to generated and identity columns, as * does if the
// source has these. The gate then checks the values.
func BindList(list []predicate.Assignment, table *schema.Table, env predicate.Env) (*List, error) {
	return (&binder{table: table, env: env, setsComputed: true}).addAll(list)
}

func (b *binder) addAll(list []predicate.Assignment) (*List, error) {
	for _, a := range list {
		if err := b.add(a); err != nil {
			return nil, fmt.Errorf("the new value of %s: %w", a.Column, err)
		}
	}
	return &List{b.targets}, nil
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
	if err := checkWritten(a.Value, b.table); err != nil {
		return err
	}
	e := a.Value
	if len(c.Path) == 1 && IsDefault(e, b.table) {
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
	case b.setsComputed:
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

// IsDefault reports whether a value is the word DEFAULT. As in Spark, a column of that name takes precedence.
func IsDefault(e predicate.Expr, table *schema.Table) bool {
	c, ok := e.(*predicate.Column)
	if !ok || len(c.Name) != 1 || !strings.EqualFold(c.Name[0], "default") {
		return false
	}
	_, err := table.Lookup(c.Name...)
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
func (b *binder) compile(e predicate.Expr, c *schema.Column) (*Expression, error) {
	bound, err := b.bind(e, c)
	if err != nil {
		return nil, err
	}
	if bound.Type().Kind == schema.Void && !predicate.MayRaise(bound) {
		return &Expression{}, nil
	}
	if _, isColumn := bound.(*predicate.Column); !isColumn || !bound.Type().Equal(c.Type) {
		to, err := castType(bound.Type(), c.Type)
		if err != nil {
			return nil, err
		}
		if bound, err = b.bind(&predicate.Cast{X: e, To: to}, c); err != nil {
			return nil, err
		}
	}
	v, err := Compile(bound, b.env)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(v.columns, hasCharInside); i >= 0 {
		return nil, fmt.Errorf("the char(n) values inside %s would lack the padding that Spark adds: "+
			"name the fields, or compute the value in a program", v.columns[i])
	}
	return v, nil
}

// bind binds the new value of a column.
func (b *binder) bind(e predicate.Expr, c *schema.Column) (predicate.Expr, error) {
	bound, err := bindExactly(e, b.table, b.env)
	if needs, ok := errors.AsType[*ZoneError](err); ok {
		needs.Column = c
	}
	return bound, err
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
