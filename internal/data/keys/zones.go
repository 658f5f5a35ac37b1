package keys

import (
	"encoding/binary"
	"math"
	"sort"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/schema"
)

// An extent has the bounds of a column in some rows, as texts or as the bytes of numbers. A missing bound is empty, and
// excludes nothing: no text is less than the empty one, and each begins with it.
type extent struct{ min, max string }

func (e extent) below(text string) bool { return text < e.min }

// above also allows for writers who cut off a long maximum without raising it.
func (e extent) above(text string) bool { return text > e.max && !strings.HasPrefix(text, e.max) }

// numberOf returns the number that a bound has, or the given one if the bound is missing.
func numberOf(bound string, missing int64) int64 {
	if len(bound) != 8 {
		return missing
	}
	return int64(binary.LittleEndian.Uint64([]byte(bound)))
}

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
	var least, greatest part
	if mins != nil && n > 0 {
		least.load(mins, 0, n)
	}
	if maxes != nil && n > 0 {
		greatest.load(maxes, 0, n)
	}
	add := func(bounds arrow.Array, values *part, i int) (isNaN bool) {
		switch {
		case bounds == nil || bounds.IsNull(i) || len(texts) >= maxExtentBytes:
		case values.HasTexts():
			texts = append(texts, values.Text(int32(i))...)
		default:
			texts = binary.LittleEndian.AppendUint64(texts, uint64(values.Numbers[i]))
			return hasFloats(c.Type) && values.Numbers[i] == boxes.FloatKey(math.NaN())
		}
		return false
	}
	for i := range n {
		start := len(texts)
		minIsNaN := add(mins, &least, i)
		if c.Field.Char > 0 {
			texts = append(texts[:start], withoutPadding(string(texts[start:]))...)
		}
		middle := len(texts)
		if add(maxes, &greatest, i) || minIsNaN { // a comparison with NaN may have spoiled the other bound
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

// A box has a range of values for each column of a set.
type box struct {
	set    *Set
	index  *boxes.Index
	ranges []boxes.Range
}

// newBox returns a box that has all keys.
func (s *Set) newBox() box {
	b := box{set: s, index: s.sortedIndex(), ranges: make([]boxes.Range, len(s.columns))}
	for c := range b.ranges {
		b.ranges[c] = b.index.Terms[c].All()
	}
	return b
}

// narrow replaces the range of a column by the values within an extent, and reports whether there are any.
func (b box) narrow(c int, e extent) bool {
	term := &b.index.Terms[c]
	values := term.Values
	switch {
	case values.Len() == 0:
	case b.set.values[c].HasTexts():
		first := sort.Search(values.Len(), func(code int) bool { return !e.below(values.Text(int32(code))) })
		within := sort.Search(values.Len()-first, func(i int) bool { return e.above(values.Text(int32(first + i))) })
		b.ranges[c] = boxes.Range{First: int32(first), End: int32(first + within)}
	default:
		b.ranges[c] = term.Numbers(numberOf(e.min, math.MinInt64), numberOf(e.max, math.MaxInt64))
	}
	return !b.ranges[c].Empty()
}

// hasKey reports whether a key is within all ranges.
func (b box) hasKey() bool { return b.index.Any(b.ranges) }
