package compaction

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/table/live"
	_ "github.com/deltaskip/deltaskip/internal/testing/seeded"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// TestKeysHaveTheOrderOfTheirValues takes ascending values of each type, as the first and as the last column of a key.
func TestKeysHaveTheOrderOfTheirValues(t *testing.T) {
	for typ, ascending := range map[arrow.DataType]string{
		arrow.FixedWidthTypes.Boolean:        `false, true`,
		arrow.PrimitiveTypes.Int8:            `-128, -1, 0, 127`,
		arrow.PrimitiveTypes.Int16:           `-32768, -1, 0, 256`,
		arrow.PrimitiveTypes.Int32:           `-2147483648, -1, 0, 256`,
		arrow.PrimitiveTypes.Int64:           `-9000000000000, -1, 0, 9000000000000`,
		arrow.PrimitiveTypes.Float32:         `"-Inf", -2.5, -1e-40, 0, 1e-40, 3, "+Inf", "NaN"`,
		arrow.PrimitiveTypes.Float64:         `"-Inf", -1e300, -5e-324, 0, 5e-324, 0.1, "+Inf", "NaN"`,
		arrow.FixedWidthTypes.Date32:         `"1969-12-31", "1970-01-01", "2026-01-01"`,
		arrow.FixedWidthTypes.Timestamp_us:   `"1969-12-31T00:00:00Z", "2026-01-01T00:00:00Z"`,
		&arrow.Decimal128Type{Precision: 38}: `"-1e30", "-2", "-1", "0", "1e19", "1e30"`,
		arrow.BinaryTypes.String:             `"", "\u0000", "\u0000\u0000", "\u0001", "a", "a\u0000", "ab", "é"`,
		arrow.BinaryTypes.Binary:             `"", "AA==", "AP8=", "AQ==", "/w=="`,
	} {
		values, _, err := array.FromJSON(memory.DefaultAllocator, typ, strings.NewReader("[null, "+ascending+"]"))
		if err != nil {
			t.Fatal(err)
		}
		var previous []byte
		for first := range values.Len() {
			for second := range values.Len() {
				key := appendKey(nil, []keyColumn{
					{values: array.NewSlice(values, int64(first), int64(first+1))},
					{values: array.NewSlice(values, int64(second), int64(second+1))},
				}, 0)
				if bytes.Compare(previous, key) >= 0 {
					t.Errorf("%s: (%s, %s) has the key %x, after %x",
						typ, values.ValueStr(first), values.ValueStr(second), key, previous)
				}
				previous = key
			}
		}
	}
}

func TestRadixSortIsAStableSort(t *testing.T) {
	var s radixSorter
	rapid.Check(t, func(t *rapid.T) {
		prefix := make([]byte, rapid.IntRange(0, 20).Draw(t, "prefix"))
		alphabet := []byte{0, 1, 0x80, 0xff}[:rapid.IntRange(1, 4).Draw(t, "letters")]
		keys := keyList{offsets: []int{0}}
		var want []int
		for row := range rapid.IntRange(0, 4*fewEntries).Draw(t, "rows") {
			keys.data = append(keys.data, prefix...)
			keys.data = append(keys.data, rapid.SliceOfN(rapid.SampledFrom(alphabet), 0, 10).Draw(t, "key")...)
			keys.offsets = append(keys.offsets, len(keys.data))
			want = append(want, row)
		}
		slices.SortStableFunc(want, func(a, b int) int { return bytes.Compare(keys.at(a), keys.at(b)) })
		if got := s.sort(&keys); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// FuzzSortedTag checks that a span which was read is written the same, and only counts for its own order.
func FuzzSortedTag(f *testing.F) {
	f.Add("3d555ea0:AWE:AXo")
	f.Add("3d555ea0:AXo:AWE")
	f.Add("3d555ea0::")
	f.Fuzz(func(t *testing.T, tag string) {
		const order = "3d555ea0"
		add := &action.Add{Tags: map[string]*string{sortedTag: &tag}}
		s, ok := spanOf(add, order)
		if !ok {
			return
		}
		tagSorted(add, order, s)
		again, ok := spanOf(add, order)
		if _, other := spanOf(add, "00000000"); !ok || again != s || other || s.first > s.last {
			t.Errorf("%q became %q", s, again)
		}
	})
}

func TestPlanSorted(t *testing.T) {
	large := []string{"a-f 64", "g-m 64", "n-s 64", "t-z 64"}
	for _, tt := range []struct {
		name      string
		files     []string // span, MiB, and the percentage of deleted rows; "?-?" is unsorted
		automatic bool
		want      string // positions of the sources, and the regions
	}{
		{"in shape", append(large, "a-z 8"), false, ""},
		{"the largest file need not be a large one", []string{"a-z 90", "a-f 64", "g-z 64"}, false, `[0 1 2] ["" ""]`},
		{"new rows are sorted first", append(large, "a-z 1", "?-? 500"), false, "[4 5] []"},
		{"only the files below many rows", append(large, "h-o 8"), false, `[1 2 4] ["f\x00" "t"]`},
		{"rows beyond the last file", append(large, "zz-zzz 64"), false, ""},
		{"files that share a key", []string{"a-f 64", "f-m 64 9", "m-z 64"}, false, `[1] ["f" "m\x00"]`},
		{"few recent files", append(large, "a-z 1", "a-z 1", "a-z 2"), true, ""},
		{"many recent files", append(slices.Repeat([]string{"a-z 1"}, 8), "a-z 9"), true, "[0 1 2 3 4 5 6 7] []"},
		{"a large unsorted file", append(large, "?-? 2", "a-z 1", "a-z 3"), true, "[4 5] []"},
		{"one worn file at a time", []string{"a-f 64 30", "g-m 64 40", "n-z 64", "a-z 4", "o-z 1"}, true,
			`[1 3] ["f\x00" "n"]`},
		{"more if many rows are above", []string{"a-f 64 30", "g-m 64", "n-z 64 10", "a-z 16"}, true,
			`[0 2 3] ["" "g" "m\x00" ""]`},
	} {
		c := &compactor{o: Options{TargetBytes: target}, order: order{name: "order", isKey: true}}
		c.policy = calledTree{called{c}}
		if tt.automatic {
			c.policy = automaticTree{automatic{c}}
		}
		c.table = live.NewTable(nil, rows.Source{}, nil, nil)
		var files []*action.Add
		for i, text := range tt.files {
			var s span
			var size, deleted int64
			_, _ = fmt.Sscan(strings.Replace(text, "-", " ", 1), &s.first, &s.last, &size, &deleted)
			f := &action.Add{Path: fmt.Sprint(i), Size: size << 20, Stats: `{"numRecords":100}`}
			if deleted > 0 {
				f.DeletionVector = &action.DeletionVector{Cardinality: deleted}
			}
			if s.first != "?" {
				tagSorted(f, c.order.name, s)
			}
			files = append(files, f)
		}
		got := ""
		for _, g := range c.planOf(files...) {
			var paths, bounds []string
			for _, f := range g.sources {
				paths = append(paths, f.Path)
			}
			for _, r := range g.regions {
				bounds = append(bounds, r.from, r.end)
			}
			got += fmt.Sprintf("%v %q", paths, bounds)
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// The name is stored. Two programs that disagree about it sort each other's files again and again.
func TestOrderNameIsTheSameWithEveryGo(t *testing.T) {
	columns := []*schema.Column{
		{Physical: []string{"é", "\u20C1"}, Type: schema.Type{Kind: schema.String}},
		{Physical: []string{"id"}, Type: schema.Type{Kind: schema.Long}},
	}
	if got := orderName(columns); got != "cd5bcd2f" {
		t.Errorf("got %s", got)
	}
}
