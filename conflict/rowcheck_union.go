package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/deletionvector"
)

// A lazyUnion is a union of disjoint deletion vectors that isn't computed yet. Adding vectors one by one to a large one
// would copy it each time. Here, each part has more than twice the rows of the next. So there are few parts, and a row
// is copied only a logarithmic number of times. A lazyUnion is immutable, and nil has no rows.
type lazyUnion []unionPart

type unionPart struct {
	vector *deletionvector.Vector
	rows   int64
}

// with returns the union with more rows, which u must not have.
func (u lazyUnion) with(v *deletionvector.Vector) lazyUnion {
	last := unionPart{v, v.Cardinality()}
	if last.rows == 0 {
		return u
	}
	for len(u) > 0 && u[len(u)-1].rows <= 2*last.rows {
		before := u[len(u)-1]
		last = unionPart{before.vector.Union(last.vector), before.rows + last.rows}
		u = u[:len(u)-1]
	}
	return append(slices.Clip(u), last)
}

// rows returns the number of rows.
func (u lazyUnion) rows() (n int64) {
	for _, part := range u {
		n += part.rows
	}
	return n
}

// addTo returns the rows of v and u.
func (u lazyUnion) addTo(v *deletionvector.Vector) *deletionvector.Vector {
	for _, part := range slices.Backward(u) {
		v = v.Union(part.vector)
	}
	return v
}

// removeFrom returns the rows of v that u doesn't have.
func (u lazyUnion) removeFrom(v *deletionvector.Vector) *deletionvector.Vector {
	for _, part := range u {
		if v.Intersects(part.vector) {
			v = v.AndNot(part.vector)
		}
	}
	return v
}
