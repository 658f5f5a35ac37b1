package conflict

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestFileMapActsLikeAMap(t *testing.T) {
	files := []dataFile{"", "a", "b", "c"}
	index := map[dataFile]int{"": 0, "b": 1}
	rapid.Check(t, func(t *rapid.T) {
		var m fileMap[int]
		want := map[dataFile]*int{}
		for step := range 12 {
			earlier := m.clone()
			wantEarlier := maps.Clone(want)
			file := rapid.SampledFrom(files).Draw(t, "file")
			if rapid.Bool().Draw(t, "delete") {
				m.delete(file)
				delete(want, file)
			} else {
				m.set(file, &step)
				want[file] = &step
			}
			if got := maps.Collect(m.all); !maps.Equal(got, want) || m.len() != len(want) {
				t.Fatalf("got %v with length %d, want %v", got, m.len(), want)
			}
			if got := maps.Collect(earlier.all); !maps.Equal(got, wantEarlier) {
				t.Fatalf("the clone has changed from %v to %v", wantEarlier, got)
			}
			common := m.appendCommon(nil, index)
			for _, file := range files {
				_, indexed := index[file]
				if m.get(file) != want[file] || slices.Contains(common, file) != (indexed && want[file] != nil) {
					t.Fatalf("%q: got %v and the common files %q, for %v", file, m.get(file), common, want)
				}
			}
		}
	})
}
