package datacolumn

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
)

func TestTheRunsOfAMaskHaveExactlyItsRows(t *testing.T) {
	const rows = 3 * BatchRows
	row := rapid.Int64Range(0, rows-1)
	vector := rapid.Custom(func(t *rapid.T) *deletionvector.Vector {
		var positions []int64
		for _, from := range rapid.SliceOfN(row, 0, 5).Draw(t, "starts") {
			for i := range min(row.Draw(t, "length"), rows-from) {
				positions = append(positions, from+i)
			}
		}
		return deletionvector.Of(positions...)
	})
	rapid.Check(t, func(t *rapid.T) {
		vectors := Mask{Deleted: vector.Draw(t, "deleted")}
		if rapid.Bool().Draw(t, "restricted") {
			vectors.Among = vector.Draw(t, "among")
		}
		group := Run{From: row.Draw(t, "from")}
		group.To = rapid.Int64Range(group.From+1, rows).Draw(t, "to")
		wanted := func(row int64) bool {
			return !vectors.Deleted.Contains(row) && (vectors.Among == nil || vectors.Among.Contains(row))
		}
		var want []int64
		for row := group.From; row < group.To; row++ {
			if wanted(row) {
				want = append(want, row)
			}
		}
		for _, m := range []Mask{vectors, {Set: vectors.In(group, nil), First: group.From}} {
			var got []int64
			for _, part := range m.narrow(WholeGroup(0, group)[0]) {
				end := group.From + part.To
				for r := m.Next(Run{group.From + part.From, end}); r.Len() > 0; r = m.Next(Run{r.To, end}) {
					if r.Len() > BatchRows || !wanted(r.From) || !wanted(r.To-1) {
						t.Fatalf("the run %v is too long", r)
					}
					for i := range colstats.EachSet(m.In(r, nil)) {
						got = append(got, r.From+int64(i))
					}
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%d rows, want %d", len(got), len(want))
			}
		}
	})
}
