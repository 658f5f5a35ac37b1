package records

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/table/rowtext"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

// Structs returns the rows of batches as values of type T, whose fields are as in [Schema]. Each field needs a column
// with its name in any letter case. Other columns are ignored. Times are in UTC.
//
// A value that its field can't hold exactly is a [*ValueError], such as NULL in a field that can't be nil, or 300 in an
// int8. Iteration stops at the first error. Rows share no memory with the batches, or with each other.
func Structs[T any](batches iter.Seq2[arrow.RecordBatch, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var row, zero T
		g, err := rowType(reflect.TypeFor[T]())
		if err != nil {
			yield(zero, err)
			return
		}
		if reflect.TypeFor[T]().Kind() == reflect.Pointer {
			g = &goType{Type: reflect.TypeFor[T](), rules: govalue.Of(reflect.TypeFor[T]()), shape: asPointer, elem: g}
		}
		dst, more := reflect.ValueOf(&row).Elem(), true
		var rows int64
		for batch, err := range batches {
			if err == nil {
				err = withRows(batch, func(a *array.Struct) error {
					read, f := reader(g, a, arrow.Field{Type: arrow.Null})
					for i := 0; f == nil && more && i < a.Len(); i, rows = i+1, rows+1 {
						row = zero
						if f := read(dst, i); f != nil {
							return errorAt(f, rows)
						}
						more = yield(row, nil)
					}
					return errorAt(f, -1)
				})
			}
			if err != nil {
				yield(zero, err)
			}
			if err != nil || !more {
				return
			}
		}
	}
}

// Columns returns the names of the columns that rows of type T need, as a table spells them. table may be nil.
func Columns[T any](table *arrow.Schema) ([]string, error) {
	g, err := rowType(reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	existing, err := fieldsOf(table)
	var names []string
	for _, f := range g.deltaFields(existing, false) {
		names = append(names, f.Name)
	}
	return names, err
}

// A read sets a zero value to value i of its array.
type read func(dst reflect.Value, i int) *rowbuild.Fault

// reader returns the read for a plain array.
func reader(g *goType, a arrow.Array, field arrow.Field) (_ read, f *rowbuild.Fault) {
	var valid read
	if a.DataType().ID() != arrow.NULL {
		valid, f = validReader(g, a, field)
		if a.NullN() == 0 {
			return valid, f
		}
	}
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		switch {
		case !isNull(a, i):
			return valid(dst, i)
		case g.isNilable() || g.shape == asOptional:
			return nil
		case g.canBeNull():
			return setNull(g, dst)
		}
		return rowbuild.Faultf("the value is NULL, which %s can't hold: use *%[1]s", g.Type)
	}, f
}

// isNull also works for Arrow's null type, which has no bitmap.
func isNull(a arrow.Array, i int) bool {
	return a.IsNull(i) || a.NullN() == a.Len()
}

// typeOf returns the Delta type that has the values of a plain array, or the zero Type. A nested type only has a kind.
func typeOf(a arrow.Array, field arrow.Field) schema.Type {
	switch id := a.DataType().ID(); {
	case rowtext.IsVariant(field):
		return schema.Type{Kind: schema.Variant}
	case arrow.IsUnsignedInteger(id):
		return schema.Type{Kind: schema.Long}
	case id == arrow.STRUCT:
		return schema.Type{Kind: schema.Struct, Nested: &schema.Nested{}}
	}
	t, _ := schema.TypeFromArrow(a.DataType()) // the zero Type after an error
	return t
}

// validReader returns the read for values that are not NULL.
func validReader(g *goType, a arrow.Array, field arrow.Field) (read, *rowbuild.Fault) {
	t := typeOf(a, field)
	switch text, _ := rowtext.LeafFormat(a); {
	case g.usesJSON(t.Kind):
		return jsonReader(g, a, field)
	case g.shape == asPointer:
		elem, f := validReader(g.elem, a, field)
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			dst.Set(reflect.New(g.elem.Type))
			return zeroIfNull(dst, elem(dst.Elem(), i))
		}, f
	case g.form(t.Kind) == govalue.Optional:
		elem, f := validReader(g.elem, a, field)
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			dst.Field(1).SetBool(true)
			return zeroIfNull(dst, elem(dst.Field(0), i))
		}, f
	case g.hasFields() && t.Kind == schema.Struct:
		return structReader(g, a.(*array.Struct))
	case g.shape == asList && t.Kind == schema.Array:
		return listReader(g, a.(*array.List))
	case g.shape == asMap && t.Kind == schema.Map:
		return mapReader(g, a.(*array.Map))
	case text != nil && g.form(t.Kind) == govalue.Driver:
		return scanningReader(g, a, t.Kind, text)
	case text != nil && t.Kind != schema.Invalid && g.form(t.Kind) != govalue.None:
		return scalarReader(g, a, t.Kind, text), nil
	case t.Kind == schema.Invalid || t.Kind == schema.Struct || text == nil && t.Nested == nil &&
		t.Kind != schema.Variant:
		return nil, rowbuild.Faultf("the field has type %s, and the column Arrow's %s", g.Type, a.DataType())
	}
	return nil, rowbuild.Faultf("the field has type %s, and the column %s", g.Type, t)
}

// zeroIfNull lets a pointer or an optional value take the null of a variant, which its content has refused.
func zeroIfNull(dst reflect.Value, f *rowbuild.Fault) *rowbuild.Fault {
	if f == nil || !f.Null || f.Column != "" {
		return f
	}
	dst.SetZero()
	return nil
}

func structReader(g *goType, a *array.Struct) (read, *rowbuild.Fault) {
	columns := a.DataType().(*arrow.StructType).Fields()
	fields := make([]read, len(g.fields))
	for i, field := range g.fields {
		k := columnOf(&field, columns, func(f arrow.Field) string { return f.Name })
		if k < 0 {
			const reason = "the rows have no such column: name it in a tag, or tag the field with `delta:\"-\"`"
			return nil, rowbuild.Faultf(reason).In(field.name)
		}
		values := a.Field(k)
		value, f := reader(field.goType, values, columns[k])
		if f != nil {
			return nil, f.In(columns[k].Name)
		}
		fields[i] = func(dst reflect.Value, i int) *rowbuild.Fault {
			for _, step := range field.index {
				if dst.Kind() == reflect.Pointer && dst.IsNil() {
					if isNull(values, i) { // an embedded pointer stays nil if all of its fields are NULL
						return nil
					}
					dst.Set(reflect.New(dst.Type().Elem()))
				}
				dst = reflect.Indirect(dst).Field(step)
			}
			return value(dst, i).In(columns[k].Name)
		}
		if field.optional { // once more, after later fields may have made the embedded struct
			again := fields[i]
			fields = append(fields, func(dst reflect.Value, i int) *rowbuild.Fault {
				if isNull(values, i) {
					return again(dst, i)
				}
				return nil
			})
		}
	}
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		for _, read := range fields {
			if f := read(dst, i); f != nil {
				return f
			}
		}
		return nil
	}, nil
}

func listReader(g *goType, a *array.List) (read, *rowbuild.Fault) {
	elem, f := reader(g.elem, a.ListValues(), a.DataType().(*arrow.ListType).ElemField())
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		from, to := a.ValueOffsets(i)
		if f := resize(dst, int(to-from)); f != nil {
			return f
		}
		for k := range dst.Len() {
			if f := elem(dst.Index(k), int(from)+k); f != nil {
				return f.In("element")
			}
		}
		return nil
	}, f.In("element")
}

// resize makes a slice of n elements, or checks the length of an array.
func resize(dst reflect.Value, n int) *rowbuild.Fault {
	if dst.Kind() == reflect.Slice {
		dst.Set(reflect.MakeSlice(dst.Type(), n, n))
	} else if dst.Len() != n {
		return rowbuild.Faultf("the value has length %d, which %s can't hold", n, dst.Type())
	}
	return nil
}

func mapReader(g *goType, a *array.Map) (read, *rowbuild.Fault) {
	t := a.DataType().(*arrow.MapType)
	readKey, f := reader(g.key, a.Keys(), t.KeyField())
	if f != nil {
		return nil, f.In("key")
	}
	readValue, f := reader(g.elem, a.Items(), t.ItemField())
	key := reflect.New(g.key.Type).Elem()
	value := reflect.New(g.elem.Type).Elem()
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		from, to := a.ValueOffsets(i)
		dst.Set(reflect.MakeMapWithSize(g.Type, int(to-from)))
		for k := int(from); k < int(to); k++ {
			key.SetZero()
			value.SetZero()
			if f := readKey(key, k); f != nil {
				return f.In("key")
			} else if f := readValue(value, k); f != nil {
				return f.In("value")
			} else if !key.Comparable() {
				return rowbuild.Faultf("a Go map can't have the key %v", key)
			}
			dst.SetMapIndex(key, value)
		}
		if dst.Len() != int(to-from) {
			return rowbuild.Faultf("the map has a key twice, which %s can't hold", g.Type)
		}
		return nil
	}, f.In("value")
}

// jsonReader reads values by way of JSON. A number in an interface becomes a json.Number, which keeps its digits.
func jsonReader(g *goType, a arrow.Array, field arrow.Field) (read, *rowbuild.Fault) {
	var p rowtext.Printer
	format := p.Value(a, field)
	if _, isString := a.(*array.String); isString && g.holdsJSON() {
		format, _ = rowtext.LeafFormat(a)
	}
	var text []byte
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		text = format(text[:0], i)
		if p.Fault != nil {
			return &rowbuild.Fault{Reason: p.Fault.Reason}
		} else if g.holdsJSON() {
			return setBytes(dst, text)
		} else if rowbuild.View(text) == "null" && !g.isNilable() { // package json would leave the zero value
			reason := fmt.Sprintf("the value is null, which %s can't hold: use *%[1]s", g.Type)
			return &rowbuild.Fault{Reason: reason, Null: true}
		}
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if err := d.Decode(dst.Addr().Interface()); err != nil {
			return rowbuild.Faultf("%v", err)
		}
		return nil
	}, p.Fault
}

// setBytes copies bytes to a string, a slice or an array.
func setBytes(dst reflect.Value, b []byte) *rowbuild.Fault {
	if dst.Kind() == reflect.String {
		dst.SetString(string(b))
		return nil
	}
	f := resize(dst, len(b))
	copy(dst.Bytes(), b)
	return f
}

// scalarReader returns the read for a type that fits the array.
func scalarReader(g *goType, a arrow.Array, kind schema.Kind, format rowtext.Format) read {
	var buffer []byte
	text := func(i int) []byte {
		if b, ok := a.(*array.Binary); ok {
			return b.Value(i)
		}
		buffer = format(buffer[:0], i)
		return buffer
	}
	switch strs, isString := a.(*array.String); {
	case g.Type == decimalType:
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			n, isNumber := rowbuild.ParseNumber(text(i))
			v, ok := n.Scaled(int(g.declared.Scale), int(g.declared.Precision))
			dst.Set(reflect.ValueOf(v))
			if !isNumber || !ok {
				return rowbuild.Faultf("%s can't hold %s exactly", g.declared, rowbuild.Shown(text(i)))
			}
			return nil
		}
	case g.form(kind) == govalue.Text:
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			if err := dst.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText(text(i)); err != nil {
				return rowbuild.Faultf("%v", err)
			}
			return nil
		}
	case g.shape == asTime:
		return timeReader(a)
	case g.Type == dateType:
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			dst.SetInt(int64(a.(*array.Date32).Value(i)))
			return nil
		}
	case g.Kind() == reflect.Bool:
		return func(dst reflect.Value, i int) *rowbuild.Fault { dst.SetBool(a.(*array.Boolean).Value(i)); return nil }
	case g.Kind() == reflect.String && isString:
		return func(dst reflect.Value, i int) *rowbuild.Fault {
			dst.SetString(strings.Clone(strs.Value(i)))
			return nil
		}
	case g.Kind() == reflect.String || g.rules.IsBytes():
		return func(dst reflect.Value, i int) *rowbuild.Fault { return setBytes(dst, text(i)) }
	}
	return numberReader(g, a, text)
}

// A scanner is a sql.Scanner. Programs that don't use database/sql needn't link it.
type scanner interface{ Scan(value any) error }

// setNull turns the zero value of a type with the method Value into its NULL.
func setNull(g *goType, dst reflect.Value) *rowbuild.Fault {
	if g.rules.IsNull(dst) {
		return nil
	}
	if s, ok := dst.Addr().Interface().(scanner); !ok || s.Scan(nil) != nil {
		return rowbuild.Faultf("the value is NULL, which %s can't hold: use *%[1]s", g.Type)
	}
	return nil
}

// driverTypes are the types in which database/sql passes the values of columns. Decimals are strings, too.
var driverTypes = map[schema.Kind]reflect.Type{
	schema.Boolean:      reflect.TypeFor[bool](),
	schema.Byte:         reflect.TypeFor[int64](),
	schema.Short:        reflect.TypeFor[int64](),
	schema.Integer:      reflect.TypeFor[int64](),
	schema.Long:         reflect.TypeFor[int64](),
	schema.Float:        reflect.TypeFor[float64](),
	schema.Double:       reflect.TypeFor[float64](),
	schema.Binary:       reflect.TypeFor[[]byte](),
	schema.Date:         reflect.TypeFor[time.Time](),
	schema.Timestamp:    reflect.TypeFor[time.Time](),
	schema.TimestampNTZ: reflect.TypeFor[time.Time](),
}

// scanningReader returns the read that passes values to the method Scan, which is the inverse of Value.
func scanningReader(g *goType, a arrow.Array, kind schema.Kind, format rowtext.Format) (read, *rowbuild.Fault) {
	if !reflect.PointerTo(g.Type).Implements(reflect.TypeFor[scanner]()) {
		return nil, rowbuild.Faultf("%s has the method Value, but no method Scan that reads it back", g.Type)
	}
	plain, _ := describe(cmp.Or(driverTypes[kind], reflect.TypeFor[string]()), tag{}, nil) // these types have columns
	readPlain := scalarReader(plain, a, kind, format)
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		value := reflect.New(plain.Type).Elem()
		if f := readPlain(value, i); f != nil {
			return f
		}
		if err := dst.Addr().Interface().(scanner).Scan(value.Interface()); err != nil {
			return rowbuild.Faultf("%v", err)
		}
		return nil
	}, nil
}

func timeReader(a arrow.Array) read {
	at := func(i int) time.Time { return time.Unix(int64(a.(*array.Date32).Value(i))*rowbuild.SecondsPerDay, 0) }
	if times, ok := a.(*array.Timestamp); ok {
		unit := int64(a.DataType().(*arrow.TimestampType).Unit.Multiplier())
		at = func(i int) time.Time {
			v, perSecond := int64(times.Value(i)), 1e9/unit
			seconds := civil.FloorDiv(v, perSecond)
			return time.Unix(seconds, (v-seconds*perSecond)*unit)
		}
	}
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		*(*time.Time)(dst.Addr().UnsafePointer()) = at(i).UTC() // the type is time.Time, or is defined as it
		return nil
	}
}

// numberReader reads numbers of the field's own kind directly, and all others by way of their text.
func numberReader(g *goType, a arrow.Array, text func(int) []byte) read {
	integer := rowtext.Integers(a)
	unscaled := rowtext.Decimals(a)
	scale := 0
	float, bits := rowtext.Floats(a)
	if g.unscaled {
		scale = int(g.declared.Scale)
	}
	sameScale := unscaled != nil && int(a.DataType().(arrow.DecimalType).GetScale()) == scale
	return func(dst reflect.Value, i int) *rowbuild.Fault {
		var ok bool
		switch {
		case g.isFloat() && float != nil:
			dst.SetFloat(float(i))
			ok = dst.Float() == float(i) || math.IsNaN(float(i))
		case g.isFloat():
			var v float64
			v, ok = rowbuild.ExactFloat(text(i), g.Bits())
			dst.SetFloat(v)
		case g.isSigned() && integer != nil && scale == 0:
			dst.SetInt(integer(i))
			ok = dst.Int() == integer(i)
		case g.isSigned() && sameScale:
			v := unscaled(i)
			dst.SetInt(int64(v.LowBits()))
			ok = dst.Int() == int64(v.LowBits()) && v.HighBits() == dst.Int()>>63
		case float != nil:
			ok = setInteger(dst, govalue.AppendFloatDigits(nil, float(i), bits), scale)
		default:
			ok = setInteger(dst, text(i), scale)
		}
		if !ok {
			return rowbuild.Faultf("%s can't hold %s exactly", g.Type, text(i))
		}
		return nil
	}
}

// setInteger sets an integer to a number × 10^scale, if it can hold that.
func setInteger(dst reflect.Value, text []byte, scale int) bool {
	n, isNumber := rowbuild.ParseNumber(text)
	if dst.CanInt() {
		v, ok := n.Int64(scale)
		dst.SetInt(v)
		return isNumber && ok && dst.Int() == v
	}
	v, ok := n.Scaled(scale, 20)
	dst.SetUint(v.LowBits())
	return isNumber && ok && v.HighBits() == 0 && dst.Uint() == v.LowBits()
}
