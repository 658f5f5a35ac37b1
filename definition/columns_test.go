package definition_test

import (
	"errors"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/definition"
)

func TestCheckColumnsKnowsColumnMapping(t *testing.T) {
	spaced := arrow.Field{Name: "a b", Type: arrow.BinaryTypes.String}
	if err := definition.CheckColumns(nil, spaced); !errors.Is(err, definition.ErrInvalid) {
		t.Errorf("without column mapping: %v", err)
	}
	nested := arrow.Field{Name: "s", Type: arrow.ListOf(arrow.StructOf(spaced))}
	if err := definition.CheckColumns(nil, nested); !errors.Is(err, definition.ErrInvalid) {
		t.Errorf("a nested field: %v", err)
	}
	properties := map[string]string{"delta.columnMapping.mode": "name", "delta.dataSkippingStatsColumns": "other"}
	if err := definition.CheckColumns(properties, spaced); err != nil {
		t.Errorf("with column mapping: %v", err)
	}
}
