package colstats

import (
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
)

// This file is for callers that keep facts longer than their batches, and across changes of the table's metadata.

// BatchOfKept returns a batch of n files, without paths. facts has an element for each demand of the layout, and must
// uphold the invariants of [Facts], but needs no heads. The batch takes over the caller's references to the arrays.
// If they are entries, the caller sets Len and Codes of [Batch.Encoded] before any other use. keys has the
// result of [KeptKeys] for each of the facts. It may be nil, and so may its elements.
func BatchOfKept(layout *Layout, n int, facts []Facts, keys []*Keys) *Batch {
	b := batchOfFacts(layout, n, facts, zeroed.Allocator(nil))
	for i, k := range keys {
		if k != nil {
			b.facts[i].keysOnce.Do(func() { b.facts[i].keys = *k })
		}
	}
	return b
}

func batchOfFacts(layout *Layout, n int, facts []Facts, mem memory.Allocator) *Batch {
	b := &Batch{layout: layout, n: n, facts: make([]*Encoded, len(facts)), mem: mem}
	b.refs.Store(1)
	for i := range facts {
		b.facts[i] = newEncoded(facts[i], n, mem)
	}
	return b
}
