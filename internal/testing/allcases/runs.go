package allcases

import (
	"cmp"
	"slices"
)

// Runs plays a scenario whose figures vary, because a seed doesn't fix the order of goroutines. It plays run 0, or runs
// 0 to n-1 if all cases are wanted, and returns their results. No result ends it early.
//
// Assert of a single run only what holds in any order of goroutines. Judge the distribution only if [Wanted].
func Runs[R any](n int, play func(run uint64) R) []R {
	results := make([]R, Share(1, n))
	for i := range results {
		results[i] = play(uint64(i))
	}
	return results
}

// Median returns the median of one figure of some runs. Of an even number, it is the greater of the middle two.
func Median[R any, F cmp.Ordered](runs []R, figure func(R) F) F {
	figures := make([]F, len(runs))
	for i, run := range runs {
		figures[i] = figure(run)
	}
	slices.Sort(figures)
	return figures[len(figures)/2]
}
