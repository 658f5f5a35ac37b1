package bounds

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
)

func TestColumnThatIsCopiedInPiecesKeepsItsFacts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	rows := make([]int32, 700)
	for i := range rows {
		rows[i] = int32(i)
	}
	for _, k := range kinds {
		table := k.table(t)
		f := newFiles(t, r, k, table, len(rows), colstats.FullTrust)
		for column, source := range f.columns {
			b := NewBuilder(colstats.Demand{Column: column, Bounds: true, Nulls: true}, 0)
			for piece := range slices.Chunk(rows, 1+r.IntN(100)) {
				if !b.AppendFiles(source.chunks[0], piece) {
					t.Fatal("the bounds are too long")
				}
			}
			f.columns[column] = Join(b.Column())
		}
		for range 30 {
			f.compare(t, table, k.predicate(r), false)
		}
	}
}
