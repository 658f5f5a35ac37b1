// Package clusterby reads the clustering columns of a table (Delta protocol, "Clustered Table").
package clusterby

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

// Domain is the metadata domain that has the clustering columns.
const Domain = "delta.clustering"

// Columns returns the clustering columns of a table, by physical names.
func Columns(domains map[string]*action.DomainMetadata) ([][]string, error) {
	d := domains[Domain]
	if d == nil || d.Removed {
		return nil, nil
	}
	var clustering struct {
		Columns [][]string `json:"clusteringColumns"`
	}
	if err := json.Unmarshal([]byte(d.Configuration), &clustering); err != nil {
		return nil, fmt.Errorf("the table's clustering columns: %w", err)
	}
	return clustering.Columns, nil
}

// Logical returns the logical names of a column, given its physical ones. A name that the table lacks stays as it is.
func Logical(t *schema.Table, physical []string) []string {
	path := slices.Clone(physical)
	fields := t.Fields
	for depth, name := range path {
		i := slices.IndexFunc(fields, func(f *schema.Field) bool { return f.PhysicalName == name })
		if i < 0 {
			break
		}
		path[depth] = fields[i].Name
		if fields[i].Type.Kind != schema.Struct {
			break
		}
		fields = fields[i].Type.Nested.Fields
	}
	return path
}
