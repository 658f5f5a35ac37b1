package rows

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/rowfile"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// checkGuesses fails if a type by which text was read may change a stored value. Types that the user has given are not
// checked.
func (m *merging) checkGuesses(ctx context.Context) error {
	var source []*schema.Field
	for _, f := range m.source.Schema().Fields() {
		column := voidField(f.Name)
		if read, ok := fieldAt(m.columns.Fields(), []string{f.Name}); ok && f.Type.ID() != arrow.NULL {
			column.Type, _ = schema.TypeFromArrow(read.Type) // the library reports a type that SQL lacks
		}
		source = append(source, column)
	}
	j := m.join(source)
	if j == nil {
		return nil
	}
	if err := m.checkSpellings(ctx, j); err != nil {
		return err
	}
	return m.checkFractions(j)
}

// checkFractions fails if a decimal or an integer is computed from a fraction that was guessed to be a double. With
// doubles, 100 * 1.15 is less than 115.
func (m *merging) checkFractions(j *joinedStatement) error {
	exact := []schema.Kind{schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Decimal}
	known := m.sourceTypes(m.impliedTypes()).Fields()
	_, assignments := j.parts()
	for _, a := range assignments {
		target, err := j.table.Lookup(a.Column.Name...)
		if err != nil || !slices.Contains(exact, target.Type.Kind) {
			continue
		}
		bound, err := predicate.BindValue(a.Value, j.table, j.env)
		if err != nil || bound.Type().Kind != schema.Double {
			continue
		}
		for _, column := range predicate.ColumnsOf(bound) {
			path := j.sourcePath(column.Path)
			if len(path) == 0 || column.Type.Kind != schema.Double || !m.input.IsText(path[0]) {
				continue
			}
			if _, isKnown := fieldAt(known, path); !isKnown {
				return fmt.Errorf("the new value of %s is computed from %s, whose fractions would be rounded as "+
					"doubles: give its type with --schema, as decimal(18,6) or, to allow that, as double",
					a.Column, predicate.Col(path...))
			}
		}
	}
	return nil
}

// checkSpellings fails if the statement turns a value back into text, and gets another text than the input has. For
// example, concat(s.code, 'x') would make 1.1x of 1.10.
func (m *merging) checkSpellings(ctx context.Context, j *joinedStatement) error {
	for _, column := range j.usedAsText() {
		name := column.Path[1]
		if m.input.IsText(name) && !base.HasColumn(m.declared, name) {
			if err := m.checkSpelling(ctx, column); err != nil {
				return err
			}
		}
	}
	return nil
}

// usedAsText returns the source's columns and fields whose values may be converted to strings.
func (j *joinedStatement) usedAsText() (columns []*schema.Column) {
	var find func(e predicate.Expr, asText bool)
	find = func(e predicate.Expr, asText bool) {
		switch e := e.(type) {
		case *predicate.Column:
			isConverted := asText && e.Col != nil && e.Type().Kind != schema.String
			if isConverted && len(j.sourcePath(e.Col.Path)) > 0 && !slices.Contains(columns, e.Col) {
				columns = append(columns, e.Col)
			}
		case *predicate.Cast:
			find(e.X, asText || makesText(e.X.Type(), e.To))
		default:
			for _, operand := range e.Children() {
				find(operand, asText && mayReturn(e, operand) || hasLambda(e))
			}
		}
	}
	conditions, assignments := j.parts()
	for _, e := range conditions {
		if bound, err := predicate.BindValue(e, j.table, j.env); err == nil { // the library reports errors
			find(bound, false)
		}
	}
	for _, a := range assignments {
		if bound, err := predicate.BindValue(a.Value, j.table, j.env); err == nil {
			column, err := j.table.Lookup(a.Column.Name...)
			find(bound, err == nil && makesText(bound.Type(), column.Type))
		}
	}
	return columns
}

// makesText reports whether a cast may convert something to a string.
func makesText(from, to schema.Type) bool {
	isString := func(t schema.Type) bool { return t.Kind == schema.String }
	return from.String() != to.String() && base.HasType(to, isString)
}

// hasLambda reports whether a bound expression has a lambda. Its operands are then the array and the columns of the
// body, whose conversions are hidden.
func hasLambda(e predicate.Expr) bool {
	call, ok := e.(*predicate.Call)
	return ok && slices.Contains([]string{"exists", "forall", "filter", "transform"}, call.Name)
}

// mayReturn reports whether the result of a bound expression may be, or contain, the value of an operand.
func mayReturn(e, operand predicate.Expr) bool {
	switch e.(type) {
	case *predicate.Case, *predicate.Call, *predicate.Opaque:
		kind := operand.Type().Kind
		return kind == e.Type().Kind || kind.Container() || e.Type().Kind.Container()
	}
	return false
}

// checkSpelling reads a column of the joined table again, as text, and compares it with the source. It skips NULLs,
// because lines without values are rows only if all columns are strings.
func (m *merging) checkSpelling(ctx context.Context, column *schema.Column) error {
	path := column.Path[1:]
	fields := m.columns.Fields()
	position := m.columns.FieldIndices(path[0])[0]
	typed := fields[position]
	values := valuesAt(m.source, typed, path)
	if values == nil { // they come from a format with types
		return nil
	}
	fields[position] = asText(typed)
	m.input.begin("checked")
	defer m.input.bar.End()
	row := 0
	for batch, err := range m.input.Rows(ctx, arrow.NewSchema(fields, nil)) {
		if err != nil {
			return err
		}
		texts := valuesAt(batch, fields[position], path)
		if texts == nil { // this file has types
			texts = valuesAt(batch, typed, path)
		}
		for i := 0; texts != nil && i < texts.Len(); i++ {
			if texts.IsNull(i) {
				continue
			}
			for row < values.Len()-1 && values.IsNull(row) {
				row++
			}
			written, err := m.textAt(texts, i)
			if err != nil {
				return err
			}
			converted, err := m.textAt(values, row)
			if err != nil {
				return err
			}
			if written != converted {
				place := m.input.Place(m.input.Before() + int64(i))
				remedy := rowfile.SchemaFlag(declarations(fields[position])...)
				return fmt.Errorf("%s: the statement may use %s as text, but it is read as %s, "+
					"so %.60q would become %.60q: give its type, such as %s",
					place, predicate.Col(path...), column.Type, written, converted, remedy)
			}
			row++
		}
	}
	return nil
}

// valuesAt returns the values at a path, or nil unless the batch has the outermost column with the given type.
func valuesAt(batch arrow.RecordBatch, outer arrow.Field, path []string) arrow.Array {
	a := columnNamed(batch, outer.Name)
	if a == nil || !arrow.TypeEqual(a.DataType(), outer.Type) {
		return nil
	}
	return cell.Below(a, path[1:])
}

// textAt returns a value as SQL converts it to a string. It returns NULL for a value that the array lacks.
func (m *merging) textAt(a arrow.Array, i int) (string, error) {
	if i >= a.Len() || a.IsNull(i) {
		return "NULL", nil
	}
	t, err := schema.TypeFromArrow(a.DataType())
	if err != nil {
		return "", err
	}
	text, err := predicate.CastValue(cell.At(a, t, i), schema.Type{Kind: schema.String}, &m.env)
	return text.S, err
}

// asText returns a column with strings in place of the types that are parsed from text.
func asText(f arrow.Field) arrow.Field {
	switch t := f.Type.(type) {
	case *arrow.StructType:
		fields := t.Fields()
		for i := range fields {
			fields[i] = asText(fields[i])
		}
		f.Type = arrow.StructOf(fields...)
	case *arrow.MapType:
		f.Type = arrow.MapOfFields(asText(t.KeyField()), asText(t.ItemField()))
	case *arrow.ListType:
		f.Type = arrow.ListOfField(asText(t.ElemField()))
	case arrow.FixedWidthDataType:
		f.Type = arrow.BinaryTypes.String
	}
	return f
}

// declarations returns columns as --schema takes them.
func declarations(columns ...arrow.Field) (list []string) {
	for _, column := range columns {
		text := schema.QuoteName(column.Name) + " TYPE"
		if fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{column}, nil)); err == nil {
			text = schema.QuoteName(column.Name) + " " + fields[0].Type.String()
		}
		list = append(list, text)
	}
	return list
}
