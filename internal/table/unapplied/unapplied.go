// Package unapplied finds the settings of a definition that an existing table lacks. Creating a table never changes one
// that already exists, so the library and the command warn of them.
package unapplied

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// Settings describes each property, feature, key and clustering that d asks for and the table doesn't have.
func Settings(head *deltalog.Head, d definition.Options) (lacking []string) {
	features := slices.Clone(d.Features)
	wanted := propertiesOf(d, head.Metadata.Configuration)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		want := wanted[name]
		have, isSet := head.Metadata.Configuration[name]
		switch feature, isFeature := strings.CutPrefix(name, property.FeaturePrefix); {
		case isFeature:
			features = append(features, feature)
		case !isSet:
			lacking = append(lacking, fmt.Sprintf("property %s=%s", name, want))
		case name == declared.Property && sameColumns(sqltext.SplitNames(have), sqltext.SplitNames(want)):
		case !strings.EqualFold(have, want):
			lacking = append(lacking, fmt.Sprintf("property %s=%s (the table has %s)", name, want, have))
		}
	}
	for _, feature := range features {
		if !supports(head, feature) {
			lacking = append(lacking, "feature "+feature)
		}
	}
	columns := strings.Join(d.ClusterBy, ",")
	if columns != "" && !sameColumns(clusteringOf(head), sqltext.SplitNames(columns)) {
		lacking = append(lacking, "clustering by "+columns)
	}
	return lacking
}

// propertiesOf returns the properties that d asks for. The properties of a key are defaults, which a table may
// override.
func propertiesOf(d definition.Options, existing map[string]string) map[string]string {
	wanted := map[string]string{}
	if len(d.Keys) > 0 {
		wanted = declared.Properties(declared.Format(d.Keys...))
		maps.DeleteFunc(wanted, func(name, _ string) bool { return name != declared.Property && existing[name] != "" })
	}
	for name, value := range d.Properties {
		name, value = property.Normalize(name, value)
		wanted[name] = value
	}
	return wanted
}

// supports reports whether a table has a feature, which may be in any letter case.
func supports(head *deltalog.Head, name string) bool {
	return slices.ContainsFunc(feature.Known(), func(known string) bool {
		if !strings.EqualFold(known, name) {
			return false
		}
		have := head.Protocol // an old one has features without listing them
		needed, err := feature.ProtocolFor(head.Metadata, have, known)
		return err == nil && needed.MinWriterVersion == have.MinWriterVersion &&
			len(needed.WriterFeatures) == len(have.WriterFeatures)
	})
}

// clusteringOf returns the logical names of a table's clustering columns, or none if they can't be read.
func clusteringOf(head *deltalog.Head) [][]string {
	m := head.Metadata
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil
	}
	columns, _ := clusterby.Columns(head.Domains)
	for i, physical := range columns {
		columns[i] = clusterby.Logical(table, physical)
	}
	return columns
}

func sameColumns(a, b [][]string) bool {
	return slices.EqualFunc(a, b, func(a, b []string) bool { return slices.EqualFunc(a, b, strings.EqualFold) })
}
