package base

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestACommandSaysOnceThatItWaitsForAPause(t *testing.T) {
	var said strings.Builder
	notices := &commitNotices{app: &App{Stderr: &said}}
	notices.Observe(t.Context(), conflict.Waited{})
	if said.Len() > 0 {
		t.Errorf("without a pause, the command said %q", said.String())
	}
	notices.Observe(t.Context(), conflict.Waited{Paused: true})
	notices.Observe(t.Context(), conflict.Waited{Paused: true})
	if want := "Waiting, because the table is paused by deltaskip pause.\n"; said.String() != want {
		t.Errorf("the command said %q, want %q", said.String(), want)
	}
}

func TestOnlyACertainFailureLeavesTheTableUnchanged(t *testing.T) {
	for _, tt := range []struct {
		outcome   error
		unchanged bool
	}{
		{nil, false},
		{&conflict.OutcomeUnknownError{}, false},
		{conflict.ErrRetriesExhausted, true},
	} {
		a := &App{}
		notices := &commitNotices{app: a}
		notices.Observe(t.Context(), conflict.Finished{Err: tt.outcome})
		if said := a.ChangesSoFar(); (said == Unchanged) != tt.unchanged {
			t.Errorf("after the outcome %T, the command says %q", tt.outcome, said)
		}
		a.Changed = "the rows are written"
		if said := a.ChangesSoFar(); said != a.Changed {
			t.Errorf("the command says %q instead of its own words", said)
		}
	}
}
