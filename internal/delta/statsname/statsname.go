// Package statsname decides from a schema whose statistics may stand under a column's name. Some writers put those of
// a nested field there: see dotted.go and writers.go in package colstats. It also decides which statistics a column
// should have.
package statsname

import (
	"reflect"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// NestedBeside returns the physical name of the column that may contain a nested field whose dotted path is the name of
// c.
func NestedBeside(table *schema.Table, c *schema.Column) (name string, ok bool) {
	if table == nil || c.Partition || len(c.Physical) != 1 || !strings.Contains(c.Physical[0], ".") {
		return "", false
	}
	i := slices.IndexFunc(table.Fields, func(f *schema.Field) bool {
		nests := f.Type.Kind == schema.Struct || f.Type.Kind == schema.Array || f.Type.Kind == schema.Map
		return nests && strings.HasPrefix(c.Physical[0], f.PhysicalName+".")
	})
	if i < 0 {
		return "", false
	}
	return table.Fields[i].PhysicalName, true
}

// entryNames are the names under which null counts of entries were written. They are the last elements of the entries'
// paths in the file.
var entryNames = []string{"key", "value", "item", "element"}

// SharesNullCount reports whether the null count under a column's name may belong to the entries of a map or list, or
// may include empty lists and maps.
//
// The map or list may also have been dropped, which requires column mapping. With column mapping, new columns have
// random physical names, so only older columns are in doubt.
func SharesNullCount(table *schema.Table, c *schema.Column) bool {
	if c.Type.Kind == schema.Array || c.Type.Kind == schema.Map {
		return true
	}
	if table == nil || len(c.Physical) != 1 || !slices.Contains(entryNames, c.Physical[0]) {
		return false
	}
	if table.MappingMode() != "none" {
		return true
	}
	return slices.ContainsFunc(table.Fields, func(f *schema.Field) bool { return hasEntries(f.Type) })
}

// hasEntries reports whether a type is a list or a map, or contains one.
func hasEntries(t schema.Type) bool {
	switch t.Kind {
	case schema.Array, schema.Map:
		return true
	case schema.Struct:
		return slices.ContainsFunc(t.Nested.Fields, func(f *schema.Field) bool { return hasEntries(f.Type) })
	}
	return false
}

// A Demand is a colstats.Demand.
type Demand struct {
	Column        *schema.Column
	Bounds, Nulls bool
}

// Covers reports whether the facts for one demand also serve another, which may belong to another version of the table.
func Covers(haveIn *schema.Table, have Demand, wantIn *schema.Table, want Demand) bool {
	lacks := want.Bounds && !have.Bounds || want.Nulls && !have.Nulls
	return !lacks && same(haveIn, have.Column, wantIn, want.Column)
}

// same reports whether statistics prove the same about two columns. They may belong to two versions of a table.
func same(tableOfA *schema.Table, a *schema.Column, tableOfB *schema.Table, b *schema.Column) bool {
	if a == b {
		return true
	}
	if tableOfA == tableOfB || !slices.Equal(a.Physical, b.Physical) {
		return false
	}
	// What statistics prove depends on the column's own definition, and on two properties of the columns beside it.
	besideA, _ := NestedBeside(tableOfA, a)
	besideB, _ := NestedBeside(tableOfB, b)
	return sameDefinition(a, b) && besideA == besideB && SharesNullCount(tableOfA, a) == SharesNullCount(tableOfB, b)
}

// sameDefinition compares two columns without the free-form metadata of their fields. What affects statistics has been
// parsed from it, and the rest may change with each commit, like the high-water mark of an identity column.
func sameDefinition(a, b *schema.Column) bool {
	bare := func(c schema.Column) schema.Column {
		c.Field = new(*c.Field)
		c.Field.Metadata = nil
		return c
	}
	return reflect.DeepEqual(bare(*a), bare(*b))
}
