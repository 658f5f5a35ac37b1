package datacolumn

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
)

// Hulls has the hulls of some data columns in one file, by the columns' names. Nothing is known about other columns.
type Hulls map[string]*Hull

// Add widens the hulls by some zones or rows of a batch.
func (hulls Hulls) Add(batch *colstats.Batch, zones RowSet) {
	for i, d := range batch.Layout().Demands {
		if d.Column.Partition {
			continue
		}
		name := d.Column.String()
		if hulls[name] == nil {
			hulls[name] = &Hull{}
		}
		hulls[name].add(batch.Facts(i), zones)
	}
}

// A Hull has the facts about a column in many zones or rows, as if they were one. The zero Hull has no rows.
type Hull struct {
	lower, upper predicate.Value // only valid if bounded is set, and unbounded isn't

	bounded   bool // some zone may have a value, and has bounds
	unbounded bool // some zone may have a value, and has none
	nulls     bool // some zone may have a NULL
}

func (h *Hull) add(f *colstats.Facts, zones RowSet) {
	bounded := make(RowSet, len(zones))
	mayNaN := false
	for w, word := range zones {
		withValues := word &^ bitset.Word(f.AllNull, w)
		bounded[w] = withValues & bitset.Word(f.Bounded, w)
		h.nulls = h.nulls || word&^bitset.Word(f.NoNull, w) != 0
		h.unbounded = h.unbounded || bounded[w] != withValues
		mayNaN = mayNaN || bounded[w]&bitset.Word(f.MayNaN, w) != 0
	}
	if !bitset.Any(bounded) {
		return
	}
	t := f.Column.Type
	low, high := Extremes(f.Lower, bounded)
	if f.Upper != f.Lower {
		_, high = Extremes(f.Upper, bounded)
	}
	least, greatest := cell.At(f.Lower, t, low), cell.At(f.Upper, t, high)
	if mayNaN { // NaN is the greatest float
		greatest = predicate.FloatOf(t.Kind, math.NaN())
	}
	// The strings would die with the batch.
	least.S = strings.Clone(least.S)
	greatest.S = strings.Clone(greatest.S)
	h.widen(least, greatest)
}

func (h *Hull) widen(lower, upper predicate.Value) {
	if !h.bounded || lower.Compare(h.lower) < 0 {
		h.lower = lower
	}
	if !h.bounded || upper.Compare(h.upper) > 0 {
		h.upper = upper
	}
	h.bounded = true
}

// Nulls returns what is known about NULLs. h may be nil.
func (h *Hull) Nulls() Nulls {
	switch {
	case h == nil:
		return SomeNull
	case !h.nulls:
		return NoNull
	case !h.bounded && !h.unbounded:
		return AllNull
	}
	return SomeNull
}

// Bounds returns the bounds as arrays of one value, or nil if they are unknown. h may be nil. The caller releases them.
func (h *Hull) Bounds(mem memory.Allocator) (lower, upper arrow.Array) {
	if h == nil || !h.bounded || h.unbounded {
		return nil, nil
	}
	t, ok := colstats.ArrowType(h.lower.Type)
	if !ok {
		return nil, nil
	}
	b := array.NewBuilder(mem, t)
	defer b.Release()
	cell.Append(b, h.lower)
	lower = b.NewArray()
	cell.Append(b, h.upper)
	return lower, b.NewArray()
}
