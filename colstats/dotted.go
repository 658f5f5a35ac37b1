package colstats

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/schema"
)

// Daft, and delta-rs with PyArrow's writer, write the statistics of field b in struct a under the key "a.b". Then a
// column that is named "a.b" seems to have these statistics instead of its own. Other writers keep the statistics of a
// in an object with that name. So if this object is missing, the statistics of "a.b" count as missing, too.

// A dottedColumn is a column whose statistics may be those of a nested field.
type dottedColumn struct {
	column int // index of the demand
	nested int // index of the root's field that contains the nested field
}

// watchDotted makes the reader look for the objects that show to which column the statistics of dotted names belong.
func (r *reader) watchDotted(table *schema.Table) {
	for i := range r.columns {
		if name, ok := statsname.NestedBeside(table, r.columns[i].demand.Column); ok {
			r.root.field(name)
			r.dotted = append(r.dotted, dottedColumn{column: i, nested: r.root.ids[name]})
		}
	}
}

// dropDotted clears the current row's statistics of dotted columns that may belong to nested fields.
func (r *reader) dropDotted() {
	for _, d := range r.dotted {
		for _, sd := range [...]side{minimum, maximum, nullCount} {
			if r.root.fields[d.nested].object[sd] != r.visit {
				r.columns[d.column].drop(r.row, sd)
			}
		}
	}
}

// withoutDotted returns the leaves without those of dotted columns, because a checkpoint's structs don't show how the
// writer's text was nested.
func (r *reader) withoutDotted(demands []RawDemand) []RawDemand {
	if len(r.dotted) == 0 || r.trustAll&OwnNulls != 0 {
		return demands
	}
	demands = slices.Clone(demands)
	for _, d := range r.dotted {
		demands[d.column] = RawDemand{}
	}
	return demands
}
