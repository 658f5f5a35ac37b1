package feature

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/schema"
)

// A Need is a table feature that part of a commit requires.
type Need struct {
	Feature string
	What    string // the part that needs the feature, as text for people
}

// RowVersionField is the What of the need that an add has because of its default row commit version.
const RowVersionField = "defaultRowCommitVersion"

// ActionNeeds returns the features that an action needs, whatever the table's properties are.
func ActionNeeds(a action.Action) (needs []Need) {
	switch a := a.(type) {
	case *action.Add:
		if a.DeletionVector != nil {
			needs = append(needs, Need{"deletionVectors", "deletionVector"})
		}
		if a.BaseRowID != nil {
			needs = append(needs, Need{"rowTracking", "baseRowId"})
		}
		if a.DefaultRowCommitVersion != nil {
			needs = append(needs, Need{"rowTracking", RowVersionField})
		}
		if a.ClusteringProvider != nil {
			needs = append(needs, Need{"clustering", "clusteringProvider"})
		}
	case *action.Remove: // its row ids are only copies
		if a.DeletionVector != nil {
			needs = append(needs, Need{"deletionVectors", "deletionVector"})
		}
	case *action.CDC:
		needs = append(needs, Need{"changeDataFeed", "a change data file"})
	case *action.DomainMetadata:
		needs = append(needs, Need{domainFeature(a.Domain), "metadata domain " + a.Domain})
	}
	return needs
}

// domainFeature returns the feature that a metadata domain belongs to. Features that own a domain include
// domainMetadata.
func domainFeature(domain string) string {
	switch domain {
	case "delta.rowTracking":
		return "rowTracking"
	case "delta.clustering":
		return "clustering"
	}
	return "domainMetadata"
}

// propertyFeatures are the table properties that need a feature if they are true.
var propertyFeatures = map[string]string{
	property.AppendOnly:                              "appendOnly",
	"delta.enableChangeDataCapture":                  "changeDataFeed",
	property.ChangeDataFeed:                          "changeDataFeed",
	"delta.enableDeletionVectors":                    "deletionVectors",
	"delta.enableIcebergCompatV1":                    "icebergCompatV1",
	"delta.enableIcebergCompatV2":                    "icebergCompatV2",
	"delta.enableIcebergCompatV3":                    "icebergCompatV3",
	"delta.enableInCommitTimestamps":                 "inCommitTimestamp",
	property.RowTracking:                             "rowTracking",
	"delta.enableTypeWidening":                       "typeWidening",
	"delta.enableVariantShredding":                   "variantShredding",
	"delta.enableMaterializePartitionColumnsFeature": "materializePartitionColumns",
}

// columnFeatures are the keys in a column's metadata that need a feature.
var columnFeatures = map[string]string{
	"delta.invariants":           "invariants",
	"delta.generationExpression": "generatedColumns",
	"delta.identity.start":       "identityColumns",
	"delta.identity.step":        "identityColumns",
	"delta.typeChanges":          "typeWidening",
	"CURRENT_DEFAULT":            "allowColumnDefaults",
}

// MetadataNeeds returns the features that a table's metadata needs, in alphabetical order. table is its parsed schema,
// or nil if that cannot be read: nothing is known about such columns.
func MetadataNeeds(m *action.Metadata, table *schema.Table) []Need {
	if m == nil {
		return nil
	}
	var needs []Need
	for name, value := range m.Configuration {
		switch {
		case propertyFeatures[name] != "" && m.Enabled(name):
			needs = append(needs, Need{propertyFeatures[name], "table property " + name})
		case property.IsConstraint(name):
			needs = append(needs, Need{"checkConstraints", "table property " + name})
		case name == "delta.columnMapping.mode" && value != "" && !strings.EqualFold(value, "none"):
			needs = append(needs, Need{"columnMapping", "table property " + name})
		case name == "delta.checkpointPolicy" && strings.EqualFold(value, "v2"):
			needs = append(needs, Need{"v2Checkpoint", "table property " + name})
		}
	}
	if table != nil {
		for _, f := range table.Fields {
			needs = fieldNeeds(needs, f)
		}
	}
	slices.SortFunc(needs, func(a, b Need) int { return strings.Compare(a.Feature+a.What, b.Feature+b.What) })
	return slices.Compact(needs)
}

// fieldNeeds appends the features that a field of the schema needs, because of its metadata or its type.
func fieldNeeds(needs []Need, f *schema.Field) []Need {
	column := "column " + schema.QuoteName(f.Name)
	for key := range f.Metadata {
		if feature := columnFeatures[key]; feature != "" {
			needs = append(needs, Need{feature, column + ", which has " + key + ","})
		}
	}
	return typeNeeds(needs, column, f.Type)
}

func typeNeeds(needs []Need, column string, t schema.Type) []Need {
	switch t.Kind {
	case schema.TimestampNTZ:
		return append(needs, Need{"timestampNtz", column + " of type timestamp_ntz"})
	case schema.Variant:
		return append(needs, Need{"variantType", column + " of type variant"})
	case schema.Unknown:
		if name := strings.ToLower(t.Nested.Name); strings.HasPrefix(name, "geometry") ||
			strings.HasPrefix(name, "geography") {
			return append(needs, Need{"geospatial", column + " of type " + name})
		}
	case schema.Struct:
		for _, f := range t.Nested.Fields {
			needs = fieldNeeds(needs, f)
		}
	case schema.Array:
		return typeNeeds(needs, column, t.Nested.Elem)
	case schema.Map:
		return typeNeeds(typeNeeds(needs, column, t.Nested.Key), column, t.Nested.Elem)
	}
	return needs
}
