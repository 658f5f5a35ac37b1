package rowtext

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// A Printer makes the JSON formats of plain arrays. It and its formats report failure in Fault. Don't call a format
// after a fault.
type Printer struct{ Fault *rowbuild.Fault }

// Value returns the format of the values of a field.
func (p *Printer) Value(a arrow.Array, field arrow.Field) Format {
	return OrNull(a, "null", p.validValue(a, field))
}

func (p *Printer) validValue(a arrow.Array, field arrow.Field) Format {
	switch a := a.(type) {
	case *array.String:
		return p.strings(a, field.Name)
	case *array.Struct:
		if IsVariant(field) {
			return p.variant(a, field.Name)
		}
		return p.Object(a)
	case *array.Map:
		return p.entries(a)
	case *array.List:
		element := p.Value(a.ListValues(), a.DataType().(*arrow.ListType).ElemField())
		return listFormat(a, '[', element)
	}
	text, quoted := LeafFormat(a)
	if text == nil {
		p.Fault = rowbuild.Faultf("Delta has no type for Arrow's %s: convert the column", a.DataType()).In(field.Name)
	}
	if quoted {
		return inQuotes(text)
	}
	float, _ := Floats(a)
	if float == nil {
		return text
	}
	word := inQuotes(text)
	return func(dst []byte, i int) []byte {
		if v := float(i); math.IsNaN(v) || math.IsInf(v, 0) {
			return word(dst, i)
		}
		return text(dst, i)
	}
}

// inQuotes is for texts that need no escapes.
func inQuotes(text Format) Format {
	return func(dst []byte, i int) []byte { return append(text(append(dst, '"'), i), '"') }
}

// notPlain has the bytes that need an escape in a string, or a check that they are UTF-8.
var notPlain = NewByteSet(func(c byte) bool { return c < ' ' || c == '"' || c == '\\' || c >= 0x80 })

func (p *Printer) strings(a *array.String, name string) Format {
	values := NewStrings(a, notPlain)
	return func(dst []byte, i int) []byte {
		if values.Marked[i] {
			return p.quote(dst, a.Value(i), name)
		}
		return append(rowbuild.AppendShort(append(dst, '"'), values.At(i)), '"')
	}
}

// quote appends a string of the named field.
func (p *Printer) quote(dst []byte, s, name string) []byte {
	if text := rowbuild.BytesOf(s); jsonscan.InvalidUTF8(text) >= 0 {
		p.Fault = rowbuild.Faultf("%s is not valid UTF-8, so JSON can't hold it", rowbuild.Shown(text)).In(name)
	}
	return jsonscan.Quote(dst, s)
}

// Object returns the format of structs that are not NULL.
func (p *Printer) Object(a *array.Struct) Format {
	type member struct {
		key      []byte // with its colon
		value    Format
		variants arrow.Array // nil for other types
	}
	members := make([]member, a.NumField())
	for k, field := range a.DataType().(*arrow.StructType).Fields() {
		key := append(jsonscan.Quote(nil, field.Name), ':')
		members[k].key = slices.Grow(key, rowbuild.ShortBytes)
		members[k].value = p.Value(a.Field(k), field)
		if IsVariant(field) {
			members[k].variants = a.Field(k)
		}
	}
	return func(dst []byte, i int) []byte {
		dst = append(dst, '{')
		for k := range members {
			m := &members[k]
			if m.variants == nil || m.variants.IsValid(i) { // null is a value of variants, so NULL is left out
				dst = append(m.value(rowbuild.AppendShort(dst, m.key), i), ',')
			}
		}
		return closeWith(dst, '}')
	}
}

func (p *Printer) entries(a *array.Map) Format {
	t := a.DataType().(*arrow.MapType)
	key := p.Value(a.Keys(), t.KeyField())
	value := p.Value(a.Items(), t.ItemField())
	text, quoted := LeafFormat(a.Keys())
	if text == nil {
		return listFormat(a, '[', func(dst []byte, i int) []byte {
			return append(value(append(key(append(dst, '['), i), ','), i), ']')
		})
	}
	if !quoted {
		key = inQuotes(text)
	}
	return listFormat(a, '{', func(dst []byte, i int) []byte { return value(append(key(dst, i), ':'), i) })
}

func listFormat(a array.ListLike, opening byte, item Format) Format {
	return func(dst []byte, i int) []byte {
		dst = append(dst, opening)
		for from, to := a.ValueOffsets(i); from < to; from++ {
			dst = append(item(dst, int(from)), ',')
		}
		return closeWith(dst, opening+2)
	}
}

// closeWith ends an object or an array, each of whose items is followed by a comma.
func closeWith(dst []byte, closing byte) []byte {
	if dst[len(dst)-1] == ',' {
		dst = dst[:len(dst)-1]
	}
	return append(dst, closing)
}

func (p *Printer) variant(a *array.Struct, name string) Format {
	part := func(name string) (values *array.Binary) {
		if i, ok := a.DataType().(*arrow.StructType).FieldIdx(name); ok {
			values, _ = a.Field(i).(*array.Binary)
		}
		return values
	}
	values, metadata := part("value"), part("metadata")
	if values == nil || metadata == nil || a.NumField() != 2 {
		const reason = "the variants are shredded: use a struct of the binary fields value and metadata"
		p.Fault = rowbuild.Faultf(reason).In(name)
	}
	return func(dst []byte, i int) []byte {
		v, err := parseVariant(metadata.Value(i), values.Value(i))
		if err != nil {
			p.Fault = rowbuild.Faultf("the value is not a valid variant: %v", err).In(name)
			return append(dst, "null"...)
		}
		return p.appendVariant(dst, v, name)
	}
}
