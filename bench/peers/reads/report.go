package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A row has the times of one read, for each place.
type row struct {
	read string
	from map[string]times
}

// times has the median seconds of each program's fastest spelling.
type times map[string]float64

// offer keeps the time of a spelling if it is the program's fastest so far.
func (t times) offer(program string, seconds float64) {
	if best, ok := t[program]; !ok || seconds < best {
		t[program] = seconds
	}
}

// speedup returns how many times as fast as the faster peer deltaskip is.
func (t times) speedup() float64 {
	fastest := math.Inf(1)
	for program, seconds := range t {
		if program != ourName {
			fastest = min(fastest, seconds)
		}
	}
	return fastest / t[ourName]
}

// milliseconds formats the time of a program. The result is empty if the program didn't run.
func (t times) milliseconds(program string) string {
	seconds, ok := t[program]
	ms := 1000 * seconds
	switch {
	case !ok:
		return ""
	case ms < 1:
		return fmt.Sprintf("%.2f", ms)
	case ms < 10:
		return fmt.Sprintf("%.1f", ms)
	}
	return fmt.Sprintf("%.0f", ms)
}

// markdown returns a table of the rows, and a summary for each place. It needs at least one row.
func markdown(rows []row) string {
	var text strings.Builder
	line := func(cells []string) { fmt.Fprintf(&text, "| %s |\n", strings.Join(cells, " | ")) }
	header := []string{"read; times in ms"}
	for _, place := range places {
		header = append(header, place+": "+ourName)
		header = append(header, peerNames...)
		header = append(header, "speedup")
	}
	line(header)
	line(slices.Repeat([]string{"---"}, len(header)))
	for _, r := range rows {
		cells := []string{r.read}
		for _, place := range places {
			t := r.from[place]
			cells = append(cells, t.milliseconds(ourName))
			for _, peer := range peerNames {
				cells = append(cells, t.milliseconds(peer))
			}
			cells = append(cells, fmt.Sprintf("%.2f", t.speedup()))
		}
		line(cells)
	}
	text.WriteString("\n")
	for _, place := range places {
		text.WriteString(summary(rows, place))
	}
	return text.String()
}

func summary(rows []row, place string) string {
	speedup := func(r row) float64 { return r.from[place].speedup() }
	var logarithms float64
	for _, r := range rows {
		logarithms += math.Log(speedup(r))
	}
	mean := math.Exp(logarithms / float64(len(rows)))
	worst := slices.MinFunc(rows, func(a, b row) int { return cmp.Compare(speedup(a), speedup(b)) })
	return fmt.Sprintf("- From %s, the geometric mean of the speedups is %.2f. The worst is %.2f, for `%s`.\n",
		place, mean, speedup(worst), worst.read)
}
