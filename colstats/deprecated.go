package colstats

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/internal/delta/statsname"
	"github.com/deltaskip/deltaskip/schema"
)

// Refined returns the batch with the facts of another one, which has some of its demands and some of its files. rows
// has their positions in b, in ascending order, or is nil for all. The caller releases the result.
//
// Deprecated: Use checkpoint.Scan.Prune, which makes a scan read columns only for the files that are left.
func (b *Batch) Refined(other *Batch, rows []int) *Batch { return b.refined(other, rows) }

// Covers reports whether the facts for demand i of l also serve demand j of another layout.
//
// Deprecated: Use [Batch.Select] within one version of a table, and conflict.Index across versions.
func (l *Layout) Covers(i int, other *Layout, j int) bool {
	return statsname.Covers(l.Table, statsname.Demand(l.Demands[i]), other.Table, statsname.Demand(other.Demands[j]))
}

// BatchOfFacts returns a batch of n files, without paths. facts has an element for each demand of the layout. The batch
// takes over the caller's references to the arrays.
//
// Deprecated: Use [NewBatch] or [BatchFromValues]. To keep the facts of a table in memory, use conflict.Index.
func BatchOfFacts(layout *Layout, n int, facts []Facts) *Batch {
	return batchOfKept(layout, n, facts, nil)
}

// FactsFromValues is like [BatchFromValues], for one column. The facts borrow values.
//
// Deprecated: Use BatchFromValues and [Batch.Facts].
func FactsFromValues(c *schema.Column, values arrow.Array) (*Facts, error) {
	f, err := headlessFacts(c, values)
	if err != nil {
		return nil, err
	}
	f.addHeads()
	return f, nil
}

// NewZones is the same as [NewZoneMap].
//
// Deprecated: Use NewZoneMap. For files in any order, use conflict.Index.
func NewZones(batches []*Batch, mem memory.Allocator) (*Zones, error) {
	return NewZoneMap(batches, mem)
}

// TakesOverFiles reports whether an operation creates a table from existing files: RESTORE, CLONE and CONVERT.
//
// Deprecated: Use [TrustOf], which takes these operations into account.
func TakesOverFiles(name string) bool { return operation.TakesOverFiles(name) }
