package feature

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// TestDocumentedFeatures compares the table in docs/features.md with the features that the code knows.
func TestDocumentedFeatures(t *testing.T) {
	text, err := os.ReadFile("../../../docs/features.md")
	if err != nil {
		t.Fatal(err)
	}
	table, _, _ := strings.Cut(string(text), "\n## ")
	var documented []string
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		cells := strings.Split(line, " | ")
		for name := range strings.SplitSeq(strings.NewReplacer("| ", "", "`", "").Replace(cells[0]), ", ") {
			documented = append(documented, name)
			readers := features[name].readers
			if readers != (cells[1] == "all") {
				t.Errorf("%s is said to be needed by %s", name, cells[1])
			}
			catalog := Catalog(&action.Protocol{WriterFeatures: []string{name}}) != ""
			opens := !readers || catalog || slices.Contains(deltalog.ReaderFeatures(), name)
			if opens == (cells[2] == "no") || catalog != strings.Contains(cells[2], "catalog") {
				t.Errorf("%s is said to be read: %s", name, cells[2])
			}
		}
	}
	if slices.Sort(documented); !slices.Equal(documented, Known()) {
		t.Errorf("documented: %v\nknown: %v", documented, Known())
	}
}
