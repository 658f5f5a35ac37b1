package datacolumn

import (
	"math"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A zone has the facts about some rows.
type zone struct {
	lower, upper                     predicate.Value
	wanted                           bool
	bounded, noNull, allNull, mayNaN bool
}

// ascendingValues has values of each type that [Extremes] treats in its own way.
func ascendingValues() [][]predicate.Value {
	var numbers, floats, texts, bytes, booleans []predicate.Value
	for _, i := range []int64{-2, -1, 0, 1} {
		numbers = append(numbers, predicate.Value{Type: schema.Type{Kind: schema.Long}, I: i})
	}
	for _, f := range []float64{math.Inf(-1), -1, 1, math.Inf(1), math.NaN()} {
		floats = append(floats, predicate.FloatOf(schema.Double, f))
	}
	for _, s := range []string{"", "a", "abcdefgh", "abcdefghi", "b"} {
		texts = append(texts, predicate.Value{Type: schema.Type{Kind: schema.String}, S: s})
		bytes = append(bytes, predicate.Value{Type: schema.Type{Kind: schema.Binary}, S: s})
	}
	for i := range int64(2) {
		booleans = append(booleans, predicate.Value{Type: schema.Type{Kind: schema.Boolean}, I: i})
	}
	return [][]predicate.Value{numbers, floats, texts, bytes, booleans}
}

func drawZone(t *rapid.T, values []predicate.Value) zone {
	usually := rapid.SampledFrom([]bool{true, true, true, true, true, false})
	low := rapid.IntRange(0, len(values)-1).Draw(t, "lower")
	high := rapid.IntRange(low, len(values)-1).Draw(t, "upper")
	z := zone{lower: values[low], upper: values[high]}
	z.wanted = usually.Draw(t, "wanted")
	z.bounded = usually.Draw(t, "bounded")
	z.noNull = rapid.Bool().Draw(t, "no NULL")
	z.allNull = !z.noNull && rapid.Bool().Draw(t, "all NULL")
	z.mayNaN = math.IsNaN(z.upper.F) || z.upper.Type.Kind == schema.Double && !usually.Draw(t, "no NaN")
	if z.mayNaN && !math.IsNaN(z.lower.F) { // see [colstats.Facts]
		z.upper = values[min(high, len(values)-2)]
	}
	return z
}

// addZones adds zones to a hull as one batch.
func addZones(h *Hull, zones []zone, mem memory.Allocator) {
	set := func(has func(zone) bool) RowSet {
		rows := bitset.New(len(zones))
		for i, z := range zones {
			bitset.SetIf(rows, i, has(z))
		}
		return rows
	}
	column := &schema.Column{Type: zones[0].lower.Type}
	values := func(of func(zone) predicate.Value) arrow.Array {
		arrowType, _ := colstats.ArrowType(column.Type)
		b := array.NewBuilder(mem, arrowType)
		defer b.Release()
		for _, z := range zones {
			cell.Append(b, of(z))
		}
		return b.NewArray()
	}
	facts := &colstats.Facts{
		Column:  column,
		Lower:   values(func(z zone) predicate.Value { return z.lower }),
		Upper:   values(func(z zone) predicate.Value { return z.upper }),
		Bounded: set(func(z zone) bool { return z.bounded }),
		NoNull:  set(func(z zone) bool { return z.noNull }),
		AllNull: set(func(z zone) bool { return z.allNull }),
		MayNaN:  set(func(z zone) bool { return z.mayNaN }),
	}
	defer facts.Lower.Release()
	defer facts.Upper.Release()
	h.add(facts, set(func(z zone) bool { return z.wanted }))
}

// wantedFacts returns what some zones prove together. possible has their bounds, or is nil if they prove none.
func wantedFacts(zones []zone) (nulls Nulls, possible []predicate.Value) {
	zones = slices.DeleteFunc(slices.Clone(zones), func(z zone) bool { return !z.wanted })
	switch {
	case !slices.ContainsFunc(zones, func(z zone) bool { return !z.noNull }):
		nulls = NoNull
	case !slices.ContainsFunc(zones, func(z zone) bool { return !z.allNull }):
		nulls = AllNull
	default:
		nulls = SomeNull
	}
	for _, z := range zones {
		if z.allNull {
			continue
		}
		if !z.bounded {
			return nulls, nil
		}
		possible = append(possible, z.lower, z.upper)
		if z.mayNaN {
			possible = append(possible, predicate.FloatOf(schema.Double, math.NaN()))
		}
	}
	return nulls, possible
}

func TestAHullHasExactlyTheFactsOfAllItsZones(t *testing.T) {
	mem := arrowtest.Allocator(t)
	for _, values := range ascendingValues() {
		valueType := values[0].Type
		batch := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) zone { return drawZone(t, values) }), 1, 3)
		rapid.Check(t, func(t *rapid.T) {
			var h Hull
			var all []zone
			for _, zones := range rapid.SliceOfN(batch, 1, 4).Draw(t, "batches") {
				addZones(&h, zones, mem)
				all = append(all, zones...)
				checkHull(t, &h, valueType, all, mem)
			}
		})
	}
}

func checkHull(t *rapid.T, h *Hull, valueType schema.Type, zones []zone, mem memory.Allocator) {
	nulls, possible := wantedFacts(zones)
	if h.Nulls() != nulls {
		t.Fatalf("the NULLs are %v, want %v", h.Nulls(), nulls)
	}
	lower, upper := h.Bounds(mem)
	if (lower == nil) != (possible == nil) {
		t.Fatalf("the lower bound of %v is %v", possible, lower)
	}
	if lower == nil {
		return
	}
	defer lower.Release()
	defer upper.Release()
	least := slices.MinFunc(possible, predicate.Value.Compare)
	greatest := slices.MaxFunc(possible, predicate.Value.Compare)
	if cell.At(lower, valueType, 0).Compare(least) != 0 || cell.At(upper, valueType, 0).Compare(greatest) != 0 {
		t.Fatalf("the bounds of %v are %v and %v", possible, lower, upper)
	}
}
