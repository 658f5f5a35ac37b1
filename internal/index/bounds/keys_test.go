package bounds

import (
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

func TestScansShareTheKeysOfAColumn(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, k := range kinds {
		if k.name != "string" && k.name != "decimal(38,2)" {
			continue
		}
		table := k.table(t)
		for _, n := range []int{100, colstats.MaxBatchLen + 100} {
			f := newFiles(t, r, k, table, n, colstats.FullTrust)
			for column, c := range f.columns {
				checkKeptKeys(t, c.chunks[0], colstats.Demand{Column: column, Bounds: true, Nulls: true})
				f.columns[column] = c.WithoutTree()
			}
			for range allcases.Share(5, 20) {
				const reference = false
				f.compare(t, table, k.predicate(r), reference)
			}
		}
	}
}

// checkKeptKeys checks that two batches of the same files have their keys in the same memory, and that it is counted.
func checkKeptKeys(t *testing.T, c *Column, d colstats.Demand) {
	layout := &colstats.Layout{Demands: []colstats.Demand{d}}
	for from := 0; from < c.n; from += colstats.MaxBatchLen {
		to := min(from+colstats.MaxBatchLen, c.n)
		first, second := batchOf(layout, []*Column{c}, from, to), batchOf(layout, []*Column{c}, from, to)
		if a, b := first.Encoded(0).Keys(), second.Encoded(0).Keys(); &a.Upper[0] != &b.Upper[0] {
			t.Errorf("column %v makes the keys of the files from %d again", d.Column, from)
		}
		first.Release()
		second.Release()
	}
	keyless := *c
	keyless.keys = nil
	if counted := c.Bytes() - keyless.Bytes(); counted < 8*int64(c.rows()) {
		t.Errorf("the keys of %d rows count as %d bytes", c.rows(), counted)
	}
}
