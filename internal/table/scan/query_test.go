package scan

import (
	"context"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/predicate"
)

func TestALimitEndsTheSelection(t *testing.T) {
	const (
		parts     = 4
		partFiles = 3
		all       = parts * partFiles
	)
	full := &action.Add{Stats: `{"numRecords":1000}`}
	emptied := &action.Add{Stats: full.Stats, DeletionVector: &action.DeletionVector{Cardinality: 1000}}
	for _, tt := range []struct {
		name  string
		file  File
		limit int64
		want  int
	}{
		{name: "one part is enough", file: File{Add: full, AllMatch: true}, limit: partFiles, want: partFiles},
		{name: "a file counts as one row", file: File{Add: full, AllMatch: true}, limit: 4, want: 2 * partFiles},
		{name: "the last part reaches the limit", file: File{Add: full, AllMatch: true}, limit: all, want: all},
		{name: "no limit", file: File{Add: full, AllMatch: true}, want: all},
		{name: "rows may not match", file: File{Add: full}, limit: 1, want: all},
		{name: "all rows are deleted", file: File{Add: emptied, AllMatch: true}, limit: 1, want: all},
		{name: "no statistics", file: File{Add: &action.Add{}, AllMatch: true}, limit: 1, want: all},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := &plan{Limit: tt.limit}
			p.version.FileCount = func() int64 { return all }
			p.version.parts = func(_ context.Context, _ predicate.Expr, visit live.PartVisitor) error {
				for _, i := range []int{0, 0, 1, 2, 3} { // the selection begins twice, as after damage
					if err := visit(slices.Repeat([]File{tt.file}, partFiles), i == 0); err != nil {
						return err
					}
				}
				return nil
			}
			if err := p.findFiles(t.Context()); err != nil || len(p.files) != tt.want {
				t.Errorf("found %d files, want %d: %v", len(p.files), tt.want, err)
			}
			if countsSkipped := p.version.FileCount != nil; countsSkipped != (tt.want == all) {
				t.Errorf("skipped files are counted: %t", countsSkipped)
			}
		})
	}
}
