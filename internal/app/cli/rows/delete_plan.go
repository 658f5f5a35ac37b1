package rows

import (
	"context"
	"errors"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A plannedFile is a file with the rows that would go.
type plannedFile struct {
	change.File
	marks   change.Marks
	rows    int64
	live    int64 // rows before the change
	removed bool  // no row would be left
}

// planDelete finds the rows that work would delete, and visits each file that has some. It runs the work itself, with
// every row spared, and validates the commit. So it fails where the real run would, except for errors of writing. Stray
// removes refuse each operation for other files, so the caller asks the result about them.
func (a *app) planDelete(
	ctx context.Context, t *base.Writable, work change.Work,
	visit func(context.Context, *change.View, plannedFile) error,
) (*deleteJSON, error) {
	found := map[action.Key]plannedFile{} // of the current part
	var mu sync.Mutex
	find := work.Find
	work.Find = func(
		ctx context.Context, v *change.View, f change.File, _ func(*datafile.Rows) error,
	) (change.Marks, error) {
		marks, err := find(ctx, v, f, nil)
		if err != nil {
			return change.Marks{}, err
		}
		planned, err := planFile(ctx, v, f, marks)
		mu.Lock()
		defer mu.Unlock()
		found[f.Key()] = planned
		return change.Marks{}, err
	}
	var out *deleteJSON
	sumUp := func(ctx context.Context, v *change.View, part []change.File, first bool) ([]change.TriedFile, error) {
		defer clear(found)
		if first {
			out = &deleteJSON{DryRun: true, Version: v.Txn.ReadVersion}
		}
		var changed []change.TriedFile
		var planned []plannedFile
		for _, f := range part {
			file := found[f.Key()]
			if file.rows <= 0 {
				continue
			}
			if err := visit(ctx, v, file); err != nil {
				return nil, err
			}
			out.count(v, file)
			isMarked := !file.removed && !file.rewritten(v)
			changed = append(changed, change.TriedFile{File: f, LiveRows: file.live, IsMarked: isMarked})
			planned = append(planned, file)
		}
		return changed, out.doubts.note(ctx, v, planned)
	}
	if _, err := a.change(ctx, t, change.DryRun(work, sumUp), ""); err != nil {
		return nil, err
	}
	return out, nil
}

// planFile counts the marked rows of a file.
func planFile(ctx context.Context, v *change.View, f change.File, marks change.Marks) (plannedFile, error) {
	planned := plannedFile{File: f, marks: marks, rows: marks.Rows.Cardinality()}
	if !marks.All && planned.rows == 0 {
		return planned, nil
	}
	live, err := change.LiveRows(ctx, v, f, marks)
	if marks.All {
		planned.rows = live
	}
	planned.live = live
	planned.removed = planned.rows == live
	return planned, err
}

// rewritten reports whether the other rows of a file would be written again.
func (f plannedFile) rewritten(v *change.View) bool {
	return !f.removed && !v.Txn.Metadata.Enabled("delta.enableDeletionVectors")
}

// count adds a file to the answer of a dry run.
func (d *deleteJSON) count(v *change.View, f plannedFile) {
	d.RowsDeleted += f.rows
	switch {
	case f.removed:
		d.FilesRemoved++
	case f.rewritten(v):
		d.FilesRewritten++
	default:
		d.FilesMarked++
	}
}

// readRewritten reads all columns of a file, if it would be rewritten. The search has read only those of the predicate.
func readRewritten(ctx context.Context, v *change.View, f plannedFile) error {
	if !f.rewritten(v) {
		return nil
	}
	o := datafile.ReadOptions{Stored: true, Zone: v.Zone}
	for _, err := range v.Files.Read(ctx, v.Source, f.Add, o) {
		if err != nil {
			return err
		}
	}
	return nil
}

// A deletePlan has the rows that a delete would remove from one version of the table, by the paths of their files.
type deletePlan map[string]plannedRows

// plannedRows are the rows that would go from one file.
type plannedRows struct {
	all    bool
	vector string // the unique id of the file's deletion vector
	rows   *deletionvector.Vector
}

func (p deletePlan) add(_ context.Context, _ *change.View, f plannedFile) error {
	p[f.Path] = plannedRows{all: f.marks.All, vector: f.DeletionVector.UniqueID(), rows: f.marks.Rows}
	return nil
}

// errUnconfirmed stops a delete that found a row which is not in its plan.
var errUnconfirmed = errors.New("rows match that were not confirmed")

// limit returns work that fails with errUnconfirmed rather than delete a row outside the plan. It may delete fewer
// rows, if other writers have deleted some. Data files never change, so a path and a position identify a row.
func (p deletePlan) limit(work change.Work) change.Work {
	find := work.Find
	work.Find = func(
		ctx context.Context, v *change.View, f change.File, _ func(*datafile.Rows) error,
	) (change.Marks, error) {
		marks, err := find(ctx, v, f, nil)
		if err != nil {
			return marks, err
		}
		now, err := planFile(ctx, v, f, marks)
		if err == nil && !p[f.Path].covers(now) {
			err = errUnconfirmed
		}
		return marks, err
	}
	return work
}

// covers reports whether the plan has all marked rows of the file as it is now. The zero value covers no row.
func (planned plannedRows) covers(now plannedFile) bool {
	if now.rows == 0 {
		return true
	}
	if planned.all { // RESTORE may have brought rows back, so another deletion vector is reason to ask again
		return planned.vector == now.DeletionVector.UniqueID()
	}
	return !now.marks.All && now.marks.Rows.SubsetOf(planned.rows)
}
