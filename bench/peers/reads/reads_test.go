package main

import (
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/bench/peers/internal/readrace"
)

func TestReportComparesWithTheFastestPeer(t *testing.T) {
	ahead := readrace.Times{readrace.Ours: 0.001, "DuckDB": 0.02, "Polars": 0.008}
	behind := readrace.Times{readrace.Ours: 0.001, "DuckDB": 0.0005}
	got := markdown([]row{
		{"id", map[string]readrace.Times{disk: ahead, memory: behind}},
		{"day", map[string]readrace.Times{disk: behind, memory: behind}},
	})
	for _, want := range []string{
		"| id | 1.0 | 20 | 8.0 | 8.00 | 1.0 | 0.50 |  | 0.50 |",
		"From disk, the geometric mean of the speedups is 2.00. The worst is 0.50, for `day`.",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
}

func TestAgree(t *testing.T) {
	for _, tt := range []struct {
		name         string
		ours, theirs count
		want         bool
	}{
		{"equal counts", 200, 200, true},
		{"widened bounds", 203, 200, true},
		{"too many files", 204, 200, false},
		{"a missed file", 199, 200, false},
		{"no file at all", 0, 0, false},
	} {
		if got := tt.ours.Check(tt.theirs) == nil; got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}
