package boxes

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
)

var anyNumber = rapid.OneOf(rapid.Int64(), rapid.Int64Range(-20, 20),
	rapid.SampledFrom([]int64{math.MinInt64, math.MinInt64 + 1, math.MaxInt64 - 1, math.MaxInt64}))

func TestSearchCountsSmallerNumbers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{1, 2, 10, 50, 400}).Draw(t, "rows")
		numbers := rapid.SliceOfN(anyNumber, n, n).Draw(t, "numbers")
		var b Builder
		for _, v := range numbers {
			b.AddNumber(v)
		}
		c := b.Column()
		for row, v := range numbers {
			if got := c.Number(c.Code(int32(row))); got != v {
				t.Fatalf("row %d has %d, want %d", row, got, v)
			}
		}
		distinct := slices.Compact(slices.Sorted(slices.Values(numbers)))
		for _, v := range rapid.SliceOf(anyNumber).Draw(t, "wanted") {
			want, found := slices.BinarySearch(distinct, v)
			if c.below(v) != int32(want) || c.upTo(v) != int32(want)+oneIf(found) {
				t.Fatalf("%d: %d are below and %d up to it, want %d and %t", v, c.below(v), c.upTo(v), want, found)
			}
		}
	})
}

func TestTextsAreSortedAndKeepTheirRows(t *testing.T) {
	part := rapid.SampledFrom([]string{"a", "b", "\x00", "\xff", "a long prefix"})
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(part, rapid.IntRange(0, 2).Draw(t, "fewest parts"), 4)
		text := rapid.Map(parts, func(parts []string) string { return strings.Join(parts, "") })
		n := rapid.SampledFrom([]int{0, 1, 25, 400}).Draw(t, "rows")
		texts := rapid.SliceOfN(rapid.Ptr(text, true), n, n).Draw(t, "texts")
		var rows, set Builder
		list := List{Offsets: []int{0}}
		var want []string
		for _, text := range texts {
			if text == nil {
				rows.AddNull()
				continue
			}
			rows.AddText(*text)
			set.AddText(*text)
			list.AddText(*text)
			want = append(want, *text)
		}
		want = slices.Compact(slices.Sorted(slices.Values(want)))
		c := rows.Column()
		shared := list.Column()
		for _, sorted := range []*Column{c, set.Set(), shared, list.Set()} {
			var got []string
			for code := range int32(sorted.Len()) {
				got = append(got, sorted.Text(code))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%q, want %q", got, want)
			}
		}
		for row := range int32(list.Len()) {
			if code := shared.Code(row); shared.Text(code) != list.Text(row) {
				t.Fatalf("row %d of the list has code %d", row, code)
			}
		}
		for row, text := range texts {
			if code := c.Code(int32(row)); (code == Null) != (text == nil) || text != nil && c.Text(code) != *text {
				t.Fatalf("row %d has code %d", row, code)
			}
		}
	})
}

// TestIndexFindsWhatTryingEveryPointFinds uses few values, so that each point of a file's box can be tried.
func TestIndexFindsWhatTryingEveryPointFinds(t *testing.T) {
	const axes, most = 2, 12
	rapid.Check(t, func(t *rapid.T) {
		terms := rapid.SliceOfN(rapid.SampledFrom(termKinds), 1, 4).Draw(t, "terms")
		rows := rapid.IntRange(1, 40).Draw(t, "rows")
		values := make([][]int, len(terms))
		for i := range terms {
			values[i] = rapid.SliceOfN(rapid.IntRange(Null, most), rows, rows).Draw(t, "values")
			values[i][0] = max(values[i][0], 0)
			terms[i].Values = builderOf(false, values[i]...).Column()
			terms[i].Axis = rapid.IntRange(0, axes-1).Draw(t, "axis")
		}
		passes := func(row, axis int, x int64) bool {
			for i, term := range terms {
				v := values[i][row]
				if term.Axis == axis && (v == Null || !holds(term, int(x), v)) {
					return false
				}
			}
			return true
		}
		index := NewIndex(terms)
		for range 20 {
			var lo, hi [axes]int64
			for axis := range axes {
				lo[axis] = rapid.Int64Range(-1, most+1).Draw(t, "lo")
				hi[axis] = lo[axis] + rapid.Int64Range(0, 5).Draw(t, "width")
			}
			var want, got []int32
			for row := range rows {
				var met [axes]bool
				for axis := range axes {
					for x := lo[axis]; x <= hi[axis]; x++ {
						met[axis] = met[axis] || passes(row, axis, x)
					}
				}
				if met[0] && met[1] {
					want = append(want, int32(row))
				}
			}
			var ranges []Range
			for _, term := range terms {
				ranges = append(ranges, term.Numbers(lo[term.Axis], hi[term.Axis]))
			}
			if byTree := rowsByTree(index, ranges); !slices.Equal(byTree, want) {
				t.Fatalf("%v … %v: the tree has the rows %v, want %v", lo, hi, byTree, want)
			}
			checkPositions(t, index, ranges)
			index.Each(ranges, func(row int32) { got = append(got, row) })
			if slices.Sort(got); !slices.Equal(got, want) || index.Any(ranges) != (len(want) > 0) {
				t.Fatalf("%v … %v: rows %v, any %t, want %v", lo, hi, got, index.Any(ranges), want)
			}
		}
	})
}

// checkPositions checks that the positions of a range in the order of its term hold the rows with those codes.
func checkPositions(t *rapid.T, x *Index, ranges []Range) {
	for term, codes := range ranges {
		positions := x.Positions(term, codes)
		for position, row := range x.Sorted(term) {
			code := x.Terms[term].Values.Code(row)
			if positions.has(int32(position)) != (codes.First <= code && code < codes.End) {
				t.Fatalf("the codes %v have the positions %v, and %d is at %d", codes, positions, code, position)
			}
		}
	}
}

func TestKeysKeepTheOrder(t *testing.T) {
	ascending := []float64{math.Inf(-1), -1, -math.SmallestNonzeroFloat64, 0, 1, math.Inf(1), math.NaN()}
	for i, f := range ascending {
		if i > 0 && FloatKey(ascending[i-1]) >= FloatKey(f) || cmp.Compare(FloatOf(FloatKey(f)), f) != 0 {
			t.Errorf("%v has the key %d", f, FloatKey(f))
		}
	}
	if key := FloatKey(math.Copysign(0, -1)); key != FloatKey(0) || math.Signbit(FloatOf(key)) {
		t.Errorf("-0 has the key %d, which stands for %v", key, FloatOf(key))
	}
	if key := FloatKey(math.Float64frombits(math.MaxUint64)); key != FloatKey(math.NaN()) {
		t.Errorf("another NaN has the key %d", key)
	}
	before := ""
	for _, high := range []int64{math.MinInt64, -1, 0, 1} {
		for _, low := range []uint64{0, 1, math.MaxUint64} {
			bytes := WideKey(high, low)
			key := string(bytes[:])
			if h, l := WideOf(key); key <= before || h != high || l != low {
				t.Errorf("%d, %d has the key %x", high, low, key)
			}
			before = key
		}
	}
}
