package rows

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A fileVisitor gets a file that would lose rows. Its add is only valid during the call.
type fileVisitor = func(context.Context, *change.View, change.TriedFile) error

// planDelete finds the rows that work would delete, and visits each file that has some. It runs the work itself, with
// every row spared, and validates the commit. So it fails where the real run would, except for errors of writing. Stray
// removes refuse each operation for other files, so the caller asks the result about them.
func (a *app) planDelete(
	ctx context.Context, t *base.Writable, work change.Deletion, visit fileVisitor,
) (*deleteJSON, error) {
	trial := &deleteTrial{visit: visit}
	work.Trial = trial
	if _, err := a.change(ctx, t, &work, ""); err != nil {
		return nil, err
	}
	return trial.out, nil
}

// A deleteTrial sums up a dry run.
type deleteTrial struct {
	visit fileVisitor
	out   *deleteJSON
}

// Begin implements [change.Trial].
func (t *deleteTrial) Begin(v *change.View) {
	t.out = &deleteJSON{DryRun: true, Version: v.Txn.ReadVersion}
}

// Visit implements [change.Trial].
func (t *deleteTrial) Visit(ctx context.Context, v *change.View, files []change.TriedFile) error {
	for _, f := range files {
		if err := t.visit(ctx, v, f); err != nil {
			return err
		}
		t.out.count(v, f)
	}
	return t.out.doubts.note(ctx, v, files)
}

// count adds a file to the answer of a dry run.
func (d *deleteJSON) count(v *change.View, f change.TriedFile) {
	d.RowsDeleted += f.Rows
	switch {
	case f.IsRemoved():
		d.FilesRemoved++
	case f.IsRewritten(v):
		d.FilesRewritten++
	default:
		d.FilesMarked++
	}
}

// readRewritten reads all columns of a file, if it would be rewritten. The search has read only those of the predicate.
func readRewritten(ctx context.Context, v *change.View, f change.TriedFile) error {
	if !f.IsRewritten(v) {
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

func (p deletePlan) add(_ context.Context, _ *change.View, f change.TriedFile) error {
	p[f.Path] = plannedRows{all: f.Marks.All, vector: f.DeletionVector.UniqueID(), rows: f.Marks.Rows}
	return nil
}

// errUnconfirmed stops a delete that found a row which is not in its plan.
var errUnconfirmed = errors.New("rows match that were not confirmed")

// allow returns errUnconfirmed for a row outside the plan. It allows fewer rows, because other writers may have deleted
// some. Data files never change, so a path and a position identify a row.
func (p deletePlan) allow(ctx context.Context, v *change.View, f change.File, marks change.Marks) error {
	now, err := change.TryFile(ctx, v, f, marks)
	if err == nil && !p[f.Path].covers(now) {
		return errUnconfirmed
	}
	return err
}

// covers reports whether the plan has all marked rows of the file as it is now. The zero value covers no row.
func (planned plannedRows) covers(now change.TriedFile) bool {
	if now.Rows == 0 {
		return true
	}
	if planned.all { // RESTORE may have brought rows back, so another deletion vector is reason to ask again
		return planned.vector == now.DeletionVector.UniqueID()
	}
	return !now.Marks.All && now.Marks.Rows.SubsetOf(planned.rows)
}
