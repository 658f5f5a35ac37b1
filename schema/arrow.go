package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/goccy/go-json"
)

// An ArrowError names a column whose Arrow type has no equal in Delta, and what to do about it. It matches
// [ErrInvalid].
type ArrowError struct {
	Column string // path with dots; "element", "key" and "value" are parts of lists and maps
	Type   arrow.DataType
	Reason string // includes the type to use, if there is one
}

func (e *ArrowError) Error() string {
	if e.Type == nil {
		return fmt.Sprintf("column %s: %s", e.Column, e.Reason)
	}
	return fmt.Sprintf("column %s: Delta has no type for Arrow's %s: %s", e.Column, e.Type, e.Reason)
}

func (e *ArrowError) Unwrap() error { return ErrInvalid }

// FromArrow converts the fields of an Arrow schema to those of a Delta schema. [Format] makes a schema string of them.
//
// Encodings such as dictionaries and large strings make no difference. A timestamp with any time zone becomes
// timestamp, one without becomes timestamp_ntz. The metadata of a field is kept as text, except for keys to which Delta
// gives another type. Timestamps of any unit get microseconds. An extension type counts as its storage type, unless it
// is a variant. An error is an [*ArrowError].
func FromArrow(s *arrow.Schema) ([]*Field, error) {
	return fromArrowFields(s.Fields(), nil)
}

// TypeFromArrow is like [FromArrow] for one type.
func TypeFromArrow(t arrow.DataType) (Type, error) {
	converted, err := fromArrowType(t, []string{"value"})
	if err != nil {
		return Type{}, err
	}
	return converted, nil
}

func fromArrowFields(from []arrow.Field, path []string) ([]*Field, error) {
	fields := make([]*Field, len(from))
	seen := make(map[string]string, len(from)) // names, by their folded forms
	for i, a := range from {
		path := append(path[:len(path):len(path)], a.Name)
		fail := func(format string, args ...any) ([]*Field, error) {
			return nil, &ArrowError{Column: strings.Join(path, "."), Reason: fmt.Sprintf(format, args...)}
		}
		if a.Name == "" {
			return fail("it has no name")
		}
		folded := fold(a.Name)
		if other, twice := seen[folded]; twice {
			return fail("%s has the same name in another letter case: rename one of them", other)
		}
		seen[folded] = a.Name
		t, err := fromArrowType(a.Type, path)
		if err != nil {
			return nil, err
		}
		if name, _ := a.Metadata.GetValue("ARROW:extension:name"); strings.HasSuffix(name, variantExtension) {
			t = Type{Kind: Variant} // an extension type that the program has not registered
		}
		f := &Field{
			Name: a.Name, PhysicalName: a.Name, Type: t, Nullable: a.Nullable, Metadata: fromArrowMetadata(a.Metadata),
		}
		if spelled, ok := f.Metadata[charVarcharKey].(string); ok {
			f.applySpelling(spelled)
		}
		f.applyCollations()
		if physical, ok := f.Metadata[physicalNameKey].(string); ok {
			f.PhysicalName, f.ID = physical, metadataInt(f.Metadata[fieldIDKey])
		}
		fields[i] = f
	}
	return fields, nil
}

// variantExtension ends the name of Arrow's extension type for variants, whose prefix has changed over time.
const variantExtension = "parquet.variant"

// isMarkedAsVariant reports whether a struct is a variant as Spark exports it, and as rows of a table have it.
func isMarkedAsVariant(t *arrow.StructType) bool {
	metadata, _ := t.FieldByName("metadata")
	mark, _ := metadata.Metadata.GetValue("variant")
	_, hasValue := t.FieldIdx("value")
	return mark == "true" && hasValue && t.NumFields() == 2
}

// atomicTypes are the Delta types of Arrow types without parameters.
var atomicTypes = map[arrow.Type]Kind{
	arrow.BOOL: Boolean, arrow.INT8: Byte, arrow.INT16: Short, arrow.INT32: Integer, arrow.INT64: Long,
	arrow.FLOAT32: Float, arrow.FLOAT64: Double, arrow.DATE32: Date,
	arrow.STRING: String, arrow.LARGE_STRING: String, arrow.STRING_VIEW: String,
	arrow.BINARY: Binary, arrow.LARGE_BINARY: Binary, arrow.BINARY_VIEW: Binary, arrow.FIXED_SIZE_BINARY: Binary,
}

// insteadOf names the type to use in place of one that Delta lacks.
var insteadOf = map[arrow.Type]string{
	arrow.NULL: "use the type that the values will have", arrow.UINT8: "use int16", arrow.UINT16: "use int32",
	arrow.UINT32: "use int64",
	arrow.UINT64: "use decimal128(20, 0), or int64 if the values fit", arrow.FLOAT16: "use float32",
	arrow.DATE64: "use date32",
	arrow.TIME32: "use int64 or string", arrow.TIME64: "use int64 or string", arrow.DURATION: "use int64",
	arrow.INTERVAL_MONTHS: "use int32", arrow.INTERVAL_DAY_TIME: "use int64",
	arrow.INTERVAL_MONTH_DAY_NANO: "use int64",
	arrow.SPARSE_UNION:            "use a struct with a nullable field for each type",
	arrow.DENSE_UNION:             "use a struct with a nullable field for each type",
}

func fromArrowType(a arrow.DataType, path []string) (Type, error) {
	fail := func(reason string) (Type, error) {
		return Type{}, &ArrowError{Column: strings.Join(path, "."), Type: a, Reason: reason}
	}
	if len(path) > MaxDepth {
		return fail(fmt.Sprintf("types nest more than %d deep", MaxDepth))
	}
	if kind, ok := atomicTypes[a.ID()]; ok {
		return Type{Kind: kind}, nil
	}
	switch a := a.(type) {
	case arrow.DecimalType:
		p, s := a.GetPrecision(), a.GetScale()
		switch {
		case p > 38:
			return fail("the precision is at most 38: use decimal128, or string")
		case p < 1 || s < 0 || s > p:
			return fail("the scale lies between 0 and the precision")
		}
		return Type{Kind: Decimal, Precision: uint8(p), Scale: uint8(s)}, nil
	case *arrow.TimestampType:
		if a.TimeZone == "" {
			return Type{Kind: TimestampNTZ}, nil
		}
		return Type{Kind: Timestamp}, nil
	case *arrow.DictionaryType:
		return fromArrowType(a.ValueType, path)
	case *arrow.RunEndEncodedType:
		return fromArrowType(a.Encoded(), path)
	case *arrow.StructType:
		if isMarkedAsVariant(a) {
			return Type{Kind: Variant}, nil
		}
		if a.NumFields() == 0 {
			return fail("a struct needs a field, because parquet files can't store it without one")
		}
		fields, err := fromArrowFields(a.Fields(), path)
		return Type{Kind: Struct, Nested: &Nested{Fields: fields}}, err
	case *arrow.MapType:
		key, err := fromArrowType(a.KeyType(), append(path[:len(path):len(path)], "key"))
		if err != nil {
			return Type{}, err
		}
		elem, err := fromArrowType(a.ItemType(), append(path[:len(path):len(path)], "value"))
		return Type{Kind: Map, Nested: &Nested{Key: key, Elem: elem, ElemNotNull: !a.ItemField().Nullable}}, err
	case *arrow.ListType, *arrow.LargeListType, *arrow.FixedSizeListType, *arrow.ListViewType, *arrow.LargeListViewType:
		item := a.(arrow.ListLikeType).ElemField()
		elem, err := fromArrowType(item.Type, append(path[:len(path):len(path)], "element"))
		return Type{Kind: Array, Nested: &Nested{Elem: elem, ElemNotNull: !item.Nullable}}, err
	case arrow.ExtensionType:
		if strings.HasSuffix(a.ExtensionName(), variantExtension) {
			return Type{Kind: Variant}, nil
		}
		return fromArrowType(a.StorageType(), path)
	}
	reason := insteadOf[a.ID()]
	if reason == "" {
		reason = "use another type"
	}
	return fail(reason)
}

// fieldIDMetadata is the key under which Arrow keeps the field id of a parquet column.
const fieldIDMetadata = "PARQUET:field_id"

// jsonMetadata are the metadata keys of fields whose values aren't strings. Sources: Delta protocol, "Column Mapping",
// "Identity Columns" and "Type Widening"; Spark's collations.
var jsonMetadata = []string{
	fieldIDKey, "delta.columnMapping.nested.ids", typeChangesKey, collationsKey,
	"delta.identity.start", "delta.identity.step", "delta.identity.highWaterMark", "delta.identity.allowExplicitInsert",
}

func fromArrowMetadata(m arrow.Metadata) map[string]any {
	if m.Len() == 0 {
		return nil
	}
	metadata := map[string]any{}
	for i, key := range m.Keys() {
		value := m.Values()[i]
		if key == fieldIDMetadata {
			continue
		}
		metadata[key] = value
		if slices.Contains(jsonMetadata, key) {
			dec := json.NewDecoder(strings.NewReader(value))
			dec.UseNumber()
			var v any
			if dec.Decode(&v) == nil {
				metadata[key] = v
			}
		}
	}
	return metadata
}

// ToArrow returns the Arrow schema of rows with the given fields, by their logical names. [FromArrow] converts it back.
// An error is an [*ArrowError].
func ToArrow(fields []*Field) (*arrow.Schema, error) {
	converted, err := toArrowFields(fields, nil)
	if err != nil {
		return nil, err
	}
	return arrow.NewSchema(converted, nil), nil
}

func toArrowFields(fields []*Field, path []string) ([]arrow.Field, error) {
	converted := make([]arrow.Field, len(fields))
	for i, f := range fields {
		t, err := toArrowType(f.Type, append(path[:len(path):len(path)], f.Name))
		if err != nil {
			return nil, err
		}
		converted[i] = arrow.Field{Name: f.Name, Type: t, Nullable: f.Nullable, Metadata: toArrowMetadata(f.metadata())}
	}
	return converted, nil
}

// arrowTypes are the Arrow types of Delta types without parameters.
var arrowTypes = map[Kind]arrow.DataType{
	Boolean: arrow.FixedWidthTypes.Boolean, Byte: arrow.PrimitiveTypes.Int8, Short: arrow.PrimitiveTypes.Int16,
	Integer: arrow.PrimitiveTypes.Int32, Long: arrow.PrimitiveTypes.Int64, Float: arrow.PrimitiveTypes.Float32,
	Double: arrow.PrimitiveTypes.Float64, String: arrow.BinaryTypes.String, Binary: arrow.BinaryTypes.Binary,
	Date: arrow.FixedWidthTypes.Date32, Timestamp: arrow.FixedWidthTypes.Timestamp_us,
	TimestampNTZ: &arrow.TimestampType{Unit: arrow.Microsecond},
}

func toArrowType(t Type, path []string) (arrow.DataType, error) {
	if a, ok := arrowTypes[t.Kind]; ok {
		return a, nil
	}
	switch t.Kind {
	case Decimal:
		return &arrow.Decimal128Type{Precision: int32(t.Precision), Scale: int32(t.Scale)}, nil
	case Struct:
		fields, err := toArrowFields(t.Nested.Fields, path)
		if err != nil {
			return nil, err
		}
		return arrow.StructOf(fields...), nil
	case Array:
		elem, err := toArrowType(t.Nested.Elem, append(path[:len(path):len(path)], "element"))
		if err != nil {
			return nil, err
		}
		return arrow.ListOfField(arrow.Field{Name: "element", Type: elem, Nullable: !t.Nested.ElemNotNull}), nil
	case Map:
		key, err := toArrowType(t.Nested.Key, append(path[:len(path):len(path)], "key"))
		if err != nil {
			return nil, err
		}
		value, err := toArrowType(t.Nested.Elem, append(path[:len(path):len(path)], "value"))
		if err != nil {
			return nil, err
		}
		return arrow.MapOfFields(arrow.Field{Name: "key", Type: key},
			arrow.Field{Name: "value", Type: value, Nullable: !t.Nested.ElemNotNull}), nil
	}
	return nil, &ArrowError{Column: strings.Join(path, "."), Reason: fmt.Sprintf("Arrow has no type for %s", t)}
}

// toArrowMetadata converts the metadata of a field to text, in the order of its keys.
func toArrowMetadata(metadata map[string]any) arrow.Metadata {
	texts := make(map[string]string, len(metadata))
	for key, value := range metadata {
		text, ok := value.(string)
		if !ok {
			text = string(appendJSON(nil, value))
		}
		texts[key] = text
	}
	return arrow.MetadataFrom(texts)
}
