package sidecars

import "testing"

func TestRows(t *testing.T) {
	for name, c := range map[string]struct {
		adds, bytesEach float64
		want            int
	}{
		"nothing is known":         {0, 0, UsualRows},
		"few adds stay small":      {100_000, 100, UsualRows},
		"more adds share a few":    {400_000, 100, 50_000},
		"rows limit narrow adds":   {1e7, 100, maxGrowth * UsualRows},
		"bytes limit wide adds":    {maxBytes, 1024, maxBytes / 1024},
		"huge adds get no smaller": {1e7, 1e5, UsualRows},
	} {
		if got := Rows(UsualRows, c.adds, c.adds*c.bytesEach); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
