package schema

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/goccy/go-json"
)

// MaxDepth limits how deeply types nest, in schema strings and in DDL.
const MaxDepth = 100

// defaultPrefixLength is how many characters of a string bound writers keep by default.
const defaultPrefixLength = 32

// These are metadata keys of fields and of the table. Sources: Delta protocol, "Column Mapping", "Type Widening" and
// "Column Metadata"; the keys of char, varchar and collations are Spark's.
const (
	physicalNameKey = "delta.columnMapping.physicalName"
	fieldIDKey      = "delta.columnMapping.id"
	typeChangesKey  = "delta.typeChanges"
	charVarcharKey  = "__CHAR_VARCHAR_TYPE_STRING"
	collationsKey   = "__COLLATIONS"
	mappingModeKey  = "delta.columnMapping.mode"
	prefixLengthKey = "delta.dataSkippingStringPrefixLength"
)

// ErrInvalid matches every error about an invalid schema.
var ErrInvalid = errors.New("invalid schema")

// A ParseError gives the place where a schema string or the DDL of a type is invalid. It matches [ErrInvalid].
type ParseError struct {
	Field   string // path of the field, with dots; empty for the schema as a whole or a single type
	Message string
	Err     error // the error of the JSON decoder, or nil
}

func (e *ParseError) Error() string {
	where := ""
	if e.Field != "" {
		where = "invalid type of field " + strconv.Quote(e.Field) + ": "
	}
	text := where + e.Message
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *ParseError) Unwrap() []error {
	if e.Err == nil {
		return []error{ErrInvalid}
	}
	return []error{ErrInvalid, e.Err}
}

// Parse reads the schema of a metaData action from its schemaString, partitionColumns and configuration. The table
// keeps the latter two, without copying them. An error is a [*ParseError].
func Parse(schemaString string, partitionColumns []string, configuration map[string]string) (*Table, error) {
	if strings.TrimSpace(schemaString) == "" {
		return nil, &ParseError{Message: "the table has no schema, because its metaData action has no schemaString; " +
			"read a version that has one, or let the table's writer set it"}
	}
	dec := json.NewDecoder(strings.NewReader(schemaString))
	dec.UseNumber()
	var root any
	if err := dec.Decode(&root); err != nil {
		return nil, &ParseError{Message: "the schemaString of the table's metaData action is not JSON", Err: err}
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, &ParseError{Message: "the schemaString of the table's metaData action has text after its JSON"}
	}
	p := parser{}
	switch mode := configuration[mappingModeKey]; strings.ToLower(mode) {
	case "", "none":
	case "name", "id":
		p.mapped = true
	default:
		return nil, &ParseError{
			Message: fmt.Sprintf("%s is %q, which is not none, name or id", mappingModeKey, mode),
		}
	}
	typ, err := p.typ(root, nil)
	if err != nil {
		return nil, err
	}
	if typ.Kind != Struct {
		return nil, &ParseError{Message: "the root of the schemaString is a " + typ.String() + ", not a struct"}
	}
	t := &Table{
		Fields:             typ.Nested.Fields,
		PartitionColumns:   partitionColumns,
		Configuration:      configuration,
		StringPrefixLength: prefixLength(configuration[prefixLengthKey]),
	}
	for _, name := range partitionColumns {
		if _, err := t.Lookup(name); err != nil {
			return nil, &ParseError{Field: name, Message: "partition column", Err: err}
		}
	}
	return t, nil
}

// MappingMode returns the mode of column mapping in lower case: "none", "name" or "id".
func (t *Table) MappingMode() string {
	return cmp.Or(strings.ToLower(t.Configuration[mappingModeKey]), "none")
}

// prefixLength is the shortest length, in characters, at which a string bound may be truncated. The setting may have
// been smaller when a statistic was written, so the result is at most the default. An invalid setting counts as the
// default.
func prefixLength(setting string) int {
	n, err := strconv.Atoi(strings.TrimSpace(setting))
	if err != nil || n < 0 {
		return defaultPrefixLength
	}
	return min(n, defaultPrefixLength)
}

type parser struct {
	mapped bool     // column mapping is on, so fields have physical names
	path   []string // of the current field
}

func (p *parser) fail(format string, args ...any) error {
	return &ParseError{Field: strings.Join(p.path, "."), Message: fmt.Sprintf(format, args...)}
}

// typ reads a type. The metadata of field f describes the type; f is nil at the root.
func (p *parser) typ(v any, f *Field) (Type, error) {
	if len(p.path) > MaxDepth {
		return Type{}, p.fail("types nest more than %d deep", MaxDepth)
	}
	switch v := v.(type) {
	case string:
		return primitive(v), nil
	case map[string]any:
		switch v["type"] {
		case "struct":
			return p.structure(v)
		case "array":
			elem, err := p.element(v, "elementType", "element", f)
			return Type{Kind: Array, Nested: &Nested{Elem: elem, ElemNotNull: v["containsNull"] == false}}, err
		case "map":
			key, err := p.element(v, "keyType", "key", f)
			if err != nil {
				return Type{}, err
			}
			elem, err := p.element(v, "valueType", "value", f)
			return Type{
				Kind: Map, Nested: &Nested{Key: key, Elem: elem, ElemNotNull: v["valueContainsNull"] == false},
			}, err
		}
		if v["type"] == "udt" && v["sqlType"] != nil {
			// Column mapping doesn't reach into a user-defined type.
			unmapped := parser{path: p.path}
			if stored, err := unmapped.element(v, "sqlType", "sqlType", f); err == nil {
				return Type{Kind: Unknown, Nested: &Nested{Name: "udt", SQLType: stored, source: v}}, nil
			}
		}
		// This is an unknown kind of type, such as a user-defined type, so the reader can't interpret its values.
		name, _ := v["type"].(string)
		return Type{Kind: Unknown, Nested: &Nested{Name: name}}, nil
	}
	return Type{}, p.fail("a type is a name or an object, not %s", jsonKind(v))
}

// element reads the type of an array's elements, a map's keys or its values.
func (p *parser) element(v map[string]any, key, name string, f *Field) (Type, error) {
	elem, ok := v[key]
	if !ok {
		return Type{}, p.fail("%s is missing", key)
	}
	p.path = append(p.path, name)
	defer func() { p.path = p.path[:len(p.path)-1] }()
	return p.typ(elem, f)
}

func (p *parser) structure(v map[string]any) (Type, error) {
	list, ok := v["fields"].([]any)
	if !ok {
		return Type{}, p.fail("a struct's fields are a list, not %s", jsonKind(v["fields"]))
	}
	fields := make([]*Field, len(list))
	for i, item := range list {
		f, err := p.field(item)
		if err != nil {
			return Type{}, err
		}
		fields[i] = f
	}
	return Type{Kind: Struct, Nested: &Nested{Fields: fields}}, nil
}

func (p *parser) field(v any) (*Field, error) {
	object, ok := v.(map[string]any)
	if !ok {
		return nil, p.fail("a field is an object, not %s", jsonKind(v))
	}
	name, ok := object["name"].(string)
	if !ok {
		return nil, p.fail("a field's name is a string, not %s", jsonKind(object["name"]))
	}
	p.path = append(p.path, name)
	defer func() { p.path = p.path[:len(p.path)-1] }()

	f := &Field{Name: name, PhysicalName: name, Nullable: true}
	if nullable, ok := object["nullable"].(bool); ok {
		f.Nullable = nullable
	}
	f.Metadata, _ = object["metadata"].(map[string]any)
	var err error
	if f.Type, err = p.typ(object["type"], f); err != nil {
		return nil, err
	}
	if p.mapped {
		// If column mapping is on, a field without a physical name violates the protocol. Guessing could read another
		// column.
		if f.PhysicalName, ok = f.Metadata[physicalNameKey].(string); !ok {
			return nil, p.fail("%s is missing though column mapping is on", physicalNameKey)
		}
		f.ID = metadataInt(f.Metadata[fieldIDKey])
	}
	if spelled, ok := f.Metadata[charVarcharKey].(string); ok {
		f.applySpelling(spelled)
	} else if spelled, ok := object["type"].(string); ok {
		f.applyCharVarchar(spelled)
	}
	f.applyCollations()
	f.TypeChanges = p.typeChanges(f.Metadata[typeChangesKey])
	return f, nil
}

// applySpelling sets the lengths of char and varchar types, given the type of f as it was declared in SQL. The spelling
// of a struct has the types of all its fields.
func (f *Field) applySpelling(spelled string) {
	f.applyCharVarchar(spelled)
	raw, err := ParseType(spelled)
	// The fields of a struct are compared as columns, which is wrong without the padding of char(n).
	if understood := err == nil && f.Type.takeLengths(raw); !understood && f.Type.Kind == Struct {
		f.Type = Type{Kind: Unknown, Nested: &Nested{Name: spelled}}
	}
}

// applyCharVarchar sets Char or Varchar if a string field is declared as char(n) or varchar(n).
func (f *Field) applyCharVarchar(spelled string) {
	name, args, _ := strings.Cut(strings.ToLower(strings.TrimSpace(spelled)), "(")
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(args, ")")))
	if err != nil || n < 1 || f.Type.Kind != String {
		return // char or varchar inside an array or a map: its values are not compared as a column
	}
	switch strings.TrimSpace(name) {
	case "char", "character":
		f.Char = n
	case "varchar":
		f.Varchar = n
	}
}

// takeLengths copies the lengths of char(n) and varchar(n) at any depth from raw to t. The type raw is t with these
// lengths. It returns false if the structures of the two types differ.
func (t Type) takeLengths(raw Type) bool {
	if t.Kind == Array || t.Kind == Map {
		if raw.Kind != t.Kind {
			return false
		}
		t.Nested.KeyLength, t.Nested.ElemLength = raw.Nested.KeyLength, raw.Nested.ElemLength
		t.Nested.keyIsChar, t.Nested.elemIsChar = raw.Nested.keyIsChar, raw.Nested.elemIsChar
		return t.Nested.Key.takeLengths(raw.Nested.Key) && t.Nested.Elem.takeLengths(raw.Nested.Elem)
	}
	if t.Kind != Struct {
		return true
	}
	if raw.Kind != Struct || len(raw.Nested.Fields) != len(t.Nested.Fields) {
		return false
	}
	for i, f := range t.Nested.Fields {
		like := raw.Nested.Fields[i]
		f.Char, f.Varchar = like.Char, like.Varchar
		if !f.Type.takeLengths(like.Type) {
			return false
		}
	}
	return true
}

// applyCollations sets the collations of the strings in f. The metadata of f lists them by path, such as {"c":
// "spark.UTF8_LCASE", "c.element": "icu.UNICODE"}.
func (f *Field) applyCollations() {
	collations, ok := f.Metadata[collationsKey].(map[string]any)
	if !ok {
		return
	}
	stray := ""
	for path, v := range collations {
		provided, _ := v.(string)
		if t := f.typeAt(path); t != nil && t.Kind == String {
			t.Collation = collationName(provided)
		} else {
			stray = max(stray, collationName(provided)) // the same in any order of the map
		}
	}
	// A writer may have renamed the field, but not the paths. Any of its strings may then have the collation.
	f.Type.assumeCollation(stray)
}

// typeAt returns the type of f, or of its elements, that a path such as "c.element" names. It returns nil if there is
// none.
func (f *Field) typeAt(path string) *Type {
	rest, ok := strings.CutPrefix(path, f.Name)
	if !ok {
		return nil
	}
	t := &f.Type
	for rest != "" {
		switch {
		case strings.HasPrefix(rest, ".element") && t.Kind == Array:
			rest, t = rest[len(".element"):], &t.Nested.Elem
		case strings.HasPrefix(rest, ".key") && t.Kind == Map:
			rest, t = rest[len(".key"):], &t.Nested.Key
		case strings.HasPrefix(rest, ".value") && t.Kind == Map:
			rest, t = rest[len(".value"):], &t.Nested.Elem
		default:
			return nil
		}
	}
	return t
}

// assumeCollation gives a collation to the strings in t that have none. Fields of structs have their own metadata.
func (t *Type) assumeCollation(name string) {
	switch t.Kind {
	case String:
		t.Collation = cmp.Or(t.Collation, name)
	case Array, Map:
		t.Nested.Key.assumeCollation(name)
		t.Nested.Elem.assumeCollation(name)
	}
}

// collationName drops the provider of "icu.UNICODE_CI" and the version of "icu.UNICODE_CI.75.1". It returns an empty
// name for the default collation. An unreadable collation gets a non-empty name, so that the column counts as collated.
func collationName(provided string) string {
	name := provided
	provider, rest, ok := strings.Cut(provided, ".")
	if ok && (strings.EqualFold(provider, "spark") || strings.EqualFold(provider, "icu")) {
		name, _, _ = strings.Cut(rest, ".")
	}
	switch name {
	case "UTF8_BINARY":
		return ""
	case "":
		return "UNKNOWN"
	}
	return name
}

// typeChanges reads the history of type widening. An unreadable entry becomes a change between unknown types. That
// makes the statistics of the column unusable, because they may have a type that this version does not know.
func (p *parser) typeChanges(v any) []TypeChange {
	if v == nil {
		return nil
	}
	list, ok := v.([]any)
	if !ok {
		return []TypeChange{{From: primitive(""), To: primitive(""), Version: -1}}
	}
	changes := make([]TypeChange, len(list))
	for i, item := range list {
		object, _ := item.(map[string]any)
		from, _ := object["fromType"].(string)
		to, _ := object["toType"].(string)
		path, _ := object["fieldPath"].(string)
		changes[i] = TypeChange{From: primitive(from), To: primitive(to), Path: path, Version: -1}
		if n, ok := object["tableVersion"].(json.Number); ok {
			if version, err := n.Int64(); err == nil {
				changes[i].Version = version
			}
		}
	}
	return changes
}

func metadataInt(v any) int {
	n, ok := v.(json.Number)
	if !ok {
		return 0
	}
	i, err := n.Int64()
	if err != nil || i < 0 || i > math.MaxInt32 {
		return 0
	}
	return int(i)
}

func jsonKind(v any) string {
	switch v.(type) {
	case nil:
		return "missing"
	case string:
		return "a string"
	case json.Number:
		return "a number"
	case bool:
		return "a boolean"
	case []any:
		return "a list"
	}
	return "an object"
}

// primitive parses the name of a type in a schema string, such as "long" or "decimal(10,2)".
func primitive(name string) Type {
	switch name {
	case "long":
		return Type{Kind: Long}
	case "integer":
		return Type{Kind: Integer}
	case "short":
		return Type{Kind: Short}
	case "byte":
		return Type{Kind: Byte}
	}
	if t, err := ParseType(name); err == nil && !strings.Contains(name, "<") {
		return t
	}
	// The name is newer than this version, or it is a type that only DDL spells this way.
	return Type{Kind: Unknown, Nested: &Nested{Name: name}}
}
