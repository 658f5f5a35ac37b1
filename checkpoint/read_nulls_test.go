package checkpoint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
)

const withoutStatistics = `"stats":null`

func inBothForms(stats string) string { return asText(stats) + "," + asStruct(stats) }

// Invariants 1 and 2.
func TestNeighborsHideNoMissingBound(t *testing.T) {
	var (
		whole       = inBothForms(statsOf(5, 9))
		onlyMinimum = inBothForms(statsOf(5, "null"))
		onlyMaximum = inBothForms(statsOf("null", 9))
		noBounds    = inBothForms(statsOf("null", "null"))
		noCounts    = inBothForms(`{"minValues":{"id":5},"maxValues":{"id":9}}`)
	)
	kinds := pairsOf([]string{tombstone, withoutStatistics, whole, onlyMinimum, onlyMaximum, noBounds, noCounts})
	source := storeOfKinds(t, addWithBounds(&arrow.Decimal128Type{Precision: 12, Scale: 2}), kinds)
	for name, store := range map[string]logstore.Store{
		"row groups": byArrow(t, source, 2),
		"pages":      byArrow(t, source, 100, pagesOfTwo...),
	} {
		for sql, skipped := range map[string][]string{
			"id IS NULL":            {whole, onlyMinimum, onlyMaximum},
			"id IS NULL OR id > 10": {whole, onlyMaximum},
			"id < 2":                {whole},
		} {
			var want []string
			for i, kind := range kinds {
				if kind != tombstone && !slices.Contains(skipped, kind) {
					want = append(want, fmt.Sprint(i))
				}
			}
			p := compile(t, tableWithID(t, "decimal(12,2)"), sql)
			if got := survivors(t, opened(t, store), p, checkpoint.Scan{Prune: p.Prune()}); !slices.Equal(got, want) {
				t.Errorf("%s: %s keeps %v, want %v", name, sql, got, want)
			}
		}
	}
}

// Invariant 3.
func TestIsNullReadsNoBoundsIfNoneIsMissing(t *testing.T) {
	whole := inBothForms(statsOf(5, 9))
	withNull := inBothForms(strings.Replace(statsOf(5, 9), `{"id":0}`, `{"id":1}`, 1))
	isBound := func(column string) bool { return strings.HasSuffix(column, "Values.id") }
	p := compile(t, lateTable(t), "id IS NULL")
	for _, kept := range []string{withNull, withoutStatistics} {
		store := storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), []string{whole, kept, tombstone})
		c := opened(t, storeWith(t, damage(t, bytesOf(t, store), isBound)))
		if got := survivors(t, c, p, checkpoint.Scan{Prune: p.Prune()}); !slices.Equal(got, []string{"1"}) {
			t.Errorf("beside %s, %v survive", kept, got)
		}
	}
}

func TestIsNullPrunesThePagesThatHaveAllBounds(t *testing.T) {
	whole := asStruct(statsOf(5, 9))
	kinds := append(slices.Repeat([]string{whole}, 7), asStruct(statsOf("null", "null")))
	store := byArrow(t, storeOfKinds(t, addWithBounds(arrow.PrimitiveTypes.Int64), kinds), 100, pagesOfTwo...)
	p := compile(t, lateTable(t), "id IS NULL")
	var report checkpoint.Report
	got := survivors(t, opened(t, store), p, checkpoint.Scan{Prune: p.Prune(), Report: &report})
	if !slices.Equal(got, []string{"7"}) || report.RowsPruned.Load() != 6 {
		t.Errorf("%v survive, and %d rows are pruned", got, report.RowsPruned.Load())
	}
}
