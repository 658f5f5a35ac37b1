package declared

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/schema"
)

// StatisticsColumns returns the columns that get statistics in adds and in checkpoints: those of the table's
// properties, its clustering columns (Delta protocol, "Clustered Table"), and its key. clusterBy has physical paths.
func StatisticsColumns(t *schema.Table, clusterBy [][]string) []*schema.Column {
	columns := t.StatisticsColumns()
	add := func(c *schema.Column) {
		if !c.Partition && c.Type.Kind != schema.Struct && !slices.Contains(columns, c) {
			columns = append(columns, c)
		}
	}
	for _, physical := range clusterBy {
		if len(physical) == 0 {
			continue
		}
		if c, err := t.Lookup(clusterby.Logical(t, physical)...); err == nil && slices.Equal(c.Physical, physical) {
			add(c)
		}
	}
	for _, c := range Keys(t) {
		add(c)
	}
	return columns
}
