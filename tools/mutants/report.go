//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// report prints the survivors, and writes the tables of all mutants and all tests.
func (s *study) report(out io.Writer) error {
	kills := map[string]int{}
	killed := 0
	const header = "id\tsite\tfunction\texpression\tbecomes\tfate\n"
	mutants := []byte(header)
	fmt.Fprint(out, header)
	for _, m := range slices.SortedStableFunc(slices.Values(s.Mutants), bySite) {
		line := fmt.Sprintf("%d\t%s:%d\t%s\t%s\t%s\t%s\n",
			m.ID, m.File, m.Line, m.Function, m.Text, m.Change.Becomes, s.fate(m))
		mutants = append(mutants, line...)
		switch {
		case m.Killer != "":
			kills[m.Killer]++
			killed++
		case s.isWanted(m):
			fmt.Fprint(out, line)
		}
	}

	tests := []byte("test\tseconds\twithout mutants\tkills\n")
	for _, t := range slices.SortedFunc(maps.Values(s.Tests), byCost) {
		tests = fmt.Appendf(tests, "%s\t%.3f\t%s\t%d\n", t, t.Baseline.Seconds, t.Baseline.Outcome, kills[t.String()])
	}

	fmt.Fprintf(out, "\n%d of %d mutants are killed; %d were possible.\n", killed, len(s.Mutants), s.Possible)
	fmt.Fprintf(out, "The tests took %.0f processor seconds. See mutants.tsv, tests.tsv and logs in %s\n",
		s.spent, s.work)
	return errors.Join(writeFile(s.path("mutants.tsv"), mutants), writeFile(s.path("tests.tsv"), tests))
}

func bySite(a, b *mutant) int { return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line) }

func (s *study) fate(m *mutant) string {
	if m.Killer != "" {
		return "killed by " + m.Killer
	}
	var reached, differed, spared int
	for _, t := range s.Tests {
		if slices.Contains(t.Baseline.Reached, m.ID) {
			reached++
		}
		if slices.Contains(t.Baseline.Differed, m.ID) {
			differed++
		}
		if t.Spared[m.ID] > 0 {
			spared++
		}
	}
	switch {
	case reached == 0:
		return "not reached"
	case differed == 0:
		return "no test has an input for which it differs"
	}
	return fmt.Sprintf("differs in %d tests, passed %d", differed, spared)
}
