package conflict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/schema"
)

// A need is a table feature that part of a commit requires.
type need struct {
	feature string
	what    string // the part that needs the feature, as text for people
}

const rowVersionField = "defaultRowCommitVersion"

// widening is the other feature under which Delta has written defaultRowCommitVersion. Its preview used that field to
// recognize files of an earlier type.
var widening = need{feature: "typeWidening"}

// lacks reports whether a protocol supports a feature under none of its names.
func (n need) lacks(p *action.Protocol) bool {
	if n.feature == "timestampNtz" && supports(p, "timestampWithoutTimezone") {
		return false
	}
	return !supports(p, n.feature) && !supports(p, n.feature+"-preview") && !supports(p, n.feature+"-dev")
}

// checkActionNeeds rejects actions that need a feature that the table doesn't have.
func checkActionNeeds(t *candidate) error {
	for _, a := range t.actions {
		for _, n := range needsOf(a) {
			if !n.lacks(t.protocol) || n.what == rowVersionField && !widening.lacks(t.protocol) ||
				leftovers[n.feature] && t.addsExisting(a) || removesDomain(a) && !n.lacks(t.txn.Protocol) {
				continue
			}
			return lacking(a, n)
		}
	}
	// Readers use an in-commit timestamp as the time of the commit. The committer writes one only if the table property
	// is set.
	if info := t.txn.CommitInfo; info != nil && info.InCommitTimestamp() != nil &&
		!t.metadata.Enabled(propInCommitTimestamps) {
		if n := (need{"inCommitTimestamp", "inCommitTimestamp"}); n.lacks(t.protocol) {
			return lacking(info, n)
		}
	}
	return nil
}

// removesDomain reports whether an action removes a metadata domain. It may share a commit with the protocol that
// drops its feature.
func removesDomain(a action.Action) bool {
	d, isDomain := a.(*action.DomainMetadata)
	return isDomain && d.Removed
}

// leftovers are the features whose fields stay in existing files after the feature was dropped. They do no harm there.
var leftovers = map[string]bool{"rowTracking": true, "clustering": true}

// addsExisting reports whether an action adds a file that the table has, or had: with other rows deleted, or by a
// RESTORE.
func (t *candidate) addsExisting(a action.Action) bool {
	add, ok := a.(*action.Add)
	return ok && (takesOverFiles(t.operation) || t.read.removes.get(dataFileOf(add.Path)) != nil)
}

func lacking(a action.Action, n need) error {
	e := &TransactionError{Action: a.Name(), Feature: n.feature}
	switch a := a.(type) {
	case *action.Add:
		e.Path = a.Path
	case *action.Remove:
		e.Path = a.Path
	case *action.CDC:
		e.Path = a.Path
	}
	e.Reason = fmt.Sprintf(
		"%s: %s needs table feature %s, which the table doesn't support: leave it out, or add the feature by a "+
			"protocol action",
		a.Name(), n.what, n.feature)
	return e
}

// needsOf returns the features that an action needs, whatever the table's properties are.
func needsOf(a action.Action) (needs []need) {
	switch a := a.(type) {
	case *action.Add:
		if a.DeletionVector != nil {
			needs = append(needs, need{"deletionVectors", "deletionVector"})
		}
		if a.BaseRowID != nil {
			needs = append(needs, need{"rowTracking", "baseRowId"})
		}
		if a.DefaultRowCommitVersion != nil {
			needs = append(needs, need{"rowTracking", rowVersionField})
		}
		if a.ClusteringProvider != nil {
			needs = append(needs, need{"clustering", "clusteringProvider"})
		}
	case *action.Remove: // its row ids are only copies
		if a.DeletionVector != nil {
			needs = append(needs, need{"deletionVectors", "deletionVector"})
		}
	case *action.CDC:
		needs = append(needs, need{"changeDataFeed", "a change data file"})
	case *action.DomainMetadata:
		needs = append(needs, need{domainFeature(a.Domain), "metadata domain " + a.Domain})
	}
	return needs
}

// domainFeature returns the feature that a metadata domain belongs to. Features that own a domain include
// domainMetadata.
func domainFeature(domain string) string {
	switch domain {
	case rowTrackingDomain:
		return "rowTracking"
	case "delta.clustering":
		return "clustering"
	}
	return "domainMetadata"
}

// checkMetadataNeeds rejects metadata that needs a feature that the table doesn't have. Existing faults of the table
// are accepted: a commit that changes something else doesn't have to repair them.
func checkMetadataNeeds(t *candidate) error {
	own, protocol := first[*action.Metadata](t.actions), first[*action.Protocol](t.actions)
	if own == nil && protocol == nil {
		return nil
	}
	before := metadataNeeds(t.txn.Metadata)
	for _, n := range metadataNeeds(t.metadata) {
		if !n.lacks(t.protocol) || slices.Contains(before, n) && n.lacks(t.txn.Protocol) {
			continue
		}
		if own == nil { // the protocol takes the feature away
			return &TransactionError{Action: protocol.Name(), Feature: n.feature,
				Reason: fmt.Sprintf("protocol: the table needs feature %s because of %s: "+
					"keep the feature, or change the metadata as well", n.feature, n.what)}
		}
		return lacking(own, n)
	}
	return nil
}

// propertyFeatures are the table properties that need a feature if they are true.
var propertyFeatures = map[string]string{
	propAppendOnly:                                   "appendOnly",
	"delta.enableChangeDataCapture":                  "changeDataFeed",
	"delta.enableChangeDataFeed":                     "changeDataFeed",
	propDeletionVectors:                              "deletionVectors",
	"delta.enableIcebergCompatV1":                    "icebergCompatV1",
	"delta.enableIcebergCompatV2":                    "icebergCompatV2",
	"delta.enableIcebergCompatV3":                    "icebergCompatV3",
	propInCommitTimestamps:                           "inCommitTimestamp",
	propRowTracking:                                  "rowTracking",
	propTypeWidening:                                 "typeWidening",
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

// metadataNeeds returns the features that a table's metadata needs, in alphabetical order.
func metadataNeeds(m *action.Metadata) []need {
	if m == nil {
		return nil
	}
	var needs []need
	for name, value := range m.Configuration {
		switch {
		case propertyFeatures[name] != "" && m.Enabled(name):
			needs = append(needs, need{propertyFeatures[name], "table property " + name})
		case property.IsConstraint(name):
			needs = append(needs, need{"checkConstraints", "table property " + name})
		case name == propColumnMappingMode && value != "" && !strings.EqualFold(value, "none"):
			needs = append(needs, need{"columnMapping", "table property " + name})
		case name == propCheckpointPolicy && strings.EqualFold(value, "v2"):
			needs = append(needs, need{"v2Checkpoint", "table property " + name})
		}
	}
	if table, err := parsedTable(m); err == nil { // nothing is known about a schema that cannot be read
		for _, f := range table.Fields {
			needs = fieldNeeds(needs, f)
		}
	}
	slices.SortFunc(needs, func(a, b need) int { return strings.Compare(a.feature+a.what, b.feature+b.what) })
	return slices.Compact(needs)
}

// fieldNeeds appends the features that a field of the schema needs, because of its metadata or its type.
func fieldNeeds(needs []need, f *schema.Field) []need {
	column := "column " + schema.QuoteName(f.Name)
	for key := range f.Metadata {
		if feature := columnFeatures[key]; feature != "" {
			needs = append(needs, need{feature, column + ", which has " + key + ","})
		}
	}
	return typeNeeds(needs, column, f.Type)
}

func typeNeeds(needs []need, column string, t schema.Type) []need {
	switch t.Kind {
	case schema.TimestampNTZ:
		return append(needs, need{"timestampNtz", column + " of type timestamp_ntz"})
	case schema.Variant:
		return append(needs, need{"variantType", column + " of type variant"})
	case schema.Unknown:
		if name := strings.ToLower(t.Nested.Name); strings.HasPrefix(name, "geometry") ||
			strings.HasPrefix(name, "geography") {
			return append(needs, need{"geospatial", column + " of type " + name})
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
