package costs

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/heap"
)

// This file lists all files of a long table. Random queries and settings seldom combine the most files with the
// tightest bound, or with the most threads.

const manyThreads = 64

// fullListings returns the routes that list all files of a table. They take long, so the long tables take turns.
func (tb *table) fullListings() []route {
	if tb.shape() != longShape {
		return nil
	}
	s := &settings{trip: roundTrip, early: true, workers: 1, pause: shortPause}
	if tb.seed/shapes%2 == 0 {
		return []route{{name: "FullListing", run: listWithoutGrowth, leaves: listedLeaves, full: s, local: true}}
	}
	s.workers = defaultWorkers
	s.threads = manyThreads
	many := []route{{name: "ManyThreads", run: listOnlyPaths, leaves: listedLeaves, full: s}}
	if isThorough() {
		many = append(many,
			route{name: "LocalManyThreads", run: listOnlyPaths, leaves: listedLeaves, full: s, local: true})
	}
	return many
}

func listOnlyPaths(s *selection) {
	for path, err := range listedPaths(s.ctx, s.snapshot, s.query) {
		s.succeed(err)
		s.takePath(path)
	}
}

// listWithoutGrowth compares the heap after a quarter of the files with the heap at the last one. That shows growth
// which the manual's bound would hide until a table has millions of files.
func listWithoutGrowth(s *selection) {
	const slackMiB = 4
	var early, last int64
	for path, err := range listedPaths(s.ctx, s.snapshot, s.query) {
		s.succeed(err)
		s.takePath(path)
		switch s.taken {
		case len(s.want) / 4:
			time.Sleep(time.Nanosecond) // until the scan has run as far ahead as it may
			early = heap.Live()
		case len(s.want):
			last = heap.Live()
		}
	}
	s.within("memory", float64(last-early)/mib, slackMiB, "MiB of growth")
}
