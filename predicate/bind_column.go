package predicate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// column resolves a name like Spark: it follows the path into structs as far as possible. The rest of the path are
// fields of a value that has no columns inside, such as a map.
func (b *binder) column(e *Column) (Expr, error) {
	if len(e.Name) == 0 {
		return nil, bindError("UNRESOLVED_COLUMN.WITHOUT_SUGGESTION", "a column has no name")
	}
	asWritten := e.Col == nil // a bound name is a path in the table, even if it begins like the alias or the parameter
	if p := b.parameter; asWritten && p != nil && strings.EqualFold(e.Name[0], b.parameterName) {
		return b.field(&Column{Name: p.Path, Col: p}, e.Name[1:])
	}
	if asWritten && hasAlias(e.Name, b.env.Alias, b.table) {
		e = &Column{Name: e.Name[1:]}
	}
	c, err := b.table.Lookup(e.Name...)
	var lookup *schema.LookupError
	switch {
	case err == nil:
		return padded(&Column{Name: c.Path, Col: c}), nil
	case !errors.As(err, &lookup):
		return nil, &BindError{Class: "INTERNAL_ERROR", Message: err.Error()}
	}
	first := strings.ToLower(e.Name[0])
	switch parent := lookup.Parent; {
	case len(lookup.Matches) > 0 && parent == nil:
		return nil, &BindError{Class: "AMBIGUOUS_REFERENCE", Message: err.Error()}
	case len(lookup.Matches) > 0:
		return nil, &BindError{Class: "AMBIGUOUS_REFERENCE_TO_FIELDS", Message: err.Error()}
	case parent == nil && first == "_metadata":
		return metadataColumn(e)
	case parent == nil && len(e.Name) == 1 && namelessCalls[first]:
		return b.bind(&Call{Name: first})
	case parent == nil && len(e.Name) > 1 && b.env.Joined && first != strings.ToLower(b.env.Alias):
		return &Opaque{
			SQL:    e.String(),
			Reason: fmt.Sprintf("%s is a column of another table, which bounds nothing in this one", e),
		}, nil
	case parent == nil:
		class := "UNRESOLVED_COLUMN.WITH_SUGGESTION"
		if len(lookup.Suggestions) == 0 {
			class = "UNRESOLVED_COLUMN.WITHOUT_SUGGESTION"
		}
		return nil, &BindError{Class: class, Message: err.Error()}
	case parent.Type.Kind == schema.Struct:
		return nil, &BindError{Class: "FIELD_NOT_FOUND", Message: err.Error()}
	default:
		return b.field(&Column{Name: parent.Path, Col: parent}, e.Name[lookup.At:])
	}
}

// metadataFields are the fields of _metadata in a Delta table. Only the fields of row tracking can be NULL.
var metadataFields = map[string]schema.Kind{
	"file_path": schema.String, "file_name": schema.String, "file_size": schema.Long, "file_block_start": schema.Long,
	"file_block_length":      schema.Long,
	"file_modification_time": schema.Timestamp,
	"row_id":                 schema.Long, "row_commit_version": schema.Long, "base_row_id": schema.Long,
	"default_row_commit_version": schema.Long,
}

// metadataColumn binds _metadata or one of its fields.
func metadataColumn(e *Column) (Expr, error) {
	o := &Opaque{SQL: e.String(), Reason: "metadata columns are known to the reader only"}
	if len(e.Name) > 1 {
		name := strings.ToLower(e.Name[1])
		kind, ok := metadataFields[name]
		if !ok {
			return nil, bindError("FIELD_NOT_FOUND", "_metadata has no field %s", quoteName(e.Name[1]))
		}
		o.Typ, o.present = schema.Type{Kind: kind}, strings.HasPrefix(name, "file_")
	}
	return o, nil
}

// namelessCalls are functions that can be called without parentheses, unless a column has the same name.
var namelessCalls = map[string]bool{
	"current_date": true, "current_timestamp": true, "current_time": true, "current_user": true, "user": true,
	"session_user": true, "current_path": true, "localtime": true,
}

// field binds fields of an expression that is not a struct column. That is valid for arrays of structs, maps and
// variants. Their contents have no statistics.
func (b *binder) field(x Expr, path []string) (Expr, error) {
	t, evaluated := x.Type(), true
	for _, name := range path {
		switch {
		case t.Kind == schema.Map:
			evaluated = evaluated && t.Nested.Key == stringType
			t = t.Nested.Elem
		case t.Kind == schema.Array && t.Nested.Elem.Kind == schema.Struct, t.Kind == schema.Struct:
			owner := t
			if t.Kind == schema.Array {
				owner = t.Nested.Elem
			}
			fields, i := owner.Nested.Fields, fieldIndex(owner, name)
			if i < 0 {
				return nil, bindError("FIELD_NOT_FOUND", "%s has no field %s", x, quoteName(name))
			}
			if t.Kind == schema.Struct {
				t = fields[i].Type
			} else {
				t = arrayType(fields[i].Type)
			}
		case t.Kind == schema.Array:
			return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE",
				"an element of %s is taken by number, not by %s", x, quoteName(name))
		case t.Kind == schema.Void:
			return &Literal{Value: NullOf(t)}, nil
		case t.Kind == schema.Invalid || t.Kind == schema.Unknown || t.Kind == schema.Variant:
			t, evaluated = schema.Type{}, false
		default:
			return nil, bindError("INVALID_EXTRACT_BASE_FIELD_TYPE", "%s is a %s and has no fields", x, t)
		}
		x = &Call{Name: fieldName, Args: []Expr{x, &Literal{Value: StringOf(name)}}, Fn: fieldFunction, Typ: t}
	}
	if evaluated {
		return x, nil
	}
	return opaque(x, "fields of variants and of values of other types are not evaluated", t), nil
}

// strict appends the columns that make one of the expressions NULL if they are NULL.
func strict(dst []*schema.Column, list ...Expr) []*schema.Column {
	for _, e := range list {
		switch e := e.(type) {
		case *Column:
			if !slices.Contains(dst, e.Col) {
				dst = append(dst, e.Col)
			}
		case *Opaque:
			dst = append(dst, e.Strict...)
		case *Call:
			if e.Fn != nil && e.Fn.NullIn {
				dst = strict(dst, e.Args...)
			}
		case *Cast, *Arith, *Like, *Not:
			dst = strict(dst, e.Children()...)
		}
	}
	return dst
}

// mentioned lists the columns that the expressions use, without duplicates, in order of appearance.
func mentioned(list ...Expr) []*schema.Column {
	var columns []*schema.Column
	add := func(c *schema.Column) {
		if !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	var visit func(Expr)
	visit = func(e Expr) {
		switch e := e.(type) {
		case *Column:
			add(e.Col)
		case *Opaque:
			for _, c := range e.Columns {
				add(c)
			}
		default:
			for _, c := range e.Children() {
				visit(c)
			}
		}
	}
	for _, e := range list {
		visit(e)
	}
	return columns
}

// opaque binds the known arguments of an opaque expression, to find the columns that they use.
func (b *binder) opaque(e *Opaque) (Expr, error) {
	if e.around != nil {
		meanings, err := b.meanings(e.args[0], *e.around)
		return e.around.join(meanings), err
	}
	if e.lambda != nil && e.lambda.function != "" {
		if call, err := b.lambda(e.lambda); call != nil || err != nil {
			return call, err
		}
		if err := b.repeat(e.args...); err != nil { // they are bound again below
			return nil, err
		}
	}
	args, err := b.bindAll(e.args)
	if err != nil {
		return nil, err
	}
	out := *e
	out.lambda = nil
	out.Columns, out.args = append(slices.Clone(e.Columns), mentioned(args...)...), nil
	return &out, nil
}

// member binds one field of x. A field of a struct column is a column.
func (b *binder) member(x Expr, name string) (Expr, error) {
	if c, ok := x.(*Column); ok && c.Type().Kind == schema.Struct && c.Col != b.parameter {
		return b.column(&Column{Name: append(slices.Clone(c.Name), name), Col: c.Col})
	}
	return b.field(x, []string{name})
}
