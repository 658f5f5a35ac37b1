package feature

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

// includes has the features that other features require.
var includes = map[string][]string{
	"clustering": {"domainMetadata"}, "rowTracking": {"domainMetadata"}, "variantShredding": {"variantType"},
	"icebergCompatV1": {"columnMapping"}, "icebergCompatV2": {"columnMapping"},
	"icebergCompatV3": {"columnMapping", "rowTracking"},
	"catalogManaged":  {"inCommitTimestamp"},
	"collations":      {"domainMetadata"}, "collations-preview": {"domainMetadata"},
	"icebergWriterCompatV1": {"icebergCompatV2"}, "icebergWriterCompatV3": {"icebergCompatV3"},
	"columnMappingUsageTracking": {"columnMapping"}, "timestampNanos": {"timestampNtz"},
}

// basicFeatures are the features of writer version 2. Delta's own writers give them to every table.
var basicFeatures = []string{"appendOnly", "invariants"}

// ProtocolFor returns the lowest protocol for a table with the given metadata. It supports what the metadata needs, the
// features named in more, and those of before, the table's current protocol; before is nil for a new table. If before
// supports all of them, the result is before. Neither of its versions is ever lowered.
func ProtocolFor(m *action.Metadata, before *action.Protocol, more ...string) (*action.Protocol, error) {
	wanted := slices.Clone(more)
	for _, n := range MetadataNeeds(m, columnsOf(m)) {
		wanted = append(wanted, n.Feature)
	}
	for i := 0; i < len(wanted); i++ { // grows by the features that others include
		if !IsKnown(wanted[i]) {
			return nil, fmt.Errorf("table feature %s is not known", wanted[i])
		}
		wanted = append(wanted, includes[wanted[i]]...)
	}
	if before != nil && !slices.ContainsFunc(wanted, func(name string) bool { return Lacks(before, name) }) {
		return before, nil
	}
	wanted = slices.AppendSeq(wanted, maps.Keys(Supported(before)))
	wanted = append(wanted, basicFeatures...)
	slices.Sort(wanted)
	wanted = slices.Compact(wanted)
	least := cmp.Or(before, &action.Protocol{})
	if p := legacyProtocol(wanted); p != nil && least.MinWriterVersion < ListingWriter {
		p.MinReaderVersion = max(p.MinReaderVersion, least.MinReaderVersion)
		p.MinWriterVersion = max(p.MinWriterVersion, least.MinWriterVersion)
		return p, nil
	}
	p := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: ListingWriter, WriterFeatures: wanted}
	if least.MinReaderVersion > 1 {
		p.MinReaderVersion, p.ReaderFeatures = ListingReader, []string{}
	}
	for _, name := range wanted {
		if features[name].readers {
			// Delta on Spark writes reader version 2 if column mapping is the only one, which some readers reject.
			p.MinReaderVersion = ListingReader
			p.ReaderFeatures = append(p.ReaderFeatures, name)
		}
	}
	return p, nil
}

// columnsOf returns the schema in some metadata, or nil if there is none that can be read.
func columnsOf(m *action.Metadata) *schema.Table {
	if m == nil {
		return nil
	}
	table, err := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
	if err != nil {
		return nil
	}
	return table
}

// legacyProtocol returns the lowest protocol whose versions imply the given features, or nil if some have to be listed.
func legacyProtocol(wanted []string) *action.Protocol {
	p := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 1}
	for _, name := range wanted {
		f := features[name]
		if f.writer == 0 {
			return nil
		}
		p.MinReaderVersion, p.MinWriterVersion = max(p.MinReaderVersion, f.reader), max(p.MinWriterVersion, f.writer)
	}
	return p
}
