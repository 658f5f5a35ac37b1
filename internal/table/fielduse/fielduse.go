// Package fielduse finds the fields of structs that JSON values have, and drops the other fields from their batch.
//
// JSON is decoded by the table's types, so a field that no object has would look like an explicit NULL. An upsert or an
// update must tell the two apart, because only the NULL may erase a value. It goes by the type of the batch.
//
// All rows of a batch have the same type. So if one object has a field, the field is NULL in the objects that lack it.
package fielduse

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// A Use records which fields the JSON values of one type have. A nil Use records nothing, and drops nothing. A Use is
// safe for concurrent use.
type Use struct {
	fields  map[string]*Use // of a struct, by their names in lower case
	values  *Use            // of a map that is written as an object
	items   *Use            // of an array: the elements of a list, or the pairs of a map
	given   atomic.Int64    // if it is a field, how many objects have it
	objects atomic.Int64    // how many values are objects
}

// New returns a Use for values of type t, or nil if t has no struct in it.
func New(t arrow.DataType) *Use {
	switch t := t.(type) {
	case *arrow.StructType:
		if stored, err := schema.TypeFromArrow(t); err != nil || stored.Kind == schema.Variant {
			return nil
		}
		u := &Use{fields: map[string]*Use{}}
		for _, f := range t.Fields() {
			u.fields[strings.ToLower(f.Name)] = cmp.Or(New(f.Type), &Use{})
		}
		return u
	case *arrow.MapType:
		if values := New(t.ItemType()); values != nil {
			return &Use{values: values, items: &Use{items: values}}
		}
	case *arrow.ListType:
		if elements := New(t.Elem()); elements != nil {
			return &Use{items: elements}
		}
	}
	return nil
}

// Field returns the Use of a struct's field, by its name in any letter case, or nil.
func (u *Use) Field(name string) *Use {
	if u == nil {
		return nil
	}
	return u.fields[strings.ToLower(name)]
}

// Elem returns the Use of a list's elements or of a map's values, or nil.
func (u *Use) Elem() *Use {
	if u == nil {
		return nil
	}
	return cmp.Or(u.values, u.items)
}

// See notes the fields in the JSON value at the start of a text. For invalid JSON, the result has no meaning.
func (u *Use) See(text []byte) {
	start := jsonscan.Space(text, 0)
	if first := jsonscan.At(text, start); u == nil || first != '{' && first != '[' {
		return
	}
	const usualDepth = 8
	open := make([]*Use, 0, usualDepth) // of the objects and arrays around position i; nil if their type is unknown
	next := u                           // of the value that begins next
	for i := start; i < len(text); i++ {
		switch text[i] {
		case '{', '[':
			if next != nil && text[i] == '{' {
				next.objects.Add(1)
			}
			open = append(open, next)
			next = next.item()
		case '}', ']':
			open = open[:len(open)-1]
			if len(open) == 0 {
				return
			}
			next = open[len(open)-1].item()
		case '"':
			end, plain := jsonscan.SkipString(text, i, jsonscan.Plain)
			if end < 0 {
				return
			}
			if jsonscan.At(text, jsonscan.Space(text, end)) == ':' {
				next = open[len(open)-1].member(Unquoted(text[i:end], plain))
			}
			i = end - 1
		}
	}
}

// SeeAll notes a value that has all fields.
func (u *Use) SeeAll() {
	if u == nil {
		return
	}
	u.objects.Add(1)
	u.Elem().SeeAll()
	for _, field := range u.fields {
		field.given.Add(1)
		field.SeeAll()
	}
}

// Uneven returns the paths of the fields that some objects have, and others lack. It doesn't look into lists and maps.
// Names are in lower case.
func (u *Use) Uneven() (paths [][]string) {
	if u == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(u.fields)) {
		field := u.fields[name]
		if n := field.given.Load(); 0 < n && n < u.objects.Load() {
			paths = append(paths, []string{name})
		}
		for _, below := range field.Uneven() {
			paths = append(paths, append([]string{name}, below...))
		}
	}
	return paths
}

// item returns the Use of the values in a JSON array.
func (u *Use) item() *Use {
	if u == nil {
		return nil
	}
	return u.items
}

// member notes that an object has a key, and returns the Use of the key's value.
func (u *Use) member(name []byte) *Use {
	if u == nil || u.fields == nil {
		return u.Elem()
	}
	field := u.fields[string(name)] // most keys are in lower case, and this lookup doesn't allocate
	if field == nil {
		field = u.Field(string(name))
	}
	if field != nil {
		field.given.Add(1)
	}
	return field
}

// Unquoted returns the characters of a JSON string. plain says that it has no escapes.
func Unquoted(quoted []byte, plain bool) []byte {
	text := quoted[1 : len(quoted)-1]
	if !plain {
		text, _ = jsonscan.Unescape(nil, slices.Clip(text))
	}
	return text
}

// Narrow returns a batch without the fields that the JSON objects lack. useOf returns the Use of a column, or nil. A
// struct may be left without fields, which a table takes like any struct that lacks some. The result shares the buffers
// of the batch. The caller releases both.
func Narrow(batch arrow.RecordBatch, useOf func(column string) *Use) arrow.RecordBatch {
	fields := batch.Schema().Fields()
	columns := make([]arrow.Array, len(fields))
	for i, f := range fields {
		data := useOf(f.Name).narrow(batch.Column(i).Data())
		fields[i].Type = data.DataType()
		columns[i] = array.MakeFromData(data)
		data.Release()
		defer columns[i].Release()
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, batch.NumRows())
}

// narrow is like Narrow for one array. The caller releases the result.
func (u *Use) narrow(data arrow.ArrayData) arrow.ArrayData {
	if u == nil {
		data.Retain()
		return data
	}
	switch t := data.DataType().(type) {
	case *arrow.StructType:
		var fields []arrow.Field
		var children []arrow.ArrayData
		for i, f := range t.Fields() {
			if use := u.Field(f.Name); !u.lacks(use) {
				child := use.narrow(data.Children()[i])
				defer child.Release()
				f.Type = child.DataType()
				fields = append(fields, f)
				children = append(children, child)
			}
		}
		return withChildren(data, arrow.StructOf(fields...), children...)
	case *arrow.MapType:
		const keyPart, valuePart = 0, 1
		entries := data.Children()[0]
		values := u.Elem().narrow(entries.Children()[valuePart])
		defer values.Release()
		item := t.ItemField()
		item.Type = values.DataType()
		t = arrow.MapOfFields(t.KeyField(), item)
		entries = withChildren(entries, t.Elem(), entries.Children()[keyPart], values)
		defer entries.Release()
		return withChildren(data, t, entries)
	case *arrow.ListType:
		elements := u.Elem().narrow(data.Children()[0])
		defer elements.Release()
		element := t.ElemField()
		element.Type = elements.DataType()
		return withChildren(data, arrow.ListOfField(element), elements)
	}
	data.Retain()
	return data
}

// lacks reports whether the objects of a struct lack a field. field is nil if it was added after New. A struct without
// objects lacks nothing: its values are NULL, or don't come from JSON.
func (u *Use) lacks(field *Use) bool {
	return field != nil && u.objects.Load() > 0 && field.given.Load() == 0
}

func withChildren(data arrow.ArrayData, t arrow.DataType, children ...arrow.ArrayData) arrow.ArrayData {
	return array.NewData(t, data.Len(), data.Buffers(), children, data.NullN(), data.Offset())
}
