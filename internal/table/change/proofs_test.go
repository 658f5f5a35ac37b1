package change

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

func TestAProofHoldsOnlyForTheSameFileAndDefinition(t *testing.T) {
	type subject struct {
		action.Add
		metadata action.Metadata
	}
	newSubject := func() *subject {
		values := map[string]*string{"site": new("north"), "day": nil}
		return &subject{Path: "a", Size: 1, ModificationTime: 1, PartitionValues: values}
	}
	for _, tt := range []struct {
		name   string
		change func(*subject)
		holds  bool
	}{
		{"nothing", func(*subject) {}, true},
		{"statistics", func(s *subject) { s.Stats = "{}" }, true},
		{"path", func(s *subject) { s.Path = "b" }, false},
		{"size", func(s *subject) { s.Size++ }, false},
		{"time", func(s *subject) { s.ModificationTime++ }, false},
		{"partition value", func(s *subject) { s.PartitionValues["site"] = new("south") }, false},
		{"value to NULL", func(s *subject) { s.PartitionValues["site"] = nil }, false},
		{"NULL to value", func(s *subject) { s.PartitionValues["day"] = new("") }, false},
		{"table", func(s *subject) { s.metadata.ID = "another" }, false},
	} {
		var p proofs
		before, after := newSubject(), newSubject()
		tt.change(after)
		p.keep(retry.Definition{Metadata: &before.metadata}, proof{add: &before.Add, fileRows: 7})
		kept := p.of(retry.Definition{Metadata: &after.metadata}, &after.Add)
		if holds := kept.fileRows == 7; holds != tt.holds {
			t.Errorf("after a change of %s, the proof holds: %t", tt.name, holds)
		}
	}
}
