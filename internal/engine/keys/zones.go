package keys

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// Keys and bounds are compared as texts whose bytewise order is that of the values.

// A point is a key, with a text for each column that has bounds. Values of char(n) have no trailing spaces.
type point []string

// appendOrdered appends the text of a value that isn't NULL. It returns false for NaN, which bounds don't cover.
func appendOrdered(dst []byte, a arrow.Array, i int) (_ []byte, ok bool) {
	signed := func(v int64) []byte { return binary.BigEndian.AppendUint64(dst, uint64(v)^1<<63) }
	switch a := a.(type) {
	case *array.Boolean:
		return strconv.AppendBool(dst, a.Value(i)), true
	case *array.Float32:
		return appendFloat(dst, float64(a.Value(i)))
	case *array.Float64:
		return appendFloat(dst, a.Value(i))
	case *array.Int8:
		return signed(int64(a.Value(i))), true
	case *array.Int16:
		return signed(int64(a.Value(i))), true
	case *array.Int32:
		return signed(int64(a.Value(i))), true
	case *array.Int64:
		return signed(a.Value(i)), true
	case *array.Date32:
		return signed(int64(a.Value(i))), true
	case *array.Timestamp:
		return signed(int64(a.Value(i))), true
	case *array.Decimal128:
		return binary.BigEndian.AppendUint64(signed(a.Value(i).HighBits()), a.Value(i).LowBits()), true
	case *array.String:
		return append(dst, a.Value(i)...), true
	case *array.Binary:
		return append(dst, a.Value(i)...), true
	}
	return dst, false
}

func appendFloat(dst []byte, v float64) (_ []byte, ok bool) {
	switch {
	case math.IsNaN(v):
		return dst, false
	case v < 0:
		return binary.BigEndian.AppendUint64(dst, ^floatBits(v)), true
	}
	return binary.BigEndian.AppendUint64(dst, floatBits(v)|1<<63), true
}

// points returns the keys in ascending order, by the given columns of the set. It returns nil if one has no order.
func (s *Set) points(columns []int) []point {
	points := make([]point, s.Len())
	texts := make([]string, len(points)*len(columns))
	var text []byte
	for i, o := range s.origins {
		points[i], texts = texts[:len(columns)], texts[len(columns):]
		for j, c := range columns {
			var ok bool
			if text, ok = appendOrdered(text[:0], s.added[o.batch][c], int(o.row)); !ok {
				return nil
			}
			points[i][j] = s.text(c, string(text))
		}
	}
	slices.SortFunc(points, slices.Compare)
	return points
}

// An extent has the bounds of a column in some rows. A missing bound is empty, and excludes nothing: no text is less
// than the empty one, and each begins with it.
type extent struct{ min, max string }

func (e extent) below(text string) bool { return text < e.min }

// above also allows for writers who cut off a long maximum without raising it.
func (e extent) above(text string) bool { return text > e.max && !strings.HasPrefix(text, e.max) }

// withoutPadding returns a lower bound for values of char(n) without their trailing spaces, given one for the values
// with them. A value that loses its spaces becomes less than the bound only if it is then a prefix of the bound, whose
// rest sorts before some spaces: "a " is above "a\tb", but "a" is below. So the result has no such rest.
func withoutPadding(least string) string {
	if control := strings.IndexFunc(least, func(r rune) bool { return r < ' ' }); control >= 0 {
		least = least[:control]
	}
	return strings.TrimRight(least, " ")
}

// extents are the bounds of a column in the row groups of a file, or in the pages of a row group. They have no
// pointers for the garbage collector to follow.
type extents struct {
	texts string
	ends  []uint32 // in texts: of each minimum and maximum, after a 0
	nulls []datacolumn.Nulls
}

// newExtents returns the bounds of a column in n zones. mins and maxes may be nil, or have NULLs.
func newExtents(c *schema.Column, n int, mins, maxes arrow.Array) *extents {
	x := &extents{ends: make([]uint32, 1, 2*n+1)}
	var texts []byte
	add := func(bounds arrow.Array, i int) (isNaN bool) {
		ordered := true
		if bounds != nil && bounds.IsValid(i) && len(texts) < maxExtentBytes {
			texts, ordered = appendOrdered(texts, bounds, i)
		}
		return !ordered
	}
	for i := range n {
		start := len(texts)
		minIsNaN := add(mins, i)
		if c.Field.Char > 0 {
			texts = append(texts[:start], withoutPadding(string(texts[start:]))...)
		}
		middle := len(texts)
		if add(maxes, i) || minIsNaN { // a writer that compared with NaN may have got the other bound wrong
			texts = texts[:start]
			middle = start
		}
		x.ends = append(x.ends, uint32(middle), uint32(len(texts)))
	}
	x.texts = string(texts)
	return x
}

// maxExtentBytes limits the texts of some extents. Further bounds count as missing.
const maxExtentBytes = 1 << 30

func (x *extents) len() int { return len(x.ends) / 2 }

func (x *extents) at(i int) extent {
	return extent{x.texts[x.ends[2*i]:x.ends[2*i+1]], x.texts[x.ends[2*i+1]:x.ends[2*i+2]]}
}

func (x *extents) bytes() int64 { return int64(len(x.texts) + 4*len(x.ends) + cap(x.nulls)) }

// A box has the bounds of all columns of a point in some rows.
type box []extent

// narrow returns the part of some sorted points that has all those in the box, and reports whether there is one.
//
// Points are sorted by their first column, so a binary search finds those within its bounds. If they all have the same
// value in it, as the keys of one tenant do, they are sorted by the second column, and so on.
func (b box) narrow(points []point) (_ []point, some bool) {
	c := 0
	for ; c < len(b); c++ {
		points = points[sort.Search(len(points), func(i int) bool { return !b[c].below(points[i][c]) }):]
		points = points[:sort.Search(len(points), func(i int) bool { return b[c].above(points[i][c]) })]
		if len(points) == 0 {
			return nil, false
		}
		if points[0][c] != points[len(points)-1][c] {
			break
		}
	}
	return points, slices.ContainsFunc(points, func(p point) bool {
		for j := c + 1; j < len(b); j++ {
			if b[j].below(p[j]) || b[j].above(p[j]) {
				return false
			}
		}
		return true
	})
}
