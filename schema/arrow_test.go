package schema

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

func TestFromArrow(t *testing.T) {
	us := func(zone string) arrow.DataType { return &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: zone} }
	tests := []struct {
		arrow arrow.DataType
		delta string // or part of the error
	}{
		{arrow.FixedWidthTypes.Boolean, "boolean"},
		{arrow.PrimitiveTypes.Int8, "tinyint"},
		{arrow.PrimitiveTypes.Int64, "bigint"},
		{arrow.BinaryTypes.LargeString, "string"},
		{&arrow.FixedSizeBinaryType{ByteWidth: 16}, "binary"},
		{&arrow.Decimal128Type{Precision: 38, Scale: 38}, "decimal(38,38)"},
		{&arrow.Decimal256Type{Precision: 10, Scale: 2}, "decimal(10,2)"},
		{us("UTC"), "timestamp"},
		{us("Europe/Amsterdam"), "timestamp"},
		{us(""), "timestamp_ntz"},
		{&arrow.DictionaryType{IndexType: arrow.PrimitiveTypes.Int32, ValueType: arrow.BinaryTypes.String}, "string"},
		{arrow.FixedSizeListOf(3, arrow.PrimitiveTypes.Float32), "array<float>"},
		{arrow.MapOf(arrow.BinaryTypes.String, arrow.ListOf(arrow.PrimitiveTypes.Date32)), "map<string,array<date>>"},
		{arrow.StructOf(arrow.Field{Name: "a b", Type: arrow.PrimitiveTypes.Int32}), "struct<`a b`:int not null>"},

		{arrow.PrimitiveTypes.Uint8, "use int16"},
		{arrow.PrimitiveTypes.Uint64, "decimal128(20, 0)"},
		{arrow.FixedWidthTypes.Timestamp_ns, "timestamp"},
		{arrow.FixedWidthTypes.Date64, "use date32"},
		{arrow.FixedWidthTypes.Time64us, "use int64"},
		{arrow.Null, "use the type that the values will have"},
		{&arrow.Decimal256Type{Precision: 76, Scale: 2}, "at most 38"},
		{&arrow.Decimal128Type{Precision: 5, Scale: -2}, "the scale"},
		{arrow.StructOf(), "needs a field"},
	}
	for _, tt := range tests {
		fields, err := FromArrow(arrow.NewSchema([]arrow.Field{
			{Name: "c", Type: arrow.StructOf(arrow.Field{Name: "x", Type: tt.arrow})},
		}, nil))
		if alone, refused := TypeFromArrow(tt.arrow); (refused == nil) != (alone.String() == tt.delta) {
			t.Errorf("%s by itself: %s and %v, want %s", tt.arrow, alone, refused, tt.delta)
		}
		if err != nil {
			if e, ok := errors.AsType[*ArrowError](err); !ok || e.Column != "c.x" ||
				!strings.Contains(err.Error(), tt.delta) || !errors.Is(err, ErrInvalid) {
				t.Errorf("%s: %v, want %s", tt.arrow, err, tt.delta)
			}
			continue
		}
		if got := fields[0].Type.Nested.Fields[0].Type.String(); got != tt.delta {
			t.Errorf("%s: got %s, want %s", tt.arrow, got, tt.delta)
		}
	}
	_, err := FromArrow(arrow.NewSchema([]arrow.Field{
		{Name: "ID", Type: arrow.PrimitiveTypes.Int8}, {Name: "id", Type: arrow.PrimitiveTypes.Int8},
	}, nil))
	if err == nil || !strings.Contains(err.Error(), "column id: ID has the same name") {
		t.Errorf("two names that differ in letter case: %v", err)
	}
}

// TestSchemasSurviveArrow converts random schemas to text and to Arrow, and back.
func TestSchemasSurviveArrow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fields := drawFields(t, 3)
		text, err := Format(fields)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := Parse(text, nil, nil)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		converted, err := ToArrow(parsed.Fields)
		if err != nil {
			t.Fatal(err)
		}
		back, err := FromArrow(converted)
		if err != nil {
			t.Fatal(err)
		}
		again, err := Format(back)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(text, again); diff != "" {
			t.Fatal(diff)
		}
	})
}

func drawFields(t *rapid.T, depth int) []*Field {
	fields := make([]*Field, rapid.IntRange(1, 4).Draw(t, "fields"))
	for i := range fields {
		f := &Field{
			Name:     fmt.Sprintf("%s%d", rapid.SampledFrom([]string{"c", "Ä", "a.b", "q`\"<"}).Draw(t, "name"), i),
			Nullable: rapid.Bool().Draw(t, "nullable"),
		}
		f.Type = drawType(t, depth)
		if f.Type.Kind == String && rapid.Bool().Draw(t, "varchar") {
			f.Varchar = 5
		}
		if rapid.Bool().Draw(t, "metadata") {
			f.Metadata = map[string]any{
				"comment":              rapid.SampledFrom([]string{"5", "true", "a <b>", ""}).Draw(t, "comment"),
				"delta.identity.start": int64(7),
			}
		}
		fields[i] = f
	}
	return fields
}

func drawType(t *rapid.T, depth int) Type {
	kinds := []Kind{
		Boolean, Byte, Short, Integer, Long, Float, Double, Decimal, String, Binary, Date, Timestamp, TimestampNTZ,
	}
	if depth > 0 {
		kinds = append(kinds, Struct, Array, Map)
	}
	typ := Type{Kind: rapid.SampledFrom(kinds).Draw(t, "kind")}
	switch typ.Kind {
	case Decimal:
		typ.Precision, typ.Scale = 20, uint8(rapid.IntRange(0, 20).Draw(t, "scale"))
	case Struct:
		typ.Nested = &Nested{Fields: drawFields(t, depth-1)}
	case Array, Map:
		typ.Nested = &Nested{Elem: drawType(t, depth-1), ElemNotNull: rapid.Bool().Draw(t, "elements are NOT NULL")}
		if typ.Kind == Map {
			typ.Nested.Key = drawType(t, 0)
		}
	}
	return typ
}

func TestFormatRefusesTypesItDoesNotKnow(t *testing.T) {
	table, err := Parse(`{"type":"struct","fields":[{"name":"a","type":"brand_new","nullable":true,"metadata":{}}]}`,
		nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Format(table.Fields); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "brand_new") {
		t.Errorf("got %v", err)
	}
}
