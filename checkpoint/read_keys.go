package checkpoint

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/schema"
)

// useTextsForKeys makes the plan ignore a struct of statistics that lacks a demanded column of the declared key. Other
// engines and older releases leave out a key that Delta's properties don't ask for, but they copy the texts. For other
// columns, parsing the texts would rarely find more.
func (f *filePlan) useTextsForKeys(t *schema.Table) {
	lacksKey := func(d demandPlan) bool {
		isColumn := func(key *schema.Column) bool { return slices.Equal(key.Physical, d.column.Physical) }
		return d.nulls == nil && d.min == nil && slices.ContainsFunc(declared.SortedBy(t), isColumn)
	}
	if t == nil || f.stats == nil || !slices.ContainsFunc(f.demands, lacksKey) {
		return
	}
	if strings.EqualFold(t.Configuration["delta.checkpoint.writeStatsAsJson"], "false") { // the texts may all be null
		return
	}
	f.numRecords = nil
	for i, d := range f.demands {
		f.demands[i] = demandPlan{column: d.column, bounds: d.bounds, parsed: d.parsed}
	}
}
