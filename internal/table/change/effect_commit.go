package change

import (
	"context"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// An Effect is what some transactions have done in memory, one after the other.
type Effect struct {
	Writes  *overlay.Overlay
	Reads   overlay.Selection // cover all rows that Writes removes
	Actions []action.Action

	Members    int
	Statements []Described     // the members that are statements
	Caller     context.Context // has the values for the events of the commit
}

// CommitEffects commits what decide returns for the newest version that is known, and repeats that after a conflict.
// The callers must have polled the log. If decide returns nil, nothing is committed.
func CommitEffects(
	ctx context.Context, t Target, o Options, decide func(context.Context, *View) (*Effect, error),
) (Result, error) {
	x := newExecution(t, o)
	x.small = true
	return x.run(ctx, func(ctx context.Context) error {
		x.call.PassOn() // each member has polled the log during its call
		x.discardAll()
		x.resetResult(x.result.Attempts + 1)
		txn, _, err := x.beginReading(ctx)
		if err == nil && x.needsNewest(txn) {
			txn, err = x.beginNewest(ctx)
		}
		if err == nil {
			x.view, err = NewView(x.Target, txn)
		}
		if err != nil {
			return err
		}
		e, err := decide(ctx, x.view)
		switch {
		case err != nil:
			return err
		case e == nil:
			x.result.Version = txn.ReadVersion
			return nil
		}
		return x.commitEffect(host.OnBehalfOf(ctx, e.Caller), e)
	})
}

// commitEffect writes the files of an effect, and commits them with all its reads.
func (x *execution) commitEffect(ctx context.Context, e *Effect) error {
	w, err := newEffect(ctx, x.view, e.Writes, e.Reads)
	if err != nil {
		return err
	}
	if err := w.describe(e.Members, e.Statements); err != nil {
		return err
	}
	x.setWork(w)
	var files []File
	if len(x.plan.reads) > 0 {
		if files, err = x.Table.FilesAt(ctx, x.view.Txn, x.plan.reads...); err != nil {
			return err
		}
	}
	if err := x.writeFiles(ctx, files); err != nil {
		return err
	}
	if err := w.confirm(x.result, files); err != nil {
		return err
	}
	own := *x.view.Txn // functions that take too long still read the view's
	own.Actions = append(x.actions(files), e.Actions...)
	own.Reads, own.FindRow, own.MarksRowsRead = x.plan.reads, x.plan.findRow, x.plan.marksRowsRead
	for _, f := range files {
		own.ReadFiles = append(own.ReadFiles, readFileOf(f))
	}
	return x.commitTransaction(ctx, &own)
}
