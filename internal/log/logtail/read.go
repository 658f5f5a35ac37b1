// Package logtail reads consecutive commits, and decides when a free name proves the end of a log. A [Place]
// says whether a commit that got a free name is part of the table.
package logtail

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// Read yields the commits of versions first to last in order, with up to inFlight requests at once. Iteration stops at
// the first error.
func Read[Commit any](
	ctx context.Context, first, last int64, inFlight int, read func(context.Context, int64) (Commit, error),
) iter.Seq2[Commit, error] {
	if last < first {
		return func(func(Commit, error) bool) {}
	}
	versions := func(context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for version := first; version <= last; version++ {
				if !yield(version, nil) {
					return
				}
			}
		}
	}
	return ordered.Map(ctx, inFlight, versions, read, nil)
}
