package change

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/schema"
)

// With Partial, a row also inherits the fields that its structs lack. A struct that the batch sets to NULL inherits
// nothing. Lists and maps are replaced as a whole, because an element has no predecessor from which it could inherit.

// splitGaps returns the gaps that a row can inherit. The rest are in lists and maps.
func splitGaps(gaps []gap, fields fieldList) (kept, rest []gap) {
	for _, g := range gaps {
		inner, isStruct := fields.Field(g.position).Type.(*arrow.StructType)
		switch {
		case g.below == nil:
			kept = append(kept, g)
		case !isStruct || isVariant(inner):
			rest = append(rest, g)
		default:
			keptBelow, restBelow := splitGaps(g.below, inner)
			if len(keptBelow) > 0 {
				kept = append(kept, gap{g.position, g.path, keptBelow})
			}
			if len(restBelow) > 0 {
				rest = append(rest, gap{g.position, g.path, restBelow})
			}
		}
	}
	return kept, rest
}

func isVariant(t *arrow.StructType) bool {
	stored, err := schema.TypeFromArrow(t)
	return err == nil && stored.Kind == schema.Variant
}

// gapAt returns the gap at a position, if there is one.
func gapAt(gaps []gap, position int) (gap, bool) {
	for _, g := range gaps {
		if g.position == position {
			return g, true
		}
	}
	return gap{}, false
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

// keepsField reports whether the row of step s inherits a field because its struct lacks it, or a struct around it.
func (m *merge) keepsField(s *step, path fieldPath) bool {
	gaps := m.members[s.member].keptFields
	for depth, position := range path {
		g, ok := gapAt(gaps, position)
		switch {
		case !ok:
			return false
		case g.below == nil:
			return true
		case path[:depth+1].in(m.rows.Column(path[0])).IsNull(int(s.stored)):
			return false
		}
		gaps = g.below
	}
	return false
}

// keepsBelow reports whether the member's rows inherit only some fields of a struct.
func (m *member) keepsBelow(path fieldPath) bool {
	gaps := m.keptFields
	for _, position := range path {
		g, _ := gapAt(gaps, position)
		gaps = g.below
	}
	return len(gaps) > 0
}

// gatherFields replaces the fields of gathered structs, because each field may come from another row. The caller
// releases the result.
func (m *merge) gatherFields(o *outcome, steps []int32, path fieldPath, structs *array.Struct) (arrow.Array, error) {
	fields := make([]arrow.ArrayData, structs.NumField())
	for i := range fields {
		field, err := m.gatherValues(o, steps, append(slices.Clip(path), i))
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

// sameOutside reports whether two structs are equal, apart from the fields in a gap.
func (g gap) sameOutside(a, b value) bool {
	switch {
	case g.below == nil:
		return true
	case a.isNull() || b.isNull():
		return a.isNull() == b.isNull()
	}
	for position := range a.array.(*array.Struct).NumField() {
		first := a.parts(position)[0]
		second := b.parts(position)[0]
		inner, isGap := gapAt(g.below, position)
		if isGap && !inner.sameOutside(first, second) || !isGap && !first.equals(second) {
			return false
		}
	}
	return true
}
