package rows

import (
	"context"
	"errors"
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// A deletePlan has the rows that a delete would remove from one version of the table.
type deletePlan struct {
	version int64
	view    *change.View           // nil if no file was searched
	files   map[string]plannedFile // those with such rows, by path
}

// A plannedFile is a file with the rows that would go.
type plannedFile struct {
	change.File
	marks   change.Marks
	rows    int64
	removed bool // no row would be left
}

// planDelete finds the rows that work would delete. It runs the work itself, with every row spared, and validates the
// commit. So it fails where the real run would, except for errors of writing.
func (a *app) planDelete(ctx context.Context, t *base.Writable, work change.Work) (*deletePlan, error) {
	if err := t.Refresh(ctx); err != nil {
		return nil, err
	}
	plan := &deletePlan{files: map[string]plannedFile{}}
	found := map[[2]string]plannedFile{} // by path and deletion vector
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
		plan.view = v
		found[[2]string{f.Path, f.DeletionVector.UniqueID()}] = planned
		return change.Marks{}, err
	}
	done, err := a.change(ctx, t, work, "")
	plan.version = done.Version
	if err != nil || plan.view == nil {
		return plan, err
	}
	// The search is repeated if the table moves on meanwhile. Only the files of one version count.
	plan.version = plan.view.Txn.ReadVersion
	var removes []action.Action
	for _, read := range plan.view.Txn.ReadFiles {
		if f := found[[2]string{read.Path, read.DeletionVector}]; f.rows > 0 {
			plan.files[f.Path] = f
			removes = append(removes, f.Remove())
		}
	}
	if len(removes) == 0 {
		return plan, nil
	}
	return plan, t.CheckRemoves(ctx, removes...)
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
	planned.removed = planned.rows == live
	return planned, err
}

// rewritten reports whether the other rows of a file would be written again.
func (p *deletePlan) rewritten(f plannedFile) bool {
	return !f.removed && !p.view.Txn.Metadata.Enabled("delta.enableDeletionVectors")
}

// summary returns the answer of a dry run.
func (p *deletePlan) summary() *deleteJSON {
	out := &deleteJSON{DryRun: true, Version: p.version}
	for _, f := range p.files {
		out.RowsDeleted += f.rows
		switch {
		case f.removed:
			out.FilesRemoved++
		case p.rewritten(f):
			out.FilesRewritten++
		default:
			out.FilesMarked++
		}
	}
	return out
}

// readRewritten reads all columns of the files that would be rewritten. The search has read only those of the
// predicate.
func (p *deletePlan) readRewritten(ctx context.Context) error {
	for _, f := range p.files {
		if !p.rewritten(f) {
			continue
		}
		o := datafile.ReadOptions{Stored: true, Zone: p.view.Zone}
		for _, err := range p.view.Files.Read(ctx, p.view.Source, f.Add, o) {
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// errUnconfirmed stops a delete that found a row which is not in its plan.
var errUnconfirmed = errors.New("rows match that were not confirmed")

// limit returns work that fails with errUnconfirmed rather than delete a row outside the plan. It may delete fewer
// rows, if other writers have deleted some. Data files never change, so a path and a position identify a row.
func (p *deletePlan) limit(work change.Work) change.Work {
	find := work.Find
	work.Find = func(
		ctx context.Context, v *change.View, f change.File, _ func(*datafile.Rows) error,
	) (change.Marks, error) {
		marks, err := find(ctx, v, f, nil)
		if err != nil {
			return marks, err
		}
		now, err := planFile(ctx, v, f, marks)
		if err == nil && !p.files[f.Path].covers(now) {
			err = errUnconfirmed
		}
		return marks, err
	}
	return work
}

// covers reports whether the plan has all marked rows of the file as it is now. The zero value covers no row.
func (planned plannedFile) covers(now plannedFile) bool {
	if now.rows == 0 {
		return true
	}
	if planned.marks.All { // RESTORE may have brought rows back, so another deletion vector is reason to ask again
		return planned.Key() == now.Key()
	}
	return !now.marks.All && now.marks.Rows.SubsetOf(planned.marks.Rows)
}
