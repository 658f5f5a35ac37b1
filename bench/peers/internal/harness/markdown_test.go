package harness

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestOnlyTheFirstTableIsParsed(t *testing.T) {
	first := Markdown([]string{"read", "files", "time"}, [][]string{{"id", "", "3 ms"}, {"mean"}})
	got := ParseMarkdown("A title\n\n" + first + "\n| other |\n|---|\n| table |\n")
	want := []map[string]string{{"read": "id", "files": "", "time": "3 ms"}, {"read": "mean"}}
	if !slices.EqualFunc(got, want, maps.Equal) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzParseMarkdown(f *testing.F) {
	f.Add("| a | b |\n|---|---|\n| 1 | 2 | 3 |\n|\n")
	f.Fuzz(func(t *testing.T, text string) {
		if rows := ParseMarkdown(text); len(rows) > strings.Count(text, "\n") {
			t.Errorf("%d rows in %q", len(rows), text)
		}
	})
}
