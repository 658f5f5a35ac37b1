package change

import (
	"context"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/engine/marks"
)

// DryRun returns work that searches the newest version part by part, and commits nothing. Its memory doesn't grow with
// the number of files. w must come from [OwnDeletion], with a Find that marks no rows.
//
// tried is called after Find has seen the files of a part. It returns the files that a real run would change.
// The dry run fails if the table would refuse to remove them, or if their actions exceed the limit of a commit.
// If first is set, tried must forget the earlier parts.
func DryRun(w Work, tried func(ctx context.Context, v *View, part []File, first bool) ([]TriedFile, error)) Work {
	w.tried = tried
	return w
}

// A TriedFile is a file that a real run would change.
type TriedFile struct {
	File
	LiveRows int64 // before the change; only needed if IsMarked is set
	IsMarked bool  // the file would stay, with a new deletion vector
}

// leastActions returns actions that are no longer than those of a real run.
func (f TriedFile) leastActions() []action.Action {
	if !f.IsMarked {
		return []action.Action{f.Remove()}
	}
	const uuidBytes = 20 // in Base85
	vector := &action.DeletionVector{
		StorageType: "u", PathOrInlineDV: strings.Repeat("0", uuidBytes), Offset: new(int32),
	}
	remove, add := marks.Actions(f.Add, vector, f.LiveRows+deletedRows(f.File), time.Now().UnixMilli())
	return []action.Action{remove, add}
}

// try is the attempt of a dry run.
func (x *execution) try(ctx context.Context) error {
	txn, _, err := x.beginReading(ctx)
	if err != nil {
		return err
	}
	if err := x.planFor(txn); err != nil {
		return err
	}
	x.result.Version = txn.ReadVersion
	size := x.table.NewCommitSize()
	return x.table.EachPartFor(ctx, txn, *x.need(), x.work.Reads, func(part []File, first bool) error {
		if first {
			size = x.table.NewCommitSize()
		}
		if err := x.bindReads(); err != nil {
			return err
		}
		if err := x.search(ctx, part, x.newProgress(part)); err != nil {
			return err
		}
		x.discardAll()
		x.proofs.forget()
		changed, err := x.work.tried(ctx, x.view, part, first)
		if err != nil || len(changed) == 0 {
			return err
		}
		for _, f := range changed {
			size.AddFile(f.leastActions()...)
		}
		if err := size.Err(); err != nil {
			return errtext.Errorf("deltaskip: %w", err)
		}
		return x.validateRemoves(ctx, changed)
	})
}

// validateRemoves checks a commit that removes some files of the view.
func (x *execution) validateRemoves(ctx context.Context, files []TriedFile) error {
	txn := *x.view.Txn
	txn.Actions = make([]action.Action, len(files))
	paths := make([]string, len(files))
	for i, f := range files {
		txn.Actions[i] = f.Remove()
		paths[i] = f.Path
	}
	transactionOps.ConfirmPaths(&txn, paths...)
	return x.table.Validate(ctx, &txn)
}
