package compaction

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/schema"
)

// An order says how a compaction sorts rows. With the zero order, rows keep theirs.
type order struct {
	columns []*schema.Column
	name    string // see orderName
	isKey   bool   // the columns are the declared key, and not the clustering columns
}

func (o order) sorts() bool { return len(o.columns) > 0 }

// keyOrder returns the order of a table's declared key.
func keyOrder(t *schema.Table) order {
	keys := declared.SortedBy(t)
	return order{columns: keys, name: orderName(keys), isKey: true}
}

// clusteringOrder returns the order of a table without a valid key. It is usable even with a warning.
func clusteringOrder(t *schema.Table, clusterBy [][]string) (_ order, warning error) {
	columns, warning := clusteringColumns(t, clusterBy)
	if _, err := declared.Parse(t); err != nil {
		warning = fmt.Errorf("rows are not sorted by the table's key: set property %s again: %w",
			declared.Property, err)
	}
	// If these columns become the key, the files have to be written again, because a key needs small pages.
	return order{columns: columns, name: "clustered-" + orderName(columns)}, warning
}

// clusteringColumns returns the columns with the given physical names.
func clusteringColumns(t *schema.Table, clusterBy [][]string) (columns []*schema.Column, _ error) {
	for _, physical := range clusterBy {
		column, err := t.Lookup(clusterby.Logical(t, physical)...)
		if err != nil || column.Partition || !hasOrder(column.Type) {
			return nil, fmt.Errorf("rows are not sorted, because data files have no column %s with an "+
				"order: set the clustering columns again", strings.Join(physical, "."))
		}
		columns = append(columns, column)
	}
	return columns, nil
}

// CheckOrder returns a warning if a table's declared key contradicts its clustering columns, which have physical names.
// They agree if the key begins with these columns.
func CheckOrder(t *schema.Table, clusterBy [][]string) error {
	keys := declared.SortedBy(t)
	leading := keys[:min(len(keys), len(clusterBy))]
	notLeading := func(path []string) bool {
		return !slices.ContainsFunc(leading, func(c *schema.Column) bool { return slices.Equal(c.Physical, path) })
	}
	if len(keys) == 0 || !slices.ContainsFunc(clusterBy, notLeading) {
		return nil
	}
	return fmt.Errorf("the table's key (%s=%s) doesn't begin with its clustering columns: deltaskip sorts "+
		"new files by the key, other engines cluster them again, and lookups by key then read more. Cluster by the "+
		"key, turn clustering off, or unset the property", declared.Property, t.Configuration[declared.Property])
}

// clusteredByOthers reports whether a file is left to the program that has clustered it (Delta protocol, "Clustered
// Table"). Otherwise each program would undo the work of the other. Files of this package name no provider, so any
// program may cluster them. A purge is about deleted rows, which must go from all files.
func (c *compactor) clusteredByOthers(f *action.Add) bool {
	purged := c.o.Purge && deletedRows(f) > 0
	return c.clustered && f.ClusteringProvider != nil && *f.ClusteringProvider != "" && !purged
}
