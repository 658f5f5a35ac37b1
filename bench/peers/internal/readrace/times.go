package readrace

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// Fastest has each program's fastest spelling of a read.
type Fastest map[string]*harness.Contestant

// Offer keeps a spelling if its median is the program's best so far.
func (f Fastest) Offer(program string, spelling *harness.Contestant) {
	if best, ok := f[program]; !ok || spelling.Seconds() < best.Seconds() {
		f[program] = spelling
	}
}

// Times returns the medians of the rounds.
func (f Fastest) Times() Times {
	times := Times{}
	for program, spelling := range f {
		times[program] = spelling.Seconds()
	}
	return times
}

// Speedups returns the speedup in each round, over that round's fastest peer.
func (f Fastest) Speedups() []float64 {
	var speedups []float64
	for round := range f[Ours].Results {
		times := Times{}
		for program, spelling := range f {
			times[program] = spelling.Results[round].Seconds
		}
		speedups = append(speedups, times.Speedup())
	}
	return speedups
}

// Times has the seconds of each program.
type Times map[string]float64

// Peers returns the names of the other programs, in alphabetical order.
func (t Times) Peers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t)), func(name string) bool { return name == Ours })
}

// Speedup returns how many times as fast as the fastest peer deltaskip is.
func (t Times) Speedup() float64 {
	fastest := math.Inf(1)
	for _, peer := range t.Peers() {
		fastest = min(fastest, t[peer])
	}
	return fastest / t[Ours]
}

// GeometricMean returns the mean of some positive figures, in which each factor counts the same.
func GeometricMean(figures []float64) float64 {
	var logarithms float64
	for _, figure := range figures {
		logarithms += math.Log(figure)
	}
	return math.Exp(logarithms / float64(len(figures)))
}

// least returns the first name, in alphabetical order, that has the least figure.
func least(figures map[string]float64) string {
	var found string
	for _, name := range slices.Sorted(maps.Keys(figures)) {
		if found == "" || figures[name] < figures[found] {
			found = name
		}
	}
	return found
}

// Milliseconds formats a time that is given in seconds.
func Milliseconds(seconds float64) string {
	ms := 1000 * seconds
	switch {
	case ms < 1:
		return fmt.Sprintf("%.2f", ms)
	case ms < 10:
		return fmt.Sprintf("%.1f", ms)
	}
	return fmt.Sprintf("%.0f", ms)
}

// Summary returns a list item with the geometric mean and the worst of the speedups, which are keyed by read. The item
// begins with the scope, such as "From disk".
func Summary(scope string, speedups map[string]float64) string {
	mean := GeometricMean(slices.Collect(maps.Values(speedups)))
	worst := least(speedups)
	return fmt.Sprintf("- %s, the geometric mean of the speedups is %.2f. The worst is %.2f, for `%s`.\n",
		scope, mean, speedups[worst], worst)
}
