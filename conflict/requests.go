package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// guardStores makes the requests to the options' own stores end, as those of the log do, and has the observer's
// [Counters] count all of them. log may be nil.
func (o *Options) guardStores(log *deltalog.Log) {
	if log != nil {
		countRequests(o.Observer, log.Guarded())
	}
	o.DataFiles = hedge.Store(o.DataFiles)
	countRequests(o.Observer, o.DataFiles)
	o.Roots = slices.Clone(o.Roots)
	for i := range o.Roots {
		o.Roots[i].Store = hedge.Store(o.Roots[i].Store)
		countRequests(o.Observer, o.Roots[i].Store)
	}
}

// countRequests connects a store to the counters among some observers. Requests are too many to be events.
func countRequests(o Observer, store logstore.Store) {
	switch o := o.(type) {
	case interface{ requestCounts() hedge.Counts }: // also a type that embeds Counters
		hedge.Count(store, o.requestCounts())
	case observers:
		for _, one := range o {
			countRequests(one, store)
		}
	}
}

func (c *Counters) requestCounts() hedge.Counts {
	return hedge.Counts{Requests: &c.Requests, Repeats: &c.Repeats, Timeouts: &c.Timeouts}
}
