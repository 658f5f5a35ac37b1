package compaction

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestPlan(t *testing.T) {
	file := func(size, rows, deleted int64) *action.Add {
		a := &action.Add{Path: fmt.Sprint(size), Size: size, Stats: fmt.Sprintf(`{"numRecords":%d}`, rows)}
		if deleted > 0 {
			a.DeletionVector = &action.DeletionVector{Cardinality: deleted}
		}
		return a
	}
	for _, tt := range []struct {
		name   string
		files  []*action.Add
		sorted bool
		want   string // sizes of the files, by group
	}{
		{"up to the target", []*action.Add{file(40, 9, 0), file(50, 9, 0), file(60, 9, 0), file(30, 9, 0)}, false,
			"40+50 60+30"},
		{"one alone stays", []*action.Add{file(10, 9, 0)}, false, ""},
		{"large files stay", []*action.Add{file(75, 9, 0), file(10, 9, 0), file(500, 9, 0)}, false, ""},
		{"many deleted rows", []*action.Add{file(500, 100, 6), file(600, 100, 5)}, false, "500"},
		{"deleted rows take no space", []*action.Add{file(70, 100, 50), file(60, 100, 0)}, false, "70+60"},
		{"few deleted rows, purged", []*action.Add{file(500, 100, 1), file(600, 100, 0)}, false, "500"},
		{"sorted, over the target", []*action.Add{file(40, 9, 0), file(50, 9, 0), file(60, 9, 0), file(30, 9, 0)}, true,
			"40+50+60+30"},
		{"sorted, and no fewer files after it", []*action.Add{file(70, 9, 0), file(60, 9, 0)}, true, ""},
		{"never clustered, large", []*action.Add{file(100, 9, 0), file(500, 9, 0)}, true, "100+500"},
		{"never clustered, one large", []*action.Add{file(500, 9, 0)}, true, "500"},
		{"never clustered, one small", []*action.Add{file(10, 9, 0)}, true, ""},
		{"never clustered, and no fewer files", []*action.Add{file(70, 9, 0), file(60, 9, 0)}, true, "70+60"},
		{"sorted and large", []*action.Add{file(100, 9, 0), file(500, 9, 0)}, true, ""},
	} {
		c := &compactor{o: Options{TargetBytes: 100, CommitBytes: 1 << 20, Workers: 1}}
		c.o.Purge = strings.HasSuffix(tt.name, "purged")
		if tt.sorted {
			c.order.columns = append(c.order.columns, nil)
		}
		for i, f := range tt.files {
			f.ModificationTime = int64(i)
			if strings.HasPrefix(tt.name, "sorted") {
				tagSorted(f, c.order.name, span{})
			}
		}
		var got []string
		for _, g := range c.planOf(tt.files...) {
			var sizes []string
			for _, f := range g.sources {
				sizes = append(sizes, f.Path)
			}
			got = append(got, strings.Join(sizes, "+"))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
		}
	}
}

func TestAGroupTakesOneAllocation(t *testing.T) {
	const (
		groups   = 200
		perGroup = 20
	)
	c := &compactor{o: Options{TargetBytes: perGroup}, part: &part{}, mostFiles: commitFiles(nil)}
	p := &partition{}
	files := make([]*file, groups*perGroup)
	for i := range files {
		files[i] = &file{size: 1, modified: int64(i), small: true, partition: p, details: noDetails}
	}
	var planned []*group
	allocations := testing.AllocsPerRun(1, func() { planned = c.split(files) })
	if len(planned) != groups || allocations > 1.5*groups {
		t.Errorf("%.0f allocations for %d groups", allocations, len(planned))
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{
		"104857600": 100 << 20, "100mb": 100 << 20, " 1 GB ": 1 << 30, "2k": 2048, "7b": 7, "": 0, "x": 0, "-1": 0,
		"9999999999t": 0, "1mm": 0,
	} {
		if got := bytesOf(text); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}
