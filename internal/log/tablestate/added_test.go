package tablestate

import (
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestOnlyChangesOfFilesAreCounted(t *testing.T) {
	for want, actions := range map[int64][]action.Action{
		0: {&action.Metadata{}},
		1: {&action.Remove{}, &action.Remove{}},
		2: {&action.Remove{}, &action.Add{}, &action.Add{}},
	} {
		var s State
		s.CountAdded(actions)
		if got := s.Added.Load(); got != want {
			t.Errorf("%d files, want %d", got, want)
		}
	}
}
