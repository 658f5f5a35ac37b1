package main

import (
	"math"
	"strings"
	"testing"
)

func TestSidesTakeTurnsUntilTheMedianIsClear(t *testing.T) {
	for _, tt := range []struct {
		name   string
		ours   func(round int) float64 // the peer costs 6
		rounds int
		median float64
	}{
		{"fast", func(int) float64 { return 2 }, firstRounds, 3},
		{"slow", func(int) float64 { return 4 }, allRounds, 1.5},
		{"disturbed at first", func(round int) float64 { return max(2, float64(12-3*round)) }, allRounds, 3},
	} {
		var order []string
		ratios, err := pair{peer: "p", ours: "o", floor: 2}.compare(func(side string, _ bool) (float64, error) {
			round := len(order) / 2
			order = append(order, side)
			if side == "p" {
				return 6, nil
			}
			return tt.ours(round), nil
		})
		if err != nil || len(ratios) != tt.rounds || median(ratios) != tt.median {
			t.Errorf("%s: %v, %v", tt.name, ratios, err)
		}
		if got := strings.Join(order, ""); !strings.HasPrefix(got, "pooppo") {
			t.Errorf("%s: the order was %s", tt.name, got)
		}
	}
}

func TestCostIsProcessorTime(t *testing.T) {
	const line = "BenchmarkX 10 4000 ns/op 250 MB/s" // 1,000 bytes in an operation
	for perByte, want := range map[bool]float64{false: 2e-6, true: 2e-9} {
		got, err := cost([]byte(line+" 2000 cpu-ns/op\n"), "X", perByte)
		if err != nil || math.Abs(got/want-1) > 1e-9 {
			t.Errorf("perByte=%t: got %g, %v", perByte, got, err)
		}
	}
	for _, out := range []string{line + "\n", "PASS\n"} {
		if got, err := cost([]byte(out), "X", false); err == nil {
			t.Errorf("%q costs %g", out, got)
		}
	}
}

func TestEachLineNeedsAFloor(t *testing.T) {
	for _, line := range []string{". A B op", ". A B op 0", ". A B sec/op 2"} {
		if pairs, err := parse(line); err == nil {
			t.Errorf("%q was read as %v", line, pairs)
		}
	}
}
