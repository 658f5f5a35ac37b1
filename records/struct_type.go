package records

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

// A shape is what a Go type is to this package.
type shape uint8

const (
	asScalar shape = iota // a boolean, a number, a string or bytes
	asTime
	asText     // a struct that only converts to and from text, such as a decimal of another package
	asWrapper  // a struct that stands for the result of its method Value
	asJSON     // a value of a variant
	asPointer  // nil is NULL
	asOptional // sql.Null and its like: a value, and whether it is valid
	asStruct
	asList
	asMap
)

// A goType describes a Go type together with the tag of its field.
type goType struct {
	reflect.Type
	tag
	shape     shape
	rules     *govalue.Type
	key, elem *goType // of maps; elem also of pointers, optional values and lists
	fields    []goField
}

// A tag has the options of a field. They apply to the values below its pointers, slices and maps.
type tag struct {
	declared schema.Type
	truncate bool
	unscaled bool
}

type goField struct {
	*goType
	name     string
	goName   string // empty if a tag gives the name
	index    []int  // for reflect; longer than 1 for fields of embedded structs
	optional bool   // an embedded pointer leads to the field
}

// matches reports whether the field belongs to a column: 2 by its name, 1 by its name in Go, 0 not at all.
func (f *goField) matches(column string) int {
	if strings.EqualFold(f.name, column) {
		return 2
	} else if f.goName != "" && strings.EqualFold(f.goName, column) {
		return 1
	}
	return 0
}

// isHiddenBy reports whether a field of an outer struct takes the place of f. UserID doesn't hide UserId, because the
// program may set both.
func (f *goField) isHiddenBy(other goField) bool {
	return len(other.index) < len(f.index) && strings.EqualFold(f.name, other.name) &&
		(f.goName == other.goName || f.goName == "" || other.goName == "")
}

// columnOf returns the position of a field's column, or -1. Names match in any letter case.
func columnOf[T any](f *goField, columns []T, name func(T) string) int {
	if i := slices.IndexFunc(columns, func(c T) bool { return f.matches(name(c)) == 2 }); i >= 0 {
		return i
	}
	return slices.IndexFunc(columns, func(c T) bool { return f.matches(name(c)) == 1 })
}

var (
	dateType    = reflect.TypeFor[arrow.Date32]()
	decimalType = reflect.TypeFor[decimal128.Num]()
	rawJSONType = reflect.TypeFor[json.RawMessage]()

	rowTypes sync.Map // *goType by reflect.Type
)

// rowType describes t, which is a struct or a pointer to one. The result describes the struct.
func rowType(t reflect.Type) (*goType, error) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if g, ok := rowTypes.Load(t); ok {
		return g.(*goType), nil
	}
	if t.Kind() != reflect.Struct {
		return nil, fmt.Errorf("a row must be a struct, not %s", t)
	}
	g := &goType{Type: t, rules: govalue.Of(t), shape: asStruct}
	if f := g.findFields([]reflect.Type{t}); f != nil && f.Column == "" {
		return nil, fmt.Errorf("%s", f.Reason)
	} else if f != nil {
		return nil, errorAt(f, -1)
	}
	rowTypes.Store(t, g)
	return g, nil
}

// describe describes a type that is inside the given ones.
func describe(t reflect.Type, options tag, inside []reflect.Type) (g *goType, f *rowbuild.Fault) {
	if slices.Contains(inside, t) {
		return nil, rowbuild.Faultf("%s contains itself, which no column can: tag the field as variant", t)
	}
	inside = append(inside, t)
	g = &goType{Type: t, tag: options, rules: govalue.Of(t)}
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		g.shape = asPointer
		g.elem, f = describe(t.Elem(), options, inside)
	case g.rules.IsOptional():
		g.shape = asOptional
		g.elem, f = describe(t.Field(0).Type, options, inside)
	case t == rawJSONType || kind == reflect.Interface && t.NumMethod() == 0 || options.declared.Kind == schema.Variant:
		g.shape = asJSON
	case g.rules.IsTime():
		g.shape = asTime
	case g.rules.IsScalar():
	case g.rules.Wraps:
		g.shape = asWrapper
		_ = g.findFields(inside) // a table may have a struct column for it; without fields, it fits none
	case g.rules.HasText || t == decimalType:
		g.shape = asText
	case kind == reflect.Struct:
		g.shape, f = asStruct, g.findFields(inside)
		if options != (tag{}) {
			f = rowbuild.Faultf("the options of the tag don't apply to a struct: tag its fields")
		}
	case kind == reflect.Slice || kind == reflect.Array:
		g.shape = asList
		g.elem, f = describe(t.Elem(), options, inside)
	case kind == reflect.Map:
		g.shape = asMap
		if g.key, f = describe(t.Key(), tag{}, inside); f == nil {
			g.elem, f = describe(t.Elem(), options, inside)
		}
	default:
		f = rowbuild.Faultf("Delta has no type for %s: tag the field with `delta:\"-\"` to leave it out", t)
	}
	switch isDecimal := options.declared.Kind == schema.Decimal; {
	case t == decimalType && !isDecimal:
		f = rowbuild.Faultf("%s has no scale: tag the field with a type such as decimal(12,2)", t)
	case f == nil && options.unscaled && g.elem == nil && t != decimalType && (!g.isSigned() || !isDecimal):
		f = rowbuild.Faultf("the option unscaled needs a signed integer, and a type such as decimal(12,2)")
	}
	return g, f
}

func (g *goType) isSigned() bool   { return g.Kind() >= reflect.Int && g.Kind() <= reflect.Int64 }
func (g *goType) isUnsigned() bool { return g.Kind() >= reflect.Uint && g.Kind() <= reflect.Uint64 }
func (g *goType) isFloat() bool    { return g.Kind() == reflect.Float32 || g.Kind() == reflect.Float64 }

// isNilable reports whether the type has nil, which stands for NULL.
func (g *goType) isNilable() bool {
	k := g.Kind()
	return k == reflect.Pointer || k == reflect.Slice || k == reflect.Map || k == reflect.Interface
}

// form returns the way in which the type's values become those of a column. Only a tag adds to the rules that
// parameters follow too: it gives a decimal128.Num its scale, and lets a string be read as another type.
func (g *goType) form(kind schema.Kind) govalue.Form {
	switch {
	case kind.Container():
	case g.Type == decimalType:
		return govalue.Text
	case g.Kind() == reflect.String && g.declared.Kind != schema.Invalid && !g.rules.HasText:
		return govalue.Underlying
	}
	return g.rules.In(kind)
}

// hasFields reports whether the type's fields can be those of a struct column.
func (g *goType) hasFields() bool { return len(g.fields) > 0 }

// isFlattened reports whether a struct that embeds the type has a column for each of the type's fields.
func (g *goType) isFlattened() bool {
	return g.shape == asStruct || g.shape == asWrapper && g.hasFields() && !g.rules.HasText
}

// canBeNull reports whether some values of the type are NULL.
func (g *goType) canBeNull() bool {
	return g.isNilable() || g.shape == asOptional || g.shape == asWrapper || g.shape == asScalar && g.rules.Nullable
}

// findFields finds the fields of a struct. As in Go, a field hides those of embedded structs that have its name.
func (g *goType) findFields(inside []reflect.Type) *rowbuild.Fault {
	all, f := fieldsIn(g.Type, goField{}, inside)
	if f != nil {
		return f
	}
	for _, field := range all {
		if slices.ContainsFunc(all, field.isHiddenBy) {
			continue
		}
		if slices.ContainsFunc(g.fields, func(f goField) bool { return strings.EqualFold(f.name, field.name) }) {
			return rowbuild.Faultf("two fields of %s have this name: rename one with a tag", g.Type).In(field.name)
		}
		g.fields = append(g.fields, field)
	}
	if len(g.fields) == 0 {
		return rowbuild.Faultf("%s has no exported fields", g.Type)
	}
	return nil
}

// fieldsIn returns the fields of a struct that is embedded at outer, and those of the structs that it embeds.
func fieldsIn(t reflect.Type, outer goField, inside []reflect.Type) (fields []goField, _ *rowbuild.Fault) {
	for sf := range t.Fields() {
		target := sf.Type
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		embeds := sf.Anonymous && target.Kind() == reflect.Struct
		if sf.Tag.Get("delta") == "-" || !sf.IsExported() && !embeds {
			continue
		}
		name, options, f := parseTag(sf.Tag)
		field := goField{name: name, index: slices.Concat(outer.index, sf.Index), optional: outer.optional}
		if name == "" {
			field.name, field.goName = govalue.ColumnName(sf.Name), sf.Name
		}
		if f == nil && options.declared.Kind == schema.Variant { // a variant may have the type that it is in
			field.goType, f = describe(sf.Type, options, nil)
		} else if f == nil {
			field.goType, f = describe(sf.Type, options, inside)
		}
		described := field.goType
		if described != nil && described.shape == asPointer {
			described, field.optional = described.elem, field.optional || embeds
		}
		flat := embeds && name == "" && described != nil && described.isFlattened()
		switch {
		case flat && len(described.fields) == 0 && f.Column == "": // such as a mutex
		case f != nil:
			return nil, f.In(field.name)
		case !sf.IsExported() && (!flat || sf.Type != target):
			return nil, rowbuild.Faultf("the embedded type %s can't be set: export it", target).In(field.name)
		case flat:
			embedded, _ := fieldsIn(target, field, inside) // describe has checked them
			fields = append(fields, embedded...)
		default:
			fields = append(fields, field)
		}
	}
	return fields, nil
}

// parseTag reads a tag such as `delta:"price,decimal(12,2),unscaled"`. Without a name, that of the json tag counts.
func parseTag(text reflect.StructTag) (name string, options tag, _ *rowbuild.Fault) {
	name, rest, _ := strings.Cut(text.Get("delta"), ",")
	if fromJSON, _, _ := strings.Cut(text.Get("json"), ","); fromJSON != "-" {
		name = cmp.Or(name, fromJSON)
	}
	var typ []string // the parts of a type that has a comma
	for option := range strings.SplitSeq(rest, ",") {
		switch option = strings.TrimSpace(option); option {
		case "truncate":
			options.truncate = true
		case "unscaled":
			options.unscaled = true
		case "":
		default:
			typ = append(typ, option)
		}
	}
	if typ == nil {
		return name, options, nil
	}
	spelled := strings.Join(typ, ",")
	t, err := schema.ParseType(spelled)
	if err != nil || t.Kind > schema.TimestampNTZ && t.Kind != schema.Variant ||
		strings.Contains(strings.ToLower(spelled), "char") {
		return name, options, rowbuild.Faultf("the tag has %q: use truncate, unscaled, or a type such as "+
			"int, decimal(12,2), date, timestamp_ntz or variant", spelled)
	}
	options.declared = t
	return name, options, nil
}

// deltaFields returns a Delta field for each field of a struct. It takes the name and the type of an existing field.
//
// Fields below a value that may be NULL are nullable, and so are elements: Spark refuses to write them otherwise.
func (g *goType) deltaFields(existing []*schema.Field, nullable bool) []*schema.Field {
	fields := make([]*schema.Field, len(g.fields))
	for i, f := range g.fields {
		field := schema.Field{Name: f.name, Nullable: nullable || f.optional || f.canBeNull()}
		if k := columnOf(&f, existing, func(f *schema.Field) string { return f.Name }); k >= 0 {
			field = *existing[k]
		}
		field.Type = f.deltaType(field.Type, field.Nullable)
		fields[i] = &field
	}
	return fields
}

// deltaType returns the type of a column for values of g. existing is the type in the table, or the zero Type.
func (g *goType) deltaType(existing schema.Type, nullable bool) schema.Type {
	var nested schema.Nested
	if existing.Nested != nil {
		nested = *existing.Nested
	}
	isNew := existing.Kind == schema.Invalid
	switch {
	case g.shape == asPointer || g.shape == asOptional:
		return g.elem.deltaType(existing, nullable)
	case g.shape == asStruct && isNew, g.hasFields() && existing.Kind == schema.Struct:
		nested.Fields = g.deltaFields(nested.Fields, nullable)
		return schema.Type{Kind: schema.Struct, Nested: &nested}
	case g.shape == asList && (isNew || existing.Kind == schema.Array):
		nested.Elem = g.elem.deltaType(nested.Elem, true)
		return schema.Type{Kind: schema.Array, Nested: &nested}
	case g.shape == asMap && (isNew || existing.Kind == schema.Map):
		nested.Key = g.key.deltaType(nested.Key, true)
		nested.Elem = g.elem.deltaType(nested.Elem, true)
		return schema.Type{Kind: schema.Map, Nested: &nested}
	case !isNew:
		return existing
	case g.declared.Kind != schema.Invalid:
		return g.declared
	case g.shape == asJSON:
		return schema.Type{Kind: schema.Variant}
	}
	return g.rules.NewColumn()
}

// usesJSON reports whether JSON stands for the type's values in a column of the given kind.
func (g *goType) usesJSON(kind schema.Kind) bool {
	return g.shape == asJSON || kind == schema.Variant && g.shape != asPointer && g.shape != asOptional
}

// holdsJSON reports whether the values of the type are JSON text already.
func (g *goType) holdsJSON() bool {
	return g.shape == asJSON && (g.Kind() == reflect.String || g.Kind() == reflect.Slice && g.rules.IsBytes())
}
