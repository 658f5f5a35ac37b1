package base

import (
	"log/slog"
	"strings"
	"testing"
)

func TestAWarningOfTheLibraryNamesTheCommandOnce(t *testing.T) {
	var said strings.Builder
	a := &App{}
	a.Stderr = &said
	slog.New(warningHandler{a.Warn}).Warn("deltaskip: compact the table")
	if got := said.String(); got != "deltaskip: compact the table\n" {
		t.Errorf("got %q", got)
	}
}
