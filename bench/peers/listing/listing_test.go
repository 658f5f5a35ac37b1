package main

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

func TestPathsMustAgree(t *testing.T) {
	for _, tt := range []struct {
		name, ours, theirs string
		want               bool
	}{
		{"another order", "a b c", "c a b", true},
		{"no file", "", "", true},
		{"widened bounds", "a b c", "b", true},
		{"too many files", "a b c d", "b", false},
		{"a missed file", "a", "a b", false},
		{"a missed file among more files", "a c d", "a b", false},
		{"a file twice in ours", "a a", "a", false},
		{"a file twice in theirs", "a b", "a a", false},
	} {
		err := paths(strings.Fields(tt.ours)).Check(strings.Fields(tt.theirs))
		if (err == nil) != tt.want {
			t.Errorf("%s: the error is %v", tt.name, err)
		}
	}
}

func TestReportComparesWithTheFastestPeer(t *testing.T) {
	selected := &selection{
		local:      []float64{0.03, 0.01, 0.02},
		remote:     []float64{0.4, 0.9, 0.5},
		downloaded: []float64{12e6, 12e6, 13e6},
	}
	got := markdown("both", []row{
		{"id", 20, readrace.Times{readrace.Ours: 0.01, "DuckDB": 0.2, "Polars": 0.08}, selected},
		{"day", 1400, readrace.Times{readrace.Ours: 0.1, "DuckDB": 0.05, "Polars": 0.32}, selected},
	})
	for _, want := range []string{
		"| read | files | deltaskip | DuckDB | Polars | speedup | SelectFiles | from 50 ms away | MB |",
		"| id | 20 | 10 | 200 | 80 | 8.00 | 20 | 500 | 12.0 |",
		"| day | 1400 | 100 | 50 | 320 | 0.50 |",
		"| geometric mean |  | 32 | 100 | 160 | 2.00 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
}
