package predicate

import (
	"slices"
	"time"
	"unicode/utf8"
	"uuid"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// BothCoercions returns a filter that is TRUE wherever e is, and also where e would be if its values from
// [Statement.WithBatch] had been passed to [Statement.With]. e must not be bound.
//
// The two differ for a value of another type than its column. Spark casts both sides to a common type, so the float
// 19.99 is not the decimal 19.99. With converts the value to what the column would store. A conflict check doesn't know
// which of the two its caller did. If the types agree, the result is e.
func BothCoercions(e Expr, t *schema.Table, env Env) Expr {
	conjuncts := Conjuncts(e)
	widened := false
	for i, conjunct := range conjuncts { // one by one, so that partition conjuncts stay conjuncts
		c := coercer{table: t, env: &env}
		stored := c.expr(conjunct)
		if stored == conjunct {
			continue
		}
		widened = true
		conjuncts[i] = AnyOf(conjunct, stored)
		if c.usedZone { // Arrow returns a time in its column's zone or in UTC, depending on the call
			c.inUTC = true
			conjuncts[i] = AnyOf(conjunct, stored, c.expr(conjunct))
		}
	}
	if !widened {
		return e
	}
	return AllOf(conjuncts...)
}

// An origin marks the values of an Arrow column. It has what their SQL type doesn't show.
type origin struct {
	zone *time.Location // of timestamps; nil means UTC
	uuid bool
}

func (o origin) equal(other origin) bool {
	return o.uuid == other.uuid && o.zone.String() == other.zone.String()
}

// A coercer converts the values that have an origin, as [ParseWith] converts the Go values that they stand for.
type coercer struct {
	table    *schema.Table
	env      *Env
	inUTC    bool // ignore the zones of origins
	usedZone bool
}

// expr returns e with converted values, or e itself if none changes.
func (c *coercer) expr(e Expr) Expr {
	if batch, ok := e.(*Batch); ok {
		return c.batch(batch)
	}
	children := e.Children()
	beside := c.comparedType(e, children)
	converted := make([]Expr, len(children))
	for i, child := range children {
		converted[i] = c.expr(child)
		if l, ok := child.(*Literal); ok && !l.Value.Null {
			if convert := c.conversion(l.origin, l.Value.Type, beside); convert != nil {
				converted[i] = convert(l.Value)
			}
		}
	}
	unchanged := slices.Equal(converted, children)
	if or, ok := e.(*Or); ok && or.wider != nil { // it has values even if the arguments have none
		if wider := c.expr(or.wider); wider != or.wider || !unchanged {
			return &Or{Args: converted, wider: wider}
		}
	}
	if unchanged {
		return e
	}
	return WithChildren(e, converted)
}

func hasOrigin(e Expr) bool {
	l, ok := e.(*Literal)
	return ok && l.origin != nil
}

// comparedType returns the type with which e compares the values among its children, or the zero Type.
func (c *coercer) comparedType(e Expr, children []Expr) schema.Type {
	other := slices.IndexFunc(children, func(child Expr) bool { return !hasOrigin(child) })
	if other < 0 || !slices.ContainsFunc(children, hasOrigin) {
		return schema.Type{}
	}
	switch e := e.(type) {
	case *Compare, *In:
		return c.typeOf(children[other])
	case *Call:
		t := c.typeOf(children[other])
		if e.Name == "array_contains" && t.Kind == schema.Array {
			return t.Nested.Elem
		}
		if slices.Contains(comparingFunctions, e.Name) {
			return t
		}
	}
	return schema.Type{}
}

// typeOf returns the zero Type for an invalid expression. Binding the filter reports the error.
func (c *coercer) typeOf(e Expr) schema.Type {
	bound, err := (&binder{table: c.table, env: c.env}).bind(e)
	if err != nil {
		return schema.Type{}
	}
	return bound.Type()
}

// conversion returns the function that makes the literal for a value that is not NULL. It is nil if Spark's comparison
// has the same result.
func (c *coercer) conversion(o *origin, from, beside schema.Type) func(Value) Expr {
	switch {
	case o == nil:
	case from.Kind == schema.Timestamp && (beside.Kind == schema.Date || beside.Kind == schema.TimestampNTZ):
		zone := time.UTC
		if o.zone != nil && !c.inUTC {
			zone = o.zone
			c.usedZone = true
		}
		return func(v Value) Expr { return localConstant(time.UnixMicro(v.I).In(zone), beside.Kind) }
	case from.Kind == schema.TimestampNTZ && beside.Kind == schema.Timestamp:
		return func(v Value) Expr { return Lit(IntOf(schema.Timestamp, v.I)) }
	case from.Kind == schema.Float && exactNumeric(beside):
		return func(v Value) Expr { return floatConstant(v.F, 32, beside) }
	case from.Kind == schema.Double && exactNumeric(beside):
		return func(v Value) Expr { return floatConstant(v.F, 64, beside) }
	case from.Kind == schema.String && beside.Kind == schema.Decimal:
		return func(v Value) Expr { return textConstant(v.S, beside) }
	case from.Kind == schema.Decimal && beside.Kind == schema.Float:
		return func(v Value) Expr { return textConstant(digitsOf(v), beside) }
	case from.Kind == schema.Decimal && beside.Kind == schema.String: // With takes an unsigned integer as a long
		return func(v Value) Expr { return exactIn(longType, v) }
	case exactNumeric(from) && roundsColumn(from, beside):
		return func(v Value) Expr { return exactIn(beside, v) }
	case from.Kind == schema.Binary && beside.Kind == schema.String:
		return o.bytesAsText
	}
	return nil
}

func exactNumeric(t schema.Type) bool { return integral(t.Kind) || t.Kind == schema.Decimal }

// roundsColumn reports whether the common type of exact values and a decimal column lacks digits of the column.
func roundsColumn(values, column schema.Type) bool {
	return column.Kind == schema.Decimal && widerNumeric(values, column).Scale < column.Scale
}

// digitsOf returns an integer or a decimal as text.
func digitsOf(v Value) string {
	text, _ := CastValue(v, stringType, &Env{}) // never fails
	return text.S
}

// exactIn returns an exact number in a type that holds it: in t if possible, and otherwise in the smallest decimal.
func exactIn(t schema.Type, v Value) Expr {
	digits := digitsOf(v)
	if stored, ok := storedNumber(digits, t); ok {
		return Lit(stored)
	}
	if smallest, ok := decimalLiteral(digits); ok {
		return Lit(smallest)
	}
	return Lit(v)
}

func (o *origin) bytesAsText(v Value) Expr {
	if o.uuid {
		return Lit(uuid.UUID([]byte(v.S)).String())
	}
	if utf8.ValidString(v.S) {
		return Lit(v.S)
	}
	return Lit(v)
}

// batch is expr for a batch. A column may hold only some of the values exactly, so their types can differ afterwards.
// The result has a batch for each combination of types.
func (c *coercer) batch(e *Batch) Expr {
	conversions := make([]func(Value) Expr, len(e.terms))
	converts := false
	for i, t := range e.terms {
		conversions[i] = c.conversion(t.origin, t.typ, c.typeOf(e.operands[i]))
		converts = converts || conversions[i] != nil
	}
	if !converts {
		return e
	}
	var groups rowsByTypes
	values := make([]Value, len(e.terms))
	for row := range int32(e.rows()) {
		for i, t := range e.terms {
			switch code := t.values.Code(row); {
			case code == boxes.Null:
				values[i] = NullOf(t.typ)
			case conversions[i] == nil:
				values[i] = t.value(code)
			default:
				values[i] = conversions[i](t.value(code)).(*Literal).Value
			}
		}
		groups.add(values)
	}
	batches := make([]Expr, len(groups))
	for g, group := range groups {
		terms := make([]term, len(e.terms))
		for i, t := range e.terms {
			terms[i] = term{op: t.op, typ: group.types[i], values: group.columns[i].Column()}
		}
		batches[g] = newBatch(e.operands, terms)
	}
	return AnyOf(batches...)
}

// rowsByTypes groups rows by the types of their values.
type rowsByTypes []typedRows

type typedRows struct {
	types   []schema.Type
	columns []boxes.Builder
}

func (groups *rowsByTypes) add(row []Value) {
	hasType := func(v Value, t schema.Type) bool { return v.Type == t }
	at := slices.IndexFunc(*groups, func(g typedRows) bool { return slices.EqualFunc(row, g.types, hasType) })
	if at < 0 {
		g := typedRows{columns: make([]boxes.Builder, len(row))}
		for _, v := range row {
			g.types = append(g.types, v.Type)
		}
		at = len(*groups)
		*groups = append(*groups, g)
	}
	for i := range row {
		addValue(&(*groups)[at].columns[i], &row[i])
	}
}
