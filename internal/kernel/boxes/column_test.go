package boxes

import (
	"slices"
	"testing"
)

func pointsOf(c *Column, asTexts bool) (points []int) {
	for row := range int32(c.Rows()) {
		switch code := c.Code(row); {
		case code == Null:
			points = append(points, Null)
		case asTexts:
			points = append(points, slices.Index(pointTexts, c.Text(code)))
		default:
			points = append(points, int(c.Number(code)))
		}
	}
	return points
}

func TestDerivedColumnsKeepTheirRows(t *testing.T) {
	for _, asTexts := range []bool{false, true} {
		c := builderOf(asTexts, 5, Null, 2, 5, 3).Column()
		nulls, others := c.SplitNulls(nil)
		_, fewOthers := c.SplitNulls([]int32{1, 2})
		for name, tt := range map[string]struct {
			column *Column
			want   []int
		}{
			"all rows":    {c.Pick(nil), []int{5, Null, 2, 5, 3}},
			"NULLs":       {c.Pick(nulls), []int{Null}},
			"values":      {c.Pick(others), []int{5, 2, 5, 3}},
			"some values": {c.Pick(fewOthers), []int{2}},
			"replaced":    {c.Replace(builderOf(asTexts, 7, Null, 1).Column()), []int{1, Null, 7, 1, Null}},
			"a set":       {builderOf(asTexts, 5, 2, 5).Set(), []int{2, 5}},
		} {
			if got := pointsOf(tt.column, asTexts); !slices.Equal(got, tt.want) {
				t.Errorf("%s, as texts %t: got %v, want %v", name, asTexts, got, tt.want)
			}
		}
	}
}
