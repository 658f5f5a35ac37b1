package change

import (
	"context"
	"math"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/engine/confirm"
	"github.com/deltaskip/deltaskip/rows"
)

// LiveRows returns the number of rows of a file that aren't deleted, as a change with the given marks counts them.
func LiveRows(ctx context.Context, v *View, f File, marks Marks) (int64, error) {
	deleted, err := v.Source.Vector(ctx, f.DeletionVector, -1)
	if err != nil {
		return 0, err
	}
	n, err := v.fileRows(ctx, f, marks, deleted)
	return n - deleted.Cardinality(), err
}

func deletedRows(f File) int64 {
	if f.DeletionVector == nil {
		return 0
	}
	return f.DeletionVector.Cardinality
}

// fileRows returns the number of physical rows in a file, whose deletion vector is given. The log's number may be
// false, so the footer decides. This package's searches have seen it already.
func (v *View) fileRows(ctx context.Context, f File, marks Marks, deleted *deletionvector.Vector) (n int64, err error) {
	if marks.fileRows > 0 {
		return marks.fileRows, nil
	}
	logged, plausible := loggedRows(f, deleted.Union(marks.Rows))
	if marks.All && plausible { // the file goes in any case, so the number is only reported
		return logged, nil
	}
	count := func(data *rows.File) (err error) {
		n, err = confirm.CountRows(data, v.Source.Limits)
		return err
	}
	err = confirm.Read(ctx, v.Source, &action.Add{Path: f.Path}, count)
	if confirm.IsUnreadable(err) && plausible { // a program's own Find may mark rows of such a file
		return logged, nil
	}
	return n, err
}

// loggedRows returns the number of rows in the statistics of a file. It is plausible if it covers the deleted rows, and
// leaves some others.
func loggedRows(f File, deleted *deletionvector.Vector) (n int64, plausible bool) {
	n, known := colstats.Statistics(f.Stats).NumRecords()
	last, _ := deleted.Max()
	return n, known && deleted.Cardinality() < n && last < n && n <= math.MaxUint32
}
