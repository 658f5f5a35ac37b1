package vectorized

import (
	"testing"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func TestRangesAsText(t *testing.T) {
	s, d := testColumn("s"), testColumn("d")
	a := predicate.StringOf("a")
	half := predicate.FloatOf(schema.Double, 0.5)
	for want, r := range map[string]Range{
		"s all NULL":             {Column: s, AllNull: true},
		"s without bounds":       {Column: s},
		"s in ['a', 'a']":        {Column: s, Bounded: true, Lower: a, Upper: a},
		"s in ['a', …]":          {Column: s, Bounded: true, Lower: a, Upper: predicate.StringOf(colstats.MaxString)},
		"d in [0.5, 0.5] or NaN": {Column: d, Bounded: true, Lower: half, Upper: half, MayNaN: true},
	} {
		if got := r.String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
