package change

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/schema"
)

// With Partial, a row also inherits the fields that its structs lack. A struct that the batch sets to NULL inherits
// nothing. Lists and maps are replaced as a whole, because an element has no predecessor from which it could inherit.

// inheritable returns the gaps that a row can inherit. The rest are in lists and maps.
func inheritable(gaps []gap, fields fieldList) (kept []gap) {
	for _, g := range gaps {
		if inner, ok := ordinaryStruct(fields.Field(g.position).Type); ok {
			g.below = inheritable(g.below, inner)
		} else {
			g.below = nil
		}
		if !g.isEmpty() {
			kept = append(kept, g)
		}
	}
	return kept
}

// ordinaryStruct returns a type as a struct, unless it is none, or stands for a variant.
func ordinaryStruct(t arrow.DataType) (*arrow.StructType, bool) {
	fields, isStruct := t.(*arrow.StructType)
	if !isStruct {
		return nil, false
	}
	stored, err := schema.TypeFromArrow(fields)
	return fields, err != nil || stored.Kind != schema.Variant
}

// A fieldPath has the position of a column in the stored form, and then those of the fields of structs below it.
type fieldPath []int

// in returns the values of the field, given those of its column.
func (p fieldPath) in(column arrow.Array) arrow.Array {
	for _, position := range p[1:] {
		column = column.(*array.Struct).Field(position)
	}
	return column
}

// inherits reports whether the row of step s takes a column or a field from the row that it replaces, by itself or with
// a struct around it.
func (u *upsert) inherits(s *step, path fieldPath) bool {
	gaps := u.members[s.member].kept
	for depth, position := range path {
		g := gapAt(gaps, position)
		switch {
		case g.lacks(int(s.row)):
			return true
		case g == nil || len(g.below) == 0:
			return false
		case path[:depth+1].in(u.rows.Column(path[0])).IsNull(int(s.stored)):
			return false
		}
		gaps = g.below
	}
	return false
}

// keepsBelow reports whether rows of the member inherit only some fields of a struct.
func (m *member) keepsBelow(path fieldPath) bool {
	gaps := m.kept
	for _, position := range path {
		g := gapAt(gaps, position)
		if g == nil {
			return false
		}
		gaps = g.below
	}
	return len(gaps) > 0
}

// keepsFields is like keepsBelow for any struct.
func (m *member) keepsFields() bool {
	return slices.ContainsFunc(m.kept, func(g gap) bool { return len(g.below) > 0 })
}

// gatherFields replaces the fields of gathered structs, because each field may come from another row. The caller
// releases the result.
func (u *upsert) gatherFields(o *outcome, steps []int32, path fieldPath, structs *array.Struct) (arrow.Array, error) {
	fields := make([]arrow.ArrayData, structs.NumField())
	for i := range fields {
		field, err := u.gatherValues(o, steps, append(slices.Clip(path), i))
		if err != nil {
			return nil, err
		}
		defer field.Release()
		fields[i] = field.Data()
	}
	data := array.NewData(structs.DataType(), structs.Len(), structs.Data().Buffers(), fields, structs.NullN(), 0)
	defer data.Release()
	return array.MakeFromData(data), nil
}

// sameOutside reports whether two values are equal, apart from what a row of the batch inherits. g may be nil.
func (g *gap) sameOutside(a, b value, row int) bool {
	switch {
	case g.lacks(row):
		return true
	case g == nil || len(g.below) == 0 || a.isNull() || b.isNull():
		return a.equals(b)
	}
	for position := range a.array.(*array.Struct).NumField() {
		if !gapAt(g.below, position).sameOutside(a.parts(position)[0], b.parts(position)[0], row) {
			return false
		}
	}
	return true
}
