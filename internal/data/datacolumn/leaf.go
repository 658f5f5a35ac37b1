package datacolumn

import (
	"bytes"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A leafColumn is a leaf of a data file that is read. A nested column has several.
type leafColumn struct {
	name        string // of the table's column, for errors
	node        *leaf.Node
	needsLevels bool // a struct or a list above the leaf is built from its levels

	// The other fields are zero if only the levels are needed.
	typ schema.Type
	to  arrow.DataType
	// slot is the definition level from which an entry has a place in the array of the leaf's values. Entries below it
	// stand for lists that are empty or NULL.
	slot     uint8
	decodeAs *leaf.Node   // node, with the annotations by which its values are decoded
	calendar *oldCalendar // nil if the file has today's calendar
}

func (f *File) newLeafColumn(c *Column) *leafColumn {
	decodeAs := *c.Node
	l := &leafColumn{name: c.Name, node: c.Node, typ: c.Type, to: c.to, slot: c.slot, decodeAs: &decodeAs}
	l.needsLevels = c.Node.Rep > 0
	// INT96 doesn't say whether it is an instant, and old versions of delta-rs didn't mark instants as UTC. Like Spark,
	// go by the table's type.
	decodeAs.UTC = c.Type.Kind != schema.TimestampNTZ
	if decodeAs.OldCalendar {
		decodeAs.OldCalendar, l.calendar = false, f.oldCalendar()
	}
	return l
}

// sameAs reports whether two leaves have the same values in the same form.
func (l *leafColumn) sameAs(other *leafColumn) bool {
	if l.node != other.node || l.to == nil || other.to == nil {
		return false
	}
	return l.slot == other.slot && l.typ.Kind == other.typ.Kind && arrow.TypeEqual(l.to, other.to)
}

// convert converts values to the type of the table's column, given the levels of their entries. It releases them, and
// the caller releases the result.
func (l *leafColumn) convert(values arrow.Array, def []uint8, mem memory.Allocator) (arrow.Array, error) {
	defer values.Release()
	nulls := 0
	if len(def) > 0 {
		nulls = values.Len() - bytes.Count(def, []byte{l.node.Def})
	}
	switch {
	case nulls == values.Len():
		return array.MakeArrayOfNull(mem, l.to, nulls), nil
	case values.NullN() != nulls || values.DataType().ID() == arrow.NULL:
		return nil, fmt.Errorf("the file has values that can't be read as %s", l.typ)
	case l.calendar != nil:
		return l.calendar.convert(values, l.typ, l.to, mem)
	}
	return Convert(values, l.typ, l.to, mem)
}

// Release releases the arrays that are not nil.
func Release(arrays []arrow.Array) {
	for _, a := range arrays {
		if a != nil {
			a.Release()
		}
	}
}
