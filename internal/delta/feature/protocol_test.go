package feature

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deltaskip/deltaskip/action"
)

// metadataOf returns the metadata of a table with one integer column, and with properties of the form key=value.
func metadataOf(properties ...string) *action.Metadata {
	m := &action.Metadata{
		SchemaString:  `{"type":"struct","fields":[{"name":"id","type":"long","nullable":true,"metadata":{}}]}`,
		Configuration: map[string]string{},
	}
	for _, p := range properties {
		key, value, _ := strings.Cut(p, "=")
		m.Configuration[key] = value
	}
	return m
}

func TestProtocolFor(t *testing.T) {
	basic := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 2}
	listed := func(readers []string, writers ...string) *action.Protocol {
		p := &action.Protocol{
			MinReaderVersion: 1, MinWriterVersion: 7, ReaderFeatures: readers, WriterFeatures: writers,
		}
		if readers != nil {
			p.MinReaderVersion = 3
		}
		return p
	}
	tests := []struct {
		name       string
		properties []string
		before     *action.Protocol
		more       []string
		want       *action.Protocol
	}{
		{name: "nothing is needed", want: basic},
		{name: "what version 2 has", properties: []string{"delta.appendOnly=true"}, want: basic},
		{name: "versions that imply the features", properties: []string{"delta.enableChangeDataFeed=true"},
			want: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 4}},
		{name: "a version for readers", properties: []string{"delta.columnMapping.mode=name"},
			want: &action.Protocol{MinReaderVersion: 2, MinWriterVersion: 5}},
		{name: "a feature that no version implies", properties: []string{"delta.enableInCommitTimestamps=true"},
			want: listed(nil, "appendOnly", "inCommitTimestamp", "invariants")},
		{name: "a feature for readers",
			properties: []string{"delta.enableDeletionVectors=true", "delta.columnMapping.mode=name"},
			want: listed([]string{"columnMapping", "deletionVectors"}, "appendOnly", "columnMapping", "deletionVectors",
				"invariants")},
		{name: "a feature that includes others", more: []string{"clustering"},
			want: listed(nil, "appendOnly", "clustering", "domainMetadata", "invariants")},
		{name: "the current protocol suffices", properties: []string{"delta.enableChangeDataFeed=true"},
			before: listed(nil, "changeDataFeed"), want: listed(nil, "changeDataFeed")},
		{name: "the current protocol lacks one", before: &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 3},
			more: []string{"domainMetadata"},
			want: listed(nil, "appendOnly", "checkConstraints", "domainMetadata", "invariants")},
	}
	for _, tt := range tests {
		m := metadataOf(tt.properties...)
		got, err := ProtocolFor(m, tt.before, tt.more...)
		if diff := cmp.Diff(tt.want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", tt.name, err, diff)
		}
	}
	if _, err := ProtocolFor(nil, nil, "brandNew"); err == nil {
		t.Error("an unknown feature has a protocol")
	}
}
