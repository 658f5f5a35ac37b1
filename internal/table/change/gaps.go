package change

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// A gap is a column or a field that rows lack, or that has such fields below it. All rows lack it if the type of their
// batch does. Single rows lack it if they come from JSON ([datacolumn.Missing]), or if Unchanged names it.
//
// Its methods take an entry of the array that the batch has for it. That is a row, or an element within lists and maps.
type gap struct {
	position int    // among the columns of the stored form, or the fields of its struct
	path     string // with dots

	all  bool              // all entries lack the whole value
	rows datacolumn.RowSet // these entries do; may be nil

	// below has the gaps among the fields of a struct, in the elements of a list, or in the key and the value of a map.
	// Gaps are always in the order of their positions.
	below []gap
	lists array.ListLike // the batch's lists or maps, if single elements lack something; otherwise nil
}

// lacks reports whether an entry lacks the whole value. g may be nil.
func (g *gap) lacks(entry int) bool { return g != nil && (g.all || bitset.Has(g.rows, entry)) }

// mayLack reports whether an entry may lack the value or a part of it.
func (g *gap) mayLack(entry int) bool { return g.isInType() || g.isMarked(entry) }

// isInType reports whether the type of the batch lacks the value or a part of it.
func (g gap) isInType() bool { return g.all || slices.ContainsFunc(g.below, gap.isInType) }

// lacksWhole reports whether some entry lacks the whole value.
func (g gap) lacksWhole() bool { return g.all || bitset.Any(g.rows) }

func (g gap) isEmpty() bool { return !g.lacksWhole() && len(g.below) == 0 }

// onlyBelow returns the gap without the entries that lack the whole value.
func (g gap) onlyBelow() gap {
	g.all = false
	g.rows = nil
	return g
}

// isMarked reports whether an entry lacks something that the type of its batch has.
func (g *gap) isMarked(entry int) bool {
	if bitset.Has(g.rows, entry) {
		return true
	}
	first, end := entry, entry+1
	if g.lists != nil {
		from, to := g.lists.ValueOffsets(entry)
		first, end = int(from), int(to)
	}
	for i := range g.below {
		for part := first; part < end; part++ {
			if g.below[i].isMarked(part) {
				return true
			}
		}
	}
	return false
}

// firstPart returns the entry below g at which the parts of an entry begin.
func (g *gap) firstPart(entry int) int {
	if g.lists == nil {
		return entry
	}
	first, _ := g.lists.ValueOffsets(entry)
	return int(first)
}

// searchGap is [slices.BinarySearch] by position.
func searchGap(gaps []gap, position int) (i int, found bool) {
	return slices.BinarySearchFunc(gaps, position, func(g gap, position int) int {
		return cmp.Compare(g.position, position)
	})
}

// gapAt returns the gap at a position, or nil.
func gapAt(gaps []gap, position int) *gap {
	if i, found := searchGap(gaps, position); found {
		return &gaps[i]
	}
	return nil
}

// A fieldList is a schema or a struct type.
type fieldList interface {
	NumFields() int
	Field(i int) arrow.Field
}

// indexOf returns the position of a field, by its name in any letter case, or -1. The field is most likely at guess.
func indexOf(fields fieldList, name string, guess int) int {
	n := fields.NumFields()
	for i := range n {
		if at := (guess + i) % n; strings.EqualFold(fields.Field(at).Name, name) {
			return at
		}
	}
	return -1
}

// gapsOf returns the gaps of a batch among the columns of a table.
func gapsOf(table *arrow.Schema, batch arrow.RecordBatch) []gap {
	return gapsAmong(table, batch.Schema(), batch.Columns(), "")
}

// gapsAmong returns the gaps of a batch among some fields of the table. arrays is parallel to given, or nil if the
// types have all gaps.
func gapsAmong(table, given fieldList, arrays []arrow.Array, prefix string) (gaps []gap) {
	for i := range table.NumFields() {
		f := table.Field(i)
		at := indexOf(given, f.Name, i)
		var marked arrow.Array
		if at >= 0 && arrays != nil && datacolumn.HasMarks(arrays[at]) {
			marked = arrays[at]
		}
		if _, nested := f.Type.(arrow.NestedType); at >= 0 && !nested && marked == nil {
			continue
		}
		g := gap{position: i, path: prefix + schema.QuoteName(f.Name), all: at < 0}
		if marked != nil {
			g.rows = datacolumn.Missing(marked)
			g.lists, _ = marked.(array.ListLike)
		}
		if at >= 0 {
			g.below = gapsBelow(f.Type, given.Field(at).Type, arraysBelow(marked), g.path+".")
		}
		if !g.isEmpty() {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// arraysBelow returns the fields of structs, the keys and values of maps, or the elements of lists. Otherwise it
// returns nil.
func arraysBelow(a arrow.Array) (below []arrow.Array) {
	switch a := a.(type) {
	case *array.Struct:
		for i := range a.NumField() {
			below = append(below, a.Field(i))
		}
	case *array.Map:
		below = []arrow.Array{a.Keys(), a.Items()}
	case array.ListLike:
		below = []arrow.Array{a.ListValues()}
	}
	return below
}

// gapsBelow returns the gaps within a nested type. A type of another kind has none: it is either Arrow's null, which
// sets the whole value, or an error that the table's gate reports. arrays is as for gapsAmong.
func gapsBelow(table, given arrow.DataType, arrays []arrow.Array, prefix string) []gap {
	switch given := given.(type) {
	case *arrow.DictionaryType:
		return gapsBelow(table, given.ValueType, nil, prefix)
	case *arrow.RunEndEncodedType:
		return gapsBelow(table, given.Encoded(), nil, prefix)
	case arrow.ExtensionType:
		return gapsBelow(table, given.StorageType(), nil, prefix)
	case *arrow.StructType:
		if table, ok := table.(*arrow.StructType); ok {
			return gapsAmong(table, given, arrays, prefix)
		}
	case *arrow.MapType:
		if table, ok := table.(*arrow.MapType); ok {
			return gapsAmong(entryOf(table), entryOf(given), arrays, prefix)
		}
	case arrow.ListLikeType:
		if table, ok := table.(*arrow.ListType); ok {
			return gapsAmong(elementOf(table), elementOf(given), arrays, prefix)
		}
	}
	return nil
}

// entryOf and elementOf give the parts of maps and lists their usual names. A batch may have others.
func entryOf(t *arrow.MapType) fieldList {
	return arrow.StructOf(arrow.Field{Name: "key", Type: t.KeyType()}, arrow.Field{Name: "value", Type: t.ItemType()})
}

func elementOf(t arrow.ListLikeType) fieldList {
	return arrow.StructOf(arrow.Field{Name: "element", Type: t.Elem()})
}
