package rowfile

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// Text is decoded by the table's types, so a field that no JSON object has would look like an explicit NULL. An upsert
// must tell the two apart, because only the NULL may erase a value. So [Reader.Columns] notes which fields the input
// has, and [Reader.Whole] leaves the others out.

// A fieldUse records which fields the input has in a value of a known type. It is nil if the type has no struct in it,
// except for a field. It is safe for concurrent use.
type fieldUse struct {
	fields map[string]*fieldUse // of a struct, by their names in lower case
	values *fieldUse            // of a map that is written as an object
	items  *fieldUse            // of an array: the elements of a list, or the pairs of a map
	given  atomic.Bool          // it is a field, and some object has it
}

// fieldUses has the fieldUse of each known column, by the column's key.
type fieldUses map[string]*fieldUse

func usesOf(known names) fieldUses {
	uses := fieldUses{}
	for _, f := range known.fields {
		if u := newFieldUse(f.Type); u != nil {
			uses[key(f.Name)] = u
		}
	}
	return uses
}

func newFieldUse(t arrow.DataType) *fieldUse {
	switch t := t.(type) {
	case *arrow.StructType:
		if stored, err := schema.TypeFromArrow(t); err != nil || stored.Kind == schema.Variant {
			return nil
		}
		u := &fieldUse{fields: map[string]*fieldUse{}}
		for _, f := range t.Fields() {
			u.fields[strings.ToLower(f.Name)] = cmp.Or(newFieldUse(f.Type), &fieldUse{})
		}
		return u
	case *arrow.MapType:
		if values := newFieldUse(t.ItemType()); values != nil {
			return &fieldUse{values: values, items: &fieldUse{items: values}}
		}
	case *arrow.ListType:
		if elements := newFieldUse(t.Elem()); elements != nil {
			return &fieldUse{items: elements}
		}
	}
	return nil
}

// see notes the fields in the JSON value at the start of a text. For invalid JSON, the result has no meaning.
func (u *fieldUse) see(text []byte) {
	start := jsonscan.Space(text, 0)
	if first := jsonscan.At(text, start); u == nil || first != '{' && first != '[' {
		return
	}
	unknown := &fieldUse{}
	var open []*fieldUse // of the objects and arrays around position i
	next := u            // of the value that begins next
	for i := start; i < len(text); i++ {
		switch text[i] {
		case '{', '[':
			open = append(open, cmp.Or(next, unknown))
			next = open[len(open)-1].items
		case '}', ']':
			if open = open[:len(open)-1]; len(open) == 0 {
				return
			}
			next = open[len(open)-1].items
		case '"':
			end, plain := jsonscan.SkipString(text, i, jsonscan.Plain)
			if end < 0 {
				return
			}
			if jsonscan.At(text, jsonscan.Space(text, end)) == ':' {
				next = open[len(open)-1].member(unquoted(text[i:end], plain))
			}
			i = end - 1
		}
	}
}

// member notes that an object has a key, and returns the fieldUse of the key's value.
func (u *fieldUse) member(name []byte) *fieldUse {
	if u.fields == nil {
		return u.values
	}
	field := u.fields[strings.ToLower(string(name))]
	if field != nil {
		field.given.Store(true)
	}
	return field
}

// unquoted returns the characters of a JSON string. plain says that it has no escapes.
func unquoted(quoted []byte, plain bool) []byte {
	text := quoted[1 : len(quoted)-1]
	if !plain {
		text, _ = jsonscan.Unescape(nil, slices.Clip(text))
	}
	return text
}

// narrow returns a schema without the known fields that the input lacks.
func (uses fieldUses) narrow(s *arrow.Schema) *arrow.Schema {
	fields := s.Fields()
	for i, f := range fields {
		fields[i].Type = uses[key(f.Name)].narrow(f.Type)
	}
	return arrow.NewSchema(fields, nil)
}

func (u *fieldUse) narrow(t arrow.DataType) arrow.DataType {
	if u == nil {
		return t
	}
	switch t := t.(type) {
	case *arrow.StructType:
		var fields []arrow.Field
		for _, f := range t.Fields() {
			if use := u.fields[strings.ToLower(f.Name)]; use == nil || use.given.Load() {
				f.Type = use.narrow(f.Type)
				fields = append(fields, f)
			}
		}
		if len(fields) > 0 { // otherwise the input has only NULL and {}, which both empty the struct
			return arrow.StructOf(fields...)
		}
	case *arrow.MapType:
		item := t.ItemField()
		item.Type = u.values.narrow(item.Type)
		return arrow.MapOfFields(t.KeyField(), item)
	case *arrow.ListType:
		element := t.ElemField()
		element.Type = u.items.narrow(element.Type)
		return arrow.ListOfField(element)
	}
	return t
}
