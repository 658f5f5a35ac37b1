package checkpoint

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

func TestMorePagesThanFitABatchKeepTheirPlaces(t *testing.T) {
	const pages = colstats.MaxBatchLen + 2
	page := region{g: &groupPlan{filePlan: &filePlan{}}}
	keepLast := func(b *colstats.Batch) []uint64 { return bitset.Range(b.Len()-1, b.Len()) }
	scan := &Scan{Layout: &colstats.Layout{Table: &schema.Table{}}, Prune: keepLast}
	keep, err := new(parquetFile).pruneRegions(scan, slices.Repeat([]region{page}, pages))
	if got := listBits(keep); err != nil || !slices.Equal(got, []int{colstats.MaxBatchLen - 1, pages - 1}) {
		t.Errorf("kept %v, %v", got, err)
	}
}
