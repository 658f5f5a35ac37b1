package idcolumn

import (
	"math"
	"testing"
)

func TestFreeValuesFollowTheMark(t *testing.T) {
	const most, least = math.MaxInt64, math.MinInt64
	for _, tt := range []struct {
		name        string
		start, step int64
		mark        *int64
		first, n    int64
	}{
		{"no mark", 1, 1, nil, 1, most},
		{"mark at the start", 1, 1, new(int64(1)), 2, most - 1},
		{"mark between values", 10, 10, new(int64(25)), 30, most/10 - 2},
		{"mark before the start", 10, 10, new(int64(-50)), 10, most / 10},
		{"negative step", 0, -2, new(int64(-3)), -4, -(least / 2) - 1},
		{"negative step, mark before the start", -1, -1, new(int64(7)), -1, most},
		{"more values than a count holds", least, 1, nil, least, most},
		{"last value", 0, 1, new(int64(most - 1)), most, 1},
		{"none left", 0, 1, new(int64(most)), 0, 0},
		{"none left below", 0, -3, new(int64(least + 2)), 0, 0},
		{"huge step", least, most, new(int64(least)), -1, 2},
		{"least step", most, least, nil, most, 2},
	} {
		c := Column{Sequence{Start: tt.start, Step: tt.step}, tt.mark}
		free := c.Free()
		if free != (Range{First: tt.first, Step: tt.step, Len: tt.n}) {
			t.Errorf("%s: %+v, want %d values from %d", tt.name, free, tt.n, tt.first)
		}
		if free.Len > 0 && (c.Covers(free.First) || c.Covers(free.Last())) {
			t.Errorf("%s: the mark covers a value of %+v", tt.name, free)
		}
	}
}
