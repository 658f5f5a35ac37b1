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
//
// A value of a map replaces the one with its key. Elements of lists have no identity, so a new element may stand for
// any old one, unless the other list has one of them unchanged.
func (g *gap) lostAmong(old, next value, first int) string {
	const keyPart, valuePart = 0, 1
	oldParts := old.parts(g.position)
	if !slices.ContainsFunc(oldParts, g.heldBy) {
		return ""
	}
	nextParts := next.parts(g.position)
	oldNames, nextNames := oldParts, nextParts // by which a part is found again
	_, isMap := old.array.(*array.Map)
	byKey := isMap && g.position == valuePart
	if byKey {
		oldNames, nextNames = old.parts(keyPart), next.parts(keyPart)
	}
	guess := 0 // most lists and maps keep their order
	for j, nextPart := range nextParts {
		if !g.mayLack(first + j) {
			continue
		}
		at := findFrom(oldNames, nextNames[j], guess)
		guess = max(at, 0)
		path := ""
		switch {
		case byKey && at >= 0:
			path = g.lost(oldParts[at], nextPart, first+j)
		case !byKey && at < 0:
			path = g.lostInAny(oldParts, nextParts, j, first+j)
		}
		if path != "" {
			return path
		}
	}
	return ""
}

// lostInAny is like lost for new element j, which may replace any old element that is gone.
func (g *gap) lostInAny(old, next []value, j, entry int) string {
	guess := 0
	for _, element := range old {
		if path := g.lost(element, next[j], entry); path != "" {
			if guess = findFrom(next, element, guess); guess < 0 {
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
