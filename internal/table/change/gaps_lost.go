package change

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
)

// A value is an entry of an array in the stored form.
type value struct {
	array arrow.Array
	i     int
}

func (v value) isNull() bool { return v.array.IsNull(v.i) }

// String returns the value for a message.
func (v value) String() string {
	if v.isNull() {
		return "NULL"
	}
	return cmp.Or(v.array.ValueStr(v.i), "''")
}

func (v value) equals(other value) bool {
	return datacolumn.SameValue(v.array, v.i, other.array, other.i)
}

// parts returns one field of a struct, the elements of a list, or the keys or values of a map.
func (v value) parts(position int) (parts []value) {
	if s, ok := v.array.(*array.Struct); ok {
		return []value{{s.Field(position), v.i}}
	}
	lists := v.array.(array.ListLike)
	below := lists.ListValues()
	if _, isMap := lists.(*array.Map); isMap {
		below = below.(*array.Struct).Field(position)
	}
	for i, end := lists.ValueOffsets(v.i); i < end; i++ {
		parts = append(parts, value{below, int(i)})
	}
	return parts
}

// heldBy reports whether a value has something that isn't NULL where some entry of the batch has a gap.
func (g gap) heldBy(v value) bool {
	if v.isNull() {
		return false
	}
	return g.all || g.rows != nil || slices.ContainsFunc(g.below, func(inner gap) bool {
		return slices.ContainsFunc(v.parts(inner.position), inner.heldBy)
	})
}

// lost returns the path of a value that is erased if next replaces old, or "". next is the stored form of an entry. It
// doesn't count what the batch removes explicitly: a struct that it sets to NULL, a list that it empties, or an entry
// that it takes out of a map.
func (g *gap) lost(old, next value, entry int) string {
	switch {
	case old.isNull():
		return ""
	case g.lacks(entry) && old.equals(next): // it has the column's default
		return ""
	case g.lacks(entry):
		return g.path
	case next.isNull():
		return ""
	}
	for i := range g.below {
		if path := g.below[i].lostAmong(old, next, g.firstPart(entry)); path != "" {
			return path
		}
	}
	return ""
}

// lostAmong is like lost for the parts of two structs, lists or maps. first is the entry of the first part of next.
// Elements of lists have no identity. So each new element may stand for each old one that the new list doesn't have.
func (g *gap) lostAmong(old, next value, first int) string {
	const keyPart, valuePart = 0, 1
	_, isMap := old.array.(*array.Map)
	byKey := isMap && g.position == valuePart
	var oldKeys, nextKeys []value
	if byKey {
		oldKeys = old.parts(keyPart)
		nextKeys = next.parts(keyPart)
	}
	nextParts := next.parts(g.position)
	same := 0 // where the last old part was found: most lists keep their order
	for i, part := range old.parts(g.position) {
		if !g.heldBy(part) {
			continue
		}
		if !byKey {
			if at := findFrom(nextParts, part, same); at >= 0 {
				same = at
				continue
			}
		}
		for j, nextPart := range nextParts {
			if byKey && !oldKeys[i].equals(nextKeys[j]) {
				continue
			}
			if path := g.lost(part, nextPart, first+j); path != "" {
				return path
			}
		}
	}
	return ""
}

// findFrom returns the position of a value, or -1. It begins at guess.
func findFrom(values []value, wanted value, guess int) int {
	for i := range values {
		if at := (guess + i) % len(values); values[at].equals(wanted) {
			return at
		}
	}
	return -1
}
