package checkpoint

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

func TestStructHasTheKeyAndTheClusteringColumns(t *testing.T) {
	var fields []string
	for _, name := range []string{"first", "other", "clustered", "key", "part"} {
		fields = append(fields, fmt.Sprintf(`{"name":%q,"type":"long","nullable":true,"metadata":{}}`, name))
	}
	table, err := schema.Parse(`{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}`, []string{"part"},
		map[string]string{"delta.dataSkippingNumIndexedCols": "1", "deltaskip.keys": "part,key,first"})
	if err != nil {
		t.Fatal(err)
	}
	clustering := &action.DomainMetadata{
		Domain: "delta.clustering", Configuration: `{"clusteringColumns":[["clustered"],["dropped"],[]]}`,
	}
	var got []string
	for _, c := range newStatsTree(&State{Table: table, Others: []action.Action{clustering}}, nil).columns {
		got = append(got, c.nulls.name)
	}
	if want := []string{"first", "clustered", "key"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
