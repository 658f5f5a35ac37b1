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
	notices.Observe(t.Context(), conflict.Waited{Paused: true})
	notices.Observe(t.Context(), conflict.Waited{Paused: true})
	if want := "Waiting, because the table is paused by deltaskip pause.\n"; said.String() != want {
		t.Errorf("the command said %q, want %q", said.String(), want)
	}
}
