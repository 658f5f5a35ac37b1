package datacolumn

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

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
			runs := m.narrow(WholeGroup(0, group)[0])
			for len(runs) > 0 {
				window := m.appendNext(nil, group.From, &runs)
				if len(window) > BatchRows || len(window) < BatchRows/2 && len(runs) > 0 {
					t.Fatalf("a window of %d rows", len(window))
				}
				for _, row := range window {
					got = append(got, group.From+row)
				}
			}
			if m.wantsAny(group) != (len(want) > 0) {
				t.Fatalf("wantsAny is wrong about %d rows", len(want))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%d rows, want %d", len(got), len(want))
			}
		}
	})
}
