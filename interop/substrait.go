package interop

import (
	"errors"
	"fmt"
	"strings"

	"github.com/substrait-io/substrait-protobuf/go/substraitpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This package only uses the generated messages of substrait-protobuf, which depends on nothing but protobuf. The types
// and functions of substrait-go would add the YAML of all extensions, for the sake of a dozen supported functions.
//
// Substrait has no module of its own, because programs call FromSubstrait in this package: without it here, they would
// no longer compile, and a wrapper here would need the other module. It would also save little. Arrow depends on
// protobuf and gRPC anyway, and programs that don't import this package don't compile Substrait.

// FromSubstrait converts a predicate from a serialized Substrait ExtendedExpression with a single boolean expression,
// such as the result of PyArrow's Expression.to_substrait(schema). It finds columns by the names in the message's
// schema, ignoring case.
//
// It supports comparisons of a column with a literal or another column, and, or, not, is_null, is_not_null, between,
// starts_with, and lists of options. Types can be booleans, integers, floats, decimals, strings, dates and timestamps.
// Everything else becomes opaque. The error matches [ErrMalformed] or is about a column. The input may have up to
// 1 MiB.
func FromSubstrait(data []byte, t *schema.Table) (predicate.Expr, error) {
	n, err := substraitNode(data, t)
	var lookup *lookupError
	switch {
	case errors.As(err, &lookup):
		return nil, lookup.err
	case err != nil:
		return nil, &MalformedError{Format: "Substrait", Err: err}
	}
	return n.mayHold(), nil
}

func substraitNode(data []byte, t *schema.Table) (*node, error) {
	if len(data) > maxInputBytes {
		return nil, fmt.Errorf("%d bytes, more than %d", len(data), maxInputBytes)
	}
	var message substraitpb.ExtendedExpression
	if err := (proto.UnmarshalOptions{RecursionLimit: 4 * maxDepth}).Unmarshal(data, &message); err != nil {
		return nil, err
	}
	if n := len(message.GetReferredExpr()); n != 1 {
		return nil, fmt.Errorf("%d expressions, want one", n)
	}
	root := message.ReferredExpr[0].GetExpression()
	if root == nil {
		return nil, errors.New("no scalar expression")
	}
	calls, err := functions(&message)
	if err != nil {
		return nil, err
	}
	s := substrait{table: t, names: message.GetBaseSchema().GetNames(), functions: calls}
	s.fields(message.GetBaseSchema().GetStruct())
	if s.err != nil {
		return nil, s.err
	}
	if len(s.names) > 0 {
		return nil, fmt.Errorf("the schema has %d more names than fields", len(s.names))
	}
	n := s.node(root, 0)
	return n, s.err
}

// functions returns the names of the declared functions, by anchor. It marks functions that Substrait itself doesn't
// define, because another extension may call any function "equal". PyArrow still identifies extensions by URI. The
// current messages lack these fields, so they are found among the unknown fields.
func functions(m *substraitpb.ExtendedExpression) (map[uint32]string, error) {
	// Whether Substrait defines the extension; the key is "urn" or "uri" and the extension's anchor.
	own := map[string]bool{}
	for _, u := range m.GetExtensionUrns() {
		own[fmt.Sprint("urn", u.GetExtensionUrnAnchor())] = strings.HasPrefix(u.GetUrn(),
			"extension:io.substrait:functions_")
	}
	err := unknownFields(m, 1, func(field []byte) error { // SimpleExtensionURI: anchor = 1, uri = 2
		var anchor uint64
		var uri string
		err := eachField(field, func(f wireField) {
			switch f.number {
			case 1:
				anchor = f.varint
			case 2:
				uri = string(f.bytes)
			}
		})
		own[fmt.Sprint("uri", uint32(anchor))] = strings.HasPrefix(uri,
			"https://github.com/substrait-io/substrait/blob/main/extensions/functions_")
		return err
	})
	if err != nil {
		return nil, err
	}
	names := map[uint32]string{}
	for _, e := range m.GetExtensions() {
		f := e.GetExtensionFunction()
		if f == nil {
			continue
		}
		extension := fmt.Sprint("urn", f.GetExtensionUrnReference())
		if f.GetExtensionUrnReference() == 0 && len(m.GetExtensionUrns()) == 0 {
			var reference uint64 // extension_uri_reference = 1
			if err := eachField(f.ProtoReflect().GetUnknown(), func(field wireField) {
				if field.number == 1 {
					reference = field.varint
				}
			}); err != nil {
				return nil, err
			}
			extension = fmt.Sprint("uri", uint32(reference))
		}
		name, _, _ := strings.Cut(f.GetName(), ":") // drops the argument types of a signature such as lt:any_any
		if !own[extension] {
			name = "another extension's " + name
		}
		if _, twice := names[f.GetFunctionAnchor()]; twice {
			return nil, fmt.Errorf("function %d is declared twice", f.GetFunctionAnchor())
		}
		names[f.GetFunctionAnchor()] = name
	}
	return names, nil
}

// unknownFields calls fn with the bytes of each unknown field of m that has the given number.
func unknownFields(m proto.Message, number protowire.Number, fn func([]byte) error) (err error) {
	failed := eachField(m.ProtoReflect().GetUnknown(), func(f wireField) {
		if f.number == number && err == nil {
			err = fn(f.bytes)
		}
	})
	return errors.Join(failed, err)
}

// A wireField is a field of an encoded message. Its encoding says whether varint or bytes has the value.
type wireField struct {
	number   protowire.Number
	encoding protowire.Type
	varint   uint64
	bytes    []byte
}

// eachField calls fn for each field of an encoded message.
func eachField(b []byte, fn func(wireField)) error {
	for len(b) > 0 {
		n, t, size := protowire.ConsumeTag(b)
		if size < 0 {
			return protowire.ParseError(size)
		}
		b = b[size:]
		f := wireField{number: n, encoding: t}
		switch t {
		case protowire.VarintType:
			f.varint, size = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			f.bytes, size = protowire.ConsumeBytes(b)
		default:
			size = protowire.ConsumeFieldValue(n, t, b)
		}
		if size < 0 {
			return protowire.ParseError(size)
		}
		fn(f)
		b = b[size:]
	}
	return nil
}

type substrait struct {
	table *schema.Table
	// names of the schema not yet consumed, depth first: a struct's name precedes those of its fields.
	names     []string
	functions map[uint32]string
	columns   [][]string // paths of the top-level fields; references to nested fields are opaque
	err       error      // the first error: about the message, or a *lookupError
}

// fields assigns the schema's names to its top-level fields.
func (s *substrait) fields(root *substraitpb.Type_Struct) {
	for _, t := range root.GetTypes() {
		if len(s.names) == 0 {
			s.fail(errors.New("the schema has fewer names than fields"))
			return
		}
		s.columns = append(s.columns, s.names[:1])
		s.skip(t, 0)
	}
}

// skip consumes the names of a field and its nested fields.
func (s *substrait) skip(t *substraitpb.Type, depth int) {
	if len(s.names) > 0 && depth == 0 {
		s.names = s.names[1:]
	}
	if depth > maxDepth {
		return
	}
	for _, member := range t.GetStruct().GetTypes() {
		if len(s.names) > 0 {
			s.names = s.names[1:]
		}
		s.skip(member, depth+1)
	}
	if l := t.GetList(); l != nil {
		s.skip(l.GetType(), depth+1)
	}
	if m := t.GetMap(); m != nil {
		s.skip(m.GetKey(), depth+1)
		s.skip(m.GetValue(), depth+1)
	}
}

func (s *substrait) fail(err error) *node {
	if s.err == nil {
		s.err = err
	}
	return opaque("", "")
}

var substraitOps = map[string]predicate.CompareOp{
	"equal": predicate.EQ, "not_equal": predicate.NE, "lt": predicate.LT, "lte": predicate.LE, "gt": predicate.GT,
	"gte": predicate.GE,
}

// mirrored maps an operator to the one with exchanged operands.
var mirrored = map[predicate.CompareOp]predicate.CompareOp{
	predicate.EQ: predicate.EQ, predicate.NE: predicate.NE, predicate.LT: predicate.GT,
	predicate.GT: predicate.LT, predicate.LE: predicate.GE, predicate.GE: predicate.LE,
}

func (s *substrait) node(e *substraitpb.Expression, depth int) *node {
	if depth > maxDepth {
		return s.fail(fmt.Errorf("nested more than %d deep", maxDepth))
	}
	if f := e.GetScalarFunction(); f != nil {
		return s.function(f, depth)
	}
	if l := e.GetSingularOrList(); l != nil {
		return s.options(l)
	}
	if l := e.GetLiteral(); l != nil {
		if b, ok := l.GetLiteralType().(*substraitpb.Expression_Literal_Boolean); ok && b.Boolean {
			return &node{kind: always}
		} else if ok {
			return &node{kind: never}
		}
		return opaque("a literal", "a literal that is not a boolean")
	}
	if c := s.column(e); c != nil && c.Type.Kind == schema.Boolean {
		return comparison(predicate.EQ, c, predicate.BoolOf(true))
	}
	return opaque("an expression", "only functions, lists of options, columns and literals of Substrait are supported")
}

// function converts a function call. It is opaque if the name or the number of arguments is unsupported.
func (s *substrait) function(f *substraitpb.Expression_ScalarFunction, depth int) *node {
	name, ok := s.functions[f.GetFunctionReference()]
	if !ok {
		return s.fail(fmt.Errorf("function %d is not declared", f.GetFunctionReference()))
	}
	var args []*substraitpb.Expression
	for _, a := range f.GetArguments() {
		if a.GetValue() == nil {
			return opaque(name+"(…)", "an argument that is not an expression")
		}
		args = append(args, a.GetValue())
	}
	if n, ok := s.junction(name, args, depth); ok {
		return n
	}
	op, isComparison := substraitOps[name]
	switch {
	case isComparison && len(args) == 2:
		return s.comparison(op, args[0], args[1])
	case name == "between" && len(args) == 3:
		return &node{
			kind: and, args: []*node{
				s.comparison(predicate.GE, args[0], args[1]), s.comparison(predicate.LE, args[0], args[2]),
			},
		}
	case name == "is_null" && len(args) == 1, name == "is_not_null" && len(args) == 1:
		c := s.column(args[0])
		if c == nil {
			return opaque(name+"(…)", "its argument is not a column")
		}
		if n := (&node{kind: isNull, left: c}); name == "is_null" {
			return n
		} else {
			return &node{kind: not, args: []*node{n}}
		}
	case name == "starts_with" && len(args) == 2 && !insensitive(f):
		c := s.column(args[0])
		if v, ok := value(args[1].GetLiteral()); ok && c != nil {
			return prefixed(c, v)
		}
	}
	return opaque(name+"(…)", "the function "+name+" is not supported with these arguments")
}

func (s *substrait) junction(name string, args []*substraitpb.Expression, depth int) (*node, bool) {
	k, ok := map[string]kind{"and": and, "or": or, "not": not}[name]
	if !ok || len(args) == 0 || k == not && len(args) != 1 {
		return nil, false
	}
	n := &node{kind: k}
	for _, a := range args {
		n.args = append(n.args, s.node(a, depth+1))
	}
	return n, true
}

// insensitive reports whether an option may make a string function ignore case.
func insensitive(f *substraitpb.Expression_ScalarFunction) bool {
	for _, o := range f.GetOptions() {
		if len(o.GetPreference()) != 1 || o.GetPreference()[0] != "CASE_SENSITIVE" {
			return true
		}
	}
	return false
}

func (s *substrait) comparison(op predicate.CompareOp, l, r *substraitpb.Expression) *node {
	left, right := s.column(l), s.column(r)
	switch {
	case left != nil && right != nil:
		if reason := incomparable(left, right.Type); reason != "" || incomparable(right, left.Type) != "" {
			return opaque(fmt.Sprintf("%s %s %s", left, op, right), reason+incomparable(right, left.Type))
		}
		return &node{kind: compare, op: op, left: left, right: right}
	case left != nil:
		if v, ok := value(r.GetLiteral()); ok {
			return comparison(op, left, v)
		}
	case right != nil:
		if v, ok := value(l.GetLiteral()); ok {
			return comparison(mirrored[op], right, v)
		}
	}
	return opaque("a comparison", "the operands are not a column and a literal, or two columns")
}

// options converts a SingularOrList.
func (s *substrait) options(l *substraitpb.Expression_SingularOrList) *node {
	c := s.column(l.GetValue())
	if c == nil {
		return opaque("a list of options", "the tested value is not a column")
	}
	var values []predicate.Value
	for _, o := range l.GetOptions() {
		v, ok := value(o.GetLiteral())
		if !ok {
			return opaque(c.String()+" IN (…)", "an option that is not a literal")
		}
		values = append(values, v)
	}
	return membership(c, values)
}

// column returns the table's column that e refers to, or nil. A cast of an integer column to a wider integer counts as
// the column, because it doesn't change the number.
func (s *substrait) column(e *substraitpb.Expression) *schema.Column {
	if cast := e.GetCast(); cast != nil {
		c := s.column(cast.GetInput())
		if c == nil || class(c.Type.Kind) != class(schema.Long) {
			return nil
		}
		bits := map[bool]int{
			cast.GetType().GetI16() != nil: 2, cast.GetType().GetI32() != nil: 3, cast.GetType().GetI64() != nil: 4,
		}[true]
		have := map[schema.Kind]int{schema.Byte: 1, schema.Short: 2, schema.Integer: 3, schema.Long: 4}[c.Type.Kind]
		if bits < have {
			return nil
		}
		return c
	}
	f := e.GetSelection()
	field := f.GetDirectReference().GetStructField()
	if f.GetRootReference() == nil || field == nil || field.GetChild() != nil {
		return nil
	}
	i := int(field.GetField())
	if i < 0 || i >= len(s.columns) {
		s.fail(fmt.Errorf("field %d of a schema with %d fields", i, len(s.columns)))
		return nil
	}
	c, err := s.table.Lookup(s.columns[i]...)
	if err != nil {
		s.fail(&lookupError{err})
		return nil
	}
	return c
}
