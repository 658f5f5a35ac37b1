package predicate

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

func TestSourceNames(t *testing.T) {
	target := &schema.Table{Fields: []*schema.Field{{Name: "id"}, {Name: "n"}, {Name: "kept"}}}
	m, err := ParseMerge(`MERGE INTO t USING s ON t.id = s.id AND kept = S.ID
		WHEN MATCHED AND exists(s.part.list, x -> x = op) THEN UPDATE SET kept = t.other
		WHEN NOT MATCHED THEN INSERT (kept) VALUES (n)
		WHEN NOT MATCHED BY SOURCE AND gone THEN DELETE`, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := m.SourceNames(target), []string{"id", "part", "op", "n"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
