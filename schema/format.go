package schema

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goccy/go-json"
)

// typeNames are the names of types in schema strings, where they differ from the names in SQL.
var typeNames = map[Kind]string{Byte: "byte", Short: "short", Integer: "integer", Long: "long"}

// Format returns the schema string of a table with the given fields, as metaData actions contain it. [Parse] reads it.
// A type that this version doesn't know is an error, because its schema string can't be written again without loss.
func Format(fields []*Field) (string, error) {
	text, err := appendStruct(nil, fields)
	return string(text), err
}

func appendStruct(dst []byte, fields []*Field) (_ []byte, err error) {
	dst = append(dst, `{"type":"struct","fields":[`...)
	for i, f := range fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendJSON(append(dst, `{"name":`...), f.Name)
		if dst, err = appendType(append(dst, `,"type":`...), f.Type); err != nil {
			return nil, &ParseError{Field: f.Name, Message: "can't be written", Err: err}
		}
		dst = fmt.Appendf(dst, `,"nullable":%t,"metadata":`, f.Nullable)
		dst = append(appendJSON(dst, f.metadata()), '}')
	}
	return append(dst, "]}"...), nil
}

// metadata returns the metadata of the field's schema string, including what a caller only set in other members.
func (f *Field) metadata() map[string]any {
	values := map[string]any{}
	if f.Char > 0 {
		values[charVarcharKey] = fmt.Sprintf("char(%d)", f.Char)
	}
	if f.Varchar > 0 {
		values[charVarcharKey] = fmt.Sprintf("varchar(%d)", f.Varchar)
	}
	if f.Type.Kind.Container() && f.Type.hasLengths() {
		values[charVarcharKey] = spell(f.Type, f.MaxLength(), f.Char > 0)
	}
	maps.Copy(values, f.Metadata)
	return values
}

// hasLengths reports whether a type has char(n) or varchar(n) inside.
func (t Type) hasLengths() bool {
	if !t.Kind.Container() {
		return false
	}
	n := t.Nested
	return n.KeyLength > 0 || n.ElemLength > 0 || n.Key.hasLengths() || n.Elem.hasLengths() ||
		slices.ContainsFunc(n.Fields, func(f *Field) bool { return f.Char > 0 || f.Varchar > 0 || f.Type.hasLengths() })
}

// spell returns a type in SQL, with the lengths of its strings. length is the limit of t itself, or 0.
func spell(t Type, length int, isChar bool) string {
	switch n := t.Nested; {
	case length > 0 && isChar:
		return fmt.Sprintf("char(%d)", length)
	case length > 0:
		return fmt.Sprintf("varchar(%d)", length)
	case t.Kind == Array:
		return "array<" + spell(n.Elem, n.ElemLength, n.elemIsChar) + ">"
	case t.Kind == Map:
		return "map<" + spell(n.Key, n.KeyLength, n.keyIsChar) + "," + spell(n.Elem, n.ElemLength, n.elemIsChar) + ">"
	case t.Kind == Struct:
		fields := make([]string, len(n.Fields))
		for i, f := range n.Fields {
			fields[i] = QuoteName(f.Name) + ":" + spell(f.Type, f.MaxLength(), f.Char > 0)
		}
		return "struct<" + strings.Join(fields, ",") + ">"
	case t.Kind == Unknown && n.SQLType.Kind != Invalid:
		return n.SQLType.String()
	}
	return t.String()
}

func appendType(dst []byte, t Type) (_ []byte, err error) {
	switch t.Kind {
	case Struct:
		return appendStruct(dst, t.Nested.Fields)
	case Array:
		if dst, err = appendType(append(dst, `{"type":"array","elementType":`...), t.Nested.Elem); err != nil {
			return nil, err
		}
		return fmt.Appendf(dst, `,"containsNull":%t}`, !t.Nested.ElemNotNull), nil
	case Map:
		if dst, err = appendType(append(dst, `{"type":"map","keyType":`...), t.Nested.Key); err != nil {
			return nil, err
		}
		if dst, err = appendType(append(dst, `,"valueType":`...), t.Nested.Elem); err != nil {
			return nil, err
		}
		return fmt.Appendf(dst, `,"valueContainsNull":%t}`, !t.Nested.ElemNotNull), nil
	case String: // the collation is in the metadata of the field
		return append(dst, `"string"`...), nil
	case Invalid, Unknown:
		if t.Nested != nil && t.Nested.source != nil {
			return appendJSON(dst, t.Nested.source), nil
		}
		return nil, fmt.Errorf("the type %s is not known to this version", t)
	}
	if name, ok := typeNames[t.Kind]; ok {
		return appendJSON(dst, name), nil
	}
	return appendJSON(dst, t.String()), nil
}

// appendJSON appends a value as JSON, without the escapes that only HTML needs.
func appendJSON(dst []byte, v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return append(dst, "null"...) // only values that no JSON parser returns
	}
	return append(dst, bytes.TrimSuffix(b.Bytes(), []byte("\n"))...)
}
