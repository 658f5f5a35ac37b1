package table

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
)

// The log holds an empty partition value as NULL, also if an expression has generated it.
func TestAGeneratedPartitionValueMayBeEmpty(t *testing.T) {
	generated := arrow.MetadataFrom(map[string]string{"delta.generationExpression": "substring(name, 3)"})
	s := arrow.NewSchema([]arrow.Field{
		{Name: "name", Type: arrow.BinaryTypes.String, Nullable: true},
		{Name: "rest", Type: arrow.BinaryTypes.String, Nullable: true, Metadata: generated},
	}, nil)
	table, err := deltaskip.InMemory(t.Context(), s, deltaskip.Definition{PartitionBy: []string{"rest"}})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if _, err := deltaskip.AppendRows(t.Context(), table, []struct{ Name string }{{"ab"}, {"abc"}}); err != nil {
		t.Fatal(err)
	}
	if n, err := table.Count(t.Context(), deltaskip.Where("rest IS NULL AND name = 'ab'")); n != 1 || err != nil {
		t.Errorf("%d rows, %v", n, err)
	}
	wrong := []struct{ Name, Rest string }{{"abc", ""}}
	if _, err := deltaskip.AppendRows(t.Context(), table, wrong); err == nil {
		t.Error("an empty value was taken where the expression gives another")
	}
}
