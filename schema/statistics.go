package schema

import (
	"strconv"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
)

// defaultIndexedColumns is the default of delta.dataSkippingNumIndexedCols.
const defaultIndexedColumns = 32

// StatisticsColumns returns the data columns for which writers should collect statistics, in schema order. Fields of
// structs count as separate columns. The table property delta.dataSkippingStatsColumns lists the columns. Without it,
// they are the first columns, up to delta.dataSkippingNumIndexedCols. Files may have statistics for other columns, and
// may lack some for these.
func (t *Table) StatisticsColumns() []*Column {
	names, named := t.Configuration["delta.dataSkippingStatsColumns"]
	most := defaultIndexedColumns
	if n, err := strconv.Atoi(t.Configuration["delta.dataSkippingNumIndexedCols"]); err == nil {
		most = n
	}
	wanted := map[*Column]bool{}
	for _, path := range sqltext.SplitNames(names) {
		if c, err := t.Lookup(path...); err == nil {
			wanted[c] = true
		}
	}
	var columns []*Column
	seen := 0
	var walk func(parent *Column, fields []*Field, parentWanted bool)
	walk = func(parent *Column, fields []*Field, parentWanted bool) {
		for _, f := range fields {
			c := t.column(parent, f)
			in := parentWanted || wanted[c]
			switch {
			case c.Partition:
			case f.Type.Kind == Struct:
				walk(c, f.Type.Nested.Fields, in)
			case named && in, !named && (most < 0 || seen < most):
				columns = append(columns, c)
				seen++
			}
		}
	}
	const parentWanted = false // the top level has no parent
	walk(nil, t.Fields, parentWanted)
	return columns
}
