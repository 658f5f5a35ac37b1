// Package declared reads the key that a table declares by the property deltaskip.keys, and the bounds of its columns
// that don't fit into statistics.
//
// The key is a wish for a layout, and no constraint: compactions sort rows by it, and data files get small pages. Rows
// may have equal keys or NULL, and other writers may add unsorted files at any time. So no answer may assume
// that it is unique. It only says which rows an upsert by other columns may replace.
package declared

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// Property has the logical names of the key's columns as in SQL, with commas between them: "id", or "tenant,id".
const Property = "deltaskip.keys"

// Properties returns all properties of a table that changes by key. key is the value of [Property].
func Properties(key string) map[string]string {
	return map[string]string{
		Property:                         key,
		"delta.enableDeletionVectors":    "true",
		"delta.autoOptimize.autoCompact": "true",
	}
}

// Parse returns the columns of a table's key, in the declared order. It returns none if the table declares no key.
func Parse(t *schema.Table) ([]*schema.Column, error) {
	list := t.Configuration[Property]
	if strings.TrimSpace(list) == "" {
		return nil, nil
	}
	var columns []*schema.Column
	for _, path := range sqltext.SplitNames(list) {
		c, err := t.Lookup(path...)
		switch {
		case err != nil:
			return nil, err
		case len(path) > 1:
			return nil, fmt.Errorf("%s is a field of a struct, and a key consists of whole columns", c)
		case !sortable(c.Type):
			return nil, fmt.Errorf("%s has the type %s: choose columns of integers, decimals, dates, timestamps, "+
				"booleans, binary values, or strings without a collation", c, c.Type)
		case slices.Contains(columns, c):
			return nil, fmt.Errorf("%s appears twice", c)
		}
		columns = append(columns, c)
	}
	return columns, nil
}

// sortable reports whether Delta and Parquet agree on the order of a type. They differ on NaN and on collations.
func sortable(t schema.Type) bool {
	switch t.Kind {
	case schema.Boolean, schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Decimal, schema.Binary,
		schema.Date, schema.Timestamp, schema.TimestampNTZ:
		return true
	case schema.String:
		return t.Collation == ""
	}
	return false
}

// Keys is like [Parse], but takes an invalid property for none. Other engines don't know the property, and leave it as
// it is when they rename or drop a column.
func Keys(t *schema.Table) []*schema.Column {
	columns, _ := Parse(t)
	return columns
}

// SortedBy returns the columns of [Keys] by which the rows of a partition are sorted: all but partition columns.
func SortedBy(t *schema.Table) []*schema.Column {
	return slices.DeleteFunc(Keys(t), func(c *schema.Column) bool { return c.Partition })
}

// Format returns the value of [Property] for columns with the given logical names.
func Format(names ...string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = schema.QuoteName(name)
	}
	return strings.Join(quoted, ",")
}
