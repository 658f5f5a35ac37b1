package change

import (
	"context"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
)

// liveRows returns the number of rows of a file that aren't deleted, as a change with the given marks counts them.
func (v *View) liveRows(ctx context.Context, f File, marks Marks) (int64, error) {
	n, err := v.fileRows(ctx, f, marks, deletedRows(f)+1)
	if err != nil {
		return 0, filename.Wrap("reading", f.Path, err)
	}
	return n - deletedRows(f), nil
}

func deletedRows(f File) int64 {
	if f.DeletionVector == nil {
		return 0
	}
	return f.DeletionVector.Cardinality
}

// fileRows returns the number of physical rows in a file. The log's number may be false, so the footer decides. This
// package's searches have seen it already. A logged number below least is never used.
func (v *View) fileRows(ctx context.Context, f File, marks Marks, least int64) (n int64, err error) {
	if marks.fileRows > 0 {
		return marks.fileRows, nil
	}
	logged, known := colstats.Statistics(f.Stats).NumRecords()
	plausible := known && logged >= least
	if marks.All && plausible { // the file goes in any case, so the number is only reported
		return logged, nil
	}
	n, err = v.countRows(ctx, f)
	switch unreadable := confirm.IsUnreadable(err); {
	case unreadable && plausible: // a program's own Find may mark rows of such a file
		return logged, nil
	case unreadable && marks.All: // a change only removes files that have a live row
		v.warnOnce("%s can't be read, and the log lacks its number of rows, so it counts as one row", f, err)
		return least, nil
	}
	return n, err
}

// countRows returns the number of rows in a file's footer, which a call reads only once.
func (v *View) countRows(ctx context.Context, f File) (int64, error) {
	kept := v.proofs.of(v.definition, f.Add)
	if kept.fileRows > 0 {
		return kept.fileRows, nil
	}
	leave, err := filecache.AwaitOpen(ctx, v.Source.Table, f.Size)
	if err != nil {
		return 0, err
	}
	defer leave()
	if kept.fileRows, err = confirm.CountRows(ctx, v.Source, f.Path); err != nil {
		return 0, err
	}
	v.proofs.keep(v.definition, kept)
	return kept.fileRows, nil
}
