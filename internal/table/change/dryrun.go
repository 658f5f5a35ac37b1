package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
)

// DryRun returns work that searches the newest version part by part, and commits nothing. Its memory doesn't grow with
// the number of files. w must come from [OwnDeletion], with a Find that marks no rows.
//
// tried is called after Find has seen the files of a part. It returns the files that a real run would change.
// The dry run fails if the table would refuse to remove them. If first is set, tried must forget the earlier parts.
func DryRun(w Work, tried func(ctx context.Context, v *View, part []File, first bool) ([]File, error)) Work {
	w.tried = tried
	return w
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
	return x.table.EachPartFor(ctx, txn, *x.need(), x.work.Reads, func(part []File, first bool) error {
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
		return x.validateRemoves(ctx, changed)
	})
}

// validateRemoves checks a commit that removes some files of the view.
func (x *execution) validateRemoves(ctx context.Context, files []File) error {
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
