package conflict

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// takenFromSorted is like taken for a group that was sorted. The result is parallel to the files of the group.
func (r *rowCheck) takenFromSorted(
	ctx context.Context, f *changedFile, g *compactionGroup, source int,
) ([]*deletionvector.Vector, error) {
	before, after, err := r.marksOf(ctx, f, g.Sources[source])
	if err != nil {
		return nil, err
	}
	marked := after.AndNot(before)
	moved, err := g.sorting.Locate(g.Sources[source].Path, marked)
	if err != nil {
		return nil, err
	}
	var found int64
	for _, v := range moved {
		found += v.Cardinality()
	}
	if len(moved) != len(g.sorting.Files) || found != marked.Cardinality() {
		return nil, fmt.Errorf("the sorting has located %d of %d rows, in %d of %d files",
			found, marked.Cardinality(), len(moved), len(g.sorting.Files))
	}
	return moved, nil
}

// moveSortedMarks is like moveMarks for a winner's group that was sorted.
func (r *rowCheck) moveSortedMarks(
	ctx context.Context, f *changedFile, g *compactionGroup, source int, edits map[dataFile]edit,
) error {
	moved, err := r.takenFromSorted(ctx, f, g, source)
	if err != nil {
		return err
	}
	for i, path := range g.sorting.Files {
		if moved[i].Cardinality() == 0 {
			continue
		}
		target := r.file(dataFileOf(path))
		if target.add == nil {
			return target.unclear
		}
		e, err := r.editOf(ctx, target, edits)
		if err != nil {
			return err
		}
		if overlap := deletionvector.OverlapOf(moved[i], e.deleted, nil); overlap.Count > 0 {
			f.clash = r.sameRows(f, overlap)
			return nil
		}
		edits[target.path] = e.deleting(moved[i])
	}
	edits[f.path] = edit{}
	return nil
}

// takeSortedMarks is like takeMarks for a group that was sorted.
func (r *rowCheck) takeSortedMarks(ctx context.Context, g *compactionGroup, changed []*changedFile) (bool, error) {
	marked := make([]edit, len(g.sorting.Files))
	for i, path := range g.sorting.Files {
		file := dataFileOf(path)
		marked[i] = edit{deleted: r.t.vectors[file], moved: r.t.moved[file]}
	}
	for _, f := range changed {
		var moved []*deletionvector.Vector
		err := r.cannotTake(f)
		if err == nil {
			moved, err = r.takenFromSorted(ctx, f, g, r.t.sources[f.path].source)
		}
		if err != nil {
			return false, r.unsettled(ctx, f, err)
		}
		for k, v := range moved {
			marked[k] = marked[k].deleting(v)
		}
	}
	var left int64
	for i, path := range g.sorting.Files {
		rows, _ := colstats.Statistics(r.t.read.adds[dataFileOf(path)].Stats).NumRecords()
		left += rows - marked[i].deletedRows()
	}
	if left == 0 {
		return false, r.unsettled(ctx, changed[0], errNothingLeft)
	}
	for _, f := range changed {
		r.settleFile(f)
		r.edits[f.path] = edit{theirs: f.add}
	}
	for i, path := range g.sorting.Files {
		if marked[i].deletedRows() > 0 {
			r.edits[dataFileOf(path)] = marked[i]
		}
	}
	return true, nil
}
