package checkpoint

import "github.com/deltaskip/deltaskip/internal/parquet/leaf"

// A null count of 0 needs a bound beside it: see writers.go in package colstats. Bounds take far longer to read than
// counts, so this file finds out from the footer and the page index that none is missing.

// mayLackBounds reports whether some add of the group may have a null count without the bounds that belong to it.
func (g *groupPlan) mayLackBounds(d *demandPlan) bool {
	return d.nulls != nil && !g.inAllStatistics(d.min)
}

// mayLackBounds is like that of the row group, but also uses the page index.
func (r *region) mayLackBounds(d *demandPlan) bool {
	return r.g.mayLackBounds(d) && !r.complete(d.min)
}

// inAllStatistics reports whether only the adds without statistics lack a leaf of stats_parsed.
//
// The footer only has totals. An add with a bound but without numRecords could offset one that lacks the bound. So the
// number of texts must agree, too: writers make the structs from them.
func (g *groupPlan) inAllStatistics(n *leaf.Node) bool {
	if g.complete(n) {
		return true
	}
	if n == nil || g.numRecords == nil || g.stats == nil {
		return false
	}
	missing := g.nulls(n)
	return missing >= 0 && missing == g.nulls(g.numRecords) && missing == g.nulls(g.stats)
}
