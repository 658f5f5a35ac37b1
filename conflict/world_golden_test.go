package conflict

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// This file compares the outcomes of world_test.go with testdata/worlds.

const (
	clearedMark  = "+"
	conflictMark = "."
)

// A smallChart has the outcomes of a world's races, by one set of rules and at one level.
type smallChart struct {
	title   string
	winners [][]smallStatement // all sequences
	marks   []string           // by loser, with a mark for each sequence
}

// compareWithGolden reports the races whose outcomes have changed. With -rewrite, it records them instead.
func (w smallWorld) compareWithGolden(t *testing.T, charts []smallChart) {
	path := filepath.Join("testdata", "worlds", strings.TrimPrefix(t.Name(), "TestWorld")+".txt")
	got := w.format(charts)
	if flag.Lookup("rewrite").Value.String() == "true" { // package datadriven defines the flag
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v: run the test with -rewrite", err)
	}
	if got == string(want) {
		return
	}
	t.Errorf("%s differs: if that is intended, run the test with -rewrite and review the diff", path)
	for _, chart := range charts {
		_, recorded, _ := strings.Cut(string(want), chart.heading())
		recorded, _, _ = strings.Cut(recorded, "\n\n")
		w.reportChanges(t, chart, recorded)
	}
}

func (c smallChart) heading() string { return "\n# " + c.title + "\n" }

func (w smallWorld) format(charts []smallChart) string {
	const alphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	var b strings.Builder
	letters := map[string]byte{}
	for i, winner := range w.winners {
		letters[winner.String()] = alphabet[i]
		fmt.Fprintf(&b, "%c: %s\n", alphabet[i], winner)
	}
	for _, chart := range charts {
		b.WriteString(chart.heading())
		for i := range cmp.Or(w.depth, 1) {
			for _, sequence := range chart.winners {
				b.WriteByte(letters[sequence[i].String()])
			}
			b.WriteByte('\n')
		}
		for i, loser := range w.losers {
			fmt.Fprintf(&b, "%s %s\n", chart.marks[i], loser)
		}
	}
	return b.String()
}

// reportChanges names each loser's first race that has another mark in the recorded chart.
func (w smallWorld) reportChanges(t *testing.T, chart smallChart, recorded string) {
	byLoser := map[string]string{}
	for line := range strings.SplitSeq(recorded, "\n") {
		marks, loser, _ := strings.Cut(line, " ")
		byLoser[loser] = marks
	}
	for i, loser := range w.losers {
		got := chart.marks[i]
		want := byLoser[loser.String()]
		if len(got) != len(want) {
			continue // the statements have changed, so the marks don't line up
		}
		for race, winners := range chart.winners {
			if got[race] != want[race] {
				t.Errorf("%s: %q loses to %q: got %q, want %q", chart.title, loser, winners, got[race], want[race])
				break
			}
		}
	}
}
