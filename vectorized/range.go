package vectorized

import (
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/schema"
)

// String returns a description for users, such as "id in [0, 99]", "id without bounds" or "id all NULL".
func (r Range) String() string {
	name := r.Column.String()
	switch {
	case r.AllNull:
		return name + " all NULL"
	case !r.Bounded:
		return name + " without bounds"
	}
	upper := r.Upper.String()
	if r.Upper.Type.Kind == schema.String && r.Upper.S == colstats.MaxString {
		upper = "…" // the upper bound is unknown
	}
	s := name + " in [" + r.Lower.String() + ", " + upper + "]"
	if r.MayNaN {
		s += " or NaN"
	}
	return s
}
