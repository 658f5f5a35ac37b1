package feature

import (
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestMissingFeaturesAreListedOrImplied(t *testing.T) {
	legacy := &action.Protocol{MinReaderVersion: 1, MinWriterVersion: 3}
	listing := &action.Protocol{
		MinReaderVersion: 1, MinWriterVersion: ListingWriter, WriterFeatures: []string{"brandNew", "appendOnly"},
	}
	for _, tt := range []struct {
		name string
		set  Set
		p    *action.Protocol
		want []string
	}{
		{"no names mean the known features", Honoured(nil), listing, []string{"brandNew"}},
		{"an empty list means none", Honoured([]string{}), listing, []string{"appendOnly", "brandNew"}},
		{"a listing implies nothing", Supported(listing), legacy, []string{"checkConstraints", "invariants"}},
		{"versions imply features", Supported(legacy), listing, []string{"brandNew"}},
		{"no protocol has none", Supported(nil), nil, nil},
	} {
		if got := tt.set.Missing(tt.p); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestAFeatureIsNotLackingUnderAnOlderName(t *testing.T) {
	for name, older := range map[string]string{
		"timestampNtz": "timestampWithoutTimezone",
		"variantType":  "variantType-preview",
		"geospatial":   "geospatial-dev",
	} {
		p := &action.Protocol{WriterFeatures: []string{older}}
		if Lacks(p, name) || Supports(p, name) || !Lacks(p, "rowTracking") {
			t.Errorf("%s isn't taken for another name of %s alone", older, name)
		}
	}
}

func TestNestedColumnsHaveNeeds(t *testing.T) {
	m := metadataOf("delta.appendOnly=true", "delta.enableRowTracking=false")
	m.SchemaString = strings.Replace(m.SchemaString, `"long"`,
		`{"type":"array","elementType":"timestamp_ntz","containsNull":true}`, 1)
	want := []Need{
		{"appendOnly", "table property delta.appendOnly"},
		{"timestampNtz", "column id of type timestamp_ntz"},
	}
	if got := MetadataNeeds(m, columnsOf(m)); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	if got := MetadataNeeds(m, nil); !slices.Equal(got, want[:1]) {
		t.Errorf("without a schema: got %v", got)
	}
}
