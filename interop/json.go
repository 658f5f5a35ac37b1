package interop

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// FromJSON converts a predicate in the JSON of Iceberg's REST catalog ("Expression" in its OpenAPI description):
//
//	{"type":"and","left":{"type":"lt","term":"id","value":50},"right":{"type":"in","term":"site","values":["a","b"]}}
//
// It also accepts the newer form, in which a comparison has left and right or child instead of term and value, and
// names and values may be objects:
//
//	{"type":"lt","left":{"type":"reference","name":"id"},"right":{"type":"literal","value":50,"data-type":"long"}}
//
// It supports the types true, false, and, or, not (child), is-null, not-null, lt, lt-eq, gt, gt-eq, eq, not-eq, in,
// not-in, starts-with and not-starts-with. A term is the name of a column, with dots before nested fields. Values have
// Iceberg's format: numbers, strings, dates as "2026-01-31", timestamps as "2026-01-31T12:00:00.000000", followed by
// "+00:00" if they have a zone, and decimals as "14.20". Transforms and other types become opaque. The error matches
// [ErrMalformed] or is about a column. The input may have up to 1 MiB.
func FromJSON(data []byte, t *schema.Table) (predicate.Expr, error) {
	malformed := func(err error) error { return &MalformedError{Format: "Iceberg JSON", Err: err} }
	if len(data) > maxInputBytes {
		return nil, malformed(fmt.Errorf("%d bytes, more than %d", len(data), maxInputBytes))
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var text json.RawMessage
	if err := decoder.Decode(&text); err != nil {
		return nil, malformed(err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, malformed(errors.New("more than one value"))
	}
	n, err := jsonNode(text, t, 0)
	if lookup, ok := errors.AsType[*lookupError](err); ok {
		return nil, lookup.err
	}
	if err != nil {
		return nil, malformed(err)
	}
	return n.mayHold(), nil
}

// A lookupError reports a column that the table doesn't have. The input itself is well-formed.
type lookupError struct{ err error }

func (e *lookupError) Error() string { return e.err.Error() }

var jsonOps = map[string]predicate.CompareOp{
	"lt": predicate.LT, "lt-eq": predicate.LE, "gt": predicate.GT, "gt-eq": predicate.GE, "eq": predicate.EQ,
	"not-eq": predicate.NE,
}

func jsonNode(text json.RawMessage, t *schema.Table, depth int) (*node, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested more than %d deep", maxDepth)
	}
	switch strings.TrimSpace(string(text)) { // an older format of true and false
	case "true":
		return &node{kind: always}, nil
	case "false":
		return &node{kind: never}, nil
	}
	var e jsonExpression
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, err
	}
	children := func(k kind, texts ...json.RawMessage) (*node, error) {
		n := &node{kind: k}
		for _, text := range texts {
			if len(text) == 0 {
				return nil, fmt.Errorf("%q lacks an argument", e.Type)
			}
			arg, err := jsonNode(text, t, depth+1)
			if err != nil {
				return nil, err
			}
			n.args = append(n.args, arg)
		}
		return n, nil
	}
	switch e.Type {
	case "":
		return nil, errors.New("an expression has no type")
	case "true":
		return &node{kind: always}, nil
	case "false":
		return &node{kind: never}, nil
	case "and":
		return children(and, e.Left, e.Right)
	case "or":
		return children(or, e.Left, e.Right)
	case "not":
		return children(not, e.Child)
	}
	return jsonPredicate(text, &e, t)
}

// A jsonExpression is an object in either form.
type jsonExpression struct {
	Type               string
	Left, Right, Child json.RawMessage
	Term, Value        json.RawMessage
	Values             json.RawMessage
}

// jsonPredicate converts an expression that compares a column.
func jsonPredicate(text json.RawMessage, e *jsonExpression, t *schema.Table) (*node, error) {
	op, isComparison := jsonOps[e.Type]
	name, value := "", e.Value
	switch {
	case len(e.Term) > 0:
		if json.Unmarshal(e.Term, &name) != nil {
			name = referenced(e.Term)
		}
	case len(e.Child) > 0:
		name = referenced(e.Child)
	case len(e.Left) > 0:
		name, value = referenced(e.Left), e.Right
		if other := referenced(e.Right); other != "" && isComparison {
			if name != "" {
				return opaque(string(text), "a comparison of two columns"), nil
			}
			name, value, op = other, e.Left, mirrored[op] // 5 < id
		}
	default:
		return nil, fmt.Errorf("%q has no term", e.Type)
	}
	if name == "" {
		return opaque(string(text), "a term that is not a column name"), nil
	}
	column, err := lookup(t, name)
	if err != nil {
		return nil, err
	}
	negated := func(n *node) *node { return &node{kind: not, args: []*node{n}} }
	switch {
	case isComparison, e.Type == "starts-with", e.Type == "not-starts-with":
		if len(value) == 0 {
			return nil, fmt.Errorf("%q has no value", e.Type)
		}
		v, ok := jsonLiteral(value, column.Type)
		switch {
		case !ok:
			return opaque(string(text), fmt.Sprintf("%.40s is not a value of type %s", value, column.Type)), nil
		case isComparison:
			return comparison(op, column, v), nil
		}
		n := prefixed(column, v)
		if e.Type == "not-starts-with" {
			n = negated(n)
		}
		return n, nil
	case e.Type == "is-null":
		return &node{kind: isNull, left: column}, nil
	case e.Type == "not-null":
		return negated(&node{kind: isNull, left: column}), nil
	case e.Type == "in", e.Type == "not-in":
		list, dataType, err := jsonLiterals(e.Values)
		if err != nil {
			return nil, fmt.Errorf("%q has no list of values: %w", e.Type, err)
		}
		var values []predicate.Value
		for _, text := range list {
			v, ok := jsonLiteral(text, column.Type)
			if !ok || !sameClass(dataType, column.Type) {
				return opaque(name+" IN (…)", fmt.Sprintf("%.40s is not a value of type %s", text, column.Type)), nil
			}
			values = append(values, v)
		}
		n := membership(column, values)
		if e.Type == "not-in" {
			n = negated(n)
		}
		return n, nil
	}
	return opaque(string(text), fmt.Sprintf("%.40q is not supported", e.Type)), nil
}

// referenced returns the name of the column that an object refers to. It returns "" for everything else, such as a
// value, the call of a function, or a reference by id.
func referenced(term json.RawMessage) string {
	var reference struct{ Type, Name, Term string }
	if json.Unmarshal(term, &reference) != nil || reference.Type != "reference" {
		return ""
	}
	return cmp.Or(reference.Name, reference.Term)
}

// jsonLiteral parses a value, or an object that has one with or without its type.
func jsonLiteral(text json.RawMessage, t schema.Type) (v predicate.Value, ok bool) {
	var literal struct {
		Type     string
		Value    json.RawMessage
		DataType json.RawMessage `json:"data-type"`
	}
	if json.Unmarshal(text, &literal) != nil || literal.Type == "" {
		return jsonValue(text, t)
	}
	if literal.Type != "literal" || len(literal.Value) == 0 || !sameClass(literal.DataType, t) {
		return v, false
	}
	return jsonValue(literal.Value, t)
}

// jsonLiterals returns the members of a list, or of an object that has one and its type.
func jsonLiterals(text json.RawMessage) (list []json.RawMessage, dataType json.RawMessage, err error) {
	if len(text) == 0 {
		return nil, nil, errors.New("it is missing")
	}
	var literals struct {
		Type     string
		Values   []json.RawMessage
		DataType json.RawMessage `json:"data-type"`
	}
	if json.Unmarshal(text, &literals) == nil && literals.Type == "literals" {
		return literals.Values, literals.DataType, nil
	}
	if err = json.Unmarshal(text, &list); err == nil && list == nil {
		err = errors.New("it is null")
	}
	return list, nil, err
}

// icebergKinds are the types of Iceberg that have the same values as a type of Delta.
var icebergKinds = map[string]schema.Kind{
	"boolean": schema.Boolean, "int": schema.Long, "long": schema.Long, "float": schema.Double, "double": schema.Double,
	"string": schema.String,
	"date":   schema.Date, "timestamp": schema.TimestampNTZ, "timestamptz": schema.Timestamp,
}

// sameClass reports whether values of an Iceberg type are compared with those of t without conversion. A missing type
// is that of the column.
func sameClass(dataType json.RawMessage, t schema.Type) bool {
	if len(dataType) == 0 {
		return true
	}
	var name string
	if json.Unmarshal(dataType, &name) != nil {
		return false
	}
	if strings.HasPrefix(name, "decimal(") {
		return t.Kind == schema.Decimal
	}
	kind, ok := icebergKinds[name]
	return ok && class(kind) == class(t.Kind)
}

func prefixed(c *schema.Column, v predicate.Value) *node {
	if n := comparison(predicate.EQ, c, v); n.kind != compare || v.Type.Kind != schema.String {
		return opaque(c.String()+" starts with …", "only strings have prefixes")
	}
	return &node{kind: startsWith, left: c, pattern: v.S}
}

// lookup finds a column by its full name, or by its path with dots between the fields.
func lookup(t *schema.Table, name string) (*schema.Column, error) {
	if c, err := t.Lookup(name); err == nil {
		return c, nil
	}
	c, err := t.Lookup(strings.Split(name, ".")...)
	if err != nil {
		return nil, &lookupError{err}
	}
	return c, nil
}

// jsonValue parses a value of type t. ok is false unless t can represent the value exactly.
func jsonValue(text json.RawMessage, t schema.Type) (v predicate.Value, ok bool) {
	if k := class(t.Kind); k == class(schema.Long) || k == class(schema.Double) {
		number := string(text)
		if k == class(schema.Long) {
			i, err := strconv.ParseInt(number, 10, 64)
			if err != nil { // some programs write all numbers with a decimal point, such as 1500.0
				const exact = 1 << 53
				var f float64
				if f, err = strconv.ParseFloat(number, 64); err == nil && (f != math.Trunc(f) || math.Abs(f) >= exact) {
					err = strconv.ErrRange
				}
				i = int64(f)
			}
			return predicate.IntOf(schema.Long, i), err == nil
		}
		f, err := strconv.ParseFloat(number, 64)
		return predicate.FloatOf(schema.Double, f), err == nil && !math.IsInf(f, 0)
	}
	if t.Kind == schema.Boolean {
		var b *bool
		if json.Unmarshal(text, &b) != nil || b == nil {
			return v, false
		}
		return predicate.BoolOf(*b), true
	}
	var s *string
	if json.Unmarshal(text, &s) != nil || s == nil {
		return v, false
	}
	at := func(layout string) (time.Time, bool) {
		at, err := time.Parse(layout, *s)
		return at, err == nil && at.Nanosecond()%1000 == 0
	}
	switch t.Kind {
	case schema.String:
		return predicate.StringOf(*s), true
	case schema.Date:
		day, ok := at(time.DateOnly)
		return predicate.IntOf(schema.Date, day.Unix()/(24*60*60)), ok
	case schema.Timestamp:
		when, ok := at("2006-01-02T15:04:05Z07:00")
		return predicate.IntOf(schema.Timestamp, when.UnixMicro()), ok
	case schema.TimestampNTZ:
		when, ok := at("2006-01-02T15:04:05")
		return predicate.IntOf(schema.TimestampNTZ, when.UnixMicro()), ok
	case schema.Decimal:
		return decimalValue(*s, t)
	}
	return v, false
}

// decimalValue parses digits with at most one decimal point. ok is false if the type would round the value.
func decimalValue(s string, t schema.Type) (v predicate.Value, ok bool) {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(s, "-"), ".")
	if len(s) > 80 || whole == "" || strings.Trim(whole+fraction, "0123456789") != "" || len(fraction) > int(t.Scale) {
		return v, false
	}
	v, err := predicate.CastValue(predicate.StringOf(s), t, &predicate.Env{})
	return v, err == nil && !v.Null
}
