package main

import (
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
)

const slowestShown = 10

// A timing is how long a top-level test took. That includes the time in which it waited for a processor.
type timing struct {
	test
	seconds float64
}

func printSlowest(out io.Writer, timings []timing) {
	if len(timings) == 0 {
		return
	}
	slices.SortStableFunc(timings, func(a, b timing) int { return cmp.Compare(b.seconds, a.seconds) })
	fmt.Fprintln(out, "the slowest tests:")
	for _, t := range timings[:min(slowestShown, len(timings))] {
		fmt.Fprintf(out, "%6.1f s %s.%s\n", t.seconds, path.Base(t.pkg), t.name)
	}
}
